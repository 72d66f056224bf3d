//! Reads the processes and the sockets of a host from `/proc`.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::Context;
use kraft_bridge_files::atomic_file::list_names;
use rustix::fs::OFlags;

use super::model::BRIDGE_HOME;
use crate::kafka::process::{field, is_java};
use crate::kafka::references::FILE_BYTES_MAX;
use crate::task::logs;
use crate::task::process::{read_as, read_text, write_locks};

/// The state of a listening socket in `/proc/net/tcp`.
const TCP_LISTEN: &str = "0A";

/// A JVM or a kraft-bridge controller.
pub(super) struct Process {
    pub(super) pid: u32,
    /// Its arguments, each followed by NUL.
    pub(super) cmdline: String,
    pub(super) unit: Option<String>,
}

impl Process {
    pub(super) fn list() -> anyhow::Result<Vec<Process>> {
        let names = list_names(Path::new("/proc")).context("cannot list /proc")?;
        // A process may have exited since it was listed.
        let read = |pid: u32| {
            let cmdline = read_text(pid, "cmdline").ok()?;
            let is_node = is_java(&cmdline) || cmdline.starts_with(BRIDGE_HOME);
            let unit = logs::unit(&read_text(pid, "cgroup").ok()?);
            is_node.then_some(Process { pid, cmdline, unit })
        };
        Ok(names.iter().filter_map(|name| read(name.parse().ok()?)).collect())
    }

    /// Returns true if `pam_systemd` has put the process into a login session.
    pub(super) fn is_in_session(&self) -> bool {
        read_text(self.pid, "cgroup").is_ok_and(|groups| groups.contains("/session-"))
    }

    pub(super) fn is_zookeeper(&self) -> bool {
        self.cmdline.contains("\0org.apache.zookeeper.server.")
    }

    /// Returns the umask in octal; `None` before Linux 4.7.
    pub(super) fn umask(&self) -> Option<String> {
        let status = read_text(self.pid, "status").ok()?;
        field(&status, "Umask:").map(str::to_owned)
    }

    /// Returns the file that receives stdout, and whether it was opened for appending.
    pub(super) fn output(&self) -> Option<(PathBuf, bool)> {
        let path = self.link("fd/1").ok().filter(|path| path.is_absolute())?;
        let info = read_text(self.pid, "fdinfo/1").ok()?;
        let flags = u32::from_str_radix(field(&info, "flags:")?, 8).ok()?;
        Some((path, flags & OFlags::APPEND.bits() != 0))
    }

    /// Reads a regular file with the permissions of the process, which must not obtain other files through root.
    pub(super) fn read(&self, path: &Path) -> anyhow::Result<Vec<u8>> {
        read_as(self.pid, path, FILE_BYTES_MAX).with_context(|| format!("cannot read {}", path.display()))
    }

    /// Returns the target of a link in `/proc`. An update or a log rotation may have replaced that file.
    pub(super) fn link(&self, name: &str) -> io::Result<PathBuf> {
        let target = fs::read_link(format!("/proc/{}/{name}", self.pid))?;
        Ok(target.to_string_lossy().trim_end_matches(" (deleted)").into())
    }

    /// Returns true if the process holds the lock with which Kafka claims a log directory.
    pub(super) fn locks(&self, directory: &Path) -> anyhow::Result<bool> {
        let Ok(lock) = fs::symlink_metadata(directory.join(".lock")) else {
            return Ok(false);
        };
        // On Btrfs and OverlayFS, the table has another device than the file. The open file shows which one is meant.
        let is_in_table = write_locks()?.is_none_or(|locks| {
            let mut own = locks.iter().filter(|(pid, _)| *pid == self.pid);
            own.any(|(_, file)| file.ends_with(&format!(":{}", lock.ino())))
        });
        let mut files = self.descriptors()?.flat_map(fs::metadata);
        Ok(is_in_table && files.any(|file| (file.dev(), file.ino()) == (lock.dev(), lock.ino())))
    }

    /// Returns the TCP ports on which the process listens.
    pub(super) fn ports(&self) -> io::Result<BTreeSet<u16>> {
        let sockets = listening_sockets();
        let targets = self.descriptors()?.flat_map(fs::read_link);
        let ports = targets.filter_map(|target| sockets.get(target.to_str()?).copied());
        Ok(ports.collect())
    }

    fn descriptors(&self) -> io::Result<impl Iterator<Item = PathBuf>> {
        // A descriptor may have been closed since it was listed.
        let entries = fs::read_dir(format!("/proc/{}/fd", self.pid))?.flatten();
        Ok(entries.map(|entry| entry.path()))
    }
}

/// Returns the TCP ports in use.
pub(super) fn listening_ports() -> BTreeSet<u16> {
    listening_sockets().into_values().collect()
}

/// Returns the port of each listening socket, by the target of its descriptor. A host without IPv6 lacks one table.
fn listening_sockets() -> BTreeMap<String, u16> {
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].into_iter();
    let tables = String::from_iter(tables.flat_map(fs::read_to_string));
    let socket = |line: &str| match Vec::from_iter(line.split_whitespace())[..] {
        [_, address, _, TCP_LISTEN, _, _, _, _, _, inode, ..] => {
            let port = u16::from_str_radix(address.rsplit_once(':')?.1, 16).ok()?;
            Some((format!("socket:[{inode}]"), port))
        }
        _ => None,
    };
    tables.lines().filter_map(socket).collect()
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use kraft_bridge_files::DirLock;

    use super::*;

    fn process(pid: u32) -> Process {
        Process {
            pid,
            cmdline: String::new(),
            unit: None,
        }
    }

    #[test]
    fn lock_and_port_belong_only_to_their_holder() {
        let locked = tempfile::tempdir().unwrap();
        let unlocked = tempfile::tempdir().unwrap();
        let _lock = DirLock::try_acquire(locked.path()).unwrap();
        let _open = fs::File::create(unlocked.path().join(".lock")).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let mut child = std::process::Command::new("sleep").arg("600").spawn().unwrap();
        let own = process(std::process::id());
        let other = process(child.id());

        let locks = [(&own, &locked), (&own, &unlocked), (&other, &locked)];
        let locks = locks.map(|(process, directory)| process.locks(directory.path()).unwrap());
        let ports = [&own, &other].map(|process| process.ports().unwrap().contains(&port));

        child.kill().unwrap();
        child.wait().unwrap();
        assert_eq!((locks, ports), ([true, false, false], [true, false]));
    }
}
