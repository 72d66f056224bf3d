//! Crashes a workload at each disk operation, with every possible outcome for unsynced data.
//!
//! The recovered log is checked against a ledger of its guarantees: all durable data is intact, and anything
//! beyond it is a prefix of what was appended.

use std::io::Write;

use kraft_bridge_protocol::{Offset, OffsetAndEpoch, Timestamp};

use super::support::{
    LogFixture, append, at, batches, bytes, take_snapshot, try_append, voted, write_snapshot,
};
use crate::log::snapshots::UNSYNCED_BYTES_MAX;
use crate::log::{CrashOutcome, Disk, DiskFault, Log, LogError, MemoryDisk};
use crate::storage::quorum_state::QuorumState;

/// The guarantees that the log has given so far.
#[derive(Clone, Debug, Default)]
struct Ledger {
    /// All batches from `base` that were appended and not truncated.
    appended: Vec<u8>,
    /// Start offset of `appended`: 0, or the end offset of a snapshot that replaced the log.
    base: Offset,
    /// The values of `base` and `appended` if the operation in progress took effect.
    pending: Option<(Offset, Vec<u8>)>,
    /// End offset of the durable records.
    durable_end: Offset,
    /// Highest allowed log start offset.
    start_max: Offset,
    /// The last persisted election state, and the one being written.
    voted: [Option<QuorumState>; 2],
    /// Lower bound for the id of the latest snapshot.
    snapshot: Option<OffsetAndEpoch>,
}

/// Runs votes, appends, rolls, fetches, a truncation, snapshots, cleaning and a fetched snapshot. Stops at
/// the first error.
fn run_workload(fixture: &LogFixture, ledger: &mut Ledger) -> Result<(), LogError> {
    let mut log = fixture.open()?;
    vote(&mut log, ledger, voted(1, 1))?;
    for values in [&["a", "b"][..], &["c"], &["d"]] {
        lead(&mut log, ledger, 1, values)?;
    }
    flush(&mut log, ledger)?;
    follow(&mut log, ledger, 1, 7)?;
    flush(&mut log, ledger)?;
    vote(&mut log, ledger, voted(3, 2))?;
    follow(&mut log, ledger, 3, 4)?;
    truncate(&mut log, ledger, 8)?;
    lead(&mut log, ledger, 3, &["e", "f"])?;
    flush(&mut log, ledger)?;
    log.advance_high_watermark(Offset(10));
    create_snapshot(&mut log, ledger, at(5, 1), 0)?;
    create_snapshot(&mut log, ledger, at(10, 3), 3_000_000)?;
    follow(&mut log, ledger, 3, 2)?;
    clean(&mut log, ledger)?;
    flush(&mut log, ledger)?;
    install_snapshot(&mut log, ledger, at(30, 3))?;
    follow(&mut log, ledger, 3, 5)?;
    flush(&mut log, ledger)?;
    log.close()
}

fn vote(log: &mut Log, ledger: &mut Ledger, state: QuorumState) -> Result<(), LogError> {
    ledger.voted[1] = Some(state.clone());
    log.write_quorum_state(state)?;
    ledger.voted[0] = ledger.voted[1].clone();
    Ok(())
}

/// Returns the expected log content after appending `groups`, using a reference log on another disk.
fn expected(ledger: &Ledger, epoch: i32, groups: &[Vec<String>]) -> Vec<u8> {
    let fixture = LogFixture::new(&MemoryDisk::default());
    let mut reference = fixture.log();
    if ledger.base > Offset(0) {
        super::support::receive_snapshot(&mut reference, at(ledger.base.0, 3));
        reference.truncate_to_snapshot(at(ledger.base.0, 3)).unwrap();
    }
    reference.append_fetched(&ledger.appended).unwrap();
    for values in groups {
        let values: Vec<&str> = values.iter().map(String::as_str).collect();
        append(&mut reference, epoch, &values);
    }
    bytes(&reference)
}

fn lead(log: &mut Log, ledger: &mut Ledger, epoch: i32, values: &[&str]) -> Result<(), LogError> {
    let values_owned = values.iter().map(|value| (*value).to_owned()).collect();
    ledger.appended = expected(ledger, epoch, &[values_owned]);
    try_append(log, epoch, values)
}

