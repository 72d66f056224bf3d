//! Length-prefixed values: strings, byte strings and arrays.
//!
//! | | flexible | not flexible | null |
//! |---|---|---|---|
//! | string | length + 1, unsigned varint | int16 | 0 or −1 |
//! | bytes, array | length + 1, unsigned varint | int32 | 0 or −1 |

use std::borrow::Cow;

use bytes::Bytes;

use super::{Reader, Wire, WireError, WireErrorKind, WireFormat, write_unsigned_varint};
use crate::messages::EncodeError;
use crate::{NodeId, NodeIds};

/// The format used for values outside a message.
const FLEXIBLE: WireFormat = WireFormat {
    version: 0,
    flexible: true,
};

/// Extra capacity for a blob's length prefix and the fields after it, to avoid reallocating megabytes.
const BLOB_EXTRA_CAPACITY: usize = 64;

/// The width of a length prefix in non-flexible versions.
#[derive(Clone, Copy)]
enum Width {
    Short,
    Long,
}

fn write_length(
    form: WireFormat,
    width: Width,
    length: Option<usize>,
    out: &mut Vec<u8>,
) -> Result<(), EncodeError> {
    if form.flexible {
        write_unsigned_varint(out, length.map_or(0, |length| length as u64 + 1));
        return Ok(());
    }
    let too_long = |length| move |_| EncodeError::TooLong { length };
    match (width, length) {
        (Width::Short, None) => (-1i16).write(out),
        (Width::Long, None) => (-1i32).write(out),
        (Width::Short, Some(length)) => i16::try_from(length).map_err(too_long(length))?.write(out),
        (Width::Long, Some(length)) => i32::try_from(length).map_err(too_long(length))?.write(out),
    }
    Ok(())
}

fn read_length(
    form: WireFormat,
    width: Width,
    reader: &mut Reader<'_>,
    field: &'static str,
) -> Result<Option<u32>, WireError> {
    if form.flexible {
        return reader.compact_length();
    }
    let length = match width {
        Width::Short => i32::from(i16::read(reader, field)?),
        Width::Long => i32::read(reader, field)?,
    };
    match length {
        -1 => Ok(None),
        length => u32::try_from(length)
            .map(Some)
            .map_err(|_| reader.out_of_range(field, length)),
    }
}

fn write_bytes(
    form: WireFormat,
    width: Width,
    bytes: Option<&[u8]>,
    out: &mut Vec<u8>,
) -> Result<(), EncodeError> {
    write_length(form, width, bytes.map(<[u8]>::len), out)?;
    out.extend_from_slice(bytes.unwrap_or_default());
    Ok(())
}

fn read_bytes<'a>(
    form: WireFormat,
    width: Width,
    reader: &mut Reader<'a>,
    field: &'static str,
) -> Result<Option<&'a [u8]>, WireError> {
    let Some(length) = read_length(form, width, reader, field)? else {
        return Ok(None);
    };
    let bytes = reader.take(u64::from(length))?;
    reader.charge::<u8>(bytes.len(), field)?;
    Ok(Some(bytes))
}

/// Implements `write` and `read` using the flexible format.
macro_rules! default_to_flexible {
    () => {
        fn write(&self, out: &mut Vec<u8>) {
            self.write_in(FLEXIBLE, out)
                .expect("the flexible format supports any length");
        }

        fn read(reader: &mut Reader<'_>, field: &'static str) -> Result<Self, WireError> {
            Self::read_in(FLEXIBLE, reader, field)
        }
    };
}

/// Implements `read_in` by reading the nullable type and rejecting null.
macro_rules! read_non_null {
    () => {
        fn read_in(
            form: WireFormat,
            reader: &mut Reader<'_>,
            field: &'static str,
        ) -> Result<Self, WireError> {
            Option::read_in(form, reader, field)?.ok_or_else(|| reader.error(WireErrorKind::Null { field }))
        }
    };
}

/// Implements `Wire` for a string type. `Cow<'static, str>` avoids allocating constant strings.
macro_rules! text {
    ($type:ty) => {
        impl Wire for Option<$type> {
            default_to_flexible!();

            fn write_in(&self, form: WireFormat, out: &mut Vec<u8>) -> Result<(), EncodeError> {
                write_bytes(
                    form,
                    Width::Short,
                    self.as_ref().map(|text| text.as_bytes()),
                    out,
                )
            }

            fn read_in(
                form: WireFormat,
                reader: &mut Reader<'_>,
                field: &'static str,
            ) -> Result<Self, WireError> {
                let Some(bytes) = read_bytes(form, Width::Short, reader, field)? else {
                    return Ok(None);
                };
                let length = bytes.len();
                if length > reader.string_bytes_max {
                    return Err(reader.error(WireErrorKind::StringTooLong { field, length }));
                }
                let text = std::str::from_utf8(bytes).map_err(|_| reader.error(WireErrorKind::NotUtf8))?;
                Ok(Some(text.to_owned().into()))
            }
        }

        impl Wire for $type {
            default_to_flexible!();
            read_non_null!();

            fn write_in(&self, form: WireFormat, out: &mut Vec<u8>) -> Result<(), EncodeError> {
                write_bytes(form, Width::Short, Some(self.as_bytes()), out)
            }
        }
    };
}

