//! Files and directories that only their owner can access, whatever the umask.
//!
//! A metadata log contains SCRAM credentials, delegation tokens and the passwords of dynamic configs.

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;

use rustix::fs::OFlags;

use super::atomic_file::{FileError, copy_owner};

/// Mode of a file that only its owner can access.
pub const FILE_MODE: u32 = 0o600;
const DIRECTORY_MODE: u32 = 0o700;

/// Creates a file with mode 0600. Fails if the path exists.
///
/// # Errors
///
/// [`FileError`].
pub fn create_file(path: &Path) -> Result<File, FileError> {
    open_file(path, OpenOptions::new().write(true).create_new(true))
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

/// Opens a file with `options` that may create it, and sets its mode to 0600. Does not follow a symbolic
/// link.
///
/// # Errors
///
/// [`FileError`].
pub fn open_file(path: &Path, options: &mut OpenOptions) -> Result<File, FileError> {
    let options = options
        .mode(FILE_MODE)
        .custom_flags(OFlags::NOFOLLOW.bits().cast_signed());
    let file = options.open(path).map_err(FileError::at(path, "create"))?;
    set_mode(path, FILE_MODE)?;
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
    let created = DirBuilder::new().mode(DIRECTORY_MODE).create(path);
    created.map_err(FileError::at(path, "create"))?;
    set_mode(path, DIRECTORY_MODE)
}

fn create_parents(path: &Path) -> Result<(), FileError> {
    let is_missing = |parent: &&Path| !parent.as_os_str().is_empty() && !parent.exists();
    let Some(parent) = path.parent().filter(is_missing) else {
        return Ok(());
    };
    create_parents(parent)?;
    match fs::create_dir(parent) {
        // Another process may be formatting a directory with the same parent.
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        Err(error) => Err(FileError::at(parent, "create")(error)),
        Ok(()) => give_to_parent_owner(parent),
    }
}

/// Changes the owner of `path` to the owner of the directory that contains it, if this process is allowed to.
///
/// # Errors
///
/// [`FileError`].
pub fn give_to_parent_owner(path: &Path) -> Result<(), FileError> {
    copy_owner(path, super::atomic_file::parent(path))
}

/// Sets the mode, which differs if the umask removed bits or the file existed before.
pub(super) fn set_mode(path: &Path, mode: u32) -> Result<(), FileError> {
    let metadata = fs::metadata(path).map_err(FileError::at(path, "stat"))?;
    if metadata.permissions().mode() & 0o777 == mode {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(mode)).map_err(FileError::at(path, "set permissions"))
}
