//! The points at which the brokers' replicas are recorded, and compared with those records.

use kraft_bridge_protocol::NodeId;

use super::Sequencer;
use crate::Method;
use crate::sequencer::history::Process;
use crate::sequencer::situation::NodeCheck;
use crate::sequencer::step::{Group, Step};
use crate::sequencer::table::Condition;
use crate::sequencer::{Action, Check, Observation};

impl Sequencer {
    /// Returns the recording that must precede `action`. A broker that has not been ready since its start keeps its
    /// earlier record.
    pub(super) fn due_replica_record(&mut self, observation: &Observation, action: &Action) -> Option<Check> {
        let Action::Stop(stopped) = action else {
            return None;
        };
        // One recording precedes all stops of an outage.
        let is_outage = self.history.step() == Some(Step::StopBrokers);
        let mut brokers = Group::Brokers.ids(&self.manifest);
        brokers.retain(|&id| {
            (is_outage || stopped.contains(&id))
                && self.history.process(id) == Process::Ready
                && observation.is_running(id)
                && self.done.checks.insert((id, NodeCheck::RecordReplicas))
        });
        (!brokers.is_empty()).then_some(Check::RecordReplicas(brokers))
    }

    /// Returns the comparison of `nodes` before they count as ready, unless a later step ends their outage.
    pub(super) fn due_replica_check(&mut self, nodes: &[NodeId]) -> Option<Check> {
        let is_outage = matches!(self.history.step()?, Step::StartBrokers(_));
        if is_outage && !self.history.goal().policy().awaits_replicas {
            return None;
        }
        self.unchecked_replicas(|id| nodes.contains(&id))
    }

    /// Returns the comparison of all brokers if the current step has awaited their replicas after an outage.
    pub(super) fn due_outage_check(&mut self) -> Option<Check> {
        match (self.history.step()?, self.manifest.method) {
            (Step::Await(Condition::Replicas), _) | (Step::Await(Condition::Healthy), Method::Offline) => {
                self.unchecked_replicas(|_| true)
            }
            _ => None,
        }
    }

    fn unchecked_replicas(&mut self, is_due: impl Fn(NodeId) -> bool) -> Option<Check> {
        let mut brokers = Group::Brokers.ids(&self.manifest);
        brokers.retain(|&id| is_due(id) && self.done.checks.insert((id, NodeCheck::Replicas)));
        (!brokers.is_empty()).then_some(Check::Replicas(brokers))
    }
}
