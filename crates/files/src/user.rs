//! Changes the effective user of a process that root has started, for all its threads.
//!
//! The real user remains root, so the process can change back, and other users can neither trace nor signal it.

use std::ffi::CString;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use nix::errno::Errno;
use nix::fcntl::{AT_FDCWD, AtFlags};
use nix::unistd::{self, AccessFlags, Gid, Uid, geteuid, getuid};

use super::handle::{self, OFlags};

/// The entries of a log directory that show Kafka's user, the most reliable first. The directory itself may belong
/// to another user and be group-writable.
const OWNED_ENTRIES: [&str; 2] = ["recovery-point-offset-checkpoint", "meta.properties"];

/// The ids with which a process accesses files.
#[derive(Debug, PartialEq, Eq)]
pub struct User {
    /// The user id.
    pub uid: u32,
    /// The id of the primary group.
    pub gid: u32,
    /// The ids of the supplementary groups.
    pub groups: Vec<u32>,
}

/// A change of the effective user. Dropping it restores the previous one.
#[derive(Debug)]
#[must_use]
pub struct UserGuard(Option<User>);

/// Changes from root to the owner of a node's directories. A missing directory has the owner of its nearest parent.
///
/// The process remains root if that user cannot do the work: if Kafka runs as root, or if another user's directory
/// denies the access. [`handle`] then protects it.
pub fn act_as_owner(directories: &[PathBuf]) -> io::Result<UserGuard> {
    let owner = directories.iter().find_map(|path| owned_entry(path));
    let owner =
        owner.filter(|_| geteuid().is_root() && !directories.iter().any(|path| has_log_of_root(path)));
    let Some(owner) = owner else {
        return Ok(UserGuard(None));
    };
    let guard = User::owner_of(&owner)?.act()?;
    let is_usable =
        |path: &Path| is_writable(path) || fs::metadata(path).is_ok_and(|it| it.uid() == owner.uid());
    let can_work = directories.iter().all(|path| is_usable(nearest_existing(path)));
    Ok(if can_work { guard } else { UserGuard(None) })
}

/// Changes back to root, if root has started the process.
pub fn act_as_root() -> io::Result<UserGuard> {
    User {
        uid: 0,
        gid: unistd::getgid().as_raw(),
        groups: Vec::new(),
    }
    .act()
}

/// Returns true if the effective user can create files in `directory`.
pub fn is_writable(directory: &Path) -> bool {
    let access = AccessFlags::W_OK | AccessFlags::X_OK;
    // Before Linux 5.8, the check for the effective user ignores ACLs and read-only mounts.
    let is_changed = geteuid() != getuid();
    directory.is_dir()
        && unistd::access(directory, access).is_ok()
        && (!is_changed || unistd::faccessat(AT_FDCWD, directory, access, AtFlags::AT_EACCESS).is_ok())
}

/// Returns `path`, or else its nearest parent that exists and that the effective user can reach.
pub fn nearest_existing(path: &Path) -> &Path {
    path.ancestors()
        .find(|path| path.exists())
        .unwrap_or(Path::new("."))
}

impl User {
    /// Makes this the effective user. Changes nothing unless root has started the process and is allowed to change
    /// its ids, which a container can deny.
    pub fn act(&self) -> io::Result<UserGuard> {
        if !getuid().is_root() || geteuid().as_raw() == self.uid {
            return Ok(UserGuard(None));
        }
        let guard = UserGuard(Some(User::current()?));
        match self.set() {
            Ok(()) => Ok(guard),
            Err(Errno::EPERM | Errno::EINVAL) => Ok(UserGuard(None)),
            Err(error) => Err(io::Error::other(format!(
                "cannot change to user {}: {error}",
                self.uid
            ))),
        }
    }

