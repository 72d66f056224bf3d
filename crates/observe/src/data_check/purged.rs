//! Finds the topics in which an application deletes records as a matter of course.

use std::collections::BTreeSet;

use kraft_bridge_protocol::rpc::EARLIEST_TIMESTAMP;

use super::baseline::{Baseline, TopicPartition};
use super::fetch::{READ_UNCOMMITTED, locate};
use super::live::{LiveCluster, get};
use super::replicas::name;
use super::{DataChecker, Listing};

impl DataChecker {
    /// Returns the topics that have been purged.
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
        Ok(purged(
            &recording.into_baseline(),
            &self.plan.listings.running,
            &live,
        ))
    }
}

/// Returns the topics whose log start offset has risen, or lies within a `recorded` segment, which only DeleteRecords
/// causes. One at the start of a segment can be a lost file.
pub(super) fn purged(baseline: &Baseline, recorded: &Listing, live: &LiveCluster) -> BTreeSet<String> {
    let is_purged = |key: &TopicPartition| {
        let before = baseline.partitions.get(key).filter(|it| it.gap.is_none())?;
        let start = *get(&live.log_start_offsets, key).ok()?;
        let brokers = get(&live.partitions, key).ok()?.replicas.iter();
        let mut replicas = brokers.map(|&broker| recorded.get(broker, &name(key)));
        let is_within = replicas
            .clone()
            .all(|it| it.is_some_and(|it| it.starts_before(start)));
        let is_boundary = replicas.any(|it| it.is_some_and(|it| it.has_segment_at(start)));
        Some((start > before.highest_start || is_within) && !is_boundary)
    };
    let partitions = live.partitions.keys().filter(|key| is_purged(key) == Some(true));
    partitions.map(|(topic, _)| topic.clone()).collect()
}
