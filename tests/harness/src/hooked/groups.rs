//! One group of each protocol of the newest release: `java/Groups.java`.

use std::collections::BTreeSet;
use std::process::Command;
use std::time::Duration;

use anyhow::Context;

use super::HookedCluster;
use crate::install::install;
use crate::jvm::FAST_STARTUP;
use crate::process::Process;
use crate::tools::source;
use crate::versions::KAFKA_NEWEST;

const TIMEOUT: Duration = Duration::from_mins(3);
/// The share group comes last.
const GROUPS: [&str; 6] = ["plain", "dynamic", "static", "pattern", "streams", "queue"];

/// The protocols of the groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocols {
    /// All protocols. The groups start at the earliest offset.
    First,
    /// Only the classic protocol, without the share group.
    Classic,
    /// All protocols. Only the share group starts at the earliest offset.
    Again,
}

/// Consumers of the topic `events`, which are killed when this is dropped. All runs on a cluster share one output.
#[derive(Debug)]
pub struct Groups {
    process: Process,
    names: &'static [&'static str],
}

impl Groups {
    /// Starts the consumers, and waits until each has received a record.
    ///
    /// # Errors
    ///
    /// Fails if they cannot be installed, or if a group receives nothing.
    pub fn start(cluster: &HookedCluster, protocols: Protocols) -> anyhow::Result<Groups> {
        let mut java = Command::new("java");
        java.args(FAST_STARTUP).current_dir(&cluster.dir);
        java.arg(format!(
            "-Dlog4j.configuration=file:{}",
            source("tools-log4j.properties").display()
        ));
        java.arg("-cp")
            .arg(install("kafka-streams", KAFKA_NEWEST)?.join("*"));
        java.args([source("Groups.java"), cluster.clients.file("admin")]);
        java.arg(format!("{protocols:?}").to_lowercase());
        let mut groups = Groups {
            process: Process::start("groups", java, &cluster.dir.join("groups.out"))?,
            names: &GROUPS[..GROUPS.len() - usize::from(protocols == Protocols::Classic)],
        };
        groups.wait_for_progress()?;
        Ok(groups)
    }

    /// Waits until each group has received three more seconds of a [`Load`](crate::Load), and has thus committed.
    ///
    /// # Errors
    ///
    /// Fails if a group receives no new records for three minutes.
    pub fn wait_for_progress(&mut self) -> anyhow::Result<()> {
        let earlier = self.process.output()?;
        let last = GROUPS.iter().flat_map(|group| values(&earlier, group)).max();
        let awaited = last.unwrap_or_default() + 300;
        self.wait_for(|received| received.last() > Some(&awaited))
    }

    /// Waits until each group has received all `expected` values, in any run.
    ///
    /// # Errors
    ///
    /// Fails if a group still lacks one after three minutes.
    pub fn wait_for_values(&mut self, expected: &BTreeSet<u64>) -> anyhow::Result<()> {
        self.wait_for(|received| received.is_superset(expected))
    }

    fn wait_for(&mut self, is_done: impl Fn(&BTreeSet<u64>) -> bool) -> anyhow::Result<()> {
        for group in self.names {
            let waited = self
                .process
                .wait_until(TIMEOUT, |output| Ok(is_done(&values(output, group))));
            waited.with_context(|| format!("the group {group} lacks records"))?;
        }
        Ok(())
    }
}

/// Returns the values that a group has printed.
fn values(output: &str, group: &str) -> BTreeSet<u64> {
    let own = output.lines().filter_map(|line| line.strip_prefix(group));
    own.filter_map(|value| value.trim().parse().ok()).collect()
}
