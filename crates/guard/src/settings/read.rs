//! Reads the nodes' settings, their records and the plan's files.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::SystemTime;

use itertools::Itertools;
use kraft_bridge_config::Properties;
use kraft_bridge_node::task::{CommandLine, Logs, ProcessConfig};
use kraft_bridge_observe::cluster::describe_nodes;
use kraft_bridge_plan::document::Document;
use kraft_bridge_plan::sequencer::{Launch, Restart};
use kraft_bridge_plan::{Node, Plan, Replaced, RunningConfig};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_site::local_hosts;

use super::Reading;
use super::inputs::{Inputs, alternatives};
use super::processes::{self, Processes};
use crate::context::node;
use crate::{Context, Store};

/// Reads the file of a launch. Its config providers stay unresolved, because they refer to another host.
///
/// # Errors
///
/// Fails if the plan has no such file, or if it is invalid.
pub fn plan_file(plan: &Plan, launch: Launch) -> anyhow::Result<Properties> {
    Ok(document(plan, launch)?.values().clone())
}

pub(super) fn document(plan: &Plan, launch: Launch) -> anyhow::Result<Document> {
    Ok(Document::load(
        &plan.config(node(plan, launch.node)?, launch.stage),
    )?)
}

/// Reads the inputs of a rule that compares node `id` with the files of `launches`.
pub(super) fn inputs(context: &Context<'_>, id: NodeId, launches: &[Launch]) -> anyhow::Result<Inputs> {
    let file = |&launch: &Launch| anyhow::Ok(((launch.node, launch.stage), plan_file(context.plan, launch)?));
    Ok(Inputs {
        files: launches.iter().map(file).try_collect()?,
        replaced: Replaced::load(context.plan, id)?,
        dynamic: context.observer.dynamic_configs(id),
    })
}

/// Returns the modification time of a file; `None` if it is missing.
pub(super) fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().and_then(|metadata| metadata.modified()).ok()
}

/// Reads the nodes that should be running with `launches`.
pub(super) fn read_running(context: &Context<'_>, launches: &[Launch]) -> anyhow::Result<Vec<Reading>> {
    let mut nodes = context.nodes(launches.iter().map(|launch| launch.node))?;
    let described = describe_nodes(context.plan, &nodes);
    if !context.site.capabilities().runs_remote_tasks {
        // Each task on another host is work for the operator.
        let local = local_hosts(context.plan);
        nodes.retain(|node| {
            local.contains(&*node.host) || !described[&node.id].as_ref().is_ok_and(RunningConfig::is_complete)
        });
    }
    let mut processes = read_processes(context, &nodes, &BTreeMap::new());
    let read = |&launch: &Launch| {
        let mut process = processes
            .remove(&launch.node)
            .unwrap_or_else(|| Err("it was not read".to_owned()));
        if let Ok(process) = &mut process {
            process.is_modified = process.is_modified && !is_refreshed(context, launch, &process.settings)?;
        }
        let file = plan_file(context.plan, launch)?;
        Ok(Reading::new(
            launch,
            &file,
            described[&launch.node].clone(),
            process,
        ))
    };
    launches.iter().map(read).collect()
}

/// Returns a reading for each restart. That of a node which the plan has stopped is its record.
pub(super) fn read_restarts(context: &Context<'_>, restarts: &[Restart]) -> anyhow::Result<Vec<Reading>> {
    let running = restarts.iter().filter(|restart| !restart.is_interrupted);
    let running = running.map(|restart| restart.running).collect_vec();
    let mut running = read_running(context, &running)?.into_iter().peekable();
    let read = |restart: &Restart| {
        let reading = running.next_if(|reading| reading.launch == restart.running);
        reading.map_or_else(|| saved(context.plan, restart.running), Ok)
    };
    let mut readings: Vec<Reading> = restarts.iter().map(read).try_collect()?;
    add_edits(context, restarts, &mut readings)?;
    for reading in readings.iter_mut().filter(|reading| reading.is_assumed) {
        reading.process = last_file(context, reading.launch)?;
    }
    Ok(readings)
}

/// Returns the settings in the file that the plan last started a node with; `None` if it has not started it.
pub(super) fn started_with(plan: &Plan, id: NodeId) -> anyhow::Result<Option<RunningConfig>> {
    let copy = plan.started_with(id);
    let file = copy.exists().then(|| Document::load(&copy)).transpose()?;
    Ok(file.map(|file| RunningConfig::from_file(file.values())))
}

/// Returns the logs that a node had before its last stop; `None` if its process was not read.
///
/// # Errors
///
/// Fails if its record or its file is invalid.
pub fn recorded_logs(plan: &Plan, launch: Launch) -> anyhow::Result<Option<Logs>> {
    Ok(saved(plan, launch)?.process.map(|process| process.logs))
}

/// Returns the last reading of a node, or its file if it has never been ready.
pub(super) fn saved(plan: &Plan, launch: Launch) -> anyhow::Result<Reading> {
    match Store::new(plan).settings(launch.node).read()? {
        Some(reading) => Ok(reading),
        None => Ok(Reading::of_file(launch, &plan_file(plan, launch)?)),
    }
}

/// Returns true if the file of a node's process has the `settings` that the last refresh has left in the plan.
/// Its modification is then no reason for doubt.
fn is_refreshed(context: &Context<'_>, launch: Launch, settings: &RunningConfig) -> anyhow::Result<bool> {
    let (plan, manifest) = (context.plan, context.expected.manifest);
    let inputs = inputs(context, launch.node, &alternatives(manifest, launch))?;
    let file = inputs.file(inputs.closest(manifest, launch, settings));
    let times = modified(file.path()).zip(modified(&plan.replaced(launch.node)));
    Ok(settings.matches(file) && times.is_some_and(|(edit, refresh)| edit <= refresh))
}

/// Reads the files of the nodes that an earlier run stopped again, unless a start has replaced them.
fn add_edits(context: &Context<'_>, restarts: &[Restart], readings: &mut [Reading]) -> anyhow::Result<()> {
    let mut last = BTreeMap::new();
    for (restart, reading) in restarts.iter().zip(&*readings) {
        let id = reading.launch.node;
        if let Some(process) = &reading.process
            && restart.is_interrupted
            && restart.running == reading.launch
            && !context.memory.read_nodes.contains(&id)
        {
            last.insert(id, process.command_line.clone());
        }
    }
    let nodes = context.nodes(last.keys().copied())?;
    let mut current = read_processes(context, &nodes, &last);
    for reading in readings {
        if let Some(process) = current.remove(&reading.launch.node) {
            reading.add_edits(process);
        }
    }
    Ok(())
}

/// Reads the file in the last known command line of a node that is down; `None` if that fails.
fn last_file(context: &Context<'_>, launch: Launch) -> anyhow::Result<Option<ProcessConfig>> {
    let Some(process) = saved(context.plan, launch)?.process else {
        return Ok(None);
    };
    let last = [(launch.node, process.command_line)].into();
    let mut read = read_processes(context, &context.nodes([launch.node])?, &last);
    let read = read.remove(&launch.node).and_then(Result::ok);
    Ok(read.map(|read| ProcessConfig {
        jvm: process.jvm,
        logs: process.logs,
        ..read
    }))
}

fn read_processes(context: &Context<'_>, nodes: &[&Node], last: &BTreeMap<NodeId, CommandLine>) -> Processes {
    processes::read(context.build, context.plan, context.site, nodes, last)
}
