//! Tests for snapshots and retention, on both disks.

use std::io::Write;
use std::sync::Arc;

use kraft_bridge_protocol::{Offset, Timestamp};

use super::support::{
    LogFixture, SMALL, append, at, both_disks, bytes, fill, receive_snapshot, take_snapshot, write_snapshot,
};
use crate::log::{Disk as _, FetchPosition, Log, LogConfig, LogError, MemoryDisk};
use crate::storage::file_names;

#[test]
fn snapshot_is_written_concurrently_with_appends() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        fill(&mut log, 1, 4);
        log.advance_high_watermark(Offset(4));

        let mut file = log.create_snapshot(at(3, 1)).unwrap();
        append(&mut log, 1, &["meanwhile"]);
        write_snapshot(&mut file, 77).unwrap();
        assert_eq!(log.latest_snapshot(), None);
        log.freeze_snapshot(&file).unwrap();

        let latest = *log.latest_snapshot().unwrap();
        assert_eq!(
            (latest.id, latest.bytes, latest.last_contained),
            (at(3, 1), file.length(), Timestamp(77))
        );
        let file = log.open_snapshot(latest.id).unwrap();
        let content = file.read_at(0, usize::try_from(latest.bytes).unwrap()).unwrap();
        assert_eq!(
            content,
            fixture.file("00000000000000000003-0000000001.checkpoint")
        );
        assert_eq!(fixture.log().latest_snapshot(), Some(&latest));
    }
}

#[test]
fn snapshot_must_end_at_a_committed_batch_of_its_epoch() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        append(&mut log, 1, &["a", "b"]);
        append(&mut log, 2, &["c", "d"]);
        append(&mut log, 2, &["e"]);
        log.advance_high_watermark(Offset(4));
        for (offset, epoch, problem) in [
            (0, 0, "between the log start offset and the high watermark"),
            (5, 2, "between the log start offset and the high watermark"),
            (2, 2, "its epoch differs"),
            (3, 2, "inside a batch"),
        ] {
            let error = log.create_snapshot(at(offset, epoch)).unwrap_err().to_string();
            assert!(error.contains(problem), "{offset}-{epoch}: {error}");
        }
        take_snapshot(&mut log, at(2, 1), 0);
        take_snapshot(&mut log, at(4, 2), 0);
        let error = log.create_snapshot(at(4, 2)).unwrap_err().to_string();
        assert!(error.contains("already exists"), "{error}");
    }
}

#[test]
fn corrupt_snapshot_is_discarded_only_if_redundant() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        fill(&mut log, 1, 9);
        log.advance_high_watermark(Offset(9));
        take_snapshot(&mut log, at(3, 1), 0);
        take_snapshot(&mut log, at(6, 1), 0);

        assert!(log.discard_latest_snapshot().unwrap());
        assert!(log.discard_latest_snapshot().unwrap());
        assert!(!log.discard_latest_snapshot().unwrap(), "no snapshot is left");
        assert_eq!(
            (
                fixture.files_ending_with(".checkpoint").len(),
                log.high_watermark()
            ),
            (0, Offset(9))
        );

        receive_snapshot(&mut log, at(20, 2));
        log.truncate_to_snapshot(at(20, 2)).unwrap();
        fill(&mut log, 2, 3);
        log.advance_high_watermark(Offset(23));
        take_snapshot(&mut log, at(22, 2), 0);
        assert!(log.discard_latest_snapshot().unwrap());
        assert!(
            !log.discard_latest_snapshot().unwrap(),
            "it is the only copy of the records before it"
        );
        assert_eq!(log.latest_snapshot().unwrap().id, at(20, 2));
    }
}

#[test]
fn headerless_snapshot_is_deleted_at_startup_unless_needed() {
    for is_needed in [false, true] {
        let disk = MemoryDisk::default();
        let mut log = LogFixture::new(&disk).log();
        let id = at(9, 1);
        if is_needed {
            receive_snapshot(&mut log, id);
            log.truncate_to_snapshot(id).unwrap();
        } else {
            fill(&mut log, 1, 9);
            log.advance_high_watermark(Offset(9));
            take_snapshot(&mut log, id, 0);
        }
        log.flush().unwrap();
        log.close().unwrap();
        disk.open(&file_names::snapshot(id)).unwrap().truncate(0).unwrap();

        let opened = Log::open(Arc::new(disk.clone()), LogConfig::default());
        assert_eq!(
            opened
                .err()
                .map(|error| error.to_string().contains("snapshot 9-1")),
            is_needed.then_some(true)
        );
        let names = disk.list().unwrap();
        assert_eq!(names.contains(&file_names::snapshot(id)), is_needed);
    }
}

/// An operator has restored only the latest snapshot, and incompletely.
#[test]
fn headerless_snapshot_is_kept_if_ahead_of_the_log() {
    let disk = MemoryDisk::default();
    let name = file_names::snapshot(at(9, 1));
    disk.create(&name).unwrap().sync().unwrap();
    assert!(Log::open(Arc::new(disk.clone()), LogConfig::default()).is_err());
    assert_eq!(disk.list().unwrap(), [name]);
}

#[test]
fn partial_snapshot_is_deleted_at_startup() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        let mut file = log.receive_snapshot(at(9, 1)).unwrap();
        file.write_all(b"half").unwrap();
        assert_eq!((file.length(), fixture.files_ending_with(".part").len()), (4, 1));
        let log = fixture.log();
        assert_eq!(
            (fixture.files_ending_with(".part").len(), log.latest_snapshot()),
            (0, None)
        );
    }
}

