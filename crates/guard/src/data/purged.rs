//! Finds the topics in which an application deletes records as a matter of course.
//!
//! Their replicas can start at different offsets. If the leader changes during a DeleteRecords request, the replicas
//! that have applied it remain ahead of the new leader until the next request. A replica that has lost files starts at
//! the base offset of a recorded segment instead.

use std::collections::BTreeSet;

use kraft_bridge_log_dir::listing::ReplicaListing;
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::rpc::EARLIEST_TIMESTAMP;

use super::DataChecker;
use super::baseline::{Baseline, TopicPartition};
use super::fetch::{READ_UNCOMMITTED, locate};
use super::live::{LiveCluster, get};
use super::replicas::{is_repartition_topic, name};

impl DataChecker {
    /// Returns the topics that have been purged before or since the recording.
    ///
    /// # Errors
    ///
    /// Fails if there is a recording, and no broker responds.
    pub fn find_purged(mut self) -> anyhow::Result<BTreeSet<String>> {
        let Some(recording) = self.plan.online else {
            return Ok(BTreeSet::new());
        };
        let (mut fetcher, mut live) = locate(&mut self.client, &self.bootstrap)?;
        live.log_start_offsets = fetcher.list_offsets(live.leaders(), EARLIEST_TIMESTAMP, READ_UNCOMMITTED);
        let baseline = Baseline {
            listings: self.plan.listings,
            ..recording.into_baseline()
        };
        Ok(&purged_before(&baseline, &live) | &purged_since(&baseline, &live))
    }
}

/// Returns true if Kafka Streams purges `topic`, or if it is one of the `purged` topics.
pub(super) fn is_purged(topic: &str, purged: &BTreeSet<String>) -> bool {
    is_repartition_topic(topic) || purged.contains(topic)
}

/// Returns the topics with a higher log start offset, unless that can be due to lost files.
pub(super) fn purged_since(baseline: &Baseline, live: &LiveCluster) -> BTreeSet<String> {
    topics(baseline, |key, before| {
        get(&live.log_start_offsets, key)
            .is_ok_and(|&start| start > before && !baseline.is_segment_start(key, start, live))
    })
}

/// Returns the topics whose recorded log start offset lies within a segment of each replica. Retention deletes whole ones.
pub(super) fn purged_before(baseline: &Baseline, live: &LiveCluster) -> BTreeSet<String> {
    topics(baseline, |key, start| {
        let first_offsets = baseline
            .recorded_replicas(key, live)
            .map(ReplicaListing::first_offset);
        first_offsets.max().flatten().is_some_and(|first| first < start)
            && !baseline.is_segment_start(key, start, live)
    })
}

/// Returns the topics in which `predicate` holds for a partition and its recorded log start offset.
fn topics(baseline: &Baseline, predicate: impl Fn(&TopicPartition, Offset) -> bool) -> BTreeSet<String> {
    let partitions = baseline.partitions.iter();
    let selected = partitions.filter(|(key, it)| it.gap.is_none() && predicate(key, it.highest_start));
    selected.map(|(key, _)| key.0.clone()).collect()
}

impl Baseline {
    /// Returns true if a purge explains that a replica starts at `offset`.
    pub(super) fn is_purged_to(&self, key: &TopicPartition, offset: Offset, live: &LiveCluster) -> bool {
        is_purged(&key.0, &self.purged) && !self.is_segment_start(key, offset, live)
    }

    /// Returns true if a recorded segment starts at `offset`, as the log does after the loss of the earlier ones.
    fn is_segment_start(&self, key: &TopicPartition, offset: Offset, live: &LiveCluster) -> bool {
        self.recorded_replicas(key, live)
            .any(|it| it.has_segment_at(offset))
    }

    fn recorded_replicas(
        &self,
        key: &TopicPartition,
        live: &LiveCluster,
    ) -> impl Iterator<Item = &ReplicaListing> {
        let brokers = get(&live.partitions, key).into_iter().flat_map(|it| &it.replicas);
        brokers.filter_map(|&broker| self.listings.recorded(broker, &name(key)))
    }
}
