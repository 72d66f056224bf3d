//! Kafka's 128-bit ids. Their text form is 22 characters of unpadded URL-safe base64.

use std::fmt;
use std::str::FromStr;

use base64::Engine;
use base64::alphabet::URL_SAFE;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};

/// As lenient as Java's decoder: padding is optional and trailing bits are ignored.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &URL_SAFE,
    GeneralPurposeConfig::new()
        .with_encode_padding(false)
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true),
);

/// A topic id, directory id, incarnation id or ACL id.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Debug)]
#[debug("{self}")]
pub struct Uuid(pub [u8; 16]);

impl Uuid {
    /// The zero id, meaning "no id". As a directory id, MIGRATING (the directory is not known yet).
    pub const ZERO: Uuid = Uuid::from_u128(0);
    /// The topic id of `__cluster_metadata`. As a directory id, UNASSIGNED.
    pub const ONE: Uuid = Uuid::from_u128(1);
    /// Directory id of a replica in an unknown offline directory (LOST).
    pub const LOST: Uuid = Uuid::from_u128(2);

    /// Creates an id from the big-endian bytes of `value`.
    pub const fn from_u128(value: u128) -> Uuid {
        Uuid(value.to_be_bytes())
    }

    /// Creates a version 4 UUID (RFC 9562) from 122 of the given bits.
    pub const fn version_4(mut bytes: [u8; 16]) -> Uuid {
        bytes[6] = bytes[6] & 0x0f | 0x40;
        bytes[8] = bytes[8] & 0x3f | 0x80;
        Uuid(bytes)
    }

    /// Returns `None` if the text form starts with a dash, which a CLI would parse as an option.
    pub fn without_leading_dash(self) -> Option<Uuid> {
        // In URL-safe base64, a dash encodes the 6-bit value 62.
        (self.0[0] >> 2 != 62).then_some(self)
    }

    /// Returns true if this is one of the first 100 directory ids, which Kafka reserves.
    pub fn is_reserved_directory(self) -> bool {
        u128::from_be_bytes(self.0) < 100
    }
}

impl fmt::Display for Uuid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&BASE64.encode(self.0))
    }
}

impl serde::Serialize for Uuid {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// An error parsing a Kafka UUID.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not a Kafka uuid: expected 16 bytes in URL-safe base64, 22 characters")]
pub struct ParseUuidError {
    /// The invalid input.
    pub text: String,
}

impl FromStr for Uuid {
    type Err = ParseUuidError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let error = || ParseUuidError {
            text: text.to_owned(),
        };
        let bytes = BASE64.decode(text).map_err(|_| error())?;
        Ok(Uuid(bytes.try_into().map_err(|_| error())?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_url_safe_base64_without_padding() {
        for (text, value) in [
            (
                "AAECAwQFBgcICQoLDA0ODw",
                0x0001_0203_0405_0607_0809_0a0b_0c0d_0e0f,
            ),
            (
                "Yk3vWq1xTLa0hM6tPz8sCg",
                0x624d_ef5a_ad71_4cb6_b484_cead_3f3f_2c0a,
            ),
            ("AAAAAAAAAAAAAAAAAAAAAQ", 1),
        ] {
            assert_eq!(text.parse(), Ok(Uuid::from_u128(value)));
            assert_eq!(Uuid::from_u128(value).to_string(), text);
        }
    }

    #[test]
    fn leading_dash_is_detected_from_bytes() {
        for first in 0..=u8::MAX {
            let id = Uuid([first; 16]);
            let has_dash = id.to_string().starts_with('-');
            assert_eq!(id.without_leading_dash(), (!has_dash).then_some(id), "{id}");
        }
    }

    #[test]
    fn parse_accepts_leading_dash_and_padding() {
        assert!("-k3vWq1xTLa0hM6tPz8sCg".parse::<Uuid>().is_ok());
        assert_eq!("AAAAAAAAAAAAAAAAAAAAAQ==".parse(), Ok(Uuid::ONE));
    }

    #[test]
    fn parse_rejects_other_lengths() {
        for text in ["", "AAAA", "AAAAAAAAAAAAAAAAAAAAAAAA", "not base64 at all!!!!!"] {
            assert!(text.parse::<Uuid>().is_err(), "{text:?}");
        }
    }
}
