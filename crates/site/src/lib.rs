//! The boundary between `apply` and the nodes: a [`Site`] stops and starts them, and carries tasks to their hosts.
//!
//! A site makes no decision about the migration. The sequencer observes whether an action had any effect.

pub mod containers;
mod exchange;
pub mod files;
mod hook;
pub mod identity;
mod local;
mod manual;
mod options;
mod placement;
pub mod process;
pub mod remote;
pub mod systemd;

use std::collections::BTreeSet;
use std::path::PathBuf;

use kraft_bridge_diagnostics::Finding;
use kraft_bridge_migration::znode::rfc3339;
use kraft_bridge_network::clock::wall;
use kraft_bridge_node::kafka::jvm::ExpectedChanges;
use kraft_bridge_node::kafka::validation::Validation;
use kraft_bridge_plan::sequencer::{NodeStates, Remedy, Scope};
use kraft_bridge_plan::{Node, Plan, Program, Stage};
use kraft_bridge_protocol::NodeId;
use serde::Serialize;

pub use self::exchange::{Exchange, Outputs, exchange, exchange_in, outputs};
pub use self::local::local_hosts;
pub use self::manual::{Instruct, Instruction};
pub use self::options::ExecutorOptions;
pub use self::placement::{Placement, PlacementCheck};

/// One result for each node of a call, in the same order.
pub type PerNode<T> = Vec<anyhow::Result<T>>;

/// The place where a plan's nodes run: hosts with systemd, hosts that hooks or the operator control, or a container platform.
pub trait Site {
    /// Returns the properties that do not depend on the state of the nodes.
    fn capabilities(&self) -> Capabilities {
        Capabilities::HOSTS
    }

