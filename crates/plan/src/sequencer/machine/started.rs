//! The sessions of the brokers that have started, and the stop of a broker that is about to delete data.

use itertools::Itertools;
use kraft_bridge_protocol::NodeId;

use super::{Pending, Sequencer};
use crate::sequencer::journal::Event;
use crate::sequencer::{Action, Failure, Halt, Harm, Next, Observation};

impl Sequencer {
    /// Updates [`Done::live_since`](crate::sequencer::situation::Done::live_since) and `registered_at`.
    pub(super) fn note_sessions(&mut self, observation: &Observation) {
        for (health, launch) in observation
            .health
            .iter()
            .cartesian_product(self.history.starting_brokers(&self.manifest))
        {
            let since = self.done.live_since.entry(launch.node).or_insert(Some(self.now));
            if health.brokers.contains_key(&launch.node) {
                self.done.registered_at.entry(launch.node).or_insert(self.now);
            } else {
                *since = None;
                self.done.registered_at.remove(&launch.node);
            }
        }
    }

    /// Stops `harmful` brokers without a gate, and those that are still booting, which no run would check.
    pub(super) fn halt(&mut self, harmful: Vec<NodeId>, harm: Harm) {
        let starting = self
            .history
            .starting_brokers(&self.manifest)
            .into_iter()
            .map(|launch| launch.node);
        let booting = starting.filter(|&id| !self.has_checked_retention(id));
        let brokers = booting
            .chain(harmful.iter().copied())
            .sorted()
            .dedup()
            .collect_vec();
        let halt = Halt {
            harmful,
            harm,
            stopped: brokers.clone(),
            // The next run would otherwise be the first to report them, after another start of all brokers.
            exits: self.exits().into_values().collect(),
            stop_failure: None,
        };
        self.execute(Action::Stop(brokers));
        self.pending = Pending::Halt(Box::new(halt));
    }

    pub(super) fn handle_halt(&mut self, mut halt: Box<Halt>, result: &Next) {
        halt.stop_failure = result.failure().cloned();
        self.record_result(result);
        self.fail(Failure::Halted(halt));
    }

    /// Records the result of an action that ends the run either way.
    pub(super) fn record_result(&mut self, result: &Next) {
        self.record(match result.failure() {
            Some(failure) => Event::Failed {
                problem: failure.to_string(),
            },
            None => Event::Succeeded,
        });
    }
}
