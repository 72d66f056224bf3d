//! `--hook` and `--node-hook`: the operator's scripts. `docs/executors.md` describes their contract.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::Path;
use std::process::{Command, Stdio};

use kraft_bridge_plan::{Node, Plan};
use kraft_bridge_raft::storage::atomic_file::FileError;

use super::{Exchange, Service};
use crate::apply::files::node_log;
use crate::apply::process::{Job, Supervisor};

/// The text with which a hook declares the verb `check`. Calling a hook cannot show that: it may ignore an unknown
/// verb, reject it, or take it for `stop` or `start`.
const CHECK_DECLARATION: &str = "kraft-bridge-verbs: check";

/// Returns true if the script declares the verb `check`.
pub(super) fn has_check(script: &Path) -> Result<bool, FileError> {
    match fs::read(script) {
        Ok(content) => Ok(String::from_utf8_lossy(&content).contains(CHECK_DECLARATION)),
        // A binary can be executable without being readable.
        Err(error) if error.kind() == ErrorKind::PermissionDenied => Ok(false),
        Err(error) => Err(FileError::at(script, "read")(error)),
    }
}

/// Runs `SCRIPT check NODE_ID` for one program at a time, because the jobs of a node share its log.
pub(super) fn check(
    plan: &Plan,
    script: &Path,
    supervisor: &Supervisor,
    services: &[Service<'_>],
) -> anyhow::Result<()> {
    let job = |service: &&Service<'_>| {
        let job = control(plan, script, "check", service);
        let title = format!("KRAFT_BRIDGE_PROGRAM={} {}", service.program, job.title);
        let output = Some(service.check_output(plan));
        Job { title, output, ..job }
    };
    let mut services = Vec::from_iter(services);
    services.sort_by_key(|service| service.program);
    let mut groups = services.chunk_by(|one, other| one.program == other.program);
    groups.try_for_each(|group| supervisor.run(group.iter().map(job).collect()))
}

/// Returns the job `SCRIPT VERB NODE_ID`.
pub(super) fn control(plan: &Plan, script: &Path, verb: &str, service: &Service<'_>) -> Job {
    let mut command = command(script, service.node);
    command
        .args([verb, &service.node.id.to_string()])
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
        title: format!("{} {verb} {}", script.display(), service.node.id),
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
