//! Reads the offsets of every replica, and finds the followers that lack records.
//!
//! Each replica applies retention independently, so a higher log start offset alone is no loss. It is one if the
//! replica lacks a record that has not expired, and is smaller than `retention.bytes`.

use std::collections::BTreeMap;

use kraft_bridge_network::clock::wall;
use kraft_bridge_protocol::rpc::{
    DEBUGGING_REPLICA, DescribableLogDirTopic, DescribeLogDirsRequest, EARLIEST_TIMESTAMP, LATEST_TIMESTAMP,
    ListOffsetsRequest,
};
use kraft_bridge_protocol::{NodeId, Offset, Timestamp};
use serde::{Deserialize, Serialize};

use super::baseline::TopicPartition;
use super::compare::{Observation, Rule};
use super::fetch::{Fetcher, Results, by_partition, by_topic};
use super::live::{FetchError, Fetched, LiveCluster, LiveReplica, Retention, get};
use crate::clocks::judge::SKEW_MS_MAX;

/// The time that a [`Retained`] record has left when it is chosen, in milliseconds.
const LIFETIME_MS: i64 = 24 * 60 * 60 * 1000;

/// The first record of a partition that is not about to expire. Both fields are −1 if there is none.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Retained {
    pub(crate) offset: Offset,
    pub(crate) timestamp: Timestamp,
}

impl Retention {
    /// Returns the timestamp from which records are not about to expire.
    fn retained_since(self, now: Timestamp) -> Timestamp {
        let age = self
            .milliseconds
            .map_or(now.0, |limit| limit - LIFETIME_MS.min(limit / 8));
        Timestamp(now.0.saturating_sub(age).max(0))
    }

    /// Returns true if `replica` starts after `record`, and these settings do not explain that.
    pub(super) fn is_violated(self, replica: &LiveReplica, record: Retained, now: Timestamp) -> bool {
        let age = now.0.saturating_sub(record.timestamp.0);
        let is_below = |limit| !self.is_compacted && replica.bytes.is_some_and(|bytes| bytes < limit);
        (Offset(0)..replica.start).contains(&record.offset)
            && !self.is_tiered
            && self
                .milliseconds
                .is_none_or(|limit| age < limit - SKEW_MS_MAX.min(limit / 16))
            && self.bytes.is_none_or(is_below)
    }
}

impl LiveCluster {
    /// Returns the replica of a partition on `broker`.
    pub(super) fn replica(&self, broker: NodeId, key: &TopicPartition) -> Fetched<&LiveReplica> {
        get(self.replicas.get(&broker).ok_or(FetchError::Missing)?, key)
    }

    /// Returns the highest log start offset of a partition's replicas.
    pub(super) fn highest_start(&self, key: &TopicPartition) -> Option<Offset> {
        let brokers = get(&self.partitions, key).ok()?.replicas.iter();
        brokers
            .filter_map(|&id| Some(self.replica(id, key).ok()?.start))
            .max()
    }

    /// Returns the loss of a follower that has deleted records which its leader retains. It started at `earlier_start`
    /// when the topic had `earlier_retention`. `is_purged_to` returns true if DeleteRecords explains a log start offset.
    pub(super) fn lost_start(
        &self,
        broker: NodeId,
        key: &TopicPartition,
        (earlier_start, earlier_retention): (Offset, Retention),
        is_purged_to: impl Fn(Offset) -> bool,
        now: Timestamp,
    ) -> Fetched<Option<Observation>> {
        let replica = self.replica(broker, key)?;
        let leader_start = *get(&self.log_start_offsets, key)?;
        if replica.start <= earlier_start.max(leader_start)
            || self.is_tiered(&key.0)
            || is_purged_to(replica.start)
        {
            return Ok(None);
        }
        let (retention, record) = (*get(&self.retention, &key.0)?, *get(&self.retained, key)?);
        let is_lost = [earlier_retention, retention]
            .iter()
            .all(|it| it.is_violated(replica, record, now));
        Ok(is_lost.then(|| {
            let problem = format!(
                "the log starts at offset {}, but the leader's at {leader_start}, which retention does not explain",
                replica.start
            );
            Rule::ReplicaIncomplete.on_replica(broker, &name(key), &problem)
        }))
    }

    /// Like [`LiveCluster::lost_start`], for a follower of which nothing was recorded.
    pub(super) fn unexplained_start(
        &self,
        broker: NodeId,
        key: &TopicPartition,
        is_purged_to: impl Fn(Offset) -> bool,
        now: Timestamp,
    ) -> Fetched<Option<Observation>> {
        let loss = self.lost_start(broker, key, (Offset(0), Retention::default()), is_purged_to, now)?;
        Ok(loss.map(|loss| loss.with_rule(Rule::PeerHasRecords)))
    }

    /// Returns the loss of an in-sync replica that ends before the offset `committed`.
    pub(super) fn lost_end(
        &self,
        broker: NodeId,
        key: &TopicPartition,
        committed: Offset,
    ) -> Fetched<Option<Observation>> {
        let end = self.replica(broker, key)?.end;
        let is_lost = end < committed && get(&self.partitions, key)?.isr.contains(&broker);
        Ok(is_lost.then(|| {
            let problem =
                format!("the log ends at offset {end}, but records were committed up to {committed}");
            Rule::ReplicaIncomplete.on_replica(broker, &name(key), &problem)
        }))
    }
}

