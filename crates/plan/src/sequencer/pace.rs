//! The operator's pace: where a run pauses, how long it waits between restarts, and how long the rest will take.

use std::num::NonZeroUsize;
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_health::Parallel;
use kraft_bridge_protocol::{NodeId, Timestamp};

use super::history::{History, Process};
use super::situation::{Situation, elapsed};
use super::step::{Group, Step, titles};
use super::{Progress, Rejection};
use crate::{Manifest, Method};

/// A little more than the default of `metadata.max.age.ms`, after which a client knows a broker that has returned.
const METADATA_REFRESH: Duration = Duration::from_secs(305);

/// The pace of one run. The default restarts one broker at a time, without pauses.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pace {
    /// The number of broker restarts after which the run pauses.
    pub limit: Option<NonZeroUsize>,
    /// The step before which the run pauses: its number, or a part of its title.
    pub until: Option<String>,
    /// The time from the end of one restart to the next stop.
    pub interval: Duration,
    /// True to wait for five minutes after the restart of half of the brokers. Clients may know only the other
    /// half, and those before Kafka 4 do not return to their bootstrap servers (KIP-899).
    pub awaits_metadata: bool,
    /// The brokers that may restart together.
    pub parallel: Parallel,
}

/// The state of a run's [`Pace`].
#[derive(Debug, Default)]
pub(super) struct Pacer {
    pace: Pace,
    /// The index of the step that [`Pace::until`] names.
    until: Option<usize>,
    pub(super) is_interrupted: bool,
    /// True once the terminal is closed.
    pub(super) is_unattended: bool,
    /// The number of broker restarts that this run has completed, and their total duration in milliseconds.
    restarts: usize,
    restarts_ms: i64,
    /// The number of batches that they were in.
    rounds: usize,
    /// The time at which the last of them ended.
    last_ready: Option<Timestamp>,
}

impl Pacer {
    pub(super) fn new(pace: Pace, manifest: &Manifest, history: &History) -> Result<Pacer, Rejection> {
        // The hand-over is a rolling restart, but a limit must not let the outage begin.
        let has_invalid_limit =
            pace.limit.is_some() && !(manifest.hands_over() && history.is_past_rollback());
        if manifest.method == Method::Offline
            && (has_invalid_limit || !(pace.interval.is_zero() || manifest.hands_over()))
        {
            return Err(Rejection::Unsupported(
                "an offline migration stops all brokers together; omit --limit and --interval",
            ));
        }
        if (manifest.method == Method::Offline || history.revert.is_some())
            && pace.parallel != Parallel::default()
        {
            return Err(Rejection::Unsupported(
                "an offline migration and a revert stop all brokers together; omit --parallel",
            ));
        }
        let until = pace.until.as_ref().map(|name| find_step(name, manifest, history));
        Ok(Pacer {
            until: until.transpose()?,
            pace,
            ..Pacer::default()
        })
    }

    pub(super) fn parallel(&self) -> Parallel {
        self.pace.parallel
    }

    /// Returns the number of brokers that this run may still restart.
    pub(super) fn restarts_left(&self) -> usize {
        self.pace
            .limit
            .map_or(usize::MAX, |limit| limit.get().saturating_sub(self.restarts))
    }

    /// Returns true if the run pauses instead of making its next decision.
    pub(super) fn is_pause_due(&self, situation: &Situation<'_>) -> bool {
        let history = situation.history;
        let is_at_limit = self.restarts_left() == 0
            // A step whose last restart reaches the limit is still recorded as finished.
            && situation.restarts_in_step() != Some(0);
        let is_at_step = self.until.is_some_and(|index| history.procedure().next >= index);
        let mut brokers = situation.manifest.brokers();
        // The data check must follow an outage before clients and retention change the logs.
        let ends_outage = |step: Step| {
            matches!(step, Step::StartBrokers(_)) || history.is_past_rollback() && step.is_check()
        };
        let is_abandoned = self.is_unattended
            && !history.step().is_some_and(ends_outage)
            && brokers.all(|node| history.process(node.id) == Process::Ready);
        (self.is_interrupted || is_abandoned || is_at_limit || is_at_step) && !situation.is_restarting()
    }

    /// Returns the rest of the interval, if a restart is next.
    pub(super) fn remaining_interval(&self, situation: &Situation<'_>) -> Option<Duration> {
        let since = if self.pace.awaits_metadata {
            situation.other_half_returned_at()
        } else {
            self.last_ready
        };
        let rest = self
            .interval(situation.history)
            .saturating_sub(elapsed(since?, situation.now));
        (situation.restarts_in_step()? > 0 && !rest.is_zero()).then_some(rest)
    }

