//! `--hook` and `--node-hook`: the operator's scripts. `docs/guides/executors.md` describes their contract.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{bail, ensure};
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_plan::{Node, Plan};
use kraft_bridge_protocol::NodeId;

use crate::process::{Job, Supervisor, concurrently, on_threads, require_all};
use crate::{Exchange, PerNode, Service, Site, Verb, files, local};

/// The text with which a hook declares the verb `check`. Calling a hook cannot show that: it may ignore an unknown
/// verb, reject it, or take it for `stop` or `start`.
const CHECK_DECLARATION: &str = "kraft-bridge-verbs: check";

/// The hosts of a plan's nodes.
pub(crate) struct Hosts<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) supervisor: Supervisor,
    /// A script that is run as `SCRIPT NODE_ID kraft-bridge run-task`; `None` if only this host is reached.
    pub(crate) node_hook: Option<&'a Path>,
}

/// Hosts with a script that is run as `SCRIPT VERB NODE_ID`.
pub(crate) struct Hook<'a> {
    pub(crate) hosts: Hosts<'a>,
    pub(crate) script: &'a Path,
}

impl Site for Hook<'_> {
    fn control(&self, verb: Verb, services: &[Service<'_>]) -> anyhow::Result<()> {
        require_all(on_threads(usize::MAX, services, |service| {
            let job = service_job(self.hosts.plan, self.script, verb.name(), service);
            self.hosts.supervisor.run(job)
        }))
    }

    /// Checks one program at a time, because the jobs of a node share its log.
    fn check(&self, services: &[Service<'_>]) -> anyhow::Result<Vec<Option<String>>> {
        let plan = self.hosts.plan;
        files::recreate(&files::tasks(plan))?;
        let check = |service: &&Service<'_>| {
            let job = service_job(plan, self.script, "check", service);
            let title = format!("KRAFT_BRIDGE_PROGRAM={} {}", service.program, job.title);
            let output = Some(service.check_output(plan));
            self.hosts.supervisor.run(Job { title, output, ..job })
        };
        if has_check(self.script)? {
            let mut services = Vec::from_iter(services);
            services.sort_by_key(|service| service.program);
            let mut groups = services.chunk_by(|one, other| one.program == other.program);
            groups.try_for_each(|group| require_all(concurrently(group, check)))?;
        }
        services.iter().map(|it| it.read_check_output(plan)).collect()
    }

    fn nodes_in_other_networks(&self) -> anyhow::Result<BTreeSet<NodeId>> {
        self.hosts.nodes_in_other_networks()
    }

    fn run(&self, exchanges: &[Exchange<'_>]) -> anyhow::Result<PerNode<()>> {
        self.hosts.run(exchanges, |_| {
            bail!("it is not on this host; pass --node-hook with a script that runs commands there")
        })
    }
}

impl Hosts<'_> {
    /// Returns the nodes whose tasks run on this host although they share only its file system.
    pub(crate) fn nodes_in_other_networks(&self) -> anyhow::Result<BTreeSet<NodeId>> {
        if self.node_hook.is_some() {
            return Ok(BTreeSet::new());
        }
        let (local, hosts) = (local::nodes(self.plan)?, local::local_hosts(self.plan));
        let remote = self
            .plan
            .manifest
            .nodes
            .iter()
            .filter(|node| !hosts.contains(&*node.host));
        Ok(remote
            .map(|node| node.id)
            .filter(|id| local.contains(id))
            .collect())
    }

    /// Runs the tasks through the node hook, or else on this host. First calls `elsewhere` for each node that is not here.
    pub(crate) fn run(
        &self,
        exchanges: &[Exchange<'_>],
        mut elsewhere: impl FnMut(&Exchange<'_>) -> anyhow::Result<()>,
    ) -> anyhow::Result<PerNode<()>> {
        if let Some(script) = self.node_hook {
            return Ok(concurrently(exchanges, |exchange| {
                let (id, mut command) = (exchange.node.id.to_string(), command(script, exchange.node));
                command.args([&id, "kraft-bridge"]);
                self.run_task(&format!("{} {id} ", script.display()), command, exchange)
            }));
        }
        let local = local::nodes(self.plan)?;
        let is_local = |it: &Exchange<'_>| local.contains(&it.node.id);
        let results = Vec::from_iter(
            exchanges
                .iter()
                .map(|it| if is_local(it) { Ok(()) } else { elsewhere(it) }),
        );
        // A change must not run on only some of its nodes.
        let may_run = results.iter().all(Result::is_ok) || exchanges.iter().all(|it| it.task.row().is_check);
        let run = |it: &Exchange<'_>| {
            ensure!(
                may_run,
                "the task did not run, because other nodes cannot be reached"
            );
            self.run_task("", Command::new(std::env::current_exe()?), it)
        };
        let own = concurrently(exchanges, |it| if is_local(it) { run(it) } else { Ok(()) });
        Ok(results
            .into_iter()
            .zip(own)
            .map(|(other, own)| other.and(own))
            .collect())
    }

    /// Runs a task with a `command` that starts kraft-bridge. Its title in the log begins with `prefix`.
    pub(crate) fn run_task(
        &self,
        prefix: &str,
        mut command: Command,
        exchange: &Exchange<'_>,
    ) -> anyhow::Result<()> {
        let request = File::open(&exchange.request).map_err(FileError::at(&exchange.request, "open"))?;
        command.arg("run-task").stdin(request);
        files::remove(&exchange.response)?;
        self.supervisor.run(Job {
            title: format!("{prefix}kraft-bridge run-task"),
            command,
            log: files::node_log(self.plan, exchange.node),
            output: Some(exchange.response.clone()),
        })
    }
}

impl Service<'_> {
    /// Returns the file that receives the output of its check.
    fn check_output(&self, plan: &Plan) -> PathBuf {
        files::tasks(plan).join(format!("checked-{}-{}", self.node.id, self.program))
    }

    fn read_check_output(&self, plan: &Plan) -> anyhow::Result<Option<String>> {
        let bytes = files::read_optional(&self.check_output(plan))?;
        Ok(bytes.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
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
        log: files::node_log(plan, service.node),
        output: None,
    }
}

fn command(script: &Path, node: &Node) -> Command {
    let mut command = Command::new(script);
    command.env("KRAFT_BRIDGE_HOST", &*node.host);
    command
}
