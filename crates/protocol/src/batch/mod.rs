//! Record batches (magic 2): the unit Kafka appends, checksums and fetches.
//!
//! Source: Kafka documentation, "Record Batch". The metadata log does not use compression, record headers or
//! per-record timestamps.

mod header;

use self::header::{CONTROL, MAGIC_POSITION, field};
pub use self::header::{Format, Header, codec, update_header, validate_checksum};
use crate::wire::{Reader, Wire, WireError, varint_length, write_varint};
use crate::{Epoch, Offset, Timestamp};

/// Length of a batch's header, in bytes.
pub const HEADER_LENGTH: usize = 61;
/// Size in bytes of the base offset and batch length fields, which the batch length excludes.
pub const LENGTH_OVERHEAD: usize = 12;
/// Maximum size in bytes of a replicated metadata batch, including the header.
pub const BATCH_BYTES_MAX: usize = 8 * 1024 * 1024;

const MAGIC: i8 = 2;

/// An error decoding a metadata log batch.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BatchError {
    /// The input ends before the batch does.
    #[error("batch is truncated: expected {needed} bytes, found {left}")]
    Truncated {
        /// Expected size of the batch in bytes; the header size if the length is not known yet.
        needed: u64,
        /// Number of bytes available.
        left: u64,
    },
    /// The batch length field is invalid.
    #[error("invalid batch length {0}")]
    Length(i32),
    /// The magic byte is not 2.
    #[error("unsupported magic {0}, expected 2")]
    Magic(i8),
    /// The checksum does not match the content.
    #[error("checksum mismatch: computed {found:08x}, stored {stored:08x}")]
    Checksum {
        /// The checksum in the header.
        stored: u32,
        /// The checksum computed from the content.
        found: u32,
    },
    /// The batch uses a Kafka feature that the metadata log does not.
    #[error("{0}, which the metadata log does not support")]
    Unsupported(&'static str),
    /// The header is inconsistent with the records.
    #[error("{0}")]
    Inconsistent(String),
    /// A record is malformed.
    #[error("record {index} {error}")]
    Record {
        /// Zero-based index of the record in the batch.
        index: i32,
        /// The decoding error.
        error: WireError,
    },
}

/// Builds a record batch. The offset, epoch and timestamp are assigned when it is finished.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BatchBuilder {
    bytes: Vec<u8>,
    count: i32,
}

/// The fields of a [`Header`] that the writer of a metadata log chooses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BatchHeader {
    /// Offset of the first record.
    pub base_offset: Offset,
    /// Epoch of the leader that wrote the batch.
    pub epoch: Epoch,
    /// Time at which the batch was appended.
    pub timestamp: Timestamp,
    /// Whether this is a control batch.
    pub control: bool,
}

impl Default for BatchBuilder {
    fn default() -> Self {
        BatchBuilder::with_capacity(0)
    }
}

impl BatchBuilder {
    /// Creates an empty builder with capacity for `bytes` bytes of records.
    pub fn with_capacity(bytes: usize) -> BatchBuilder {
        let mut header = Vec::with_capacity(HEADER_LENGTH + bytes);
        header.resize(HEADER_LENGTH, 0);
        BatchBuilder {
            bytes: header,
            count: 0,
        }
    }

    /// Returns the number of records added.
    pub fn count(&self) -> usize {
        usize::try_from(self.count).expect("the count is never negative")
    }

    /// Returns the current size in bytes, including the header.
    pub fn length(&self) -> usize {
        self.bytes.len()
    }

    /// Appends a record.
    pub fn push(&mut self, key: Option<&[u8]>, value: &[u8]) {
        let offset_delta = i64::from(self.count);
        let key_length = key.map_or(-1, |key| (key.len() as u64).cast_signed());
        let key = key.unwrap_or_default();
        let value_length = (value.len() as u64).cast_signed();
        let varints = [offset_delta, key_length, value_length].map(varint_length);
        // The 3 bytes are the attributes, the timestamp delta and the header count, all 0.
        let length = 3 + varints.iter().sum::<usize>() + key.len() + value.len();
        let bytes = &mut self.bytes;
        write_varint(bytes, (length as u64).cast_signed());
        bytes.extend_from_slice(&[0, 0]);
        write_varint(bytes, offset_delta);
        write_varint(bytes, key_length);
        bytes.extend_from_slice(key);
        write_varint(bytes, value_length);
        bytes.extend_from_slice(value);
        bytes.push(0);
        self.count += 1;
    }

