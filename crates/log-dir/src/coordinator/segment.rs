//! Reads the batches of a segment, and distinguishes a torn tail from corruption.
//!
//! A tail is torn if the segment ends in one invalid batch, followed by nothing or by preallocated zeros.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Take, Write};
use std::path::Path;

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_files::handle;
use kraft_bridge_protocol::batch::{Format, Header, validate_checksum};

use crate::BrokerDirError;
use crate::records::{RecordError, read_batch};
use crate::scan::{CLEAN_SHUTDOWN, file_names};
use crate::segments::SegmentFile;

/// A cursor over the batches that a segment had when it was opened.
pub(super) struct SegmentReader<'a> {
    pub(super) path: &'a Path,
    file: BufReader<Take<File>>,
    may_be_torn: bool,
    batch: Vec<u8>,
    /// Position of `batch` in the file.
    pub(super) position: u64,
}

impl<'a> SegmentReader<'a> {
    pub(super) fn open(path: &'a Path, may_be_torn: bool) -> Result<SegmentReader<'a>, FileError> {
        let file = handle::open(path).map_err(FileError::at(path, "open"))?;
        let length = file.metadata().map_err(FileError::at(path, "read"))?.len();
        Ok(SegmentReader {
            path,
            file: BufReader::new(file.take(length)),
            may_be_torn,
            batch: Vec::new(),
            position: 0,
        })
    }

    /// Moves to the next batch. Returns false at the end of the segment or at its torn tail.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read or is corrupt.
    pub(super) fn advance(&mut self) -> Result<bool, BrokerDirError> {
        self.position += self.batch.len() as u64;
        let is_complete =
            read_batch(&mut self.file, &mut self.batch).map_err(FileError::at(self.path, "read"))?;
        let problem = match Header::decode(&self.batch).filter(|_| is_complete) {
            None => RecordError::Incomplete,
            // Older formats are never rewritten, so a conversion cannot hide their corruption.
            Some(header) if header.format < Format::V2 || validate_checksum(&self.batch).is_ok() => {
                return Ok(true);
            }
            Some(_) => RecordError::Checksum,
        };
        let is_last = is_zeros(&mut self.file).map_err(FileError::at(self.path, "read"))?;
        if is_last && (self.may_be_torn || self.batch.iter().all(|byte| *byte == 0)) {
            return Ok(false);
        }
        Err(BrokerDirError::CorruptBatch(self.location(), problem))
    }

    /// Returns the current batch.
    pub(super) fn batch(&self) -> &[u8] {
        &self.batch
    }

    /// Returns the file and the position of the current batch, for messages.
    pub(super) fn location(&self) -> String {
        format!("{} at position {}", self.path.display(), self.position)
    }

    /// Copies the bytes after the last batch, once [`SegmentReader::advance`] has returned false.
    pub(super) fn copy_tail(self, out: &mut dyn Write) -> io::Result<()> {
        let mut file = self.file.into_inner().into_inner();
        file.seek(SeekFrom::Start(self.position))?;
        io::copy(&mut file, out).map(drop)
    }
}

/// Returns true if `segment` is the active segment of a broker that is running or was killed.
pub(super) fn may_be_torn(segment: &Path) -> Result<bool, FileError> {
    let replica = segment.parent().unwrap_or(segment);
    let segments = SegmentFile::list(replica, &file_names(replica)?);
    let is_active = segments.last().is_some_and(|last| last.path == segment);
    Ok(is_active && !replica.with_file_name(CLEAN_SHUTDOWN).exists())
}

/// Returns true if only zeros remain.
fn is_zeros(file: &mut impl BufRead) -> io::Result<bool> {
    for byte in file.bytes() {
        if byte? != 0 {
            return Ok(false);
        }
    }
    Ok(true)
}
