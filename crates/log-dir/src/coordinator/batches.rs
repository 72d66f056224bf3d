//! The conversion of one batch.
//!
//! Only the length, the checksum, the compression codec and the record count of the header change. A batch
//! without records remains, as it does after compaction, so the log keeps its end offset, leader epochs and
//! producer state. The base timestamp stays too, because the records' timestamps are relative to it even when it
//! is a delete horizon (KIP-534).

use std::io::Write;

use flate2::Compression;
use flate2::write::GzEncoder;
use kraft_bridge_protocol::batch::{Format, HEADER_LENGTH, Header, codec, update_header};
use kraft_bridge_protocol::wire::write_varint;

use super::compression::is_supported;
use super::values::{self, Edit};
use super::{Conversion, CoordinatorTopic};
use crate::records::{self, RecordError, ValueContext};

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
    records::for_each_v2(batch, header, &mut |record, context| {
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
    let codec = if count > 0 && (original_codec != codec::NONE || body.len() > UNCOMPRESSED_BYTES_MAX) {
        // Every release reads gzip, without a native library.
        let mut encoder = GzEncoder::new(batch, Compression::default());
        encoder.write_all(body)?;
        batch = encoder.finish()?;
        codec::GZIP
    } else {
        batch.extend(body);
        codec::NONE
    };
    if batch.len() > original.len().max(MESSAGE_BYTES_MAX) {
        return Err(RecordError::Unconvertible(format!(
            "the converted batch has {} bytes, more than the default of message.max.bytes",
            batch.len()
        )));
    }
    update_header(&mut batch, codec, count);
    Ok(batch)
}
