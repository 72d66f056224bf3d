//! Reads the record batches of segments and snapshots, from files or from fetch responses.

use std::fs::File;
use std::io::{BufReader, Read};
use std::path::{Path, PathBuf};

use kraft_bridge_files::PathError;
use kraft_bridge_protocol::batch::{Batch, BatchError, BatchHeader, LENGTH_OVERHEAD, batch_length};
use kraft_bridge_protocol::control::ControlRecord;
use kraft_bridge_protocol::wire::WireError;
use kraft_bridge_protocol::{Epoch, Offset};

/// An error from reading record batches.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The file could not be read.
    #[error(transparent)]
    Io(#[from] PathError),
    /// A batch is corrupt, truncated, or not valid in a metadata log.
    #[error("{}, byte {position}: {error}", path.display())]
    Batch {
        /// The file, or the server that sent it.
        path: PathBuf,
        /// Byte position of the batch.
        position: u64,
        /// The decoding error.
        error: BatchError,
    },
    /// A control record could not be decoded.
    #[error("{}, offset {offset}: control record {error}", path.display())]
    Control {
        /// The file.
        path: PathBuf,
        /// Offset of the record.
        offset: Offset,
        /// The decoding error.
        error: WireError,
    },
    /// Each batch is valid, but they do not form a valid snapshot or log.
    #[error("{}, byte {position}: {problem}", path.display())]
    Structure {
        /// The file.
        path: PathBuf,
        /// Byte position of the problem.
        position: u64,
        /// Description of the problem.
        problem: &'static str,
    },
}

/// Creates the error for the batch at byte `position` of `source`.
pub(crate) fn corrupt_batch(source: &Path, position: u64, error: BatchError) -> ReadError {
    ReadError::Batch {
        path: source.to_owned(),
        position,
        error,
    }
}

/// A control or data record.
#[derive(Clone, Debug, PartialEq)]
pub enum Entry<'a> {
    /// A control record.
    Control(ControlRecord),
    /// A data record's payload.
    Data(&'a [u8]),
}

/// The location of a record in a segment, snapshot or fetch response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordLocation {
    /// Byte position of the record's batch in the file or the fetched bytes.
    pub position: u64,
    /// Offset of the record.
    pub offset: Offset,
    /// Epoch of the record's batch.
    pub epoch: Epoch,
    /// The record's batch.
    pub batch: BatchSummary,
}

/// A batch without its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchSummary {
    /// The batch header.
    pub header: BatchHeader,
    /// Number of records.
    pub count: i32,
    /// Size in bytes, including the header.
    pub length: u64,
    /// The stored checksum, already verified.
    pub crc: u32,
}

/// A reader over the batches of a file. Buffers one batch at a time.
#[derive(Debug)]
pub struct BatchFile {
    path: PathBuf,
    input: BufReader<File>,
    remaining: u64,
    position: u64,
    buffer: Vec<u8>,
}

impl BatchFile {
    /// Opens a segment or snapshot.
    ///
    /// # Errors
    ///
    /// [`ReadError::Io`].
    pub fn open(path: &Path) -> Result<BatchFile, ReadError> {
        let io = PathError::at(path);
        let file = File::open(path).map_err(io)?;
        let left = file.metadata().map_err(io)?.len();
        let input = BufReader::with_capacity(1 << 18, file);
        Ok(BatchFile {
            path: path.to_owned(),
            input,
            remaining: left,
            position: 0,
            buffer: Vec::new(),
        })
    }

    /// Returns the next batch and its byte position, or `None` at the end of the file.
    ///
    /// # Errors
    ///
    /// [`ReadError`] if the read fails or the batch is corrupt. The reader is unusable afterwards.
    pub fn next_batch(&mut self) -> Result<Option<(u64, Batch<'_>)>, ReadError> {
        if self.remaining == 0 {
            return Ok(None);
        }
        let position = self.position;
        self.fill(0, LENGTH_OVERHEAD)?;
        let prefix = self
            .buffer
            .first_chunk()
            .expect("the buffer was just filled with the length prefix");
        let length = batch_length(prefix).map_err(|error| corrupt_batch(&self.path, position, error))?;
        self.fill(LENGTH_OVERHEAD, length)?;
        self.position += length as u64;
        self.remaining -= length as u64;
        let decoded = Batch::decode(&self.buffer);
        let (batch, _) = decoded.map_err(|error| corrupt_batch(&self.path, position, error))?;
        Ok(Some((position, batch)))
    }

