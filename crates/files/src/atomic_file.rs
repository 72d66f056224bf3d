//! Atomic, durable file updates: write a temporary file, sync it, rename it, sync the directory.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::{Path, PathBuf};

use super::handle::{self, OFlags};
use super::private::set_mode;
use super::user::User;

/// A failed file operation and the path it failed on.
#[derive(Debug, thiserror::Error)]
#[error("{}: cannot {action}: {source}", path.display())]
pub struct FileError {
    /// The file or directory.
    pub path: PathBuf,
    /// The operation that failed: `create`, `write`, `sync`, `rename`…
    pub action: &'static str,
    /// The underlying I/O error.
    pub source: io::Error,
}

impl FileError {
    /// Returns a `map_err` closure that adds the path and the action to an I/O error.
    pub fn at(path: &Path, action: &'static str) -> impl FnOnce(io::Error) -> FileError {
        let path = path.to_owned();
        move |source| FileError { path, action, source }
    }
}

/// The owner and the mode of a file.
#[derive(Clone, Copy, Debug)]
pub struct Access {
    /// The user id.
    pub uid: u32,
    /// The group id.
    pub gid: u32,
    /// The permission bits.
    pub mode: u32,
}

impl From<fs::Metadata> for Access {
    fn from(file: fs::Metadata) -> Access {
        Access {
            uid: file.uid(),
            gid: file.gid(),
            mode: file.mode() & 0o777,
        }
    }
}

impl Access {
    /// Returns the access for a file of `user`.
    pub fn of(user: &User, mode: u32) -> Access {
        Access {
            uid: user.uid,
            gid: user.gid,
            mode,
        }
    }

    /// Returns the access for a file of the effective user.
    pub fn own(mode: u32) -> Access {
        Access {
            uid: rustix::process::geteuid().as_raw(),
            gid: rustix::process::getegid().as_raw(),
            mode,
        }
    }

    /// Changes the owner and the mode of an open file or directory.
    pub fn apply(self, file: &File) -> io::Result<()> {
        fchown(file, Some(self.uid), Some(self.gid)).and_then(|()| set_mode(file, self.mode))
    }
}

/// Maps the result of a file operation to `None` if the file does not exist.
///
/// # Errors
///
/// Any other error of the operation.
pub fn if_exists<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// Returns the names in a directory, sorted.
///
/// # Errors
///
/// Fails if the directory cannot be read.
pub fn list_names(directory: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(directory)? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    names.sort();
    Ok(names)
}

/// Creates a new file with mode 0600, writes it and syncs it. Does not sync the directory.
///
/// # Errors
///
/// [`FileError`]. The caller must remove a partially written file.
pub fn write_new(path: &Path, content: &[u8]) -> Result<(), FileError> {
    let mut file = super::private::create_file(path)?;
    file.write_all(content).map_err(FileError::at(path, "write"))?;
    file.sync_all().map_err(FileError::at(path, "sync"))
}

/// Suffix of the temporary file that [`replace`] writes.
pub const TEMPORARY_SUFFIX: &str = ".kraft-bridge-tmp";
/// Mode of a new file without secrets, before the umask is applied.
const DEFAULT_MODE: u32 = 0o666;

/// Atomically creates or replaces a file by writing, syncing and renaming a temporary file.
///
/// The new file gets the owner of the old file, or else of the directory, so that files written by root
/// remain usable by the service account. It keeps the mode of the old file.
///
/// # Errors
///
/// [`FileError`]. The old file is left in place.
pub fn replace(path: &Path, content: &[u8]) -> Result<(), FileError> {
    replace_with_mode(path, content, DEFAULT_MODE)
}

/// Like [`replace`], but a file that does not exist yet gets `mode`, less the umask.
///
/// # Errors
///
/// [`FileError`]. The old file is left in place.
pub fn replace_with_mode(path: &Path, content: &[u8], mode: u32) -> Result<(), FileError> {
    let temporary = write_temporary(path, content, mode)?;
    let install = || {
        let file = handle::open(&temporary).map_err(FileError::at(&temporary, "open"))?;
        file.sync_all().map_err(FileError::at(&temporary, "sync"))?;
        rename(&temporary, path)
    };
    install().inspect_err(|_| discard(&temporary))
}

