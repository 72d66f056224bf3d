//! The state of the transactional ids, and the transactions that a coordinator in ZooKeeper mode cannot continue.
//!
//! The epoch bump of transaction version 2 needs no finding. The record of a prepared transaction already has
//! the bumped epoch, and an old coordinator writes the markers with the epoch that it loads.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_health::Transaction;
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::wire::{Reader, Wire};

use super::schemas::{NO_PRODUCER_ID, TransactionLogValue, decode, key_string};
use crate::records::{Record, RecordError};

/// The ids of the transaction states that every release knows.
pub(super) const STATES: RangeInclusive<i8> = 0..=7;
const ONGOING: i8 = 1;
const PREPARE_COMMIT: i8 = 2;
const PREPARE_ABORT: i8 = 3;
/// The timeout that marks a transaction with two-phase commit (KIP-939).
const TWO_PHASE_COMMIT_TIMEOUT: i32 = i32::MAX;

/// State of the replay of one partition of `__transaction_state`.
#[derive(Debug, Default)]
pub(crate) struct TransactionState {
    ids: BTreeMap<String, TransactionalId>,
}

#[derive(Debug, Default)]
struct TransactionalId {
    latest: TransactionLogValue,
    /// The partitions of all of its records.
    used: BTreeSet<String>,
}

impl TransactionState {
    /// Applies the next record of the partition.
    pub(super) fn apply(&mut self, record: Record<'_>) -> Result<(), RecordError> {
        let key = &mut Reader::new(record.key.unwrap_or_default());
        i16::read(key, "record type")?;
        let id = key_string(key)?;
        let Some(value) = record.value else {
            self.ids.remove(&id);
            return Ok(());
        };
        let (_, latest) = decode::<TransactionLogValue>(value)?;
        let state = self.ids.entry(id).or_default();
        state.used.extend(pending(&latest));
        state.latest = latest;
        Ok(())
    }

    /// Returns the partitions of the ongoing and prepared transactions.
    pub(crate) fn pending_partitions(&self) -> BTreeSet<String> {
        self.ids
            .values()
            .flat_map(|state| pending(&state.latest))
            .collect()
    }

    /// Returns the state of each transactional id. One that was updated after `active_after` is active.
    pub(crate) fn transactions(self, active_after: Timestamp) -> BTreeMap<String, Transaction> {
        let transaction = |TransactionalId { latest, used }| Transaction {
            producer_id: latest.producer_id,
            pending: pending(&latest).collect(),
            used,
            is_active: latest.last_update_timestamp > active_after,
        };
        self.ids
            .into_iter()
            .map(|(id, state)| (id, transaction(state)))
            .collect()
    }

    /// Returns the findings of a revert.
    pub(super) fn findings(self) -> Vec<Finding> {
        let mut findings = Vec::new();
        for (id, TransactionalId { latest, .. }) in self.ids {
            let path = format!("transactional-id/{id}");
            findings.extend(problem(&latest).map(|problem| Code::RevertTransaction.at(&path, problem)));
            // A running producer adopts version 2 from the brokers before any record shows that.
            findings.push(Code::RevertTransactionalProducer.summary_at(path));
        }
        findings
    }
}

/// Returns the partitions that still need a marker, as `topic-partition`.
fn pending(transaction: &TransactionLogValue) -> impl Iterator<Item = String> {
    let is_in_progress = matches!(transaction.status, ONGOING | PREPARE_COMMIT | PREPARE_ABORT);
    let topics = transaction
        .partitions
        .iter()
        .flatten()
        .filter(move |_| is_in_progress);
    topics.flat_map(|it| {
        it.partition_ids
            .iter()
            .map(|index| format!("{}-{index}", it.topic))
    })
}

fn problem(transaction: &TransactionLogValue) -> Option<&'static str> {
    let is_other = |id| id != NO_PRODUCER_ID && id != transaction.producer_id;
    match transaction.status {
        ONGOING if transaction.timeout_ms == TWO_PHASE_COMMIT_TIMEOUT => Some(
            "the transaction uses two-phase commit; the old coordinator would abort it, whatever its external \
             coordinator decides",
        ),
        ONGOING if transaction.producer_epoch == i16::MAX => {
            Some("the producer epoch is exhausted, so the old coordinator could not abort the transaction")
        }
        ONGOING | PREPARE_COMMIT | PREPARE_ABORT
            if is_other(transaction.previous_producer_id) || is_other(transaction.next_producer_id) =>
        {
            Some(
                "the producer id is changing after an epoch overflow, and the old coordinator keeps only one id",
            )
        }
        _ => None,
    }
}
