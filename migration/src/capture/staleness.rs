//! Sources that may be older than the ensemble's last state.
//!
//! The reason is recorded in [`CaptureSummary::source`], so that a capture file created from such a source
//! keeps it.

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::Timestamp;

use super::CaptureSummary;
use crate::znode::{Zxid, rfc3339};

const HOUR_MILLIS: i64 = 3_600_000;

/// The reason why a source may be missing transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Staleness {
    /// The operator specified a single snapshot file.
    SnapshotOnly,
    /// The data directory is valid, but indistinguishable from one that lost a log file.
    LogMayBeMissing,
}

impl Staleness {
    /// Returns the text that follows the name of the source.
    pub(super) fn suffix(self) -> &'static str {
        match self {
            Staleness::SnapshotOnly => ", a ZooKeeper snapshot without its transaction logs",
            Staleness::LogMayBeMissing => ", where a transaction log may be missing",
        }
    }
}

impl CaptureSummary {
    /// Returns true for a single snapshot whose start is unknown, so that it may or may not be a consistent
    /// cut.
    pub fn is_consistency_unknown(&self) -> bool {
        self.has(Staleness::SnapshotOnly) && !self.consistent_cut && self.first_zxid == Zxid(0)
    }

    fn has(&self, staleness: Staleness) -> bool {
        self.source.contains(staleness.suffix())
    }

    /// Returns a finding with the source's zxid and age if the source may be missing transactions.
    ///
    /// `last_modified` is the time of the last write to one of Kafka's znodes.
    pub fn staleness(&self, last_modified: Timestamp, now: Timestamp) -> Option<Finding> {
        let code = if self.has(Staleness::SnapshotOnly) {
            Code::SnapshotWithoutLogs
        } else if self.has(Staleness::LogMayBeMissing) {
            Code::TransactionLogMayBeMissing
        } else {
            return None;
        };
        let problem = format!(
            "{}; the source ends at zxid {}, and Kafka's znodes last changed at {} (age: {} h)",
            code.info().summary,
            self.last_zxid,
            rfc3339(last_modified),
            now.0.saturating_sub(last_modified.0).max(0) / HOUR_MILLIS
        );
        Some(code.at(&self.chroot, problem))
    }
}
