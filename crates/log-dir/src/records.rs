//! Records of a batch in any message format and compression codec.
//!
//! Source: Kafka documentation, "Message Format" and "Old Message Format".

use std::io::{self, Read};

use kraft_bridge_protocol::batch::{Format, HEADER_LENGTH, Header, LENGTH_OVERHEAD, codec};
use kraft_bridge_protocol::messages::EncodeError;
use kraft_bridge_protocol::wire::{Reader, Wire, WireError};
use kraft_bridge_protocol::{Offset, ProducerId};
use lz4_flex::frame::FrameDecoder;

/// Largest accepted size of a batch's records after decompression.
const DECOMPRESSED_BYTES_MAX: u64 = 256 * 1024 * 1024;
/// Start of the header of snappy-java's stream format, which has 16 bytes.
const SNAPPY_MAGIC: &[u8] = b"\x82SNAPPY\0";
/// Header of the LZ4 frames that Kafka writes.
const LZ4_HEADER: &[u8] = b"\x04\x22\x4d\x18\x60\x40\x82";
/// The header with the incorrect checksum that Kafka writes in format v0 (KIP-57).
const LZ4_HEADER_V0: &[u8] = b"\x04\x22\x4d\x18\x60\x40\x1a";

/// A record of a batch.
#[derive(Clone, Copy, Debug)]
pub(super) struct Record<'a> {
    /// Offset field of the record's batch, which orders records of different batches.
    pub(super) batch_offset: Offset,
    /// Producer of the record if it is part of a transaction.
    pub(super) transaction: Option<ProducerId>,
    /// True for a transaction marker.
    pub(super) is_control: bool,
    pub(super) key: Option<&'a [u8]>,
    /// `None` for a tombstone.
    pub(super) value: Option<&'a [u8]>,
}

/// The fields of a record in format v2 that surround its value, as encoded.
#[derive(Clone, Copy, Debug)]
pub(super) struct ValueContext<'a> {
    /// The attributes, the timestamp delta, the offset delta and the key.
    pub(super) before: &'a [u8],
    /// The record headers.
    pub(super) after: &'a [u8],
}

/// Failure to decode or to rewrite a batch.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    /// A field is malformed.
    #[error("malformed record {0}")]
    Wire(#[from] WireError),
    /// The compressed records are corrupt or too large.
    #[error("cannot decompress the batch: {0}")]
    Decompress(#[from] io::Error),
    /// The bytes are not a complete batch.
    #[error("incomplete batch")]
    Incomplete,
    /// The checksum does not match the content.
    #[error("checksum mismatch")]
    Checksum,
    /// A value does not fit an older version of its schema.
    #[error(transparent)]
    Encode(#[from] EncodeError),
    /// The batch is valid, but cannot be rewritten for an older release.
    #[error("{0}")]
    Unconvertible(String),
}

/// Receives each record of a batch.
pub(super) type Visitor<'a> = dyn FnMut(Record<'_>) -> Result<(), RecordError> + 'a;

/// Reads the next batch into `batch`, and returns whether it is complete.
pub(super) fn read_batch(file: &mut impl Read, batch: &mut Vec<u8>) -> io::Result<bool> {
    batch.clear();
    file.take(LENGTH_OVERHEAD as u64).read_to_end(batch)?;
    let length = batch.get(8..).and_then(<[u8]>::first_chunk).copied();
    let Some(Ok(length)) = length.map(|bytes| u64::try_from(i32::from_be_bytes(bytes))) else {
        return Ok(false);
    };
    file.take(length).read_to_end(batch)?;
    Ok(Header::decode(batch).is_some_and(|header| header.size == batch.len() as u64))
}

/// Passes the records of a complete batch to `visit`, in order. Checksums are not verified.
///
/// # Errors
///
/// [`RecordError`] if the batch cannot be decoded, or the first error of `visit`.
pub(super) fn for_each(batch: &[u8], visit: &mut Visitor<'_>) -> Result<(), RecordError> {
    let header = Header::decode(batch).ok_or(RecordError::Incomplete)?;
    if header.format == Format::V2 {
        return for_each_v2(batch, header, &mut |record, _| visit(record));
    }
    let wrapper = old_message(&mut Reader::new(batch))?;
    if header.codec == codec::NONE {
        return visit(wrapper);
    }
    let inner = decompress(header.codec, wrapper.value.unwrap_or_default())?;
    let inner = &mut Reader::new(&inner);
    while inner.remaining() > 0 {
        let record = old_message(inner)?;
        visit(Record {
            batch_offset: wrapper.batch_offset,
            ..record
        })?;
    }
    Ok(())
}

/// Like [`for_each`] for a batch in format v2, and also passes the bytes around each value.
pub(super) fn for_each_v2(
    batch: &[u8],
    header: Header,
    visit: &mut dyn FnMut(Record<'_>, ValueContext<'_>) -> Result<(), RecordError>,
) -> Result<(), RecordError> {
    let body = batch.get(HEADER_LENGTH..).ok_or(RecordError::Incomplete)?;
    let decompressed;
    let records = &mut Reader::new(match header.codec {
        codec::NONE => body,
        codec => {
            decompressed = decompress(codec, body)?;
            &decompressed
        }
    });
    for _ in 0..header.count {
        let bytes = varint_bytes(records)?.unwrap_or_default();
        let record = &mut Reader::new(bytes);
        let _attributes = record.take(1)?;
        let _timestamp_delta = record.varlong()?;
        let _offset_delta = record.varint()?;
        let key = varint_bytes(record)?;
        let before = &bytes[..record.position()];
        let value = varint_bytes(record)?;
        let after = &bytes[record.position()..];
        let record = Record {
            batch_offset: header.offset,
            transaction: header.transaction,
            is_control: header.is_control,
            key,
            value,
        };
        visit(record, ValueContext { before, after })?;
    }
    Ok(())
}

/// Reads a message of format v0 or v1.
fn old_message<'a>(reader: &mut Reader<'a>) -> Result<Record<'a>, WireError> {
    let batch_offset = Offset::read(reader, "offset")?;
    let message = &mut Reader::new(int32_bytes(reader)?.unwrap_or_default());
    let _checksum = message.take(4)?;
    let magic = i8::read(message, "magic")?;
    let _attributes = message.take(1)?;
    let _timestamp = message.take(if magic == 0 { 0 } else { 8 })?;
    Ok(Record {
        batch_offset,
        transaction: None,
        is_control: false,
        key: int32_bytes(message)?,
        value: int32_bytes(message)?,
    })
}

