//! Checks that the transaction logs continue a snapshot. Without them, a snapshot is a valid but older state.

use super::files::{DataFile, follows};
use crate::znode::Zxid;

/// Maximum number of transactions (one batch) logged between starting a snapshot and rolling the log.
const BATCH_MAX: i64 = 1000;

/// Extent to which the transaction logs continue a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Coverage {
    /// The file names and zxids show no gap.
    Continued,
    /// Either a log file is missing, or the server logged nothing in the snapshot's epoch after taking it.
    Uncertain,
    /// The logs end before the snapshot.
    EndsEarly,
}

/// Compares a snapshot's zxid with the log files and with `last_logged`, the last zxid in them.
pub(super) fn coverage(snapshot: Zxid, logs: &[DataFile], last_logged: Zxid) -> Coverage {
    let (Some(first), Some(newest)) = (logs.first(), logs.last()) else {
        return Coverage::EndsEarly;
    };
    // A snapshot from the start of an epoch contains none of the epoch's transactions, and does not roll the
    // log.
    let starts_epoch = snapshot.0 & 0xffff_ffff == 0;
    if last_logged < snapshot && !(newest.zxid > snapshot && follows(snapshot, newest.zxid)) {
        Coverage::EndsEarly
    } else if starts_epoch && last_logged > snapshot {
        Coverage::Continued
    } else if first.zxid.0 > snapshot.0.saturating_add(1) {
        // The logs start in a later epoch, and zxids do not show how the snapshot's epoch ended.
        Coverage::Uncertain
    } else if newest.zxid <= snapshot && last_logged.0.saturating_sub(snapshot.0) <= BATCH_MAX {
        // A periodic snapshot rolls the log, so any later transaction is in a newer file.
        Coverage::Uncertain
    } else {
        Coverage::Continued
    }
}
