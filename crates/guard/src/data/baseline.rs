//! The cluster's committed data at shutdown, derived from ZooKeeper's ISRs and the brokers' recordings.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use kraft_bridge_diagnostics::Acceptance;
use kraft_bridge_health::TRANSACTIONS_TOPIC;
use kraft_bridge_log_dir::{BrokerOffsets, GroupOffsets, OFFSETS_TOPIC, ReplicaOffsets};
use kraft_bridge_migration::legacy::{LegacyCluster, Partition};
use kraft_bridge_migration::translate::ids;
use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::{LeaderEpoch, NodeId, Offset, PartitionId, Timestamp};

use super::live::{FetchError, LiveCluster, get};
use super::online::OnlineRecording;
use super::recording::Recordings;
use super::segments::Listings;

/// A topic and a partition number.
pub(crate) type TopicPartition = (String, PartitionId);

/// Expected state of every migrated partition and consumer group.
#[derive(Debug, Default)]
pub struct Baseline {
    pub(super) cluster_id: Option<String>,
    /// True if the brokers have returned to ZooKeeper mode, by a revert or a rollback.
    pub(super) is_revert: bool,
    /// The origin of the offsets in an online migration; `None` if they are from stopped brokers.
    pub(super) online: Option<OnlineRecording>,
    pub(super) listings: Listings,
    /// See [`super::PlanInputs::purged`].
    pub(super) purged: BTreeSet<String>,
    /// See [`super::PlanInputs::allows_changes`].
    pub(super) allows_changes: bool,
    /// The problems and gaps that do not affect the verdict.
    pub(super) accepted: Vec<Acceptance>,
    /// The recorded state of each partition.
    pub partitions: BTreeMap<TopicPartition, PartitionBaseline>,
    /// High watermarks of partitions that had committed records, and that are neither migrated nor pending
    /// deletion.
    pub(super) not_migrated: BTreeMap<TopicPartition, Offset>,
    pub(super) groups: BTreeMap<String, GroupBaseline>,
    /// Names of the partitions that had a transaction in progress.
    pub(super) pending_markers: BTreeSet<String>,
}

/// A partition at shutdown.
#[derive(Clone, Debug, Default)]
pub struct PartitionBaseline {
    /// Last leader epoch in the metadata.
    pub leader_epoch: LeaderEpoch,
    /// The brokers that have a replica.
    pub replicas: Vec<NodeId>,
    pub(super) isr: Vec<NodeId>,
    pub(super) log_start_offset: Offset,
    /// Highest log start offset of any recorded replica.
    pub(super) highest_start: Offset,
    /// Exclusive end of the committed records.
    pub committed_end_offset: Offset,
    /// Highest log end offset of any recorded replica.
    pub(super) log_end_offset: Offset,
    /// Timestamp of the oldest batch, if every in-sync replica recorded one.
    pub(super) oldest_timestamp: Option<Timestamp>,
    /// Reason why the offsets above may be too low.
    pub gap: Option<BaselineGap>,
}

/// Reason why a partition's recorded offsets are incomplete.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BaselineGap {
    #[error("no offsets file for broker {0}, which was in the ISR")]
    NotRecorded(NodeId),
    #[error("no broker in the ISR recorded a replica")]
    NoReplica,
    #[error("broker {0} recorded a later leader epoch than --from contains")]
    LaterEpoch(NodeId),
    #[error("no leader returned the offsets before the first restart")]
    NoResponse,
}

/// A consumer group at shutdown.
#[derive(Clone, Debug)]
pub(super) struct GroupBaseline {
    /// Partition of `__consumer_offsets` whose leader is the group's coordinator.
    pub(super) coordinator: TopicPartition,
    /// Offsets in migrated partitions; not empty.
    pub(super) offsets: GroupOffsets,
}

/// Recorded replicas of one partition, by broker.
type Replicas<'a> = BTreeMap<NodeId, &'a ReplicaOffsets>;

