//! The record of the changes that other clients have made in ZooKeeper during dual write, and that the controller has reverted.
//!
//! The active controller writes this znode before it reverts a change, so the record survives a failover. It contains no secret.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::text::{Escaped, counted, shell_quoted};
use serde::{Deserialize, Serialize};

use crate::znode::rfc3339;

/// The path of the record. It exists only if there was a direct write.
pub const DIRECT_WRITES: &str = "/kraft-bridge-direct-writes";
/// The limit for the entries, in bytes. ZooKeeper's default limit for a whole request is 1 MiB.
const SIZE_MAX: usize = 128 * 1024;

/// The contents of [`DIRECT_WRITES`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DirectWrites {
    /// The number of changes that were reverted since the takeover.
    pub total: u64,
    /// The number of changes for which `unresolved` had no room.
    omitted: u64,
    /// The last change of each entity that has not been changed in KRaft since, with the time of its detection.
    unresolved: BTreeMap<String, (DirectWrite, Timestamp)>,
}

/// A change of one entity, as the arguments with which one of Kafka's tools repeats it through the Admin API.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct DirectWrite {
    /// The znode that has the entity.
    pub(crate) path: String,
    pub(crate) tool: Tool,
    pub(crate) arguments: Vec<String>,
}

/// A command line tool of Apache Kafka.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Tool {
    Topics,
    Configs,
    Acls,
    /// With the JSON document that it reads.
    ReassignPartitions(String),
}

impl DirectWrite {
    /// Returns the command for a shell. Any client of ZooKeeper may be able to edit the record, so it has only arguments.
    pub(crate) fn command(&self) -> String {
        let tool = match &self.tool {
            Tool::Topics => "kafka-topics.sh".to_owned(),
            Tool::Configs => "kafka-configs.sh".to_owned(),
            Tool::Acls => "kafka-acls.sh".to_owned(),
            Tool::ReassignPartitions(json) => {
                format!("echo {} | kafka-reassign-partitions.sh", shell_quoted(json))
            }
        };
        let arguments = self.arguments.iter().map(|argument| shell_quoted(argument));
        format!("{tool} --bootstrap-server BROKER {}", arguments.format(" "))
    }
}

impl DirectWrites {
    /// Decodes the record. One that is invalid counts as a change of unknown entities.
    pub fn decode(data: &[u8]) -> DirectWrites {
        serde_json::from_slice(data).unwrap_or(DirectWrites {
            total: 1,
            omitted: 1,
            unresolved: BTreeMap::new(),
        })
    }

    /// Returns the record as JSON.
    pub fn encode(&self) -> String {
        serde_json::to_string(self).expect("all keys are strings")
    }

    /// Returns the number of changes that are not known to be in KRaft.
    pub fn unresolved(&self) -> u64 {
        let listed = u64::try_from(self.unresolved.len()).unwrap_or(u64::MAX);
        listed.saturating_add(self.omitted)
    }

    /// Returns a blocker for each of the [`DirectWrites::unresolved`] changes.
    pub fn findings(&self) -> Vec<Finding> {
        let listed = self.unresolved.iter().map(|(entity, (write, time))| {
            let problem = format!("at {}, the controller reverted a change of {entity}", rfc3339(*time));
            let fix = format!(
                "switch the tool to the Admin API. To finalize, pass `--accept direct-write`, or repeat the change with `{}`",
                Escaped(&write.command())
            );
            Code::DirectWrite.at(&write.path, problem).with_fix(fix)
        });
        let omitted = (self.omitted > 0).then(|| {
            let problem = format!(
                "the controller has reverted {} that only its log lists, as the event `direct_write`",
                counted(self.omitted, "change", "changes")
            );
            Code::DirectWrite.at(DIRECT_WRITES, problem)
        });
        listed.chain(omitted).collect()
    }

    /// Counts changes, and lists those that fit.
    pub(crate) fn add(&mut self, writes: &BTreeMap<String, DirectWrite>, now: Timestamp) {
        let mut size = self.encode().len();
        for (entity, write) in writes {
            self.total = self.total.saturating_add(1);
            self.unresolved.remove(entity);
            let entry_size = serde_json::to_vec(&(entity, write, now)).map_or(0, |entry| entry.len());
            if size + entry_size <= SIZE_MAX {
                size += entry_size;
                self.unresolved.insert(entity.clone(), (write.clone(), now));
            } else {
                self.omitted = self.omitted.saturating_add(1);
            }
        }
    }

    /// Removes the changes for which `is_resolved` returns true.
    pub(crate) fn resolve(&mut self, is_resolved: impl Fn(&str, &DirectWrite) -> bool) {
        self.unresolved
            .retain(|entity, (write, _)| !is_resolved(entity, write));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn record_stays_small_and_counts_what_it_omits() {
        let write = DirectWrite {
            path: "/config/topics/orders".to_owned(),
            tool: Tool::Configs,
            arguments: vec!["x".repeat(1000)],
        };
        let writes = (0..1000).map(|index| (index.to_string(), write.clone()));
        let mut record = DirectWrites::default();

        record.add(&writes.collect(), Timestamp(0));

        assert!(record.encode().len() < SIZE_MAX + 100);
        assert_eq!((record.total, record.unresolved()), (1000, 1000));
        assert_eq!(DirectWrites::decode(record.encode().as_bytes()), record);
        assert_eq!(record.findings().last().unwrap().path, DIRECT_WRITES);
    }

    #[test]
    fn invalid_record_is_a_blocker() {
        assert_eq!(DirectWrites::decode(b"{").findings().len(), 1);
    }
}
