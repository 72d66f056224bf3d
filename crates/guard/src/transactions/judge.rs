//! Decides which stops and starts are safe, and orders the starts.

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_health::{BrokerLogs, PartitionHealth, ReplicaLog, TRANSACTIONS_TOPIC};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_plan::Manifest;
use kraft_bridge_plan::restart::{Precedence, RestartPoint, replica_precedences, start_order};
use kraft_bridge_plan::sequencer::Next;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_terminal::plain_text;

use crate::{Expected, Origin, Verdict};

/// The codes of the check before a rolling restart.
const ROLLING_CODES: &[Code] = &[
    Code::TransactionInProgress,
    Code::TransactionalProducerIdle,
    Code::HangingTransaction,
    Code::TransactionsNotChecked,
];

/// The inputs of the check.
#[derive(Debug)]
pub(crate) struct RestartCheck<'a> {
    /// The plan.
    pub(crate) manifest: &'a Manifest,
    /// The release that the brokers run in KRaft mode.
    pub(crate) release: Release,
    /// The partitions by name. Each ISR lists the replicas that a clean election can choose.
    pub(crate) partitions: &'a BTreeMap<String, PartitionHealth>,
    /// The brokers' directories; empty if they were not read.
    pub(crate) logs: &'a BTreeMap<NodeId, BrokerLogs>,
}

/// The result of the check.
#[derive(Debug, Default)]
pub(crate) struct RestartAssessment {
    /// The risks that no order prevents.
    pub(crate) findings: Vec<Finding>,
    /// The batches in which the brokers must start; `None` to keep the order.
    pub(crate) order: Option<Vec<Vec<NodeId>>>,
}

/// Fails if a risk is not accepted, and otherwise continues with the order of the starts.
pub(crate) fn verdict(expected: Expected<'_>, point: RestartPoint, assessment: RestartAssessment) -> Verdict {
    let origin = match point {
        RestartPoint::Rolling => Origin::Repeated(ROLLING_CODES),
        _ => Origin::Step,
    };
    let order = Verdict {
        findings: Vec::new(),
        next: assessment.order.map_or(Next::Continue, Next::Reorder),
    };
    expected.verdict(origin, assessment.findings).and(order)
}

/// Returns the verdict at `point` if the partitions are unknown because of `error`.
pub fn unknown(expected: Expected<'_>, point: RestartPoint, error: &anyhow::Error) -> Verdict {
    let assessment = RestartAssessment {
        findings: vec![not_checked(error)],
        order: None,
    };
    verdict(expected, point, assessment)
}

pub(super) fn not_checked(error: &anyhow::Error) -> Finding {
    Code::TransactionsNotChecked.at(TRANSACTIONS_TOPIC, plain_text(error))
}

impl RestartCheck<'_> {
    /// Returns the risks of the stops or starts that follow `point`.
    pub(crate) fn assess(&self, point: RestartPoint) -> RestartAssessment {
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
    pub(super) fn eligible<'s>(
        &'s self,
        partition: &'s PartitionHealth,
    ) -> impl Iterator<Item = (NodeId, &'s ReplicaLog)> {
        let replica = |id: &NodeId| Some((*id, self.logs.get(id)?.replicas.get(&partition.name)?));
        partition.isr.iter().filter_map(replica)
    }

    pub(super) fn is_running(&self, broker: NodeId) -> bool {
        self.logs.get(&broker).is_some_and(|logs| logs.is_running)
    }
}
