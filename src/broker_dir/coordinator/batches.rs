//! The conversion of one batch.
//!
//! Only the length, the checksum, the compression codec and the record count of the header change. A batch
//! without records remains, as it does after compaction, so the log keeps its end offset, leader epochs and
//! producer state. The base timestamp stays too, because the records' timestamps are relative to it even when it
//! is a delete horizon (KIP-534).
//!
//! See [`kraft_bridge_protocol::batch`] for the layout of the header.

use std::io::Write;
use std::ops::Range;

use flate2::Compression;
use flate2::write::GzEncoder;
use kraft_bridge_protocol::batch::{HEADER_LENGTH, LENGTH_OVERHEAD};
use kraft_bridge_protocol::wire::write_varint;

use super::compression::is_supported;
use super::values::{self, Edit};
use super::{Conversion, CoordinatorTopic};
use crate::broker_dir::records::{self, RecordError, ValueContext};
use crate::broker_dir::segments::{COMPRESSION, Format, Header, codec};

const LENGTH: Range<usize> = 8..12;
const CHECKSUM: Range<usize> = 17..21;
/// Position of the lower byte of the attributes.
const ATTRIBUTES: usize = 22;
const RECORD_COUNT: Range<usize> = 57..61;

/// The lowest default of `message.max.bytes`. The followers of old releases cannot replicate a larger batch.
const MESSAGE_BYTES_MAX: usize = 1_000_012;
/// Records of more than this size are compressed, so that a full batch does not grow beyond the broker's limit.
const UNCOMPRESSED_BYTES_MAX: usize = 64 * 1024;

/// Returns a complete batch as the release reads it; `None` if it needs no change.
///
/// # Errors
///
/// [`RecordError`] if a record cannot be decoded or converted.
pub(super) fn convert(
    topic: CoordinatorTopic,
    batch: &[u8],
    conversion: &Conversion,
) -> Result<Option<Vec<u8>>, RecordError> {
    let header = Header::decode(batch).ok_or(RecordError::Incomplete)?;
    if header.format < Format::V2 {
        records::for_each(
            batch,
            &mut |record| match values::convert(topic, record, conversion)? {
                Edit::Keep => Ok(()),
                _ => Err(RecordError::Unconvertible(
                    "a record in message format v0 or v1 is too new".to_owned(),
                )),
            },
        )?;
        return Ok(None);
    }
    let (mut body, mut count) = (Vec::new(), 0);
    let mut is_changed = !is_supported(header.codec, conversion.release);
    records::for_each_v2(batch, header.codec, &mut |record, context| {
        let edit = values::convert(topic, record, conversion)?;
        is_changed |= edit != Edit::Keep;
        match edit {
            Edit::Keep => write_record(&mut body, context, record.value),
            Edit::Replace(value) => write_record(&mut body, context, Some(&value)),
            Edit::Remove => return Ok(()),
        }
        count += 1;
        Ok(())
    })?;
    is_changed
        .then(|| rebuild(batch, header.codec, &body, count))
        .transpose()
}

/// Returns true if a complete batch in format v2 has the checksum of its content.
pub(super) fn has_valid_checksum(batch: &[u8]) -> bool {
    batch[CHECKSUM] == checksum(batch)
}

fn checksum(batch: &[u8]) -> [u8; 4] {
    crc32c::crc32c(&batch[CHECKSUM.end..]).to_be_bytes()
}

fn write_record(out: &mut Vec<u8>, context: ValueContext<'_>, value: Option<&[u8]>) {
    let length = |bytes: &[u8]| (bytes.len() as u64).cast_signed();
    let mut record = context.before.to_vec();
    write_varint(&mut record, value.map_or(-1, length));
    record.extend(value.unwrap_or_default());
    record.extend(context.after);
    write_varint(out, length(&record));
    out.extend(record);
}

/// Returns a batch with the header of `original` and the `count` records in `body`.
fn rebuild(original: &[u8], original_codec: u8, body: &[u8], count: i32) -> Result<Vec<u8>, RecordError> {
    let mut batch = original[..HEADER_LENGTH].to_vec();
    batch[ATTRIBUTES] &= !COMPRESSION;
    if count > 0 && (original_codec != codec::NONE || body.len() > UNCOMPRESSED_BYTES_MAX) {
        // Every release reads gzip, without a native library.
        batch[ATTRIBUTES] |= codec::GZIP;
        let mut encoder = GzEncoder::new(batch, Compression::default());
        encoder.write_all(body)?;
        batch = encoder.finish()?;
    } else {
        batch.extend(body);
    }
    let length = i32::try_from(batch.len() - LENGTH_OVERHEAD).ok();
    let Some(length) = length.filter(|_| batch.len() <= original.len().max(MESSAGE_BYTES_MAX)) else {
        return Err(RecordError::Unconvertible(format!(
            "the converted batch has {} bytes, more than the default of message.max.bytes",
            batch.len()
        )));
    };
    batch[LENGTH].copy_from_slice(&length.to_be_bytes());
    batch[RECORD_COUNT].copy_from_slice(&count.to_be_bytes());
    let checksum = checksum(&batch);
    batch[CHECKSUM].copy_from_slice(&checksum);
    Ok(batch)
}
