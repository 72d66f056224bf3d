//! The state of the partitions and consumer groups on the live brokers.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_log_dir::GroupOffsets;
use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::{LeaderEpoch, NodeId, Offset, Uuid};
use serde::{Deserialize, Serialize};

use super::baseline::TopicPartition;
use super::replicas::Retained;
use crate::transactions::OpenTransactions;

/// A value from a broker, or the reason why it is unknown.
pub(crate) type Fetched<T> = Result<T, FetchError>;

/// Reason why a broker did not return a value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum FetchError {
    /// The response contains this error.
    #[error("the broker returned {0}")]
    Code(ErrorCode),
    /// The request failed; the text names the broker and the cause.
    #[error("{0}")]
    Request(String),
    /// The broker lacks the API, or a field of the request.
    #[error("the broker is too old for the request")]
    Unsupported,
    /// There was no broker to send the request to, or its response omits the value.
    #[error("no broker returned it")]
    Missing,
}

impl FetchError {
    /// Returns true if the same request can succeed a few seconds later.
    pub(crate) fn is_transient(&self) -> bool {
        matches!(self, FetchError::Code(code) if code.is_transient())
    }
}

/// Responses of the live brokers. A missing entry means [`FetchError::Missing`].
#[derive(Debug, Default)]
pub(crate) struct LiveCluster {
    /// Unfenced brokers.
    pub(crate) brokers: BTreeSet<NodeId>,
    /// A broker that is the controller, or forwards requests to it; `None` if that is unknown.
    pub(crate) controller: Option<NodeId>,
    pub(crate) partitions: BTreeMap<TopicPartition, Fetched<LivePartition>>,
    /// Exclusive end of the last leader epoch before the shutdown in each leader's log; −1 if the log has no
    /// such epoch and no later one.
    pub(crate) epoch_end_offsets: BTreeMap<TopicPartition, Fetched<Offset>>,
    pub(crate) log_start_offsets: BTreeMap<TopicPartition, Fetched<Offset>>,
    pub(crate) high_watermarks: BTreeMap<TopicPartition, Fetched<Offset>>,
    /// The replicas of each unfenced broker.
    pub(crate) replicas: BTreeMap<NodeId, BTreeMap<TopicPartition, Fetched<LiveReplica>>>,
    /// The records that no replica may have deleted yet.
    pub(crate) retained: BTreeMap<TopicPartition, Fetched<Retained>>,
    /// Ids of the topics that have one.
    pub(crate) topic_ids: BTreeMap<String, Uuid>,
    /// Results of the fetches from tiered storage.
    pub(crate) remote_reads: BTreeMap<TopicPartition, Fetched<()>>,
    /// Settings by topic.
    pub(crate) retention: BTreeMap<String, Fetched<Retention>>,
    /// Committed offsets by group; −1 where a group has none.
    pub(crate) groups: BTreeMap<String, Fetched<GroupOffsets>>,
    /// The groups whose offsets a coordinator has written since the recording. It is unknown for one without an entry.
    pub(crate) group_writes: BTreeMap<TopicPartition, BTreeSet<String>>,
    /// Hanging transactions. A partition without an entry has none.
    pub(crate) hanging: BTreeMap<TopicPartition, Fetched<OpenTransactions>>,
}

impl LiveCluster {
    /// Returns the partitions that have a leader, with that leader.
    pub(crate) fn leaders(&self) -> impl Iterator<Item = (NodeId, &TopicPartition)> + Clone {
        self.partitions
            .iter()
            .filter_map(|(key, partition)| Some((partition.as_ref().ok()?.leader?, key)))
    }

    /// Returns the partitions that have a replica on `broker`.
    pub(super) fn hosted_by(&self, broker: NodeId) -> impl Iterator<Item = &TopicPartition> + Clone {
        self.partitions
            .iter()
            .filter_map(move |(key, it)| it.as_ref().ok()?.replicas.contains(&broker).then_some(key))
    }

    /// Returns the failures that keep a partition or a group from being checked.
    pub(super) fn errors(&self) -> impl Iterator<Item = &FetchError> {
        let offsets = [
            &self.epoch_end_offsets,
            &self.log_start_offsets,
            &self.high_watermarks,
        ];
        errors(&self.partitions)
            .chain(offsets.into_iter().flat_map(errors))
            .chain(errors(&self.groups))
    }

    /// Returns true if a coordinator has not finished loading its groups.
    pub(super) fn is_loading_groups(&self) -> bool {
        errors(&self.groups).any(|it| *it == FetchError::Code(ErrorCode::CoordinatorLoadInProgress))
    }

    /// Returns true if a topic is known to use tiered storage.
    pub(super) fn is_tiered(&self, topic: &str) -> bool {
        matches!(self.retention.get(topic), Some(Ok(retention)) if retention.is_tiered)
    }
}

/// Leader and replicas of a partition.
#[derive(Clone, Debug)]
pub(crate) struct LivePartition {
    pub(crate) leader: Option<NodeId>,
    pub(crate) leader_epoch: LeaderEpoch,
    pub(crate) replicas: Vec<NodeId>,
    pub(crate) isr: Vec<NodeId>,
}

impl LivePartition {
    /// Returns true if `broker` is the preferred leader, but not the leader.
    pub(crate) fn awaits_election(&self, broker: NodeId) -> bool {
        self.leader != Some(broker) && self.replicas.first() == Some(&broker)
    }

    /// Returns true if `broker` is the leader, or if Kafka elects it as soon as it can.
    pub(super) fn may_lead(&self, broker: NodeId) -> bool {
        self.leader == Some(broker) || self.awaits_election(broker)
    }

    /// Returns the in-sync replica to compare that on `broker` with: the leader, if possible.
    pub(super) fn peer_of(&self, broker: NodeId) -> Option<NodeId> {
        self.leader
            .iter()
            .chain(&self.isr)
            .copied()
            .find(|&id| id != broker)
    }
}

/// The log of a leader or a follower.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LiveReplica {
    pub(crate) start: Offset,
    /// The exclusive end, including uncommitted records.
    pub(crate) end: Offset,
    /// The size; `None` unless the topic has `retention.bytes`.
    pub(crate) bytes: Option<i64>,
}

/// Settings that let a broker remove the oldest records of a topic.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Retention {
    /// `retention.ms`; `None` if it is unlimited.
    pub(crate) milliseconds: Option<i64>,
    /// `retention.bytes`, which removes records of any age; `None` if it is unlimited.
    pub(super) bytes: Option<i64>,
    pub(super) is_compacted: bool,
    pub(super) is_tiered: bool,
}

/// Returns the entry for `key`.
pub(crate) fn get<'a, K: Ord, T>(map: &'a BTreeMap<K, Fetched<T>>, key: &K) -> Fetched<&'a T> {
    map.get(key)
        .ok_or(FetchError::Missing)?
        .as_ref()
        .map_err(Clone::clone)
}

fn errors<K, T>(map: &BTreeMap<K, Fetched<T>>) -> impl Iterator<Item = &FetchError> {
    map.values().filter_map(|it| it.as_ref().err())
}
