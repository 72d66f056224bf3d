//! `--hook` and `--node-hook`: the operator's scripts. `docs/executors.md` describes their contract.

use std::fs::File;
use std::path::Path;
use std::process::{Command, Stdio};

use kraft_bridge_plan::{Node, Plan};
use kraft_bridge_raft::storage::atomic_file::FileError;

use super::{Exchange, Service, Verb};
use crate::apply::files::node_log;
use crate::apply::process::Job;

/// Returns the job `SCRIPT stop|start NODE_ID`.
pub(super) fn control(plan: &Plan, script: &Path, verb: Verb, service: &Service<'_>) -> Job {
    let mut command = command(script, service.node);
    command
        .args([verb.name(), &service.node.id.to_string()])
        .env("KRAFT_BRIDGE_CONFIG", &service.config)
        .env("KRAFT_BRIDGE_PROGRAM", service.program.to_string())
        .stdin(Stdio::null());
    command.envs(
        service
            .program
            .release()
            .map(|release| ("KRAFT_BRIDGE_RELEASE", release.to_string())),
    );
    command.envs(
        plan.existing_zookeeper_jaas()
            .map(|file| ("KRAFT_BRIDGE_ZOOKEEPER_JAAS", file)),
    );
    Job {
        title: format!("{} {} {}", script.display(), verb.name(), service.node.id),
        command,
        log: node_log(plan, service.node),
        output: None,
    }
}

/// Returns the job `SCRIPT NODE_ID kraft-bridge run-task`.
pub(super) fn deliver(plan: &Plan, script: &Path, exchange: &Exchange<'_>) -> anyhow::Result<Job> {
    let id = exchange.node.id.to_string();
    let mut command = command(script, exchange.node);
    command.args([&id, "kraft-bridge", "run-task"]);
    let title = format!("{} {id} kraft-bridge run-task", script.display());
    task_job(plan, title, command, exchange)
}

/// Returns a job that reads the request from stdin and prints the response.
pub(super) fn task_job(
    plan: &Plan,
    title: String,
    mut command: Command,
    exchange: &Exchange<'_>,
) -> anyhow::Result<Job> {
    command.stdin(File::open(&exchange.request).map_err(FileError::at(&exchange.request, "open"))?);
    Ok(Job {
        title,
        command,
        log: node_log(plan, exchange.node),
        output: Some(exchange.response.clone()),
    })
}

fn command(script: &Path, node: &Node) -> Command {
    let mut command = Command::new(script);
    command.env("KRAFT_BRIDGE_HOST", &node.host);
    command
}
