//! `--hook` and `--node-hook`: the operator's scripts. `docs/executors.md` describes their contract.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::Path;
use std::process::{Command, Stdio};

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_plan::{Node, Plan};

use super::{CONCURRENCY_MAX, Exchange, Executor, Service, Services, Transport, Verb};
use crate::apply::console::Console;
use crate::apply::files::node_log;
use crate::apply::process::Job;

/// The text with which a hook declares the verb `check`. Calling a hook cannot show that: it may ignore an unknown
/// verb, reject it, or take it for `stop` or `start`.
const CHECK_DECLARATION: &str = "kraft-bridge-verbs: check";

/// A script that is run as `SCRIPT VERB NODE_ID`.
pub(super) struct Hook<'a>(pub(super) &'a Path);

/// A script that is run as `SCRIPT NODE_ID kraft-bridge run-task`.
pub(super) struct NodeHook<'a>(pub(super) &'a Path);

impl Services for Hook<'_> {
    fn control(
        &self,
        executor: &Executor<'_>,
        verb: Verb,
        services: &[Service<'_>],
        _: &mut Console,
    ) -> anyhow::Result<()> {
        let job = |service| Ok(service_job(executor.plan, self.0, verb.name(), service));
        executor.supervisor.run(services.iter().map(job), usize::MAX)
    }

    /// Checks one program at a time, because the jobs of a node share its log.
    fn check(&self, executor: &Executor<'_>, services: &[Service<'_>]) -> anyhow::Result<()> {
        if !has_check(self.0)? {
            return Ok(());
        }
        let job = |service: &&Service<'_>| {
            let job = service_job(executor.plan, self.0, "check", service);
            let title = format!("KRAFT_BRIDGE_PROGRAM={} {}", service.program, job.title);
            let output = Some(service.check_output(executor.plan));
            Ok(Job { title, output, ..job })
        };
        let mut services = Vec::from_iter(services);
        services.sort_by_key(|service| service.program);
        let mut groups = services.chunk_by(|one, other| one.program == other.program);
        groups.try_for_each(|group| executor.supervisor.run(group.iter().map(job), CONCURRENCY_MAX))
    }
}

impl Transport for NodeHook<'_> {
    fn deliver(
        &self,
        executor: &Executor<'_>,
        exchanges: &[Exchange<'_>],
        _: &mut Console,
    ) -> anyhow::Result<()> {
        let jobs = exchanges.iter().map(|exchange| {
            let id = exchange.node.id.to_string();
            let mut command = command(self.0, exchange.node);
            command.args([&id, "kraft-bridge", "run-task"]);
            let title = format!("{} {id} kraft-bridge run-task", self.0.display());
            task_job(executor.plan, title, command, exchange)
        });
        executor.supervisor.run(jobs, CONCURRENCY_MAX)
    }
}

/// Returns true if the script declares the verb `check`.
fn has_check(script: &Path) -> Result<bool, FileError> {
    match fs::read(script) {
        Ok(content) => Ok(String::from_utf8_lossy(&content).contains(CHECK_DECLARATION)),
        // A binary can be executable without being readable.
        Err(error) if error.kind() == ErrorKind::PermissionDenied => Ok(false),
        Err(error) => Err(FileError::at(script, "read")(error)),
    }
}

/// Returns the job `SCRIPT VERB NODE_ID`.
fn service_job(plan: &Plan, script: &Path, verb: &str, service: &Service<'_>) -> Job {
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