#[test]
fn freeze_rejects_file_without_snapshot_header() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        let mut file = log.receive_snapshot(at(9, 1)).unwrap();
        file.write_all(b"no checkpoint at all").unwrap();
        assert!(matches!(
            log.freeze_snapshot(&file),
            Err(LogError::Snapshot { .. })
        ));
        assert_eq!(
            fixture.files_ending_with(".part").len() + fixture.files_ending_with(".checkpoint").len(),
            0
        );
        append(&mut log, 1, &["the log goes on"]);
    }
}

#[test]
fn fetched_snapshot_replaces_the_log() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        fill(&mut log, 1, 7);
        log.advance_high_watermark(Offset(7));
        take_snapshot(&mut log, at(5, 1), 0);
        assert!(matches!(
            log.truncate_to_snapshot(at(5, 1)),
            Err(LogError::Snapshot { .. })
        ));

        receive_snapshot(&mut log, at(20, 3));
        log.truncate_to_snapshot(at(20, 3)).unwrap();

        assert_eq!((log.start_offset(), log.end()), (Offset(20), at(20, 3)));
        assert_eq!(log.high_watermark(), Offset(20));
        assert_eq!(fixture.files_ending_with(".log"), ["00000000000000000020.log"]);
        assert_eq!(fixture.files_ending_with(".checkpoint").len(), 1);
        append(&mut log, 3, &["goes on"]);
        log.flush().unwrap();
        let log = fixture.log();
        assert_eq!((log.start_offset(), log.end()), (Offset(20), at(21, 3)));
        assert_eq!(
            log.outline().fetch_position(Offset(20), at(20, 3).epoch),
            FetchPosition::Valid
        );
    }
}

#[test]
fn snapshot_superseded_while_written_is_deleted() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        fill(&mut log, 1, 7);
        log.advance_high_watermark(Offset(7));
        let mut local = log.create_snapshot(at(5, 1)).unwrap();
        receive_snapshot(&mut log, at(20, 3));
        log.truncate_to_snapshot(at(20, 3)).unwrap();

        write_snapshot(&mut local, 0).unwrap();
        log.freeze_snapshot(&local).unwrap();

        assert_eq!(log.outline().oldest_snapshot, Some(at(20, 3)));
        assert_eq!(fixture.files_ending_with(".checkpoint").len(), 1);
        assert!(fixture.files_ending_with(".part").is_empty());
    }
}

#[test]
fn snapshot_ahead_of_the_log_replaces_it_at_startup() {
    for (offset, epoch) in [(20, 1), (2, 2)] {
        for fixture in both_disks() {
            let mut log = fixture.log();
            fill(&mut log, 1, 7);
            receive_snapshot(&mut log, at(offset, epoch));
            // The node stops before it truncates the log.
            let log = fixture.log();
            assert_eq!(
                (log.start_offset(), log.end()),
                (Offset(offset), at(offset, epoch))
            );
            assert_eq!(fixture.files_ending_with(".log").len(), 1);
            assert_eq!(fixture.log().end(), at(offset, epoch));
        }
    }
}

#[test]
fn corrupt_segment_covered_by_snapshot_is_deleted() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        fill(&mut log, 1, 9);
        log.advance_high_watermark(Offset(9));
        let kept = log.read(Offset(6), Offset(9), 1000).unwrap();
        let mut corrupt = fixture.file("00000000000000000003.log");
        corrupt[100] ^= 1;
        fixture.write_file("00000000000000000003.log", &corrupt);
        let error = fixture.open_error();
        assert!(
            error.contains("00000000000000000003.log, byte 100, offset 4"),
            "{error}"
        );

        take_snapshot(&mut log, at(6, 1), 0);

        let log = fixture.log();
        assert_eq!((log.start_offset(), bytes(&log)), (Offset(6), kept));
        assert_eq!(fixture.files_ending_with(".log"), ["00000000000000000006.log"]);
    }
}

#[test]
fn size_retention_keeps_the_latest_snapshot() {
    for fixture in both_disks() {
        let config = LogConfig {
            retention_bytes: 1000,
            ..SMALL
        };
        let mut log = Log::open(fixture.disk.clone(), config).unwrap();
        fill(&mut log, 1, 12);
        log.advance_high_watermark(Offset(12));
        take_snapshot(&mut log, at(2, 1), 10);
        assert!(!log.clean(Timestamp(10)).unwrap());
        take_snapshot(&mut log, at(7, 1), 10);
        let kept = log.read(Offset(7), Offset(12), 1000).unwrap();

        assert!(log.clean(Timestamp(10)).unwrap());

        assert_eq!(log.start_offset(), Offset(7));
        assert_eq!(log.snapshots().count(), 1);
        assert_eq!(
            fixture.files_ending_with(".log"),
            ["00000000000000000006.log", "00000000000000000009.log"]
        );
        assert_eq!(log.read(Offset(7), Offset(12), 1000).unwrap(), kept);
        assert!(matches!(
            log.read(Offset(6), Offset(12), 1000),
            Err(LogError::OutOfRange { .. })
        ));
        assert_eq!(fixture.file("leader-epoch-checkpoint"), b"0\n1\n1 7\n");
        // The first remaining segment starts before the snapshot.
        assert_eq!(fixture.log().start_offset(), Offset(6));
    }
}

#[test]
fn expired_snapshot_is_deleted_once_a_newer_one_exists() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        fill(&mut log, 1, 4);
        log.advance_high_watermark(Offset(4));
        take_snapshot(&mut log, at(1, 1), 0);
        assert!(!log.clean(Timestamp(2_000_000)).unwrap());
        take_snapshot(&mut log, at(3, 1), 0);
        assert!(!log.clean(Timestamp(1_000_000)).unwrap());
        assert!(log.clean(Timestamp(1_000_001)).unwrap());
        assert_eq!(log.start_offset(), Offset(3));
    }
}