    /// Returns the record values. The builder must not contain control records.
    pub fn values(&self) -> impl Iterator<Item = &[u8]> {
        let records = Records {
            reader: Reader::new(&self.bytes[HEADER_LENGTH..]),
            header: BatchHeader::default(),
            count: self.count,
            index: 0,
        };
        records.map(|record| record.expect("the builder encoded this record").value)
    }

    /// Returns the encoded batch and resets the builder.
    ///
    /// # Panics
    ///
    /// Panics if the builder is empty or the batch exceeds 2 GiB. The caller must limit the size.
    pub fn finish(&mut self, header: BatchHeader) -> Vec<u8> {
        assert!(self.count > 0, "a batch has at least one record");
        let mut bytes = std::mem::replace(&mut self.bytes, vec![0; HEADER_LENGTH]);
        let count = std::mem::take(&mut self.count);
        let mut fields = Vec::with_capacity(HEADER_LENGTH);
        header.base_offset.write(&mut fields);
        0i32.write(&mut fields); // length, filled in below
        header.epoch.write(&mut fields);
        MAGIC.write(&mut fields);
        0i32.write(&mut fields); // CRC, filled in below
        i16::from(if header.control { CONTROL } else { 0 }).write(&mut fields);
        (count - 1).write(&mut fields);
        header.timestamp.write(&mut fields);
        header.timestamp.write(&mut fields);
        (-1i64).write(&mut fields); // producer id
        (-1i16).write(&mut fields); // producer epoch
        (-1i32).write(&mut fields); // base sequence
        bytes[..fields.len()].copy_from_slice(&fields);
        update_header(&mut bytes, codec::NONE, count);
        bytes
    }
}

/// Collects values into a batch of data records.
impl<V: AsRef<[u8]>> FromIterator<V> for BatchBuilder {
    fn from_iter<I: IntoIterator<Item = V>>(values: I) -> BatchBuilder {
        let mut batch = BatchBuilder::default();
        values
            .into_iter()
            .for_each(|value| batch.push(None, value.as_ref()));
        batch
    }
}

/// A complete batch with a validated header and checksum. Records are decoded lazily.
#[derive(Clone, Debug)]
pub struct Batch<'a> {
    /// The batch header.
    pub header: BatchHeader,
    /// Number of records.
    pub count: i32,
    /// Stored checksum.
    pub crc: u32,
    records: &'a [u8],
}

/// One record of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Record<'a> {
    /// Offset of the record.
    pub offset: Offset,
    /// The key. `None` for data records; only control records have one.
    pub key: Option<&'a [u8]>,
    /// Payload.
    pub value: &'a [u8],
}

/// Returns the total size of a batch in bytes, given its first 12 bytes.
///
/// # Errors
///
/// Returns [`BatchError::Length`] if the length field is invalid.
pub fn batch_length(prefix: &[u8; LENGTH_OVERHEAD]) -> Result<usize, BatchError> {
    let [.., a, b, c, d] = *prefix;
    let length = i32::from_be_bytes([a, b, c, d]);
    match usize::try_from(length) {
        Ok(rest) if rest + LENGTH_OVERHEAD >= HEADER_LENGTH => Ok(rest + LENGTH_OVERHEAD),
        _ => Err(BatchError::Length(length)),
    }
}

impl<'a> Batch<'a> {
    /// Decodes and validates the batch at the start of `bytes`. Returns it with its size in bytes.
    ///
    /// # Errors
    ///
    /// Returns [`BatchError`] if the batch is truncated or corrupt.
    pub fn decode(bytes: &'a [u8]) -> Result<(Batch<'a>, usize), BatchError> {
        let left = bytes.len() as u64;
        let prefix = bytes.first_chunk().ok_or(BatchError::Truncated {
            needed: HEADER_LENGTH as u64,
            left,
        })?;
        let length = batch_length(prefix)?;
        let batch_bytes = bytes.get(..length).ok_or(BatchError::Truncated {
            needed: length as u64,
            left,
        })?;
        Ok((Batch::decode_exact(batch_bytes)?, length))
    }