/// Appends single-record batches as if fetched from a leader.
fn follow(log: &mut Log, ledger: &mut Ledger, epoch: i32, count: usize) -> Result<(), LogError> {
    let groups: Vec<Vec<String>> = (0..count).map(|number| vec![format!("{number:032}")]).collect();
    let after = expected(ledger, epoch, &groups);
    let fetched = after[ledger.appended.len()..].to_vec();
    ledger.appended = after;
    log.append_fetched(&fetched)
}

fn flush(log: &mut Log, ledger: &mut Ledger) -> Result<(), LogError> {
    ledger.durable_end = log.flush()?;
    Ok(())
}

fn truncate(log: &mut Log, ledger: &mut Ledger, end: i64) -> Result<(), LogError> {
    let truncated = batches_until(&ledger.appended, Offset(end));
    ledger.durable_end = ledger.durable_end.min(Offset(end));
    ledger.pending = Some((ledger.base, truncated));
    log.truncate(Offset(end))?;
    complete_pending(ledger);
    Ok(())
}

/// Marks the operation in progress as complete, so that the earlier state is no longer accepted.
fn complete_pending(ledger: &mut Ledger) {
    if let Some((base, appended)) = ledger.pending.take() {
        (ledger.base, ledger.appended) = (base, appended);
    }
}

fn create_snapshot(
    log: &mut Log,
    ledger: &mut Ledger,
    id: OffsetAndEpoch,
    time: i64,
) -> Result<(), LogError> {
    let mut file = log.create_snapshot(id)?;
    let written = write_snapshot(&mut file, time);
    written.map_err(|error| {
        LogError::File(kraft_bridge_files::atomic_file::FileError::at(
            "checkpoint".as_ref(),
            "write",
        )(error))
    })?;
    log.freeze_snapshot(&file)?;
    ledger.snapshot = Some(id);
    Ok(())
}

fn clean(log: &mut Log, ledger: &mut Ledger) -> Result<(), LogError> {
    ledger.start_max = Offset(10);
    assert!(log.clean(Timestamp(3_000_000))?, "the first snapshot has expired");
    Ok(())
}

fn install_snapshot(log: &mut Log, ledger: &mut Ledger, id: OffsetAndEpoch) -> Result<(), LogError> {
    let mut file = log.receive_snapshot(id)?;
    // Once the snapshot is frozen, recovery may truncate the log to it.
    ledger.pending = Some((id.offset, Vec::new()));
    let written = write_snapshot(&mut file, 0);
    written.map_err(|error| {
        LogError::File(kraft_bridge_files::atomic_file::FileError::at(
            "checkpoint".as_ref(),
            "write",
        )(error))
    })?;
    log.freeze_snapshot(&file)?;
    ledger.snapshot = Some(id);
    log.truncate_to_snapshot(id)?;
    complete_pending(ledger);
    (ledger.durable_end, ledger.start_max) = (id.offset, id.offset);
    Ok(())
}

fn batches_until(bytes: &[u8], end: Offset) -> Vec<u8> {
    let count = batches(bytes)
        .iter()
        .filter(|(_, batch_end)| *batch_end <= end)
        .count();
    let mut length = 0;
    for _ in 0..count {
        length += kraft_bridge_protocol::batch::Batch::decode(&bytes[length..])
            .unwrap()
            .1;
    }
    bytes[..length].to_vec()
}

/// Checks the recovered log against the ledger.
fn check(ledger: &Ledger, log: &Log) {
    let current = (ledger.base, ledger.appended.clone());
    let possible: Vec<(Offset, Vec<u8>)> = std::iter::once(current).chain(ledger.pending.clone()).collect();
    let found = (log.start_offset(), bytes(log));
    let matching = possible.iter().any(|(base, appended)| {
        let dropped = batches_until(appended, found.0).len();
        let floor = ledger.durable_end.max(*base);
        found.0 >= *base
            && found.0 <= ledger.start_max.max(*base)
            && appended[dropped..].starts_with(&found.1)
            && log.end().offset >= floor
    });
    let ends = (log.start_offset(), log.end().offset);
    assert!(matching, "found {ends:?}, expected {ledger:?}");
    let state = log.quorum_state().cloned();
    assert!(ledger.voted.contains(&state), "found {state:?}");
    let latest = log.latest_snapshot().map(|latest| latest.id);
    assert!(latest >= ledger.snapshot, "found {latest:?}");
}