impl Baseline {
    /// Reads the files of `record-offsets` at `paths`, and combines them with `source`.
    ///
    /// # Errors
    ///
    /// Fails if a file is invalid or belongs to another cluster.
    pub fn read(source: &LegacyCluster, paths: &[PathBuf]) -> anyhow::Result<Baseline> {
        let recordings = Recordings::read(paths)?;
        recordings.check_cluster(ids::cluster_id(source).as_deref())?;
        Ok(Baseline::new(source, &recordings.brokers))
    }

    /// Combines the partitions that `source` migrates with their recorded replicas.
    pub(super) fn new(source: &LegacyCluster, brokers: &BTreeMap<NodeId, BrokerOffsets>) -> Baseline {
        let mut recorded: BTreeMap<(&str, PartitionId), Replicas<'_>> = BTreeMap::new();
        for (&broker, offsets) in brokers {
            for replica in &offsets.replicas {
                let replicas = recorded.entry((&replica.topic, replica.partition));
                replicas.or_default().insert(broker, replica);
            }
        }
        let mut baseline = Baseline {
            cluster_id: ids::cluster_id(source),
            ..Baseline::default()
        };
        for (name, topic) in source.live_topics() {
            for (&id, partition) in topic.partitions.iter().filter(|(_, it)| !it.replicas.is_empty()) {
                let replicas = recorded.remove(&(name, id)).unwrap_or_default();
                let unrecorded = partition.in_sync().find(|broker| !brokers.contains_key(broker));
                let expected = PartitionBaseline::new(partition, &replicas, unrecorded);
                if name == OFFSETS_TOPIC {
                    baseline.add_groups(
                        source,
                        topic.partitions.len(),
                        expected.shortest_complete(&replicas),
                    );
                }
                if let Some(replica) = expected.shortest_complete(&replicas) {
                    baseline
                        .pending_markers
                        .extend(replica.pending_markers.iter().cloned());
                }
                baseline.partitions.insert((name.to_owned(), id), expected);
            }
        }
        for ((topic, id), replicas) in recorded {
            // A leftover directory has no checkpointed high watermark.
            let served = replicas
                .values()
                .filter(|it| it.high_watermark > it.log_start_offset);
            let committed = served.map(|replica| replica.high_watermark).max();
            if let Some(committed) = committed.filter(|_| !source.is_pending_deletion(topic)) {
                baseline.not_migrated.insert((topic.to_owned(), id), committed);
            }
        }
        baseline
    }

    /// Returns the topics that clients have deleted since the recording. Online, that includes recreated ones.
    pub(super) fn deleted_topics(&self, live: &LiveCluster) -> BTreeSet<&str> {
        let topics = self
            .partitions
            .keys()
            .filter(|key| key.1 == PartitionId(0) && key.0 != OFFSETS_TOPIC && key.0 != TRANSACTIONS_TOPIC);
        let is_deleted = |key: &&TopicPartition| {
            get(&live.partitions, key).err() == Some(FetchError::Code(ErrorCode::UnknownTopicOrPartition))
                || self
                    .online
                    .as_ref()
                    .is_some_and(|it| it.is_recreated(&key.0, live))
        };
        let deleted = BTreeSet::from_iter(topics.clone().filter(is_deleted).map(|key| key.0.as_str()));
        // After an outage, brokers that lack most topics have the wrong metadata, or none yet.
        if self.online.is_some() || self.allows_changes && 2 * deleted.len() <= topics.count() {
            deleted
        } else {
            BTreeSet::new()
        }
    }

