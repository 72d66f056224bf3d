//! Tasks for nodes whose directories are on this host.

use std::collections::BTreeSet;
use std::process::Command;

use anyhow::ensure;
use itertools::Itertools;
use kraft_bridge_config::{Properties, log_dirs};
use kraft_bridge_plan::{Node, Plan, Stage};
use kraft_bridge_protocol::NodeId;

use super::hook::task_job;
use super::{CONCURRENCY_MAX, Exchange, Executor, Transport};
use crate::apply::console::Console;
use crate::workflows::plan_check::local_hosts;

/// The transport that reaches no other host.
pub(super) struct Local;

impl Transport for Local {
    fn deliver(
        &self,
        executor: &Executor<'_>,
        exchanges: &[Exchange<'_>],
        _: &mut Console,
    ) -> anyhow::Result<()> {
        let local = nodes(executor.plan)?;
        for Exchange { node, .. } in exchanges {
            ensure!(
                local.contains(&node.id),
                "node {} is on {}, which is not this host; pass --node-hook with a script that runs commands \
                 there, or use --ansible",
                node.id,
                node.host
            );
        }
        run(executor, exchanges)
    }
}

/// Returns the nodes whose directories are on this host.
///
/// A path alone proves nothing, because hosts use the same paths. A node is local if its address is, or if the
/// cluster runs in containers or network namespaces that share this host's file system. That is the case if every
/// broker has directories of its own here, although some broker has another address.
pub(super) fn nodes(plan: &Plan) -> anyhow::Result<BTreeSet<NodeId>> {
    let mut directories = Vec::new();
    for broker in plan.manifest.brokers() {
        directories.extend(log_dirs(&Properties::load(&plan.config(broker, Stage::Final))?)?);
    }
    let hosts = local_hosts(plan);
    let has_local_address = |node: &Node| hosts.contains(&node.host);
    let shares_file_system = directories.iter().all_unique()
        && directories.iter().all(|path| path.is_dir())
        && !plan.manifest.brokers().all(has_local_address);
    let nodes = plan.manifest.nodes.iter();
    let local = nodes.filter(|node| shares_file_system || has_local_address(node));
    Ok(local.map(|node| node.id).collect())
}

/// Runs `kraft-bridge run-task` for each request.
pub(super) fn run<'a>(
    executor: &Executor<'_>,
    exchanges: impl IntoIterator<Item = &'a Exchange<'a>>,
) -> anyhow::Result<()> {
    let jobs = exchanges.into_iter().map(|exchange| {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg("run-task");
        let title = format!("kraft-bridge run-task for node {}", exchange.node.id);
        task_job(executor.plan, title, command, exchange)
    });
    executor.supervisor.run(jobs, CONCURRENCY_MAX)
}
