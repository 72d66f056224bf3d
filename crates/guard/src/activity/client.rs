//! The producers of one topic, or the commits or the fetches of one group.

use std::mem::discriminant;

use itertools::Itertools;
use kraft_bridge_diagnostics::{Acceptance, Code, Finding};
use kraft_bridge_protocol::text::{short_list, span};

use super::signal::{FREQUENT_MS, Signal, Trial};
use super::{Extent, RECOVERY_MS, Subject, Tracker};

/// The number of topics that the restarted brokers must serve for each one whose silence counts as a coincidence.
const SERVED_PER_SILENT: usize = 3;

/// The signals that stand for each other: one of them proves that the restarted brokers serve the client.
pub(super) struct Client<'a> {
    /// Not empty.
    signals: Vec<(&'a Subject, &'a Signal)>,
    /// True for a topic that became silent when a restarted broker took over, if that may be a coincidence.
    pub(super) is_between_bursts: bool,
}

impl Tracker {
    /// Returns the clients whose topics and groups still exist.
    pub(super) fn clients(&self) -> Vec<Client<'_>> {
        let existing = self.signals.iter().filter(|(_, it)| !it.is_deleted());
        let chunks = existing.chunk_by(|&(subject, _)| (discriminant(subject), subject.name()));
        let mut clients = Vec::from_iter(chunks.into_iter().map(|(_, signals)| Client {
            signals: signals.collect(),
            is_between_bursts: false,
        }));
        let served = clients
            .iter()
            .filter(|client| client.is_topic() && client.is_proven())
            .count();
        // If only some partitions are silent, the producer is still running, which is evidence against their leaders.
        let may_pause = |client: &&mut Client<'_>| {
            client.is(Signal::may_have_ended_burst) && client.suspects().next().is_some()
        };
        let silent = clients.iter_mut().filter(may_pause).collect_vec();
        if silent.len() * SERVED_PER_SILENT <= served {
            for client in silent {
                client.is_between_bursts = true;
            }
        }
        clients
    }
}

impl Client<'_> {
    /// Returns one of its subjects. All have the same kind and name.
    fn subject(&self) -> &Subject {
        self.signals[0].0
    }

    pub(super) fn is_topic(&self) -> bool {
        matches!(self.subject(), Subject::Produce(..))
    }

    pub(super) fn name(&self) -> String {
        format!("{} {}", self.subject().noun(), self.subject().name())
    }

    /// Returns true if `predicate` holds for the whole topic, or for the group's commits in any topic.
    pub(super) fn is(&self, predicate: impl Fn(&Signal) -> bool) -> bool {
        self.signals
            .iter()
            .any(|(subject, signal)| subject.is_main() && predicate(signal))
    }

    pub(super) fn is_proven(&self) -> bool {
        self.signals.iter().any(|(_, it)| it.trial == Trial::Proven)
    }

    pub(super) fn is_accepted(&self, accepted: &[Acceptance]) -> bool {
        self.subject().is_accepted(accepted)
    }

    /// Returns the signals whose silence would be evidence against the restarted brokers.
    fn suspects(&self) -> impl Iterator<Item = &(&Subject, &Signal)> {
        // A sticky partitioner moves on to a partition that had no steady traffic (KIP-794).
        let is_replaced =
            |signal| self.is_topic() && self.signals.iter().any(|(_, other)| other.has_replaced(signal));
        let is_cleared = self.is_proven() || self.is_between_bursts;
        self.signals.iter().filter(move |(_, it)| {
            !is_cleared && matches!(it.trial, Trial::Suspect(_)) && it.is_expected() && !is_replaced(it)
        })
    }

    /// Returns true if a check that has lasted `check_ms` needs more samples. It waits for no signal whose limit exceeds
    /// `limit_ms`, unless only the search of its log remains.
    pub(super) fn is_pending(&self, extent: Extent, check_ms: i64, limit_ms: i64) -> bool {
        if self.is_between_bursts || self.stop().is_some() {
            return false;
        }
        let mut suspects = self
            .suspects()
            .map(|it| it.1)
            .filter(|it| it.limit_ms() <= limit_ms || it.has_stopped());
        let is_loading = check_ms < RECOVERY_MS
            && !self.is_proven()
            && self.is(|signal| signal.is_steady && !signal.recent.is_read);
        let is_due = |it: &Signal| {
            it.is_expected()
                && it.gap_ms <= FREQUENT_MS
                && !(it.recent.has_moved || it.has_bursts() || it.is_overdue())
        };
        match extent {
            Extent::Overdue => suspects.any(Signal::is_overdue),
            Extent::Frequent => {
                is_loading || suspects.any(|signal| signal.is_frequent() || signal.is_overdue())
            }
            Extent::Exposed => is_loading || suspects.any(|it| !it.has_bursts() || it.is_overdue()),
            Extent::Final => is_loading || suspects.next().is_some() || self.is(is_due),
        }
    }

    /// Returns the warning if the client is between bursts.
    pub(super) fn pause(&self) -> Option<Finding> {
        let problem = format!(
            "{} received no records on a restarted broker, but may be between two bursts",
            self.name()
        );
        let subject = self.subject();
        self.is_between_bursts
            .then(|| Code::ClientSilent.at_key(subject.noun(), subject.name(), problem))
    }

    /// Returns the blocker if the client has stopped where a restarted broker took over.
    pub(super) fn stop(&self) -> Option<Finding> {
        let has_stopped = |it: &Signal| it.has_stopped() && !(self.is_topic() && it.awaits_search());
        let stopped = self.suspects().filter(|it| has_stopped(it.1)).collect_vec();
        let (first, signal) = stopped.first()?;
        let parts = short_list(stopped.iter().map(|(subject, _)| match subject {
            Subject::Produce(topic, Some(id)) => format!("{topic}-{id}"),
            Subject::Produce(topic, None) | Subject::Commit(_, topic) | Subject::Fetch(_, topic) => {
                topic.clone()
            }
        }));
        let (name, silence, gap) = (self.name(), span(signal.recent.silence_ms), span(signal.gap_ms));
        let symptom = match first {
            Subject::Produce(_, None) => format!("{name} received no records for {silence}"),
            Subject::Produce(..) => format!("{parts} received no records for {silence}"),
            Subject::Commit(..) => {
                format!("{name} committed nothing for {silence}, although it lags behind in {parts}")
            }
            Subject::Fetch(..) => format!("{name} made no progress in partitions of {parts} for {silence}"),
        };
        Some(first.finding(format!(
            "{symptom}; a restarted broker serves it, and the longest earlier gap was {gap}"
        )))
    }
}

impl Subject {
    pub(super) fn is_accepted(&self, accepted: &[Acceptance]) -> bool {
        accepted.iter().any(|it| it.covers(&self.finding(String::new())))
    }

    fn noun(&self) -> &'static str {
        if matches!(self, Subject::Produce(..)) {
            "topic"
        } else {
            "group"
        }
    }

    fn finding(&self, problem: String) -> Finding {
        let code = match self {
            Subject::Produce(..) => Code::PartitionStopped,
            Subject::Commit(..) | Subject::Fetch(..) => Code::GroupStopped,
        };
        code.at_key(self.noun(), self.name(), problem)
    }
}
