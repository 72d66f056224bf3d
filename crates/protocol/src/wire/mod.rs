//! Primitive encodings of Kafka's flexible messages, and a reader that validates every length.
//!
//! | type | encoding |
//! |---|---|
//! | integers, float64 | big-endian |
//! | unsigned varint | 7 bits a byte, least significant first, high bit = more |
//! | varint, varlong | zig-zag, then as unsigned varint |
//! | compact string, bytes, array | length + 1 as unsigned varint, 0 for null |
//! | tagged section | count, then tag, size and payload of each, ascending |
//!
//! Non-flexible messages encode lengths differently and have no tagged section. See [`WireFormat`].
//!
//! Source: Kafka protocol guide; KIP-482.

mod packed;
mod values;

use bytes::Bytes;
pub use packed::Packed;
pub use values::{Blob, LogBytes};

use crate::Uuid;
use crate::messages::EncodeError;

/// A decoding error and its position.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("at byte {position}: {problem}")]
pub struct WireError {
    /// Byte position within the input.
    pub position: usize,
    /// The kind of error.
    pub problem: WireErrorKind,
}

/// The kind of a decoding error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WireErrorKind {
    /// The input ends before the field does.
    #[error("{needed} more bytes needed, {left} left")]
    Truncated {
        /// Number of bytes that the field requires.
        needed: u64,
        /// Number of bytes remaining.
        left: usize,
    },
    /// A varint overflows its type.
    #[error("varint is too large")]
    VarintTooLong,
    /// A string is not valid UTF-8.
    #[error("string is not UTF-8")]
    NotUtf8,
    /// A string exceeds Kafka's length limit.
    #[error("{field} is {length} bytes long, but the limit is {STRING_BYTES_MAX}")]
    StringTooLong {
        /// Field name.
        field: &'static str,
        /// Length in bytes.
        length: usize,
    },
    /// A non-nullable field is null.
    #[error("non-nullable field {field} is null")]
    Null {
        /// Field name.
        field: &'static str,
    },
    /// A field has an invalid value.
    #[error("{field} is {value}, which is out of range")]
    OutOfRange {
        /// Field name.
        field: &'static str,
        /// The invalid value.
        value: i64,
    },
    /// A tagged field does not match its declared size, or tags are out of order.
    #[error("tagged field {tag} has the wrong size or is out of order")]
    Tag {
        /// The tag.
        tag: u32,
    },
    /// Decoding an array would exceed the reader's memory budget, or Kafka's limit.
    #[error("{field} has too many elements")]
    TooMany {
        /// Field name.
        field: &'static str,
    },
    /// Unread bytes follow the message.
    #[error("{0} bytes left over after the message")]
    Trailing(usize),
    /// The version is not supported.
    #[error("{message} version {version} is unknown (known: {lowest} to {highest})")]
    Version {
        /// Message name.
        message: &'static str,
        /// The version in the input.
        version: i64,
        /// Minimum supported version.
        lowest: i16,
        /// Maximum supported version.
        highest: i16,
    },
}

/// Memory in bytes that decoded values may use in addition to their encoded size.
const EXPANSION_BYTES_MAX: usize = 512 * 1024;
/// Factor by which the decoded values of a frame may exceed their encoded size.
const FRAME_EXPANSION: usize = 8;
/// That factor for a response, whose elements can be as short as the name of a group.
const RESPONSE_EXPANSION: usize = 32;
/// Maximum string length in bytes that Kafka reads or writes. A longer one in a record is fatal to JVM nodes.
pub const STRING_BYTES_MAX: usize = 32_767;
/// Maximum number of array elements that Kafka 4.2.2, 4.3.2 and later read, in requests and in records.
const ARRAY_ELEMENTS_MAX: usize = 1_000_000;

/// Reads primitives sequentially from a slice.
///
/// Decoded values may use at most the slice's length (a multiple of it for a frame) plus 512 KiB of memory.
#[derive(Clone, Debug)]
pub struct Reader<'a> {
    bytes: &'a [u8],
    position: usize,
    /// Remaining memory budget for decoded values, in bytes.
    budget: usize,
    /// Maximum accepted string length, in bytes.
    string_bytes_max: usize,
    /// Maximum accepted number of elements in an array.
    array_elements_max: usize,
    /// The buffer that contains the slice, if large values may reference it without copying.
    shared: Option<&'a Bytes>,
}

