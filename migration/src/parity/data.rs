//! The data check's part of a report: offsets recorded at shutdown, compared with the live brokers.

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
    /// Partitions whose log start offset has advanced, as their retention settings allow.
    pub partitions_trimmed: u64,
    /// Partitions whose ISR is not full.
    pub partitions_under_replicated: u64,
    /// Consumer groups whose committed offsets were compared.
    pub groups: u64,
    /// Committed offsets of those groups.
    pub group_offsets: u64,
    /// Problems that require operator action, most severe first.
    pub problems: Vec<Notice>,
    /// Problems and gaps that a line of `--ignore` matches.
    pub ignored: Vec<Notice>,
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
