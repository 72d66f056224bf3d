//! Reads the written snapshot back from disk and compares its record counts and digest with those written.

use std::path::Path;

use anyhow::{anyhow, bail, ensure};
use kraft_bridge_metadata::image::Replay;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_protocol::Offset;
use kraft_bridge_raft::storage::batch_reader::{BatchFile, Entry, ReadError};

use super::{RecordTally, pipeline};

/// Instructions for discarding what `migrate` wrote. The directory of a combined node also contains the
/// broker's replicas.
pub(super) const REMOVE_OUTPUT: &str = "empty the directory (on a node that is also a broker, remove only \
                                        __cluster_metadata-0 and bootstrap.checkpoint)";

/// Replays the snapshot and checks that it contains exactly the `expected` records.
///
/// # Errors
///
/// Fails if the snapshot is unreadable or differs.
pub(crate) fn read_back(snapshot: &Path, expected: &RecordTally) -> anyhow::Result<Replay> {
    let (found, replay) = pipeline(|emit| decode(snapshot, emit), |records| replay(snapshot, records))
        .map_err(|error| anyhow!("{error}, then {REMOVE_OUTPUT}"))?;
    let replay = replay?;
    let found = match found {
        Err(error) if error.is::<ReadError>() => bail!(
            "cannot read back the snapshot that was just written: {error}; {REMOVE_OUTPUT}, and check the disk"
        ),
        found => found?,
    };
    ensure!(
        found.kinds == expected.kinds && found.digest() == expected.digest(),
        "{}: read back {} records with digest {}, but wrote {} with digest {}; {REMOVE_OUTPUT}, and check the disk",
        snapshot.display(),
        found.records(),
        found.digest(),
        expected.records(),
        expected.digest()
    );
    Ok(replay)
}

/// Emits the records of a snapshot, and returns their tally.
fn decode(snapshot: &Path, emit: &mut dyn FnMut((Offset, MetadataRecord))) -> anyhow::Result<RecordTally> {
    let (path, mut found) = (snapshot.display(), RecordTally::default());
    BatchFile::open(snapshot)?.for_each_in_snapshot(|location, entry| {
        let Entry::Data(bytes) = entry else { return Ok(()) };
        let offset = location.offset;
        let (record, _) = MetadataRecord::decode(bytes).map_err(|error| {
            anyhow!("{path}, offset {offset}: cannot decode a record that was just written: {error}")
        })?;
        found.count(record.name(), bytes);
        emit((offset, record));
        anyhow::Ok(())
    })?;
    Ok(found)
}

fn replay(
    snapshot: &Path,
    records: &mut dyn Iterator<Item = (Offset, MetadataRecord)>,
) -> anyhow::Result<Replay> {
    let (path, mut replay) = (snapshot.display(), Replay::compact());
    for (offset, record) in records {
        replay.push(offset, record).map_err(|error| {
            anyhow!("{path}, offset {offset}: cannot replay a record that was just written: {error}")
        })?;
    }
    Ok(replay)
}
