//! Three secured brokers on this host, with `min.insync.replicas=2`.

use std::path::Path;
use std::process::Command;

use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedCluster, HookedOptions};

use super::{Cluster, KRAFT_BRIDGE, Producer};

pub(super) fn start(dir: &Path) -> anyhow::Result<HookedCluster> {
    HookedCluster::start(dir, KRAFT_BRIDGE.as_ref(), HookedOptions::new(KAFKA_3_9, 3))
}

impl Cluster for HookedCluster {
    fn arguments(&self) -> anyhow::Result<[String; 2]> {
        Ok([
            self.plan_arguments("offline", &[3000])?,
            "--hook ./hook".to_owned(),
        ])
    }

    fn kraft_bridge(&self, arguments: &str) -> Command {
        self.command(arguments)
    }

    fn producer(&self) -> anyhow::Result<Command> {
        Producer::command(&self.clients)
    }

    fn stop_one(&self) -> anyhow::Result<()> {
        self.hook.stop(&self.broker_ids()[..1])
    }

    fn stop_all(&self) -> anyhow::Result<()> {
        self.hook.stop(&self.broker_ids())
    }

    fn start_all(&self) -> anyhow::Result<()> {
        self.start_brokers()
    }
}