text!(String);
text!(Cow<'static, str>);

/// A byte string; `Vec<u8>` would be an array of int8.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, derive_more::Debug)]
#[debug("Blob({} bytes)", _0.len())]
pub struct Blob(pub Vec<u8>);

/// A byte string from a log or snapshot. These can be megabytes long, so they share the frame's buffer.
#[derive(Clone, Default, PartialEq, Eq, derive_more::Debug)]
#[debug("LogBytes({} bytes)", _0.len())]
pub struct LogBytes(pub Bytes);

macro_rules! byte_string {
    ($type:ident, $take:expr) => {
        impl serde::Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                use base64::Engine;
                serializer.serialize_str(&base64::engine::general_purpose::STANDARD.encode(&self.0))
            }
        }

        impl Wire for Option<$type> {
            default_to_flexible!();

            fn write_in(&self, form: WireFormat, out: &mut Vec<u8>) -> Result<(), EncodeError> {
                match self {
                    Some(bytes) => bytes.write_in(form, out),
                    None => write_length(form, Width::Long, None, out),
                }
            }

            fn read_in(
                form: WireFormat,
                reader: &mut Reader<'_>,
                field: &'static str,
            ) -> Result<Self, WireError> {
                let bytes = read_bytes(form, Width::Long, reader, field)?;
                Ok(bytes.map(|bytes| $type($take(reader, bytes))))
            }
        }

        impl Wire for $type {
            default_to_flexible!();
            read_non_null!();

            fn write_in(&self, form: WireFormat, out: &mut Vec<u8>) -> Result<(), EncodeError> {
                out.reserve(self.0.len() + BLOB_EXTRA_CAPACITY);
                write_bytes(form, Width::Long, Some(&self.0), out)
            }
        }
    };
}

byte_string!(Blob, |_: &Reader<'_>, bytes: &[u8]| bytes.to_vec());
byte_string!(
    LogBytes,
    |reader: &Reader<'_>, bytes: &[u8]| match reader.shared {
        Some(frame) => frame.slice_ref(bytes),
        None => Bytes::copy_from_slice(bytes),
    }
);

/// Reads an array length and checks it against the remaining input and the reader's limits.
fn read_count<T>(
    form: WireFormat,
    reader: &mut Reader<'_>,
    field: &'static str,
) -> Result<Option<usize>, WireError> {
    let Some(length) = read_length(form, Width::Long, reader, field)? else {
        return Ok(None);
    };
    let left = reader.remaining();
    // Every element takes at least one byte.
    let count = usize::try_from(length).unwrap_or(usize::MAX);
    if count > left {
        return Err(reader.error(WireErrorKind::Truncated {
            needed: u64::from(length),
            left,
        }));
    }
    if count > reader.array_elements_max {
        return Err(reader.error(WireErrorKind::TooMany { field }));
    }
    reader.charge::<T>(count, field)?;
    Ok(Some(count))
}

impl<T: Wire> Wire for Option<Vec<T>> {
    default_to_flexible!();

    fn write_in(&self, form: WireFormat, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        match self {
            Some(items) => items.write_in(form, out),
            None => write_length(form, Width::Long, None, out),
        }
    }

    fn read_in(form: WireFormat, reader: &mut Reader<'_>, field: &'static str) -> Result<Self, WireError> {
        let Some(count) = read_count::<T>(form, reader, field)? else {
            return Ok(None);
        };
        let mut items = Vec::with_capacity(count);
        for _ in 0..count {
            items.push(T::read_in(form, reader, field)?);
        }
        Ok(Some(items))
    }
}

impl<T: Wire> Wire for Vec<T> {
    default_to_flexible!();
    read_non_null!();

    fn write_in(&self, form: WireFormat, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        write_length(form, Width::Long, Some(self.len()), out)?;
        self.iter().try_for_each(|item| item.write_in(form, out))
    }
}

/// Partitions have several id lists, so these are decoded in bulk.
impl Wire for Option<NodeIds> {
    default_to_flexible!();

    fn write_in(&self, form: WireFormat, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        write_length(form, Width::Long, self.as_ref().map(|ids| ids.len()), out)?;
        self.iter().flatten().for_each(|id| id.write(out));
        Ok(())
    }

    fn read_in(form: WireFormat, reader: &mut Reader<'_>, field: &'static str) -> Result<Self, WireError> {
        let Some(count) = read_count::<NodeId>(form, reader, field)? else {
            return Ok(None);
        };
        let (ids, _) = reader.take(4 * count as u64)?.as_chunks();
        Ok(Some(
            ids.iter().map(|id| NodeId(i32::from_be_bytes(*id))).collect(),
        ))
    }
}

impl Wire for NodeIds {
    default_to_flexible!();
    read_non_null!();

    fn write_in(&self, form: WireFormat, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        write_length(form, Width::Long, Some(self.len()), out)?;
        self.iter().for_each(|id| id.write(out));
        Ok(())
    }
}
