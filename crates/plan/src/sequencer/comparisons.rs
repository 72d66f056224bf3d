//! The restarts that remain, and when their configurations are compared.
//!
//! All nodes are compared before a run's first change, and on both sides of a confirmation. A node is compared again
//! immediately before its stop, and with that record once it is up.

use kraft_bridge_protocol::NodeId;

use super::history::Process;
use super::situation::{NodeCheck, Situation};
use super::step::{Group, Step, combined_nodes_needed};
use super::{Action, Goal, Launch};
use crate::{Method, Node};

/// A node whose configuration is to be compared with those that replace it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Restart {
    /// Its last launch.
    pub running: Launch,
    /// Its remaining launches, in order. For a controller that is removed, those of the brokers that take over.
    pub next: Vec<Launch>,
    /// True if the plan has stopped it, and it is not up again. Its configuration is the one from before that stop.
    pub is_interrupted: bool,
}

/// The comparisons of this run that are still valid.
#[derive(Clone, Debug, Default)]
pub(super) struct Compared {
    /// True once all nodes were compared.
    pub(super) has_all: bool,
    /// The nodes that were compared since the last action or wait.
    pub(super) recent: Vec<NodeId>,
}

impl Situation<'_> {
    /// Returns the comparisons that must pass before `action`, or before the confirmation if it is `None`.
    pub(super) fn due_comparisons(&self, action: Option<&Action>, compared: &Compared) -> Vec<Restart> {
        let mut nodes = match action.filter(|_| compared.has_all) {
            None => Group::All.ids(self.manifest),
            Some(Action::Stop(nodes)) => nodes.clone(),
            Some(_) => Vec::new(),
        };
        nodes.retain(|node| !compared.recent.contains(node));
        self.restarts(&nodes)
    }

    /// Returns the launches of those ready `nodes` that have not been compared with their files.
    pub(super) fn unchecked_starts(&self, nodes: &[NodeId]) -> Vec<Launch> {
        let is_due = |id: &&NodeId| {
            // Controllers whose quorum needs combined nodes do not respond yet.
            let responds =
                combined_nodes_needed(self.manifest) == 0 || Group::Brokers.ids(self.manifest).contains(id);
            responds
                && matches!(self.history.process(**id), Process::Starting { .. })
                && !self.done.has_checked(**id, NodeCheck::Started)
        };
        let due = nodes.iter().filter(is_due);
        due.filter_map(|id| self.history.launches.get(id).copied())
            .collect()
    }

    /// Returns those of `nodes` that have run, and whose configuration a remaining step replaces.
    fn restarts(&self, nodes: &[NodeId]) -> Vec<Restart> {
        let restart = |&id: &NodeId| {
            let (node, running) = (self.manifest.node(id)?, *self.history.launches.get(&id)?);
            let next = if node.broker.is_none() && self.returns_to_zookeeper() {
                self.manifest
                    .brokers()
                    .filter_map(|broker| self.launches(broker).pop())
                    .collect()
            } else {
                self.launches(node)
            };
            let is_interrupted = self.history.process(id) != Process::Ready && !self.is_listening(id);
            // A controller's last launch may belong to an attempt that was rolled back.
            let has_run = node.broker.is_some() || self.history.may_have_run(id);
            // Its host may have been replaced. The other controllers have the settings that were in effect.
            let is_lost = node.broker.is_none()
                && !is_interrupted
                && self.controllers().is_ok()
                && !self.observation.is_running(id);
            // It never starts again, and its start would undo a rollback by hand.
            let is_retired = node.broker.is_none() && self.is_released() && !self.is_listening(id);
            (has_run && !is_lost && !is_retired && !next.is_empty()).then_some(Restart {
                running,
                next,
                is_interrupted,
            })
        };
        nodes.iter().filter_map(restart).collect()
    }

    /// Returns true if the brokers take over the decisions that the controllers have been making.
    fn returns_to_zookeeper(&self) -> bool {
        matches!(
            (self.history.goal(), self.manifest.method),
            (Goal::Revert(_), _) | (Goal::RollBack, Method::Online)
        )
    }

    /// Returns the launches of a node in the remaining steps.
    fn launches(&self, node: &Node) -> Vec<Launch> {
        let history = self.history;
        let last = history.launches.get(&node.id).copied();
        let is_in = |group| node.broker.is_some() == (group == Group::Brokers);
        let launches = history
            .remaining()
            .into_iter()
            .filter_map(|step| match (step, step.starts()) {
                (_, Some((group, setup))) => is_in(group).then(|| setup.launch(node.id)),
                (Step::Resume(group), _) => last.filter(|_| is_in(group)),
                _ => None,
            });
        let keeps_running = self.is_listening(node.id) && history.step() != Some(Step::ConfirmHandOver);
        launches
            .skip_while(|launch| keeps_running && self.is_restarted(node.id, launch.into()))
            .collect()
    }
}
