//! Size-based and time-based retention of snapshots and segments.
//!
//! The latest snapshot and all records after it are always retained. Source: KIP-630.

use kraft_bridge_protocol::{Offset, Timestamp};

use super::LogConfig;
use super::snapshots::SnapshotInfo;

/// Returns the new log start offset, which is the end offset of the oldest retained snapshot, or `None` if
/// all snapshots are retained.
///
/// `log_bytes` returns the total size of the segments with records at or after an offset.
pub(super) fn new_start(
    config: &LogConfig,
    snapshots: &[SnapshotInfo],
    log_bytes: impl Fn(Offset) -> u64,
    start: Offset,
    now: Timestamp,
) -> Option<Offset> {
    let mut new_start = None;
    let mut kept = snapshots;
    while let [oldest, rest @ ..] = kept
        && let [next, ..] = rest
    {
        let snapshot_bytes: u64 = kept.iter().map(|snapshot| snapshot.bytes).sum();
        let bytes = snapshot_bytes + log_bytes(new_start.unwrap_or(start));
        let too_large = bytes > config.retention_bytes;
        let too_old = now.0.saturating_sub(oldest.last_contained.0) > config.retention_ms;
        if !too_large && !too_old {
            break;
        }
        new_start = Some(next.id.offset);
        kept = rest;
    }
    new_start
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::{Epoch, OffsetAndEpoch};

    use super::*;

    fn snapshot(end: i64, bytes: u64, last_contained: i64) -> SnapshotInfo {
        SnapshotInfo {
            id: OffsetAndEpoch {
                epoch: Epoch(1),
                offset: Offset(end),
            },
            bytes,
            last_contained: Timestamp(last_contained),
        }
    }

    fn start_offset(snapshots: &[SnapshotInfo], log_bytes: u64) -> Option<i64> {
        let config = LogConfig {
            retention_bytes: 100,
            retention_ms: 1000,
            ..LogConfig::default()
        };
        let start = new_start(&config, snapshots, |_| log_bytes, Offset(0), Timestamp(5000));
        start.map(|start| start.0)
    }

    #[test]
    fn oldest_snapshots_are_deleted_until_within_size_limit() {
        let snapshots = [10, 20, 30].map(|end| snapshot(end, 30, 5000));
        assert_eq!(start_offset(&snapshots, 10), None);
        assert_eq!(start_offset(&snapshots, 20), Some(20));
        assert_eq!(start_offset(&snapshots, 50), Some(30));
    }

    #[test]
    fn expired_snapshot_is_deleted_if_a_newer_one_exists() {
        assert_eq!(
            start_offset(&[snapshot(10, 1, 3999), snapshot(20, 1, 4000)], 1),
            Some(20)
        );
        assert_eq!(
            start_offset(&[snapshot(10, 1, 4000), snapshot(20, 1, 4000)], 1),
            None
        );
    }

    #[test]
    fn latest_snapshot_is_always_retained() {
        assert_eq!(start_offset(&[snapshot(10, 1000, 0)], 1000), None);
    }
}
