//! Nodes that stop and start without the plan: a pod is evicted, or a service manager restarts a crashed process.
//!
//! The gates wait for such a node anyway. A check does not, so it is delayed, and repeated if it has failed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kraft_bridge_protocol::{NodeId, Timestamp};

use super::Sequencer;
use super::exits::Start;
use super::waits::RETRY_INTERVAL;
use crate::sequencer::gates::named;
use crate::sequencer::history::Process;
use crate::sequencer::situation::elapsed;
use crate::sequencer::{Check, Effect, Input, Next, NodeState, NodeStates, Observation, Scope};

/// The longest time that a check waits for a node.
const RETURN_TIMEOUT: Duration = Duration::from_mins(3);
/// The time for which a node that was ready may exit. After an eviction, a broker does until its session has expired.
const EXIT_GRACE_PERIOD: Duration = Duration::from_secs(90);
const ATTEMPTS_MAX: usize = 6;

/// The nodes as this run has observed them.
#[derive(Debug, Default)]
pub(super) struct Watch {
    pub(super) states: NodeStates,
    /// True if any observation had states.
    has_states: bool,
    /// The nodes that were up in this run. One that failed earlier is repaired instead of awaited.
    were_up: BTreeSet<NodeId>,
    /// The time at which each node that was ready went missing.
    missing: BTreeMap<NodeId, Timestamp>,
    check: Option<OpenCheck>,
    /// The nodes that are up in the last observation.
    pub(super) up: BTreeSet<NodeId>,
    /// The last start of each node whose host has reported on it.
    pub(super) starts: BTreeMap<NodeId, Start>,
    /// The time at which the current exits were first seen.
    pub(super) exited_at: Option<Timestamp>,
    /// The failure of ZooKeeper in the last observation.
    pub(super) zookeeper_outage: Option<&'static str>,
}

/// A check without a final result.
#[derive(Debug)]
struct OpenCheck {
    effect: Effect,
    attempts: usize,
    /// The result of the last attempt.
    failure: Option<Input>,
    /// True if a missing node may have caused that failure.
    is_doubtful: bool,
}

impl Sequencer {
    /// Returns an effect that changes nothing, as soon as no node is restarting.
    pub(super) fn begin_check(&mut self, effect: Effect) {
        if matches!(
            effect,
            Effect::Check(Check::Retention(_) | Check::LogStarts(_) | Check::Started(_) | Check::Damage(_))
        ) {
            // Its failure is urgent: a broker begins to delete messages 30 seconds after its start.
            return self.effects.push(effect);
        }
        self.continue_check(OpenCheck {
            effect,
            attempts: 0,
            failure: None,
            is_doubtful: false,
        });
    }

    /// Returns the input for the pending effect; `None` while a check is delayed or repeated.
    pub(super) fn watch(&mut self, input: Input) -> Option<Input> {
        if let Input::Observed(seen) = &input {
            self.find_missing(seen);
            self.find_exits(seen);
            self.watch.zookeeper_outage = seen.zookeeper_outage();
        }
        let Some(mut check) = self.watch.check.take() else {
            return Some(input);
        };
        match input {
            Input::Observed(_) => return self.continue_check(check),
            Input::Executed(Next::Retry(_) | Next::Fail(_)) if check.attempts < ATTEMPTS_MAX => {
                check.failure = Some(input)
            }
            Input::Elapsed => {}
            result => return Some(result),
        }
        self.watch.check = Some(check);
        self.effects.push(Effect::Observe(Scope::Nodes));
        None
    }

    /// Waits, runs the check, or returns its failure.
    fn continue_check(&mut self, mut check: OpenCheck) -> Option<Input> {
        let awaited = self.returning_nodes(check.attempts > 0);
        // A platform can replace a node within the duration of one check.
        check.is_doubtful |= check.attempts == 1 && self.watch.has_states;
        if !awaited.is_empty() && !self.pacer.is_interrupted {
            check.is_doubtful = true;
            self.report_wait(format!("{} may be restarting", named("node", &awaited)));
            self.effects.push(Effect::Sleep(RETRY_INTERVAL));
        } else if check.failure.is_some() && (!check.is_doubtful || self.pacer.is_interrupted) {
            return check.failure;
        } else {
            check.attempts += 1;
            check.is_doubtful = false;
            self.effects.push(check.effect.clone());
        }
        self.watch.check = Some(check);
        None
    }

    fn find_missing(&mut self, seen: &Observation) {
        self.watch.states.clone_from(&seen.states);
        self.watch.has_states |= !seen.states.is_empty();
        self.watch.up.clear();
        for node in &self.manifest.nodes {
            let was_missing = self.watch.missing.contains_key(&node.id);
            // Waiting does not help a rejected broker. A repair restarts it.
            let has_started = node.broker.is_none()
                || seen.is_rejected(node.id)
                || seen
                    .health
                    .as_ref()
                    .map_or(!was_missing, |it| it.brokers.contains_key(&node.id));
            let since = self.watch.missing.remove(&node.id).unwrap_or(self.now);
            if has_started && seen.listening.contains(&node.id) {
                self.watch.were_up.insert(node.id);
                self.watch.up.insert(node.id);
            } else if self.history.process(node.id) == Process::Ready {
                self.watch.missing.insert(node.id, since);
            }
        }
    }

    /// Returns the missing nodes that are worth waiting for. Nothing may restart a node whose state is unknown, so it
    /// delays only a check that `has_failed`.
    fn returning_nodes(&self, has_failed: bool) -> Vec<NodeId> {
        let timeout = self.options.timeout.unwrap_or(RETURN_TIMEOUT).min(RETURN_TIMEOUT);
        let may_return = |id: &NodeId| match self.watch.states.get(id) {
            Some(NodeState::Running | NodeState::HandedOver | NodeState::Replacing) => true,
            Some(NodeState::Held) => false,
            state => self.watch.were_up.contains(id) && (state.is_some() || has_failed),
        };
        let missing = self.watch.missing.iter();
        let recent = missing.filter(|(_, since)| elapsed(**since, self.now) < timeout);
        recent.map(|(id, _)| *id).filter(may_return).collect()
    }

    /// Returns the nodes that have exited during this run, with the reasons. Waiting for them is futile.
    pub(super) fn exits(&self) -> BTreeMap<NodeId, String> {
        let is_expected_up = |id: &NodeId| match self.watch.missing.get(id) {
            Some(since) => self.watch.were_up.contains(id) && elapsed(*since, self.now) >= EXIT_GRACE_PERIOD,
            None => self.is_starting(*id),
        };
        let reasons = self.watch.states.iter().filter_map(|(id, state)| match state {
            NodeState::Exited(reason) if is_expected_up(id) => Some((*id, reason.clone())),
            _ => None,
        });
        reasons.collect()
    }
}
