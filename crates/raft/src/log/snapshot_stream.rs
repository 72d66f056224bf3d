//! Decodes record batches that arrive in chunks, such as a fetched snapshot. A chunk may end at any byte.

use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::batch::{Batch, BatchError};

use super::DiskFile;
use crate::storage::batch_reader::{
    Entry, ReadError, RecordLocation, SnapshotValidator, corrupt_batch, for_each_in_batch,
};

/// Number of bytes read from a file at a time.
const CHUNK_BYTES: usize = 1024 * 1024;

/// An incremental snapshot decoder. Buffers at most one batch and the latest chunk.
#[derive(Debug)]
pub struct SnapshotStream {
    source: PathBuf,
    /// Undecoded bytes, starting at a batch boundary.
    buffer: Vec<u8>,
    /// Position of the buffer's first byte in the snapshot.
    position: u64,
    validator: SnapshotValidator,
}

impl SnapshotStream {
    /// Creates a decoder whose errors name `source`.
    pub fn new(source: &Path) -> SnapshotStream {
        SnapshotStream {
            source: source.to_owned(),
            buffer: Vec::new(),
            position: 0,
            validator: SnapshotValidator::new(source),
        }
    }

    /// Returns the number of bytes received so far.
    pub fn bytes_received(&self) -> u64 {
        self.position + self.buffer.len() as u64
    }

    /// Appends a chunk and calls `each` for every record of the batches that it completes.
    ///
    /// # Errors
    ///
    /// [`ReadError`] at the first corrupt batch or record, and any error returned by `each`.
    pub fn push<E: From<ReadError>>(
        &mut self,
        chunk: &[u8],
        mut each: impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        self.buffer.extend_from_slice(chunk);
        let validator = &mut self.validator;
        let consumed = for_each_in_complete_batches(
            &self.source,
            self.position,
            &self.buffer,
            |_| true,
            &mut |location, entry| {
                validator.check(location, &entry)?;
                each(location, entry)
            },
        )?;
        self.buffer.drain(..consumed);
        self.position += consumed as u64;
        Ok(())
    }

    /// Reads and decodes the next chunk of the snapshot in `file`. Returns `false` at the end of the file.
    ///
    /// # Errors
    ///
    /// As for [`SnapshotStream::push`], and [`FileError`] if the file cannot be read.
    pub(crate) fn read_chunk<E: From<ReadError> + From<FileError>>(
        &mut self,
        file: &dyn DiskFile,
        each: impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
    ) -> Result<bool, E> {
        let remaining = file.length()?.saturating_sub(self.bytes_received());
        let count = usize::try_from(remaining).map_or(CHUNK_BYTES, |remaining| remaining.min(CHUNK_BYTES));
        let chunk = file.read_at(self.bytes_received(), count)?;
        self.push(&chunk, each)?;
        Ok(!chunk.is_empty())
    }

    /// Checks that the snapshot is complete after the last chunk.
    ///
    /// # Errors
    ///
    /// [`ReadError`] if the last batch is truncated or the footer is missing.
    pub fn finish(&self) -> Result<(), ReadError> {
        if self.buffer.is_empty() {
            return self.validator.finish(self.position);
        }
        let remaining = self.buffer.len() as u64;
        let error = BatchError::Truncated {
            needed: remaining + 1,
            left: remaining,
        };
        Err(corrupt_batch(&self.source, self.position, error))
    }
}

/// Calls `each` for every record of a snapshot, including its header and footer. Errors name `source`.
///
/// # Errors
///
/// [`ReadError`] if it is corrupt, [`FileError`] if it cannot be read, and any error returned by `each`.
pub fn for_each_in_snapshot<E: From<ReadError> + From<FileError>>(
    file: &dyn DiskFile,
    source: &Path,
    mut each: impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
) -> Result<(), E> {
    let mut stream = SnapshotStream::new(source);
    while stream.read_chunk(file, &mut each)? {}
    Ok(stream.finish()?)
}

/// Calls `each` for every record of the complete batches at the start of `bytes`, until `accept` rejects a
/// batch. Returns the number of bytes consumed. `position` is the position of `bytes` in the source.
///
/// # Errors
///
/// [`ReadError`] if a batch is corrupt rather than incomplete, and any error returned by `each`.
pub(crate) fn for_each_in_complete_batches<E: From<ReadError>>(
    source: &Path,
    position: u64,
    bytes: &[u8],
    mut accept: impl FnMut(&Batch<'_>) -> bool,
    each: &mut impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
) -> Result<usize, E> {
    let mut consumed = 0;
    while consumed < bytes.len() {
        let batch_position = position + consumed as u64;
        let (batch, length) = match Batch::decode(&bytes[consumed..]) {
            Ok(decoded) => decoded,
            Err(BatchError::Truncated { .. }) => break,
            Err(error) => return Err(corrupt_batch(source, batch_position, error).into()),
        };
        if !accept(&batch) {
            break;
        }
        for_each_in_batch(source, batch_position, &batch, each)?;
        consumed += length;
    }
    Ok(consumed)
}
