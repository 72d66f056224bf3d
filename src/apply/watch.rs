//! Looks up the processes of the starting nodes on another thread, because a node task can take many seconds.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::PathBuf;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::{anyhow, bail};
use kraft_bridge_files::atomic_file::{FileError, if_exists};
use kraft_bridge_guard::settings::recorded_logs;
use kraft_bridge_network::clock::{Clock, wall};
use kraft_bridge_node::task::{FindProcess, Found, Logs, Request, WatchedStart};
use kraft_bridge_plan::sequencer::{Launch, ProcessReports, Progress};
use kraft_bridge_plan::{Node, Plan};
use kraft_bridge_protocol::{NodeId, Timestamp};
use kraft_bridge_site::files::{node_log, watch};
use kraft_bridge_site::{ExecutorOptions, Verb, exchange_in};

use super::{BUILD, Driver, files};

const TASK_TIMEOUT: Duration = Duration::from_secs(60);
/// The interval between lookups grows with the age of a start, because log recovery can take hours.
const INTERVAL_MIN: Duration = Duration::from_secs(1);
const INTERVAL_MAX: Duration = Duration::from_secs(10);
const HOOK_OUTPUT_BYTES_MAX: u64 = 256 << 10;

type Starts = BTreeMap<NodeId, Start>;
type Results = Vec<(NodeId, Result<Found, String>)>;

/// The starts of a run, and their lookup.
#[derive(Default)]
pub(super) struct Watcher {
    starts: Starts,
    lookup: Option<JoinHandle<anyhow::Result<Results>>>,
}

#[derive(Clone)]
struct Start {
    executed: (Timestamp, Timestamp),
    logs: Logs,
    /// The length of the hook's log before the start.
    hook_offset: u64,
    age: Clock,
    /// The age at which the next lookup is due; `None` before the first.
    due: Option<Duration>,
    has_warned: bool,
}

impl Driver<'_> {
    /// Starts nodes, and notes where the logs of this start begin.
    pub(super) fn start_watched(&mut self, launches: &[Launch]) -> anyhow::Result<()> {
        let mut known = Vec::new();
        for &launch in launches
            .iter()
            .filter(|_| !self.site.capabilities().reports_exits)
        {
            let records = [
                recorded_logs(self.plan, launch)?,
                files::read_json(&last_logs(self.plan, launch.node))?,
            ];
            let log = if_exists(node_log(self.plan, self.node(launch.node)?).metadata())?;
            known.push((
                launch.node,
                Logs::latest(records.into_iter().flatten()),
                log.map_or(0, |it| it.len()),
            ));
        }
        let called = wall();
        self.prepare_to_control()?;
        self.site.control(Verb::Start, &self.services(launches)?)?;
        for (id, logs, hook_offset) in known {
            let start = Start {
                executed: (called, wall()),
                logs,
                hook_offset,
                age: Clock::start(),
                due: None,
                has_warned: false,
            };
            self.watcher.starts.insert(id, start);
        }
        // A process that exits soon shows its logs only to an early lookup.
        self.begin_lookup(&Vec::from_iter(launches.iter().map(|it| it.node)))
    }

    /// Returns the reports of a lookup that has finished, and begins the next one for `nodes`. It does not wait.
    pub(super) fn watch(&mut self, nodes: &[NodeId]) -> anyhow::Result<ProcessReports> {
        let mut reports = ProcessReports::new();
        let finished = self.watcher.lookup.take_if(|it| it.is_finished());
        for (id, result) in finished.map(join).transpose()?.unwrap_or_default() {
            // The lookup may belong to the node's previous start.
            let Some(start) = self.watcher.starts.get_mut(&id).filter(|it| it.due.is_some()) else {
                continue;
            };
            let age = start.age.elapsed();
            start.due = Some(age + (age / 10).clamp(INTERVAL_MIN, INTERVAL_MAX));
            match result {
                Ok(found) => {
                    files::write_json(&last_logs(self.plan, id), &found.logs)?;
                    start.logs.extend(found.logs);
                    reports.insert(id, found.report);
                }
                // The operator sees the result of a start by hand.
                Err(_) if start.has_warned || !self.site.capabilities().runs_remote_tasks => {}
                Err(problem) => {
                    start.has_warned = true;
                    self.report(Progress::Warning(format!(
                        "cannot check whether node {id} has exited: {problem}"
                    )));
                }
            }
        }
        self.begin_lookup(nodes).map(|()| reports)
    }

    fn begin_lookup(&mut self, nodes: &[NodeId]) -> anyhow::Result<()> {
        let mut due = Starts::new();
        for (id, start) in &mut self.watcher.starts {
            if self.watcher.lookup.is_none()
                && nodes.contains(id)
                && *start.due.get_or_insert_default() <= start.age.elapsed()
            {
                due.insert(*id, start.clone());
            }
        }
        if !due.is_empty() {
            let (plan, executor) = (self.plan.clone(), self.options.executor.clone());
            self.watcher.lookup =
                Some(thread::Builder::new().spawn(move || look_up(&plan, &executor, &due))?);
        }
        Ok(())
    }
}

impl Drop for Watcher {
    /// Waits for the lookup, which then removes its requests.
    fn drop(&mut self) {
        if let Some(Err(error)) = self.lookup.take().map(join) {
            tracing::warn!(%error, "Failed to look up the processes of the nodes");
        }
    }
}

fn join(lookup: JoinHandle<anyhow::Result<Results>>) -> anyhow::Result<Results> {
    lookup
        .join()
        .map_err(|_| anyhow!("internal error: the lookup of the processes has panicked"))?
}

fn look_up(plan: &Plan, executor: &ExecutorOptions, starts: &Starts) -> anyhow::Result<Results> {
    let site = executor.site(
        plan,
        TASK_TIMEOUT,
        Box::new(|_| bail!("no executor reaches its host")),
    )?;
    let nodes = Vec::from_iter(starts.keys().filter_map(|id| plan.manifest.node(*id)));
    let request = |node: &Node| {
        let (start, log) = (&starts[&node.id], node_log(plan, node));
        let output = if_exists(File::open(&log).and_then(|file| read_from(file, start.hook_offset)));
        let watched = WatchedStart {
            executed: start.executed,
            now: wall(),
            logs: start.logs.clone(),
            hook_output: output.map_err(FileError::at(&log, "read"))?.unwrap_or_default(),
        };
        Request::new(BUILD, plan, FindProcess(Some(watched)), node, None, Vec::new())
    };
    let responses = exchange_in(&watch(plan), &*site, plan, &nodes, request)?;
    Ok(responses
        .into_iter()
        .map(|(node, it)| (node.id, it.result))
        .collect())
}

fn read_from(mut file: File, offset: u64) -> std::io::Result<String> {
    let (tail, mut bytes) = (
        file.metadata()?.len().saturating_sub(HOOK_OUTPUT_BYTES_MAX),
        Vec::new(),
    );
    file.seek(SeekFrom::Start(offset.max(tail)))?;
    file.read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Returns the file with the ends of a node's logs at its last lookup.
fn last_logs(plan: &Plan, id: NodeId) -> PathBuf {
    plan.state().join(format!("node-{id}.logs.json"))
}
