//! The header of a batch, in a metadata log or in a partition. In format v2:
//!
//! ```text
//!  at  bytes  field
//!   0      8  base offset              offset of the first record
//!   8      4  batch length             bytes that follow this field
//!  12      4  partition leader epoch   outside the checksum
//!  16      1  magic                    2
//!  17      4  crc                      CRC-32C of everything after it
//!  21      2  attributes               bits 0-2 compression, 4 transactional, 5 control
//!  23      4  last offset delta
//!  27      8  base timestamp
//!  35      8  max timestamp
//!  43      8  producer id
//!  51      2  producer epoch
//!  53      4  base sequence
//!  57      4  record count
//!  61         records
//! ```
//!
//! Formats v0 and v1 have the offset of the last record at 0, the same length and magic, one byte of attributes
//! at 17, and in v1 a timestamp at 18.
//!
//! Source: Kafka documentation, "Message Format".

use std::ops::Range;

use super::{BatchError, HEADER_LENGTH, LENGTH_OVERHEAD};
use crate::wire::{Reader, Wire};
use crate::{Epoch, Offset, ProducerId, Timestamp};

const LENGTH: Range<usize> = 8..12;
pub(super) const MAGIC_POSITION: usize = 16;
pub(super) const CHECKSUM: Range<usize> = 17..21;
/// Position of the lower byte of the attributes.
const ATTRIBUTES: usize = 22;
const RECORD_COUNT: Range<usize> = 57..61;

/// Bits of a batch's attributes that contain its compression codec.
const COMPRESSION: u8 = 0x07;
/// Attribute of a batch that is part of a transaction.
const TRANSACTIONAL: u8 = 0x10;
/// Attribute of a batch that contains control records.
pub(super) const CONTROL: u8 = 0x20;

/// Message format of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Format {
    /// Before Kafka 0.10: no timestamp and no leader epoch.
    V0,
    /// Kafka 0.10: no leader epoch.
    V1,
    /// Kafka 0.11 and later.
    V2,
}

/// Compression codecs, as stored in a batch's attributes.
pub mod codec {
    /// No compression.
    pub const NONE: u8 = 0;
    /// Gzip.
    pub const GZIP: u8 = 1;
    /// Snappy.
    pub const SNAPPY: u8 = 2;
    /// LZ4.
    pub const LZ4: u8 = 3;
    /// Zstandard, from Kafka 2.1 on.
    pub const ZSTD: u8 = 4;
}

/// The stored header of a batch in any format. Its checksum is not validated.
#[derive(Clone, Copy, Debug)]
pub struct Header {
    /// The message format.
    pub format: Format,
    /// Size of the whole batch in bytes.
    pub size: u64,
    /// Producer of the batch if it is part of a transaction.
    pub transaction: Option<ProducerId>,
    /// True for a control batch, such as a transaction marker.
    pub is_control: bool,
    /// Offset of the first record in v2, and of the last record before.
    pub offset: Offset,
    /// Offset of the last record.
    pub last_offset: i64,
    /// Number of records; -1 before v2.
    pub count: i32,
    /// Epoch of the leader that wrote the batch; -1 before v2.
    pub(super) epoch: Epoch,
    /// Timestamp that those of the records are relative to; -1 before v2.
    pub(super) base_timestamp: Timestamp,
    /// One of the constants in [`codec`], unless the batch is corrupt.
    pub codec: u8,
    /// Largest timestamp in the batch; `None` if it has none.
    pub timestamp: Option<Timestamp>,
}

impl Header {
    /// Decodes the header from at most [`HEADER_LENGTH`] bytes; `None` if no batch starts there.
    pub fn decode(bytes: &[u8]) -> Option<Header> {
        let int = |at| field::<i32>(bytes, at);
        let long = |at| field::<i64>(bytes, at);
        let (format, size_min, timestamp, last_offset_delta) = match bytes.get(MAGIC_POSITION)? {
            0 => (Format::V0, 26, -1, 0),
            1 => (Format::V1, 34, long(18)?, 0),
            2 => (Format::V2, HEADER_LENGTH as u64, long(35)?, int(23)?),
            _ => return None,
        };
        let is_v2 = format == Format::V2;
        let size = u64::try_from(int(LENGTH.start)?).ok()? + LENGTH_OVERHEAD as u64;
        let attributes = *bytes.get(if is_v2 { ATTRIBUTES } else { 17 })?;
        let has = |flag: u8| is_v2 && attributes & flag != 0;
        (size >= size_min).then_some(Header {
            format,
            size,
            transaction: long(43).filter(|_| has(TRANSACTIONAL)).map(ProducerId),
            is_control: has(CONTROL),
            offset: Offset(long(0)?),
            last_offset: long(0)?.checked_add(i64::from(last_offset_delta))?,
            count: if is_v2 { int(RECORD_COUNT.start)? } else { -1 },
            epoch: Epoch(if is_v2 { int(12)? } else { -1 }),
            base_timestamp: Timestamp(if is_v2 { long(27)? } else { -1 }),
            codec: attributes & COMPRESSION,
            timestamp: (timestamp >= 0).then_some(Timestamp(timestamp)),
        })
    }
}

/// Validates and returns the checksum of a complete batch in format v2.
///
/// # Errors
///
/// [`BatchError`] if the checksum is missing or does not match the content.
pub fn validate_checksum(batch: &[u8]) -> Result<u32, BatchError> {
    let stored: i32 = field(batch, CHECKSUM.start).ok_or(BatchError::Truncated {
        needed: HEADER_LENGTH as u64,
        left: batch.len() as u64,
    })?;
    let (stored, found) = (stored.cast_unsigned(), crc32c::crc32c(&batch[CHECKSUM.end..]));
    if stored != found {
        return Err(BatchError::Checksum { stored, found });
    }
    Ok(stored)
}

/// Sets the fields of a v2 header that depend on the records: the length, codec, record count and checksum.
///
/// # Panics
///
/// Panics if the batch is shorter than a header or exceeds 2 GiB.
pub fn update_header(batch: &mut [u8], codec: u8, count: i32) {
    let length = i32::try_from(batch.len() - LENGTH_OVERHEAD).expect("batches stay below 2 GiB");
    batch[LENGTH].copy_from_slice(&length.to_be_bytes());
    batch[ATTRIBUTES] = (batch[ATTRIBUTES] & !COMPRESSION) | codec;
    batch[RECORD_COUNT].copy_from_slice(&count.to_be_bytes());
    let checksum = crc32c::crc32c(&batch[CHECKSUM.end..]);
    batch[CHECKSUM].copy_from_slice(&checksum.to_be_bytes());
}

pub(super) fn field<T: Wire>(bytes: &[u8], at: usize) -> Option<T> {
    T::read(&mut Reader::new(bytes.get(at..)?), "batch header").ok()
}