impl<'a> Reader<'a> {
    /// Creates a reader at the start of `bytes`.
    pub fn new(bytes: &'a [u8]) -> Reader<'a> {
        Reader {
            bytes,
            position: 0,
            budget: bytes.len() + EXPANSION_BYTES_MAX,
            string_bytes_max: usize::MAX,
            array_elements_max: usize::MAX,
            shared: None,
        }
    }

    /// Creates a reader for a response. Its [`LogBytes`] values reference `bytes` without copying.
    pub fn for_response(bytes: &'a Bytes) -> Reader<'a> {
        Reader {
            budget: bytes
                .len()
                .saturating_mul(RESPONSE_EXPANSION)
                .saturating_add(EXPANSION_BYTES_MAX),
            shared: Some(bytes),
            ..Reader::new(bytes)
        }
    }

    /// Creates a reader for the content of a frame, which may have many small elements.
    ///
    /// A broker that leads 10,000 partitions lists them all in one AlterPartition request, at 40 bytes each
    /// on the wire and four times that in memory. The frame size limit bounds the total. Strings and arrays
    /// are limited to Kafka's maximum lengths because request values end up in records.
    pub fn for_frame(bytes: &'a [u8]) -> Reader<'a> {
        Reader {
            budget: bytes
                .len()
                .saturating_mul(FRAME_EXPANSION)
                .saturating_add(EXPANSION_BYTES_MAX),
            string_bytes_max: STRING_BYTES_MAX,
            array_elements_max: ARRAY_ELEMENTS_MAX,
            ..Reader::new(bytes)
        }
    }

    /// Runs `read` on `bytes`, a subslice of the input, charging this reader's memory budget.
    pub(crate) fn nested<T>(&mut self, bytes: &'a [u8], read: impl FnOnce(&mut Reader<'a>) -> T) -> T {
        let mut part = Reader {
            bytes,
            position: 0,
            ..*self
        };
        let result = read(&mut part);
        self.budget = part.budget;
        result
    }

    /// Charges the memory budget for `count` values of `T`.
    ///
    /// # Errors
    ///
    /// Returns [`WireErrorKind::TooMany`] if the budget is exhausted.
    pub(crate) fn charge<T>(&mut self, count: usize, field: &'static str) -> Result<(), WireError> {
        let left = count
            .checked_mul(size_of::<T>())
            .and_then(|bytes| self.budget.checked_sub(bytes));
        self.budget = left.ok_or_else(|| self.error(WireErrorKind::TooMany { field }))?;
        Ok(())
    }

    /// Returns the number of unread bytes.
    pub fn remaining(&self) -> usize {
        self.bytes.len() - self.position
    }

    /// Returns the number of bytes read.
    pub fn position(&self) -> usize {
        self.position
    }

    /// Creates an error at the current position.
    pub fn error(&self, problem: WireErrorKind) -> WireError {
        WireError {
            position: self.position,
            problem,
        }
    }

    /// Creates a [`WireErrorKind::OutOfRange`] error at the current position.
    pub fn out_of_range(&self, field: &'static str, value: impl Into<i64>) -> WireError {
        let value = value.into();
        self.error(WireErrorKind::OutOfRange { field, value })
    }

    /// Consumes and returns the next `length` bytes.
    ///
    /// # Errors
    ///
    /// Returns [`WireErrorKind::Truncated`] if fewer bytes remain, as do all other read methods.
    pub fn take(&mut self, length: u64) -> Result<&'a [u8], WireError> {
        let left = self.remaining();
        match usize::try_from(length) {
            Ok(count) if count <= left => {
                let taken = &self.bytes[self.position..self.position + count];
                self.position += count;
                Ok(taken)
            }
            _ => Err(self.error(WireErrorKind::Truncated { needed: length, left })),
        }
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], WireError> {
        let mut array = [0; N];
        array.copy_from_slice(self.take(N as u64)?);
        Ok(array)
    }

    /// Reads an unsigned varint of at most 32 bits.
    ///
    /// # Errors
    ///
    /// Returns [`WireErrorKind::VarintTooLong`] if the value exceeds 32 bits.
    pub fn unsigned_varint(&mut self) -> Result<u32, WireError> {
        let value = self.unsigned_varlong()?;
        u32::try_from(value).map_err(|_| self.error(WireErrorKind::VarintTooLong))
    }

    fn unsigned_varlong(&mut self) -> Result<u64, WireError> {
        // Nearly all lengths, counts and tags take one byte.
        match self.bytes.get(self.position) {
            Some(byte) if byte & 0x80 == 0 => {
                self.position += 1;
                Ok(u64::from(*byte))
            }
            _ => self.long_varlong(),
        }
    }

    fn long_varlong(&mut self) -> Result<u64, WireError> {
        let mut value = 0u64;
        for shift in (0..70).step_by(7) {
            let [byte] = self.array()?;
            let bits = u64::from(byte & 0x7f);
            if shift == 63 && bits > 1 {
                break;
            }
            value |= bits << shift;
            if byte & 0x80 == 0 {
                return Ok(value);
            }
        }
        Err(self.error(WireErrorKind::VarintTooLong))
    }

    /// Reads a zig-zag varint of at most 32 bits.
    ///
    /// # Errors
    ///
    /// See [`Reader::unsigned_varint`].
    pub fn varint(&mut self) -> Result<i32, WireError> {
        let raw = self.unsigned_varint()?;
        Ok((raw >> 1).cast_signed() ^ -(raw & 1).cast_signed())
    }

    /// Reads a zig-zag varint of at most 64 bits.
    ///
    /// # Errors
    ///
    /// See [`Reader::unsigned_varint`].
    pub fn varlong(&mut self) -> Result<i64, WireError> {
        let raw = self.unsigned_varlong()?;
        Ok((raw >> 1).cast_signed() ^ -(raw & 1).cast_signed())
    }

    /// Reads the length of a compact string, byte string or array. Returns `None` for null.
    ///
    /// # Errors
    ///
    /// See [`Reader::unsigned_varint`].
    pub fn compact_length(&mut self) -> Result<Option<u32>, WireError> {
        Ok(self.unsigned_varint()?.checked_sub(1))
    }

    /// Checks that all input was consumed.
    ///
    /// # Errors
    ///
    /// Returns [`WireErrorKind::Trailing`] if bytes remain.
    pub fn finish(&self) -> Result<(), WireError> {
        match self.remaining() {
            0 => Ok(()),
            left => Err(self.error(WireErrorKind::Trailing(left))),
        }
    }
}

/// The message version and flexibility, which determine how a field is encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WireFormat {
    /// Version of the enclosing message.
    pub version: i16,
    /// Whether that version is flexible (KIP-482).
    pub flexible: bool,
}