    /// Adds the groups that a replica of `__consumer_offsets` coordinates.
    fn add_groups(
        &mut self,
        source: &LegacyCluster,
        partition_count: usize,
        replica: Option<&ReplicaOffsets>,
    ) {
        let Some(replica) = replica else { return };
        for (group, offsets) in &replica.groups {
            let mut offsets = offsets.clone();
            offsets.retain(|topic, partitions| {
                let topic = source.live_topic(topic);
                partitions.retain(|id, _| topic.is_some_and(|topic| topic.partitions.get(id).is_some()));
                !partitions.is_empty()
            });
            // After partitions were added to the topic, old commits remain where no coordinator reads them.
            let is_current =
                usize::try_from(replica.partition.0) == Ok(coordinator_index(group, partition_count));
            if is_current && !offsets.is_empty() {
                let coordinator = (OFFSETS_TOPIC.to_owned(), replica.partition);
                self.groups
                    .insert(group.clone(), GroupBaseline { coordinator, offsets });
            }
        }
    }
}

impl PartitionBaseline {
    fn new(partition: &Partition, recorded: &Replicas<'_>, unrecorded: Option<NodeId>) -> PartitionBaseline {
        let isr: Vec<NodeId> = partition.in_sync().collect();
        let in_sync = || isr.iter().filter_map(|broker| recorded.get(broker));
        // Another replica's high watermark counts too, unless a later leader may have been elected uncleanly.
        let last_epoch = in_sync().map(|replica| replica.leader_epoch).max();
        let current = recorded.iter().filter(|(broker, replica)| {
            isr.contains(broker) || last_epoch.is_some_and(|epoch| replica.leader_epoch >= epoch)
        });
        let high_watermark = current.map(|(_, replica)| replica.high_watermark).max();
        // A checkpointed high watermark can lag. A record that the whole ISR has is committed as well.
        let log_ends = isr
            .iter()
            .map(|broker| Some(recorded.get(broker)?.log_end_offset));
        let replicated = log_ends.min().flatten();
        let leader_epoch = partition.leader_epoch();
        let later = isr.iter().find(|broker| {
            let replica = recorded.get(broker);
            replica.is_some_and(|replica| replica.leader_epoch > Some(leader_epoch))
        });
        let has_no_replica = partition.state.is_some() && high_watermark.is_none();
        PartitionBaseline {
            leader_epoch,
            replicas: partition.replicas.iter().copied().collect(),
            log_start_offset: in_sync()
                .map(|replica| replica.log_start_offset)
                .max()
                .unwrap_or_default(),
            highest_start: recorded
                .values()
                .map(|it| it.log_start_offset)
                .max()
                .unwrap_or_default(),
            committed_end_offset: high_watermark.max(replicated).unwrap_or_default(),
            log_end_offset: recorded
                .values()
                .map(|replica| replica.log_end_offset)
                .max()
                .unwrap_or_default(),
            oldest_timestamp: in_sync().map(|replica| replica.oldest_timestamp).min().flatten(),
            gap: unrecorded
                .map(BaselineGap::NotRecorded)
                .or(later.copied().map(BaselineGap::LaterEpoch))
                .or(has_no_replica.then_some(BaselineGap::NoReplica)),
            isr,
        }
    }

    /// Returns the ISR as `[1, 2]`.
    pub fn isr_text(&self) -> String {
        format!("{:?}", Vec::from_iter(self.isr.iter().map(|broker| broker.0)))
    }

    /// Returns the in-sync replica that has every committed record and the fewest others.
    fn shortest_complete<'a>(&self, recorded: &Replicas<'a>) -> Option<&'a ReplicaOffsets> {
        let in_sync = self.isr.iter().filter_map(|broker| recorded.get(broker).copied());
        in_sync
            .filter(|replica| replica.log_end_offset >= self.committed_end_offset)
            .min_by_key(|replica| replica.log_end_offset)
    }
}

/// Returns the partition of `__consumer_offsets` for a group: the absolute value of Java's string hash,
/// modulo the count.
pub(crate) fn coordinator_index(group: &str, partition_count: usize) -> usize {
    let units = group.encode_utf16();
    let hash = units.fold(0i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(unit.into()));
    hash.checked_abs().unwrap_or(0).unsigned_abs() as usize % partition_count
}
