//! Reads the configuration of the nodes' processes, for a run and for `plan --refresh`.

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use kraft_bridge_admin::RunningConfigs;
use kraft_bridge_plan::sequencer::Task;
use kraft_bridge_plan::{Node, Plan};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_terminal::Output;

use crate::apply::console::Console;
use crate::apply::executor::Executor;
use crate::apply::task::{CommandLine, ProcessConfig, Request};
use crate::apply::{ExecutorOptions, Findings, files, plain_text, tasks};
use crate::workflows::plan_check::local_hosts;

const TASK_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) type Processes = BTreeMap<NodeId, Result<ProcessConfig, String>>;

/// Returns the settings in each node's file and command line, or why they are unknown.
pub(crate) fn process_settings(
    plan: &Plan,
    nodes: &[&Node],
    options: &ExecutorOptions,
    out: &mut Output,
) -> RunningConfigs {
    if nodes.is_empty() {
        return RunningConfigs::new();
    }
    match (read(plan, nodes, options, out), nodes) {
        (Ok(settings), _) => settings,
        (Err(error), [node]) => [(node.id, Err(plain_text(&error)))].into(),
        // One host must not fail the task for the others.
        (Err(_), _) => nodes
            .chunks(nodes.len().div_ceil(2))
            .flat_map(|half| process_settings(plan, half, options, out))
            .collect(),
    }
}

fn read(
    plan: &Plan,
    nodes: &[&Node],
    options: &ExecutorOptions,
    out: &mut Output,
) -> anyhow::Result<RunningConfigs> {
    let executor = Executor::new(plan, options, TASK_TIMEOUT)?;
    if executor.has_manual_tasks() {
        let hosts = local_hosts(plan);
        anyhow::ensure!(
            nodes.iter().all(|node| hosts.contains(&node.host)),
            "the plan has no executor that reaches it"
        );
    }
    fs::create_dir_all(files::logs(plan))?;
    let mut console = Console {
        out: out.clone(),
        is_confirmed: false,
        findings: Findings::default(),
    };
    let processes = request(plan, &executor, nodes, &BTreeMap::new(), &mut console)?.into_iter();
    Ok(processes
        .map(|(id, process)| (id, process.map(|it| it.settings)))
        .collect())
}

/// Runs the task that reads the processes. `last` has the command lines of the nodes that are stopped.
pub(super) fn request(
    plan: &Plan,
    executor: &Executor<'_>,
    nodes: &[&Node],
    last: &BTreeMap<NodeId, CommandLine>,
    console: &mut Console,
) -> anyhow::Result<Processes> {
    let request = |node: &Node| {
        let mut request = Request::new(plan, Task::ReadSettings, node, None)?;
        request.last_command_line = last.get(&node.id).cloned();
        Ok(request)
    };
    let responses = tasks::exchange(plan, executor, nodes, request, console)?.into_iter();
    Ok(responses
        .filter_map(|(node, response)| Some((node.id, response.settings?)))
        .collect())
}
