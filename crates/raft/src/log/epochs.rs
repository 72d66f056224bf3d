//! The start offset of each epoch, used to find the offset at which two logs diverge.
//!
//! `leader-epoch-checkpoint` stores it as text for Apache Kafka, and is rebuilt from the log at startup:
//!
//! ```text
//! 0        format
//! 2        entries
//! 1 0      epoch, start offset
//! 4 17
//! ```
//!
//! Source: KIP-101, KIP-595.

use std::fmt::Write as _;

use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch};

/// The start offset of each epoch. Both epochs and offsets are ascending.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct EpochHistory {
    entries: Vec<(Epoch, Offset)>,
}

impl EpochHistory {
    /// Records the epoch of a batch that begins at `start`. Returns true if the epoch is new.
    pub(crate) fn add(&mut self, epoch: Epoch, start: Offset) -> bool {
        let new = self.last().is_none_or(|last| last < epoch);
        if new {
            self.entries.push((epoch, start));
        }
        new
    }

    /// Returns the epoch of the last record.
    pub fn last(&self) -> Option<Epoch> {
        self.entries.last().map(|(epoch, _)| *epoch)
    }

    /// Returns the epoch of the record at `offset`, which must not be past the log end.
    pub fn at(&self, offset: Offset) -> Option<Epoch> {
        let after = self.entries.partition_point(|(_, start)| *start <= offset);
        Some(self.entries[after.checked_sub(1)?].0)
    }

    /// Returns the largest epoch that is at most `epoch`, and its end offset in a log that ends at `log_end`.
    ///
    /// If `epoch` precedes all known epochs, returns it with the first start offset. Returns `None` if the
    /// log is empty.
    pub fn end_offset_for_epoch(&self, epoch: Epoch, log_end: Offset) -> Option<OffsetAndEpoch> {
        let (_, first) = *self.entries.first()?;
        let after = self
            .entries
            .partition_point(|(entry_epoch, _)| *entry_epoch <= epoch);
        let end = self.entries.get(after).map_or(log_end, |(_, start)| *start);
        Some(match after.checked_sub(1) {
            Some(found) => OffsetAndEpoch {
                epoch: self.entries[found].0,
                offset: end,
            },
            None => OffsetAndEpoch { epoch, offset: first },
        })
    }

    /// Removes the epochs that start at or after `end`.
    pub(crate) fn truncate(&mut self, end: Offset) {
        self.entries.retain(|(_, start)| *start < end);
    }

    /// Removes the epochs that end before `start` and moves the start of the first remaining one to it.
    pub(crate) fn advance_start(&mut self, start: Offset) {
        let after = self
            .entries
            .partition_point(|(_, epoch_start)| *epoch_start <= start);
        if let Some(kept) = after.checked_sub(1) {
            self.entries.drain(..kept);
            self.entries[0].1 = start;
        }
    }

    /// Returns the content of `leader-epoch-checkpoint`.
    pub(super) fn encode(&self) -> String {
        let mut text = format!("0\n{}\n", self.entries.len());
        for (epoch, start) in &self.entries {
            writeln!(text, "{epoch} {start}").expect("writing to a String cannot fail");
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn history(entries: &[(i32, i64)]) -> EpochHistory {
        let mut history = EpochHistory::default();
        for (epoch, start) in entries {
            history.add(Epoch(*epoch), Offset(*start));
        }
        history
    }

    #[test]
    fn epoch_ends_at_next_epoch_or_log_end() {
        let history = history(&[(2, 5), (4, 17)]);
        for (requested, epoch, offset) in [(1, 1, 5), (2, 2, 17), (3, 2, 17), (4, 4, 20), (9, 4, 20)] {
            let end = history
                .end_offset_for_epoch(Epoch(requested), Offset(20))
                .unwrap();
            assert_eq!(
                (end.epoch, end.offset),
                (Epoch(epoch), Offset(offset)),
                "epoch {requested}"
            );
        }
        assert_eq!(
            EpochHistory::default().end_offset_for_epoch(Epoch(1), Offset(0)),
            None
        );
    }

    #[test]
    fn truncate_removes_epochs_without_records() {
        let mut truncated = history(&[(2, 5), (4, 17)]);
        truncated.truncate(Offset(17));
        assert_eq!(truncated, history(&[(2, 5)]));
    }

    #[test]
    fn advance_start_keeps_the_epoch_at_the_new_start() {
        let mut moved = history(&[(2, 5), (4, 17), (5, 30)]);
        moved.advance_start(Offset(20));
        assert_eq!(moved, history(&[(4, 20), (5, 30)]));
    }

    #[test]
    fn encoding_matches_apache_kafka() {
        assert_eq!(history(&[(1, 0), (4, 17)]).encode(), "0\n2\n1 0\n4 17\n");
    }
}