/// Like [`replace`], but the file gets this owner and mode. A link at `path` is replaced, not followed.
///
/// # Errors
///
/// [`FileError`]. The old file is left in place.
pub fn replace_with_access(path: &Path, content: &[u8], access: Access) -> Result<(), FileError> {
    let temporary = sibling(path, TEMPORARY_SUFFIX);
    let write = || {
        if_exists(handle::remove_file(&temporary))?;
        let mut file = handle::open_with(&temporary, OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL, 0o600)?;
        file.write_all(content)?;
        access.apply(&file)?;
        file.sync_all()
    };
    let written = write().map_err(FileError::at(&temporary, "write"));
    written
        .and_then(|()| rename(&temporary, path))
        .inspect_err(|_| discard(&temporary))
}

/// Replaces each file atomically like [`replace`], but batches the syncs. Two syncs
/// per file would take minutes for 10,000 files.
///
/// # Errors
///
/// [`FileError`]. Each file then has either its old or its new content.
pub fn replace_all(files: &[(PathBuf, Vec<u8>)]) -> Result<(), FileError> {
    if files.len() < 2 {
        return files
            .iter()
            .try_for_each(|(path, content)| replace(path, content));
    }
    let mut temporaries = Vec::new();
    let mut install = || {
        for (path, content) in files {
            temporaries.push(write_temporary(path, content, DEFAULT_MODE)?);
        }
        sync_file_systems(files.iter().map(|(path, _)| path))?;
        for ((path, _), temporary) in files.iter().zip(&temporaries) {
            handle::rename(temporary, path).map_err(FileError::at(path, "rename into place"))?;
        }
        sync_file_systems(files.iter().map(|(path, _)| path))
    };
    install().inspect_err(|_| temporaries.iter().for_each(|temporary| discard(temporary)))
}

/// Removes files durably, with a single sync for each file system.
///
/// # Errors
///
/// [`FileError`]. Some of the files may already have been removed.
pub fn remove_all(paths: &[PathBuf]) -> Result<(), FileError> {
    for path in paths {
        handle::remove_file(path).map_err(FileError::at(path, "remove"))?;
    }
    sync_file_systems(paths.iter())
}

/// Renames a file and syncs the destination directory.
///
/// # Errors
///
/// [`FileError`].
pub fn rename(from: &Path, to: &Path) -> Result<(), FileError> {
    handle::rename(from, to).map_err(FileError::at(to, "rename into place"))?;
    sync_parent(to)
}

/// Syncs the parent directory of `path`.
///
/// # Errors
///
/// [`FileError`].
pub fn sync_parent(path: &Path) -> Result<(), FileError> {
    sync_directory(parent(path))
}

/// Makes the entries of a directory durable.
///
/// # Errors
///
/// [`FileError`].
pub fn sync_directory(path: &Path) -> Result<(), FileError> {
    File::open(path)
        .and_then(|directory| directory.sync_all())
        .map_err(FileError::at(path, "sync"))
}

