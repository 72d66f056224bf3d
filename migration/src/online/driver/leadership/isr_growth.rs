//! Delays the takeover while replicas are rejoining their ISRs.
//!
//! A broker drops the AlterPartition request that it has in flight when it learns of the takeover, and sends no other
//! until its restart (`findings/lost-isr-request.sh`). The last broker to enable migration causes such requests just when
//! the takeover becomes possible.

use std::collections::BTreeSet;
use std::time::Duration;

use kraft_bridge_diagnostics::{Blocker, BlockerCode};
use kraft_bridge_protocol::NodeId;

use crate::legacy::LegacyCluster;

/// The longest wait for the next replica to join. A replica that cannot catch up must not prevent the takeover.
const GROWTH_TIMEOUT: Duration = Duration::from_secs(10);

/// The progress of the ISRs since all other preconditions were met.
#[derive(Default)]
pub(super) struct IsrGrowth {
    /// The lowest number of missing replicas, and the monotonic time at which it was reached.
    fewest: Option<(usize, Duration)>,
}

impl IsrGrowth {
    /// Returns a blocker unless the ISRs are complete or have stopped growing.
    pub(super) fn blocker(&mut self, cluster: &LegacyCluster, now: Duration) -> Option<Blocker> {
        let missing = missing_replicas(cluster);
        self.fewest.take_if(|(fewest, _)| missing.len() < *fewest);
        let (_, since) = self.fewest.get_or_insert((missing.len(), now));
        let brokers = Vec::from_iter(BTreeSet::from_iter(missing));
        let (one, many) = ("is rejoining its ISRs", "are rejoining their ISRs");
        Blocker::for_brokers(BlockerCode::BrokerNotReady, &brokers, one, many)
            .filter(|_| now < *since + GROWTH_TIMEOUT)
    }
}

/// Returns the broker of each live replica that is outside of an ISR with a live leader.
fn missing_replicas(cluster: &LegacyCluster) -> Vec<NodeId> {
    let is_live = |id: &NodeId| cluster.brokers.contains_key(id);
    let mut missing = Vec::new();
    for (_, partition) in cluster.live_topics().flat_map(|(_, it)| it.partitions.scan()) {
        if let Some(state) = partition
            .state
            .filter(|it| it.leader.as_ref().is_some_and(is_live))
        {
            let replicas = partition.replicas.iter();
            missing.extend(replicas.filter(|id| is_live(id) && !state.isr.contains(id)));
        }
    }
    missing
}