/// Checks that a recovered log accepts a vote and a batch and keeps them across a restart.
fn assert_usable(fixture: &LogFixture, mut log: Log) {
    log.write_quorum_state(voted(9, 3)).unwrap();
    append(&mut log, 9, &["goes on"]);
    log.flush().unwrap();
    let (end, all) = (log.end(), bytes(&log));
    let log = fixture.log();
    assert_eq!((log.end(), bytes(&log)), (end, all));
    assert_eq!(log.quorum_state(), Some(&voted(9, 3)));
}

/// Returns the number of disk operations in the workload.
fn steps() -> u64 {
    let disk = MemoryDisk::default();
    let mut ledger = Ledger::default();
    run_workload(&LogFixture::new(&disk), &mut ledger).unwrap();
    let steps = disk.steps();
    check(&ledger, &LogFixture::new(&disk).log());
    steps
}

/// Runs the workload with a fault injected at `step`.
fn run_until_fault(step: u64, fault: DiskFault) -> (MemoryDisk, Ledger) {
    let disk = MemoryDisk::default();
    let mut ledger = Ledger::default();
    disk.fail_at(step, fault);
    let error = run_workload(&LogFixture::new(&disk), &mut ledger);
    assert!(
        matches!(error, Err(LogError::File(_) | LogError::Failed { .. })),
        "step {step}: {error:?}"
    );
    (disk, ledger)
}

#[test]
fn crash_at_any_step_loses_no_durable_data() {
    for step in 0..steps() {
        let (disk, ledger) = run_until_fault(step, DiskFault::Crash);
        for outcome in CrashOutcome::ALL {
            let fixture = LogFixture::new(&disk.after_crash(outcome));
            let log = fixture.open();
            let log = log.unwrap_or_else(|error| panic!("step {step}, {outcome:?}: {error}"));
            check(&ledger, &log);
            assert_usable(&fixture, log);
        }
    }
}

#[test]
fn crash_during_recovery_loses_no_durable_data() {
    for step in 0..steps() {
        let (disk, ledger) = run_until_fault(step, DiskFault::Crash);
        let crashed = disk.after_crash(CrashOutcome::TornWrite);
        for second in 0.. {
            let disk = crashed.after_crash(CrashOutcome::Everything);
            disk.fail_at(second, DiskFault::Crash);
            if LogFixture::new(&disk).open().is_ok() {
                break;
            }
            for outcome in [
                CrashOutcome::Nothing,
                CrashOutcome::Everything,
                CrashOutcome::Names,
            ] {
                check(&ledger, &LogFixture::new(&disk.after_crash(outcome)).log());
            }
        }
    }
}

#[test]
fn full_disk_or_failed_sync_loses_no_durable_data() {
    for step in 0..steps() {
        for fault in [DiskFault::Full, DiskFault::SyncFails] {
            let disk = MemoryDisk::default();
            let mut ledger = Ledger::default();
            disk.fail_at(step, fault);
            if run_workload(&LogFixture::new(&disk), &mut ledger).is_ok() {
                continue;
            }
            for outcome in [CrashOutcome::Nothing, CrashOutcome::Everything] {
                let fixture = LogFixture::new(&disk.after_crash(outcome));
                let log = fixture.log();
                check(&ledger, &log);
                assert_usable(&fixture, log);
            }
        }
    }
}

#[test]
fn recovered_durable_end_survives_power_failure() {
    for step in 0..steps() {
        // Either the process was killed and its writes are still in the page cache, or it exited after a
        // failed sync.
        for fault in [DiskFault::Crash, DiskFault::SyncFails] {
            let disk = MemoryDisk::default();
            let mut ledger = Ledger::default();
            disk.fail_at(step, fault);
            if run_workload(&LogFixture::new(&disk), &mut ledger).is_ok() {
                continue;
            }
            disk.fail_at(u64::MAX, fault);
            let log = LogFixture::new(&disk).log();
            check(&ledger, &log);
            let durable_end = log.durable_end();

            let log = LogFixture::new(&disk.after_crash(CrashOutcome::Nothing)).log();

            check(&ledger, &log);
            assert!(log.end().offset >= durable_end, "step {step}, {fault:?}");
        }
    }
}