    /// Returns true if this user can write a log directory, according to its mode or to the owner of Kafka's files.
    pub fn can_write(&self, directory: &Path) -> bool {
        fs::metadata(directory).is_ok_and(|it| {
            let is_member = self.gid == it.gid() || self.groups.contains(&it.gid());
            [0, it.uid()].contains(&self.uid)
                || it.mode() & (if is_member { 0o020 } else { 0o002 }) != 0
                || owned_entry(directory).is_some_and(|entry| entry.uid() == self.uid)
        })
    }

    /// Returns the owner of a file with the groups of that account. Without an account, it has the file's group.
    fn owner_of(file: &fs::Metadata) -> io::Result<User> {
        let (uid, mut gid, mut groups) = (file.uid(), file.gid(), Vec::new());
        // The lookup fails in a container without /etc/passwd.
        if let Ok(Some(account)) = unistd::User::from_uid(uid.into()) {
            gid = account.gid.as_raw();
            groups.extend(
                unistd::getgrouplist(&CString::new(account.name)?, account.gid)?
                    .into_iter()
                    .map(Gid::as_raw),
            );
        }
        Ok(User { uid, gid, groups })
    }

    fn current() -> nix::Result<User> {
        let groups = unistd::getgroups()?.into_iter().map(Gid::as_raw).collect();
        Ok(User {
            uid: geteuid().as_raw(),
            gid: unistd::getegid().as_raw(),
            groups,
        })
    }

    /// Sets the ids through the C library, because the system calls change only the calling thread.
    fn set(&self) -> nix::Result<()> {
        if User::current()? == *self {
            return Ok(());
        }
        unistd::seteuid(Uid::from_raw(0))?;
        unistd::setgroups(&Vec::from_iter(self.groups.iter().copied().map(Gid::from_raw)))?;
        unistd::setegid(self.gid.into())?;
        unistd::seteuid(self.uid.into())
    }
}

impl Drop for UserGuard {
    fn drop(&mut self) {
        if let Some(previous) = &self.0 {
            previous
                .set()
                .expect("root can restore the ids that it has changed");
        }
    }
}

/// Returns the first of [`OWNED_ENTRIES`] and the directory that does not belong to root.
fn owned_entry(directory: &Path) -> Option<fs::Metadata> {
    let paths = OWNED_ENTRIES.iter().map(|name| directory.join(name));
    let entries = paths
        .map(fs::symlink_metadata)
        .chain([fs::metadata(nearest_existing(directory))]);
    entries.flatten().find(|entry| entry.uid() != 0)
}

/// Returns true if a subdirectory belongs to root and contains a segment, so Kafka runs as root.
fn has_log_of_root(directory: &Path) -> bool {
    let is_log_of_root = |path: &Path| {
        let log = handle::open_with(path, OFlags::DIRECTORY, 0)?;
        let is_segment = |entry: rustix::fs::DirEntry| entry.file_name().to_bytes().ends_with(b".log");
        io::Result::Ok(log.metadata()?.uid() == 0 && rustix::fs::Dir::new(log)?.flatten().any(is_segment))
    };
    // The work on the directory reports what cannot be read.
    let mut entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries
        .any(|it| it.metadata().is_ok_and(|it| it.uid() == 0) && is_log_of_root(&it.path()).unwrap_or(false))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn other_user_can_write_only_if_the_mode_allows_it() {
        let directory = tempfile::tempdir().unwrap();
        let own = fs::metadata(&directory).unwrap();
        let (other, group) = (own.uid() + 1, own.gid());
        for (uid, groups, mode, expected) in [
            (0, vec![], 0o700, true),
            (own.uid(), vec![], 0o700, true),
            (other, vec![group], 0o755, false),
            (other, vec![group], 0o775, true),
            (other, vec![], 0o775, false),
            (other, vec![], 0o777, true),
        ] {
            fs::set_permissions(&directory, fs::Permissions::from_mode(mode)).unwrap();
            let user = User {
                uid,
                gid: group + 1,
                groups,
            };
            assert_eq!(user.can_write(directory.path()), expected, "{user:?} {mode:o}");
        }
    }
}
