//! A broker's replicas before its stop, and their comparison after its start.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_log_dir::listing::{BrokerListing, Changes, ReplicaListing};
use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::{LeaderEpoch, NodeId, Offset, Timestamp};
use serde::{Deserialize, Serialize};

use crate::data::baseline::TopicPartition;
use crate::data::compare::{Observation, Rule};
use crate::data::live::{FetchError, Fetched, LiveCluster, Retention, get};
use crate::data::purged::is_purged;
use crate::data::replicas::{Retained, is_repartition_topic, name};

/// The replicas of a broker before its stop, by partition name.
pub type BrokerRecord = BTreeMap<String, ReplicaRecord>;

/// A replica before the stop of its broker.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaRecord {
    topic_id: Option<String>,
    /// The partition's leader epoch; −1 before Kafka 2.1.
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) was_leader: bool,
    start: Offset,
    /// The exclusive end of its committed records up to that epoch.
    pub(super) end: Offset,
    /// The first offset that consumers could read from the leader.
    leader_start: Offset,
    retention: Retention,
    /// True if an application deletes the topic's records.
    is_purged: bool,
    /// `None` for a tiered topic.
    retained: Option<Retained>,
    /// `None` if they were not listed.
    segments: Option<ReplicaListing>,
}

/// The current state of one replica.
pub(in crate::data) struct Replica<'a> {
    pub(in crate::data) broker: NodeId,
    pub(in crate::data) key: &'a TopicPartition,
    pub(in crate::data) live: &'a LiveCluster,
    /// The segments of its broker; `None` if they were not listed.
    pub(in crate::data) listing: Option<&'a BrokerListing>,
    pub(in crate::data) now: Timestamp,
}