/// A value that can be encoded as a message field.
pub trait Wire: Sized {
    /// Appends the value in the flexible encoding.
    fn write(&self, out: &mut Vec<u8>);

    /// Reads a value. `field` is the name used in errors.
    ///
    /// # Errors
    ///
    /// Returns [`WireError`] if the input is malformed.
    fn read(reader: &mut Reader<'_>, field: &'static str) -> Result<Self, WireError>;

    /// Like [`Wire::write`], but uses the given format.
    ///
    /// # Errors
    ///
    /// Returns [`EncodeError`] if the value cannot be encoded in this format.
    fn write_in(&self, _form: WireFormat, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        self.write(out);
        Ok(())
    }

    /// Like [`Wire::read`], but uses the given format.
    ///
    /// # Errors
    ///
    /// See [`Wire::read`].
    fn read_in(_form: WireFormat, reader: &mut Reader<'_>, field: &'static str) -> Result<Self, WireError> {
        Self::read(reader, field)
    }
}

macro_rules! big_endian {
    ($($int:ty),*) => {$(
        impl Wire for $int {
            fn write(&self, out: &mut Vec<u8>) {
                out.extend_from_slice(&self.to_be_bytes());
            }

            fn read(reader: &mut Reader<'_>, _field: &'static str) -> Result<Self, WireError> {
                Ok(<$int>::from_be_bytes(reader.array()?))
            }
        }
    )*};
}

big_endian!(i8, i16, i32, i64, u16, f64);

impl Wire for bool {
    fn write(&self, out: &mut Vec<u8>) {
        out.push(u8::from(*self));
    }

    fn read(reader: &mut Reader<'_>, _field: &'static str) -> Result<Self, WireError> {
        let [byte] = reader.array()?;
        Ok(byte != 0)
    }
}

impl Wire for Uuid {
    fn write(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.0);
    }

    fn read(reader: &mut Reader<'_>, _field: &'static str) -> Result<Self, WireError> {
        Ok(Uuid(reader.array()?))
    }
}

