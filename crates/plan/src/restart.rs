//! The order of the brokers' starts: batches, each of which starts when the one before it is live.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use kraft_bridge_health::{BrokerLogs, PartitionHealth};
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use crate::Manifest;
use crate::sequencer::step::{Group, combined_nodes_needed};

/// The point of a procedure at which the transactions are checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RestartPoint {
    /// Offline: the old brokers are about to stop.
    OfflineStop,
    /// Offline: the stopped brokers are about to start in KRaft mode.
    OfflineStart,
    /// Online: a rolling restart to or from the target release is about to stop a broker.
    Rolling,
    /// Online: they have restarted.
    Rolled,
    /// Revert: the brokers are about to stop in KRaft mode.
    RevertStop,
    /// Revert: the stopped brokers are about to be prepared for ZooKeeper mode.
    RevertStart,
    /// Undo of a revert: the stopped brokers are about to start in KRaft mode.
    UndoStart,
}

/// The requirement that a broker starts only when one of some other brokers is live.
#[derive(Clone, Debug)]
pub struct Precedence<'a> {
    /// The broker that waits.
    pub broker: NodeId,
    /// The brokers of which one must be live.
    pub after_any: Vec<NodeId>,
    /// The partition or the transactional id that requires it.
    pub subject: &'a str,
}

impl RestartPoint {
    /// Returns true in a revert or its undo.
    pub fn is_revert(self) -> bool {
        matches!(self, Self::RevertStop | Self::RevertStart | Self::UndoStart)
    }

    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::OfflineStop | Self::Rolling | Self::RevertStop => "Check the transactions",
            Self::OfflineStart | Self::RevertStart | Self::UndoStart => {
                "Check the transactions, and order the brokers' starts"
            }
            Self::Rolled => "Check that no transaction is hanging",
        }
    }
}

/// Returns the batches in which the brokers start if the order of their stops is lost. The ISRs show which
/// replicas stopped last.
pub(crate) fn recovery_order(manifest: &Manifest, partitions: &[PartitionHealth]) -> Vec<Vec<NodeId>> {
    let precedences = replica_precedences(manifest, partitions, &BTreeMap::new());
    start_order(manifest, &precedences, RestartPoint::RevertStart)
}

impl Precedence<'_> {
    /// Returns true if these batches satisfy it.
    pub fn holds_in(&self, order: &[Vec<NodeId>]) -> bool {
        let earlier = order.iter().take_while(|batch| !batch.contains(&self.broker));
        earlier.flatten().any(|id| self.after_any.contains(id))
    }
}

/// Returns the shortest order that satisfies the precedences. If there is none, it violates few of them.
pub fn start_order(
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

/// Returns the precedences that keep a missing or out-of-sync replica from being elected.
pub fn replica_precedences<'a>(
    manifest: &Manifest,
    partitions: impl IntoIterator<Item = &'a PartitionHealth>,
    logs: &BTreeMap<NodeId, BrokerLogs>,
) -> Vec<Precedence<'a>> {
    let brokers: BTreeSet<NodeId> = manifest.brokers().map(|node| node.id).collect();
    let mut precedences = Vec::new();
    for partition in partitions {
        let name = &partition.name;
        let exists = |id: &NodeId| {
            brokers.contains(id) && logs.get(id).is_none_or(|logs| logs.replicas.contains_key(name))
        };
        let complete: Vec<NodeId> = partition.isr.iter().copied().filter(exists).collect();
        let must_wait = |id: &NodeId| {
            if partition.isr.contains(id) {
                !exists(id) && partition.replicas.iter().any(exists)
            } else {
                partition.allows_unclean_election && !complete.is_empty()
            }
        };
        let waiting = partition
            .replicas
            .iter()
            .filter(|id| brokers.contains(id) && must_wait(id));
        precedences.extend(waiting.map(|&broker| Precedence {
            broker,
            after_any: complete.clone(),
            subject: name,
        }));
    }
    precedences
}
