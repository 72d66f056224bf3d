//! Reports on a node's process, and on the traces of its last start.

use std::fs;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_bridge_config::View;
use kraft_bridge_files::atomic_file::list_names;
use kraft_bridge_files::user::act_as_root;
use kraft_bridge_log_dir::log_dir_paths;
use kraft_bridge_network::clock::wall;
use kraft_bridge_plan::Stage;
use kraft_bridge_plan::sequencer::{ProcessReport, StartReport};
use kraft_bridge_protocol::Timestamp;
use serde::{Deserialize, Serialize};

use super::inputs::unresolved;
use super::process::{self, NodeProcess, user_of};
use super::runner::Runner;
use super::settings::{TICKS_PER_SECOND, creation_ticks};
use super::{Logs, excerpt};

/// The longest time that a request takes to arrive. Any other difference is one between the hosts' clocks.
const DELIVERY_MS_MAX: i64 = 30_000;
/// The precision of the kernel's times of files and processes.
const ROUNDING_MS: i64 = 30;
/// The time after the executor's return in which a new process can still be due to it.
const LAUNCH_MS: i64 = 1_000;

/// A start that is in progress. The times are those of the host that runs `apply`.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct WatchedStart {
    /// The times at which the executor was called and has returned.
    pub executed: (Timestamp, Timestamp),
    /// The time of this request.
    pub now: Timestamp,
    /// The node's known logs, with positions before this start.
    pub logs: Logs,
    /// The output of the hook since this start.
    pub hook_output: String,
}

/// The result of a lookup.
#[derive(Serialize, Deserialize)]
pub struct Found {
    /// The node's process.
    pub report: ProcessReport,
    /// The node's known logs, with their current ends. Empty unless a start is watched.
    pub logs: Logs,
}

impl Runner<'_> {
    pub(super) fn find_process(&mut self, mut start: Option<WatchedStart>) -> anyhow::Result<Found> {
        let config = self.load(Stage::Final)?;
        let directories = log_dir_paths(&config);
        // `status` reports why the search has failed.
        let process = process::search(&directories).ok().flatten();
        let (is_running, text) = process::status(&config)?;
        let mut report = ProcessReport {
            is_running: is_running || process.is_some(),
            pid: process.as_ref().filter(|it| it.is_program).map(|it| it.pid),
            start: None,
        };
        match &mut start {
            Some(start) => report.start = Some(self.trace(start, process.as_ref(), &directories)?),
            None => self.log(&format!("{text}\n")),
        }
        let mut logs = start.map(|it| it.logs).unwrap_or_default();
        logs.skip_to_end();
        Ok(Found { report, logs })
    }

    pub(super) fn read_clock(&self) -> anyhow::Result<Timestamp> {
        Ok(wall())
    }

    fn trace(
        &self,
        start: &mut WatchedStart,
        process: Option<&NodeProcess>,
        directories: &[PathBuf],
    ) -> anyhow::Result<StartReport> {
        let ((called, returned), delay) = (start.executed, wall().0 - start.now.0);
        let skew = if (0..DELIVERY_MS_MAX).contains(&delay) {
            0
        } else {
            delay
        };
        let since = called.0 + skew - ROUNDING_MS;
        let root = act_as_root()?;
        // After a stop by hand, the previous process can still be shutting down.
        let process = process.filter(|it| created_at(it.pid).is_some_and(|at| at >= since));
        if let Some(process) = process {
            start.logs.add_process(process.pid)?;
        }
        let has_launcher = has_launcher(since..=returned.0 + delay + LAUNCH_MS, directories, &start.logs)?;
        drop(root);
        let mut texts = start.logs.read(since);
        let has_logged = texts
            .iter()
            .any(|(_, text)| excerpt::lines(text).next().is_some());
        texts.push(("the hook's output".to_owned(), start.hook_output.clone()));
        Ok(StartReport {
            age: Duration::from_millis((start.now.0 - returned.0).try_into().unwrap_or(0)),
            pid: process.filter(|it| it.is_program).map(|it| it.pid),
            has_launcher,
            has_logged,
            has_fatal_error: texts.iter().any(|(_, text)| text.lines().any(excerpt::is_fatal)),
            excerpt: excerpt::quote(&texts, &self.secrets()?),
        })
    }

    fn secrets(&self) -> anyhow::Result<Vec<String>> {
        let mut secrets = Vec::new();
        for stage in self.plan.manifest.stages(self.node) {
            let file = unresolved(&self.config(stage))?.resolved(&View::LOCAL);
            secrets.extend(
                file.with_prefix("")
                    .flat_map(|(key, value)| excerpt::secrets(key, value)),
            );
        }
        if let Some(path) = self.plan.existing_zookeeper_jaas() {
            secrets.extend(excerpt::secrets(
                "sasl.jaas.config",
                &String::from_utf8_lossy(&fs::read(path)?),
            ));
        }
        Ok(secrets)
    }
}

/// Returns true if a process that was created in `period` could still start the node. Nothing identifies a start script.
fn has_launcher(period: RangeInclusive<i64>, directories: &[PathBuf], logs: &Logs) -> std::io::Result<bool> {
    let is_other_node =
        |pid| NodeProcess::read(pid).is_ok_and(|process| process.kafka.is_some()) && !logs.has_output_of(pid);
    let names = list_names(Path::new("/proc"))?;
    Ok(names.iter().filter_map(|name| name.parse().ok()).any(|pid| {
        created_at(pid).is_some_and(|at| period.contains(&at))
            // Kernel threads and zombies have no command line.
            && fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|it| !it.is_empty() && !it.starts_with(b"sshd"))
            && user_of(pid).is_ok_and(|user| directories.iter().any(|path| user.can_write(path)))
            && !is_other_node(pid)
    }))
}

/// Returns the creation time of a process in milliseconds since the epoch; `None` if it has exited.
///
/// Source: proc_uptime(5).
fn created_at(pid: u32) -> Option<i64> {
    let ticks = creation_ticks(&fs::read_to_string(format!("/proc/{pid}/stat")).ok()?)?;
    let uptime = fs::read_to_string("/proc/uptime").ok()?;
    let centiseconds: i64 = uptime.split(' ').next()?.replace('.', "").parse().ok()?;
    Some(wall().0 - centiseconds * 10 + ticks * 1000 / TICKS_PER_SECOND)
}
