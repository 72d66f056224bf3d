//! The log's file system abstraction: one flat directory of files.
//!
//! [`Directory`] is the real implementation; `MemoryDisk` simulates crashes in tests. A write is durable only
//! after the file is synced. A create, rename or remove is durable only after the directory is synced.

use std::fmt::Debug;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kraft_bridge_files::atomic_file::{FileError, copy_owner, list_names, sync_directory};
use kraft_bridge_files::handle::{self, OFlags};
use kraft_bridge_files::private;
use rustix::buffer::spare_capacity;
use rustix::io::Errno;

/// A directory that contains files but no subdirectories.
pub trait Disk: Debug + Send + Sync {
    /// Returns the path, for error messages.
    fn path(&self) -> &Path;

    /// Returns the sorted file names.
    ///
    /// # Errors
    ///
    /// [`FileError`].
    fn list(&self) -> Result<Vec<String>, FileError>;

    /// Creates an empty file, replacing any file with this name.
    ///
    /// # Errors
    ///
    /// [`FileError`].
    fn create(&self, name: &str) -> Result<Arc<dyn DiskFile>, FileError>;

    /// Opens a file for reading and writing.
    ///
    /// # Errors
    ///
    /// [`FileError`], of kind [`io::ErrorKind::NotFound`] if the file does not exist.
    fn open(&self, name: &str) -> Result<Arc<dyn DiskFile>, FileError>;

    /// Renames a file, replacing any file named `to`.
    ///
    /// # Errors
    ///
    /// [`FileError`].
    fn rename(&self, from: &str, to: &str) -> Result<(), FileError>;

    /// Removes a file.
    ///
    /// # Errors
    ///
    /// [`FileError`].
    fn remove(&self, name: &str) -> Result<(), FileError>;

    /// Syncs the directory entries.
    ///
    /// # Errors
    ///
    /// [`FileError`].
    fn sync(&self) -> Result<(), FileError>;
}

/// An open file that can be shared between threads.
pub trait DiskFile: Debug + Send + Sync {
    /// Returns the file size in bytes.
    ///
    /// # Errors
    ///
    /// [`FileError`].
    fn length(&self) -> Result<u64, FileError>;

    /// Reads exactly `count` bytes at `position`.
    ///
    /// # Errors
    ///
    /// [`FileError`], also if the file is too short.
    fn read_at(&self, position: u64, count: usize) -> Result<Vec<u8>, FileError>;

    /// Writes all of `bytes` at `position`.
    ///
    /// # Errors
    ///
    /// [`FileError`]. The write may have been partial.
    fn write_at(&self, position: u64, bytes: &[u8]) -> Result<(), FileError>;

    /// Preallocates space past the end of the file to speed up appends, without changing its content or
    /// length. Does nothing if the file system is full or does not support it.
    fn allocate(&self, position: u64, bytes: u64);

    /// Truncates the file and frees any space preallocated past the new end.
    ///
    /// # Errors
    ///
    /// [`FileError`].
    fn truncate(&self, length: u64) -> Result<(), FileError>;

    /// Makes content and length durable (`fdatasync`).
    ///
    /// # Errors
    ///
    /// [`FileError`]. Writes since the last sync may be lost, even if a later sync succeeds.
    fn sync(&self) -> Result<(), FileError>;
}