fn decompress(codec: u8, bytes: &[u8]) -> Result<Vec<u8>, RecordError> {
    let decoder: Box<dyn Read> = match codec {
        codec::GZIP => Box::new(flate2::read::MultiGzDecoder::new(bytes)),
        codec::SNAPPY => return decompress_snappy(bytes),
        codec::LZ4 => match bytes.strip_prefix(LZ4_HEADER_V0) {
            Some(blocks) => Box::new(FrameDecoder::new(LZ4_HEADER.chain(blocks))),
            None => Box::new(FrameDecoder::new(bytes)),
        },
        codec::ZSTD => Box::new(zstd::Decoder::new(bytes)?),
        _ => return Err(io::Error::other(format!("unknown compression codec {codec}")).into()),
    };
    let mut plain = Vec::new();
    decoder.take(DECOMPRESSED_BYTES_MAX + 1).read_to_end(&mut plain)?;
    check_size(plain.len())?;
    Ok(plain)
}

/// Decompresses snappy-java's stream format, in which brokers write: a header, then blocks with their
/// lengths.
fn decompress_snappy(bytes: &[u8]) -> Result<Vec<u8>, RecordError> {
    let stream = &mut Reader::new(bytes);
    if !stream.take(16)?.starts_with(SNAPPY_MAGIC) {
        return Err(io::Error::other("missing snappy stream header").into());
    }
    let mut plain = Vec::new();
    while stream.remaining() > 0 {
        let block = int32_bytes(stream)?.unwrap_or_default();
        check_size(plain.len() + snap::raw::decompress_len(block).map_err(io::Error::from)?)?;
        let block = snap::raw::Decoder::new().decompress_vec(block);
        plain.extend(block.map_err(io::Error::from)?);
    }
    Ok(plain)
}

fn check_size(bytes: usize) -> io::Result<()> {
    if bytes as u64 > DECOMPRESSED_BYTES_MAX {
        Err(io::Error::other(format!(
            "more than {DECOMPRESSED_BYTES_MAX} bytes"
        )))
    } else {
        Ok(())
    }
}

fn int32_bytes<'a>(reader: &mut Reader<'a>) -> Result<Option<&'a [u8]>, WireError> {
    let length = i32::read(reader, "length")?;
    nullable_bytes(reader, length)
}

fn varint_bytes<'a>(reader: &mut Reader<'a>) -> Result<Option<&'a [u8]>, WireError> {
    let length = reader.varint()?;
    nullable_bytes(reader, length)
}

/// Takes `length` bytes; a negative length means null.
fn nullable_bytes<'a>(reader: &mut Reader<'a>, length: i32) -> Result<Option<&'a [u8]>, WireError> {
    let length = u64::try_from(length).ok();
    length.map(|length| reader.take(length)).transpose()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Returns the format and codec, and the bytes, of each line of the fixture.
    fn kafka_batches() -> Vec<(&'static str, Vec<u8>)> {
        let lines = include_str!("../../../fixtures/batches/kafka-3.9.2.tsv").lines();
        let batch = |line: &'static str| {
            let (name, hex) = line.rsplit_once('\t').unwrap();
            let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap();
            (name, (0..hex.len()).step_by(2).map(byte).collect())
        };
        lines.map(batch).collect()
    }

    fn decode(mut bytes: &[u8]) -> Result<String, RecordError> {
        let mut text = String::new();
        while let Some(header) = Header::decode(bytes) {
            let size = usize::try_from(header.size).unwrap();
            let (batch, rest) = bytes.split_at_checked(size).ok_or(RecordError::Incomplete)?;
            for_each(batch, &mut |record| {
                let [key, value] =
                    [record.key, record.value].map(|it| String::from_utf8_lossy(it.unwrap_or(b"null")));
                text += &format!("{key}={value} ");
                Ok(())
            })?;
            bytes = rest;
        }
        Ok(text)
    }

    #[test]
    fn every_format_and_codec_of_kafka_is_decoded() {
        let batches = kafka_batches();
        assert_eq!(batches.len(), 13);
        for (name, bytes) in batches {
            assert_eq!(decode(&bytes).expect(name), "a=1 b=null ", "{name}");
        }
    }

    proptest! {
        #[test]
        fn damaged_batch_does_not_panic(line in 0..13usize, at in any::<prop::sample::Index>(), byte in any::<u8>()) {
            let (_, mut bytes) = kafka_batches().swap_remove(line);
            *at.get_mut(&mut bytes) = byte;
            let _decoded = decode(&bytes);
        }
    }
}
