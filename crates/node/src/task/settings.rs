//! Reads the settings in the command line and the configuration file of a node's process.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{Context, bail};
use itertools::Itertools;
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_files::user::act_as_root;
use kraft_bridge_log_dir::log_dir_paths;
use kraft_bridge_plan::{RunningConfig, Stage};
use rustix::fs::{FsWord, StatVfsMountFlags, statfs, statvfs};
use serde::{Deserialize, Serialize};

use super::inputs::unresolved;
use super::runner::Runner;
use super::{Logs, jvm, process};
use crate::kafka::jvm::Jvm;
use crate::kafka::process::KafkaProcess;

/// The file system type of tmpfs.
const TMPFS_MAGIC: FsWord = 0x0102_1994;
/// `USER_HZ`, the unit of the times in `/proc`.
pub(super) const TICKS_PER_SECOND: i64 = 100;
/// The start time of a process is the sum of two rounded values.
const ROUNDING_SECONDS: i64 = 2;

/// The configuration of a node according to its host.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ProcessConfig {
    /// The arguments of its process.
    pub command_line: CommandLine,
    /// The content of the file, with the values of `--override`.
    pub settings: RunningConfig,
    /// True unless the file is known to be older than the process.
    pub is_modified: bool,
    /// Its process; `None` if it is stopped, or is a kraft-bridge controller.
    pub jvm: Option<Jvm>,
    /// The files that its process writes its output to.
    pub logs: Logs,
}

/// The arguments that configure a node. They can contain secrets.
#[derive(Clone, Serialize, Deserialize, derive_more::Debug)]
// Prints only the path, since an override may be a secret.
#[debug("{path:?}")]
pub struct CommandLine {
    /// The absolute path of the configuration file, as the node sees it.
    pub path: PathBuf,
    overrides: Vec<(String, String)>,
}

impl Runner<'_> {
    /// Reads the configuration of the node's process, or else the file in its `last` command line.
    pub(super) fn read_settings(&self, last: Option<CommandLine>) -> anyhow::Result<ProcessConfig> {
        let found = process::search(&log_dir_paths(&self.load(Stage::Final)?));
        let mut logs = Logs::default();
        let (command_line, file, is_modified, jvm) = match (found, last) {
            (Ok(Some(process)), _) => {
                let pid = process.pid;
                let KafkaProcess {
                    config: path,
                    overrides,
                    ..
                } = process
                    .kafka
                    .with_context(|| format!("the command line of process {pid} has an unknown form"))?;
                let _root = act_as_root()?;
                let directory = fs::read_link(format!("/proc/{pid}/cwd"))
                    .with_context(|| format!("cannot read process {pid}"))?;
                let file = process::read_config(Some(pid), &path)?;
                let modified =
                    changed_at(&process::resolve(pid, &path)).map_err(FileError::at(&path, "stat"))?;
                let is_modified = start_time(pid).is_none_or(|start| modified > start + ROUNDING_SECONDS);
                let path = directory.join(path);
                let jvm = jvm::read(pid).with_context(|| format!("cannot read process {pid}"))?;
                logs.add_process(pid)?;
                logs.skip_to_end();
                (CommandLine { path, overrides }, file, is_modified, jvm)
            }
            (_, Some(last)) => (last.clone(), process::read_config(None, &last.path)?, true, None),
            (Ok(None), None) => bail!("no process uses its log directories"),
            (Err(error), None) => return Err(error),
        };
        let overrides = command_line
            .overrides
            .iter()
            .map(|(key, value)| (key.as_str(), value.as_str()));
        let file = file.with_overrides(overrides);
        let mut settings = RunningConfig::from_file(&file);
        settings.add_references(&file);
        for stage in self.plan.manifest.stages(self.node) {
            settings.add_references(&unresolved(&self.config(stage))?);
        }
        Ok(ProcessConfig {
            command_line,
            settings,
            is_modified,
            jvm,
            logs,
        })
    }
}

/// Returns the last change of a file, or of a link that leads to it, in seconds since the epoch. A restored backup
/// keeps its modification time, but not this one.
fn changed_at(path: &Path) -> io::Result<i64> {
    let file = fs::metadata(path)?;
    // A kubelet may set the owner of a mounted Secret every minute. It never writes an old modification time.
    let is_secret_mount =
        statfs(path)?.f_type == TMPFS_MAGIC && statvfs(path)?.f_flag.contains(StatVfsMountFlags::RDONLY);
    let mut time = if is_secret_mount {
        file.mtime()
    } else {
        file.ctime()
    };
    // The links `root` and `cwd` in /proc/PID have the time of their first use.
    for part in path
        .ancestors()
        .take_while(|part| part.ancestors().nth(2) != Some(Path::new("/proc")))
    {
        if part.is_symlink() {
            time = time.max(fs::symlink_metadata(part)?.ctime());
        }
    }
    Ok(time)
}

/// Returns the start of a process's program in seconds since the epoch.
fn start_time(pid: u32) -> Option<i64> {
    let system = fs::read_to_string("/proc/stat").ok()?;
    let boot: i64 = system
        .lines()
        .find_map(|line| line.strip_prefix("btime "))?
        .parse()
        .ok()?;
    let threads = fs::read_dir(format!("/proc/{pid}/task")).ok()?;
    // A thread may have exited since it was listed.
    let statuses = threads.filter_map(|thread| fs::read_to_string(thread.ok()?.path().join("stat")).ok());
    Some(boot + start_ticks(statuses)? / TICKS_PER_SECOND)
}

/// Returns the start of the second thread, or else of the only one. The first may have run a script that wrote the
/// file before `exec`. A node creates the second before it reads the file, and keeps it.
fn start_ticks(statuses: impl Iterator<Item = String>) -> Option<i64> {
    statuses.filter_map(|it| creation_ticks(&it)).k_smallest(2).max()
}

/// Returns the field `starttime` of proc_pid_stat(5). It follows the name, which may contain spaces.
pub(super) fn creation_ticks(stat: &str) -> Option<i64> {
    stat.rsplit_once(") ")?.1.split(' ').nth(19)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn program_starts_with_the_second_thread() {
        let status = |ticks: &i64| format!("7 (VM Thread) {}{ticks} 0", "0 ".repeat(19));
        assert_eq!(start_ticks([100, 2500, 900].iter().map(status)), Some(900));
        assert_eq!(start_ticks([100].iter().map(status)), Some(100));
    }

    #[test]
    fn file_with_an_old_modification_time_counts_as_changed() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let created = file.as_file().metadata().unwrap().mtime();
        file.as_file().set_modified(std::time::UNIX_EPOCH).unwrap();
        assert!(changed_at(file.path()).unwrap() >= created);
    }
}
