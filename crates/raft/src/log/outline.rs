//! A log's offsets and epochs without its records: the input to elections and divergence checks.
//!
//! [`Log`](super::Log) provides it and the quorum state machine keeps it up to date, so both use the same
//! rules.
//!
//! Source: KIP-595, KIP-630.

use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch};

use super::EpochHistory;

/// The result of validating a replica's fetch offset and epoch against the leader's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchPosition {
    /// The replica's log is a prefix of this one.
    Valid,
    /// The logs diverge. Contains the largest epoch that they may share and its end offset in this log.
    Diverging(OffsetAndEpoch),
    /// The position precedes this log, so the replica must fetch this snapshot.
    Snapshot(OffsetAndEpoch),
}

/// The offsets, epochs and snapshot ids of a log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LogOutline {
    /// The log start offset.
    pub start: Offset,
    /// The log end offset (exclusive).
    pub end: Offset,
    /// The start offset of each epoch.
    pub epochs: EpochHistory,
    /// Id of the snapshot with the lowest end offset.
    pub oldest_snapshot: Option<OffsetAndEpoch>,
    /// Id of the snapshot with the highest end offset.
    pub latest_snapshot: Option<OffsetAndEpoch>,
}

impl LogOutline {
    /// Returns the log end offset and the epoch of the last record, or the id of the latest snapshot if no
    /// record follows it.
    pub fn end(&self) -> OffsetAndEpoch {
        let snapshot_at_end = self.latest_snapshot.filter(|latest| latest.offset == self.end);
        let snapshot_epoch = snapshot_at_end.map(|latest| latest.epoch);
        OffsetAndEpoch {
            epoch: self.epochs.last().or(snapshot_epoch).unwrap_or(Epoch(0)),
            offset: self.end,
        }
    }

    /// Validates a fetch from `offset` by a replica whose last record has `last_fetched_epoch`.
    pub fn fetch_position(&self, offset: Offset, last_fetched_epoch: Epoch) -> FetchPosition {
        if let (Some(oldest), Some(latest)) = (self.oldest_snapshot, self.latest_snapshot) {
            let is_empty_replica = offset == Offset(0) && latest.offset > Offset(0);
            let at_start = offset == self.start;
            let before_start = offset < self.start
                || (at_start && offset > Offset(0) && last_fetched_epoch != oldest.epoch)
                || (offset > Offset(0) && last_fetched_epoch < oldest.epoch);
            if is_empty_replica || before_start && last_fetched_epoch <= latest.epoch {
                return FetchPosition::Snapshot(latest);
            }
            if before_start {
                // Records of a later epoch would rank the replica ahead of the snapshot. They were never
                // committed, so it must truncate them first.
                return FetchPosition::Diverging(latest);
            }
        }
        if offset == Offset(0) && self.start == Offset(0) {
            return FetchPosition::Valid;
        }
        let shared = self.end_of_epoch(last_fetched_epoch);
        if shared.epoch != last_fetched_epoch || shared.offset < offset {
            return FetchPosition::Diverging(shared);
        }
        FetchPosition::Valid
    }

    /// Returns true if this log may extend a log that ends at `end`. Offsets before its start cannot be
    /// checked.
    pub fn may_continue(&self, end: OffsetAndEpoch) -> bool {
        let is_epoch_of_last = || self.epochs.at(Offset(end.offset.0 - 1)) == Some(end.epoch);
        end.offset <= self.start || end.offset <= self.end && is_epoch_of_last()
    }

    /// Returns the offset to which a follower truncates when the leader reports the diverging epoch `leader`.
    pub fn truncation_offset(&self, leader: OffsetAndEpoch) -> Offset {
        let local = self.end_of_epoch(leader.epoch);
        if local.epoch == leader.epoch {
            local.offset.min(leader.offset)
        } else {
            local.offset
        }
    }

    /// Returns the largest epoch that is at most `epoch`, and its end offset.
    fn end_of_epoch(&self, epoch: Epoch) -> OffsetAndEpoch {
        let Some(end) = self.epochs.end_offset_for_epoch(epoch, self.end) else {
            return self.end();
        };
        // If the epoch precedes all epochs in the log, only the snapshot at the log start can identify it.
        self.oldest_snapshot
            .filter(|id| end.epoch == epoch && id.offset == end.offset)
            .unwrap_or(end)
    }
}
