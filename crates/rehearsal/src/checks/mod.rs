//! Starts the nodes of a rehearsal and runs the checks on them.

mod acls;
mod files;
mod forwarding;
mod listeners;
mod plugins;
mod probes;
mod startup;
mod topic;

use std::collections::BTreeMap;

use anyhow::Context;
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_plan::{Plan, Stage};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::short_list;

pub(super) use self::probes::Probes;
use super::client::Connection;
use super::java::Launcher;
use super::nodes::PlannedNode;
use super::process::{Process, excerpt};
use super::report::{Check, Status};
use super::sandbox::{ADMIN_USER, BROKER_ADMIN, LOOPBACK, Sandbox, SandboxNode, UNRESOLVABLE};
use super::scratch::Scratch;

/// The names of the checks, in order.
const CHECKS: [&str; 8] = [
    files::NAME,
    plugins::NAME,
    startup::QUORUM,
    startup::BROKERS,
    listeners::NAME,
    forwarding::NAME,
    acls::NAME,
    topic::NAME,
];
/// The checks that all later ones depend on.
const PRECONDITIONS: [&str; 2] = [startup::QUORUM, startup::BROKERS];
/// Texts in the log of a node that tried to leave the sandbox.
const ISOLATION_ERRORS: [&str; 3] = [UNRESOLVABLE, "UnknownHostException", "UnresolvedAddressException"];
const NEEDS_OTHER_SYSTEM: &str = "a plugin connects to another system, which a rehearsal cannot reach";

/// The cluster of a rehearsal. Dropping it kills its nodes.
pub(super) struct Cluster<'a> {
    pub(super) plan: &'a Plan,
    /// The metadata that the nodes start with.
    pub(super) legacy: &'a LegacyCluster,
    pub(super) probes: &'a Probes,
    pub(super) sandbox: &'a Sandbox,
    /// All nodes of the plan.
    pub(super) planned: &'a [PlannedNode],
    /// The nodes that are started.
    pub(super) nodes: &'a [SandboxNode<'a>],
    pub(super) launcher: &'a Launcher,
    /// The releases that the nodes run before the target.
    pub(super) earlier: Vec<Launcher>,
    pub(super) scratch: &'a Scratch,
    pub(super) processes: BTreeMap<NodeId, Process>,
    /// The active controller; `None` until the quorum has formed.
    pub(super) leader: Option<&'a SandboxNode<'a>>,
}

impl<'a> Cluster<'a> {
    /// Runs all checks, and passes each to `on_check` when it completes.
    ///
    /// # Errors
    ///
    /// Fails if a node cannot be launched, a file cannot be read, or `on_check` fails.
    pub(super) async fn check(
        mut self,
        on_check: &mut dyn FnMut(&Check) -> anyhow::Result<()>,
    ) -> anyhow::Result<Vec<Check>> {
        let (mut checks, mut is_running) = (Vec::new(), true);
        for name in CHECKS {
            let results = match name {
                _ if !is_running => vec![Check::new(name, Status::NotChecked, "the cluster did not start")],
                files::NAME => self.check_files().await?,
                plugins::NAME => self.check_plugins().await?,
                startup::QUORUM => vec![self.start_quorum().await?],
                startup::BROKERS => vec![self.start_brokers().await?],
                listeners::NAME => self.check_listeners().await?,
                forwarding::NAME => self.check_forwarding().await?,
                acls::NAME => vec![self.check_acls().await?],
                _ => vec![self.check_new_topic().await?],
            };
            for check in results {
                is_running &= check.status == Status::Passed || !PRECONDITIONS.contains(&name);
                on_check(&check)?;
                checks.push(check);
            }
        }
        Ok(checks)
    }

    fn brokers(&self) -> impl Iterator<Item = &'a SandboxNode<'a>> + use<'a> {
        self.nodes.iter().filter(|node| node.planned.config.roles.broker)
    }

    fn controllers(&self) -> impl Iterator<Item = &'a SandboxNode<'a>> + use<'a> {
        self.nodes
            .iter()
            .filter(|node| node.planned.config.roles.controller)
    }

    fn leader(&self) -> anyhow::Result<&'a SandboxNode<'a>> {
        self.leader.context("the quorum has no leader")
    }

    /// Connects to one of the added listeners.
    async fn connect(
        &self,
        node: &SandboxNode<'_>,
        listener: &str,
        user: &str,
    ) -> anyhow::Result<Connection> {
        let (id, client) = (node.planned.id(), self.sandbox.client(user));
        let connection = Connection::open(LOOPBACK, self.sandbox.port(id, listener), &client).await;
        connection.map_err(|error| anyhow::anyhow!("node {id} {error}"))
    }

    /// Connects to a broker as a super user.
    async fn admin(&self, broker: &SandboxNode<'_>) -> anyhow::Result<Connection> {
        self.connect(broker, BROKER_ADMIN, ADMIN_USER).await
    }

    /// Reads the ZooKeeper-mode configuration of a broker.
    fn original(&self, broker: &SandboxNode<'_>) -> anyhow::Result<ZkBrokerConfig> {
        let id = broker.planned.id();
        let node = self.plan.manifest.node(id);
        let node =
            node.with_context(|| format!("{}: the plan has no node {id}", broker.planned.file().display()))?;
        let file = self.plan.config(node, Stage::Original);
        Ok(ZkBrokerConfig::load(&file, &self.plan.view_of(node))?)
    }

    /// Returns the log of a started node.
    fn output(&self, node: &SandboxNode<'_>) -> std::io::Result<String> {
        self.processes[&node.planned.id()].output()
    }

    /// Returns true if a node has failed to reach a host outside the sandbox.
    fn needs_other_system(&self, node: &SandboxNode<'_>) -> std::io::Result<bool> {
        let output = self.output(node)?;
        // Indented lines list the configuration.
        let mut lines = output
            .lines()
            .filter(|line| !line.starts_with(char::is_whitespace) && !line.contains("] INFO "));
        Ok(lines.any(|line| ISOLATION_ERRORS.iter().any(|error| line.contains(error))))
    }

    /// Like [`Cluster::failure`], but the result is "not checked" if the isolation may have failed the request.
    fn request_failure(
        &self,
        name: &'static str,
        node: &SandboxNode<'_>,
        message: String,
    ) -> anyhow::Result<Check> {
        let check = self.failure(name, node, message)?;
        if !self.needs_other_system(node)? {
            return Ok(check);
        }
        let message = format!(
            "{}; on node {}, {NEEDS_OTHER_SYSTEM}",
            check.message,
            node.planned.id()
        );
        Ok(Check {
            log: check.log,
            ..Check::new(name, Status::NotChecked, message)
        })
    }

    /// Returns a failed check with the node's file and an excerpt of its log.
    fn failure(&self, name: &'static str, node: &SandboxNode<'_>, message: String) -> anyhow::Result<Check> {
        let output = self.output(node)?;
        Ok(Check {
            log: excerpt(&output, node.settings.iter().chain(&node.planned.dynamic)),
            ..Check::failed(name, message, node.planned.file())
        })
    }
}

/// Returns `node 1` or `nodes 1, 2`.
fn node_list(ids: impl IntoIterator<Item = NodeId>) -> String {
    let ids = Vec::from_iter(ids);
    let noun = if ids.len() == 1 { "node" } else { "nodes" };
    format!("{noun} {}", short_list(ids))
}
