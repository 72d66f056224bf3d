//! The `messages!` macro, which generates a struct, defaults, codec and JSON from a table of fields.
//!
//! ```text
//! messages! {
//!     /// Message documentation.
//!     PartitionRecord (key 3, versions 0..=2) {
//!         /// Field documentation.
//!         replicas: Vec<NodeId>, since 0;
//!         /// A tagged field, omitted when it has its default value.
//!         recovery: LeaderRecovery = LeaderRecovery::Recovered, since 0, tag 0;
//!     }
//! }
//! ```
//!
//! Fields are listed in wire order, and tagged fields in tag order. Array elements are messages without a
//! key. They use the enclosing message's version, clamped to their own range. Unknown tags are preserved.
//!
//! Mark a removed field with `since 0, until 14`. Encoding fails if a field is set but the version does not
//! have it, because omitting it would change the meaning. `since 17 or dropped` marks a field that can safely
//! be omitted (Kafka's `ignorable`), so callers need not check the version. If early versions are not
//! flexible, write `(key 36, versions 0..=2, flexible since 2)` or `flexible since never`.
//!
//! A request names its response, as in `VoteRequest (key 52, versions 0..=2) -> VoteResponse`, and thereby
//! implements [`Request`](crate::rpc::Request).
//!
//! Source: KIP-482 for the layout; the message schemas in Kafka's jars for the tables.

use std::ops::RangeInclusive;

use crate::wire::{Reader, WireError, WireErrorKind, WireFormat, write_unsigned_varint};

/// A message declared with [`messages!`](crate::messages!).
pub trait Message: Sized + Default {
    /// Name of the schema.
    const NAME: &'static str;
    /// API key or record type; 0 if the message has none.
    const KEY: u32;
    /// Supported versions.
    const VERSIONS: RangeInclusive<i16>;

    /// First flexible version (KIP-482), or [`i16::MAX`] if there is none.
    const FLEXIBLE_SINCE: i16;

    /// Appends the body, encoded in the given format.
    ///
    /// # Errors
    ///
    /// Returns [`EncodeError`] if a field is set that the format does not support.
    fn encode_in(&self, form: WireFormat, out: &mut Vec<u8>) -> Result<(), EncodeError>;

    /// Decodes the body from the given format.
    ///
    /// # Errors
    ///
    /// Returns [`WireError`] if the body is malformed.
    fn decode_in(form: WireFormat, reader: &mut Reader<'_>) -> Result<Self, WireError>;

    /// Appends the body, encoded at `version`.
    ///
    /// # Errors
    ///
    /// Returns [`EncodeError`] if the version is unsupported or does not have a field that is set.
    fn encode(&self, version: i16, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        Self::check_version(version)?;
        self.encode_in(Self::form(version), out)
    }

    /// Decodes the body at `version`.
    ///
    /// # Errors
    ///
    /// Returns [`WireError`] if the version is unsupported or the body is malformed.
    fn decode(version: i16, reader: &mut Reader<'_>) -> Result<Self, WireError> {
        Self::check_version(version).map_err(|problem| reader.error(problem))?;
        Self::decode_in(Self::form(version), reader)
    }

    /// Returns the wire format of `version`.
    fn form(version: i16) -> WireFormat {
        WireFormat {
            version,
            flexible: version >= Self::FLEXIBLE_SINCE,
        }
    }

    /// Checks that `version` is supported.
    ///
    /// # Errors
    ///
    /// Returns [`WireErrorKind::Version`] if it is not.
    fn check_version(version: i16) -> Result<(), WireErrorKind> {
        if Self::VERSIONS.contains(&version) {
            return Ok(());
        }
        Err(WireErrorKind::Version {
            message: Self::NAME,
            version: i64::from(version),
            lowest: *Self::VERSIONS.start(),
            highest: *Self::VERSIONS.end(),
        })
    }
}

/// An error encoding a message at a given version.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EncodeError {
    /// The version is not supported.
    #[error(transparent)]
    Version(#[from] WireErrorKind),
    /// A field is set that does not exist in this version.
    #[error("{message} version {version} has no field {field}, which is set")]
    FieldNotInVersion {
        /// Message name.
        message: &'static str,
        /// Field name.
        field: &'static str,
        /// The requested version.
        version: i16,
    },
    /// A value is too long for a non-flexible version.
    #[error("length {length} exceeds the limit of a non-flexible message version")]
    TooLong {
        /// Length of the value, in bytes or elements.
        length: usize,
    },
}

/// A tagged field that is not in the schema.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
pub struct UnknownTag {
    /// The tag.
    pub tag: u32,
    /// The raw value.
    pub bytes: crate::wire::Blob,
}

/// Writes a tagged section, merging known and unknown tags in ascending order.
#[derive(Debug)]
pub struct TagWriter<'a> {
    out: &'a mut Vec<u8>,
    /// Position of the field count in `out`.
    count_position: usize,
    count: u64,
    /// Unknown tags that have not been written yet.
    unknown: &'a [UnknownTag],
}

