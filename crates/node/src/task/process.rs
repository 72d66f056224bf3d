//! Finds the process of a node on this host, through `/proc`.
//!
//! Several clusters may share a host, so a process is identified by the node's log directories: it holds the lock
//! of one, or, early in its startup, its configuration names one and its user can write that one.

use std::fs::File;
use std::io::Read;
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use anyhow::{Context, ensure};
use kraft_bridge_config::{KafkaConfig, Properties, log_dirs};
use kraft_bridge_files::DirLock;
use kraft_bridge_files::atomic_file::{FileError, if_exists, list_names};
use kraft_bridge_files::handle::{OFlags, open_handle};
use kraft_bridge_files::user::{User, act_as_root};
use kraft_bridge_log_dir::log_dir_paths;
use kraft_bridge_network::clock::{Clock, pause};
use kraft_bridge_terminal::error_message;
use rustix::fs::{CWD, major, minor};

use crate::kafka::process::{KafkaProcess, is_program, user};

/// The time for a node to exit after it has closed its ports, which is all that the manual executor observes.
pub(super) const EXIT_TIMEOUT: Duration = Duration::from_secs(60);
/// The size limit of a configuration file that a process names.
const CONFIG_BYTES_MAX: u64 = 4 << 20;

/// The process of a broker or controller.
#[derive(Debug)]
pub(super) struct NodeProcess {
    pub(super) pid: u32,
    /// False for a start script or a wrapper, which has the same arguments.
    pub(super) is_program: bool,
    /// `None` if the command line has an unknown form.
    pub(super) kafka: Option<KafkaProcess>,
}

/// Returns whether the node runs, with a sentence for its log.
///
/// # Errors
///
/// Fails if a lock file cannot be read.
pub(super) fn status(config: &KafkaConfig) -> anyhow::Result<(bool, String)> {
    let paths = log_dir_paths(config);
    Ok(match search(&paths) {
        Ok(Some(process)) => (true, format!("the node runs as process {}", process.pid)),
        Ok(None) => (false, "the node has no process".to_owned()),
        // A node locks its directories before it recovers or serves them.
        Err(error) => {
            let locks: Result<Vec<bool>, _> = paths.iter().map(|path| DirLock::is_held(path)).collect();
            (locks?.contains(&true), error_message(&error))
        }
    })
}

/// Waits until the node has no process.
///
/// # Errors
///
/// Fails if it still has one after `timeout`.
pub(super) fn require_stopped(config: &KafkaConfig, timeout: Duration) -> anyhow::Result<()> {
    let clock = Clock::start();
    while let (true, text) = status(config)? {
        ensure!(
            clock.elapsed() < timeout,
            "{text}; stop it, disable its automatic restart, and run the command again"
        );
        pause(Duration::from_millis(100));
    }
    Ok(())
}

/// Looks for the process that uses the log `directories`, in either mode. Returns `None` if none is locked, and
/// no visible process is configured with one.
///
/// # Errors
///
/// Fails if the process may run, but cannot be identified.
pub(super) fn search(directories: &[PathBuf]) -> anyhow::Result<Option<NodeProcess>> {
    // `hidepid` and a process's capabilities can hide it from its own user.
    let root = act_as_root()?;
    if let Some(pid) = lock_holder(directories)? {
        let process = NodeProcess::read(pid).with_context(|| format!("cannot read process {pid}"))?;
        return Ok(Some(process));
    }
    let ids = file_ids(directories.iter().cloned())?;
    let names = list_names(Path::new("/proc")).context("cannot list /proc")?;
    let pids = names.iter().filter_map(|name| name.parse().ok());
    let mut unreadable = None;
    let can_write = |user: User| directories.iter().any(|path| user.can_write(path));
    // A process may have exited since it was listed.
    let pids = pids.filter(|pid| user_of(*pid).is_ok_and(can_write));
    let mut processes = Vec::from_iter(pids.filter_map(|pid| NodeProcess::read(pid).ok()));
    // A supervisor can have the same arguments as the JVM that it restarts.
    processes.sort_by_key(|it| !it.is_program);
    for process in processes {
        match process.directory_ids() {
            Ok(used) if used.iter().any(|id| ids.contains(id)) => return Ok(Some(process)),
            Ok(_) => {}
            Err(error) => {
                unreadable = Some(error.context(format!("cannot identify process {}", process.pid)))
            }
        }
    }
    drop(root);
    for path in directories {
        ensure!(
            !DirLock::is_held(path)?,
            "{} is locked by a process that this task cannot see, such as one in another container",
            path.display()
        );
    }
    unreadable.map_or(Ok(None), Err)
}

