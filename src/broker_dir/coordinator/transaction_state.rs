//! Transactions in progress that a coordinator in ZooKeeper mode cannot continue.
//!
//! The epoch bump of transaction version 2 needs no finding. The record of a prepared transaction already has
//! the bumped epoch, and an old coordinator writes the markers with the epoch that it loads.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use kraft_bridge_migration::finding::{Code, Finding};
use kraft_bridge_protocol::wire::{Reader, Wire};

use super::schemas::{NO_PRODUCER_ID, TransactionLogValue, decode, key_string};
use crate::broker_dir::records::{Record, RecordError};

/// The ids of the transaction states that every release knows.
pub(super) const STATES: RangeInclusive<i8> = 0..=7;
const ONGOING: i8 = 1;
const PREPARE_COMMIT: i8 = 2;
const PREPARE_ABORT: i8 = 3;
/// The timeout that marks a transaction with two-phase commit (KIP-939).
const TWO_PHASE_COMMIT_TIMEOUT: i32 = i32::MAX;

/// State of the replay of one partition of `__transaction_state`.
#[derive(Debug, Default)]
pub(super) struct TransactionState {
    /// The problem of each transactional id whose latest record has one.
    problems: BTreeMap<String, &'static str>,
}

impl TransactionState {
    /// Applies the next record of the partition.
    pub(super) fn apply(&mut self, record: Record<'_>) -> Result<(), RecordError> {
        let key = &mut Reader::new(record.key.unwrap_or_default());
        i16::read(key, "record type")?;
        let id = key_string(key)?;
        let value = record.value.map(decode::<TransactionLogValue>).transpose()?;
        match value.and_then(|(_, transaction)| problem(&transaction)) {
            Some(problem) => self.problems.insert(id, problem),
            None => self.problems.remove(&id),
        };
        Ok(())
    }

    /// Returns one finding for each transactional id with a problem.
    pub(super) fn findings(self) -> impl Iterator<Item = Finding> {
        let finding = |(id, problem)| Code::RevertTransaction.at(format!("transactional-id/{id}"), problem);
        self.problems.into_iter().map(finding)
    }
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
