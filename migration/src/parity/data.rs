//! The data check's part of a report: recorded offsets and segments, compared with the live brokers.

use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::Notice;

/// Result of the data check. Its gaps are in [`super::ParityReport::not_compared`], and its warnings in
/// [`super::ParityReport::notices`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DataCheck {
    /// Bootstrap servers, as `host:port,…`.
    pub bootstrap_servers: String,
    /// Files with the offsets at shutdown, by broker id.
    pub recordings: Vec<Recording>,
    /// Partitions whose offsets were compared.
    pub partitions: u64,
    /// Committed offsets in those partitions at shutdown: an upper bound of the number of records.
    pub offsets: u64,
    /// Partitions whose log start offset has advanced, as their retention settings or earlier purges explain.
    pub partitions_trimmed: u64,
    /// Partitions whose ISR is not full.
    pub partitions_under_replicated: u64,
    /// Consumer groups whose committed offsets were compared.
    pub groups: u64,
    /// Committed offsets of those groups.
    pub group_offsets: u64,
    /// Time at which an online migration recorded the offsets, RFC 3339; `None` if they are from `recordings`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recorded_at: Option<String>,
    /// Topics and groups that were deleted, expired or reset while the brokers ran.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub changed: u64,
    /// Replicas whose segments and transaction indexes were compared.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub replicas: u64,
    /// Time at which those files were last listed, RFC 3339; `None` if none were compared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listed_at: Option<String>,
    /// Partitions whose oldest batch was fetched from tiered storage.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub remote_reads: u64,
    /// Problems that require operator action, most severe first.
    pub problems: Vec<Notice>,
    /// Problems and gaps that a line of `--ignore` matches, or that the plan accepts.
    pub ignored: Vec<Notice>,
}

fn is_zero<T: Default + PartialEq>(count: &T) -> bool {
    *count == T::default()
}

/// A file with one broker's offsets at shutdown.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Recording {
    /// Broker whose log directories were read.
    pub broker_id: NodeId,
    /// Time of the recording, RFC 3339.
    pub time: String,
    /// SHA-256 of the file, hexadecimal.
    pub digest: String,
}