/// Appends an unsigned varint.
#[inline]
pub fn write_unsigned_varint(out: &mut Vec<u8>, value: u64) {
    let mut rest = value;
    while rest >= 0x80 {
        out.push((rest & 0x7f) as u8 | 0x80);
        rest >>= 7;
    }
    out.push((rest & 0x7f) as u8);
}

/// Appends a zig-zag varint. The encoding is the same for 32-bit and 64-bit values.
pub fn write_varint(out: &mut Vec<u8>, value: i64) {
    write_unsigned_varint(out, zig_zag(value));
}

/// Returns the number of bytes that [`write_varint`] appends.
pub(crate) fn varint_length(value: i64) -> usize {
    let bits = u64::BITS - (zig_zag(value) | 1).leading_zeros();
    bits.div_ceil(7) as usize
}

fn zig_zag(value: i64) -> u64 {
    ((value << 1) ^ (value >> 63)).cast_unsigned()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn varints_use_zig_zag_encoding() {
        for (value, bytes) in [
            (0i32, &[0x00][..]),
            (-1, &[0x01]),
            (29, &[0x3a]),
            (96, &[0xc0, 0x01]),
            (-65, &[0x81, 0x01]),
        ] {
            let mut out = Vec::new();
            write_varint(&mut out, i64::from(value));
            assert_eq!(out, bytes);
            assert_eq!(varint_length(i64::from(value)), bytes.len());
            assert_eq!(Reader::new(bytes).varint(), Ok(value));
        }
    }

    #[test]
    fn array_longer_than_input_is_rejected_before_allocating() {
        let bytes = [0xff, 0xff, 0xff, 0xff, 0x0f];
        let error = Vec::<i32>::read(&mut Reader::new(&bytes), "replicas").unwrap_err();
        assert_eq!(
            error.problem,
            WireErrorKind::Truncated {
                needed: 0xffff_fffe,
                left: 0
            }
        );
    }

    #[test]
    fn array_exceeding_memory_budget_is_rejected() {
        let empty_strings = |count: usize| {
            let mut bytes = Vec::new();
            write_unsigned_varint(&mut bytes, count as u64 + 1);
            bytes.extend(vec![1; count]);
            Vec::<String>::read(&mut Reader::new(&bytes), "names")
        };
        assert_eq!(empty_strings(20_000).unwrap().len(), 20_000);
        let error = empty_strings(30_000).unwrap_err();
        assert_eq!(error.problem, WireErrorKind::TooMany { field: "names" });
    }

    #[test]
    fn invalid_utf8_string_is_rejected() {
        let error = String::read(&mut Reader::new(&[2, 0xff]), "name").unwrap_err();
        assert_eq!(error.problem, WireErrorKind::NotUtf8);
    }

    #[test]
    fn frame_string_over_kafka_limit_is_rejected() {
        let read = |length| {
            let mut bytes = Vec::new();
            "x".repeat(length).write(&mut bytes);
            String::read(&mut Reader::for_frame(&bytes), "name").map(|text| text.len())
        };
        assert_eq!(read(32_767), Ok(32_767));
        let length = 32_768;
        let problem = WireErrorKind::StringTooLong {
            field: "name",
            length,
        };
        assert_eq!(read(length).unwrap_err().problem, problem);
    }

    #[test]
    fn frame_array_over_kafka_limit_is_rejected() {
        let read = |count| {
            let mut bytes = Vec::new();
            vec![0_i32; count].write(&mut bytes);
            Vec::<i32>::read(&mut Reader::for_frame(&bytes), "ids").map(|ids| ids.len())
        };
        assert_eq!(read(1_000_000), Ok(1_000_000));
        let problem = WireErrorKind::TooMany { field: "ids" };
        assert_eq!(read(1_000_001).unwrap_err().problem, problem);
    }

    proptest! {
        #[test]
        fn values_round_trip(number: i64, text: Option<String>, ids: Option<Vec<i32>>) {
            let mut out = Vec::new();
            write_varint(&mut out, number);
            text.write(&mut out);
            ids.write(&mut out);
            let mut reader = Reader::new(&out);
            prop_assert_eq!(reader.varlong(), Ok(number));
            prop_assert_eq!(Wire::read(&mut reader, "text"), Ok(text));
            prop_assert_eq!(Wire::read(&mut reader, "ids"), Ok(ids));
            prop_assert_eq!(reader.finish(), Ok(()));
        }
    }
}
