//! Frames of a capture file: length, checksum, compression; see [`super`] for the format.

use std::io;

use super::cipher::CaptureCipher;

/// Size of a frame header.
pub(super) const FRAME_HEADER_BYTES: usize = 13;
/// Maximum size of a frame's encoded events. Larger than any znode that ZooKeeper allows.
pub(super) const EVENTS_BYTES_MAX: usize = 65 * 1024 * 1024;
/// Size of the buffered events at which a frame is written.
pub(super) const EVENTS_BYTES_TARGET: usize = 256 * 1024;
/// Maximum number of bytes by which a compressed body may grow when decompressed.
const EXPANSION_BYTES_MAX: usize = 512 * 1024;
const ZSTD_LEVEL: i32 = 3;

/// Type of a frame's contents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FrameKind {
    Events = 1,
    CompressedEvents = 2,
    Trailer = 3,
}

/// A frame header: kind, events length, body length and checksum.
#[derive(Clone, Copy, Debug)]
pub(super) struct FrameHeader {
    pub(super) kind: FrameKind,
    pub(super) events_length: usize,
    pub(super) body_length: usize,
    crc: u32,
    /// Raw kind and events length, used as the cipher's associated data.
    associated_data: [u8; 5],
    lengths: [u8; 9],
}

impl FrameHeader {
    pub(super) fn decode(bytes: [u8; FRAME_HEADER_BYTES]) -> Result<FrameHeader, String> {
        let [kind, events @ ..] = bytes;
        let number =
            |at: usize| u32::from_be_bytes([events[at], events[at + 1], events[at + 2], events[at + 3]]);
        let [associated_data @ .., _, _, _, _, _, _, _, _] = bytes;
        let [lengths @ .., _, _, _, _] = bytes;
        Ok(FrameHeader {
            kind: match kind {
                1 => FrameKind::Events,
                2 => FrameKind::CompressedEvents,
                3 => FrameKind::Trailer,
                other => return Err(format!("unknown frame kind {other}")),
            },
            events_length: usize::try_from(number(0)).unwrap_or(usize::MAX),
            body_length: usize::try_from(number(4)).unwrap_or(usize::MAX),
            crc: number(8),
            associated_data,
            lengths,
        })
    }

    /// Verifies, decrypts and decompresses the body of frame number `frame`.
    pub(super) fn decode_body(
        &self,
        frame: u64,
        mut body: Vec<u8>,
        cipher: Option<&CaptureCipher>,
    ) -> Result<Vec<u8>, String> {
        let mut crc = crc32fast::Hasher::new();
        crc.update(&self.lengths);
        crc.update(&body);
        if crc.finalize() != self.crc {
            return Err("frame checksum mismatch; the file is corrupt".to_owned());
        }
        if let Some(cipher) = cipher {
            cipher
                .decrypt(frame, &self.associated_data, &mut body)
                .ok_or("frame decryption failed; the file was modified")?;
        }
        let events = match self.kind {
            FrameKind::CompressedEvents => decompress(&body, self.events_length)?,
            FrameKind::Events | FrameKind::Trailer => body,
        };
        if events.len() != self.events_length {
            return Err("frame length does not match its header".to_owned());
        }
        Ok(events)
    }
}

/// Encodes a frame, including its header.
pub(super) fn encode(
    kind: FrameKind,
    frame: u64,
    events: &[u8],
    cipher: Option<&CaptureCipher>,
) -> io::Result<Vec<u8>> {
    let too_long = |_| io::Error::new(io::ErrorKind::InvalidInput, "frame exceeds 4 GiB");
    let events_length = u32::try_from(events.len()).map_err(too_long)?;
    let compressed = match kind {
        FrameKind::Trailer => None,
        FrameKind::Events | FrameKind::CompressedEvents => Some(zstd::bulk::compress(events, ZSTD_LEVEL)?)
            .filter(|body| is_within_expansion_limit(events.len(), body.len())),
    };
    let (kind, body) = match &compressed {
        Some(body) => (FrameKind::CompressedEvents, body.as_slice()),
        None => (kind, events),
    };
    let mut head = vec![kind as u8];
    head.extend(events_length.to_be_bytes());
    let encrypted = cipher.map(|cipher| cipher.encrypt(frame, &head, body));
    let body = encrypted.as_deref().unwrap_or(body);
    head.extend(u32::try_from(body.len()).map_err(too_long)?.to_be_bytes());
    let mut crc = crc32fast::Hasher::new();
    crc.update(&head);
    crc.update(body);
    head.extend(crc.finalize().to_be_bytes());
    head.extend_from_slice(body);
    Ok(head)
}

/// Bounds a reader's memory at twice the file size plus 1 MiB. Always true for normal-sized frames.
fn is_within_expansion_limit(events_length: usize, body_length: usize) -> bool {
    events_length <= body_length + EXPANSION_BYTES_MAX
}

fn decompress(body: &[u8], events_length: usize) -> Result<Vec<u8>, String> {
    if !is_within_expansion_limit(events_length, body.len()) || events_length > EVENTS_BYTES_MAX {
        return Err(format!(
            "a compressed body of {} bytes cannot contain {events_length} bytes of events",
            body.len()
        ));
    }
    // Decompress in one call; a streaming decoder would allocate its own window as well.
    let mut events = Vec::with_capacity(events_length);
    zstd::bulk::Decompressor::new()
        .and_then(|mut decompressor| decompressor.decompress_to_buffer(body, &mut events))
        .map_err(|error| format!("decompression failed: {error}"))?;
    Ok(events)
}
