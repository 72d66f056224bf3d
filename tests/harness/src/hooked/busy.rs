//! The load of an ordinary cluster: `java/Busy.java`.

use std::collections::BTreeMap;

use anyhow::Context;

use super::HookedCluster;
use crate::process::Process;
use crate::tools::{Call, Tool, Tools, WITNESS};

/// The size of the load.
#[derive(Clone, Copy, Debug)]
pub struct Busy {
    /// The number of topics, each with six partitions.
    pub topics: usize,
    /// The number of groups without members, each with an offset in every partition.
    pub dormant_groups: usize,
    /// The number of times that those offsets are committed.
    pub rounds: usize,
}

impl Busy {
    /// 600 partitions and 120,000 committed offsets.
    pub const FULL: Busy = Busy {
        topics: 100,
        dormant_groups: 200,
        rounds: 1,
    };
    /// One topic of each kind, and a few plain ones.
    pub const LIGHT: Busy = Busy {
        topics: 10,
        dormant_groups: 2,
        rounds: 1,
    };

    /// Creates the topics and the dormant groups.
    ///
    /// # Errors
    ///
    /// Fails if a request fails.
    pub fn create(self, cluster: &HookedCluster) -> anyhow::Result<()> {
        let commit = self.call(
            cluster,
            &format!("commit {} {}", self.dormant_groups, self.rounds),
        );
        let in_sync = || cluster.clients.await_isr();
        Tools::new(WITNESS)?
            .run(&[in_sync(), self.call(cluster, "create"), in_sync(), commit])
            .map(drop)
    }

    /// Starts the traffic. The process exits if a send fails.
    ///
    /// # Errors
    ///
    /// Fails if it does not run for five seconds.
    pub fn start(self, cluster: &HookedCluster) -> anyhow::Result<Process> {
        let command = Tools::new(WITNESS)?.command(&self.call(cluster, "run"));
        let mut process = Process::start("busy", command, &cluster.dir.join("busy.out"))?;
        process.wait_until_logged("second 5")?;
        Ok(process)
    }

    fn call(self, cluster: &HookedCluster, command: &str) -> Call {
        Call::new(
            Tool::Busy,
            &format!(
                "{} {} {command}",
                cluster.clients.file("admin").display(),
                self.topics
            ),
        )
    }
}

impl HookedCluster {
    /// Returns the most partitions of the [`Busy`] topics that one broker leads, in percent of an equal share.
    ///
    /// # Errors
    ///
    /// Fails if `kafka-topics` fails, or describes no partition.
    pub fn largest_leader_share(&self) -> anyhow::Result<usize> {
        let described =
            Tools::new(WITNESS)?.run(&[self.clients.admin(Tool::Topics, "--describe --topic busy-.*")])?;
        let mut counts = BTreeMap::<&str, usize>::new();
        for leader in described[0].split('\t').filter(|it| it.starts_with("Leader: ")) {
            *counts.entry(leader).or_default() += 1;
        }
        let most = counts.values().max().context("no partition was described")?;
        Ok(100 * most * self.brokers.len() / counts.values().sum::<usize>())
    }
}
