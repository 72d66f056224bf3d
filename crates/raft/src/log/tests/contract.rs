//! Tests for appending, reading, rolling and recovery, on both disks.

use kraft_bridge_protocol::{Epoch, Offset, Timestamp};

use super::support::{LogFixture, append, at, batch, batches, both_disks, bytes, fill, voted};
use crate::log::LogError;

const FIRST_SEGMENT: &str = "00000000000000000000.log";

#[test]
fn empty_directory_opens_as_empty_log() {
    for fixture in both_disks() {
        let log = fixture.log();
        assert_eq!((log.start_offset(), log.end()), (Offset(0), at(0, 0)));
        assert_eq!(
            fixture.files(),
            [
                FIRST_SEGMENT,
                "durable-end",
                "leader-epoch-checkpoint",
                "partition.metadata"
            ]
        );
        assert_eq!(
            fixture.file("partition.metadata"),
            b"version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ"
        );
        assert_eq!(fixture.file("leader-epoch-checkpoint"), b"0\n0\n");
    }
}

#[test]
fn appended_bytes_survive_reopening() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        append(&mut log, 1, &["a", "b"]);
        fill(&mut log, 2, 12);
        let before = bytes(&log);
        drop(log);

        let log = fixture.log();

        assert_eq!(bytes(&log), before);
        assert_eq!(log.end(), at(14, 2));
        assert_eq!(log.durable_end(), Offset(14));
        assert_eq!(fixture.file("leader-epoch-checkpoint"), b"0\n2\n1 0\n2 2\n");
    }
}

#[test]
fn flush_covers_all_appends_before_it_began() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        append(&mut log, 1, &["a"]);
        append(&mut log, 1, &["b"]);
        assert_eq!(log.durable_end(), Offset(0));

        let flush = log.begin_flush();
        append(&mut log, 1, &["c"]);
        assert_eq!(log.finish_flush(flush.perform()).unwrap(), Offset(2));
        assert_eq!(log.flush().unwrap(), Offset(3));
    }
}

#[test]
fn read_returns_complete_batches_and_at_least_one() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        append(&mut log, 1, &["a", "b", "c"]);
        append(&mut log, 1, &["d"]);
        append(&mut log, 1, &["e"]);
        let read = |from, end, bytes_max| {
            let read = log.read(Offset(from), Offset(end), bytes_max).unwrap();
            batches(&read)
                .into_iter()
                .map(|(base, end)| (base.0, end.0))
                .collect::<Vec<_>>()
        };
        assert_eq!(read(0, 5, 1000), [(0, 3), (3, 4), (4, 5)]);
        assert_eq!(read(1, 5, 1), [(0, 3)]);
        assert_eq!(read(3, 5, 140), [(3, 4), (4, 5)]);
        assert_eq!(read(0, 4, 1000), [(0, 3), (3, 4)]);
        assert_eq!(read(0, 2, 1000), []);
        assert_eq!(read(5, 5, 1000), []);
    }
}

#[test]
fn read_outside_the_log_is_out_of_range() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        append(&mut log, 1, &["a"]);
        for offset in [-1, 2] {
            let read = log.read(Offset(offset), Offset(1), 100);
            assert!(matches!(read, Err(LogError::OutOfRange { .. })), "{offset}");
        }
    }
}

#[test]
fn full_segment_is_rolled_and_indexed() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        fill(&mut log, 1, 9);
        assert_eq!(
            fixture.files_ending_with(".log"),
            [
                FIRST_SEGMENT,
                "00000000000000000003.log",
                "00000000000000000006.log"
            ]
        );
        assert_eq!(
            fixture.files_ending_with(".timeindex"),
            ["00000000000000000000.timeindex", "00000000000000000003.timeindex"]
        );
        log.close().unwrap();
        assert_eq!(fixture.files_ending_with(".index").len(), 3);

        // Reopening makes the last segment active again, so its indexes are removed.
        fixture.log();
        assert_eq!(fixture.files_ending_with(".index").len(), 2);
    }
}

#[cfg(target_os = "linux")]
#[test]
fn space_is_preallocated_and_released_on_roll() {
    use std::os::unix::fs::MetadataExt;

    let [fixture, _] = both_disks();
    let mut log = fixture.log();
    let size = |name: &str| {
        let metadata = std::fs::metadata(fixture.disk.path().join(name)).unwrap();
        (metadata.len(), metadata.blocks() * 512)
    };
    fill(&mut log, 1, 3);
    let (length, allocated) = size(FIRST_SEGMENT);
    assert_eq!(length, 300, "Apache Kafka must find only batches in the file");
    assert!(
        allocated >= 4 << 20,
        "{allocated}: the temporary directory must support preallocation"
    );

    fill(&mut log, 1, 1);
    let (length, allocated) = size(FIRST_SEGMENT);
    assert!(length == 300 && allocated < 1 << 16, "{allocated}");
    log.close().unwrap();
    let (length, allocated) = size("00000000000000000003.log");
    assert!(length == 100 && allocated < 1 << 16, "{allocated}");
}

#[test]
fn rolled_segment_is_durable() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        for _ in 0..4 {
            append(&mut log, 1, &["x".repeat(30).as_str()]);
        }
        assert_eq!((log.end().offset, log.durable_end()), (Offset(4), Offset(3)));
    }
}

