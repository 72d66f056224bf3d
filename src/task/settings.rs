//! Reads the settings in the command line and the configuration file of a node's process.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use anyhow::{Context, bail};
use kraft_bridge_config::{KafkaConfig, Properties};
use kraft_bridge_plan::RunningConfig;
use kraft_bridge_raft::storage::atomic_file::FileError;
use serde::{Deserialize, Serialize};

use super::process::{self, Lookup};

/// `USER_HZ`, the unit of the times in `/proc`.
const TICKS_PER_SECOND: i64 = 100;
/// The start time of a process is the sum of two rounded values.
const ROUNDING_SECONDS: i64 = 2;

/// The configuration of a node according to its host.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ProcessConfig {
    /// The file as the command line names it.
    pub(crate) path: PathBuf,
    /// Its content, with the values of `--override`.
    pub(crate) settings: RunningConfig,
    /// True unless the file is known to be older than the process.
    pub(crate) is_modified: bool,
}

/// Reads the configuration of the process that uses the log directories of `config`.
pub(super) fn read(config: &KafkaConfig) -> anyhow::Result<ProcessConfig> {
    let process = match process::find(config) {
        Lookup::Running(process) => process,
        Lookup::NotRunning => bail!("no process uses its log directories"),
        Lookup::Unknown(reason) => bail!(reason),
    };
    let (path, readable) = (process.config_path.zip(process.readable_path))
        .with_context(|| format!("the command line of process {} has an unknown form", process.pid))?;
    let content = fs::read(&readable).map_err(FileError::at(&path, "read"))?;
    let modified = fs::metadata(&readable)
        .map_err(FileError::at(&path, "stat"))?
        .mtime();
    let overrides = process
        .overrides
        .iter()
        .map(|(key, value)| (key.as_str(), value.as_str()));
    Ok(ProcessConfig {
        settings: RunningConfig::from_file(&Properties::decode(&path, &content)?.with_overrides(overrides)),
        is_modified: start_time(process.pid).is_none_or(|start| modified > start + ROUNDING_SECONDS),
        path,
    })
}

/// Returns the start of a process in seconds since the epoch.
fn start_time(pid: u32) -> Option<i64> {
    let system = fs::read_to_string("/proc/stat").ok()?;
    let boot: i64 = system
        .lines()
        .find_map(|line| line.strip_prefix("btime "))?
        .parse()
        .ok()?;
    let status = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // `starttime` is the 20th field after the name, which may contain spaces.
    let ticks: i64 = status.rsplit_once(") ")?.1.split(' ').nth(19)?.parse().ok()?;
    Some(boot + ticks / TICKS_PER_SECOND)
}
