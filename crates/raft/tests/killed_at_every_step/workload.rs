//! A deterministic sequence of log operations: each action always writes the same bytes.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::sync::Arc;

use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch, Timestamp};
use kraft_bridge_raft::log::{Disk, Log, LogConfig};
use kraft_bridge_raft::storage::file_names;
use kraft_bridge_raft::storage::quorum_state::{QuorumState, QuorumStateFormat};
use kraft_bridge_raft::storage::snapshot_writer::{SnapshotMetadata, SnapshotWriter};

/// A configuration with three batches per segment.
const CONFIG: LogConfig = LogConfig {
    segment_bytes: 320,
    segment_ms: 1_000_000,
    retention_bytes: 1_000_000,
    retention_ms: 1_000_000,
};

/// One action of the workload.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Action {
    /// Persists a vote: epoch and candidate.
    Vote(i32, i32),
    /// Appends single-record batches with one write each: epoch and count.
    Lead(i32, usize),
    /// Appends fetched batches in one call: epoch and count.
    Follow(i32, usize),
    Flush,
    Truncate(i64),
    Commit(i64),
    /// Writes a local snapshot that is large enough to need several writes.
    Snapshot(i64, i32),
    Clean,
    /// Installs a snapshot fetched from a leader.
    InstallSnapshot(i64, i32),
    /// Simulates a crash during an append and a snapshot, and reopens the log.
    Restart,
    Close,
}

use Action::{Clean, Close, Commit, Flush, Follow, InstallSnapshot, Lead, Restart, Snapshot, Truncate, Vote};

/// Every kind of log change, mostly across segment boundaries.
pub(crate) const ACTIONS: [Action; 25] = [
    Vote(1, 1),
    Lead(1, 4),
    Flush,
    Follow(1, 7),
    Flush,
    Vote(3, 2),
    Follow(3, 4),
    Truncate(8),
    Lead(3, 2),
    Flush,
    Restart,
    Commit(10),
    Snapshot(5, 1),
    Snapshot(10, 3),
    Follow(3, 2),
    Clean,
    Flush,
    Vote(4, 3),
    InstallSnapshot(30, 4),
    Follow(4, 5),
    Flush,
    Commit(35),
    Snapshot(34, 4),
    Lead(4, 1),
    Close,
];

/// A log on which actions run.
pub(crate) struct Workload {
    disk: Arc<dyn Disk>,
    log: Option<Log>,
}

impl Workload {
    pub(crate) fn new(disk: Arc<dyn Disk>) -> Workload {
        let log = Some(open(&disk));
        Workload { disk, log }
    }

    pub(crate) fn apply(&mut self, action: Action) {
        let Some(log) = &mut self.log else {
            panic!("no action may follow Close");
        };
        match action {
            Vote(epoch, candidate) => log.write_quorum_state(voted(epoch, candidate)).unwrap(),
            Lead(epoch, count) => {
                for _ in 0..count {
                    let offset = log.end().offset;
                    log.append(&mut batch(offset), Epoch(epoch), Timestamp(0), false)
                        .unwrap();
                }
            }
            Follow(epoch, count) => {
                let fetched = fetched_batches(log.end().offset, epoch, count);
                log.append_fetched(&fetched).unwrap();
            }
            Flush => drop(log.flush().unwrap()),
            Truncate(end) => drop(log.truncate(Offset(end)).unwrap()),
            Commit(end) => log.advance_high_watermark(Offset(end)),
            Snapshot(offset, epoch) => {
                let mut file = log.create_snapshot(at(offset, epoch)).unwrap();
                write_snapshot(&mut file, epoch);
                log.freeze_snapshot(&file).unwrap();
            }
            Clean => assert!(log.clean(Timestamp(1_000_001)).unwrap()),
            InstallSnapshot(offset, epoch) => {
                let mut file = log.receive_snapshot(at(offset, epoch)).unwrap();
                write_snapshot(&mut file, epoch);
                log.freeze_snapshot(&file).unwrap();
                log.truncate_to_snapshot(at(offset, epoch)).unwrap();
            }
            Restart => {
                simulate_crash(self.disk.path(), log.end().offset);
                self.log = Some(open(&self.disk));
            }
            Close => self.log.take().unwrap().close().unwrap(),
        }
    }
}

pub(crate) fn open(disk: &Arc<dyn Disk>) -> Log {
    Log::open(Arc::clone(disk), CONFIG).unwrap()
}

pub(crate) fn at(offset: i64, epoch: i32) -> OffsetAndEpoch {
    OffsetAndEpoch {
        epoch: Epoch(epoch),
        offset: Offset(offset),
    }
}

pub(crate) fn voted(epoch: i32, candidate: i32) -> QuorumState {
    QuorumState {
        leader_epoch: Epoch(epoch),
        leader: None,
        voted: Some(NodeId(candidate)),
        format: QuorumStateFormat::StaticVoters(vec![NodeId(1), NodeId(2), NodeId(3)]),
    }
}

/// Builds the batch for this offset, of about 100 bytes.
fn batch(offset: Offset) -> BatchBuilder {
    let mut batch = BatchBuilder::default();
    batch.push(None, format!("{:032}", offset.0).as_bytes());
    batch
}

/// Builds `count` batches from this offset, as a leader of `epoch` would send them.
fn fetched_batches(from: Offset, epoch: i32, count: usize) -> Vec<u8> {
    let offsets = (from.0..).take(count);
    let batches = offsets.map(|offset| {
        batch(Offset(offset)).finish(kraft_bridge_protocol::batch::BatchHeader {
            base_offset: Offset(offset),
            epoch: Epoch(epoch),
            timestamp: Timestamp(0),
            control: false,
        })
    });
    batches.flatten().collect()
}

/// Writes a snapshot with a header, two data batches and a footer.
fn write_snapshot(out: impl Write, epoch: i32) {
    let header = SnapshotMetadata {
        epoch: Epoch(epoch),
        timestamp: Timestamp(0),
        last_contained_log_timestamp: Timestamp(0),
        voters: None,
    };
    let mut writer = SnapshotWriter::new(out, header).unwrap();
    for number in 0..1100 {
        writer.push(format!("state {number}").as_bytes()).unwrap();
    }
    writer.finish().unwrap();
}

/// Simulates a killed process: leaves a partial batch at the log end and a partial snapshot.
fn simulate_crash(directory: &Path, end: Offset) {
    let mut segments: Vec<String> = fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .filter(|name| file_names::parse_segment(name).is_some())
        .collect();
    segments.sort();
    let last = directory.join(segments.last().unwrap());
    let mut bytes = fs::read(&last).unwrap();
    bytes.extend(&fetched_batches(end, 3, 1)[..70]);
    fs::write(&last, bytes).unwrap();
    fs::write(directory.join(file_names::partial_snapshot(at(9, 3), 1)), "part").unwrap();
}
