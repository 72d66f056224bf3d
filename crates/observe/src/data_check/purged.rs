//! Finds the topics in which an application deletes records as a matter of course.

use std::collections::BTreeSet;

use kraft_bridge_protocol::rpc::EARLIEST_TIMESTAMP;

use super::baseline::{Baseline, TopicPartition};
use super::fetch::{READ_UNCOMMITTED, locate};
use super::live::{LiveCluster, get};
use super::replicas::name;
use super::{DataChecker, Listing};

impl DataChecker {
    /// Returns the topics that have been purged since the recording.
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

/// Returns the topics with a higher log start offset. One at the start of a `recorded` segment can be a lost file.
pub(super) fn purged(baseline: &Baseline, recorded: &Listing, live: &LiveCluster) -> BTreeSet<String> {
    let is_purged = |key: &TopicPartition| {
        let before = baseline.partitions.get(key).filter(|it| it.gap.is_none())?;
        let start = *get(&live.log_start_offsets, key).ok()?;
        let brokers = get(&live.partitions, key).ok()?.replicas.iter();
        let mut replicas = brokers.filter_map(|&broker| recorded.get(broker, &name(key)));
        Some(start > before.highest_start && !replicas.any(|it| it.has_segment_at(start)))
    };
    let partitions = live.partitions.keys().filter(|key| is_purged(key) == Some(true));
    partitions.map(|(topic, _)| topic.clone()).collect()
}
