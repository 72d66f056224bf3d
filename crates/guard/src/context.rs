//! The parts of a run that a check can use.

use std::collections::BTreeSet;

use anyhow::Context as _;
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_node::task::{NodeTask, Request};
use kraft_bridge_observe::cluster::Observer;
use kraft_bridge_plan::{Node, Plan};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_site::{Outputs, Site, exchange, outputs};

use crate::activity::SharedTracker;
use crate::{Expected, Origin, Store, Verdict};

/// The environment of one check.
pub struct Context<'a> {
    /// The plan.
    pub plan: &'a Plan,
    /// The input of the rules.
    pub expected: Expected<'a>,
    /// The way to the nodes' hosts.
    pub site: &'a dyn Site,
    /// The build of this program. A node rejects the requests of another one.
    pub build: &'static str,
    /// The reader of the cluster's state.
    pub observer: &'a mut Observer,
    /// The state that lasts until the end of the run.
    pub memory: &'a mut Memory,
    /// Returns true once the operator has pressed Ctrl-C.
    pub is_interrupted: fn() -> bool,
    /// Shows the reason for a long wait.
    pub report_wait: &'a mut dyn FnMut(String),
    /// Receives the findings of the nodes' tasks, and those for inputs that could not be read. The run reports them even
    /// if the check fails with an error.
    pub notes: &'a mut Vec<(Origin, Vec<Finding>)>,
}

/// The state of the guards that is not stored.
#[derive(Debug, Default)]
pub struct Memory {
    /// The nodes whose settings this run has read.
    pub(crate) read_nodes: BTreeSet<NodeId>,
    /// The activity of the clients; `None` until a step needs it.
    pub(crate) tracker: Option<SharedTracker>,
    /// True if the last check of that activity has found clients that have stopped. A rollback continues despite them.
    pub has_stopped_clients: bool,
}

impl<'a> Context<'a> {
    pub(crate) fn store(&self) -> Store<'a> {
        Store::new(self.plan)
    }

    /// Runs a task that needs no capture, and fails if it fails on any node.
    pub(crate) fn send<'n, T: NodeTask>(
        &mut self,
        nodes: &[&'n Node],
        task: impl Fn(&Node) -> T,
    ) -> anyhow::Result<Outputs<'n, T::Output>> {
        let request = |node: &Node| Request::new(self.build, self.plan, task(node), node, None, Vec::new());
        let responses = exchange(self.site, self.plan, nodes, request)?;
        outputs(responses, |node, notes| {
            self.notes.push((Origin::Node(node), notes.findings))
        })
    }

    /// Runs the `rest` of a check that has a verdict. An error there must not hide the findings.
    pub(crate) fn complete(
        &mut self,
        mut verdict: Verdict,
        rest: impl FnOnce(&mut Self, &mut Verdict) -> anyhow::Result<()>,
    ) -> anyhow::Result<Verdict> {
        if let Err(error) = rest(self, &mut verdict) {
            self.notes.extend(verdict.findings);
            return Err(error);
        }
        Ok(verdict)
    }

    /// Reports an input that could not be read.
    pub(crate) fn note_gap(&mut self, finding: Finding) {
        self.notes.push((Origin::Step, vec![finding]));
    }

    pub(crate) fn broker_ids(&self) -> Vec<NodeId> {
        self.plan.manifest.brokers().map(|node| node.id).collect()
    }

    pub(crate) fn nodes(&self, ids: impl IntoIterator<Item = NodeId>) -> anyhow::Result<Vec<&'a Node>> {
        ids.into_iter().map(|id| node(self.plan, id)).collect()
    }
}

pub(crate) fn node(plan: &Plan, id: NodeId) -> anyhow::Result<&Node> {
    let node = plan.manifest.node(id);
    node.with_context(|| format!("the plan has no node {id}"))
}
