//! Two secured brokers on hosts with systemd.

use std::path::Path;
use std::process::Command;

use kraft_bridge_harness::systemd::{HostSpec, Layout, SystemdCluster, SystemdOptions, kafka_archive};
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};

use super::{Cluster, Executor, KRAFT_BRIDGE, Producer, run};

const OPTIONS: SystemdOptions = SystemdOptions {
    version: KAFKA_3_9,
    hosts: &[
        HostSpec::new("broker-1", Layout::Role).with_zookeeper(),
        HostSpec::new("broker-2", Layout::Role),
    ],
    has_inter_broker_tls: false,
};

pub(super) struct Hosts(SystemdCluster, Executor);

impl Hosts {
    pub(super) fn start(dir: &Path, executor: Executor) -> anyhow::Result<Hosts> {
        Ok(Hosts(
            SystemdCluster::start(dir, KRAFT_BRIDGE.as_ref(), OPTIONS)?,
            executor,
        ))
    }

    /// Stops or starts Kafka on the first `count` hosts at once.
    fn control(&self, verb: &str, count: usize) -> anyhow::Result<()> {
        let script = if self.1 == Executor::Ssh {
            format!("seq {count} | xargs -P 0 -I N ssh broker-N sudo systemctl {verb} kafka")
        } else {
            format!(
                "ansible $(seq -s, -f broker-%g {count}) -i hosts/inventory --become -e ansible_pipelining=true \
                 -a 'systemctl {verb} kafka'"
            )
        };
        run(Command::new("sh")
            .args(["-c", &script])
            .env("PATH", self.0.hosts.search_path())
            .current_dir(&self.0.dir))
    }
}

impl Cluster for Hosts {
    fn arguments(&self) -> anyhow::Result<[String; 2]> {
        let hosts = if self.1 == Executor::Ssh {
            "--ssh broker-1"
        } else {
            "--ansible hosts/inventory"
        };
        let archive = kafka_archive(KAFKA_NEWEST)?;
        let plan = format!(
            "plan {hosts} --kafka-archive {} --method offline --output plan",
            archive.display()
        );
        Ok([plan, String::new()])
    }

    fn kraft_bridge(&self, arguments: &str) -> Command {
        self.0.command(arguments)
    }

    fn producer(&self) -> anyhow::Result<Command> {
        Producer::command(&self.0.clients)
    }

    fn stop_one(&self) -> anyhow::Result<()> {
        self.control("stop", 1)
    }

    fn stop_all(&self) -> anyhow::Result<()> {
        self.control("stop", OPTIONS.hosts.len())
    }

    fn start_all(&self) -> anyhow::Result<()> {
        self.control("start", OPTIONS.hosts.len())
    }
}
