//! Sequential reader that decompresses a snapshot and tracks its position and checksum.
//!
//! ```text
//!  snapshot.1f          uncompressed
//!  snapshot.1f.gz       gzip
//!  snapshot.1f.snappy   "\x82SNAPPY\0", version, compatible version, then blocks: length, raw snappy
//! ```
//!
//! All integers are big-endian. Source: ZooKeeper's `SnapStream`, snappy-java's stream format.
//! Checked against the snapshots in `fixtures/zookeeper/`.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use crate::capture::CaptureError;

/// Magic bytes of a snappy-java stream.
pub(crate) const SNAPPY_MAGIC: [u8; 8] = [0x82, b'S', b'N', b'A', b'P', b'P', b'Y', 0];
/// Magic bytes of a gzip stream.
pub(crate) const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

const BUFFER_BYTES: usize = 64 * 1024;
/// Maximum length of a string or payload. ZooKeeper's default limit is 1 MiB.
const FIELD_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Maximum size of a snappy-java block, compressed or not. ZooKeeper writes 32 KiB blocks.
const BLOCK_BYTES_MAX: usize = 256 * 1024;

/// A sequential file reader that tracks its position and the Adler-32 of the consumed bytes.
///
/// Positions count uncompressed bytes.
#[derive(derive_more::Debug)]
#[debug("Stream {{ path: {path:?}, position: {} }}", self.position())]
pub(crate) struct Stream {
    path: PathBuf,
    source: Box<dyn Read>,
    buffer: Vec<u8>,
    /// Offsets into `buffer`: end of the consumed, the filled and the checksummed bytes.
    cursor: usize,
    end: usize,
    checksummed: usize,
    /// Stream position of the start of `buffer`.
    buffer_offset: u64,
    adler: simd_adler32::Adler32,
}

impl Stream {
    /// Opens `path` and detects the compression from its magic bytes.
    pub(crate) fn open(path: &Path) -> Result<Stream, CaptureError> {
        let io = CaptureError::io(path);
        let mut file = File::open(path).map_err(io)?;
        let mut magic = Vec::new();
        Read::by_ref(&mut file)
            .take(8)
            .read_to_end(&mut magic)
            .map_err(io)?;
        let input = io::Cursor::new(magic.clone()).chain(file);
        let source: Box<dyn Read> = if magic.starts_with(&GZIP_MAGIC) {
            Box::new(flate2::read::MultiGzDecoder::new(input))
        } else if magic == SNAPPY_MAGIC {
            Box::new(SnappyBlocks::new(input))
        } else {
            Box::new(input)
        };
        Ok(Stream {
            path: path.to_owned(),
            source,
            buffer: vec![0; BUFFER_BYTES],
            cursor: 0,
            end: 0,
            checksummed: 0,
            buffer_offset: 0,
            adler: simd_adler32::Adler32::new(),
        })
    }

    /// Returns the number of bytes consumed so far.
    pub(crate) fn position(&self) -> u64 {
        self.buffer_offset + self.cursor as u64
    }

    /// Returns the Adler-32 of all bytes consumed so far.
    pub(crate) fn checksum(&mut self) -> u32 {
        self.adler.write(&self.buffer[self.checksummed..self.cursor]);
        self.checksummed = self.cursor;
        self.adler.finish()
    }

    /// Creates a corruption error for the data at `offset`.
    pub(crate) fn corrupt(&self, offset: u64, problem: impl Into<String>) -> CaptureError {
        CaptureError::corrupt(&self.path, offset, problem)
    }

    /// Returns whether all input has been consumed.
    pub(crate) fn is_at_end(&mut self) -> Result<bool, CaptureError> {
        if self.cursor == self.end {
            self.refill()?;
        }
        Ok(self.cursor == self.end)
    }

    pub(crate) fn read_i32(&mut self) -> Result<i32, CaptureError> {
        Ok(i32::from_be_bytes(self.array()?))
    }

    pub(crate) fn read_i64(&mut self) -> Result<i64, CaptureError> {
        Ok(i64::from_be_bytes(self.array()?))
    }

    /// Reads a length-prefixed byte string into `into`. A length of -1 (null) leaves it empty.
    ///
    /// The buffer grows with the bytes actually read, so a corrupt length cannot cause a large allocation.
    pub(crate) fn read_bytes(&mut self, into: &mut Vec<u8>) -> Result<(), CaptureError> {
        into.clear();
        let start = self.position();
        let length = self.read_i32()?;
        if length == -1 {
            return Ok(());
        }
        let Some(length) = usize::try_from(length)
            .ok()
            .filter(|length| *length <= FIELD_BYTES_MAX)
        else {
            return Err(self.corrupt(start, format!("invalid field length {length}")));
        };
        if let Some(buffered) = self.buffer[self.cursor..self.end].get(..length) {
            into.extend_from_slice(buffered);
            self.cursor += length;
        }
        while into.len() < length {
            if self.is_at_end()? {
                return Err(self.truncated_error());
            }
            let count = (length - into.len()).min(self.end - self.cursor);
            if into.capacity() - into.len() < count {
                // Double the capacity, but do not exceed the declared length.
                into.reserve_exact((length - into.len()).min(into.len().max(BUFFER_BYTES)));
            }
            into.extend_from_slice(&self.buffer[self.cursor..self.cursor + count]);
            self.cursor += count;
        }
        Ok(())
    }

