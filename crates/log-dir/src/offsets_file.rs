//! The file that `record-offsets` writes for one broker.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file;
use kraft_bridge_protocol::{LeaderEpoch, NodeId, Offset, PartitionId, Timestamp};
use serde::{Deserialize, Serialize};

use super::BrokerDirError;

/// Version of the format of an offsets file.
pub const OFFSETS_VERSION: u32 = 1;
/// Suffix of the name of an offsets file.
pub const OFFSETS_SUFFIX: &str = ".offsets.json";

/// Committed offsets of one consumer group, by topic and partition.
pub type GroupOffsets = BTreeMap<String, BTreeMap<PartitionId, Offset>>;

/// Offsets in the log directories of one stopped broker.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerOffsets {
    /// [`OFFSETS_VERSION`].
    pub version: u32,
    /// `None` if `meta.properties` does not contain it.
    pub cluster_id: Option<String>,
    /// Id of the broker.
    pub broker_id: NodeId,
    /// Time of the recording, RFC 3339.
    pub time: String,
    /// The current replicas in all log directories.
    pub replicas: Vec<ReplicaOffsets>,
}

/// Offsets of one replica.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaOffsets {
    /// Name of the topic.
    pub topic: String,
    /// Index of the partition.
    pub partition: PartitionId,
    /// Id in `partition.metadata`; `None` if the file is missing or malformed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic_id: Option<String>,
    /// Log start offset (inclusive).
    pub log_start_offset: Offset,
    /// High watermark (exclusive). It can lag on a follower and after an unclean shutdown, and exceeds the
    /// log end if segments are missing.
    pub high_watermark: Offset,
    /// Log end offset (exclusive).
    pub log_end_offset: Offset,
    /// Last leader epoch in the replica's checkpoint; `None` if it has none.
    pub leader_epoch: Option<LeaderEpoch>,
    /// Timestamp of the first batch; `None` if the log is empty or starts in tiered storage.
    pub oldest_timestamp: Option<Timestamp>,
    /// Committed offsets by group; empty except in `__consumer_offsets`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub groups: BTreeMap<String, GroupOffsets>,
    /// Partitions of the ongoing and prepared transactions; empty except in `__transaction_state`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub pending_markers: BTreeSet<String>,
}

impl BrokerOffsets {
    /// Writes the file atomically into `directory`, which is created if necessary, and returns its path.
    ///
    /// # Errors
    ///
    /// Fails if the directory or the file cannot be written.
    pub fn write_into(&self, directory: &Path) -> Result<PathBuf, BrokerDirError> {
        fs::create_dir_all(directory)
            .map_err(|error| BrokerDirError::CreateDirectory(directory.to_owned(), error))?;
        let path = offsets_file(directory, self.broker_id);
        atomic_file::replace(&path, &serde_json::to_vec_pretty(self)?)?;
        Ok(path)
    }
}

/// Returns the path of a broker's file in `directory`.
pub fn offsets_file(directory: &Path, broker: NodeId) -> PathBuf {
    directory.join(format!("broker-{broker}{OFFSETS_SUFFIX}"))
}