/// Returns the name of a partition, such as `orders-0`.
pub(crate) fn name((topic, index): &TopicPartition) -> String {
    format!("{topic}-{index}")
}

/// Returns true for a topic whose consumed records Kafka Streams deletes. Those of a foreign-key join have a
/// number, unless the join is named.
pub(super) fn is_repartition_topic(topic: &str) -> bool {
    let is_of_join = |stem: &str| {
        let stem = stem
            .trim_end_matches(|it: char| it.is_ascii_digit() || it == '-')
            .to_ascii_lowercase();
        stem.ends_with("-subscription-registration") || stem.ends_with("-subscription-response")
    };
    topic.ends_with("-repartition") || topic.strip_suffix("-topic").is_some_and(is_of_join)
}

impl Fetcher<'_> {
    /// Adds the replicas on the live brokers.
    pub(super) fn add_replicas(&mut self, live: &mut LiveCluster) {
        for broker in self.brokers() {
            let replicas = self.replicas(broker, live);
            live.replicas.insert(broker, replicas);
        }
    }

    fn replicas(
        &mut self,
        broker: NodeId,
        live: &LiveCluster,
    ) -> BTreeMap<TopicPartition, Fetched<LiveReplica>> {
        let keys = live.hosted_by(broker).map(|key| (broker, key));
        let [starts, ends] =
            [EARLIEST_TIMESTAMP, LATEST_TIMESTAMP].map(|time| self.replica_offsets(keys.clone(), time));
        let is_limited =
            |key: &TopicPartition| get(&live.retention, &key.0).is_ok_and(|it| it.bytes.is_some());
        let sizes = self.in_batches(keys.clone().filter(|(_, key)| is_limited(key)), Fetcher::sizes);
        let replica = |key: &TopicPartition| {
            Ok(LiveReplica {
                start: *get(&starts, key)?,
                end: *get(&ends, key)?,
                bytes: is_limited(key).then(|| get(&sizes, key).copied()).transpose()?,
            })
        };
        keys.map(|(_, key)| (key.clone(), replica(key))).collect()
    }

    /// Returns each partition's offset for `time` on a broker that need not be its leader.
    pub(super) fn replica_offsets<'k>(
        &mut self,
        replicas: impl Iterator<Item = (NodeId, &'k TopicPartition)>,
        time: Timestamp,
    ) -> BTreeMap<TopicPartition, Fetched<Offset>> {
        self.search_replicas(replicas, |_| time)
    }

    /// Like [`Fetcher::replica_offsets`], with a time for each partition.
    pub(super) fn search_replicas<'k>(
        &mut self,
        replicas: impl Iterator<Item = (NodeId, &'k TopicPartition)>,
        time: impl Fn(&TopicPartition) -> Timestamp,
    ) -> BTreeMap<TopicPartition, Fetched<Offset>> {
        self.in_batches(replicas, |fetcher, broker, keys| {
            let request = ListOffsetsRequest {
                replica_id: Some(DEBUGGING_REPLICA),
                ..Default::default()
            };
            fetcher.search_each(broker, keys, request, &time, |found| found.offset)
        })
    }

    fn sizes(&mut self, broker: NodeId, keys: &[&TopicPartition]) -> Fetched<Results<TopicPartition, i64>> {
        let topics = by_topic(keys, |key| key.1).map(|(topic, partitions)| DescribableLogDirTopic {
            topic,
            partitions,
            ..Default::default()
        });
        let request = DescribeLogDirsRequest {
            topics: topics.collect(),
            ..Default::default()
        };
        let directories = self.send(broker, &request)?.results.into_iter();
        let topics = directories.flat_map(|it| it.topics);
        let current = topics.map(|it| (it.name, it.partitions.into_iter().filter(|it| !it.is_future_key)));
        Ok(by_partition(current, |it| {
            (it.partition_index, Ok(it.partition_size))
        }))
    }

    /// Adds the [`Retained`] records of the partitions in which a follower starts after its leader, or `of_all`.
    /// Call it after reading the replicas, so that a concurrent DeleteRecords request does not resemble a loss.
    pub(super) fn add_retained(&mut self, live: &mut LiveCluster, of_all: bool) {
        let now = wall();
        // A search by time would read from tiered storage.
        let retention = |key: &TopicPartition| get(&live.retention, &key.0).ok().filter(|it| !it.is_tiered);
        let differs = |key| live.highest_start(key) > get(&live.log_start_offsets, key).ok().copied();
        let leaders = live
            .leaders()
            .filter(|&(_, key)| retention(key).is_some() && (of_all || differs(key)));
        let since = |key: &TopicPartition| retention(key).map_or(now, |it| it.retained_since(now));
        live.retained = self.in_batches(leaders, |fetcher, broker, keys| {
            fetcher.search_each(broker, keys, ListOffsetsRequest::default(), since, |found| {
                Retained {
                    offset: found.offset,
                    timestamp: found.timestamp,
                }
            })
        });
    }
}
