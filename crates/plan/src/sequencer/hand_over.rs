//! The last steps of a migration of containers, which restart each node on an ordinary definition.
//!
//! Programs and settings stay the same. The site chooses the definition by [`Position`](super::Position).

use std::time::Duration;

use kraft_bridge_protocol::NodeId;

use super::gates::{Gate, require};
use super::history::Process;
use super::rolling::Part;
use super::situation::{Decision, Situation};
use super::step::{Group, Setup, Step, included};
use super::table::Condition;
use super::{Action, NodeState, Operation};
use crate::Manifest;

/// The first step. Clients have changed the cluster since the checks before it, so no run repeats those.
pub(super) const CHECK: Step = Step::Cluster(Operation::CheckHandOver);

/// More than a broker's usual session timeout: 9 seconds, or 18 if it was carried over from ZooKeeper mode.
const SESSION_EXPIRY: Duration = Duration::from_secs(30);

pub(super) fn steps(manifest: &Manifest) -> Vec<Step> {
    if !manifest.hands_over() {
        return Vec::new();
    }
    let has_controllers = Group::Controllers.nodes(manifest).next().is_some();
    included([
        (true, CHECK),
        (true, Step::ConfirmHandOver),
        (has_controllers, Step::RestartControllers(Setup::FINAL)),
        (true, Step::RestartBrokers(Setup::FINAL)),
        (true, Step::Await(Condition::Healthy)),
        (true, Step::Cluster(Operation::CheckActivity)),
    ])
}

impl Situation<'_> {
    /// Returns true if the platform shows that a node runs on an ordinary definition, whatever the journal contains.
    pub(super) fn is_handed_over(&self, node: NodeId) -> bool {
        self.observation.states.get(&node) == Some(&NodeState::HandedOver)
    }

    /// Returns true if the current step has yet to restart a node for the hand-over.
    pub(super) fn awaits_hand_over(&self, node: NodeId) -> bool {
        let procedure = self.history.procedure();
        let restarted = procedure.step().and_then(Step::starts);
        let is_in_step = restarted.is_some_and(|(group, _)| group.ids(self.manifest).contains(&node));
        let needs_restart = match self.observation.states.get(&node) {
            // The operator may have abandoned it.
            Some(NodeState::HandedOver) => !self.manifest.hands_over(),
            // A pod that is evicted while another is stopped returns with the earlier definition.
            Some(NodeState::Running) => self.manifest.hands_over(),
            _ => self.manifest.hands_over() && !self.history.handed_over.contains(&node),
        };
        procedure.has_confirmed_hand_over() && is_in_step && needs_restart
    }

    pub(super) fn hand_over_question(&self) -> String {
        let effect = match self.manifest.brokers().count() {
            1 => "The only broker restarts, so the cluster is unavailable meanwhile.",
            _ => {
                "They restart in turn. A partition without a spare in-sync replica rejects writes meanwhile."
            }
        };
        format!("Restart the nodes with the definitions above? {effect}")
    }

    /// Opens once a broker cannot be live through its previous session, which no controller was running to end.
    fn has_new_session(&self, broker: NodeId) -> Gate {
        let since = self.done.live_since.get(&broker).copied().flatten();
        require(since.is_none_or(|it| self.has_passed(SESSION_EXPIRY, it)), || {
            format!("the previous session of broker {broker} may not have expired")
        })
    }

    /// Continues the restart of a combined node without which the quorum has no leader, so that no other gate opens.
    pub(super) fn restart_needed_voter(&self, setup: Setup) -> Gate<Option<Decision>> {
        let combined = self.manifest.controllers().filter(|node| node.broker.is_some());
        let restarting = combined
            .map(|node| node.id)
            .find(|&id| self.history.process(id) != Process::Ready);
        let Some(node) = restarting.filter(|_| self.manifest.controllers().count() < 3) else {
            return Ok(None);
        };
        let action = match self.next_part(node, setup, !self.is_listening(node)) {
            Part::Stop if !self.is_listening(node) => self
                .can_interrupt(node, setup, false)
                .map(|()| Action::Stop(vec![node]))?,
            Part::Start => self
                .are_closed("broker", &[node])
                .map(|()| Action::Start(vec![setup.launch(node)]))?,
            Part::Stop => return Ok(None),
            Part::Await => return self.has_new_session(node).map(|()| None),
        };
        Ok(Some(Decision::Execute(action, Vec::new())))
    }
}
