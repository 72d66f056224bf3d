//! The state of the partitions and consumer groups on the live brokers.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_log_dir::GroupOffsets;
use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::{NodeId, Offset};

use super::baseline::TopicPartition;
use super::hanging::OpenTransactions;

/// A value from a broker, or the reason why it is unknown.
pub(super) type Fetched<T> = Result<T, FetchError>;

/// Reason why a broker did not return a value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum FetchError {
    /// The response contains this error.
    #[error("the broker returned {0}")]
    Code(ErrorCode),
    /// The request failed; the text names the broker and the cause.
    #[error("{0}")]
    Request(String),
    /// The broker's version of the API lacks a field of the request.
    #[error("the broker is too old for the request")]
    Unsupported,
    /// There was no broker to send the request to, or its response omits the value.
    #[error("no broker returned it")]
    Missing,
}

/// Responses of the live brokers. A missing entry means [`FetchError::Missing`].
#[derive(Debug, Default)]
pub(super) struct LiveCluster {
    /// Unfenced brokers.
    pub(super) brokers: BTreeSet<NodeId>,
    pub(super) partitions: BTreeMap<TopicPartition, Fetched<LivePartition>>,
    /// Exclusive end of the last leader epoch before the shutdown in each leader's log; −1 if the log has no
    /// such epoch and no later one.
    pub(super) epoch_end_offsets: BTreeMap<TopicPartition, Fetched<Offset>>,
    pub(super) log_start_offsets: BTreeMap<TopicPartition, Fetched<Offset>>,
    pub(super) high_watermarks: BTreeMap<TopicPartition, Fetched<Offset>>,
    /// Settings of the topics in which a log start offset has advanced.
    pub(super) retention: BTreeMap<String, Fetched<Retention>>,
    /// Committed offsets by group; −1 where a group has none.
    pub(super) groups: BTreeMap<String, Fetched<GroupOffsets>>,
    /// Hanging transactions. A partition without an entry has none.
    pub(super) hanging: BTreeMap<TopicPartition, Fetched<OpenTransactions>>,
}

/// Leader and replicas of a partition.
#[derive(Clone, Debug)]
pub(super) struct LivePartition {
    pub(super) leader: Option<NodeId>,
    pub(super) replicas: Vec<NodeId>,
    pub(super) isr: Vec<NodeId>,
}

/// Settings that let a broker remove the oldest records of a topic.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Retention {
    /// `retention.ms`; `None` if it is unlimited.
    pub(super) milliseconds: Option<i64>,
    /// True if `retention.bytes` is set or the topic is compacted, so that records of any age may be removed.
    pub(super) ignores_age: bool,
}

/// Returns the entry for `key`.
pub(super) fn get<'a, K: Ord, T>(map: &'a BTreeMap<K, Fetched<T>>, key: &K) -> Fetched<&'a T> {
    map.get(key)
        .ok_or(FetchError::Missing)?
        .as_ref()
        .map_err(Clone::clone)
}