    /// Stops or starts all `services` at once: one may not become ready without the others.
    fn control(&self, verb: Verb, services: &[Service<'_>]) -> anyhow::Result<()>;

    /// Fails if a service cannot start. Returns the output of each check, which can contain the start command, or
    /// `None` if the service was not checked. Starts nothing.
    fn check(&self, services: &[Service<'_>]) -> anyhow::Result<Vec<Option<String>>>;

    /// Passes each request to `kraft-bridge run-task` on its node's host, and waits until the responses are written.
    fn run(&self, exchanges: &[Exchange<'_>]) -> anyhow::Result<PerNode<()>>;

    /// Installs the software and the directories that the services lack. Affects no running node.
    fn install(&self, _: &[Service<'_>]) -> anyhow::Result<()> {
        Ok(())
    }

    /// Has Kafka validate the files of each group, whose services have the same node and the same installed program.
    /// Returns `None` if this site does not know where the programs are.
    fn validate(&self, _groups: &[&[Service<'_>]]) -> Option<PerNode<Vec<Validation>>> {
        None
    }

    /// Returns the known states of the nodes. They may be some seconds old, but [`Scope::Partitions`] misses no replacement.
    fn states(&self, _: Scope) -> Result<NodeStates, String> {
        Ok(NodeStates::new())
    }

    /// Reports what endangers a stop. If `is_last_chance`, the next [`Site::check`] uses no earlier result.
    fn findings(&self, _is_last_chance: bool) -> anyhow::Result<Vec<Finding>> {
        Ok(Vec::new())
    }

    /// Restores the nodes' definitions if another tool has overwritten them, and then returns a warning.
    fn restore(&self, _is_dry_run: bool) -> anyhow::Result<Option<String>> {
        Ok(None)
    }

    /// Reports the running `services` whose next start by their hosts would run something else. Restores their lost
    /// files, except in a dry run.
    fn check_next_starts(&self, _services: &[Service<'_>], _is_dry_run: bool) -> Vec<Finding> {
        Vec::new()
    }

    /// Starts ZooKeeper for a revert if [`Site::finish`] has removed it. If it was down, returns how to start it by hand.
    fn restore_zookeeper(&self, _is_dry_run: bool) -> anyhow::Result<Option<String>> {
        Ok(None)
    }

    /// Tries the ordinary definitions. Returns their diff without secrets, and the findings.
    fn check_hand_over(&self) -> (String, Vec<Finding>) {
        Default::default()
    }

    /// Writes the final definitions once a run has reached its goal; `None` if the operator maintains them.
    fn finish(&self, _users: ZookeeperUsers) -> anyhow::Result<Option<Deliverables>> {
        Ok(None)
    }

    /// Returns the form that a remedy has here; `None` if it does not apply.
    fn remedy(&self, remedy: Remedy) -> Option<Remedy> {
        Some(remedy)
    }

    /// Returns the nodes whose tasks may not run in the network of their processes.
    fn nodes_in_other_networks(&self) -> anyhow::Result<BTreeSet<NodeId>> {
        Ok(BTreeSet::new())
    }

    /// Returns the ways in which a node's next process is known to differ from its current one.
    fn expected_changes(&self, _node: NodeId) -> ExpectedChanges {
        ExpectedChanges::default()
    }

    /// Returns true if the hand-over has copied a broker's data to another volume.
    fn has_copied_data(&self, _broker: NodeId) -> bool {
        false
    }
}

/// The clients of ZooKeeper at the end of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ZookeeperUsers {
    /// The brokers, after a rollback or a revert.
    Kafka,
    /// Other applications, which have sessions.
    Others,
    /// No client is known.
    None,
}

/// The properties in which the sites differ.
#[derive(Clone, Copy, Debug)]
pub struct Capabilities {
    /// False if the operator stops and starts the nodes.
    pub controls_nodes: bool,
    /// False if the operator runs the tasks on other hosts.
    pub runs_remote_tasks: bool,
    /// True if [`Site::states`] shows a node that has exited, so that no task has to watch a start.
    pub reports_exits: bool,
    /// True if a node's configuration file outlives its process.
    pub keeps_files: bool,
    /// True if all nodes run on one machine.
    pub has_one_clock: bool,
    /// True if a new program exists only after [`Site::install`].
    pub installs_programs: bool,
    /// True if a check or a task for a dedicated controller creates its volume or its pod.
    pub creates_controllers: bool,
}

impl Capabilities {
    /// The capabilities of hosts that systemd or hooks control.
    const HOSTS: Capabilities = Capabilities {
        controls_nodes: true,
        runs_remote_tasks: true,
        reports_exits: false,
        keeps_files: true,
        has_one_clock: false,
        installs_programs: false,
        creates_controllers: false,
    };
}

/// The files that describe the cluster after a run.
#[derive(Debug, Default, Serialize)]
pub struct Deliverables {
    /// The files that the user can commit.
    pub public: Vec<PathBuf>,
    /// The files and directories with secrets.
    pub secret: Vec<PathBuf>,
    /// The directories from which Compose services read their settings.
    pub settings: Vec<PathBuf>,
    /// The instructions that remain for the owner of containers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub next: Vec<String>,
    /// The directory with the definitions from before the migration.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub originals: Option<PathBuf>,
    /// The paths that remain changed on hosts with systemd.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hosts: Option<systemd::HostChanges>,
    /// The directory with the tools of the new release on those hosts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tools: Option<PathBuf>,
    /// The remaining manual work, such as a service that still refers to ZooKeeper.
    pub findings: Vec<Finding>,
}

/// A change to a node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    /// A clean shutdown.
    Stop,
    /// A start, without waiting until the node is ready.
    Start,
}

/// A node, and what it runs or is to run.
#[derive(Debug)]
pub struct Service<'a> {
    /// The node.
    pub node: &'a Node,
    /// Its software.
    pub program: Program,
    /// The stage of its configuration.
    pub stage: Stage,
    /// True if a container is to get its ordinary definition.
    pub hands_over: bool,
    /// The plan's file for that stage.
    pub config: PathBuf,
}

impl Verb {
    fn name(self) -> &'static str {
        match self {
            Verb::Stop => "stop",
            Verb::Start => "start",
        }
    }
}

impl Service<'_> {
    /// Notes its stop or start in the node's log.
    fn log(&self, plan: &Plan, verb: Verb) -> anyhow::Result<()> {
        let line = format!("--- {} {} {}\n", rfc3339(wall()), verb.name(), self.program);
        files::append(&files::node_log(plan, self.node), &line)
    }
}
