//! Node tasks: the part of `apply` that runs on a node's host, as `kraft-bridge run-task`.
//!
//! ```text
//! apply ─Request─▶ any transport for stdin and stdout ─▶ run-task ─▶ migrate, prepare-broker, format, …
//!       ◀──────────────────────Response─────────────────────┘
//! ```
//!
//! A request contains every file that its task needs, so the node needs nothing but the binary.

mod broker;
mod directories;
mod format;
mod inputs;
mod process;
pub(crate) mod revert;
mod runner;
mod settings;
mod start;
mod workspace;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, bail, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_files::private::write_transient;
use kraft_bridge_log_dir::listing::BrokerListing;
use kraft_bridge_plan::restart::BrokerLogs;
use kraft_bridge_plan::sequencer::{Remedy, Task};
use kraft_bridge_plan::{Manifest, Node, Plan};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_terminal::error_message;
use kraft_bridge_terminal::signal::interruption;
use serde::{Deserialize, Serialize};

use self::revert::{DirectoryChanges, RevertInput, Stamp};
use self::runner::Runner;
pub(crate) use self::runner::blocker_report;
pub(crate) use self::settings::{CommandLine, ProcessConfig};
use self::workspace::Workspace;

/// A task for one node. It contains secrets.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Request {
    /// A random value that the response repeats, so that an old response cannot pass for a new one.
    pub(crate) id: String,
    /// The build of kraft-bridge that wrote the request.
    version: String,
    pub(crate) task: Task,
    /// `None` unless the task is part of a revert.
    pub(crate) revert: Option<RevertInput>,
    /// [`Task::ReadSettings`]: the command line that a stopped node last had.
    pub(crate) last_command_line: Option<CommandLine>,
    /// [`Task::Join`]: true if the other nodes can restore the data of an empty one.
    #[serde(default)]
    pub(crate) may_format: bool,
    node: NodeId,
    /// The plan's directory on the host that runs `apply`, for messages.
    plan: PathBuf,
    manifest: Manifest,
    /// Files of the plan in base64, by relative path.
    files: BTreeMap<PathBuf, String>,
}

/// The result of a task.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Response {
    /// The id of the request.
    pub(crate) id: String,
    /// The reason why the task failed; `None` if it succeeded.
    pub(crate) problem: Option<String>,
    /// The output of the commands.
    pub(crate) log: String,
    /// [`Task::Check`]: the node's log directories that belong to root, or will when they are created.
    #[serde(default)]
    pub(crate) owned_by_root: Vec<PathBuf>,
    /// [`Task::Check`] on a broker, offline: the samples of its segments, which [`Task::Prepare`] receives.
    pub(crate) samples: Option<String>,
    /// [`Task::Check`] and [`Task::Join`]: true if a controller's directory is formatted for it.
    #[serde(default)]
    pub(crate) is_formatted: bool,
    /// [`Task::Join`]: true if a revert has converted the directories of the broker.
    #[serde(default)]
    pub(crate) is_reverted: bool,
    /// The check before an undo: true if the broker has used its reverted directories.
    #[serde(default)]
    pub(crate) has_run_in_zookeeper_mode: bool,
    /// [`Task::FindProcess`]: whether the node's process runs.
    pub(crate) is_running: Option<bool>,
    /// [`Task::ReadSettings`]: the configuration of the node's process, or why it is unknown.
    pub(crate) settings: Option<Result<ProcessConfig, String>>,
    /// [`Task::Prepare`] on a controller: the digest of the records that were written.
    pub(crate) digest: Option<String>,
    /// [`Task::Prepare`] on a broker, and its last check in a revert: the content of its offsets file.
    pub(crate) offsets: Option<String>,
    /// [`Task::ReadCoordinators`] and [`Task::ReadProducers`]: the broker's replicas and their transactions.
    pub(crate) logs: Option<BrokerLogs>,
    /// The segments of a broker, if the task lists them.
    pub(crate) segments: Option<BrokerListing>,
    /// In a revert: the content of a controller's export.
    pub(crate) export: Option<String>,
    /// The findings that the run shows to the operator. A blocker fails the step.
    #[serde(default)]
    pub(crate) findings: Vec<Finding>,
    /// The findings that a topic's creation, deletion or reassignment since a live capture can also cause.
    #[serde(default)]
    pub(crate) unconfirmed: BTreeSet<Finding>,
    /// The remedies for the blockers in `problem`.
    #[serde(default)]
    pub(crate) remedies: Vec<Remedy>,
    /// In a revert: the changes that `revert-broker` would make.
    #[serde(default)]
    pub(crate) directories: Vec<DirectoryChanges>,
    /// In a revert: the files of the metadata log, which change when the node runs in KRaft mode.
    #[serde(default)]
    pub(crate) metadata_stamp: Stamp,
    /// In a revert: files that change when a broker runs in either mode.
    #[serde(default)]
    pub(crate) broker_stamp: Stamp,
}

