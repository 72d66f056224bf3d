//! Sequential reader for capture files.

use std::fs::File;
use std::io::{BufReader, Read};
use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file::if_exists;
use sha2::{Digest, Sha256};

use super::cipher::CaptureCipher;
use super::frame::{FRAME_HEADER_BYTES, FrameHeader, FrameKind};
use super::{Event, FORMAT_VERSION, HEADER_BYTES, MAGIC, SecretsKind, Trailer, bincode_config};
use crate::capture::{Capture, CaptureError, CaptureSummary};
use crate::znode::{Znode, ZnodeSink};

/// A capture file as a source.
#[derive(derive_more::Debug)]
pub struct CaptureFile {
    path: PathBuf,
    secrets: SecretsKind,
    #[debug(skip)]
    cipher: Option<CaptureCipher>,
}

impl CaptureFile {
    /// Opens a capture file. `passphrase` is used only if the file is encrypted.
    ///
    /// # Errors
    ///
    /// [`CaptureError::Io`], [`CaptureError::Corrupt`], or [`CaptureError::Secrets`] if the file is encrypted
    /// and the passphrase is missing or wrong.
    pub fn open(path: &Path, passphrase: Option<&str>) -> Result<CaptureFile, CaptureError> {
        let mut input = Input::open(path)?;
        let header = input.header()?;
        let secrets = match header[12] {
            0 => SecretsKind::Included,
            1 => SecretsKind::Redacted,
            2 => SecretsKind::Encrypted,
            other => return Err(input.corrupt(12, format!("unknown secrets mode {other}"))),
        };
        let cipher = match (secrets, passphrase) {
            (SecretsKind::Included | SecretsKind::Redacted, _) => None,
            (SecretsKind::Encrypted, None) => {
                return Err(CaptureError::Secrets(format!(
                    "{}: the capture is encrypted; a passphrase is required",
                    path.display()
                )));
            }
            (SecretsKind::Encrypted, Some(passphrase)) => Some(derive_cipher(path, &header, passphrase)?),
        };
        Ok(CaptureFile {
            path: path.to_owned(),
            secrets,
            cipher,
        })
    }

    /// Returns whether the file at `path` starts with the capture magic bytes.
    ///
    /// # Errors
    ///
    /// [`CaptureError::Io`] if the file exists but cannot be read.
    pub fn is_capture(path: &Path) -> Result<bool, CaptureError> {
        let io = CaptureError::io(path);
        let Some(file) = if_exists(File::open(path)).map_err(io)? else {
            return Ok(false);
        };
        let mut start = Vec::new();
        file.take(MAGIC.len() as u64)
            .read_to_end(&mut start)
            .map_err(io)?;
        Ok(start == MAGIC)
    }

    /// Returns whether the capture's secrets were redacted.
    pub fn is_redacted(&self) -> bool {
        self.secrets == SecretsKind::Redacted
    }
}