#[test]
fn flush_after_process_kill_survives_power_failure() {
    for step in 0..steps() {
        let (disk, _) = run_until_fault(step, DiskFault::Crash);
        disk.fail_at(u64::MAX, DiskFault::Crash);
        let mut log = LogFixture::new(&disk).log();
        // Stay in the same epoch, to avoid incidental syncs.
        let epoch = log.end().epoch.0.max(1);
        append(&mut log, epoch, &["goes on"]);
        log.flush().unwrap();
        let (start, all) = (log.start_offset(), bytes(&log));

        let log = LogFixture::new(&disk.after_crash(CrashOutcome::Nothing)).log();

        assert_eq!((log.start_offset(), bytes(&log)), (start, all), "step {step}");
    }
}

#[test]
fn failed_flush_also_fails_the_segment_roll() {
    let disk = MemoryDisk::default();
    let mut log = LogFixture::new(&disk).log();
    append(&mut log, 1, &["a"]);
    let flush = log.begin_flush();
    disk.fail_at(disk.steps(), DiskFault::SyncFails);
    let flushed = flush.perform();

    let filled = (0..4).map(|_| try_append(&mut log, 1, &["as long as the records that fill a segment"]));
    assert!(
        filled
            .into_iter()
            .any(|appended| matches!(appended, Err(LogError::File(_))))
    );
    assert!(log.finish_flush(flushed).is_err());
    assert_eq!(log.durable_end(), Offset(0));
}

#[test]
fn log_rejects_writes_after_a_failed_write() {
    for fault in [DiskFault::Full, DiskFault::SyncFails] {
        let disk = MemoryDisk::default();
        let mut log = LogFixture::new(&disk).log();
        append(&mut log, 1, &["a"]);
        log.flush().unwrap();
        disk.fail_at(disk.steps(), fault);
        let failed = match fault {
            DiskFault::SyncFails => log.flush().map(|_| ()),
            _ => try_append(&mut log, 1, &["b"]),
        };
        assert!(matches!(failed, Err(LogError::File(_))), "{fault:?}");

        disk.fail_at(u64::MAX, fault);
        for result in [
            try_append(&mut log, 1, &["c"]),
            log.flush().map(|_| ()),
            log.write_quorum_state(voted(2, 1)),
            log.truncate(Offset(0)).map(|_| ()),
            log.receive_snapshot(at(9, 1)).map(|_| ()),
        ] {
            assert!(
                matches!(result, Err(LogError::Failed { .. })),
                "{fault:?}: {result:?}"
            );
        }
        assert_eq!(log.durable_end(), Offset(1));
    }
}

#[test]
fn failed_snapshot_write_leaves_log_usable() {
    let disk = MemoryDisk::default();
    let mut log = LogFixture::new(&disk).log();
    append(&mut log, 1, &["a"]);
    log.advance_high_watermark(Offset(1));
    let mut file = log.create_snapshot(at(1, 1)).unwrap();
    disk.fail_at(disk.steps(), DiskFault::Full);
    let error = write_snapshot(&mut file, 0).unwrap_err().to_string();
    assert!(
        error.contains("00000000000000000001-0000000001-1.checkpoint.part: cannot write"),
        "{error}"
    );

    disk.fail_at(u64::MAX, DiskFault::Full);
    append(&mut log, 1, &["b"]);
    take_snapshot(&mut log, at(1, 1), 0);
}

/// A file system can run out of inodes while it still has space for the log.
#[test]
fn failed_snapshot_creation_leaves_log_usable() {
    let disk = MemoryDisk::default();
    let mut log = LogFixture::new(&disk).log();
    append(&mut log, 1, &["a"]);
    log.advance_high_watermark(Offset(1));
    disk.fail_at(disk.steps(), DiskFault::Full);
    assert!(matches!(log.create_snapshot(at(1, 1)), Err(LogError::File(_))));

    disk.fail_at(u64::MAX, DiskFault::Full);
    append(&mut log, 1, &["b"]);
    take_snapshot(&mut log, at(1, 1), 0);
}

/// Unsynced snapshot data delays the log's own syncs.
#[test]
fn large_snapshot_is_synced_incrementally() {
    let disk = MemoryDisk::default();
    let mut file = LogFixture::new(&disk).log().receive_snapshot(at(1, 1)).unwrap();
    for _ in 0..10 {
        file.write_all(&vec![1; 1 << 20]).unwrap();
        let durable = disk.after_crash(CrashOutcome::Names).open(&file.name).unwrap();
        let unsynced = file.length() - durable.length().unwrap();
        assert!(unsynced < UNSYNCED_BYTES_MAX, "{unsynced}");
    }
}