impl NodeProcess {
    pub(super) fn read(pid: u32) -> io::Result<NodeProcess> {
        let cmdline = read_text(pid, "cmdline")?;
        Ok(NodeProcess {
            pid,
            is_program: is_program(&cmdline),
            // Only the arguments are needed, which any user can read.
            kafka: KafkaProcess::parse(&cmdline, ""),
        })
    }

    /// Returns the ids of the log directories in the configuration; none if the process is not a node.
    fn directory_ids(&self) -> anyhow::Result<Vec<String>> {
        let Some(kafka) = &self.kafka else {
            return Ok(Vec::new());
        };
        let overrides = kafka.overrides.iter();
        let overrides = overrides.map(|(key, value)| (key.as_str(), value.as_str()));
        let directories = log_dirs(&read_config(Some(self.pid), &kafka.config)?.with_overrides(overrides))?;
        Ok(file_ids(directories.iter().map(|path| resolve(self.pid, path)))?)
    }
}

/// Reads the configuration file of the process `pid` with the permissions of that process. Without one, it reads a
/// file of this host. Config providers are not resolved.
pub(super) fn read_config(pid: Option<u32>, path: &Path) -> anyhow::Result<Properties> {
    let content = match pid {
        Some(pid) => read_as(pid, path, CONFIG_BYTES_MAX),
        None => open_handle(CWD, path, OFlags::empty()).and_then(|it| read_regular(&it, CONFIG_BYTES_MAX)),
    };
    Ok(Properties::decode(
        path,
        &content.map_err(FileError::at(path, "read"))?,
    )?)
}

/// Reads a regular file as the process `pid` would.
pub(crate) fn read_as(pid: u32, path: &Path, bytes_max: u64) -> io::Result<Vec<u8>> {
    let _root = act_as_root()?;
    let (base, relative) = path
        .strip_prefix("/")
        .map_or(("cwd", path), |path| ("root", path));
    let base = open_handle(CWD, format!("/proc/{pid}/{base}"), OFlags::DIRECTORY)?;
    let _user = user_of(pid)?.act()?;
    read_regular(&open_handle(base, relative, OFlags::empty())?, bytes_max)
}

pub(crate) fn read_regular(handle: &File, bytes_max: u64) -> io::Result<Vec<u8>> {
    let (file, mut content) = (handle.metadata()?, Vec::new());
    if !file.is_file() || file.len() > bytes_max {
        return Err(io::Error::other(format!(
            "it is not a regular file of at most {bytes_max} bytes"
        )));
    }
    let opened = File::open(format!("/proc/self/fd/{}", handle.as_raw_fd()))?;
    opened.take(file.len()).read_to_end(&mut content).map(|_| content)
}

/// Reads one of the files in `/proc/PID`.
pub(crate) fn read_text(pid: u32, name: &str) -> io::Result<String> {
    Ok(String::from_utf8_lossy(&fs::read(format!("/proc/{pid}/{name}"))?).into_owned())
}

/// Reads the arguments and the variables of a process; `None` if they are not those of a node.
pub(crate) fn read_kafka(pid: u32) -> io::Result<Option<KafkaProcess>> {
    Ok(KafkaProcess::parse(
        &read_text(pid, "cmdline")?,
        &read_text(pid, "environ")?,
    ))
}