    /// Returns the interval that follows the last restart.
    pub(super) fn interval(&self, history: &History) -> Duration {
        if self.pace.awaits_metadata && history.restarted_half.is_some() {
            METADATA_REFRESH
        } else {
            self.pace.interval
        }
    }

    /// Returns the reason to wait for the interval.
    pub(super) fn reason(&self) -> &'static str {
        if self.pace.awaits_metadata {
            "for five minutes after a restart, clients may know only the brokers that stop next; `--interval 0s` skips this"
        } else {
            "the interval between two restarts has not passed"
        }
    }

    /// Counts a restart that has just ended in a rolling restart that began at `since`, and returns its report.
    pub(super) fn count_restart(
        &mut self,
        brokers: Vec<NodeId>,
        remaining: usize,
        interval: Duration,
        since: Timestamp,
        now: Timestamp,
    ) -> Progress {
        let interval_ms = i64::try_from(interval.as_millis()).unwrap_or(i64::MAX);
        let allowed_at = self
            .last_ready
            .replace(now)
            .map_or(0, |at| at.0.saturating_add(interval_ms));
        let elapsed_ms = now.0.saturating_sub(allowed_at.max(since.0));
        self.restarts += brokers.len();
        self.restarts_ms += elapsed_ms;
        self.rounds += 1;
        let remaining_rounds = (remaining * self.rounds).div_ceil(self.restarts);
        let count = |number: usize| i64::try_from(number).unwrap_or(i64::MAX);
        let each_ms = (self.restarts_ms / count(self.rounds)).saturating_add(interval_ms);
        Progress::Restarted {
            brokers,
            elapsed_ms,
            remaining,
            estimated_ms: each_ms.saturating_mul(count(remaining_rounds)),
        }
    }
}

/// Returns the index of the step that `name` stands for. It depends on all steps, so that repeating a command never
/// runs to a later step with the same title.
fn find_step(name: &str, manifest: &Manifest, history: &History) -> Result<usize, Rejection> {
    let procedure = history.procedure();
    let titles = titles(&procedure.steps, manifest).enumerate();
    let matches = |(index, title): &(usize, String)| match name.parse::<usize>() {
        Ok(number) => number == index + 1,
        Err(_) => title.to_lowercase().contains(&name.to_lowercase()),
    };
    let problem = match titles.clone().filter(matches).at_most_one() {
        Ok(Some((index, _))) if index >= procedure.next => return Ok(index),
        Ok(Some(_)) => "a step that has already run",
        Ok(None) => "no step",
        Err(_) => "several steps",
    };
    let mut remaining = titles
        .skip(procedure.next)
        .map(|(index, title)| format!("\n{:3}. {title}", index + 1));
    Err(Rejection::Until {
        problem,
        remaining: remaining.join(""),
    })
}

impl Situation<'_> {
    /// Returns true if this run has begun a start or a restart whose nodes are not ready yet.
    pub(super) fn is_restarting(&self) -> bool {
        let is_outage = matches!(
            self.history.step(),
            Some(Step::StopBrokers | Step::StopControllers)
        );
        let mut handled = self.done.stopped.union(&self.done.started);
        !is_outage && handled.any(|&node| self.history.process(node) != Process::Ready)
    }

    /// Returns the end of the restart of half of the brokers, if this step has yet to stop one of the others.
    fn other_half_returned_at(&self) -> Option<Timestamp> {
        let ((time, half), (_, setup)) = (
            self.history.restarted_half.as_ref()?,
            self.history.step()?.starts()?,
        );
        let mut others = self.manifest.brokers().filter(|it| !half.contains(&it.id));
        // A broker that is down must return first.
        (self.are_brokers_up() && others.any(|it| !self.is_restarted(it.id, setup))).then_some(*time)
    }

    /// Returns the number of brokers that the current step has yet to restart; `None` if it restarts none.
    fn restarts_in_step(&self) -> Option<usize> {
        let Step::RestartBrokers(setup) = self.history.step()? else {
            return None;
        };
        let brokers = Group::Brokers.nodes(self.manifest);
        Some(brokers.filter(|node| !self.is_restarted(node.id, setup)).count())
    }

    /// Returns the number of broker restarts until the goal.
    pub(super) fn remaining_restarts(&self) -> usize {
        let later = self.history.remaining().into_iter().skip(1);
        let rounds = later
            .filter(|step| matches!(step, Step::RestartBrokers(_)))
            .count();
        self.restarts_in_step().unwrap_or(0) + rounds * self.manifest.brokers().count()
    }
}