impl Replica<'_> {
    /// Returns the record that replaces `earlier`. A follower's loss does not become the reference.
    pub(in crate::data) fn record(
        &self,
        earlier: Option<&ReplicaRecord>,
        purged: &BTreeSet<String>,
    ) -> Fetched<ReplicaRecord> {
        let Replica { key, live, .. } = *self;
        let (replica, retention) = (live.replica(self.broker, key)?, *get(&live.retention, &key.0)?);
        let end = replica.end.min(*get(&live.high_watermarks, key)?);
        Ok(ReplicaRecord {
            topic_id: self.topic_id(),
            leader_epoch: get(&live.partitions, key)?.leader_epoch,
            was_leader: get(&live.partitions, key)?.leader == Some(self.broker),
            start: match earlier {
                Some(earlier) if self.lost_start(earlier)?.is_some() => earlier.start,
                _ => replica.start,
            },
            end: self.epoch_end()?.unwrap_or(end).min(end),
            leader_start: *get(&live.log_start_offsets, key)?,
            retention,
            is_purged: is_purged(&key.0, purged),
            retained: (!retention.is_tiered)
                .then(|| get(&live.retained, key).copied())
                .transpose()?,
            segments: self.segments().cloned(),
        })
    }

    /// Returns true if the topic was deleted and created again.
    pub(super) fn is_recreated(&self, before: &ReplicaRecord) -> bool {
        matches!((&before.topic_id, &self.topic_id()), (Some(old), Some(new)) if old != new)
    }

    /// Returns the most severe loss.
    pub(in crate::data) fn loss(&self, before: &ReplicaRecord) -> Fetched<Option<Observation>> {
        let results = [
            self.lost_records(before),
            self.live.lost_end(self.broker, self.key, before.end),
            self.lost_start(before),
            self.lost_first_segments(before),
            Ok(self.lost_files(before)),
        ];
        let found = results.into_iter().filter_map(Result::transpose);
        found.min_by_key(Result::is_err).transpose()
    }

    /// Returns the loss of the oldest records on a current or preferred leader, if an in-sync replica still has them.
    /// Followers adopt their leader's log start offset.
    pub(in crate::data) fn spreading_loss(&self, before: &ReplicaRecord) -> Option<Observation> {
        let Replica {
            broker, key, live, ..
        } = *self;
        let partition = get(&live.partitions, key).ok()?;
        let losses = [self.lost_start(before), self.lost_first_segments(before)];
        let is_lost = losses.iter().any(|it| matches!(it, Ok(Some(_))));
        let start = |id| Some((live.replica(id, key).ok()?.start, id));
        let (own, _) = start(broker)?;
        let (lowest, intact) = partition.isr.iter().copied().filter_map(start).min()?;
        (partition.may_lead(broker) && is_lost && lowest < own).then(|| {
            let problem = format!(
                "the log has lost offsets {lowest} to {}, which broker {intact} still has",
                own.0 - 1
            );
            Rule::LossSpreads.on_replica(broker, &name(key), &problem)
        })
    }

    /// Returns the loss of a follower that starts after its leader.
    pub(super) fn lost_start(&self, before: &ReplicaRecord) -> Fetched<Option<Observation>> {
        let segments = before.segments.as_ref();
        let is_purged_to = |start| before.is_purged && segments.is_some_and(|it| !it.has_segment_at(start));
        let earlier = (before.start, before.retention);
        self.live
            .lost_start(self.broker, self.key, earlier, is_purged_to, self.now)
    }

    fn lost_records(&self, before: &ReplicaRecord) -> Fetched<Option<Observation>> {
        Ok(self.epoch_end()?.filter(|end| *end < before.end).map(|end| {
            Rule::RecordsLost.with(format!(
                "the leader's log has lost offsets {end} to {} since the stop of broker {}",
                before.end.0 - 1,
                self.broker
            ))
        }))
    }

    /// Finds a loss that no other replica reveals. Unlike DeleteRecords, it ends exactly where a segment did.
    fn lost_first_segments(&self, before: &ReplicaRecord) -> Fetched<Option<Observation>> {
        let (Some((old, new)), Some(record)) = (self.listings(before), before.retained) else {
            return Ok(None);
        };
        let replica = self.live.replica(self.broker, self.key)?;
        let settings = [before.retention, *get(&self.live.retention, &self.key.0)?];
        let is_lost = replica.start > before.start
            && new.first_offset() == Some(replica.start)
            && old.has_segment_at(replica.start)
            && !is_repartition_topic(&self.key.0)
            && settings
                .iter()
                .all(|it| it.is_violated(replica, record, self.now));
        Ok(is_lost.then(|| {
            Rule::RecordsDeleted.with(format!(
                "broker {} has lost the segments with offsets {} to {}, which retention does not explain",
                self.broker,
                before.start,
                replica.start.0 - 1
            ))
        }))
    }

    fn lost_files(&self, before: &ReplicaRecord) -> Option<Observation> {
        let is_missing = self.listing.is_some() && self.segments().is_none();
        let damage = match self.live.replica(self.broker, self.key) {
            Err(FetchError::Code(code)) if is_missing || code == ErrorCode::KafkaStorageError => {
                format!("the replica's directory is missing or offline ({code})")
            }
            _ => {
                let ((old, new), may_compact) = (self.listings(before)?, self.may_compact(before));
                old.damage(
                    new,
                    Changes::Running {
                        may_compact,
                        retained_from: None,
                    },
                )?
            }
        };
        Some(Rule::SegmentLost.on_replica(self.broker, &name(self.key), &damage))
    }

    /// Returns true if committed records are in other files than before.
    pub(in crate::data) fn is_copied(&self, before: &ReplicaRecord) -> bool {
        self.listings(before)
            .is_some_and(|(old, new)| old.is_copied_in(new, self.may_compact(before)))
    }

    /// Returns the log start offset that a leader without a loss has forgotten. The records below it were on its disk
    /// before the stop, and no consumer could read them. Followers take the offset from their leader.
    pub(in crate::data) fn forgotten_start(&self, before: &ReplicaRecord) -> Option<Offset> {
        let start = self.live.replica(self.broker, self.key).ok()?.start;
        let deleted = before.segments.as_ref()?.first_offset()?..before.start.min(before.leader_start);
        let is_same_log = (before.topic_id.is_some() && before.topic_id == self.topic_id())
            || self
                .listings(before)
                .is_some_and(|(old, new)| old.shares_file(new));
        let leads = get(&self.live.partitions, self.key).ok()?.leader == Some(self.broker);
        (leads && is_same_log && deleted.contains(&start)).then_some(deleted.end)
    }

    /// Returns the end of the requested epoch in the leader's log; `None` if the log has no epochs.
    fn epoch_end(&self) -> Fetched<Option<Offset>> {
        Ok(Some(*get(&self.live.epoch_end_offsets, self.key)?).filter(|end| *end >= Offset(0)))
    }

    fn may_compact(&self, before: &ReplicaRecord) -> bool {
        before.retention.is_compacted
            || get(&self.live.retention, &self.key.0)
                .ok()
                .is_none_or(|it| it.is_compacted)
    }

    fn topic_id(&self) -> Option<String> {
        self.live.topic_ids.get(&self.key.0).map(ToString::to_string)
    }

    fn segments(&self) -> Option<&ReplicaListing> {
        self.listing?.get(&name(self.key))
    }

    fn listings<'r>(&self, before: &'r ReplicaRecord) -> Option<(&'r ReplicaListing, &ReplicaListing)> {
        before.segments.as_ref().zip(self.segments())
    }
}
