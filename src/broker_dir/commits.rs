//! Offset commits in `__consumer_offsets` that carry their own expiry time.
//!
//! Brokers with an inter-broker protocol before 2.1 write version 1 of the commit value, which ends in that time. Batch
//! headers do not show the version, so the records at the start of each segment are read, up to a fixed number of bytes
//! per partition. Compressed batches are skipped; Kafka does not compress this topic by default.
//!
//! Source: KIP-211, `OffsetCommitKey.json` and `OffsetCommitValue.json`.

use std::collections::BTreeMap;
use std::io::{self, Read};

use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::batch::HEADER_LENGTH;
use kraft_bridge_protocol::wire::Reader;
use kraft_bridge_raft::durable::FileError;

use super::segments::{Format, Header, SegmentFile, open};

/// The topic that stores committed offsets.
pub(super) const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// Bytes read per partition, divided among its segments.
const PARTITION_BYTES_MAX: u64 = 16 * 1024 * 1024;
/// Attribute bits that name the compression codec.
const COMPRESSION: u8 = 0x07;

/// A record's key, and its value unless it is a tombstone.
type Record<'a> = (&'a [u8], Option<&'a [u8]>);

/// Returns the earliest expiry time of each group whose latest sampled commit for some partition has one.
///
/// # Errors
///
/// [`FileError`] if a segment exists and cannot be read.
pub(super) fn expiring_groups(files: &[SegmentFile]) -> Result<BTreeMap<String, Timestamp>, FileError> {
    let mut commits: BTreeMap<Vec<u8>, Timestamp> = BTreeMap::new();
    for file in files {
        let bytes = read_start(file, PARTITION_BYTES_MAX / files.len() as u64)
            .map_err(FileError::at(&file.path, "read"))?;
        for (key, value) in records(&bytes) {
            match value.and_then(expiry) {
                Some(time) => commits.insert(key.to_vec(), time),
                None => commits.remove(key),
            };
        }
    }
    let mut groups = BTreeMap::new();
    for (key, time) in commits {
        if let Some(group) = group(&key) {
            let earliest = groups.entry(group).or_insert(time);
            *earliest = time.min(*earliest);
        }
    }
    Ok(groups)
}

fn read_start(segment: &SegmentFile, limit: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if let Some(file) = open(&segment.path)? {
        file.take(limit).read_to_end(&mut bytes)?;
    }
    Ok(bytes)
}

/// Returns the records of the complete, uncompressed batches at the start of `bytes`.
fn records(bytes: &[u8]) -> Vec<Record<'_>> {
    let mut reader = Reader::new(bytes);
    let mut records = Vec::new();
    while let Some(header) = Header::decode(&bytes[reader.position()..])
        && let Ok(batch) = reader.take(header.size)
    {
        // `Header::decode` has checked that the batch is at least as long as its header.
        match header.format {
            Format::V0 if batch[17] & COMPRESSION == 0 => records.extend(old_record(&batch[18..])),
            Format::V1 if batch[17] & COMPRESSION == 0 => records.extend(old_record(&batch[26..])),
            Format::V2 if batch[22] & COMPRESSION == 0 => {
                let mut reader = Reader::new(&batch[HEADER_LENGTH..]);
                records.extend(std::iter::from_fn(|| v2_record(&mut reader)));
            }
            _ => {}
        }
    }
    records
}

fn old_record(bytes: &[u8]) -> Option<Record<'_>> {
    let reader = &mut Reader::new(bytes);
    let mut field = || {
        let length = i32::from_be_bytes(array(reader)?);
        take(reader, length)
    };
    Some((field()?, field()))
}

fn v2_record<'a>(batch: &mut Reader<'a>) -> Option<Record<'a>> {
    let reader = &mut Reader::new(varint_bytes(batch)?);
    let _attributes = reader.take(1).ok()?;
    let _timestamp_delta = reader.varlong().ok()?;
    let _offset_delta = reader.varint().ok()?;
    Some((varint_bytes(reader)?, varint_bytes(reader)))
}

/// Returns the group in the key of an offset commit; `None` for the key of another record type.
fn group(key: &[u8]) -> Option<String> {
    let reader = &mut Reader::new(key);
    let version = i16::from_be_bytes(array(reader)?);
    let group = string(reader).filter(|_| matches!(version, 0 | 1))?;
    Some(String::from_utf8_lossy(group).into_owned())
}

/// Returns the expiry time in the value of an offset commit, if it has one.
fn expiry(value: &[u8]) -> Option<Timestamp> {
    let reader = &mut Reader::new(value);
    let version = i16::from_be_bytes(array(reader)?);
    let _offset = array::<8>(reader)?;
    let _metadata = string(reader)?;
    let _commit_time = array::<8>(reader)?;
    let time = i64::from_be_bytes(array(reader)?);
    (version == 1 && time >= 0).then_some(Timestamp(time))
}

fn string<'a>(reader: &mut Reader<'a>) -> Option<&'a [u8]> {
    let length = i16::from_be_bytes(array(reader)?);
    take(reader, length.into())
}

fn varint_bytes<'a>(reader: &mut Reader<'a>) -> Option<&'a [u8]> {
    let length = reader.varint().ok()?;
    take(reader, length)
}

/// Takes `length` bytes; `None` for a negative length, which means null.
fn take<'a>(reader: &mut Reader<'a>, length: i32) -> Option<&'a [u8]> {
    reader.take(u64::try_from(length).ok()?).ok()
}

fn array<const N: usize>(reader: &mut Reader<'_>) -> Option<[u8; N]> {
    reader.take(N as u64).ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::broker_dir::testing::batch_with;

    fn commit(magic: u8, group: u8, version: u8, expiry: i64) -> Vec<u8> {
        let key = [0, 1, 0, 1, group, 0, 1, b't', 0, 0, 0, 0];
        let value = [&[0, version][..], &[0; 18], &expiry.to_be_bytes()].concat();
        batch_with(magic, 0, &key, &value)
    }

    #[test]
    fn only_the_latest_commit_of_version_1_expires() {
        let log = [
            commit(0, b'a', 1, 10),
            commit(1, b'b', 1, 20),
            commit(2, b'c', 1, 30),
            commit(2, b'd', 1, 40),
            commit(2, b'd', 3, 40),
            commit(2, b'e', 1, -1),
        ];
        let dir = tempfile::tempdir().unwrap();
        let name = format!("{:020}.log", 0);
        std::fs::write(dir.path().join(&name), log.concat()).unwrap();

        let groups = expiring_groups(&SegmentFile::list(dir.path(), &[name])).unwrap();

        let expected = [("a", 10), ("b", 20), ("c", 30)];
        assert_eq!(
            groups,
            BTreeMap::from(expected.map(|(group, time)| (group.to_owned(), Timestamp(time))))
        );
    }

    proptest! {
        #[test]
        fn damaged_batch_is_read_without_a_panic(magic in 0..3u8, at in 0..50usize, byte in any::<u8>()) {
            let mut bytes = commit(magic, b'a', 1, 10);
            bytes[at] = byte;
            for (key, value) in records(&bytes) {
                let _decoded = (group(key), value.and_then(expiry));
            }
        }
    }
}
