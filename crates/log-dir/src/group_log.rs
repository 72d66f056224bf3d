//! Replays a replica of `__consumer_offsets`, and continues an earlier replay.
//!
//! The topic can have gigabytes. An offline migration reads it while the broker runs, and only its tail in the outage.

use std::fs::File;
use std::io::{self, BufReader, Seek, SeekFrom};
use std::os::unix::fs::MetadataExt;

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::Offset;
use serde::{Deserialize, Serialize};

use super::BrokerDirError;
use super::groups::GroupReplay;
use super::records::{self, RecordError};
use super::segments::SegmentFile;

/// The state after a prefix of the log.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct GroupLog {
    pub(super) replay: GroupReplay,
    /// The last batch of that prefix; `None` if it is empty.
    last: Option<BatchId>,
}

/// The identity of a batch. The log cleaner changes the inode, and a truncation the checksum.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct BatchId {
    segment: Offset,
    inode: u64,
    position: u64,
    /// The CRC-32C of all its bytes, which include its offset and its leader epoch.
    checksum: u32,
}

impl GroupLog {
    /// Replays the rest of `files`, or all of them if they no longer contain the prefix.
    ///
    /// # Errors
    ///
    /// [`BrokerDirError`] names the file that cannot be read or decoded.
    pub(super) fn advance(self, files: &[SegmentFile]) -> Result<GroupLog, BrokerDirError> {
        let end = self.last.and_then(|last| {
            let index = files.iter().position(|it| it.base_offset == last.segment)?;
            // The full replay reports an unreadable file.
            Some((index, last.end_in(&files[index]).ok()??))
        });
        let (mut log, (first, mut position)) = end.map(|end| (self, end)).unwrap_or_default();
        for (index, file) in files.iter().enumerate().skip(first) {
            log.replay_segment(file, std::mem::take(&mut position), index + 1 == files.len())?;
        }
        Ok(log)
    }

    fn replay_segment(
        &mut self,
        segment: &SegmentFile,
        mut position: u64,
        is_active: bool,
    ) -> Result<(), BrokerDirError> {
        let (path, mut batch) = (&segment.path, Vec::new());
        let (mut file, inode) = open_at(segment, position).map_err(FileError::at(path, "open"))?;
        loop {
            let is_complete =
                records::read_batch(&mut file, &mut batch).map_err(FileError::at(path, "read"))?;
            let applied = match is_complete {
                true => records::for_each(&batch, &mut |record| self.replay.apply(record)),
                // Kafka truncates a torn tail of the active segment, and preallocates with zeros.
                false if is_active || batch.iter().all(|&byte| byte == 0) => return Ok(()),
                false => Err(RecordError::Incomplete),
            };
            applied.map_err(|error| BrokerDirError::Batch {
                path: path.to_owned(),
                position,
                error,
            })?;
            self.last = Some(BatchId {
                segment: segment.base_offset,
                inode,
                position,
                checksum: crc32c::crc32c(&batch),
            });
            position += batch.len() as u64;
        }
    }
}

impl BatchId {
    /// Returns the position after this batch; `None` if `segment` no longer has it.
    fn end_in(self, segment: &SegmentFile) -> io::Result<Option<u64>> {
        let ((mut file, inode), mut batch) = (open_at(segment, self.position)?, Vec::new());
        let is_same = inode == self.inode
            && records::read_batch(&mut file, &mut batch)?
            && crc32c::crc32c(&batch) == self.checksum;
        Ok(is_same.then(|| self.position + batch.len() as u64))
    }
}

/// Returns a reader at `position`, and the file's inode.
fn open_at(segment: &SegmentFile, position: u64) -> io::Result<(BufReader<File>, u64)> {
    let mut file = File::open(&segment.path)?;
    file.seek(SeekFrom::Start(position))?;
    let inode = file.metadata()?.ino();
    Ok((BufReader::new(file), inode))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// Kafka has committed one transaction in this segment, aborted one, and left one open.
    const SEGMENT: &[u8] = include_bytes!("../../../fixtures/coordinators/consumer-offsets.segment");

    /// Replays each content of one file in turn, and returns the last state.
    fn replay(contents: &[&[u8]]) -> String {
        let dir = tempfile::tempdir().unwrap();
        let files = SegmentFile::list(dir.path(), &[format!("{:020}.log", 0)]);
        let mut log = GroupLog::default();
        for content in contents {
            fs::write(&files[0].path, content).unwrap();
            let stored = serde_json::to_string(&log.advance(&files).unwrap()).unwrap();
            log = serde_json::from_str(&stored).unwrap();
        }
        format!("{:?}", log.replay)
    }

    #[test]
    fn continued_replay_equals_a_full_one_after_appends_and_truncations() {
        for end in (0..SEGMENT.len()).step_by(SEGMENT.len() / 50) {
            let prefix = &SEGMENT[..end];
            assert_eq!(replay(&[prefix, SEGMENT]), replay(&[SEGMENT]), "{end}");
            assert_eq!(replay(&[SEGMENT, prefix]), replay(&[prefix]), "{end}");
        }
    }

    #[test]
    fn prefix_is_not_read_again() {
        let erased = [&[0; 12], &SEGMENT[12..]].concat();
        assert_ne!(replay(&[&erased]), replay(&[SEGMENT]));
        assert_eq!(
            replay(&[&SEGMENT[..SEGMENT.len() - 1], &erased]),
            replay(&[SEGMENT])
        );
    }
}
