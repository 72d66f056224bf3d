//! The load of an ordinary cluster: `java/Busy.java`.

use std::collections::BTreeMap;

use anyhow::Context;

use super::{Clients, HookedCluster};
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
    /// True if further topics and groups come and go.
    pub has_churn: bool,
}

impl Busy {
    /// 600 partitions and 120,000 committed offsets.
    pub const FULL: Busy = Busy {
        topics: 100,
        dormant_groups: 200,
        has_churn: true,
        rounds: 1,
    };
    /// One topic of each kind, and a few plain ones. It changes no metadata, so `verify` passes after a migration.
    pub const LIGHT: Busy = Busy {
        topics: 10,
        dormant_groups: 2,
        has_churn: false,
        rounds: 1,
    };

    /// Creates the topics and the dormant groups.
    ///
    /// # Errors
    ///
    /// Fails if a request fails.
    pub fn create(self, clients: &Clients) -> anyhow::Result<()> {
        let commit = self.call(
            clients,
            &format!("commit {} {}", self.dormant_groups, self.rounds),
        );
        let create = self.call(clients, &format!("create {}", clients.brokers[0].replicas));
        let in_sync = || clients.await_isr();
        Tools::new(WITNESS)?
            .run(&[in_sync(), create, in_sync(), commit])
            .map(drop)
    }

    /// Starts the traffic. The process exits if a send fails.
    ///
    /// # Errors
    ///
    /// Fails if it does not run for five seconds.
    pub fn start(self, clients: &Clients) -> anyhow::Result<Process> {
        let command = Tools::new(WITNESS)?.command(&self.call(clients, &format!("run {}", self.has_churn)));
        let mut process = Process::start("busy", command, &clients.dir.join("busy.out"))?;
        process.wait_until_logged("second 5")?;
        Ok(process)
    }

    /// Creates and starts [`Busy::LIGHT`].
    pub(super) fn start_light(clients: &Clients) -> anyhow::Result<Process> {
        Busy::LIGHT.create(clients)?;
        Busy::LIGHT.start(clients)
    }

    fn call(self, clients: &Clients, command: &str) -> Call {
        Call::new(
            Tool::Busy,
            &format!("{} {} {command}", clients.file("admin").display(), self.topics),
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
