//! The replicated state machine: a small key-value store with a digest of its entire history.
//!
//! A payload consists of a 1-byte key, an 8-byte append id and padding. A snapshot contains the latest
//! payload of each key, plus one payload for the digest.
//!
//! With a controller, metadata records replace the padding and are replayed into an image.

use std::collections::BTreeMap;
use std::io::Write;

use kraft_bridge_metadata::image::Replay;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::control::{ControlRecord, Voter};
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch, Timestamp};
use kraft_bridge_raft::log::{Disk, MemoryDisk};
use kraft_bridge_raft::quorum::VoterSet;
use kraft_bridge_raft::storage::file_names::snapshot;
use kraft_bridge_raft::storage::snapshot_writer::{SnapshotMetadata, SnapshotWriter};

use crate::batches::{StoredBatch, StoredRecord};
use crate::digest::Digest;

/// Key of the digest in a snapshot.
const DIGEST_KEY: u8 = u8::MAX;
/// Key of metadata records.
const METADATA_KEY: u8 = u8::MAX - 1;
/// Size in bytes of a payload's key and append id.
const HEADER_LENGTH: usize = 9;

/// The end of an empty log, which is also the id of the bootstrap snapshot.
const EMPTY_LOG_END: OffsetAndEpoch = OffsetAndEpoch {
    epoch: Epoch(0),
    offset: Offset(0),
};

/// The state that results from the records applied so far.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Contents {
    entries: BTreeMap<u8, Vec<u8>>,
    /// Order-independent digest of the entries.
    entries_digest: u64,
    /// Digest of every payload, in order.
    history: u64,
    /// The replayed metadata records.
    metadata: Replay,
}

impl Contents {
    /// Applies one payload.
    pub fn apply(&mut self, offset: Offset, payload: &[u8]) {
        self.history = Digest::compute(&(self.history, payload));
        self.put(offset, payload);
    }

    fn put(&mut self, offset: Offset, payload: &[u8]) {
        if let Some(bytes) = metadata_of(payload) {
            let (record, _) = MetadataRecord::decode(bytes).expect("a controller encoded this record");
            let pushed = self.metadata.push(offset, record);
            return pushed.expect("committed records replay cleanly");
        }
        if let Some(old) = self.entries.insert(payload[0], payload.to_vec()) {
            self.entries_digest ^= Digest::compute(&old);
        }
        self.entries_digest ^= Digest::compute(payload);
    }

    /// Returns the digest of the state.
    pub fn digest(&self) -> u64 {
        Digest::compute(&(self.entries_digest, self.history))
    }
}

/// A node's replayed state and position.
#[derive(Clone, Debug)]
pub struct Replica {
    /// End of the replayed log.
    pub end: OffsetAndEpoch,
    /// Timestamp of the last replayed batch.
    pub timestamp: Timestamp,
    /// The resulting state.
    pub contents: Contents,
}

impl Default for Replica {
    fn default() -> Replica {
        Replica {
            end: EMPTY_LOG_END,
            timestamp: Timestamp(0),
            contents: Contents::default(),
        }
    }
}

impl Replica {
    /// Returns the replayed metadata.
    pub fn metadata(&self) -> &Replay {
        &self.contents.metadata
    }

    /// Replays one committed batch.
    pub fn replay(&mut self, batch: &StoredBatch) {
        for (record, offset) in batch.records.iter().zip(batch.base.0..) {
            if let StoredRecord::Data(payload) = record {
                self.contents.apply(Offset(offset), payload);
            }
        }
        self.timestamp = batch.timestamp;
        self.end = OffsetAndEpoch {
            epoch: batch.epoch,
            offset: batch.end,
        };
    }

    /// Restores the state from a snapshot's batches.
    pub fn from_snapshot(id: OffsetAndEpoch, batches: &[StoredBatch]) -> Replica {
        let mut replica = Replica {
            end: id,
            ..Replica::default()
        };
        for record in batches.iter().flat_map(|batch| &batch.records) {
            match record {
                StoredRecord::Control(ControlRecord::SnapshotHeader(header)) => {
                    replica.timestamp = header.last_contained_log_timestamp;
                }
                StoredRecord::Control(_) => {}
                StoredRecord::Data(payload) if payload[0] == DIGEST_KEY => {
                    let digest = payload[1..].try_into().expect("a digest has eight bytes");
                    replica.contents.history = u64::from_be_bytes(digest);
                }
                StoredRecord::Data(payload) => replica.contents.put(id.offset, payload),
            }
        }
        replica
    }

    /// Writes a snapshot.
    ///
    /// # Errors
    ///
    /// Fails if writing to `out` fails.
    pub fn write(&self, voters: Option<Vec<Voter>>, out: impl Write) -> std::io::Result<()> {
        let header = SnapshotMetadata {
            epoch: self.end.epoch,
            timestamp: self.timestamp,
            last_contained_log_timestamp: self.timestamp,
            voters,
        };
        let mut writer = SnapshotWriter::new(out, header)?;
        for payload in self.contents.entries.values() {
            writer.push(payload)?;
        }
        let image = self.metadata().image();
        let metadata_version = image
            .features
            .metadata_version()
            .unwrap_or(MetadataVersion::INITIAL);
        for record in image.records() {
            let bytes = metadata_version.encode(&record).map_err(std::io::Error::other)?;
            writer.push(&metadata(0, &bytes))?;
        }
        let mut digest = vec![DIGEST_KEY];
        digest.extend(self.contents.history.to_be_bytes());
        writer.push(&digest)?;
        writer.finish()?;
        Ok(())
    }
}

/// Formats a disk for a dynamic quorum by writing a bootstrap snapshot that contains only the voters.
pub fn format(disk: &MemoryDisk, voters: &VoterSet) {
    let ControlRecord::Voters(record) = voters.record() else {
        unreachable!("a voter set always produces a Voters record");
    };
    let header = SnapshotMetadata {
        epoch: Epoch(0),
        timestamp: Timestamp(0),
        last_contained_log_timestamp: Timestamp(0),
        voters: Some(record.voters),
    };
    let writer = SnapshotWriter::new(Vec::new(), header).expect("writing to memory cannot fail");
    let (_, bytes) = writer.finish().expect("writing to memory cannot fail");
    let file = disk.create(&snapshot(EMPTY_LOG_END));
    let written = file.and_then(|file| file.write_at(0, &bytes).and_then(|()| file.sync()));
    written
        .and_then(|()| disk.sync())
        .expect("no disk fault is armed yet");
}

/// Builds a workload payload.
pub fn payload(key: u8, append: u64, padding: usize) -> Vec<u8> {
    let mut payload = vec![key];
    payload.extend(append.to_be_bytes());
    payload.resize(payload.len() + padding, key);
    payload
}

/// Builds a payload that wraps a metadata record.
pub fn metadata(append: u64, record: &[u8]) -> Vec<u8> {
    let mut payload = payload(METADATA_KEY, append, 0);
    payload.extend(record);
    payload
}

/// Returns the metadata record in a payload, if it has one.
pub fn metadata_of(payload: &[u8]) -> Option<&[u8]> {
    (payload[0] == METADATA_KEY).then(|| &payload[HEADER_LENGTH..])
}

/// Returns the append id of a payload.
pub fn append_of(payload: &[u8]) -> u64 {
    u64::from_be_bytes(
        payload[1..HEADER_LENGTH]
            .try_into()
            .expect("every payload has a header"),
    )
}
