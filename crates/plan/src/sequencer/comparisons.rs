//! The restarts that remain, for the comparison of the nodes' settings with the files that replace them.

use kraft_bridge_protocol::NodeId;

use super::history::Process;
use super::situation::Situation;
use super::step::{Group, Step};
use super::{Goal, Launch};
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

impl Situation<'_> {
    /// Returns those of `nodes` that have run, and whose configuration a remaining step replaces.
    pub(super) fn restarts(&self, nodes: &[NodeId]) -> Vec<Restart> {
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
