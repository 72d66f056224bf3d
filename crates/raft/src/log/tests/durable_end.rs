//! Tests for `durable-end` after an interrupted recovery, or after Apache Kafka has used the log.

use kraft_bridge_protocol::{Offset, OffsetAndEpoch};

use super::support::{LogFixture, append, at, bytes, fill, receive_snapshot, voted};
use crate::log::{CrashOutcome, DiskFault, LogError, MemoryDisk};

const SEGMENT: &str = "00000000000000000000.log";

/// Crashes recovery at each step and checks that the next recovery yields a log that ends at `end`.
fn assert_recovery_is_restartable(disk: &MemoryDisk, end: OffsetAndEpoch) {
    for step in 0.. {
        let disk = disk.after_crash(CrashOutcome::Everything);
        disk.fail_at(step, DiskFault::Crash);
        if LogFixture::new(&disk).open().is_ok() {
            assert!(
                step > 1,
                "recovery must write something, or the test checks nothing"
            );
            return;
        }
        for outcome in CrashOutcome::ALL {
            let opened = LogFixture::new(&disk.after_crash(outcome)).open();
            let log = opened.unwrap_or_else(|error| panic!("step {step}, {outcome:?}: {error}"));
            assert_eq!(log.end(), end, "step {step}, {outcome:?}");
        }
    }
}

/// Simulates Apache Kafka having used the directory: `length` bytes of log, a later epoch, and an index.
fn simulate_kafka_run(fixture: &LogFixture, length: usize) {
    let log = fixture.file(SEGMENT);
    fixture.write_file(SEGMENT, &log[..length]);
    fixture.write_file("00000000000000000000.index", &[0; 80]);
    fixture.write_file("quorum-state", voted(2, 1).encode().as_bytes());
}

/// Creates a log of three durable batches of 100 bytes in epoch 1.
fn three_batches(disk: &MemoryDisk) -> LogFixture {
    let fixture = LogFixture::new(disk);
    let mut log = fixture.log();
    log.write_quorum_state(voted(1, 1)).unwrap();
    fill(&mut log, 1, 3);
    // The OS eventually writes the file back.
    fixture.disk.open("durable-end").unwrap().sync().unwrap();
    fixture
}

#[test]
fn interrupted_recovery_with_snapshot_ahead_is_not_data_loss() {
    let disk = MemoryDisk::default();
    let mut log = LogFixture::new(&disk).log();
    fill(&mut log, 1, 7);
    receive_snapshot(&mut log, at(2, 2));
    assert_recovery_is_restartable(&disk, at(2, 2));
}

#[test]
fn truncation_by_kafka_in_later_epoch_is_not_data_loss() {
    let disk = MemoryDisk::default();
    let fixture = three_batches(&disk);
    simulate_kafka_run(&fixture, 100);
    fixture.disk.sync().unwrap();
    assert_recovery_is_restartable(&disk, at(1, 1));
    // A completed recovery prevents the older durable end from reappearing after a power failure.
    fixture.log().write_quorum_state(voted(3, 1)).unwrap();
    let recovered = LogFixture::new(&disk.after_crash(CrashOutcome::Nothing)).log();
    assert_eq!(recovered.end(), at(1, 1));
}

#[test]
fn hole_is_corruption_if_kafka_may_have_flushed_it() {
    let disk = MemoryDisk::default();
    let fixture = three_batches(&disk);
    let mut log = fixture.log();
    log.truncate(Offset(1)).unwrap();
    append(&mut log, 1, &["a"]);
    append(&mut log, 1, &["b"]);
    let mut corrupt = fixture.file(SEGMENT);
    corrupt[110] ^= 1;
    fixture.write_file(SEGMENT, &corrupt);
    assert_eq!(
        bytes(&LogFixture::new(&disk.after_crash(CrashOutcome::Everything)).log()).len(),
        100
    );

    simulate_kafka_run(&fixture, corrupt.len());

    assert!(fixture.open_error().contains("byte 100, offset 1"));
}

#[test]
fn closed_log_must_be_complete_in_the_same_epoch() {
    let fixture = three_batches(&MemoryDisk::default());
    fixture.log().close().unwrap();
    let valid = fixture.file(SEGMENT);
    fixture.write_file(SEGMENT, &valid[..200]);
    assert!(fixture.open_error().contains("synced up to offset 3"));
}

#[test]
fn truncation_by_kafka_in_epoch_without_records_is_accepted() {
    let fixture = three_batches(&MemoryDisk::default());
    let mut log = fixture.log();
    log.write_quorum_state(voted(2, 1)).unwrap();
    log.close().unwrap();
    simulate_kafka_run(&fixture, 100);
    assert_eq!(fixture.log().end(), at(1, 1));
}

#[test]
fn committed_records_cannot_be_truncated_after_restart() {
    let fixture = three_batches(&MemoryDisk::default());
    let mut log = fixture.log();
    log.advance_high_watermark(Offset(2));
    log.flush().unwrap();
    drop(log);

    let mut log = fixture.log();
    assert_eq!(log.high_watermark(), Offset(2));
    assert!(matches!(
        log.truncate(Offset(1)),
        Err(LogError::BelowHighWatermark { .. })
    ));
    assert_eq!(log.truncate(Offset(2)).unwrap(), Offset(2));
}

/// An operator may delete the file to accept data loss, or the other nodes may have elected a leader without
/// this one.
#[test]
fn high_watermark_resets_without_file_or_after_kafka_run() {
    let fixture = three_batches(&MemoryDisk::default());
    let mut log = fixture.log();
    log.advance_high_watermark(Offset(3));
    log.flush().unwrap();
    drop(log);
    let marks = fixture.file("durable-end");
    fixture.disk.remove("durable-end").unwrap();
    assert_eq!(fixture.log().high_watermark(), Offset(0));

    fixture.write_file("durable-end", &marks);
    simulate_kafka_run(&fixture, 200);
    assert_eq!(fixture.log().high_watermark(), Offset(0));
}