/// Reads an entire file. Returns `None` if it does not exist.
///
/// # Errors
///
/// [`FileError`].
pub(super) fn read(disk: &dyn Disk, name: &str) -> Result<Option<Vec<u8>>, FileError> {
    let file = match disk.open(name) {
        Err(error) if error.source.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    let length = usize::try_from(file.length()?).unwrap_or(usize::MAX);
    file.read_at(0, length).map(Some)
}

/// Atomically and durably replaces a file: writes and syncs `<name>.tmp`, renames it, and syncs the
/// directory.
///
/// # Errors
///
/// [`FileError`]. After a restart the file has either its old or its new content.
pub(super) fn replace(disk: &dyn Disk, name: &str, content: &[u8]) -> Result<(), FileError> {
    let temporary = format!("{name}{TEMPORARY_SUFFIX}");
    let file = disk.create(&temporary)?;
    file.write_at(0, content)?;
    file.sync()?;
    disk.rename(&temporary, name)?;
    disk.sync()
}

/// Suffix of the temporary file that [`replace`] writes. Apache Kafka uses the same suffix.
pub(super) const TEMPORARY_SUFFIX: &str = ".tmp";

/// A [`Disk`] backed by the file system. New files are private and belong to the owner of the directory.
#[derive(Debug)]
pub struct Directory {
    path: PathBuf,
}

impl Directory {
    /// Opens a directory, creating it if it does not exist.
    ///
    /// # Errors
    ///
    /// [`FileError`].
    pub fn open(path: &Path) -> Result<Directory, FileError> {
        if !path.is_dir() {
            private::create_directory(path)?;
            private::give_to_parent_owner(path)?;
            kraft_bridge_files::atomic_file::sync_parent(path)?;
        }
        Ok(Directory {
            path: path.to_owned(),
        })
    }

    fn open_with(&self, name: &str, flags: OFlags) -> Result<Arc<dyn DiskFile>, FileError> {
        let path = self.path.join(name);
        let file = handle::open_with(&path, flags, 0).map_err(FileError::at(&path, "open"))?;
        Ok(Arc::new(RealFile { path, file }))
    }
}

impl Disk for Directory {
    fn path(&self) -> &Path {
        &self.path
    }

    fn list(&self) -> Result<Vec<String>, FileError> {
        list_names(&self.path).map_err(FileError::at(&self.path, "list"))
    }

    fn create(&self, name: &str) -> Result<Arc<dyn DiskFile>, FileError> {
        let path = self.path.join(name);
        let file = private::open_file(&path, OFlags::RDWR | OFlags::TRUNC)?;
        copy_owner(&file, &self.path)?;
        Ok(Arc::new(RealFile { path, file }))
    }

    fn open(&self, name: &str) -> Result<Arc<dyn DiskFile>, FileError> {
        // Apache Kafka makes its snapshots read-only.
        match self.open_with(name, OFlags::RDWR) {
            Err(error) if error.source.kind() == io::ErrorKind::PermissionDenied => {
                self.open_with(name, OFlags::RDONLY)
            }
            opened => opened,
        }
    }

    fn rename(&self, from: &str, to: &str) -> Result<(), FileError> {
        let to = self.path.join(to);
        handle::rename(&self.path.join(from), &to).map_err(FileError::at(&to, "rename into place"))
    }

    fn remove(&self, name: &str) -> Result<(), FileError> {
        let path = self.path.join(name);
        handle::remove_file(&path).map_err(FileError::at(&path, "remove"))
    }

    fn sync(&self) -> Result<(), FileError> {
        sync_directory(&self.path)
    }
}

#[derive(Debug)]
struct RealFile {
    path: PathBuf,
    file: File,
}

impl RealFile {
    fn error(&self, action: &'static str) -> impl FnOnce(io::Error) -> FileError {
        FileError::at(&self.path, action)
    }
}

impl DiskFile for RealFile {
    fn length(&self) -> Result<u64, FileError> {
        Ok(self.file.metadata().map_err(self.error("stat"))?.len())
    }

    fn read_at(&self, position: u64, count: usize) -> Result<Vec<u8>, FileError> {
        // Reads can be several megabytes, so avoid zeroing the buffer first.
        let mut bytes = Vec::with_capacity(count);
        while bytes.len() < count {
            let read_position = position + bytes.len() as u64;
            match rustix::io::pread(&self.file, spare_capacity(&mut bytes), read_position) {
                Ok(0) => return Err(self.error("read")(io::ErrorKind::UnexpectedEof.into())),
                Ok(_) | Err(Errno::INTR) => {}
                Err(error) => return Err(self.error("read")(error.into())),
            }
        }
        bytes.truncate(count);
        Ok(bytes)
    }

    fn write_at(&self, position: u64, bytes: &[u8]) -> Result<(), FileError> {
        let written = self.file.write_all_at(bytes, position);
        written.map_err(self.error("write"))
    }

    #[cfg(not(target_os = "linux"))]
    fn allocate(&self, _position: u64, _bytes: u64) {}

    #[cfg(target_os = "linux")]
    fn allocate(&self, position: u64, bytes: u64) {
        let keep_size = rustix::fs::FallocateFlags::KEEP_SIZE;
        if let Err(error) = rustix::fs::fallocate(&self.file, keep_size, position, bytes) {
            tracing::debug!(path = %self.path.display(), %error, "Failed to preallocate disk space");
        }
    }

    fn truncate(&self, length: u64) -> Result<(), FileError> {
        self.file.set_len(length).map_err(self.error("truncate"))
    }

    fn sync(&self) -> Result<(), FileError> {
        self.file.sync_data().map_err(self.error("sync"))
    }
}
