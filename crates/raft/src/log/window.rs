//! A sliding read buffer over a file. Reads are bounded by the file length, not by lengths found in its
//! content.

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::batch::{LENGTH_OVERHEAD, batch_length};

use super::io::DiskFile;

/// A buffered range of a file.
#[derive(Debug)]
pub(super) struct ReadWindow<'a> {
    file: &'a dyn DiskFile,
    file_length: u64,
    /// Minimum number of bytes per read.
    read_size: usize,
    /// File position of the buffer's first byte.
    start: u64,
    buffer: Vec<u8>,
}

impl<'a> ReadWindow<'a> {
    pub(super) fn open(file: &'a dyn DiskFile, read_size: usize) -> Result<ReadWindow<'a>, FileError> {
        Ok(ReadWindow {
            file,
            file_length: file.length()?,
            read_size,
            start: 0,
            buffer: Vec::new(),
        })
    }

    /// Returns the file length at the time the window was opened.
    pub(super) fn file_length(&self) -> u64 {
        self.file_length
    }

    /// Returns `count` bytes at `position`, or fewer at the end of the file.
    pub(super) fn bytes(&mut self, position: u64, count: usize) -> Result<&[u8], FileError> {
        let remaining = usize::try_from(self.file_length.saturating_sub(position)).unwrap_or(usize::MAX);
        let count = count.min(remaining);
        let buffer_end = self.start + self.buffer.len() as u64;
        if position < self.start || position + count as u64 > buffer_end {
            self.buffer = self
                .file
                .read_at(position, self.read_size.max(count).min(remaining))?;
            self.start = position;
        }
        let from = usize::try_from(position - self.start).expect("the position is within the buffer");
        Ok(&self.buffer[from..from + count])
    }

    /// Returns the batch at `position`, or less at the end of the file. Returns only its length prefix if the
    /// length is invalid.
    pub(super) fn batch(&mut self, position: u64) -> Result<&[u8], FileError> {
        let prefix = self.bytes(position, LENGTH_OVERHEAD)?.first_chunk();
        let length = prefix.and_then(|prefix| batch_length(prefix).ok());
        self.bytes(position, length.unwrap_or(LENGTH_OVERHEAD))
    }
}
