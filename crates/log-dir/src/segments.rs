//! The segments of a replica and the end of its log.
//!
//! The cost depends on neither the number nor the size of the segments: only the last batch is read, which the
//! offset index locates. A running broker may append to or delete a segment at any time.

use std::fs::{File, Metadata};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file::{FileError, if_exists};
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::batch::{Format, HEADER_LENGTH, Header};
use kraft_bridge_raft::storage::file_names::{indexes, parse_segment};
use serde::{Deserialize, Serialize};

/// Size of an offset index entry: a relative offset and a position.
const INDEX_ENTRY_BYTES: u64 = 8;
/// Size of a time index entry: a timestamp and a relative offset.
const TIME_INDEX_ENTRY_BYTES: u64 = 12;

/// Summary of a replica's segments.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Segments {
    /// The log files, in offset order.
    pub(super) files: Vec<SegmentFile>,
    /// Log end offset (exclusive); `None` if there is no segment.
    pub end_offset: Option<Offset>,
    /// True unless every segment is an empty file at offset 0.
    pub was_written: bool,
    /// Format of the last complete batch; `None` if there is none.
    pub last_format: Option<Format>,
    /// True if the last batch, or one that [`crate::SegmentSamples::inspect`] has sampled, is older than v2.
    pub has_old_format: bool,
    /// True if such a batch has no timestamp in a time index.
    pub has_untimed: bool,
    /// True if that applies to the last batch, and the batch is in the active segment.
    pub is_active_untimed: bool,
    /// Names of the active segment's index files if one of them is still preallocated; otherwise empty.
    pub untrimmed_indexes: Vec<String>,
}

/// A segment's log file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SegmentFile {
    pub(super) path: PathBuf,
    pub(super) base_offset: Offset,
    /// True if it has an offset index but no time index. Kafka then creates an empty one instead of
    /// rebuilding it.
    pub(super) lacks_time_index: bool,
}

/// A hash that changes when a file is written or replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Fingerprint(u64);

impl Fingerprint {
    pub(super) fn new(file: &Metadata) -> Fingerprint {
        let mut hasher = DefaultHasher::new();
        // The log cleaner restores the modification time, but no program can set the change time.
        let times = [file.mtime(), file.mtime_nsec(), file.ctime(), file.ctime_nsec()];
        (file.dev(), file.ino(), file.len(), times).hash(&mut hasher);
        Fingerprint(hasher.finish())
    }
}

impl Segments {
    /// Reads the end of the log. `files` are in offset order.
    ///
    /// # Errors
    ///
    /// [`FileError`] if a file exists and cannot be read.
    pub(super) fn scan(files: Vec<SegmentFile>) -> Result<Segments, FileError> {
        let mut segments = Segments {
            end_offset: files.last().map(|active| active.base_offset),
            ..Segments::default()
        };
        for (age, file) in files.iter().rev().enumerate() {
            segments
                .add(file, age == 0)
                .map_err(FileError::at(&file.path, "read"))?;
            if segments.last_format.is_some() {
                break;
            }
        }
        Ok(Segments { files, ..segments })
    }

    /// Returns true if the last batch carries no leader epoch.
    pub(crate) fn ends_in_old_format(&self) -> bool {
        self.last_format.is_some_and(|format| format < Format::V2)
    }

    /// Adds a segment that is older than all that were added before.
    fn add(&mut self, segment: &SegmentFile, is_active: bool) -> io::Result<()> {
        let Some(file) = open(&segment.path)? else {
            return Ok(());
        };
        self.was_written |= segment.base_offset > Offset(0) || file.metadata()?.len() > 0;
        if is_active {
            self.untrimmed_indexes = segment.untrimmed_indexes()?;
        }
        if let Some(last) = segment.last_header(&file)? {
            self.last_format = Some(last.format);
            self.end_offset = self
                .end_offset
                .max(Some(Offset(last.last_offset.saturating_add(1))));
            self.has_old_format = last.format < Format::V2;
            self.has_untimed = self.has_old_format && (last.timestamp.is_none() || segment.lacks_time_index);
            self.is_active_untimed = is_active && self.has_untimed;
        }
        Ok(())
    }
}

