//! Reads the written snapshot back from disk and compares its record counts and digest with those written.

use std::path::{Path, PathBuf};

use kraft_bridge_metadata::image::{Replay, ReplayError};
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_migration::znode::SpawnError;
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::wire::WireError;
use kraft_bridge_raft::storage::batch_reader::{BatchFile, Entry, ReadError};

use super::{RecordTally, pipeline};

/// Instructions for discarding what `migrate` wrote. The directory of a combined node also contains the
/// broker's replicas.
pub(super) const REMOVE_OUTPUT: &str = "empty the directory (on a node that is also a broker, remove only \
                                        __cluster_metadata-0 and bootstrap.checkpoint)";

/// The snapshot on disk differs from what was written.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReadBackError {
    /// The snapshot cannot be read.
    #[error("cannot read back the snapshot that was just written: {0}; {REMOVE_OUTPUT}, and check the disk")]
    Read(#[from] ReadError),
    /// The snapshot was not read.
    #[error("{0}, then {REMOVE_OUTPUT}")]
    Spawn(#[from] SpawnError),
    /// A record cannot be decoded.
    #[error("{}, offset {offset}: cannot decode a record that was just written: {error}", path.display())]
    Record {
        /// The snapshot file.
        path: PathBuf,
        /// Offset of the record.
        offset: Offset,
        /// The cause.
        error: WireError,
    },
    /// A record is inconsistent with the preceding ones.
    #[error("{}, offset {offset}: cannot replay a record that was just written: {error}", path.display())]
    Replay {
        /// The snapshot file.
        path: PathBuf,
        /// Offset of the record.
        offset: Offset,
        /// The cause.
        error: ReplayError,
    },
    /// The records differ from those that were written.
    #[error(
        "{}: read back {found} records with digest {found_digest}, but wrote {expected} with digest \
         {expected_digest}; {REMOVE_OUTPUT}, and check the disk",
        path.display()
    )]
    Different {
        /// The snapshot file.
        path: PathBuf,
        /// Number of records read back.
        found: u64,
        /// Digest of the records read back.
        found_digest: String,
        /// Number of records written.
        expected: u64,
        /// Digest of the records written.
        expected_digest: String,
    },
}

/// Replays the snapshot and checks that it contains exactly the `expected` records.
///
/// # Errors
///
/// [`ReadBackError`] if the snapshot is unreadable or differs.
pub(crate) fn read_back(snapshot: &Path, expected: &RecordTally) -> Result<Replay, ReadBackError> {
    let (found, replay) = pipeline(|emit| decode(snapshot, emit), |records| replay(snapshot, records))?;
    let (replay, found) = (replay?, found?);
    if found.kinds == expected.kinds && found.digest() == expected.digest() {
        return Ok(replay);
    }
    Err(ReadBackError::Different {
        path: snapshot.to_owned(),
        found: found.records(),
        found_digest: found.digest(),
        expected: expected.records(),
        expected_digest: expected.digest(),
    })
}

/// Emits the records of a snapshot, and returns their tally.
fn decode(
    snapshot: &Path,
    emit: &mut dyn FnMut((Offset, MetadataRecord)),
) -> Result<RecordTally, ReadBackError> {
    let mut found = RecordTally::default();
    BatchFile::open(snapshot)?.for_each_in_snapshot(|location, entry| {
        let Entry::Data(bytes) = entry else { return Ok(()) };
        let offset = location.offset;
        let (record, _) = MetadataRecord::decode(bytes).map_err(|error| ReadBackError::Record {
            path: snapshot.to_owned(),
            offset,
            error,
        })?;
        found.count(record.name(), bytes);
        emit((offset, record));
        Ok::<_, ReadBackError>(())
    })?;
    Ok(found)
}

fn replay(
    snapshot: &Path,
    records: &mut dyn Iterator<Item = (Offset, MetadataRecord)>,
) -> Result<Replay, ReadBackError> {
    let mut replay = Replay::compact();
    for (offset, record) in records {
        replay
            .push(offset, record)
            .map_err(|error| ReadBackError::Replay {
                path: snapshot.to_owned(),
                offset,
                error,
            })?;
    }
    Ok(replay)
}