    fn decode_exact(bytes: &'a [u8]) -> Result<Batch<'a>, BatchError> {
        let magic = bytes[MAGIC_POSITION].cast_signed();
        if magic != MAGIC {
            return Err(BatchError::Magic(magic));
        }
        let crc = validate_checksum(bytes)?;
        let invalid_offset = || {
            let offset: Offset = field(bytes, 0).unwrap_or_default();
            BatchError::Inconsistent(format!("invalid base offset {offset}"))
        };
        // The length and the magic are valid, so only the last offset can overflow.
        let stored = Header::decode(bytes).ok_or_else(invalid_offset)?;
        let (count, last_offset_delta) = (stored.count, stored.last_offset - stored.offset.0);
        if stored.codec != codec::NONE {
            return Err(BatchError::Unsupported("the batch is compressed"));
        }
        if count < 1 || last_offset_delta != i64::from(count - 1) {
            return Err(BatchError::Inconsistent(format!(
                "record count is {count}, last offset delta is {last_offset_delta}"
            )));
        }
        if stored.offset.0 < 0 || stored.last_offset == i64::MAX {
            return Err(invalid_offset());
        }
        Ok(Batch {
            header: BatchHeader {
                base_offset: stored.offset,
                epoch: stored.epoch,
                timestamp: stored.base_timestamp,
                control: stored.is_control,
            },
            count,
            crc,
            records: &bytes[HEADER_LENGTH..],
        })
    }

    /// Returns the size in bytes, including the header.
    pub fn length(&self) -> usize {
        HEADER_LENGTH + self.records.len()
    }

    /// Returns the offset after the last record.
    pub fn end_offset(&self) -> Offset {
        Offset(self.header.base_offset.0 + i64::from(self.count))
    }

    /// Iterates over the records in order, stopping after the first malformed one.
    pub fn records(&self) -> Records<'a> {
        Records {
            reader: Reader::new(self.records),
            header: self.header,
            count: self.count,
            index: 0,
        }
    }
}

/// Iterator over the records of a batch.
#[derive(Debug)]
pub struct Records<'a> {
    reader: Reader<'a>,
    header: BatchHeader,
    count: i32,
    index: i32,
}

impl<'a> Iterator for Records<'a> {
    type Item = Result<Record<'a>, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        let index = self.index;
        if index > self.count {
            return None;
        }
        self.index += 1;
        if index == self.count {
            let error = self.reader.finish().err()?;
            return Some(Err(BatchError::Record { index, error }));
        }
        let record = self.record(index);
        if record.is_err() {
            self.index = self.count + 1;
        }
        Some(record)
    }
}

impl<'a> Records<'a> {
    fn record(&mut self, index: i32) -> Result<Record<'a>, BatchError> {
        let control = self.header.control;
        let base_offset = self.header.base_offset;
        let malformed = |error| BatchError::Record { index, error };
        let mut body = self.body().map_err(malformed)?;
        let (timestamp_delta, offset_delta, key, value, headers) =
            read_record(&mut body).map_err(malformed)?;
        body.finish().map_err(malformed)?;
        if offset_delta != index {
            return Err(BatchError::Inconsistent(format!(
                "record {index} has offset delta {offset_delta}"
            )));
        }
        if timestamp_delta != 0 {
            return Err(BatchError::Unsupported("a record has its own timestamp"));
        }
        if headers != 0 {
            return Err(BatchError::Unsupported("a record has headers"));
        }
        if key.is_some() != control {
            return Err(BatchError::Unsupported(
                "a data record has a key, or a control record has no key",
            ));
        }
        let value = value.filter(|value| !value.is_empty());
        let value = value.ok_or(BatchError::Unsupported("a record has no value"))?;
        Ok(Record {
            offset: Offset(base_offset.0 + i64::from(index)),
            key,
            value,
        })
    }

    fn body(&mut self) -> Result<Reader<'a>, WireError> {
        let length = self.reader.varint()?;
        let length = u64::try_from(length).unwrap_or(u64::MAX);
        Ok(Reader::new(self.reader.take(length)?))
    }
}

type RawRecord<'a> = (i64, i32, Option<&'a [u8]>, Option<&'a [u8]>, i32);

fn read_record<'a>(body: &mut Reader<'a>) -> Result<RawRecord<'a>, WireError> {
    let _attributes = i8::read(body, "attributes")?;
    let timestamp_delta = body.varlong()?;
    let offset_delta = body.varint()?;
    let key = read_nullable(body)?;
    let value = read_nullable(body)?;
    let headers = body.varint()?;
    Ok((timestamp_delta, offset_delta, key, value, headers))
}

