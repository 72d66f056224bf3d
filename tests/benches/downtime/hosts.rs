//! Two secured brokers on hosts with systemd.

use std::fs;
use std::path::Path;
use std::process::Command;

use kraft_bridge_harness::systemd::{HostSpec, Layout, SystemdCluster, SystemdOptions, kafka_archive};
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};

use super::{Cluster, Executor, KRAFT_BRIDGE, run};

const OPTIONS: SystemdOptions = SystemdOptions {
    version: KAFKA_3_9,
    hosts: &[
        HostSpec::new("broker-1", Layout::Role).with_zookeeper(),
        HostSpec::new("broker-2", Layout::Role),
    ],
    has_inter_broker_tls: false,
};
const PLAYBOOK: &str = "[{hosts: all, gather_facts: false, become: true, vars: {ansible_pipelining: true}, \
    tasks: [systemd: {name: kafka, state: stopped}, systemd: {name: kafka, state: started}]}]";
const SCRIPT: &str = "for verb in stop start; do seq 2 | xargs -P 2 -I N ssh broker-N sudo systemctl $verb kafka || exit; done";

pub(super) struct Hosts(SystemdCluster, Executor);

impl Hosts {
    pub(super) fn start(dir: &Path, executor: Executor) -> anyhow::Result<Hosts> {
        fs::write(dir.join("restart.yml"), PLAYBOOK)?;
        Ok(Hosts(
            SystemdCluster::start(dir, KRAFT_BRIDGE.as_ref(), OPTIONS)?,
            executor,
        ))
    }
}

impl Cluster for Hosts {
    fn target(&self) -> anyhow::Result<String> {
        let hosts = if self.1 == Executor::Ssh {
            "--ssh broker-1"
        } else {
            "--ansible hosts/inventory"
        };
        Ok(format!(
            "{hosts} --kafka-archive {}",
            kafka_archive(KAFKA_NEWEST)?.display()
        ))
    }

    fn kraft_bridge(&self, arguments: &str) -> Command {
        self.0.command(arguments)
    }

    fn client(&self) -> (Command, Vec<String>) {
        let hosts = &self.0.hosts;
        (
            Command::new("bash"),
            hosts
                .names()
                .map(|name| format!("{}:9092", hosts.address(name)))
                .collect(),
        )
    }

    fn restart(&self) -> anyhow::Result<()> {
        let script = if self.1 == Executor::Ssh {
            SCRIPT
        } else {
            "ansible-playbook -i hosts/inventory restart.yml"
        };
        run(Command::new("sh")
            .args(["-c", script])
            .env("PATH", self.0.hosts.search_path())
            .current_dir(&self.0.dir))
    }
}