impl SegmentFile {
    /// Returns the segments among the sorted `names` of a replica directory, in offset order.
    ///
    /// `.log.swap` files are included: Kafka completes the interrupted compaction when it starts.
    pub(super) fn list(directory: &Path, names: &[String]) -> Vec<SegmentFile> {
        let segment = |name: &String| {
            let base_offset = parse_segment(name.strip_suffix(".swap").unwrap_or(name))?;
            let has = |suffix: &str| names.binary_search(&name.replace(".log", suffix)).is_ok();
            Some(SegmentFile {
                path: directory.join(name),
                base_offset,
                lacks_time_index: has(".index") && !has(".timeindex"),
            })
        };
        names.iter().filter_map(segment).collect()
    }

    /// Returns the names of the existing files that contain positions in this segment. The broker rebuilds missing
    /// indexes, but trusts those that it finds.
    pub(super) fn index_names(&self) -> Result<Vec<String>, FileError> {
        let mut names = Vec::new();
        for index in indexes(self.base_offset) {
            for name in [format!("{index}.swap"), index] {
                let path = self.path.with_file_name(&name);
                let found = if_exists(path.symlink_metadata()).map_err(FileError::at(&path, "stat"))?;
                names.extend(found.map(|_| name));
            }
        }
        Ok(names)
    }

    /// Returns the names of both index files if one of them ends in an entry of zeros.
    fn untrimmed_indexes(&self) -> io::Result<Vec<String>> {
        let (mut names, mut is_untrimmed) = (Vec::new(), false);
        for (extension, entry_bytes) in [
            ("index", INDEX_ENTRY_BYTES),
            ("timeindex", TIME_INDEX_ENTRY_BYTES),
        ] {
            let name = format!("{:020}.{extension}", self.base_offset.0);
            let Some(mut file) = open(&self.path.with_file_name(&name))? else {
                continue;
            };
            names.push(name);
            if let Some(start) = file.metadata()?.len().checked_sub(entry_bytes) {
                let mut entry = Vec::new();
                file.seek(SeekFrom::Start(start))?;
                file.take(entry_bytes).read_to_end(&mut entry)?;
                is_untrimmed |= entry.iter().all(|byte| *byte == 0);
            }
        }
        Ok(if is_untrimmed { names } else { Vec::new() })
    }

    /// Returns the header of the last complete batch.
    fn last_header(&self, file: &File) -> io::Result<Option<Header>> {
        let mut last = None;
        let start = self.last_indexed_position(file)?.unwrap_or(0);
        walk(file, start, u64::MAX, |header| last = Some(header))?;
        Ok(last)
    }

    /// Returns the position of the last index entry, if a batch that matches the entry starts there.
    fn last_indexed_position(&self, file: &File) -> io::Result<Option<u64>> {
        let Some(index) = open(&self.path.with_extension("index"))? else {
            return Ok(None);
        };
        let Some((relative_offset, position)) = last_index_entry(&index)? else {
            return Ok(None);
        };
        let offsets = self.base_offset.0..=self.base_offset.0.saturating_add(relative_offset);
        let mut matches = false;
        walk(file, position, position + 1, |header| {
            matches = offsets.contains(&header.last_offset);
        })?;
        Ok(matches.then_some(position))
    }
}

/// Visits the complete batches that start in `position..end`. Stops at a torn or preallocated tail.
pub(super) fn walk(
    file: &File,
    mut position: u64,
    end: u64,
    mut visit: impl FnMut(Header),
) -> io::Result<()> {
    let length = file.metadata()?.len();
    let mut reader = BufReader::new(file);
    reader.seek(SeekFrom::Start(position))?;
    let mut prefix = Vec::with_capacity(HEADER_LENGTH);
    while position < end.min(length) {
        prefix.clear();
        reader
            .by_ref()
            .take(HEADER_LENGTH as u64)
            .read_to_end(&mut prefix)?;
        let Some(header) = Header::decode(&prefix).filter(|header| position + header.size <= length) else {
            break;
        };
        visit(header);
        position += header.size;
        reader.seek_relative(header.size.cast_signed() - (prefix.len() as u64).cast_signed())?;
    }
    Ok(())
}

/// Returns the relative offset and the position in the last entry. The index of an open segment ends in
/// zeros.
fn last_index_entry(index: &File) -> io::Result<Option<(i64, u64)>> {
    let (mut low, mut high) = (0, index.metadata()?.len() / INDEX_ENTRY_BYTES);
    let mut last = None;
    while low < high {
        let middle = low.midpoint(high);
        // If the broker has trimmed the file meanwhile, the entry stays zero.
        let mut entry = [0; 8];
        let _read = index.read_at(&mut entry, middle * INDEX_ENTRY_BYTES)?;
        match u64::from_be_bytes(entry) {
            0 => high = middle,
            entry => {
                last = Some(((entry >> 32).cast_signed(), entry & u64::from(u32::MAX)));
                low = middle + 1;
            }
        }
    }
    Ok(last)
}