pub(crate) fn user_of(pid: u32) -> io::Result<User> {
    Ok(user(&read_text(pid, "status")?).ok_or(io::ErrorKind::InvalidData)?)
}

/// Returns the path under which this process finds a path of the process `pid`, even in a container.
pub(super) fn resolve(pid: u32, path: &Path) -> PathBuf {
    match path.strip_prefix("/") {
        Ok(path) => PathBuf::from(format!("/proc/{pid}/root")).join(path),
        Err(_) => PathBuf::from(format!("/proc/{pid}/cwd")).join(path),
    }
}

fn lock_holder(directories: &[PathBuf]) -> anyhow::Result<Option<u32>> {
    let ids = file_ids(
        directories
            .iter()
            .map(|path| path.join(".lock"))
            .filter(|lock| !lock.is_symlink()),
    )?;
    let mut locks = write_locks()?.unwrap_or_default().into_iter();
    Ok(locks.find(|(_, file)| ids.contains(file)).map(|(pid, _)| pid))
}

/// Returns the holder and the file of each POSIX write lock; `None` in a sandbox that lacks the table.
pub(crate) fn write_locks() -> anyhow::Result<Option<Vec<(u32, String)>>> {
    let table = if_exists(fs::read_to_string("/proc/locks")).context("cannot read /proc/locks")?;
    let lock = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [_, "POSIX", _, "WRITE", pid, file, ..] => Some((pid.parse().ok()?, file.to_owned())),
        _ => None,
    };
    Ok(table.map(|table| table.lines().filter_map(lock).collect()))
}

/// Returns the device and inode of those `paths` that exist, in the format of `/proc/locks`.
fn file_ids(paths: impl Iterator<Item = PathBuf>) -> Result<Vec<String>, FileError> {
    let mut ids = Vec::new();
    for path in paths {
        if let Some(file) = if_exists(fs::metadata(&path)).map_err(FileError::at(&path, "stat"))? {
            let device = file.dev();
            ids.push(format!(
                "{:02x}:{:02x}:{}",
                major(device),
                minor(device),
                file.ino()
            ));
        }
    }
    Ok(ids)
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn holder_of_the_lock_is_found_with_any_command_line() {
        let directory = tempfile::tempdir().unwrap();
        let _lock = DirLock::try_acquire(directory.path()).unwrap();
        let process = search(&[directory.path().to_owned()]).unwrap().unwrap();
        assert_eq!((process.pid, process.kafka), (std::process::id(), None));
    }

    #[test]
    fn only_a_small_regular_file_is_read_as_configuration() {
        let large = tempfile::NamedTempFile::new().unwrap();
        large.as_file().set_len(CONFIG_BYTES_MAX + 1).unwrap();
        for path in [Path::new("/dev/null"), large.path()] {
            for pid in [None, Some(std::process::id())] {
                let error = read_config(pid, path).unwrap_err().to_string();
                assert!(error.contains("not a regular file of at most"), "{error}");
            }
        }
    }

    #[test]
    fn process_without_a_lock_is_found_by_its_effective_directory() {
        let host = tempfile::tempdir().unwrap();
        let directories = ["used", "other"].map(|name| host.path().join(name));
        directories.iter().try_for_each(fs::create_dir).unwrap();
        fs::write(host.path().join("server.properties"), "log.dirs=other").unwrap();
        let mut node = Command::new("sh")
            .args(["-c", "echo; read line", "kafka.Kafka", "server.properties"])
            .args(["--override", "log.dirs=used"])
            .current_dir(&host)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        node.stdout.take().unwrap().read_exact(&mut [0]).unwrap();

        let found = directories.map(|path| Some(search(&[path]).ok()??.pid));

        node.wait().unwrap();
        assert_eq!(found, [Some(node.id()), None]);
    }
}
