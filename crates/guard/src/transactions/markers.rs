//! The transactions that can lose a marker, and those that have lost one.

use std::collections::BTreeSet;

use itertools::{Itertools, iproduct};
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_health::{PartitionHealth, TRANSACTIONS_TOPIC, Transaction};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_plan::restart::{Precedence, RestartPoint, start_order};
use kraft_bridge_protocol::text::short_list;
use kraft_bridge_protocol::{NodeId, Offset, ProducerId};

use super::RestartCheck;

/// The first release that skips the marker of a partition without a leader.
pub const SKIPS_MARKERS_SINCE: Release = Release::V4_3;
/// The fix for a transaction that a rolling restart exposes.
pub(super) const ADD_REPLICA: &str = "add a replica to these partitions with `kafka-reassign-partitions.sh`, and set \
    replication.factor in a Kafka Streams application. Otherwise stop the producers until the migration is complete";

/// A transactional id in one eligible replica of its coordinator's partition.
struct Coordinated<'a> {
    id: &'a str,
    transaction: &'a Transaction,
    broker: NodeId,
}

/// Describes an open transaction that is not in progress on any coordinator.
pub(crate) fn hanging_problem(producer: ProducerId, start: Offset) -> String {
    format!(
        "the transaction of producer {producer} at start offset {start} is open, but no coordinator will end it"
    )
}

/// Returns the finding for a hanging transaction in `partition`.
pub(super) fn hanging_finding(
    point: RestartPoint,
    partition: &str,
    producer: ProducerId,
    start: Offset,
) -> Finding {
    let (path, problem) = (format!("partition {partition}"), hanging_problem(producer, start));
    match point {
        _ if point.is_revert() => Code::RevertHangingTransaction.at(path, problem),
        RestartPoint::Rolled => Code::HangingTransaction.at(path, problem),
        // Old releases cannot abort it, and the target release can.
        _ => Code::HangingTransaction
            .at(path, problem)
            .with_severity(Severity::Warning),
    }
}

impl Coordinated<'_> {
    fn is_busy(&self) -> bool {
        self.transaction.is_active || !self.transaction.pending.is_empty()
    }

    fn finding(&self, code: Code, problem: String) -> Finding {
        code.at(format!("transactional-id/{}", self.id), problem)
    }
}