impl Capture for CaptureFile {
    fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError> {
        let mut input = Input::open(&self.path)?;
        input.header()?;
        for frame in 0.. {
            let start = input.position;
            let digest: [u8; 32] = input.sha256.clone().finalize().into();
            let (head, events) = input.frame(frame, self.cipher.as_ref())?;
            if head.kind != FrameKind::Trailer {
                deliver(&events, sink, |problem| input.corrupt(start, problem))?;
                continue;
            }
            let (trailer, length): (Trailer<'_>, usize) =
                bincode::borrow_decode_from_slice(&events, bincode_config())
                    .map_err(|_| input.corrupt(start, "cannot decode the trailer"))?;
            if trailer.sha256 != digest || length != events.len() {
                return Err(input.corrupt(start, "file digest mismatch; frames were modified or removed"));
            }
            if !input.is_at_end()? {
                return Err(input.corrupt(input.position, "unexpected data after the trailer"));
            }
            return Ok(trailer.summary());
        }
        Err(input.corrupt(input.position, "too many frames"))
    }
}

fn derive_cipher(
    path: &Path,
    header: &[u8; HEADER_BYTES],
    passphrase: &str,
) -> Result<CaptureCipher, CaptureError> {
    let mut salt = [0; 16];
    salt.copy_from_slice(&header[13..29]);
    let cipher = CaptureCipher::new(passphrase, &salt);
    if cipher.key_check() != header[29..45] {
        let problem = format!("{}: wrong passphrase", path.display());
        return Err(CaptureError::Secrets(problem));
    }
    Ok(cipher)
}

/// Delivers the events to `sink`. They borrow from the frame, so untrusted lengths cause no allocation.
fn deliver(
    mut events: &[u8],
    sink: &mut dyn ZnodeSink,
    corrupt: impl Fn(String) -> CaptureError,
) -> Result<(), CaptureError> {
    while !events.is_empty() {
        let (event, length): (Event<'_>, usize) = bincode::borrow_decode_from_slice(events, bincode_config())
            .map_err(|error| corrupt(format!("cannot decode an event in this frame: {error}")))?;
        match event {
            Event::Znode { path, data, stat } => sink.znode(&Znode { path, data, stat })?,
            Event::Deleted { path } => sink.deleted(path)?,
            Event::Unreadable { path, reason } => sink.unreadable(path, reason)?,
        }
        events = &events[length..];
    }
    Ok(())
}

/// A sequential reader that tracks its position and the SHA-256 of the bytes read.
struct Input {
    path: PathBuf,
    file: BufReader<File>,
    /// File length when opened. Bounds allocations for untrusted lengths.
    file_length: u64,
    position: u64,
    sha256: Sha256,
}

impl Input {
    fn open(path: &Path) -> Result<Input, CaptureError> {
        let io = CaptureError::io(path);
        let file = File::open(path).map_err(io)?;
        let file_length = file.metadata().map_err(io)?.len();
        Ok(Input {
            path: path.to_owned(),
            file: BufReader::new(file),
            file_length,
            position: 0,
            sha256: Sha256::new(),
        })
    }

    fn header(&mut self) -> Result<[u8; HEADER_BYTES], CaptureError> {
        let bytes = self.read(HEADER_BYTES)?;
        if !bytes.starts_with(&MAGIC) {
            return Err(self.corrupt(0, "not a capture file: it does not start with KBCAPTUR"));
        }
        let Ok(header) = <[u8; HEADER_BYTES]>::try_from(bytes) else {
            return Err(self.truncated_error());
        };
        let version = u32::from_be_bytes([header[8], header[9], header[10], header[11]]);
        if version != FORMAT_VERSION {
            let problem = format!(
                "unsupported capture format version {version} (supported: 1); it was written by a newer \
                 kraft-bridge"
            );
            return Err(self.corrupt(8, problem));
        }
        if crc32fast::hash(&header[..45]).to_be_bytes() != header[45..] {
            return Err(self.corrupt(45, "header checksum mismatch; the file is corrupt"));
        }
        Ok(header)
    }

    fn frame(
        &mut self,
        frame: u64,
        cipher: Option<&CaptureCipher>,
    ) -> Result<(FrameHeader, Vec<u8>), CaptureError> {
        let start = self.position;
        let Ok(head) = <[u8; FRAME_HEADER_BYTES]>::try_from(self.read(FRAME_HEADER_BYTES)?) else {
            return Err(self.truncated_error());
        };
        let head = FrameHeader::decode(head).map_err(|problem| self.corrupt(start, problem))?;
        let body = self.read(head.body_length)?;
        if body.len() < head.body_length {
            return Err(self.truncated_error());
        }
        let events = head
            .decode_body(frame, body, cipher)
            .map_err(|problem| self.corrupt(start, problem))?;
        Ok((head, events))
    }

    /// Reads up to `length` bytes, fewer at the end of the file.
    fn read(&mut self, length: usize) -> Result<Vec<u8>, CaptureError> {
        let remaining = self.file_length.saturating_sub(self.position);
        let reserved = usize::try_from(remaining).unwrap_or(usize::MAX).min(length);
        let mut bytes = Vec::with_capacity(reserved);
        let read = (&mut self.file).take(length as u64).read_to_end(&mut bytes);
        read.map_err(CaptureError::io(&self.path))?;
        self.sha256.update(&bytes);
        self.position += bytes.len() as u64;
        Ok(bytes)
    }

    fn is_at_end(&mut self) -> Result<bool, CaptureError> {
        Ok(self.read(1)?.is_empty())
    }

    fn truncated_error(&self) -> CaptureError {
        self.corrupt(
            self.position,
            "the file is truncated; the capture or a copy of it did not complete",
        )
    }

    fn corrupt(&self, offset: u64, problem: impl Into<String>) -> CaptureError {
        CaptureError::corrupt(&self.path, offset, problem)
    }
}
