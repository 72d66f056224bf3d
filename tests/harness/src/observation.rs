//! Observes the state of a live cluster that a migration must preserve.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::Context;

use crate::brokers::Brokers;
use crate::describe::{Description, describe};
use crate::fill::{DELETED_TOPIC, GROUP};
use crate::tools::{Call, Tool, Tools, WITNESS};

/// The observed state of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Observation {
    /// Output of Kafka's tools.
    pub description: Description,
    /// Count, offsets and hash of the group's unread records, by partition.
    pub remaining: String,
    /// Count, offsets and hash of all records of every topic.
    pub contents: String,
    /// Topic id, leader epoch (`None` before Kafka 2.1) and log end offset of each partition.
    pub partitions: BTreeMap<String, Partition>,
}

/// A partition's state, as reported by its leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    /// Topic id, or all zeros if the topic has none.
    pub topic_id: String,
    /// Current leader epoch.
    pub leader_epoch: Option<i32>,
    /// Log end offset.
    pub end_offset: i64,
}

impl Observation {
    /// Observes a live cluster. See [`describe`] for `zookeeper`.
    ///
    /// # Errors
    ///
    /// Fails if a tool fails.
    pub fn collect(brokers: &Brokers, zookeeper: Option<&str>) -> anyhow::Result<Observation> {
        let commands = [
            format!("remaining {GROUP} orders"),
            format!("contents {DELETED_TOPIC}"),
            "partitions".to_owned(),
        ];
        let calls = commands.map(|command| witness_call(brokers, "admin", &command));
        let seen: [String; 3] = Tools::new(WITNESS)?
            .run(&calls)?
            .try_into()
            .map_err(|_| anyhow::anyhow!("expected three outputs"))?;
        let [remaining, contents, partitions] = seen;
        Ok(Observation {
            description: describe(brokers, zookeeper)?,
            remaining,
            contents,
            partitions: partitions.lines().map(partition).collect::<anyhow::Result<_>>()?,
        })
    }
}

/// Runs a `Witness.java` command as `admin`, `alice`, `token` or `tls`.
///
/// # Errors
///
/// Fails if the command fails.
pub fn witness(brokers: &Brokers, user: &str, command: &str) -> anyhow::Result<String> {
    Ok(brokers
        .tools_of(WITNESS)?
        .run(&[witness_call(brokers, user, command)])?
        .concat())
}

/// Returns the call that runs a `Witness.java` command.
pub(crate) fn witness_call(brokers: &Brokers, user: &str, command: &str) -> Call {
    Call::new(
        Tool::Witness,
        &format!("{} {command}", brokers.client_file(user).display()),
    )
}

/// Parses `topic  partition  topic id  leader epoch  end offset`.
fn partition(line: &str) -> anyhow::Result<(String, Partition)> {
    let words: Vec<&str> = line.split('\t').collect();
    let [topic, partition, topic_id, leader_epoch, end_offset] = words[..] else {
        anyhow::bail!("not a partition: {line:?}");
    };
    let leader_epoch: i32 = leader_epoch.parse()?;
    let seen = Partition {
        topic_id: topic_id.to_owned(),
        leader_epoch: (leader_epoch >= 0).then_some(leader_epoch),
        end_offset: end_offset.parse()?,
    };
    Ok((format!("{topic}-{partition}"), seen))
}

/// Returns each replica directory with its inode, which changes if the directory is recreated.
///
/// # Errors
///
/// Fails if a directory cannot be read.
pub fn replica_directories(brokers: &Brokers) -> anyhow::Result<BTreeMap<PathBuf, u64>> {
    let mut found = BTreeMap::new();
    for log_dir in brokers.members.iter().flat_map(|broker| &broker.log_dirs) {
        for entry in entries(log_dir)? {
            let name = entry
                .file_name()
                .context("the entry has no file name")?
                .to_string_lossy()
                .into_owned();
            let inode = match std::fs::metadata(&entry) {
                // A running broker renames its temporary checkpoint files.
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => continue,
                result => result?,
            };
            if inode.is_dir() && !name.starts_with("__cluster_metadata") {
                found.insert(entry, inode.ino());
            }
        }
    }
    Ok(found)
}

fn entries(dir: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let entries = std::fs::read_dir(dir).with_context(|| format!("{}", dir.display()))?;
    Ok(entries
        .map(|entry| Ok(entry?.path()))
        .collect::<std::io::Result<_>>()?)
}
