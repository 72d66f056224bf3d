//! `durable-end`: the last synced offset and the last known high watermark. Recovery uses the first to
//! distinguish corruption from a torn write, and the second to protect committed records from truncation
//! after a restart.
//!
//! ```text
//! offset       20 characters    end offset of the synced records
//! epoch        11 characters    current epoch, or -1 if the log had no record of it yet
//! the same line again
//! a second slot in the same format
//! two more slots whose offset is the high watermark
//! ```
//!
//! Flushes write the two slots alternately, so a power failure that tears one leaves the other. If both are
//! valid, the higher offset wins. A slot whose lines differ is ignored.
//!
//! The slots are not synced, so that a flush needs only one sync. They survive a process crash but may be
//! stale after a power failure. They never overstate, because both are lowered and synced before a
//! truncation. The high watermark slots need no lowering, because the log is never truncated below them.
//!
//! Apache Kafka ignores this file and may append or truncate. See [`OffsetMark::valid_offset`] for what
//! remains valid then.

use std::io::ErrorKind;
use std::sync::Arc;

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::{Epoch, Offset};

use super::io::{self, Disk, DiskFile};

/// Name of the file. Apache Kafka ignores it.
pub(super) const FILE_NAME: &str = "durable-end";

/// Size of a slot in bytes.
const SLOT_BYTES: usize = 66;

/// The content of the file.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct OffsetMarks {
    /// The durable end offset, or `None` if neither slot is valid.
    pub(super) durable: Option<OffsetMark>,
    /// The high watermark, or `None` if neither slot is valid.
    pub(super) committed: Option<OffsetMark>,
}

impl OffsetMarks {
    /// Reads the file. A missing file yields no marks.
    pub(super) fn read(disk: &dyn Disk) -> Result<OffsetMarks, FileError> {
        let content = io::read(disk, FILE_NAME)?.unwrap_or_default();
        let (durable, committed) = content.split_at(content.len().min(2 * SLOT_BYTES));
        Ok(OffsetMarks {
            durable: highest(durable),
            committed: highest(committed),
        })
    }
}

/// The offset and epoch stored in a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct OffsetMark {
    end: Offset,
    epoch: Option<Epoch>,
}

impl OffsetMark {
    /// Returns the offset if it is still valid. After a clean shutdown Apache Kafka may have truncated the
    /// log, unless the node is still in an epoch of which it had records.
    pub(super) fn valid_offset(self, is_closed: bool, epoch: Option<Epoch>) -> Option<Offset> {
        (!is_closed || self.epoch == epoch).then_some(self.end)
    }

    /// Returns the offset from which no record was acknowledged, or `None` if Apache Kafka may have appended
    /// since.
    pub(super) fn unacknowledged_from(self, is_closed: bool) -> Option<Offset> {
        (!is_closed).then_some(self.end)
    }
}

/// The open `durable-end` file.
#[derive(Debug)]
pub(super) struct DurableEndFile {
    file: Arc<dyn DiskFile>,
    /// Byte position of the next slot to write.
    position: usize,
}

impl DurableEndFile {
    /// Opens the file, or creates an empty one.
    pub(super) fn open(disk: &dyn Disk) -> Result<DurableEndFile, FileError> {
        let file = match disk.open(FILE_NAME) {
            Err(error) if error.source.kind() == ErrorKind::NotFound => disk.create(FILE_NAME)?,
            opened => opened?,
        };
        Ok(DurableEndFile { file, position: 0 })
    }

    /// Writes the current durable end offset and high watermark without syncing.
    pub(super) fn record(
        &mut self,
        end: Offset,
        high_watermark: Offset,
        epoch: Option<Epoch>,
    ) -> Result<(), FileError> {
        let position = self.position as u64;
        self.file.write_at(position, encode(end, epoch).as_bytes())?;
        let committed_start = 2 * SLOT_BYTES as u64;
        self.file.write_at(
            committed_start + position,
            encode(high_watermark, epoch).as_bytes(),
        )?;
        self.position = SLOT_BYTES - self.position;
        Ok(())
    }

    /// Overwrites and syncs both durable end slots, so that a stale, higher offset cannot reappear.
    pub(super) fn replace(&self, end: Offset, epoch: Option<Epoch>) -> Result<(), FileError> {
        let slot = encode(end, epoch);
        self.file.write_at(0, slot.repeat(2).as_bytes())?;
        self.file.sync()
    }
}

/// Returns the highest valid mark in a pair of slots.
fn highest(content: &[u8]) -> Option<OffsetMark> {
    content.chunks(SLOT_BYTES).take(2).filter_map(decode).max()
}

/// Encodes a slot at a fixed width, so that it fully overwrites the previous one.
fn encode(end: Offset, epoch: Option<Epoch>) -> String {
    let line = format!("{:20} {:11}\n", end.0, epoch.map_or(-1, |epoch| epoch.0));
    line.repeat(2)
}

fn decode(content: &[u8]) -> Option<OffsetMark> {
    let text = std::str::from_utf8(content).ok()?;
    let mut numbers = text.split_whitespace();
    let end = Offset(numbers.next()?.parse().ok()?);
    let epoch = numbers.next()?.parse().ok()?;
    let epoch = Some(Epoch(epoch)).filter(|epoch| epoch.0 >= 0);
    (text == encode(end, epoch)).then_some(OffsetMark { end, epoch })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mark(end: i64, epoch: i32) -> OffsetMark {
        OffsetMark {
            end: Offset(end),
            epoch: Some(Epoch(epoch)),
        }
    }

    /// Encodes a file with these marks.
    fn file(marks: [OffsetMark; 2]) -> Vec<u8> {
        marks
            .map(|slot| encode(slot.end, slot.epoch))
            .concat()
            .into_bytes()
    }

    #[test]
    fn higher_of_two_slots_wins() {
        let (lower, higher) = (mark(998, 7), mark(1000, 7));
        assert_eq!(highest(&file([lower, higher])), Some(higher));
        assert_eq!(highest(&file([higher, lower])), Some(higher));
        assert_eq!(highest(&file([mark(5, 8), mark(5, 7)])), Some(mark(5, 8)));
        assert_eq!(highest(b""), None);
    }

    #[test]
    fn corrupt_or_truncated_slot_falls_back_to_the_other() {
        let (lower, higher) = (mark(1234, 7), mark(1235, 8));
        let valid = file([lower, higher]);
        assert_eq!(valid.len(), 2 * SLOT_BYTES);
        for index in 0..valid.len() {
            let expected = if index < SLOT_BYTES { None } else { Some(lower) };
            assert_eq!(highest(&valid[..index]), expected, "truncated at {index}");
            let expected = if index < SLOT_BYTES { higher } else { lower };
            for bit in 0..8 {
                let mut corrupt = valid.clone();
                corrupt[index] ^= 1 << bit;
                assert_eq!(highest(&corrupt), Some(expected), "byte {index}, bit {bit}");
            }
        }
    }

    #[test]
    fn mark_of_closed_log_is_valid_only_in_the_same_epoch() {
        let mark = mark(5, 3);
        let (now, later) = (Some(Epoch(3)), Some(Epoch(4)));
        assert_eq!(mark.valid_offset(false, later), Some(Offset(5)));
        assert_eq!(mark.valid_offset(true, now), Some(Offset(5)));
        assert_eq!(mark.valid_offset(true, later), None);
        assert_eq!(mark.unacknowledged_from(false), Some(Offset(5)));
        assert_eq!(mark.unacknowledged_from(true), None);
    }
}
