//! Writes a capture to a temporary file and renames it into place when it is complete.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use kraft_bridge_files::PathError;
use kraft_bridge_files::atomic_file::{if_exists, sync_parent};
use sha2::{Digest, Sha256};

use super::cipher::CaptureCipher;
use super::frame::{self, EVENTS_BYTES_MAX, EVENTS_BYTES_TARGET, FrameKind};
use super::{Event, FORMAT_VERSION, MAGIC, SecretsKind, SecretsMode, Trailer, bincode_config};
use crate::capture::CaptureSummary;
use crate::capture::redact::redact;
use crate::znode::{SinkError, Znode, ZnodeSink};

/// Mode of a file with secrets, which in ZooKeeper only privileged clients can read.
const PRIVATE_MODE: u32 = 0o600;
/// Mode of a redacted file, subject to the umask.
const DEFAULT_MODE: u32 = 0o666;

/// Error while writing a capture file.
#[derive(Debug, thiserror::Error)]
pub enum CaptureFileError {
    /// The output file exists. It is never overwritten.
    #[error("{0} already exists; choose another file name")]
    Exists(PathBuf),
    /// The temporary file is locked.
    #[error("{0} is being written by another capture; wait for it to finish or choose another file name")]
    Busy(PathBuf),
    /// A file system operation failed.
    #[error(transparent)]
    Io(#[from] PathError),
    /// A znode is larger than ZooKeeper can serve.
    #[error("{path}: payload of {length} bytes exceeds the maximum znode size")]
    TooLarge {
        /// Path of the znode.
        path: String,
        /// Payload length, in bytes.
        length: usize,
    },
}

/// A sink that writes a capture file.
///
/// The file appears only after [`CaptureFileWriter::finish`]. Dropping the writer earlier removes the partial
/// file.
#[derive(derive_more::Debug)]
#[debug("CaptureFileWriter {{ path: {path:?}, frames: {frames} }}")]
pub struct CaptureFileWriter {
    path: PathBuf,
    temporary: PathBuf,
    file: BufWriter<File>,
    sha256: Sha256,
    events: Vec<u8>,
    frames: u64,
    redacts: bool,
    cipher: Option<CaptureCipher>,
    finished: bool,
}

impl CaptureFileWriter {
    /// Starts writing a capture file at `path`.
    ///
    /// # Errors
    ///
    /// [`CaptureFileError::Exists`], [`CaptureFileError::Busy`] or [`CaptureFileError::Io`].
    pub fn create(path: &Path, secrets: SecretsMode<'_>) -> Result<CaptureFileWriter, CaptureFileError> {
        ensure_absent(path)?;
        let mut name = path.file_name().unwrap_or_default().to_owned();
        name.push(".partial");
        let temporary = path.with_file_name(name);
        let mode = match secrets {
            SecretsMode::Included | SecretsMode::Encrypted { .. } => PRIVATE_MODE,
            SecretsMode::Redacted => DEFAULT_MODE,
        };
        let file = create_temporary(&temporary, mode)?;
        let (kind, salt, cipher) = match secrets {
            SecretsMode::Included => (SecretsKind::Included, [0; 16], None),
            SecretsMode::Redacted => (SecretsKind::Redacted, [0; 16], None),
            SecretsMode::Encrypted { passphrase, salt } => {
                let cipher = CaptureCipher::new(passphrase, &salt);
                (SecretsKind::Encrypted, salt, Some(cipher))
            }
        };
        let header = header(kind, salt, cipher.as_ref());
        let mut writer = CaptureFileWriter {
            path: path.to_owned(),
            temporary,
            file: BufWriter::new(file),
            sha256: Sha256::new(),
            events: Vec::new(),
            frames: 0,
            redacts: matches!(secrets, SecretsMode::Redacted),
            cipher,
            finished: false,
        };
        writer.write(&header)?;
        Ok(writer)
    }

    /// Writes the trailer, syncs the file and renames it into place.
    ///
    /// # Errors
    ///
    /// [`CaptureFileError::Io`], or [`CaptureFileError::Exists`] if another process created the file in the
    /// meantime.
    pub fn finish(mut self, summary: &CaptureSummary) -> Result<(), CaptureFileError> {
        self.write_frame(FrameKind::Events)?;
        let trailer = Trailer::new(summary, self.sha256.clone().finalize().into());
        encode_into(&trailer, &mut self.events);
        self.write_frame(FrameKind::Trailer)?;
        self.file
            .flush()
            .and_then(|()| self.file.get_ref().sync_all())
            .map_err(|source| self.io(source))?;
        ensure_absent(&self.path)?;
        fs::rename(&self.temporary, &self.path).map_err(|source| self.io(source))?;
        self.finished = true;
        sync_parent(&self.path).map_err(|error| self.io(error.source))
    }

