//! Log matching: two logs that have a batch with the same offset and epoch are identical up to that batch.
//!
//! Within a log, epochs never decrease, offsets have no gaps, and each epoch starts with its leader's
//! LeaderChange.
//!
//! Source: KIP-595; KAFKA-12331 (position of the LeaderChange).

use std::collections::BTreeMap;

use kraft_bridge_protocol::control::ControlRecord;
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch};

use super::{CheckContext, Invariant, Observation};
use crate::batches::{self, StoredBatch, StoredRecord};

/// Every batch that was ever in any log.
#[derive(Debug, Default)]
pub(super) struct LogMatching {
    /// The digest and predecessor of each batch, keyed by end offset and epoch.
    batches: BTreeMap<(Offset, Epoch), (u64, Option<OffsetAndEpoch>)>,
    /// The position up to which each host's log was checked.
    checked: BTreeMap<usize, OffsetAndEpoch>,
}

impl Invariant for LogMatching {
    fn description(&self) -> &'static str {
        "logs with the same epoch at the same offset are identical up to that offset"
    }

    fn observe(&mut self, context: &CheckContext<'_>, event: &Observation<'_>) -> Result<(), String> {
        match event {
            Observation::Started => {
                self.checked.remove(&context.index);
                self.check_new_batches(context)
            }
            Observation::Stepped => self.check_new_batches(context),
            _ => Ok(()),
        }
    }
}

impl LogMatching {
    /// Checks the batches that were added to a log since the last check.
    fn check_new_batches(&mut self, context: &CheckContext<'_>) -> Result<(), String> {
        let outline = context.raft().log();
        let end = outline.end();
        let known = self.checked.get(&context.index).copied().filter(|known| {
            let last = Offset(known.offset.0 - 1);
            known.offset > outline.start
                && known.offset <= outline.end
                && outline.epochs.at(last) == Some(known.epoch)
        });
        if known == Some(end) {
            return Ok(());
        }
        let log = context.process().node.log();
        if log.end() != end {
            return Err(format!(
                "the state machine's log end is {end:?}, but the log ends at {:?}",
                log.end()
            ));
        }
        let start = known.map_or(outline.start, |known| known.offset);
        let mut before = known;
        for batch in batches::read(log, start, outline.end)? {
            self.check(&batch, before)?;
            before = Some(OffsetAndEpoch {
                epoch: batch.epoch,
                offset: batch.end,
            });
        }
        self.checked.insert(context.index, end);
        Ok(())
    }

    fn check(&mut self, batch: &StoredBatch, before: Option<OffsetAndEpoch>) -> Result<(), String> {
        let StoredBatch { base, end, epoch, .. } = *batch;
        if before.is_some_and(|before| before.epoch > epoch) {
            return Err(format!("epoch {epoch} at {base} follows {before:?}"));
        }
        let is_first = before.map_or(base == Offset(0), |before| before.epoch < epoch);
        let is_leader_change = matches!(
            batch.records.first(),
            Some(StoredRecord::Control(ControlRecord::LeaderChange(_)))
        );
        if is_first != is_leader_change && (before.is_some() || base == Offset(0)) {
            return Err(format!(
                "the batch at {base} of epoch {epoch}, after {before:?}, is {:?}",
                batch.records
            ));
        }
        let (digest, known) = self.batches.entry((end, epoch)).or_insert((batch.digest, before));
        if *digest != batch.digest {
            return Err(format!("two different batches of epoch {epoch} end at {end}"));
        }
        match (*known, before) {
            (Some(known), Some(before)) if known != before => Err(format!(
                "the batch of epoch {epoch} at {base} follows {before:?} here, {known:?} elsewhere"
            )),
            (None, Some(_)) => {
                *known = before;
                Ok(())
            }
            _ => Ok(()),
        }
    }
}
