//! The open transactions of a stopped replica: those of its newest producer snapshot, and of the batches after it.
//!
//! ```text
//!  OFFSET.snapshot   version 1 (int16), CRC-32C of the rest (uint32), count (int32), entries
//!  entry             producer id (int64), 30 bytes, first offset of the open transaction or −1 (int64)
//! ```
//!
//! Source: KIP-98; `ProducerSnapshot.json`, Kafka 4.4.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::batch::{Format, Header};
use kraft_bridge_protocol::{Offset, ProducerId};

use super::scan::{file_names, read};
use super::segments::{SegmentFile, Segments, walk};

const SNAPSHOT_VERSION: [u8; 2] = [0, 1];
const ENTRY_BYTES: usize = 46;

/// The first offset of each producer's open transaction.
type OpenTransactions = BTreeMap<ProducerId, Offset>;

/// Returns the open transactions of the replica in `directory`.
///
/// # Errors
///
/// [`FileError`] if a snapshot or a segment cannot be read.
pub(super) fn open_transactions(directory: &Path) -> Result<OpenTransactions, FileError> {
    let names = file_names(directory)?;
    let segments = Segments::scan(SegmentFile::list(directory, &names))?;
    let files = &segments.files;
    let (Some(log_end), Some(Format::V2)) = (segments.end_offset, segments.last_format) else {
        return Ok(OpenTransactions::new());
    };
    let (start, mut open) = newest_snapshot(directory, &names, log_end)?.unwrap_or_default();
    let ends = files.iter().skip(1).map(|next| next.base_offset).chain([log_end]);
    for (segment, _) in files.iter().zip(ends).filter(|(_, end)| *end > start) {
        let replay = |header: Header| match header.transaction.filter(|_| header.offset >= start) {
            Some(producer) if header.is_control => {
                open.remove(&producer);
            }
            Some(producer) => {
                open.entry(producer).or_insert(header.offset);
            }
            None => {}
        };
        let walked = File::open(&segment.path).and_then(|file| walk(&file, 0, u64::MAX, replay));
        walked.map_err(FileError::at(&segment.path, "read"))?;
    }
    Ok(open)
}

/// Returns the offset and content of the snapshot that a broker would load: the newest valid one within the log.
fn newest_snapshot(
    directory: &Path,
    names: &[String],
    log_end: Offset,
) -> Result<Option<(Offset, OpenTransactions)>, FileError> {
    for name in names.iter().rev() {
        if let Some(Ok(offset)) = name.strip_suffix(".snapshot").map(str::parse::<Offset>)
            && offset <= log_end
            && let Some(open) = read(&directory.join(name))?.as_deref().and_then(decode)
        {
            return Ok(Some((offset, open)));
        }
    }
    Ok(None)
}

/// Decodes a snapshot; `None` if it is corrupt.
fn decode(snapshot: &[u8]) -> Option<OpenTransactions> {
    let (checksum, body) = snapshot.strip_prefix(&SNAPSHOT_VERSION)?.split_first_chunk()?;
    let open = body.get(4..)?.chunks(ENTRY_BYTES).filter_map(|entry| {
        let [producer, start] = [*entry.first_chunk()?, *entry.last_chunk()?].map(i64::from_be_bytes);
        (start >= 0).then_some((ProducerId(producer), Offset(start)))
    });
    (crc32c::crc32c(body) == u32::from_be_bytes(*checksum)).then(|| open.collect())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn batches_after_the_newest_valid_snapshot_are_replayed() {
        let dir = tempfile::tempdir().unwrap();
        // Kafka has committed one transaction in this segment, aborted one, and left one open.
        let segment = include_bytes!("../../../fixtures/coordinators/consumer-offsets.segment");
        fs::write(dir.path().join(format!("{:020}.log", 0)), segment).unwrap();
        let mut expected = open_transactions(dir.path()).unwrap();
        assert_eq!(expected.len(), 1);

        for (offset, producer, damage) in [(1, 9001_i64, 0), (2, 9002, 1), (i64::MAX, 9003, 0)] {
            let body = [&[0, 0, 0, 1][..], &producer.to_be_bytes(), &[0; 38]].concat();
            let checksum = (crc32c::crc32c(&body) ^ damage).to_be_bytes();
            let snapshot = [&SNAPSHOT_VERSION[..], &checksum, &body].concat();
            fs::write(dir.path().join(format!("{offset:020}.snapshot")), snapshot).unwrap();
        }
        expected.insert(ProducerId(9001), Offset(0));
        assert_eq!(open_transactions(dir.path()).unwrap(), expected);
    }
}
