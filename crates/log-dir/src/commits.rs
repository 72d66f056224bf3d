//! Offset commits in `__consumer_offsets` that carry their own expiry time.
//!
//! Batch headers do not show the version of a commit, so the records at the start of each segment are read,
//! up to a fixed number of bytes per partition.

use std::collections::BTreeMap;
use std::io::{self, BufReader, Read};

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::Timestamp;

use super::groups::GroupReplay;
use super::records::{self, Record};
use super::segments::{SegmentFile, open};

/// Bytes read per partition, divided among its segments.
const PARTITION_BYTES_MAX: u64 = 16 * 1024 * 1024;
/// The only version of OffsetCommitValue with an expiry time.
const EXPIRING_VERSION: i16 = 1;

/// Returns the earliest expiry time of each group whose latest sampled commit for some partition has one.
///
/// # Errors
///
/// [`FileError`] if a segment exists and cannot be read.
pub(super) fn expiring_groups(files: &[SegmentFile]) -> Result<BTreeMap<String, Timestamp>, FileError> {
    let mut replay = None;
    for file in files {
        sample(file, PARTITION_BYTES_MAX / files.len() as u64, &mut replay)
            .map_err(FileError::at(&file.path, "read"))?;
    }
    Ok(replay.unwrap_or_default().expiring_groups())
}

/// Replays the complete batches in the first `limit` bytes of a segment. The replay begins at the first commit that
/// can expire, which most clusters do not have.
fn sample(segment: &SegmentFile, limit: u64, replay: &mut Option<GroupReplay>) -> io::Result<()> {
    let Some(file) = open(&segment.path)? else {
        return Ok(());
    };
    let (mut file, mut batch) = (BufReader::new(file.take(limit)), Vec::new());
    let mut apply = |record: Record<'_>| {
        if replay.is_none()
            && !record
                .value
                .is_some_and(|it| it.starts_with(&EXPIRING_VERSION.to_be_bytes()))
        {
            return Ok(());
        }
        replay.get_or_insert_default().apply(record)
    };
    while records::read_batch(&mut file, &mut batch)? {
        if let Err(error) = records::for_each(&batch, &mut apply) {
            let segment = segment.path.display();
            tracing::warn!(%segment, %error, "Skipped the rest of a segment in the check for expiring offsets");
            break;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::testing::batch_with;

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
            let mut replay = GroupReplay::default();
            let _decoded = records::for_each(&bytes, &mut |record| replay.apply(record));
        }
    }
}
