//! Fixtures and helpers for the log tests.

use std::io::Write;
use std::sync::Arc;

use kraft_bridge_protocol::batch::{Batch, BatchBuilder};
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch, Timestamp};

use crate::log::{Directory, Disk, Log, LogConfig, LogError, MemoryDisk, PartialSnapshot, io};
use crate::storage::quorum_state::{QuorumState, QuorumStateFormat};
use crate::storage::snapshot_writer::{SnapshotMetadata, SnapshotWriter};

/// A disk on which to open a log.
pub(super) struct LogFixture {
    pub(super) disk: Arc<dyn Disk>,
    _dir: Option<tempfile::TempDir>,
}

/// Returns fixtures for an empty real directory and an empty in-memory disk.
pub(super) fn both_disks() -> [LogFixture; 2] {
    let dir = tempfile::tempdir().unwrap();
    let real = Directory::open(&dir.path().join("__cluster_metadata-0")).unwrap();
    let real = LogFixture {
        disk: Arc::new(real),
        _dir: Some(dir),
    };
    [real, LogFixture::new(&MemoryDisk::default())]
}

impl LogFixture {
    pub(super) fn new(disk: &MemoryDisk) -> LogFixture {
        LogFixture {
            disk: Arc::new(disk.clone()),
            _dir: None,
        }
    }

    pub(super) fn log(&self) -> Log {
        self.open().unwrap()
    }

    /// Opens the log with segments that fit three of the batches that `fill` appends.
    pub(super) fn open(&self) -> Result<Log, LogError> {
        Log::open(Arc::clone(&self.disk), SMALL)
    }

    /// Returns the error message with which opening the log fails.
    pub(super) fn open_error(&self) -> String {
        self.open().unwrap_err().to_string()
    }

    pub(super) fn file(&self, name: &str) -> Vec<u8> {
        io::read(&*self.disk, name)
            .unwrap()
            .unwrap_or_else(|| panic!("no file {name}"))
    }

    pub(super) fn write_file(&self, name: &str, content: &[u8]) {
        let file = self.disk.create(name).unwrap();
        file.write_at(0, content).unwrap();
    }

    pub(super) fn files(&self) -> Vec<String> {
        self.disk.list().unwrap()
    }

    /// Returns the file names that end with `suffix`.
    pub(super) fn files_ending_with(&self, suffix: &str) -> Vec<String> {
        self.files()
            .into_iter()
            .filter(|name| name.ends_with(suffix))
            .collect()
    }
}

pub(super) const SMALL: LogConfig = LogConfig {
    segment_bytes: 320,
    segment_ms: 1_000_000,
    retention_bytes: 1_000_000,
    retention_ms: 1_000_000,
};

pub(super) fn batch(values: &[&str]) -> BatchBuilder {
    let mut batch = BatchBuilder::default();
    values.iter().for_each(|value| batch.push(None, value.as_bytes()));
    batch
}

/// Appends one batch of these values as the leader of `epoch`, with timestamp 0.
pub(super) fn try_append(log: &mut Log, epoch: i32, values: &[&str]) -> Result<(), LogError> {
    log.append(&mut batch(values), Epoch(epoch), Timestamp(0), false)
}

pub(super) fn append(log: &mut Log, epoch: i32, values: &[&str]) {
    try_append(log, epoch, values).unwrap();
}

/// Appends `count` batches of about 100 bytes with one record each, and flushes.
pub(super) fn fill(log: &mut Log, epoch: i32, count: usize) {
    for number in 0..count {
        append(log, epoch, &[&format!("{number:032}")]);
    }
    log.flush().unwrap();
}

/// Reads the entire log.
pub(super) fn bytes(log: &Log) -> Vec<u8> {
    let (mut bytes, mut offset, end) = (Vec::new(), log.start_offset(), log.end().offset);
    while offset < end {
        let read = log.read(offset, end, 100_000).unwrap();
        offset = batches(&read).last().unwrap().1;
        bytes.extend(read);
    }
    bytes
}

/// Returns the base and end offset of each batch.
pub(super) fn batches(mut bytes: &[u8]) -> Vec<(Offset, Offset)> {
    let mut batches = Vec::new();
    while !bytes.is_empty() {
        let (batch, length) = Batch::decode(bytes).unwrap();
        batches.push((batch.header.base_offset, batch.end_offset()));
        bytes = &bytes[length..];
    }
    batches
}

pub(super) fn at(offset: i64, epoch: i32) -> OffsetAndEpoch {
    OffsetAndEpoch {
        epoch: Epoch(epoch),
        offset: Offset(offset),
    }
}

/// Writes a snapshot with one record.
pub(super) fn write_snapshot(file: &mut PartialSnapshot, last_contained: i64) -> Result<(), std::io::Error> {
    let header = SnapshotMetadata {
        epoch: file.id.epoch,
        timestamp: Timestamp(last_contained),
        last_contained_log_timestamp: Timestamp(last_contained),
        voters: None,
    };
    let mut writer = SnapshotWriter::new(&mut *file, header)?;
    writer.push(b"state")?;
    writer.finish()?;
    file.flush()
}

/// Creates and freezes a local snapshot.
pub(super) fn take_snapshot(log: &mut Log, id: OffsetAndEpoch, last_contained: i64) {
    let mut file = log.create_snapshot(id).unwrap();
    write_snapshot(&mut file, last_contained).unwrap();
    log.freeze_snapshot(&file).unwrap();
}

/// Creates and freezes a snapshot as if it had been fetched.
pub(super) fn receive_snapshot(log: &mut Log, id: OffsetAndEpoch) {
    let mut file = log.receive_snapshot(id).unwrap();
    write_snapshot(&mut file, 0).unwrap();
    log.freeze_snapshot(&file).unwrap();
}

pub(super) fn voted(epoch: i32, voted: i32) -> QuorumState {
    QuorumState {
        leader_epoch: Epoch(epoch),
        leader: None,
        voted: Some(NodeId(voted)),
        format: QuorumStateFormat::StaticVoters(vec![NodeId(1), NodeId(2), NodeId(3)]),
    }
}