    /// Reads the bytes `from..end` of the current batch into the buffer.
    fn fill(&mut self, from: usize, end: usize) -> Result<(), ReadError> {
        let (needed, left) = (end as u64, self.remaining);
        if needed > left {
            let error = BatchError::Truncated { needed, left };
            return Err(corrupt_batch(&self.path, self.position, error));
        }
        self.buffer.resize(end, 0);
        let read = self.input.read_exact(&mut self.buffer[from..]);
        Ok(read.map_err(PathError::at(&self.path))?)
    }

    /// Calls `each` for every record up to the end of the file, in order.
    ///
    /// # Errors
    ///
    /// [`ReadError`] at the first corrupt batch or record, and any error returned by `each`.
    pub fn for_each<E: From<ReadError>>(
        &mut self,
        mut each: impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let path = self.path.clone();
        while let Some((position, batch)) = self.next_batch()? {
            for_each_in_batch(&path, position, &batch, &mut each)?;
        }
        Ok(())
    }

    /// Like [`BatchFile::for_each`], but requires a snapshot header first and a snapshot footer last.
    ///
    /// # Errors
    ///
    /// As for [`BatchFile::for_each`], and [`ReadError::Structure`] if the header or footer is missing or
    /// misplaced.
    pub fn for_each_in_snapshot<E: From<ReadError>>(
        &mut self,
        mut each: impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut validator = SnapshotValidator::new(&self.path);
        self.for_each(|location, entry| {
            validator.check(location, &entry)?;
            each(location, entry)
        })?;
        Ok(validator.finish(self.position)?)
    }
}

/// Calls `each` for every record of a batch.
///
/// # Errors
///
/// [`ReadError`] naming `source` if a record is corrupt, and any error returned by `each`.
pub(crate) fn for_each_in_batch<E: From<ReadError>>(
    source: &Path,
    position: u64,
    batch: &Batch<'_>,
    each: &mut impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
) -> Result<(), E> {
    let summary = BatchSummary {
        header: batch.header,
        count: batch.count,
        length: batch.length() as u64,
        crc: batch.crc,
    };
    for record in batch.records() {
        let record = record.map_err(|error| corrupt_batch(source, position, error))?;
        let location = RecordLocation {
            position,
            offset: record.offset,
            epoch: batch.header.epoch,
            batch: summary,
        };
        let control = |key| {
            ControlRecord::decode(key, record.value).map_err(|error| ReadError::Control {
                path: source.to_owned(),
                offset: record.offset,
                error,
            })
        };
        let entry = match record.key {
            None => Entry::Data(record.value),
            Some(key) => Entry::Control(control(key)?),
        };
        each(location, entry)?;
    }
    Ok(())
}

/// A check that a snapshot starts with the header, ends with the footer, and has contiguous offsets from 0.
#[derive(Debug)]
pub(crate) struct SnapshotValidator {
    source: PathBuf,
    seen: i64,
    ended: bool,
}

impl SnapshotValidator {
    /// Creates a validator whose errors name `source`.
    pub(crate) fn new(source: &Path) -> SnapshotValidator {
        SnapshotValidator {
            source: source.to_owned(),
            seen: 0,
            ended: false,
        }
    }

    /// Validates the next record.
    ///
    /// # Errors
    ///
    /// [`ReadError::Structure`] if the record is out of order.
    pub(crate) fn check(&mut self, location: RecordLocation, entry: &Entry<'_>) -> Result<(), ReadError> {
        let is_header = matches!(entry, Entry::Control(ControlRecord::SnapshotHeader(_)));
        if self.ended {
            return Err(self.structure_error(location.position, "records follow the footer"));
        }
        if is_header != (self.seen == 0) {
            let problem = "the header must be the first record and appear only once";
            return Err(self.structure_error(location.position, problem));
        }
        if location.offset != Offset(self.seen) {
            return Err(self.structure_error(location.position, "offsets are not contiguous from 0"));
        }
        self.seen += 1;
        self.ended = matches!(entry, Entry::Control(ControlRecord::SnapshotFooter(_)));
        Ok(())
    }

    /// Validates the end of the snapshot, which is at byte `position`.
    ///
    /// # Errors
    ///
    /// [`ReadError::Structure`] if there was no footer.
    pub(crate) fn finish(&self, position: u64) -> Result<(), ReadError> {
        let problem =
            "the footer is missing, so the snapshot is truncated; copy it from another node or recreate it";
        if self.ended {
            Ok(())
        } else {
            Err(self.structure_error(position, problem))
        }
    }

    fn structure_error(&self, position: u64, problem: &'static str) -> ReadError {
        ReadError::Structure {
            path: self.source.clone(),
            position,
            problem,
        }
    }
}
