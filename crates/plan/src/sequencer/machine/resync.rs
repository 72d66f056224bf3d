//! Restarts an Apache Kafka controller that is stuck, or that has dropped a change. A newly elected one rewrites
//! ZooKeeper from its log. A run tries that once for each cause.

use std::collections::BTreeSet;
use std::mem;
use std::time::Duration;

use kraft_bridge_protocol::{NodeId, Offset, Timestamp};

use super::Sequencer;
use crate::sequencer::journal::Event;
use crate::sequencer::mismatch::Mismatch;
use crate::sequencer::schedule::CheckKind;
use crate::sequencer::{Failure, Observation, Progress, Remedy, Scope};

const STUCK_TIMEOUT: Duration = Duration::from_mins(1);

#[derive(Debug, Default)]
pub(super) struct Resync {
    leader: Option<NodeId>,
    /// The last [`MigrationState::stuck`](crate::sequencer::MigrationState::stuck), and when it was first seen.
    stuck: Option<((NodeId, Offset), Timestamp)>,
    /// The unregistered controllers that were restarted, and `None` for a stuck writer.
    restarted: BTreeSet<Option<NodeId>>,
    has_diverged: bool,
}

impl Sequencer {
    /// Records a controller that has made no progress for a minute. Fails if its restart has not helped.
    pub(super) fn watch_controllers(&mut self, seen: &Observation) -> Result<(), Mismatch> {
        let is_needed = !self.manifest.controller_behavior().maintains_parity
            && self.situation(seen).needs_migration_quorum();
        let Some(state) = seen
            .migration
            .as_ref()
            .filter(|_| is_needed && self.history.stuck.is_none())
        else {
            return Ok(());
        };
        self.resync.leader = seen
            .controllers
            .iter()
            .flatten()
            .find(|(_, it)| it.is_leader)
            .map(|(id, _)| *id);
        let earlier = self.resync.stuck.filter(|(stuck, _)| Some(*stuck) == state.stuck);
        self.resync.stuck = earlier.or(state.stuck.map(|stuck| (stuck, self.now)));
        let Some(((node, _), _)) =
            earlier.filter(|(_, since)| self.situation(seen).has_passed(STUCK_TIMEOUT, *since))
        else {
            return Ok(());
        };
        let (cause, problem) = match &state.parity_problem {
            Some(problem) => (None, problem.clone()),
            None => (Some(node), format!("controller {node} has not registered")),
        };
        if !self.resync.restarted.insert(cause) {
            return Err(Mismatch::Other(
                format!("a restart has not helped: {problem}"),
                Some(Remedy::Rescue),
            ));
        }
        if self.run.is_dry {
            return Err(Mismatch::Other(
                format!("{problem}; a real run first restarts that controller"),
                None,
            ));
        }
        self.restart_controller(node, problem);
        Ok(())
    }

    /// Handles differences between ZooKeeper and the metadata log.
    pub(super) fn handle_divergence(&mut self, failure: Failure) {
        let is_repeated = mem::replace(&mut self.resync.has_diverged, true);
        let Some(leader) = self.resync.leader.filter(|_| !is_repeated && !self.run.is_dry) else {
            self.remedies.push(if self.run.is_dry {
                Remedy::Apply
            } else {
                Remedy::Rescue
            });
            return self.fail(failure);
        };
        self.passed.remove(CheckKind::Parity);
        self.restart_controller(leader, failure.to_string());
        self.observe(Scope::Nodes);
    }

    fn restart_controller(&mut self, node: NodeId, problem: String) {
        self.resync.stuck = None;
        self.report(Progress::Warning(problem));
        self.record(Event::Stuck { node });
    }
}
