//! The checks of a node that has started, and the stop of a broker that is about to delete data.

use itertools::Itertools;
use kraft_bridge_protocol::NodeId;

use super::{Pending, Sequencer};
use crate::sequencer::gates::named;
use crate::sequencer::history::Process;
use crate::sequencer::journal::Event;
use crate::sequencer::situation::NodeCheck;
use crate::sequencer::step::{Group, Step};
use crate::sequencer::{Action, Check, Launch, Observation};

impl Sequencer {
    /// Returns the check of the started brokers that must not wait until their replicas have caught up.
    pub(super) fn due_early_check(&mut self, observation: &Observation) -> Option<Check> {
        let (starting, situation) = (self.starting_brokers(), self.situation(observation));
        let serves = |it: &Launch| situation.are_serving(&[it.node], it.stage).is_ok();
        let are_up = starting.iter().all(serves);
        let mut new = starting.iter().copied().filter(serves).collect_vec();
        new.retain(|it| self.done.checks.insert((it.node, NodeCheck::Retention)));
        if !new.is_empty() {
            return Some(Check::Retention(new));
        }
        // In an outage, a difference must not keep the other brokers down.
        if !are_up || !matches!(self.history.step()?, Step::RestartBrokers(_)) {
            return None;
        }
        let brokers = starting.iter().map(|it| it.node).collect_vec();
        // Kafka can elect a replica as soon as it is in sync, long before the others are.
        let mut new = brokers.clone();
        new.retain(|&id| self.done.checks.insert((id, NodeCheck::LogStarts)));
        if !new.is_empty() {
            return Some(Check::LogStarts(new));
        }
        self.due_start_comparison(observation, &brokers)
    }

    /// Returns the comparison of those `nodes` with their records that have not had it since their start.
    pub(super) fn due_start_comparison(
        &mut self,
        observation: &Observation,
        nodes: &[NodeId],
    ) -> Option<Check> {
        let launches = self.situation(observation).unchecked_starts(nodes);
        let checks = launches.iter().map(|it| (it.node, NodeCheck::Started));
        self.done.checks.extend(checks);
        (!launches.is_empty()).then_some(Check::Started(launches))
    }

    /// Updates [`Done::live_since`](crate::sequencer::situation::Done::live_since).
    pub(super) fn note_sessions(&mut self, observation: &Observation) {
        for (health, launch) in observation
            .health
            .iter()
            .cartesian_product(self.starting_brokers())
        {
            let since = self.done.live_since.entry(launch.node).or_insert(Some(self.now));
            since.take_if(|_| !health.brokers.contains_key(&launch.node));
        }
    }

    /// Returns the launches of the current step whose brokers are not ready yet.
    pub(super) fn starting_brokers(&self) -> Vec<Launch> {
        let history = &self.history;
        let is_of_step = |id| match history.step() {
            Some(Step::StartBrokers(setup) | Step::RestartBrokers(setup)) => history.has_launch(id, setup),
            step => step == Some(Step::Resume(Group::Brokers)),
        };
        let brokers = Group::Brokers.ids(&self.manifest).into_iter();
        brokers
            .filter(|&id| is_of_step(id) && matches!(history.process(id), Process::Starting { .. }))
            .filter_map(|id| history.launches.get(&id).copied())
            .collect()
    }

    /// Stops `harmful` brokers without a gate, and those that are still booting, which no run would check.
    pub(super) fn halt(&mut self, harmful: &[NodeId], cause: &str) {
        let starting = self.starting_brokers().into_iter().map(|it| it.node);
        let booting = starting.filter(|&id| !self.done.has_checked(id, NodeCheck::Retention));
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