impl Request {
    /// Creates a request with the files that the node needs, and with `capture` as the plan's capture.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read.
    pub(crate) fn new(
        plan: &Plan,
        task: Task,
        node: &Node,
        capture: Option<&[u8]>,
    ) -> anyhow::Result<Request> {
        let mut files = BTreeMap::new();
        for (path, content) in inputs::collect(plan, task, node, capture)? {
            files.insert(
                path.strip_prefix(&plan.path)?.to_owned(),
                STANDARD.encode(content),
            );
        }
        Ok(Request {
            id: format!("{:016x}", getrandom::u64()?),
            version: env!("KRAFT_BRIDGE_BUILD_ID").to_owned(),
            task,
            revert: None,
            last_command_line: None,
            may_format: false,
            node: node.id,
            plan: plan.path.clone(),
            manifest: plan.manifest.clone(),
            files,
        })
    }

    /// Adds a file of the plan.
    ///
    /// # Errors
    ///
    /// Fails if it cannot be read.
    pub(crate) fn add_file(&mut self, plan: &Plan, path: &Path) -> anyhow::Result<()> {
        let content = fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
        self.files.insert(
            path.strip_prefix(&plan.path)?.to_owned(),
            STANDARD.encode(content),
        );
        Ok(())
    }

    /// Runs the task on this host.
    ///
    /// # Errors
    ///
    /// Fails if the request cannot be unpacked, or at a signal: the process must then exit, which ends the task.
    /// A task that fails is reported in the response.
    pub(crate) fn run(self) -> anyhow::Result<Response> {
        let version = env!("KRAFT_BRIDGE_BUILD_ID");
        ensure!(
            self.version == version,
            "the request is from kraft-bridge {}, but this host has {version}; install the same build",
            self.version
        );
        let node = self.manifest.node(self.node).cloned();
        let node = node.with_context(|| format!("the request's plan has no node {}", self.node))?;
        kraft_bridge_admin::runtime()?.block_on(async {
            let interrupted = interruption()?;
            let workspace = Workspace::create()
                .context("cannot create a temporary directory; set TMPDIR to a writable one")?;
            let path = workspace.path().to_owned();
            self.unpack(&path)?;
            tokio::select! {
                response = tokio::task::spawn_blocking(move || self.run_in(path, &node)) => Ok(response?),
                () = interrupted => bail!("the task was interrupted by a signal; run it again"),
            }
        })
    }

    fn run_in(self, path: PathBuf, node: &Node) -> Response {
        let manifest = self.manifest.clone();
        let plan = &Plan { path, manifest };
        let response = Response::default();
        let mut runner = Runner { plan, node, response };
        let result = runner.run(&self);
        let mut response = runner.response;
        // Messages name the files that the operator can edit, not the temporary copies.
        let (copy, original) = (plan.path.to_string_lossy(), self.plan.to_string_lossy());
        for finding in &mut response.findings {
            finding.replace_path(&copy, &original);
        }
        Response {
            id: self.id,
            problem: result
                .err()
                .map(|error| error_message(&error).replace(&*copy, &original)),
            log: response.log.replace(&*copy, &original),
            ..response
        }
    }

    fn unpack(&self, directory: &Path) -> anyhow::Result<()> {
        for (name, content) in &self.files {
            let is_inside = name.components().all(|part| matches!(part, Component::Normal(_)));
            ensure!(
                is_inside,
                "the request names {}, which is outside the plan",
                name.display()
            );
            let path = directory.join(name);
            fs::create_dir_all(path.parent().unwrap_or(directory))?;
            write_transient(&path, &STANDARD.decode(content)?)?;
        }
        Ok(())
    }
}
