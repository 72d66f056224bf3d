//! Reader for one file of ZooKeeper's transaction log.
//!
//! ```text
//!  "ZKLG" version:4 dbid:8
//!  (adler:8 length:4 transaction 'B')*     adler is the checksum of the transaction
//!  0 0 0 …                                 preallocated
//! ```
//!
//! As in ZooKeeper, the log ends at the end of the file, at a zero length, or at an entry without its `B`
//! marker (a torn write). Any other inconsistency is corruption.
//!
//! Source: ZooKeeper's `FileTxnLog` and `Util`, 3.4 to 3.9.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

use super::txn::{self, Txn, TxnHeader};
use crate::capture::CaptureError;

/// Magic bytes of a transaction log.
const MAGIC: [u8; 4] = *b"ZKLG";

/// Maximum accepted length of a transaction.
const TXN_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Sequential reader for a transaction log file.
#[derive(Debug)]
pub struct TxnLogReader {
    path: PathBuf,
    file: BufReader<io::Take<File>>,
    /// File length when opened, capped at `end_offset`. Bounds allocations for untrusted lengths.
    file_length: u64,
    position: u64,
    entry: Vec<u8>,
    torn: bool,
}

impl TxnLogReader {
    /// Opens a log file for reading up to `end_offset` (exclusive).
    ///
    /// # Errors
    ///
    /// [`CaptureError::Io`] if it cannot be read, [`CaptureError::Corrupt`] if it is not a transaction log.
    pub fn open(path: &Path, end_offset: u64) -> Result<TxnLogReader, CaptureError> {
        let io = CaptureError::io(path);
        let file = File::open(path).map_err(io)?;
        let file_length = file.metadata().map_err(io)?.len().min(end_offset);
        let mut reader = TxnLogReader {
            path: path.to_owned(),
            file: BufReader::new(file.take(end_offset)),
            file_length,
            position: 0,
            entry: Vec::new(),
            torn: false,
        };
        reader.read_header()?;
        Ok(reader)
    }

    /// Returns the offset of the next transaction.
    pub fn position(&self) -> u64 {
        self.position
    }

    /// Returns whether an incomplete transaction follows the last complete one.
    pub fn is_torn(&self) -> bool {
        self.torn
    }

    /// Returns the next transaction, or `None` at the end of the log.
    ///
    /// # Errors
    ///
    /// [`CaptureError::Corrupt`] with the offset of the corruption, or [`CaptureError::Io`].
    pub fn next_txn(&mut self) -> Result<Option<(TxnHeader, Txn<'_>)>, CaptureError> {
        let mut head = [0; 12];
        if self.fill(&mut head)? < head.len() {
            self.torn = self.torn || head.iter().any(|byte| *byte != 0);
            return Ok(None);
        }
        let [checksum @ .., l0, l1, l2, l3] = head;
        let length = match i32::from_be_bytes([l0, l1, l2, l3]) {
            0 => {
                self.torn = self.torn || self.has_trailing_data()?;
                return Ok(None);
            }
            length => match u64::try_from(length) {
                Ok(length) if length <= TXN_BYTES_MAX => length,
                _ => return Err(self.corrupt(8, format!("invalid transaction length {length}"))),
            },
        };
        if !self.read_entry(length)? {
            self.torn = true;
            return Ok(None);
        }
        let computed = i64::from(simd_adler32::adler32(&self.entry.as_slice()));
        if computed != i64::from_be_bytes(checksum) {
            return Err(self.corrupt(
                0,
                format!(
                    "transaction checksum mismatch (computed {computed:#x}); the file is corrupt. Use the \
                     data directory of another server in the ensemble"
                ),
            ));
        }
        let decoded = txn::decode(&self.entry).map_err(|(at, problem)| self.corrupt(12 + at, problem))?;
        self.position += 12 + length + 1;
        Ok(Some(decoded))
    }

    /// Creates a corruption error for the data `at` bytes after the last transaction read.
    pub(crate) fn corrupt(&self, at: usize, problem: impl Into<String>) -> CaptureError {
        CaptureError::corrupt(&self.path, self.position + at as u64, problem)
    }

    fn read_header(&mut self) -> Result<(), CaptureError> {
        let mut header = [0; 16];
        // The server stopped before it finished the header, so the file contains no transactions.
        if self.fill(&mut header)? < header.len() {
            return Ok(());
        }
        if header[..4] != MAGIC {
            return Err(self.corrupt(
                0,
                "not a ZooKeeper transaction log: the file does not start with ZKLG",
            ));
        }
        if header[4..8] != [0, 0, 0, 2] {
            return Err(self.corrupt(
                4,
                "unsupported transaction log format version; only version 2 is supported",
            ));
        }
        self.position = 16;
        Ok(())
    }

    /// Reads `length` bytes and the `B` marker after them. Returns `false` if the marker is missing.
    fn read_entry(&mut self, length: u64) -> Result<bool, CaptureError> {
        self.entry.clear();
        let remaining = self.file_length.saturating_sub(self.position).min(length);
        self.entry.reserve_exact(usize::try_from(remaining).unwrap_or(0));
        let read = (&mut self.file)
            .take(length)
            .read_to_end(&mut self.entry)
            .map_err(CaptureError::io(&self.path))?;
        let mut end = [0];
        Ok(read as u64 == length && self.fill(&mut end)? == 1 && end == *b"B")
    }

    /// Returns whether anything other than preallocated zeros follows.
    fn has_trailing_data(&mut self) -> Result<bool, CaptureError> {
        let mut chunk = [0; 4096];
        loop {
            match self.fill(&mut chunk)? {
                0 => return Ok(false),
                count if chunk[..count].iter().any(|byte| *byte != 0) => return Ok(true),
                _ => {}
            }
        }
    }

    /// Reads until `into` is full or the file ends.
    fn fill(&mut self, into: &mut [u8]) -> Result<usize, CaptureError> {
        let mut filled = 0;
        while filled < into.len() {
            match self.file.read(&mut into[filled..]) {
                Ok(0) => break,
                Ok(count) => filled += count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(CaptureError::io(&self.path)(error)),
            }
        }
        Ok(filled)
    }
}
