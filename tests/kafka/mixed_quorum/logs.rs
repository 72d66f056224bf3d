//! Compares the voters' metadata logs byte by byte, batch by batch.
//!
//! Deliberately avoids kraft-bridge's reader. A batch starts with its base offset (8 bytes) and its length (4
//! bytes), and has `last_offset_delta` (4 bytes) at byte 23.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// Size of the batch prefix that `batch_length` does not count.
const PREFIX_BYTES: usize = 12;

/// The batches of a stopped node's log, by base offset.
pub(crate) struct LogBytes {
    path: PathBuf,
    batches: BTreeMap<i64, Vec<u8>>,
}

impl LogBytes {
    pub(crate) fn read(dir: &Path) -> LogBytes {
        let mut batches = BTreeMap::new();
        for segment in &files(dir, "log") {
            let bytes = fs::read(segment).unwrap();
            let mut rest = &bytes[..];
            while let Some(length) = batch_length(rest) {
                let (batch, after) = rest.split_at(length);
                batches.insert(read_i64(batch, 0), batch.to_vec());
                rest = after;
            }
        }
        LogBytes {
            path: dir.to_owned(),
            batches,
        }
    }

    /// Returns the base offset of the first batch.
    pub(crate) fn start(&self) -> i64 {
        self.batches.keys().next().copied().unwrap_or(0)
    }

    /// Returns the log end offset.
    pub(crate) fn end(&self) -> i64 {
        let last = self.batches.iter().next_back();
        last.map_or(0, |(base, batch)| base + i64::from(read_i32(batch, 23)) + 1)
    }
}

/// Lists the files in `dir` with this extension, sorted.
pub(crate) fn files(dir: &Path, extension: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<PathBuf> = entries
        .filter(|path| path.extension().is_some_and(|actual| actual == extension))
        .collect();
    files.sort();
    files
}

/// Returns the length of the first batch, or `None` if it is incomplete or preallocated space.
fn batch_length(bytes: &[u8]) -> Option<usize> {
    if bytes.len() < PREFIX_BYTES {
        return None;
    }
    let length = PREFIX_BYTES + usize::try_from(read_i32(bytes, 8)).unwrap();
    (length > PREFIX_BYTES && bytes.len() >= length).then_some(length)
}

fn read_i64(bytes: &[u8], position: usize) -> i64 {
    i64::from_be_bytes(bytes[position..position + 8].try_into().unwrap())
}

fn read_i32(bytes: &[u8], position: usize) -> i32 {
    i32::from_be_bytes(bytes[position..position + 4].try_into().unwrap())
}

/// Asserts that the logs are identical from the highest start offset up to the high watermark.
pub(crate) fn assert_identical(dirs: &[PathBuf], high_watermark: i64) {
    let logs: Vec<LogBytes> = dirs.iter().map(|dir| LogBytes::read(dir)).collect();
    let start = logs.iter().map(LogBytes::start).max().unwrap();
    assert!(
        start < high_watermark,
        "nothing to compare: {start} to {high_watermark}"
    );
    let (first, others) = logs.split_first().unwrap();
    for other in others {
        let divergence = diverging_offset(first, other, start, high_watermark);
        assert_eq!(
            divergence,
            None,
            "{} and {} diverge at this offset",
            first.path.display(),
            other.path.display()
        );
    }
    for log in &logs {
        let end = log.end();
        assert!(
            end >= high_watermark,
            "{} ends at {end}, before {high_watermark}",
            log.path.display()
        );
    }
}

/// Returns the base offset of the first batch in `start..high_watermark` that differs between the logs.
fn diverging_offset(a: &LogBytes, b: &LogBytes, start: i64, high_watermark: i64) -> Option<i64> {
    let range = start..high_watermark;
    let bases = a.batches.range(range.clone()).chain(b.batches.range(range));
    let bases: std::collections::BTreeSet<i64> = bases.map(|(base, _)| *base).collect();
    bases
        .into_iter()
        .find(|base| a.batches.get(base) != b.batches.get(base))
}
