//! Pauses, polling and timeouts.

use std::ops::ControlFlow;
use std::time::Duration;

use kraft_bridge_protocol::{NodeId, Timestamp};

use super::{Pending, Sequencer};
use crate::Method;
use crate::sequencer::gates::Wait;
use crate::sequencer::schedule::Validity;
use crate::sequencer::situation::elapsed;
use crate::sequencer::{CaughtUp, Effect, Ending, Failure, Observation, Progress, Scope};

/// The shortest poll interval of an offline migration or a revert, where every delay adds to the downtime.
const OFFLINE_POLL_INTERVAL: Duration = Duration::from_millis(100);
const ONLINE_POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The shortest interval between the attempts of an operation.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The shortest interval between reports of one wait, whose reason changes with every partition that catches up.
const REPORT_INTERVAL: Duration = Duration::from_secs(5);
/// The interval at which an unchanged reason is repeated, so that a long wait does not look like a hang.
const REMINDER_INTERVAL: Duration = Duration::from_mins(2);
/// The time that a wait lasts before processes are looked up, so that a slow connection costs no node task.
const LOOKUP_DELAY: Duration = Duration::from_secs(2);
const INTERVAL_MAX: Duration = Duration::from_secs(10);

impl Sequencer {
    /// Breaks if the run pauses here, or waits for the interval between two restarts.
    pub(super) fn keep_pace(&mut self, observation: &Observation) -> ControlFlow<()> {
        let situation = self.situation(observation);
        if self.pacer.is_pause_due(&situation) {
            self.effects.push(Effect::Exit(Ending::Paused));
        } else if let Some(rest) = self
            .pacer
            .remaining_interval(&situation)
            .filter(|_| !self.run.is_dry)
        {
            self.progress_at = self.now;
            self.passed.expire(&[Validity::NextPause]);
            self.report_wait(self.pacer.reason().to_owned());
            self.pending = Pending::Sleep(Scope::Nodes);
            self.effects.push(Effect::Sleep(rest.min(RETRY_INTERVAL)));
        } else {
            return ControlFlow::Continue(());
        }
        ControlFlow::Break(())
    }

    pub(super) fn wait(&mut self, wait: Wait, observed: Scope) {
        if observed == Scope::Nodes && wait.scope == Scope::Partitions {
            return self.observe(Scope::Partitions);
        }
        let interval = match self.manifest.method {
            Method::Online if self.history.revert.is_none() => ONLINE_POLL_INTERVAL,
            Method::Online | Method::Offline => OFFLINE_POLL_INTERVAL,
        };
        self.sleep(wait, interval);
    }

    pub(super) fn sleep(&mut self, wait: Wait, interval_min: Duration) {
        if self.fail_after_exits().is_break() {
            return;
        }
        let waited = elapsed(self.progress_at, self.now);
        let mut reason = wait.reason + &self.absent_processes();
        let outage = self.watch.zookeeper_outage;
        if let Some(outage) = outage.filter(|outage| !reason.contains(outage)) {
            reason = format!("{outage}; {reason}");
        }
        if self.has_timed_out() {
            if let Some(advice) = wait.advice.filter(|_| outage.is_none()) {
                reason = format!("{reason}\n{advice}");
            }
            return self.fail(Failure::Timeout {
                waited_ms: self.now.0.saturating_sub(self.progress_at.0),
                reason,
            });
        }
        self.report_wait(reason);
        if !wait.lookups.is_empty() && waited >= LOOKUP_DELAY {
            self.pending = Pending::FindProcesses;
            return self.effects.push(Effect::FindProcesses(wait.lookups));
        }
        let followers = self.done.stalls.due(self.now);
        if wait.scope == Scope::Partitions && !followers.is_empty() {
            self.pending = Pending::Compare(followers.keys().copied().collect());
            return self.effects.push(Effect::CompareFollowers(followers));
        }
        // Slow requests occupy the cluster for at most half of the time, and polling extends a wait by about 1%.
        let request = elapsed(self.pending_since, self.now);
        let interval = request.max(waited / 100).clamp(interval_min, INTERVAL_MAX);
        self.pending = Pending::Sleep(wait.scope);
        self.effects.push(Effect::Sleep(interval));
    }

    pub(super) fn handle_comparison(&mut self, leaders: Vec<NodeId>, result: &Result<CaughtUp, String>) {
        for id in leaders {
            let warning = self.done.stalls.note_offsets(id, result, self.options, self.now);
            self.warn(Vec::from_iter(warning));
        }
        self.observe(Scope::Partitions);
    }

    pub(super) fn has_timed_out(&self) -> bool {
        self.options
            .timeout
            .is_some_and(|timeout| elapsed(self.progress_at, self.now) >= timeout)
    }

    pub(super) fn report_wait(&mut self, reason: String) {
        // The lines after the first are the report of a failed check, whose offsets differ in every attempt.
        let is_due = |(last, at): &(String, Timestamp)| {
            let is_new = last.lines().next() != reason.lines().next();
            let waited = elapsed(*at, self.now);
            waited >= REMINDER_INTERVAL || (is_new && waited >= REPORT_INTERVAL)
        };
        if self.reason.as_ref().is_none_or(is_due) {
            self.reason = Some((reason.clone(), self.now));
            self.report(Progress::Waiting(reason));
        }
    }
}
