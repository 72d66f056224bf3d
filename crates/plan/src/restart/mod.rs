//! Checks that stopping and starting the brokers damages no transaction and no replica, and orders the starts.
//!
//! Kafka 4.3 and 4.4 skip the marker of a partition that has no leader, and complete the transaction (KAFKA-20734).
//!
//! | while | a transaction is exposed if |
//! |---|---|
//! | all brokers start | it was in progress at shutdown, and its coordinator starts before one of its partitions |
//! | all brokers stop | it is in progress, even with one broker |
//! | one broker restarts | it includes a partition whose only replica is on that broker |
//!
//! A transaction that begins while the brokers start is safe. It has no records in a partition until that has a leader.

mod order;
#[cfg(test)]
mod tests;
mod transactions;

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_health::{BrokerLogs, PartitionHealth, ReplicaLog};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use self::order::{Precedence, start_order};
pub use self::transactions::{ADD_REPLICA, SKIPS_MARKERS_SINCE, hanging_problem};
use crate::Manifest;

/// The point of a procedure at which the check runs.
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

/// The inputs of the check.
#[derive(Debug)]
pub struct RestartCheck<'a> {
    /// The plan.
    pub manifest: &'a Manifest,
    /// The release that the brokers run in KRaft mode.
    pub release: Release,
    /// The partitions by name. Each ISR lists the replicas that a clean election can choose.
    pub partitions: &'a BTreeMap<String, PartitionHealth>,
    /// The brokers' directories; empty if they were not read.
    pub logs: &'a BTreeMap<NodeId, BrokerLogs>,
}

/// The result of the check.
#[derive(Debug, Default)]
pub struct RestartAssessment {
    /// The risks that no order prevents.
    pub findings: Vec<Finding>,
    /// The batches in which the brokers must start; `None` to keep the order.
    pub order: Option<Vec<Vec<NodeId>>>,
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

impl RestartCheck<'_> {
    /// Returns the risks of the stops or starts that follow `point`.
    pub fn assess(&self, point: RestartPoint) -> RestartAssessment {
        let mut assessment = match point {
            RestartPoint::OfflineStart | RestartPoint::UndoStart => {
                self.order(point, &self.marker_precedences())
            }
            RestartPoint::RevertStart => self.order(point, &[]),
            RestartPoint::RevertStop => RestartAssessment {
                order: None,
                ..self.order(point, &[])
            },
            RestartPoint::OfflineStop | RestartPoint::Rolling | RestartPoint::Rolled => {
                RestartAssessment::default()
            }
        };
        assessment.findings.extend(self.exposed_producers(point));
        assessment.findings.extend(self.hanging(point));
        assessment.findings.sort();
        assessment.findings.dedup();
        assessment
    }

    /// Orders the starts. If no order protects both the replicas and the `markers`, it protects the replicas.
    fn order(&self, point: RestartPoint, markers: &[Precedence<'_>]) -> RestartAssessment {
        let replicas = replica_precedences(self.manifest, self.partitions.values(), self.logs);
        let all = [&replicas[..], markers].concat();
        let order = start_order(self.manifest, &all, point);
        let is_complete = all.iter().all(|precedence| precedence.holds_in(&order));
        if !point.is_revert() {
            // The order of the stops already protects the replicas.
            let exposed = markers.iter().filter(|_| !is_complete);
            return RestartAssessment {
                findings: self.exposed_at_start(Code::TransactionInProgress, exposed),
                order: (is_complete && !markers.is_empty()).then_some(order),
            };
        }
        let order = if is_complete {
            order
        } else {
            start_order(self.manifest, &replicas, point)
        };
        let exposed = markers.iter().filter(|precedence| !precedence.holds_in(&order));
        let mut findings = self.exposed_at_start(Code::RevertTransactionInProgress, exposed);
        for precedence in replicas.iter().filter(|precedence| !precedence.holds_in(&order)) {
            let problem = format!(
                "the incomplete replica on broker {} can become the leader",
                precedence.broker
            );
            findings.push(Code::RevertNoStartOrder.at(precedence.subject, problem));
        }
        RestartAssessment {
            findings,
            order: Some(order),
        }
    }

    /// Returns the replicas of a partition that a clean election can choose, with their brokers.
    fn eligible<'s>(
        &'s self,
        partition: &'s PartitionHealth,
    ) -> impl Iterator<Item = (NodeId, &'s ReplicaLog)> {
        let replica = |id: &NodeId| Some((*id, self.logs.get(id)?.replicas.get(&partition.name)?));
        partition.isr.iter().filter_map(replica)
    }

    fn is_running(&self, broker: NodeId) -> bool {
        self.logs.get(&broker).is_some_and(|logs| logs.is_running)
    }
}

/// Returns the precedences that keep a missing or out-of-sync replica from being elected.
fn replica_precedences<'a>(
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
