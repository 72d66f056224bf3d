//! Reads the JVMs and the sockets of a host from `/proc`.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context;
use kraft_bridge_files::atomic_file::list_names;
use rustix::fs::OFlags;

use super::model::BRIDGE_HOME;
use crate::task::logs;
use crate::task::process::read_as;

/// The size limit of a file that is copied to the plan.
pub(super) const FILE_BYTES_MAX: u64 = 64 << 20;
/// The state of a listening socket in `/proc/net/tcp`.
const TCP_LISTEN: &str = "0A";

/// A JVM or a kraft-bridge controller.
pub(super) struct Process {
    pub(super) pid: u32,
    pub(super) arguments: Vec<String>,
    pub(super) unit: Option<String>,
}

impl Process {
    pub(super) fn list() -> anyhow::Result<Vec<Process>> {
        let names = list_names(Path::new("/proc")).context("cannot list /proc")?;
        // A process may have exited since it was listed.
        let read = |pid: u32| {
            let arguments = strings(pid, "cmdline").ok()?;
            let unit = logs::unit(&fs::read_to_string(format!("/proc/{pid}/cgroup")).ok()?);
            let process = Process { pid, arguments, unit };
            (process.is_java() || process.arguments.first()?.starts_with(BRIDGE_HOME)).then_some(process)
        };
        Ok(names.iter().filter_map(|name| read(name.parse().ok()?)).collect())
    }

    pub(super) fn is_java(&self) -> bool {
        self.arguments
            .first()
            .is_some_and(|it| Path::new(it).ends_with("java"))
    }

    pub(super) fn is_zookeeper(&self) -> bool {
        self.arguments
            .iter()
            .any(|it| it.starts_with("org.apache.zookeeper.server."))
    }

    /// Returns the umask in octal; `None` before Linux 4.7.
    pub(super) fn umask(&self) -> Option<String> {
        let status = fs::read_to_string(format!("/proc/{}/status", self.pid)).ok()?;
        status
            .lines()
            .find_map(|line| Some(line.strip_prefix("Umask:")?.trim().to_owned()))
    }

    /// Returns the file that receives stdout, and whether it was opened for appending.
    pub(super) fn output(&self) -> Option<(PathBuf, bool)> {
        let path = self.link("fd/1").ok().filter(|path| path.is_absolute())?;
        let info = fs::read_to_string(format!("/proc/{}/fdinfo/1", self.pid)).ok()?;
        let flags =
            u32::from_str_radix(info.lines().find_map(|it| it.strip_prefix("flags:"))?.trim(), 8).ok()?;
        Some((path, flags & OFlags::APPEND.bits() != 0))
    }

    pub(super) fn read(&self, path: &Path) -> anyhow::Result<Vec<u8>> {
        read_as(self.pid, path, FILE_BYTES_MAX).with_context(|| format!("cannot read {}", path.display()))
    }

    /// Returns the target of a link in `/proc`. An update or a log rotation may have replaced that file.
    pub(super) fn link(&self, name: &str) -> std::io::Result<PathBuf> {
        let target = fs::read_link(format!("/proc/{}/{name}", self.pid))?;
        Ok(target.to_string_lossy().trim_end_matches(" (deleted)").into())
    }
}

pub(super) fn strings(pid: u32, name: &str) -> std::io::Result<Vec<String>> {
    let content = fs::read(format!("/proc/{pid}/{name}"))?;
    Ok(String::from_utf8_lossy(&content)
        .split_terminator('\0')
        .map(str::to_owned)
        .collect())
}

/// Returns the TCP ports in use. A host without IPv6 lacks the second table.
pub(super) fn listening_ports() -> BTreeSet<u16> {
    let tables = String::from_iter(
        ["/proc/net/tcp", "/proc/net/tcp6"]
            .into_iter()
            .flat_map(fs::read_to_string),
    );
    let port = |line: &str| match Vec::from_iter(line.split_whitespace())[..] {
        [_, address, _, TCP_LISTEN, ..] => u16::from_str_radix(address.rsplit_once(':')?.1, 16).ok(),
        _ => None,
    };
    tables.lines().filter_map(port).collect()
}