impl RestartCheck<'_> {
    /// Returns the precedences that give each partition of a transaction a leader before its coordinator starts.
    pub(super) fn marker_precedences(&self) -> Vec<Precedence<'_>> {
        let mut precedences = Vec::new();
        for entry in self.affected().filter(|entry| !self.is_running(entry.broker)) {
            let partitions = self.existing(&entry.transaction.pending);
            // A broker gets all of its leaderships in one batch of the metadata log.
            for partition in partitions.filter(|partition| !partition.isr.contains(&entry.broker)) {
                precedences.push(Precedence {
                    broker: entry.broker,
                    after_any: partition.isr.clone(),
                    subject: entry.id,
                });
            }
        }
        precedences
    }

    /// Returns a finding for the transaction of each precedence that cannot be satisfied.
    pub(super) fn exposed_at_start<'p>(
        &self,
        code: Code,
        unmet: impl Iterator<Item = &'p Precedence<'p>>,
    ) -> Vec<Finding> {
        let unmet: BTreeSet<(&str, NodeId)> = unmet.map(|it| (it.subject, it.broker)).collect();
        let exposed = self
            .affected()
            .filter(|entry| unmet.contains(&(entry.id, entry.broker)));
        let finding = |entry: Coordinated<'_>| {
            let partitions = short_list(&entry.transaction.pending);
            entry.finding(code, format!("a transaction in {partitions} was in progress at shutdown, and no start order protects it"))
        };
        exposed.map(finding).collect()
    }

    /// Returns a finding for each producer whose transactions the stops after `point` would expose.
    pub(super) fn exposed_producers(&self, point: RestartPoint) -> Vec<Finding> {
        let code = match point {
            RestartPoint::OfflineStop if self.is_always_orderable(|_| true) => return Vec::new(),
            RestartPoint::OfflineStop if self.is_always_orderable(|entry| entry.is_busy()) => None,
            RestartPoint::OfflineStop | RestartPoint::Rolling => Some(Code::TransactionInProgress),
            RestartPoint::RevertStop => Some(Code::RevertTransactionInProgress),
            _ => return Vec::new(),
        };
        let finding = |entry: Coordinated<'_>| {
            let is_exposed = |partition: &&PartitionHealth| match point {
                RestartPoint::RevertStop => self.is_running(entry.broker),
                RestartPoint::Rolling => {
                    partition.replicas.len() == 1 && partition.replicas != [entry.broker]
                }
                _ => partition.replicas != [entry.broker],
            };
            let exposed = self.existing(&entry.transaction.used).filter(is_exposed);
            let names = exposed.map(|partition| &partition.name).collect_vec();
            let (code, verb) = if entry.is_busy() {
                (code?, "is running")
            } else {
                (Code::TransactionalProducerIdle, "has run")
            };
            let mut finding = entry.finding(
                code,
                format!("the producer {verb} transactions in {}", short_list(&names)),
            );
            if point == RestartPoint::Rolling {
                finding.fix = ADD_REPLICA.into();
            }
            (!names.is_empty()).then_some(finding)
        };
        self.affected().filter_map(finding).collect()
    }

    /// Returns a finding for each open transaction that is not in progress on any coordinator.
    pub(super) fn hanging(&self, point: RestartPoint) -> Vec<Finding> {
        let mut pending = BTreeSet::new();
        for Coordinated { transaction, .. } in self.coordinated() {
            pending.extend(
                transaction
                    .pending
                    .iter()
                    .map(|name| (name, transaction.producer_id)),
            );
        }
        let mut findings = Vec::new();
        for (name, partition) in self.partitions {
            let open = self.eligible(partition).flat_map(|(_, replica)| &replica.open);
            let hanging = open.filter(|(producer, _)| !pending.contains(&(name, **producer)));
            findings.extend(hanging.map(|(producer, start)| hanging_finding(point, name, *producer, *start)));
        }
        findings
    }

    /// Returns true if an order protects the selected producers, whichever replicas stay in sync in the shutdown.
    fn is_always_orderable(&self, is_selected: fn(&Coordinated<'_>) -> bool) -> bool {
        let mut pairs = BTreeSet::new();
        for entry in self.affected().filter(is_selected) {
            let leaders = self
                .existing(&entry.transaction.used)
                .flat_map(|partition| &partition.replicas);
            pairs.extend(leaders.map(|&leader| (entry.broker, leader)));
        }
        if !pairs.iter().all(|(broker, leader)| broker == leader) {
            for partition in self.partitions.values().filter(|it| it.allows_unclean_election) {
                pairs.extend(iproduct!(partition.replicas.clone(), partition.replicas.clone()));
            }
        }
        pairs.retain(|(broker, leader)| broker != leader);
        let precedence = |(broker, leader)| Precedence {
            broker,
            after_any: vec![leader],
            subject: TRANSACTIONS_TOPIC,
        };
        let precedences = pairs.into_iter().map(precedence).collect_vec();
        let order = start_order(self.manifest, &precedences, RestartPoint::OfflineStart);
        precedences.iter().all(|precedence| precedence.holds_in(&order))
    }

    /// Returns the transactional ids if the release can skip their markers.
    fn affected(&self) -> impl Iterator<Item = Coordinated<'_>> {
        self.coordinated().filter(|_| self.release >= SKIPS_MARKERS_SINCE)
    }

    fn coordinated(&self) -> impl Iterator<Item = Coordinated<'_>> {
        let replicas = self
            .partitions
            .values()
            .flat_map(|partition| self.eligible(partition));
        replicas.flat_map(|(broker, replica)| {
            let transactions = replica.transactions.iter();
            transactions.map(move |(id, transaction)| Coordinated {
                id,
                transaction,
                broker,
            })
        })
    }

    /// Returns the partitions with these names, except those that were deleted.
    fn existing<'s>(&'s self, names: &'s BTreeSet<String>) -> impl Iterator<Item = &'s PartitionHealth> {
        names.iter().filter_map(|name| self.partitions.get(name))
    }
}
