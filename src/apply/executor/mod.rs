//! Executors: the ways to stop and start nodes and to run tasks on their hosts.

mod ansible;
mod containers;
mod hook;
mod local;
mod manual;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, ensure};
use kraft_bridge_files::atomic_file::{self, FileError, if_exists};
use kraft_bridge_plan::sequencer::Task;
use kraft_bridge_plan::{Node, Plan, Program, Stage, quoted};
use serde::{Deserialize, Serialize};

pub(super) use self::containers::Containers;
use super::console::Console;
use super::files;
use super::process::Supervisor;

/// The largest number of nodes on which tasks or checks run at once.
const CONCURRENCY_MAX: usize = 32;

/// The executor options of the command line. With none of them, the operator performs the node actions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ExecutorOptions {
    /// Script that stops and starts nodes.
    pub(crate) hook: Option<PathBuf>,
    /// Script that runs a command on a node's host.
    pub(crate) node_hook: Option<PathBuf>,
    /// Ansible inventory.
    pub(crate) ansible: Option<PathBuf>,
}

/// A change to a node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verb {
    Stop,
    Start,
}

/// A node, and what it runs or is to run.
#[derive(Debug)]
pub(super) struct Service<'a> {
    pub(super) node: &'a Node,
    pub(super) program: Program,
    pub(super) stage: Stage,
    pub(super) config: PathBuf,
    /// The other programs that a broker has run. Empty for a controller, which can have moved to a broker's host.
    pub(super) replaced: Vec<Program>,
}

/// The files through which one node receives a task and returns its result.
#[derive(Debug)]
pub(super) struct Exchange<'a> {
    pub(super) node: &'a Node,
    pub(super) task: Task,
    /// The id that the response must repeat.
    pub(super) id: String,
    pub(super) request: PathBuf,
    pub(super) response: PathBuf,
}

/// Stops and starts the processes of nodes.
trait Services {
    /// Stops or starts all `services` at once: one may not become ready without the others.
    fn control(
        &self,
        executor: &Executor<'_>,
        verb: Verb,
        services: &[Service<'_>],
        console: &mut Console,
    ) -> anyhow::Result<()>;

    /// Fails if a service cannot start. Writes [`Service::check_output`] for each service that it can check.
    fn check(&self, executor: &Executor<'_>, services: &[Service<'_>]) -> anyhow::Result<()>;
}

/// Runs tasks on the hosts of nodes.
trait Transport {
    /// Passes each request to `kraft-bridge run-task`, and returns when all responses have been written.
    fn deliver(
        &self,
        executor: &Executor<'_>,
        exchanges: &[Exchange<'_>],
        console: &mut Console,
    ) -> anyhow::Result<()>;
}

/// Performs the node actions of a plan.
pub(super) struct Executor<'a> {
    plan: &'a Plan,
    options: &'a ExecutorOptions,
    /// Takes the place of the options if the plan is for containers.
    pub(super) containers: Option<Containers<'a>>,
    pub(super) supervisor: Supervisor,
}

impl Service<'_> {
    /// Returns the file that receives the output of its check.
    fn check_output(&self, plan: &Plan) -> PathBuf {
        files::tasks(plan).join(format!("checked-{}-{}", self.node.id, self.program))
    }
}

impl Verb {
    fn name(self) -> &'static str {
        match self {
            Verb::Stop => "stop",
            Verb::Start => "start",
        }
    }
}

impl ExecutorOptions {
    /// Returns true if the operator stops and starts the nodes.
    pub(crate) fn is_manual(&self) -> bool {
        self.hook.is_none() && self.ansible.is_none()
    }

    /// Checks the files, and makes their paths absolute.
    ///
    /// # Errors
    ///
    /// Fails if a file is missing, or a script is not executable.
    pub(crate) fn resolve(self) -> anyhow::Result<ExecutorOptions> {
        let resolve = |option: &str, path: Option<PathBuf>| {
            let Some(path) = path else { return Ok(None) };
            let name = format!("{option} {}", path.display());
            let metadata = fs::metadata(&path).with_context(|| name.clone())?;
            let is_executable = metadata.is_file() && metadata.permissions().mode() & 0o111 != 0;
            ensure!(
                is_executable || option == "--ansible",
                "{name} is not an executable file; run `chmod +x` on it"
            );
            Ok(Some(std::path::absolute(path)?))
        };
        Ok(ExecutorOptions {
            hook: resolve("--hook", self.hook)?,
            node_hook: resolve("--node-hook", self.node_hook)?,
            ansible: resolve("--ansible", self.ansible)?,
        })
    }