    /// Reads a string into `into`.
    pub(crate) fn read_string(&mut self, into: &mut String) -> Result<(), CaptureError> {
        let start = self.position();
        let mut bytes = std::mem::take(into).into_bytes();
        self.read_bytes(&mut bytes)?;
        *into = String::from_utf8(bytes).map_err(|_| self.corrupt(start, "string is not valid UTF-8"))?;
        Ok(())
    }

    /// Reads exactly `N` bytes.
    #[inline]
    pub(crate) fn array<const N: usize>(&mut self) -> Result<[u8; N], CaptureError> {
        let mut array = [0; N];
        if let Some(bytes) = self.buffer[..self.end].get(self.cursor..self.cursor + N) {
            array.copy_from_slice(bytes);
            self.cursor += N;
            return Ok(array);
        }
        for byte in &mut array {
            if self.is_at_end()? {
                return Err(self.truncated_error());
            }
            *byte = self.buffer[self.cursor];
            self.cursor += 1;
        }
        Ok(array)
    }

    fn truncated_error(&self) -> CaptureError {
        self.corrupt(self.position(), "the file ends in the middle of an entry")
    }

    /// Checksums the buffer, which must be fully consumed, and refills it.
    fn refill(&mut self) -> Result<(), CaptureError> {
        self.checksum();
        self.buffer_offset += self.end as u64;
        (self.cursor, self.end, self.checksummed) = (0, 0, 0);
        self.end = loop {
            match self.source.read(&mut self.buffer) {
                Ok(count) => break count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(self.read_error(error)),
            }
        };
        Ok(())
    }

    fn read_error(&self, error: io::Error) -> CaptureError {
        match error.kind() {
            io::ErrorKind::InvalidData | io::ErrorKind::InvalidInput | io::ErrorKind::UnexpectedEof => {
                self.corrupt(self.position(), format!("decompression failed: {error}"))
            }
            _ => CaptureError::io(&self.path)(error),
        }
    }
}

/// Decompressor for snappy-java's block stream format.
struct SnappyBlocks<R> {
    source: R,
    /// True once the header has been read.
    header_read: bool,
    compressed: Vec<u8>,
    block: Vec<u8>,
    cursor: usize,
}

impl<R: Read> SnappyBlocks<R> {
    fn new(source: R) -> SnappyBlocks<R> {
        SnappyBlocks {
            source,
            header_read: false,
            compressed: Vec::new(),
            block: Vec::new(),
            cursor: 0,
        }
    }

    /// Decompresses the next block. Returns `false` at the end of the stream.
    fn next_block(&mut self) -> io::Result<bool> {
        if !self.header_read {
            self.source.read_exact(&mut [0; 16])?;
            self.header_read = true;
        }
        let mut length = Vec::new();
        self.source.by_ref().take(4).read_to_end(&mut length)?;
        let length = match <[u8; 4]>::try_from(length.as_slice()) {
            Ok(length) => u64::from(u32::from_be_bytes(length)),
            Err(_) if length.is_empty() => return Ok(false),
            Err(_) => return Err(io::ErrorKind::UnexpectedEof.into()),
        };
        let invalid = |problem: String| io::Error::new(io::ErrorKind::InvalidData, problem);
        if length > BLOCK_BYTES_MAX as u64 {
            return Err(invalid(format!(
                "compressed block of {length} bytes exceeds the size limit"
            )));
        }
        self.compressed.clear();
        self.source
            .by_ref()
            .take(length)
            .read_to_end(&mut self.compressed)?;
        if self.compressed.len() as u64 != length {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let decompressed_len =
            snap::raw::decompress_len(&self.compressed).map_err(|error| invalid(error.to_string()))?;
        if decompressed_len > BLOCK_BYTES_MAX {
            return Err(invalid(format!(
                "uncompressed block of {decompressed_len} bytes exceeds the size limit"
            )));
        }
        self.block.resize(decompressed_len, 0);
        snap::raw::Decoder::new()
            .decompress(&self.compressed, &mut self.block)
            .map_err(|error| invalid(error.to_string()))?;
        self.cursor = 0;
        Ok(true)
    }
}

impl<R: Read> Read for SnappyBlocks<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.cursor == self.block.len() {
            if !self.next_block()? {
                return Ok(0);
            }
        }
        let count = into.len().min(self.block.len() - self.cursor);
        into[..count].copy_from_slice(&self.block[self.cursor..self.cursor + count]);
        self.cursor += count;
        Ok(count)
    }
}
