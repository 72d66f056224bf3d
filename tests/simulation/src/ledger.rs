//! The reference log: each record as first reported committed, and the status of each append.
//!
//! All nodes are checked against the ledger for the rest of the run. Its entries never change.

use std::collections::BTreeMap;

use kraft_bridge_protocol::control::ControlRecord;
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch};

use crate::batches::{StoredBatch, StoredRecord};
use crate::digest::Digest;
use crate::replica::{Contents, append_of};

/// The status of an append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AppendStatus {
    /// The node has not reported a result yet.
    Unknown,
    /// Rejected. The records must never be committed.
    Rejected,
    /// Appended at these offsets, but not necessarily committed.
    Accepted(Offset, Offset),
    /// Acknowledged. The records must never be lost.
    Acknowledged(Offset, Offset),
}

#[derive(Clone, Copy, Debug)]
struct CommittedRecord {
    epoch: Epoch,
    digest: u64,
    /// Digest of the state after this record, if it is the last one in its batch.
    contents: Option<u64>,
}

/// All committed records.
#[derive(Debug, Default)]
pub struct Ledger {
    committed: Vec<CommittedRecord>,
    batches: Vec<StoredBatch>,
    contents: Contents,
    appends: BTreeMap<u64, AppendStatus>,
    /// Number of records in each append.
    lengths: BTreeMap<u64, i64>,
    /// The base offset at which each append was committed.
    base_offsets: BTreeMap<u64, Offset>,
    acknowledged: u64,
    voter_sets: u64,
}

impl Ledger {
    /// Returns the committed end offset and the epoch of the last record.
    pub fn end(&self) -> OffsetAndEpoch {
        OffsetAndEpoch {
            epoch: self.committed.last().map_or(Epoch(0), |last| last.epoch),
            offset: offset(self.committed.len()),
        }
    }

    /// Returns all committed batches in order.
    pub fn batches(&self) -> &[StoredBatch] {
        &self.batches
    }

    /// Returns the epoch of a committed record.
    pub fn epoch_at(&self, at: Offset) -> Option<Epoch> {
        Some(self.committed.get(index(at)?)?.epoch)
    }

    /// Returns the digest of the state after the committed batch that ends at `end`.
    pub fn contents_at(&self, end: Offset) -> Option<u64> {
        match index(end)?.checked_sub(1) {
            None => Some(Contents::default().digest()),
            Some(last) => self.committed.get(last)?.contents,
        }
    }

    /// Returns the number of acknowledged appends.
    pub fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    /// Returns the number of committed Voters records.
    pub fn voter_sets(&self) -> u64 {
        self.voter_sets
    }

    /// Returns the status of an append.
    pub fn status(&self, append: u64) -> AppendStatus {
        self.appends
            .get(&append)
            .copied()
            .unwrap_or(AppendStatus::Unknown)
    }

    /// Registers a new append with the given number of records.
    pub fn begin(&mut self, append: u64, records: usize) {
        self.appends.insert(append, AppendStatus::Unknown);
        self.lengths.insert(append, offset(records).0);
    }

    /// Records the result that a node reported for an append.
    pub fn set_status(&mut self, append: u64, status: AppendStatus) {
        self.appends.insert(append, status);
    }

    /// Records a batch that a node reports as committed.
    ///
    /// # Errors
    ///
    /// Returns a message if it conflicts with what was committed before.
    pub fn commit(&mut self, batch: &StoredBatch) -> Result<(), String> {
        let first = index(batch.base).expect("offsets are not negative");
        if first > self.committed.len() {
            return Err(format!(
                "offset {} is committed before the preceding offsets",
                batch.base
            ));
        }
        if first == self.committed.len() {
            self.batches.push(batch.clone());
        }
        for (at, record) in batch.records.iter().enumerate() {
            let digest = digest(record);
            match self.committed.get(first + at) {
                Some(known) if known.epoch != batch.epoch || known.digest != digest => {
                    let (old_epoch, new_epoch, at) = (known.epoch, batch.epoch, offset(first + at));
                    return Err(format!(
                        "a record of epoch {new_epoch} is committed at {at}, replacing a different one of \
                         epoch {old_epoch}"
                    ));
                }
                Some(_) => {}
                None => self.add(batch.epoch, record, digest)?,
            }
        }
        if batch.end == self.end().offset
            && let Some(last) = self.committed.last_mut()
        {
            last.contents = Some(self.contents.digest());
        }
        Ok(())
    }

    fn add(&mut self, epoch: Epoch, record: &StoredRecord, digest: u64) -> Result<(), String> {
        let at = offset(self.committed.len());
        if let StoredRecord::Data(payload) = record {
            let append = append_of(payload);
            if self.status(append) == AppendStatus::Rejected {
                return Err(format!("append {append} was rejected but is committed at {at}"));
            }
            let first = *self.base_offsets.entry(append).or_insert(at);
            if at.0 - first.0 >= self.lengths.get(&append).copied().unwrap_or(0) {
                return Err(format!(
                    "append {append} is committed at {first} and again at {at}"
                ));
            }
            self.contents.apply(at, payload);
        }
        self.voter_sets += u64::from(matches!(record, StoredRecord::Control(ControlRecord::Voters(_))));
        self.committed.push(CommittedRecord {
            epoch,
            digest,
            contents: None,
        });
        Ok(())
    }

    /// Records that an append was acknowledged to the workload.
    ///
    /// # Errors
    ///
    /// Returns a message if the append is not committed at these offsets.
    pub fn acknowledge(&mut self, append: u64, base: Offset, end: Offset) -> Result<(), String> {
        self.acknowledged += 1;
        self.appends.insert(append, AppendStatus::Acknowledged(base, end));
        match self.base_offsets.get(&append) {
            Some(found) if *found == base && end <= self.end().offset => Ok(()),
            found => Err(format!(
                "append {append} is acknowledged at {base} but committed at {found:?}"
            )),
        }
    }
}

fn digest(record: &StoredRecord) -> u64 {
    match record {
        StoredRecord::Control(control) => {
            let (key, value) = control.encode();
            Digest::compute(&(key, value))
        }
        StoredRecord::Data(payload) => Digest::compute(payload),
    }
}

fn offset(index: usize) -> Offset {
    Offset(i64::try_from(index).expect("an in-memory log is small"))
}

fn index(offset: Offset) -> Option<usize> {
    usize::try_from(offset.0).ok()
}