    fn push(&mut self, event: &Event<'_>) -> Result<(), CaptureFileError> {
        encode_into(event, &mut self.events);
        if self.events.len() >= EVENTS_BYTES_TARGET {
            self.write_frame(FrameKind::Events)?;
        }
        Ok(())
    }

    /// Writes the buffered bytes, if any, as one frame.
    fn write_frame(&mut self, kind: FrameKind) -> Result<(), CaptureFileError> {
        if self.events.is_empty() {
            return Ok(());
        }
        let bytes = frame::encode(kind, self.frames, &self.events, self.cipher.as_ref())
            .map_err(|source| self.io(source))?;
        self.write(&bytes)?;
        self.frames += 1;
        self.events.clear();
        Ok(())
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), CaptureFileError> {
        self.sha256.update(bytes);
        self.file.write_all(bytes).map_err(|source| self.io(source))
    }

    fn io(&self, source: io::Error) -> CaptureFileError {
        PathError::at(&self.temporary)(source).into()
    }
}

impl ZnodeSink for CaptureFileWriter {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        let Znode { path, data, stat } = *znode;
        // Leave room in the frame for the path, the stat and the length prefixes.
        if data.len() > EVENTS_BYTES_MAX - 1024 * 1024 {
            return Err(sink_error(CaptureFileError::TooLarge {
                path: path.to_owned(),
                length: data.len(),
            }));
        }
        let payload = if self.redacts {
            redact(path, data)
        } else {
            data.into()
        };
        let data = &payload;
        self.push(&Event::Znode { path, data, stat }).map_err(sink_error)
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        self.push(&Event::Deleted { path }).map_err(sink_error)
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.push(&Event::Unreadable { path, reason }).map_err(sink_error)
    }
}

impl Drop for CaptureFileWriter {
    fn drop(&mut self) {
        if !self.finished {
            // If this fails, the next capture to the same path replaces the file.
            let _ = fs::remove_file(&self.temporary);
        }
    }
}

fn sink_error(error: CaptureFileError) -> SinkError {
    SinkError(Box::new(error))
}

fn encode_into(value: &impl bincode::Encode, into: &mut Vec<u8>) {
    bincode::encode_into_std_write(value, into, bincode_config()).expect("encoding to a Vec cannot fail");
}

fn header(kind: SecretsKind, salt: [u8; 16], cipher: Option<&CaptureCipher>) -> Vec<u8> {
    let mut header = MAGIC.to_vec();
    header.extend(FORMAT_VERSION.to_be_bytes());
    header.push(kind as u8);
    header.extend(salt);
    header.extend(cipher.map_or([0; 16], CaptureCipher::key_check));
    header.extend(crc32fast::hash(&header).to_be_bytes());
    header
}

fn ensure_absent(path: &Path) -> Result<(), CaptureFileError> {
    if path.symlink_metadata().is_ok() {
        return Err(CaptureFileError::Exists(path.to_owned()));
    }
    Ok(())
}

/// Creates and locks the temporary file. An existing file, such as one left by a killed capture, is removed
/// first, because its owner could read it.
fn create_temporary(path: &Path, mode: u32) -> Result<File, CaptureFileError> {
    let io = PathError::at(path);
    if let Some(stale) = if_exists(OpenOptions::new().write(true).open(path)).map_err(io)? {
        lock(&stale, path)?;
        fs::remove_file(path).map_err(io)?;
    }
    let file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(mode)
        .open(path)
        .map_err(io)?;
    lock(&file, path)?;
    // Another writer may have removed the file as stale before it was locked.
    let inode_at_path = fs::symlink_metadata(path).map(|metadata| metadata.ino());
    if inode_at_path.ok() == file.metadata().ok().map(|opened| opened.ino()) {
        Ok(file)
    } else {
        Err(CaptureFileError::Busy(path.to_owned()))
    }
}

fn lock(file: &File, path: &Path) -> Result<(), CaptureFileError> {
    file.try_lock().map_err(|error| match error {
        fs::TryLockError::WouldBlock => CaptureFileError::Busy(path.to_owned()),
        fs::TryLockError::Error(source) => PathError::at(path)(source).into(),
    })
}