/// Opens a file. Returns `None` if it does not exist.
pub(super) fn open(path: &Path) -> io::Result<Option<File>> {
    if_exists(File::open(path))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use proptest::prelude::*;

    use super::*;
    use crate::SegmentSamples;
    use crate::testing::batch;

    /// Scans files that are given as base offset, extension and content.
    fn scan(files: &[(i64, &str, Vec<u8>)]) -> Segments {
        let dir = tempfile::tempdir().unwrap();
        let mut names = Vec::new();
        for (base_offset, extension, content) in files {
            let name = format!("{base_offset:020}.{extension}");
            fs::write(dir.path().join(&name), content).unwrap();
            names.push(name);
        }
        names.sort();
        let mut segments = Segments::scan(SegmentFile::list(dir.path(), &names)).unwrap();
        SegmentSamples::default().add_formats(&mut segments).unwrap();
        segments
    }

    fn end(segments: &Segments) -> (Option<Format>, Option<Offset>) {
        (segments.last_format, segments.end_offset)
    }

    #[test]
    fn last_batch_precedes_an_empty_active_segment() {
        let segments = scan(&[
            (0, "log", [batch(2, 0), batch(1, 1)].concat()),
            (2, "log", vec![]),
        ]);

        assert_eq!(end(&segments), (Some(Format::V1), Some(Offset(2))));
    }

    #[test]
    fn torn_or_preallocated_tail_is_not_a_batch() {
        for tail in [&batch(2, 1)[..10], &batch(2, 1)[..40], &[0; 100]] {
            let segments = scan(&[(0, "log", [&batch(1, 0), tail].concat())]);

            assert_eq!(end(&segments), (Some(Format::V1), Some(Offset(1))));
        }
    }

    #[test]
    fn old_batches_are_found_in_a_log_that_ends_in_v2() {
        let first = [batch(2, 0), batch(1, 1), batch(2, 2)].concat();
        let segments = scan(&[(0, "log", first), (3, "log", batch(2, 3))]);

        assert!(segments.has_old_format && !segments.has_untimed && !segments.ends_in_old_format());
    }

    /// The zeros in the middle would end a walk from the start of the file.
    #[test]
    fn index_locates_the_last_batch_unless_it_is_wrong() {
        let log = [batch(2, 0), vec![0; 1000], batch(1, 8), batch(1, 9)].concat();
        let position = batch(2, 0).len() as u64 + 1000;
        for (position, expected) in [
            (position, (Some(Format::V1), Some(Offset(10)))),
            (position + 3, (Some(Format::V2), Some(Offset(1)))),
            (1 << 30, (Some(Format::V2), Some(Offset(1)))),
        ] {
            let index = [&((8 << 32) + position).to_be_bytes()[..], &[0; 800]].concat();

            assert_eq!(
                end(&scan(&[(0, "log", log.clone()), (0, "index", index)])),
                expected
            );
        }
    }

    #[test]
    fn v0_and_v1_without_a_time_index_are_untimed() {
        let untimed = |files: &[(i64, &str, Vec<u8>)]| {
            let segments = scan(files);
            (segments.has_untimed, segments.is_active_untimed)
        };
        let (v1, index) = ((0, "log", batch(1, 0)), (0, "index", vec![]));

        assert_eq!(untimed(&[(0, "log", batch(0, 0))]), (true, true));
        assert_eq!(
            untimed(&[(0, "log", batch(0, 0)), (1, "log", vec![])]),
            (true, false)
        );
        assert_eq!(untimed(&[v1.clone(), index.clone()]), (true, true));
        assert_eq!(untimed(&[v1, index, (0, "timeindex", vec![])]), (false, false));
    }

    #[test]
    fn segment_deleted_after_the_listing_is_skipped() {
        let dir = tempfile::tempdir().unwrap();
        let files = SegmentFile::list(dir.path(), &[format!("{:020}.log", 0)]);

        assert_eq!(Segments::scan(files).unwrap().last_format, None);
    }

    proptest! {
        #[test]
        fn scan_never_panics(log in any::<Vec<u8>>(), index in any::<Vec<u8>>()) {
            scan(&[(0, "log", [batch(1, 0), log].concat()), (0, "index", index)]);
        }
    }
}
