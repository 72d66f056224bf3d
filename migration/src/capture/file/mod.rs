//! The capture file format. It is portable, and an incomplete file is rejected.
//!
//! ```text
//!  header, 49 bytes              all integers big-endian
//!     0   8  "KBCAPTUR"
//!     8   4  format version      1
//!    12   1  secrets             0 included, 1 redacted, 2 encrypted
//!    13  16  salt                for key derivation; 0 unless encrypted
//!    29  16  key check           detects a wrong passphrase; 0 unless encrypted
//!    45   4  CRC-32 of bytes 0 to 44
//!  frames, the trailer last
//!     0   1  kind                1 events, 2 events (zstd), 3 trailer
//!     1   4  events length       as bincode, before compression
//!     5   4  body length
//!     9   4  CRC-32 of kind, lengths and body
//!    13   n  body
//! ```
//!
//! A frame that zstd would shrink by more than 512 KiB stays uncompressed, which bounds a reader's memory at
//! twice the file size plus 1 MiB. Events (znode, deleted, unreadable) and the trailer use bincode 2's
//! standard configuration (little-endian varints). The trailer contains the capture summary and the SHA-256
//! of all preceding bytes, which detects truncated and spliced files.
//!
//! In an encrypted file, each body is encrypted with ChaCha20-Poly1305. The key is derived from the
//! passphrase and the salt with Argon2id (19 MiB, 2 passes, 1 lane). The nonce is the frame number (12
//! bytes), and the associated data is the frame's kind and events length. The key check is the tag of an
//! empty message under the all-ones nonce. In a redacted file, each secret is replaced by
//! [`crate::znode::redacted::REDACTED_SECRET`].

mod cipher;
mod frame;
mod reader;
mod writer;

#[cfg(test)]
mod tests;

use bincode::{BorrowDecode, Encode};
pub use reader::CaptureFile;
pub use writer::{CaptureFileError, CaptureFileWriter};

use super::CaptureSummary;
use crate::znode::{Stat, Zxid};

/// Magic bytes of a capture file.
pub(crate) const MAGIC: [u8; 8] = *b"KBCAPTUR";
const FORMAT_VERSION: u32 = 1;
const HEADER_BYTES: usize = 49;

/// The storage mode of secrets in a capture file.
#[derive(Clone, Copy, derive_more::Debug)]
pub enum SecretsMode<'a> {
    /// Secrets are stored unencrypted.
    Included,
    /// Secrets are redacted. The capture can be inspected, but its users cannot be migrated.
    Redacted,
    /// The whole capture is encrypted.
    #[debug("Encrypted")]
    Encrypted {
        /// Passphrase from which the key is derived.
        passphrase: &'a str,
        /// Random salt. Must never be reused with the same passphrase.
        salt: [u8; 16],
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SecretsKind {
    Included = 0,
    Redacted = 1,
    Encrypted = 2,
}

/// One recorded [`crate::znode::ZnodeSink`] call.
#[derive(Debug, Encode, BorrowDecode)]
enum Event<'a> {
    Znode {
        path: &'a str,
        data: &'a [u8],
        stat: Stat,
    },
    Deleted {
        path: &'a str,
    },
    Unreadable {
        path: &'a str,
        reason: &'a str,
    },
}

/// Returns the bincode configuration, which rejects lengths that cannot fit in a frame.
fn bincode_config() -> impl bincode::config::Config {
    bincode::config::standard().with_limit::<{ frame::EVENTS_BYTES_MAX }>()
}

#[derive(Debug, Encode, BorrowDecode)]
struct Trailer<'a> {
    source: &'a str,
    chroot: &'a str,
    first_zxid: Zxid,
    last_zxid: Zxid,
    consistent_cut: bool,
    znodes: u64,
    reread: u64,
    data_bytes: u64,
    sha256: [u8; 32],
}

impl<'a> Trailer<'a> {
    fn new(summary: &'a CaptureSummary, sha256: [u8; 32]) -> Trailer<'a> {
        Trailer {
            source: &summary.source,
            chroot: &summary.chroot,
            first_zxid: summary.first_zxid,
            last_zxid: summary.last_zxid,
            consistent_cut: summary.consistent_cut,
            znodes: summary.znodes,
            reread: summary.reread,
            data_bytes: summary.data_bytes,
            sha256,
        }
    }

    fn summary(&self) -> CaptureSummary {
        CaptureSummary {
            source: self.source.to_owned(),
            chroot: self.chroot.to_owned(),
            first_zxid: self.first_zxid,
            last_zxid: self.last_zxid,
            consistent_cut: self.consistent_cut,
            znodes: self.znodes,
            reread: self.reread,
            data_bytes: self.data_bytes,
        }
    }
}