fn read_nullable<'a>(body: &mut Reader<'a>) -> Result<Option<&'a [u8]>, WireError> {
    match body.varint()? {
        -1 => Ok(None),
        length => body.take(u64::try_from(length).unwrap_or(u64::MAX)).map(Some),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::header::CHECKSUM;
    use super::*;
    use crate::NodeId;
    use crate::control::{ControlRecord, LeaderChange, LeaderChangeVoter};

    const HEADER: BatchHeader = BatchHeader {
        base_offset: Offset(0),
        epoch: Epoch(1),
        timestamp: Timestamp(1_700_000_000_000),
        control: true,
    };

    fn hex(text: &str) -> Vec<u8> {
        let digits: Vec<u8> = text.bytes().filter(|byte| byte.is_ascii_hexdigit()).collect();
        digits
            .chunks(2)
            .map(|pair| u8::from_str_radix(std::str::from_utf8(pair).unwrap(), 16).unwrap())
            .collect()
    }

    /// Kafka's encoding of a leader change to node 3000, the only voter, in epoch 1.
    const LEADER_CHANGE: &str = "
        00000000000000000000004f0000000102e75949580020000000000000018bcfe568000000018bcfe56800ffffffffffff
        ffffffffffffffff000000013a0000000800000002260000 00000bb80200000bb8000200000bb8000000";

    #[test]
    fn leader_change_batch_matches_kafka_encoding() {
        let voters = vec![LeaderChangeVoter {
            voter_id: NodeId(3000),
            ..Default::default()
        }];
        let change = LeaderChange {
            leader_id: NodeId(3000),
            voters: voters.clone(),
            granting_voters: voters,
            ..Default::default()
        };
        let (key, value) = ControlRecord::LeaderChange(change.clone()).encode();
        let mut builder = BatchBuilder::default();
        builder.push(Some(&key), &value);
        let bytes = builder.finish(HEADER);
        assert_eq!(bytes, hex(LEADER_CHANGE));

        let (batch, length) = Batch::decode(&bytes).unwrap();
        assert_eq!((batch.header, length), (HEADER, 91));
        let record = batch.records().next().unwrap().unwrap();
        assert_eq!(
            ControlRecord::decode(record.key.unwrap(), record.value),
            Ok(ControlRecord::LeaderChange(change))
        );
    }

    #[test]
    fn checksum_detects_any_flipped_bit() {
        let valid = hex(LEADER_CHANGE);
        for position in CHECKSUM.start..valid.len() {
            let mut corrupt = valid.clone();
            corrupt[position] ^= 1;
            assert!(
                matches!(Batch::decode(&corrupt), Err(BatchError::Checksum { .. })),
                "byte {position}"
            );
        }
    }

    #[test]
    fn decode_reports_truncation_at_any_length() {
        let valid = hex(LEADER_CHANGE);
        for end in 0..valid.len() {
            assert!(
                matches!(Batch::decode(&valid[..end]), Err(BatchError::Truncated { .. })),
                "truncated at {end}"
            );
        }
    }

    proptest! {
        #[test]
        fn batch_round_trips(
            values in proptest::collection::vec(proptest::collection::vec(any::<u8>(), 1..40), 1..20),
            base in 0i64..i64::MAX / 2,
            control: bool,
        ) {
            let header = BatchHeader { base_offset: Offset(base), control, ..HEADER };
            let mut builder = BatchBuilder::default();
            for value in &values {
                builder.push(control.then_some(&[0, 0, 0, 2][..]), value);
            }
            let bytes = builder.finish(header);
            let (batch, length) = Batch::decode(&bytes).unwrap();
            prop_assert_eq!(length, bytes.len());
            prop_assert_eq!(batch.header, header);
            let read: Vec<Vec<u8>> = batch.records().map(|record| record.unwrap().value.to_vec()).collect();
            prop_assert_eq!(read, values);
        }

        #[test]
        fn decode_never_panics(mut bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            // Make the header and checksum valid so that record decoding is exercised.
            if bytes.len() > HEADER_LENGTH {
                let length = i32::try_from(bytes.len() - LENGTH_OVERHEAD).unwrap();
                bytes[8..12].copy_from_slice(&length.to_be_bytes());
                bytes[16] = 2;
                bytes[21..23].copy_from_slice(&[0, 0]);
                bytes[23..27].copy_from_slice(&1i32.to_be_bytes());
                bytes[57..61].copy_from_slice(&2i32.to_be_bytes());
                let crc = crc32c::crc32c(&bytes[CHECKSUM.end..]);
                bytes[CHECKSUM].copy_from_slice(&crc.to_be_bytes());
            }
            if let Ok((batch, _)) = Batch::decode(&bytes) {
                prop_assert!(batch.records().count() <= 3);
            }
        }
    }
}