impl<'a> TagWriter<'a> {
    /// Starts a tagged section. `unknown` must be sorted by tag.
    pub fn new(unknown: &'a [UnknownTag], out: &'a mut Vec<u8>) -> TagWriter<'a> {
        let count_position = out.len();
        out.push(0);
        TagWriter {
            out,
            count_position,
            count: 0,
            unknown,
        }
    }

    /// Adds a field with a non-default value. Tags must be added in ascending order.
    ///
    /// # Errors
    ///
    /// Returns [`EncodeError`] if the value cannot be encoded in this format.
    pub fn add(
        &mut self,
        tag: u32,
        value: &impl crate::wire::Wire,
        form: WireFormat,
    ) -> Result<(), EncodeError> {
        let below = self.unknown.partition_point(|unknown| unknown.tag < tag);
        self.add_unknown(below);
        self.count += 1;
        write_unsigned_varint(self.out, u64::from(tag));
        let size_position = self.out.len();
        self.out.push(0);
        value.write_in(form, self.out)?;
        let size = self.out.len() - size_position - 1;
        self.patch_varint(size_position, size as u64);
        Ok(())
    }

    /// Writes the remaining unknown tags and the field count.
    pub fn finish(mut self) {
        self.add_unknown(self.unknown.len());
        self.patch_varint(self.count_position, self.count);
    }

    /// Writes the next `count` unknown tags.
    fn add_unknown(&mut self, count: usize) {
        let (next, rest) = self.unknown.split_at(count);
        for unknown in next {
            write_unsigned_varint(self.out, u64::from(unknown.tag));
            write_unsigned_varint(self.out, unknown.bytes.0.len() as u64);
            self.out.extend_from_slice(&unknown.bytes.0);
        }
        self.count += count as u64;
        self.unknown = rest;
    }

    /// Replaces the placeholder byte at `at` with a varint.
    fn patch_varint(&mut self, at: usize, number: u64) {
        // Fast path: the value fits in the placeholder byte.
        if let Ok(byte @ 0..0x80) = u8::try_from(number) {
            self.out[at] = byte;
            return;
        }
        let mut bytes = Vec::new();
        write_unsigned_varint(&mut bytes, number);
        self.out.splice(at..=at, bytes);
    }
}

