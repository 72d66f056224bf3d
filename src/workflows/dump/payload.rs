//! Formats a znode and its payload on one line, with secrets redacted.

use std::fmt;

use itertools::Itertools;
use kraft_bridge_migration::capture::redact;
use kraft_bridge_migration::secrets::is_shown;
use kraft_bridge_migration::znode::Stat;
use serde::Serialize;

use super::REDACTED;

/// A znode payload with secrets redacted.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) enum Payload {
    /// UTF-8 text.
    #[serde(rename = "data")]
    Text(String),
    /// Binary data, hex-encoded.
    #[serde(rename = "dataHex")]
    Hex(String),
}

impl Payload {
    /// Redacts the payload of the znode at `path`, which may include any chroot.
    pub(super) fn new(path: &str, data: &[u8]) -> Payload {
        let mut segments = path.split('/').tuple_windows();
        let redacted = if segments.any(|it| {
            matches!(
                it,
                ("config", "brokers" | "clients" | "ips" | "topics" | "users", _)
            )
        }) {
            redact::replace_secrets(data, |key, value| !is_shown(key, value), REDACTED).into_owned()
        } else {
            data.to_vec()
        };
        String::from_utf8(redacted).map_or_else(
            |binary| Payload::Hex(hex::encode(binary.as_bytes())),
            Payload::Text,
        )
    }
}

impl fmt::Display for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Payload::Text(text) if text.is_empty() => f.write_str("(empty)"),
            Payload::Text(text) if text.contains(char::is_control) => write!(f, "{text:?}"),
            Payload::Text(text) => f.write_str(text),
            Payload::Hex(digits) => write!(f, "0x{digits}"),
        }
    }
}

/// Output line for a znode.
#[derive(Debug, Serialize)]
#[serde(tag = "kind", rename = "znode")]
pub(super) struct ZnodeLine<'a> {
    /// Byte position in a ZooKeeper snapshot; `None` for a capture.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) position: Option<u64>,
    pub(super) path: &'a str,
    #[serde(flatten)]
    pub(super) payload: Payload,
    pub(super) stat: Stat,
}

impl fmt::Display for ZnodeLine<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(position) = self.position {
            write!(f, "byte {position} ")?;
        }
        let Stat {
            czxid,
            mzxid,
            version,
            ephemeral_owner,
            ..
        } = self.stat;
        write!(f, "{} version {version} czxid {czxid} mzxid {mzxid}", self.path)?;
        if ephemeral_owner != 0 {
            write!(f, " owner 0x{ephemeral_owner:x}")?;
        }
        write!(f, ": {}", self.payload)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credential_is_redacted_under_any_chroot() {
        let data = br#"{"version":1,"config":{"SCRAM-SHA-256":"salt=x"}}"#;
        for path in [
            "/config/users/alice",
            "/kafka/config/users/alice",
            "/config/kafka/config/users/alice",
        ] {
            let Payload::Text(text) = Payload::new(path, data) else {
                panic!("{path}");
            };
            assert!(
                text.contains(REDACTED) && !text.contains("salt"),
                "{path}: {text}"
            );
        }
    }

    #[test]
    fn payload_is_formatted_on_one_line() {
        let lines = [
            (&b"a\nb"[..], r#""a\nb""#),
            (b"{\"version\":1}", "{\"version\":1}"),
            (b"\xff\x00", "0xff00"),
            (b"", "(empty)"),
        ];
        for (data, expected) in lines {
            assert_eq!(Payload::new("/brokers/topics/orders", data).to_string(), expected);
        }
    }
}
