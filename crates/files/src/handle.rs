//! File operations through a handle of the parent directory, so that another user cannot redirect root with a link.
//!
//! The last component of a path is never followed. In a process that root has started, another user's link in an
//! earlier component is followed only to a directory of that user.

use std::ffi::OsStr;
use std::fs::{self, File, Metadata};
use std::io::{self, Read};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

pub use rustix::fs::OFlags;
use rustix::fs::{
    AtFlags, CWD, Mode, PROC_SUPER_MAGIC, fstatfs, mkdirat, openat, readlinkat, renameat, unlinkat,
};
use rustix::io::Errno;
use rustix::process::getuid;

use super::atomic_file::parent;

/// The kernel's limit for the links in one path.
const LINKS_MAX: u32 = 40;

/// Opens a regular file or a directory. A file that `flags` create gets `mode`, less the umask.
pub fn open_with(path: &Path, flags: OFlags, mode: u32) -> io::Result<File> {
    let (directory, name) = locate(path)?;
    let flags = flags | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let unexpected = |kind| io::Error::other(format!("it is a {kind}; replace it with a regular file"));
    let file = match openat(directory, name, flags, Mode::from_raw_mode(mode)) {
        Err(Errno::LOOP) => return Err(unexpected("symbolic link")),
        file => File::from(file?),
    };
    let kind = file.metadata()?.file_type();
    (kind.is_file() || kind.is_dir())
        .then_some(file)
        .ok_or_else(|| unexpected("special file"))
}

/// Opens a regular file or a directory for reading.
pub fn open(path: &Path) -> io::Result<File> {
    open_with(path, OFlags::RDONLY, 0)
}

/// Returns the content of a regular file.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut content = Vec::new();
    open(path)?.read_to_end(&mut content).map(|_| content)
}

/// Creates a directory with `mode`, less the umask, and opens it.
pub fn create_dir(path: &Path, mode: u32) -> io::Result<File> {
    let (directory, name) = locate(path)?;
    mkdirat(directory, name, Mode::from_raw_mode(mode))?;
    open_with(path, OFlags::DIRECTORY, 0)
}

/// Renames a file or a directory.
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    let (from, to) = (locate(from)?, locate(to)?);
    Ok(renameat(from.0, from.1, to.0, to.1)?)
}

/// Removes a file or a link.
pub fn remove_file(path: &Path) -> io::Result<()> {
    let (directory, name) = locate(path)?;
    Ok(unlinkat(directory, name, AtFlags::empty())?)
}

/// Removes an empty directory.
pub fn remove_dir(path: &Path) -> io::Result<()> {
    let (directory, name) = locate(path)?;
    Ok(unlinkat(directory, name, AtFlags::REMOVEDIR)?)
}

/// Removes a file, a link, or a directory with its content.
pub fn remove_tree(path: &Path) -> io::Result<()> {
    if !fs::symlink_metadata(path)?.is_dir() {
        return remove_file(path);
    }
    fs::read_dir(path)?.try_for_each(|entry| remove_tree(&entry?.path()))?;
    remove_dir(path)
}

/// Returns a handle of the directory that contains `path`, and the name in it.
fn locate(path: &Path) -> io::Result<(File, &OsStr)> {
    let name = path.file_name().ok_or(io::ErrorKind::InvalidFilename)?;
    let directory = if getuid().is_root() {
        walk(CWD, parent(path), &mut 0)?
    } else {
        open_handle(CWD, parent(path), OFlags::DIRECTORY)?
    };
    Ok((directory, name))
}

/// Opens `path` one component at a time. `links` counts the links that were followed.
fn walk(base: BorrowedFd<'_>, path: &Path, links: &mut u32) -> io::Result<File> {
    let mut directory = open_handle(base, if path.has_root() { "/" } else { "." }, OFlags::DIRECTORY)?;
    for name in path.strip_prefix("/").unwrap_or(path) {
        let entry = open_handle(&directory, name, OFlags::NOFOLLOW)?;
        directory = if !entry.metadata()?.is_symlink() {
            entry
        } else if fstatfs(&entry)?.f_type == PROC_SUPER_MAGIC {
            // Only the kernel can follow a link such as /proc/PID/root.
            open_handle(&directory, name, OFlags::DIRECTORY)?
        } else {
            follow(&directory, name, &entry, links)?
        };
    }
    Ok(directory)
}

fn follow(directory: &File, name: &OsStr, link: &File, links: &mut u32) -> io::Result<File> {
    *links += 1;
    if *links > LINKS_MAX {
        return Err(Errno::LOOP.into());
    }
    let text = readlinkat(link, "", Vec::new())?;
    let target = walk(
        directory.as_fd(),
        OsStr::from_bytes(text.as_bytes()).as_ref(),
        links,
    )?;
    // This also applies after a change to that user, whose group may have been taken from its files.
    let user = link.metadata()?.uid();
    if [0, target.metadata()?.uid()].contains(&user) || only_root_writes(&directory.metadata()?) {
        return Ok(target);
    }
    Err(io::Error::other(format!(
        "the symbolic link {name:?} of user {user} leads to another user's directory; if that is intended, run \
         `chown --no-dereference root` on the link"
    )))
}

/// Returns true if a file or directory belongs to root, and no other user can write it.
fn only_root_writes(file: &Metadata) -> bool {
    file.uid() == 0 && file.mode() & 0o022 == 0
}

/// Opens a handle that allows no reading or writing, so that opening has no effect on a pipe or a device.
pub fn open_handle(base: impl AsFd, path: impl AsRef<Path>, flags: OFlags) -> io::Result<File> {
    Ok(openat(
        base,
        path.as_ref(),
        flags | OFlags::PATH | OFlags::CLOEXEC,
        Mode::empty(),
    )?
    .into())
}