/// Reads a tagged section and returns the unknown tags. `known` decodes a field and returns true if it
/// recognizes the tag.
///
/// # Errors
///
/// Returns [`WireErrorKind::Tag`] if tags are out of order or a field does not match its declared size.
pub fn read_tags(
    reader: &mut Reader<'_>,
    mut known: impl FnMut(u32, &mut Reader<'_>) -> Result<bool, WireError>,
) -> Result<Vec<UnknownTag>, WireError> {
    let mut unknown = Vec::new();
    let mut next_tag = 0;
    let count = reader.unsigned_varint()?;
    for _ in 0..count {
        let tag = reader.unsigned_varint()?;
        if tag < next_tag {
            return Err(reader.error(WireErrorKind::Tag { tag }));
        }
        next_tag = tag.saturating_add(1);
        let size = reader.unsigned_varint()?;
        let start = reader.position();
        let bytes = reader.take(u64::from(size))?;
        let shift = |error: WireError| WireError {
            position: start + error.position,
            ..error
        };
        let (is_known, left) = reader.nested(bytes, |field| (known(tag, field), field.remaining()));
        if !is_known.map_err(shift)? {
            reader.charge::<u8>(bytes.len(), "unknown tags")?;
            reader.charge::<[UnknownTag; 3]>(1, "unknown tags")?;
            unknown.push(UnknownTag {
                tag,
                bytes: crate::wire::Blob(bytes.to_vec()),
            });
        } else if left > 0 {
            return Err(reader.error(WireErrorKind::Tag { tag }));
        }
    }
    Ok(unknown)
}

/// Declares messages as tables of fields. See the module documentation for the syntax.
#[macro_export]
macro_rules! messages {
    ($(
        $(#[$doc:meta])*
        $name:ident (
            $(key $key:literal,)? versions $low:literal..=$high:literal $(, flexible since $flexible:tt)?
        ) $(-> $response:ident)? {
            $(
                $(#[$field_doc:meta])*
                $field:ident: $type:ty $(= $default:expr)?,
                since $since:literal $(, until $until:literal)? $(or $dropped:ident)? $(, tag $tag:literal)?;
            )*
        }
    )*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, serde::Serialize)]
        #[serde(rename_all = "camelCase")]
        pub struct $name {
            $( $(#[$field_doc])* pub $field: $type, )*
            /// Tagged fields from a newer schema, preserved verbatim.
            #[serde(skip_serializing_if = "Vec::is_empty")]
            pub unknown_tags: Vec<$crate::messages::UnknownTag>,
        }

        impl Default for $name {
            fn default() -> Self {
                $name {
                    $( $field: $crate::messages!(@default $type $(, $default)?), )*
                    unknown_tags: Vec::new(),
                }
            }
        }

        impl $crate::messages::Message for $name {
            const NAME: &'static str = stringify!($name);
            const KEY: u32 = 0 $(+ $key)?;
            const VERSIONS: std::ops::RangeInclusive<i16> = $low..=$high;

            const FLEXIBLE_SINCE: i16 = $crate::messages!(@flexible $($flexible)?);

            #[allow(unused_mut, unused_comparisons, unused_variables, reason = "a table may have no tags, and fields since 0")]
            fn encode_in(
                &self,
                form: $crate::wire::WireFormat,
                out: &mut Vec<u8>,
            ) -> Result<(), $crate::messages::EncodeError> {
                let version = form.version;
                let unsupported = |field| Err($crate::messages::EncodeError::FieldNotInVersion {
                    message: stringify!($name),
                    field,
                    version,
                });
                $(
                    if !$crate::messages!(@versions $since $(, $until)?).contains(&version) {
                        $crate::messages!(
                            @unsupported unsupported, self.$field, stringify!($field),
                            ($crate::messages!(@default $type $(, $default)?)), $type $(, $dropped)?
                        );
                    } else {
                        $crate::messages!(@write_plain self.$field, form, out $(, $tag)?);
                    }
                )*
                if !form.flexible {
                    return if self.unknown_tags.is_empty() { Ok(()) } else { unsupported("unknown_tags") };
                }
                let mut tags = $crate::messages::TagWriter::new(&self.unknown_tags, out);
                $( $crate::messages!(
                    @write_tagged tags, form, $since, self.$field,
                    ($crate::messages!(@default $type $(, $default)?)), $type $(, $tag)?
                ); )*
                tags.finish();
                Ok(())
            }

            #[allow(unused_mut, unused_comparisons, unused_variables, reason = "same as for encode_in")]
            fn decode_in(
                form: $crate::wire::WireFormat,
                reader: &mut $crate::wire::Reader<'_>,
            ) -> Result<Self, $crate::wire::WireError> {
                let version = form.version;
                $(
                    let is_present = $crate::messages!(@versions $since $(, $until)?).contains(&version);
                    let mut $field: $type = $crate::messages!(
                        @read_plain is_present, form, reader, stringify!($field),
                        ($crate::messages!(@default $type $(, $default)?)) $(, $tag)?
                    );
                )*
                let mut unknown_tags = Vec::new();
                if form.flexible {
                    unknown_tags = $crate::messages::read_tags(reader, |tag, reader| {
                        $( $crate::messages!(
                            @read_tagged tag, form, $since, $field, reader, stringify!($field) $(, $tag)?
                        ); )*
                        Ok(false)
                    })?;
                }
                Ok($name { $( $field, )* unknown_tags })
            }
        }

        $( impl $crate::rpc::Request for $name {
            type Response = $response;
        } )?

        impl $crate::wire::Wire for $name {
            fn write(&self, out: &mut Vec<u8>) {
                <Self as $crate::messages::Message>::encode(self, $high, out)
                    .expect("the highest version has every field");
            }

            fn read(
                reader: &mut $crate::wire::Reader<'_>,
                _field: &'static str,
            ) -> Result<Self, $crate::wire::WireError> {
                <Self as $crate::messages::Message>::decode($high, reader)
            }

            fn write_in(
                &self,
                form: $crate::wire::WireFormat,
                out: &mut Vec<u8>,
            ) -> Result<(), $crate::messages::EncodeError> {
                let form = $crate::wire::WireFormat { version: form.version.clamp($low, $high), ..form };
                <Self as $crate::messages::Message>::encode_in(self, form, out)
            }

            fn read_in(
                form: $crate::wire::WireFormat,
                reader: &mut $crate::wire::Reader<'_>,
                _field: &'static str,
            ) -> Result<Self, $crate::wire::WireError> {
                let form = $crate::wire::WireFormat { version: form.version.clamp($low, $high), ..form };
                <Self as $crate::messages::Message>::decode_in(form, reader)
            }
        }
    )*};

    (@versions $since:literal) => { ($since..) };
    (@versions $since:literal, $until:literal) => { ($since..=$until) };

    (@flexible) => { 0 };
    (@flexible never) => { i16::MAX };
    (@flexible $since:literal) => { $since };

    (@default $type:ty, $default:expr) => { $default };
    (@default $type:ty) => { <$type>::default() };

    (@unsupported $unsupported:ident, $value:expr, $field:expr, $default:expr, $type:ty, dropped) => {};
    (@unsupported $unsupported:ident, $value:expr, $field:expr, $default:expr, $type:ty) => {
        let default: $type = $default;
        if $value != default {
            return $unsupported($field);
        }
    };

    (@write_plain $value:expr, $form:ident, $out:ident, $tag:literal) => {};
    (@write_plain $value:expr, $form:ident, $out:ident) => {
        $crate::wire::Wire::write_in(&$value, $form, $out)?
    };

    (@write_tagged $tags:ident, $form:ident, $since:literal, $value:expr, $default:expr, $type:ty, $tag:literal) => {
        let default: $type = $default;
        if $form.version >= $since && $value != default {
            $tags.add($tag, &$value, $form)?;
        }
    };
    (@write_tagged $tags:ident, $form:ident, $since:literal, $value:expr, $default:expr, $type:ty) => {};

    (@read_plain $is_present:ident, $form:ident, $reader:ident, $field:expr, $default:expr, $tag:literal) => { $default };
    (@read_plain $is_present:ident, $form:ident, $reader:ident, $field:expr, $default:expr) => {
        if $is_present {
            $crate::wire::Wire::read_in($form, $reader, $field)?
        } else {
            $default
        }
    };

    (@read_tagged $found:ident, $form:ident, $since:literal, $value:expr, $reader:ident, $field:expr, $tag:literal) => {
        if $found == $tag && $form.version >= $since {
            $value = $crate::wire::Wire::read_in($form, $reader, $field)?;
            return Ok(true);
        }
    };
    (@read_tagged $found:ident, $form:ident, $since:literal, $value:expr, $reader:ident, $field:expr) => {};
}

#[cfg(test)]
#[expect(unreachable_pub, reason = "the macro always declares public items")]
mod tests {
    use super::*;
    use crate::wire::Blob;

    messages! {
        /// A message with one known tag.
        Tagged (versions 0..=0) {
            /// The only field.
            text: String, since 0, tag 2;
        }
    }

    fn unknown(tags: impl IntoIterator<Item = u32>) -> Vec<UnknownTag> {
        let tags = tags.into_iter().map(|tag| UnknownTag {
            tag,
            bytes: Blob(vec![7; 3]),
        });
        tags.collect()
    }

    fn encoded(message: &Tagged) -> Vec<u8> {
        let mut bytes = Vec::new();
        message.encode(0, &mut bytes).unwrap();
        assert_eq!(Tagged::decode(0, &mut Reader::new(&bytes)).as_ref(), Ok(message));
        bytes
    }

    #[test]
    fn unknown_tags_round_trip_in_order() {
        let message = Tagged {
            text: "a".to_owned(),
            unknown_tags: unknown([1, 5]),
        };
        assert_eq!(
            encoded(&message),
            [3, 1, 3, 7, 7, 7, 2, 2, 2, b'a', 5, 3, 7, 7, 7]
        );
    }

    #[test]
    fn long_field_and_many_tags_round_trip() {
        let text = "a".repeat(300);
        let long = Tagged {
            text: text.clone(),
            unknown_tags: Vec::new(),
        };
        assert_eq!(encoded(&long)[..5], [1, 2, 0xae, 0x02, 0xad]);
        encoded(&Tagged {
            text,
            unknown_tags: unknown((0..200).filter(|tag| *tag != 2)),
        });
    }
}