    /// Returns the options of the plan's last `apply`, or none if it was never applied.
    ///
    /// # Errors
    ///
    /// Fails if the saved options cannot be read.
    pub(crate) fn last_used(plan: &Plan) -> anyhow::Result<ExecutorOptions> {
        Ok(files::read_json(&saved_options(plan))?.unwrap_or_default())
    }

    /// Saves the options for [`ExecutorOptions::last_used`].
    pub(super) fn save(&self, plan: &Plan) -> anyhow::Result<()> {
        Ok(atomic_file::replace(
            &saved_options(plan),
            &serde_json::to_vec_pretty(self)?,
        )?)
    }

    /// Returns the options as they are written on a command line, each with a leading space.
    pub(crate) fn arguments(&self) -> String {
        let options = [
            ("hook", &self.hook),
            ("node-hook", &self.node_hook),
            ("ansible", &self.ansible),
        ];
        let given = options
            .iter()
            .filter_map(|(name, path)| Some((name, path.as_deref()?)));
        given
            .map(|(name, path)| format!(" --{name} {}", quoted(path)))
            .collect()
    }
}

impl<'a> Executor<'a> {
    /// Creates an executor whose commands have `timeout` to exit.
    pub(super) fn new(
        plan: &'a Plan,
        options: &'a ExecutorOptions,
        timeout: Duration,
    ) -> anyhow::Result<Self> {
        Ok(Executor {
            plan,
            options,
            containers: Containers::load(plan, timeout)?,
            supervisor: Supervisor::new(&plan.state(), timeout),
        })
    }

    fn services(&self) -> Box<dyn Services + '_> {
        match (&self.containers, &self.options.ansible, &self.options.hook) {
            (Some(containers), ..) => Box::new(containers),
            (_, Some(inventory), _) => Box::new(ansible::Ansible(inventory)),
            (.., Some(script)) => Box::new(hook::Hook(script)),
            _ => Box::new(manual::Manual),
        }
    }

    /// Returns true if the operator runs the tasks on other hosts.
    pub(super) fn has_manual_tasks(&self) -> bool {
        self.containers.is_none() && self.options.is_manual() && self.options.node_hook.is_none()
    }

    /// Stops or starts nodes. The caller must observe whether that had any effect.
    pub(super) fn control(
        &self,
        verb: Verb,
        services: &[Service<'_>],
        console: &mut Console,
    ) -> anyhow::Result<()> {
        self.services().control(self, verb, services, console)
    }

    /// Fails if a service cannot start. Returns the output of each check, which can contain the start command, or
    /// `None` if the executor cannot check the service. Starts nothing.
    pub(super) fn check(&self, services: &[Service<'_>]) -> anyhow::Result<Vec<Option<String>>> {
        files::recreate(&files::tasks(self.plan))?;
        if !services.is_empty() {
            self.services().check(self, services)?;
        }
        let read = |service: &Service<'_>| {
            let path = service.check_output(self.plan);
            let bytes = if_exists(fs::read(&path)).map_err(FileError::at(&path, "read"))?;
            Ok(bytes.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
        };
        services.iter().map(read).collect()
    }

    /// Delivers each request to its node, and returns when all responses have been written.
    pub(super) fn deliver(&self, exchanges: &[Exchange<'_>], console: &mut Console) -> anyhow::Result<()> {
        let transport: &dyn Transport =
            match (&self.containers, &self.options.ansible, &self.options.node_hook) {
                (Some(containers), ..) => containers,
                (_, Some(inventory), _) => &ansible::Ansible(inventory),
                (.., Some(script)) => &hook::NodeHook(script),
                _ if self.options.is_manual() => &manual::Manual,
                _ => &local::Local,
            };
        transport.deliver(self, exchanges, console)
    }
}

fn saved_options(plan: &Plan) -> PathBuf {
    plan.state().join("executor.json")
}
