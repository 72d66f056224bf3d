//! The sessions of the brokers that have started, and the stop of a broker that is about to delete data.

use itertools::Itertools;
use kraft_bridge_protocol::NodeId;

use super::{Pending, Sequencer};
use crate::sequencer::gates::named;
use crate::sequencer::journal::Event;
use crate::sequencer::{Action, Observation};

impl Sequencer {
    /// Updates [`Done::live_since`](crate::sequencer::situation::Done::live_since).
    pub(super) fn note_sessions(&mut self, observation: &Observation) {
        for (health, launch) in observation
            .health
            .iter()
            .cartesian_product(self.history.starting_brokers(&self.manifest))
        {
            let since = self.done.live_since.entry(launch.node).or_insert(Some(self.now));
            since.take_if(|_| !health.brokers.contains_key(&launch.node));
        }
    }

    /// Stops `harmful` brokers without a gate, and those that are still booting, which no run would check.
    pub(super) fn halt(&mut self, harmful: &[NodeId], cause: &str) {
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
        let harm = format!("{} started {cause}", named("broker", harmful));
        // The next run would otherwise be the first to report them, after another start of all brokers.
        let exits = self.exits();
        self.execute(Action::Stop(brokers.clone()));
        self.pending = Pending::Halt(exits.into_values().chain([harm]).join("\n"), brokers);
    }

    pub(super) fn handle_halt(&mut self, reason: &str, brokers: &[NodeId], result: Result<(), String>) {
        let outcome = match &result {
            Ok(()) => format!(
                "so this run has ordered the stop of {}; fix the errors above before the next start",
                named("broker", brokers)
            ),
            Err(problem) => {
                format!("and MAY BE DELETING MESSAGES; stop it now, because this run could not: {problem}")
            }
        };
        self.record(result.map_or_else(|problem| Event::Failed { problem }, |()| Event::Succeeded));
        self.fail(format!("{reason}, {outcome}"));
    }
}
