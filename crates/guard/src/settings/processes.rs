//! Reads the configuration of the nodes' processes, for a run and for `plan --refresh`.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::bail;
use kraft_bridge_node::task::{CommandLine, ProcessConfig, ReadSettings, Request};
use kraft_bridge_observe::cluster::RunningConfigs;
use kraft_bridge_plan::{Node, Plan};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_site::{ExecutorOptions, Site, exchange};
use kraft_bridge_terminal::plain_text;

const TASK_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) type Processes = BTreeMap<NodeId, Result<ProcessConfig, String>>;

/// Returns the settings in each node's file and command line, or why they are unknown. `build` is that of
/// this program.
pub fn process_settings(
    build: &str,
    plan: &Plan,
    nodes: &[&Node],
    options: &ExecutorOptions,
) -> RunningConfigs {
    let instruct = Box::new(|_| bail!("the plan has no executor that reaches it"));
    let processes = match options.site(plan, TASK_TIMEOUT, instruct) {
        Ok(site) => read(build, plan, &*site, nodes, &BTreeMap::new()),
        Err(error) => unknown(nodes, &error),
    };
    BTreeMap::from_iter(
        processes
            .into_iter()
            .map(|(id, process)| (id, process.map(|process| process.settings))),
    )
}

/// Runs the task that reads the processes. `last` has the command lines of the nodes that are stopped.
pub(super) fn read(
    build: &str,
    plan: &Plan,
    site: &dyn Site,
    nodes: &[&Node],
    last: &BTreeMap<NodeId, CommandLine>,
) -> Processes {
    if nodes.is_empty() || !(last.is_empty() || site.capabilities().keeps_files) {
        return Processes::new();
    }
    let request = |node: &Node| {
        let task = ReadSettings(last.get(&node.id).cloned());
        Request::new(build, plan, task, node, None, Vec::new())
    };
    match exchange(site, plan, nodes, request) {
        Ok(responses) => responses
            .into_iter()
            .map(|(node, response)| (node.id, response.result))
            .collect(),
        Err(error) => unknown(nodes, &error),
    }
}

fn unknown(nodes: &[&Node], error: &anyhow::Error) -> Processes {
    nodes
        .iter()
        .map(|node| (node.id, Err(plain_text(error))))
        .collect()
}