#[test]
fn old_segment_is_rolled() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        for time in [500, 1_000_500, 1_000_501] {
            let appended = log.append(&mut batch(&["a"]), Epoch(1), Timestamp(time), false);
            appended.unwrap();
        }
        assert_eq!(
            fixture.files_ending_with(".log"),
            [FIRST_SEGMENT, "00000000000000000002.log"]
        );
    }
}

#[test]
fn oversized_batch_gets_its_own_segment() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        let long = "x".repeat(1000);
        append(&mut log, 1, &["a"]);
        append(&mut log, 1, &[&long]);
        append(&mut log, 1, &["b"]);
        assert_eq!(fixture.files_ending_with(".log").len(), 3);
        assert_eq!(batches(&log.read(Offset(1), Offset(3), 1).unwrap()).len(), 1);
    }
}

#[test]
fn election_state_is_persisted_and_epoch_never_decreases() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        assert_eq!(log.quorum_state(), None);
        log.write_quorum_state(voted(3, 1)).unwrap();
        log.write_quorum_state(voted(4, 2)).unwrap();

        let mut log = fixture.log();
        assert_eq!(log.quorum_state(), Some(&voted(4, 2)));

        let backwards = std::panic::AssertUnwindSafe(|| log.write_quorum_state(voted(3, 1)));
        assert!(std::panic::catch_unwind(backwards).is_err());
    }
}

#[test]
fn corrupt_quorum_state_error_names_the_file() {
    for fixture in both_disks() {
        fixture.log().write_quorum_state(voted(3, 1)).unwrap();
        let mut content = fixture.file("quorum-state");
        content.truncate(40);
        fixture.write_file("quorum-state", &content);
        let error = fixture.open_error();
        assert!(error.contains("quorum-state: invalid JSON"), "{error}");
    }
}

#[test]
fn files_left_by_apache_kafka_are_rebuilt_or_removed() {
    for fixture in both_disks() {
        let mut log = fixture.log();
        fill(&mut log, 1, 5);
        let before = bytes(&log);
        drop(log);
        // A killed Apache Kafka node leaves preallocated indexes and temporary files.
        for name in [
            "00000000000000000000.index",
            "00000000000000000003.index",
            "00000000000000000003.timeindex",
            "00000000000000000009.index",
            "00000000000000000005.snapshot",
            "00000000000000000000.log.deleted",
            "00000000000000000005-0000000001-77.checkpoint.part",
            "quorum-state.tmp",
        ] {
            fixture.write_file(name, &[0; 240]);
        }
        fixture.write_file("leader-epoch-checkpoint", b"");

        let log = fixture.log();

        assert_eq!(bytes(&log), before);
        assert_eq!(
            fixture.files(),
            [
                "00000000000000000000.index",
                FIRST_SEGMENT,
                "00000000000000000000.timeindex",
                "00000000000000000003.log",
                "durable-end",
                "leader-epoch-checkpoint",
                "partition.metadata",
            ]
        );
        assert_eq!(fixture.file("00000000000000000000.index"), b"");
        assert_eq!(fixture.file("leader-epoch-checkpoint"), b"0\n1\n1 0\n");
    }
}

#[test]
fn directory_of_another_topic_is_rejected() {
    for fixture in both_disks() {
        fixture.write_file(
            "partition.metadata",
            b"version: 0\ntopic_id: _3vWq1xTLa0hM6tPz8sCgA\n",
        );
        assert!(
            fixture
                .open_error()
                .contains("partition.metadata: the topic id is not that of the metadata log")
        );
    }
}

#[test]
fn missing_segment_error_names_the_next_segment() {
    for fixture in both_disks() {
        fill(&mut fixture.log(), 1, 9);
        fixture.disk.remove("00000000000000000003.log").unwrap();
        let error = fixture.open_error();
        assert!(
            error.contains(
                "00000000000000000006.log: segment starts at offset 6, but the previous one ends at 3"
            ),
            "{error}"
        );
    }
}

#[test]
fn log_with_missing_start_is_rejected() {
    for fixture in both_disks() {
        fill(&mut fixture.log(), 1, 5);
        fixture.disk.remove(FIRST_SEGMENT).unwrap();
        assert!(
            fixture
                .open_error()
                .contains("starts at offset 3, but no snapshot covers")
        );
    }
}

#[test]
fn index_locates_every_batch_of_a_large_segment() {
    for fixture in both_disks() {
        let config = crate::log::LogConfig::default();
        let mut log = crate::log::Log::open(fixture.disk.clone(), config).unwrap();
        fill(&mut log, 1, 500);
        for offset in 0..500 {
            let read = log.read(Offset(offset), Offset(500), 1).unwrap();
            assert_eq!(batches(&read), [(Offset(offset), Offset(offset + 1))]);
        }
        log.close().unwrap();
        check_indexes(&fixture);
    }
}

/// Checks that each index entry of the first segment maps a batch's last offset to its position.
fn check_indexes(fixture: &LogFixture) {
    let log = fixture.file(FIRST_SEGMENT);
    let length = log.len() / 500;
    let entries = fixture.file("00000000000000000000.index");
    assert!(
        entries.len() / 8 >= log.len() / (4096 + 2 * length),
        "{}",
        entries.len()
    );
    for entry in entries.chunks(8) {
        let offset = usize::try_from(u32::from_be_bytes(entry[..4].try_into().unwrap())).unwrap();
        let position = usize::try_from(u32::from_be_bytes(entry[4..].try_into().unwrap())).unwrap();
        assert_eq!(position, offset * length);
    }
    // All batches have the same timestamp.
    assert_eq!(fixture.file("00000000000000000000.timeindex"), [0; 12]);
}
