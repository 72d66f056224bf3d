//! Samples the offsets that clients move while a run continues, and judges them between its restarts.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_diagnostics::{count_blockers, downgrade_blockers};
use kraft_bridge_guard::activity::{Sampler, Tracker};
use kraft_bridge_network::clock::{Clock, pause};
use kraft_bridge_plan::Stage;
use kraft_bridge_plan::sequencer::{Extent, Goal, Next, Progress};
use parking_lot::Mutex;

use super::{Driver, data, files, interrupt};

/// The interval at which a check reports the clients that it waits for.
const REPORT_INTERVAL: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The time by which the recording delays a rollback. It continues during the restarts.
const ROLLBACK_WATCH: Duration = Duration::from_secs(5);
/// The number of samples that can show a steady rate. On a large cluster, they take longer than `--watch`.
const SAMPLES_MIN: u64 = 6;
const ROLLBACK_FIX: &str =
    "check this application, and restart it if it has failed. A Connect task needs that";

/// A tracker to which a thread adds samples until it is dropped.
pub(super) type SharedTracker = Arc<Mutex<Tracker>>;

impl Driver<'_> {
    /// Returns the tracker of this run, after starting it if necessary. It begins a recording if the run `records` one.
    ///
    /// # Errors
    ///
    /// Fails if the stored activity or the plan's client properties are invalid.
    pub(super) fn track(&mut self, records: bool) -> anyhow::Result<SharedTracker> {
        if let Some(tracker) = self
            .tracker
            .clone()
            .filter(|it| !records || it.lock().recording().is_some())
        {
            return Ok(tracker);
        }
        let file = files::activity(self.plan);
        // A rollback also expects the clients that the migration has stopped.
        let stored = if records && self.goal == Goal::Migrate {
            None
        } else {
            files::read_json(&file)?
        };
        let mut tracker =
            stored.unwrap_or_else(|| Tracker::unrecorded(format!("{} is missing", file.display())));
        if records {
            tracker.begin_recording();
        }
        let tracker = self.tracker.insert(Arc::new(Mutex::new(tracker))).clone();
        self.expose_clients()?;
        let (mut sampler, shared) = (Sampler::new(data::checker(self.plan)?), Arc::downgrade(&tracker));
        thread::Builder::new().spawn(move || {
            while let Some(tracker) = shared.upgrade() {
                let request = tracker.lock().request();
                let sample = sampler.sample(&request);
                tracker.lock().add(&request, sample);
                let silent = tracker.lock().unexplained().cloned().collect();
                let histories = sampler.histories(silent);
                tracker.lock().explain(histories);
                pause(sampler.interval());
            }
        })?;
        Ok(tracker)
    }

    /// Passes the brokers that a migration has started in their latest KRaft-mode stage to the tracker.
    pub(super) fn expose_clients(&self) -> anyhow::Result<()> {
        let (Some(tracker), Goal::Migrate) = (&self.tracker, self.goal) else {
            return Ok(());
        };
        let (position, brokers) = (self.position()?, self.broker_ids().into_iter());
        let launches = brokers.clone().filter_map(|id| position.running.get(&id));
        let latest = launches
            .filter(|it| matches!(it.stage, Stage::Kraft | Stage::Final))
            .max_set_by_key(|it| it.stage);
        if !position.handed_over.is_empty() {
            tracker
                .lock()
                .expose_hand_over(brokers.filter(|id| position.handed_over.contains(id)).collect());
        } else if let Some(first) = latest.first() {
            tracker
                .lock()
                .expose(first.stage, latest.iter().map(|it| it.node).collect());
        }
        Ok(())
    }

    /// Waits until the recording is long enough or Ctrl-C is pressed, and saves it.
    pub(super) fn record_activity(&mut self) -> anyhow::Result<()> {
        if self.is_dry_run {
            return Ok(());
        }
        let (tracker, clock) = (self.track(true)?, Clock::start());
        let (watch, samples_min) = match self.goal {
            Goal::Migrate => (self.options.watch, SAMPLES_MIN.min(self.options.watch.as_secs())),
            _ => (ROLLBACK_WATCH, 0),
        };
        let progress = || tracker.lock().recording().unwrap_or_default();
        let rest = watch.saturating_sub(Duration::from_millis(progress().0.unsigned_abs()));
        while (clock.elapsed() < rest || progress().1 < samples_min) && !interrupt::is_requested() {
            pause(POLL_INTERVAL);
        }
        if self.goal == Goal::Migrate {
            tracker.lock().end_recording();
            self.record_purges()?;
        }
        self.save_activity()
    }

    /// Judges the clients. A migration pauses if one has stopped, and a rollback only reports it.
    pub(super) fn check_activity(&mut self, extent: Extent) -> anyhow::Result<Next> {
        let (tracker, is_rollback) = (self.track(false)?, self.goal == Goal::RollBack);
        self.expose_clients()?;
        if is_rollback {
            tracker
                .lock()
                .end_rollback(self.broker_ids().into_iter().collect());
        }
        let is_complete = self.await_clients(&tracker, extent);
        self.save_activity()?;
        if !is_complete && !is_rollback {
            return Ok(Next::Pause);
        }
        let mut findings = tracker.lock().stops(&self.plan.manifest.accepted);
        self.has_stopped_clients = count_blockers(&findings) > 0;
        if is_rollback {
            downgrade_blockers(&mut findings);
            findings.iter_mut().for_each(|it| it.fix = ROLLBACK_FIX.into());
        }
        if extent == Extent::Final && count_blockers(&findings) == 0 {
            findings.extend(tracker.lock().summary());
        }
        self.console.findings.replace("activity", findings);
        Ok(match self.conclude(Ok(()))? {
            Next::Retry(_) => Next::Pause,
            passed => passed,
        })
    }

    /// Waits until no client is pending. Returns false if Ctrl-C was pressed first.
    fn await_clients(&mut self, tracker: &SharedTracker, extent: Extent) -> bool {
        let (accepted, mut reported) = (&self.plan.manifest.accepted, Clock::start());
        let pending = || tracker.lock().pending(extent, accepted);
        tracker.lock().begin_check(accepted);
        while let Some(reason) = pending() {
            if interrupt::is_requested() {
                return false;
            }
            if reported.elapsed() >= REPORT_INTERVAL {
                reported = Clock::start();
                self.report(Progress::Waiting(reason));
            }
            pause(POLL_INTERVAL);
        }
        true
    }

    fn save_activity(&self) -> anyhow::Result<()> {
        let file = files::activity(self.plan);
        self.tracker
            .iter()
            .try_for_each(|it| files::write_json(&file, &*it.lock()))
    }
}
