//! Groups the brokers into batches, each of which starts when the one before it is live.

use itertools::Itertools;
use kraft_bridge_protocol::NodeId;

use super::RestartPoint;
use crate::Manifest;
use crate::sequencer::step::{Group, combined_nodes_needed};

/// The requirement that a broker starts only when one of some other brokers is live.
#[derive(Clone, Debug)]
pub(super) struct Precedence<'a> {
    pub(super) broker: NodeId,
    pub(super) after_any: Vec<NodeId>,
    /// The partition or the transactional id that requires it.
    pub(super) subject: &'a str,
}

impl Precedence<'_> {
    pub(super) fn holds_in(&self, order: &[Vec<NodeId>]) -> bool {
        let earlier = order.iter().take_while(|batch| !batch.contains(&self.broker));
        earlier.flatten().any(|id| self.after_any.contains(id))
    }
}

/// Returns the shortest order that satisfies the precedences. If there is none, it violates few of them.
pub(super) fn start_order(
    manifest: &Manifest,
    precedences: &[Precedence<'_>],
    point: RestartPoint,
) -> Vec<Vec<NodeId>> {
    let mut unmet = precedences
        .iter()
        .filter(|it| !it.after_any.is_empty())
        .collect_vec();
    let (mut stopped, voters) = (Group::Brokers.ids(manifest), Group::Voters.ids(manifest));
    let is_kraft = matches!(point, RestartPoint::OfflineStart | RestartPoint::UndoStart);
    let mut order = Vec::new();
    while !stopped.is_empty() {
        let counts = unmet.iter().counts_by(|precedence| precedence.broker);
        stopped.sort_by_key(|id| counts.get(id).copied());
        let ready = stopped.iter().filter(|id| !counts.contains_key(id)).count();
        // No broker becomes live without a quorum.
        let needed = if is_kraft && order.is_empty() {
            combined_nodes_needed(manifest)
        } else {
            0
        };
        let quorum = stopped.iter().filter(|id| voters.contains(id)).take(needed);
        let batch = stopped
            .iter()
            .take(ready.max(1))
            .chain(quorum)
            .copied()
            .sorted()
            .dedup()
            .collect_vec();
        stopped.retain(|id| !batch.contains(id));
        unmet.retain(|precedence| !precedence.after_any.iter().any(|id| batch.contains(id)));
        order.push(batch);
    }
    order
}