/// Returns `path` with `suffix` appended to its last component.
pub fn sibling(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

/// Writes the temporary file that will replace `path` and sets its owner and mode. Does not sync it.
fn write_temporary(path: &Path, content: &[u8], new_mode: u32) -> Result<PathBuf, FileError> {
    let temporary = sibling(path, TEMPORARY_SUFFIX);
    if_exists(handle::remove_file(&temporary)).map_err(FileError::at(&temporary, "remove"))?;
    let old = if_exists(fs::metadata(path)).map_err(FileError::at(path, "stat"))?;
    let old_mode = old.map(|old| old.mode() & 0o777);
    let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL;
    let mut file = handle::open_with(&temporary, flags, old_mode.unwrap_or(new_mode))
        .map_err(FileError::at(&temporary, "create"))?;
    file.write_all(content)
        .and_then(|()| old_mode.map_or(Ok(()), |mode| set_mode(&file, mode)))
        .map_err(FileError::at(&temporary, "write"))
        .and_then(|()| copy_owner(&file, path))
        .inspect_err(|_| discard(&temporary))?;
    Ok(temporary)
}

/// Changes the owner of a new file to that of `path`, or of its parent if `path` does not exist. Without the
/// permission for that, it changes only the group, or nothing.
///
/// # Errors
///
/// [`FileError`] if `stat` fails, or if `chown` fails for another reason.
pub fn copy_owner(file: &File, path: &Path) -> Result<(), FileError> {
    let current = file.metadata().map_err(FileError::at(path, "stat"))?;
    let target = fs::metadata(path).or_else(|_| fs::metadata(parent(path)));
    let target = target.map_err(FileError::at(path, "stat"))?;
    // A file with a second name is not a new one.
    if (current.uid(), current.gid()) == (target.uid(), target.gid())
        || current.is_file() && current.nlink() > 1
    {
        return Ok(());
    }
    // Only the superuser can change the owner of a file, but a member of the group can keep the group's access.
    for user in [Some(target.uid()), None] {
        match fchown(file, user, Some(target.gid())) {
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {}
            result => return result.map_err(FileError::at(path, "copy the owner")),
        }
    }
    Ok(())
}

/// Applies [`copy_owner`] to a directory and everything below it.
///
/// # Errors
///
/// [`FileError`] as for [`copy_owner`], or if a directory cannot be listed.
pub fn copy_owner_recursive(tree: &Path, path: &Path) -> Result<(), FileError> {
    let file = handle::open(tree).map_err(FileError::at(tree, "open"))?;
    if tree.is_dir() {
        for name in list_names(tree).map_err(FileError::at(tree, "list"))? {
            copy_owner_recursive(&tree.join(name), path)?;
        }
    }
    copy_owner(&file, path)
}

/// Syncs each file system that contains one of `paths`.
fn sync_file_systems<'a>(paths: impl Iterator<Item = &'a PathBuf>) -> Result<(), FileError> {
    let mut synced = BTreeSet::new();
    for path in paths {
        let directory = parent(path);
        let device = fs::metadata(directory)
            .map_err(FileError::at(directory, "stat"))?
            .dev();
        if synced.insert(device) {
            File::open(directory)
                .and_then(|file| Ok(rustix::fs::syncfs(file)?))
                .map_err(FileError::at(directory, "sync the file system"))?;
        }
    }
    Ok(())
}

/// Returns the parent directory of `path`, or `.` if it has none.
pub fn parent(path: &Path) -> &Path {
    match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    }
}

fn discard(path: &Path) {
    if let Err(error) = if_exists(handle::remove_file(path)) {
        tracing::warn!(path = %path.display(), %error, "Failed to remove temporary file");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replace_keeps_the_mode_of_an_existing_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a");
        let mode = || fs::metadata(&path).unwrap().mode() & 0o777;
        replace_with_mode(&path, b"secret", 0o600).unwrap();
        assert_eq!(mode(), 0o600);
        for old in [0o400, 0o666] {
            set_mode(&File::open(&path).unwrap(), old).unwrap();
            replace(&path, b"new").unwrap();
            assert_eq!(mode(), old);
        }
    }

    #[test]
    fn replace_all_overwrites_existing_and_temporary_files() {
        let dir = tempfile::tempdir().unwrap();
        let files = ["a", "b", "c"].map(|name| (dir.path().join(name), name.as_bytes().to_vec()));
        fs::write(&files[1].0, "old").unwrap();
        fs::write(sibling(&files[2].0, TEMPORARY_SUFFIX), "half").unwrap();

        replace_all(&files).unwrap();

        for (path, content) in &files {
            assert_eq!(fs::read(path).unwrap(), *content);
        }
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 3);
    }

    #[test]
    fn replace_all_removes_temporary_files_on_failure() {
        let dir = tempfile::tempdir().unwrap();
        let files = ["a", "missing/b"].map(|name| (dir.path().join(name), b"new".to_vec()));

        let error = replace_all(&files).unwrap_err().to_string();

        assert!(
            error.contains("missing/b.kraft-bridge-tmp: cannot create"),
            "{error}"
        );
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}
