//! Files and directories that only their owner can access, whatever the umask.
//!
//! A metadata log contains SCRAM credentials, delegation tokens and the passwords of dynamic configs.

use std::fs::{File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use super::atomic_file::{self, FileError, copy_owner};
use super::handle::{self, OFlags};

/// Mode of a file that only its owner can access.
pub const FILE_MODE: u32 = 0o600;
const DIRECTORY_MODE: u32 = 0o700;

/// Creates a file with mode 0600. Fails if the path exists.
///
/// # Errors
///
/// [`FileError`].
pub fn create_file(path: &Path) -> Result<File, FileError> {
    open_file(path, OFlags::WRONLY | OFlags::EXCL)
}

/// Creates and writes a file with mode 0600, without a sync. It is for files that are not read after a crash.
///
/// # Errors
///
/// [`FileError`], also if the path exists.
pub fn write_transient(path: &Path, content: &[u8]) -> Result<(), FileError> {
    create_file(path)?
        .write_all(content)
        .map_err(FileError::at(path, "write"))
}

/// Opens or creates a file, and sets its mode to 0600. Does not follow a symbolic link.
///
/// # Errors
///
/// [`FileError`].
pub fn open_file(path: &Path, flags: OFlags) -> Result<File, FileError> {
    let file =
        handle::open_with(path, flags | OFlags::CREATE, FILE_MODE).map_err(FileError::at(path, "create"))?;
    set_mode(&file, FILE_MODE).map_err(FileError::at(path, "set permissions"))?;
    Ok(file)
}

/// Creates a directory with mode 0700. Fails if the path exists.
///
/// Missing parents get the default mode and the owner of their own parent, so that the owner of the nearest
/// existing directory can reach the new one.
///
/// # Errors
///
/// [`FileError`].
pub fn create_directory(path: &Path) -> Result<(), FileError> {
    create_parents(path)?;
    let directory = handle::create_dir(path, DIRECTORY_MODE).map_err(FileError::at(path, "create"))?;
    set_mode(&directory, DIRECTORY_MODE).map_err(FileError::at(path, "set permissions"))
}

fn create_parents(path: &Path) -> Result<(), FileError> {
    let is_missing = |parent: &&Path| !parent.as_os_str().is_empty() && !parent.exists();
    let Some(parent) = path.parent().filter(is_missing) else {
        return Ok(());
    };
    create_parents(parent)?;
    match handle::create_dir(parent, 0o777) {
        // Another process may be formatting a directory with the same parent.
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        Err(error) => Err(FileError::at(parent, "create")(error)),
        Ok(directory) => copy_owner(&directory, atomic_file::parent(parent)),
    }
}

/// Changes the owner of `path` to the owner of the directory that contains it, if this process is allowed to.
///
/// # Errors
///
/// [`FileError`].
pub fn give_to_parent_owner(path: &Path) -> Result<(), FileError> {
    let file = handle::open(path).map_err(FileError::at(path, "open"))?;
    copy_owner(&file, atomic_file::parent(path))
}

/// Sets the mode, which differs if the umask removed bits or the file existed before.
pub(super) fn set_mode(file: &File, mode: u32) -> io::Result<()> {
    if file.metadata()?.permissions().mode() & 0o777 == mode {
        return Ok(());
    }
    file.set_permissions(Permissions::from_mode(mode))
}
