//! Samples the offsets that clients move while a run continues, and judges them between its restarts.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use kraft_bridge_network::clock::{Clock, pause, wall};
use kraft_bridge_plan::sequencer::{Extent, Goal, Next};
use kraft_bridge_plan::{Method, Plan};
use kraft_bridge_protocol::Timestamp;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::{ESTABLISHED_MS, Sampler, Tracker};
use crate::{Context, Store, Verdict, data};

/// The interval at which a check reports the clients that it waits for.
const REPORT_INTERVAL: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The time by which the recording delays a rollback. It continues during the restarts.
const ROLLBACK_WATCH: Duration = Duration::from_secs(5);
/// The number of samples that can show a steady rate. On a large cluster, they take longer than `--watch`.
const SAMPLES_MIN: u64 = 6;

/// A tracker to which a thread adds samples until it is dropped.
pub(crate) type SharedTracker = Arc<Mutex<Tracker>>;

/// The clients that a recording begins with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recording {
    /// Those that a recent `plan` or `rehearse` has recorded. Those of an earlier run may have finished since.
    New,
    /// Those of the earlier runs, whose restarts may have stopped them.
    Continued,
}

/// The recording that `plan` and `rehearse` make while they run, so that `apply` needs a shorter one.
pub struct PlanRecording(SharedTracker);

/// The stored result of a [`PlanRecording`].
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct PlannedActivity {
    ended: Timestamp,
    tracker: Tracker,
}

impl PlanRecording {
    /// Begins to sample the clients. Returns `None` for an offline plan, and if the plan's client properties are invalid,
    /// which the check of the plan reports.
    pub fn begin(plan: &Plan) -> Option<PlanRecording> {
        if plan.manifest.method != Method::Online {
            return None;
        }
        sample(plan, Tracker::after_plan(None)).ok().map(PlanRecording)
    }

    /// Replaces the stored recording with the samples so far, unless they are incomplete. Does not wait for any.
    ///
    /// # Errors
    ///
    /// Fails if the plan cannot be written.
    pub fn save(self, plan: &Plan) -> anyhow::Result<()> {
        let (ended, tracker) = (wall(), self.0.lock().for_apply());
        if tracker.recording_gap.is_some() {
            return Ok(());
        }
        plan.create_state()?;
        Store::new(plan)
            .planned_activity()
            .write(&PlannedActivity { ended, tracker })
    }
}

impl PlannedActivity {
    /// Returns true if no client that has begun since can be established yet.
    fn is_recent(&self) -> bool {
        (0..ESTABLISHED_MS).contains(&wall().0.saturating_sub(self.ended.0))
    }
}

/// Begins to sample the clients for the rest of the run, and begins its `recording`, if it has one.
///
/// # Errors
///
/// Fails if the stored activity or the plan's client properties are invalid.
pub fn begin(context: &mut Context<'_>, recording: Option<Recording>) -> anyhow::Result<()> {
    track(context, recording).map(drop)
}

/// Notes the brokers that a migration is starting, so that the next samples count as a trial of their clients.
pub fn note_starts(context: &Context<'_>) {
    if let Some(tracker) = &context.memory.tracker {
        tracker.lock().note_starts(context.expected);
    }
}

/// Waits until the recording is long enough or Ctrl-C is pressed, and saves it. A migration records for at least `watch`.
///
/// # Errors
///
/// Like [`begin`], or if the plan cannot be written.
pub fn record(context: &mut Context<'_>, watch: Duration) -> anyhow::Result<()> {
    if context.expected.is_dry_run {
        return Ok(());
    }
    let (recording, watch, samples_min) = match context.expected.goal {
        Goal::Migrate => (Recording::New, watch, SAMPLES_MIN.min(watch.as_secs())),
        _ => (Recording::Continued, ROLLBACK_WATCH, 0),
    };
    let (tracker, clock) = (track(context, Some(recording))?, Clock::start());
    let progress = || tracker.lock().recording().unwrap_or_default();
    let rest = watch.saturating_sub(Duration::from_millis(progress().0.unsigned_abs()));
    let is_short =
        || clock.elapsed() < rest || progress().1 < samples_min || tracker.lock().needs_own_recording(watch);
    let mut is_reported = false;
    while is_short() && !(context.is_interrupted)() {
        // Other clients than those of the stored recording can prolong the wait beyond `rest`.
        if !is_reported && rest.max(clock.elapsed()) >= REPORT_INTERVAL {
            (context.report_wait)("the activity of the clients is being recorded (--watch)".to_owned());
            is_reported = true;
        }
        pause(POLL_INTERVAL);
    }
    if context.expected.goal == Goal::Migrate {
        tracker.lock().mark_steady();
        data::record_purges(context)?;
    }
    context.store().activity().write(&tracker.lock())
}

/// Waits for the clients in `extent`, and judges all of them.
///
/// # Errors
///
/// Same as [`record`].
pub fn check(context: &mut Context<'_>, extent: Extent) -> anyhow::Result<Verdict> {
    let tracker = track(context, None)?;
    tracker.lock().prepare_check(context.expected);
    let is_complete = await_clients(context, &tracker, extent);
    let tracker = tracker.lock();
    let mut verdict = Verdict {
        findings: Vec::new(),
        next: Next::Pause,
    };
    if is_complete || context.expected.goal == Goal::RollBack {
        context.memory.has_stopped_clients = tracker.has_stopped_clients(&context.plan.manifest.accepted);
        verdict = tracker.verdict(context.expected, extent);
    }
    context.complete(verdict, |context, _| context.store().activity().write(&tracker))
}

/// Returns the tracker of this run, after starting it if necessary.
fn track(context: &mut Context<'_>, recording: Option<Recording>) -> anyhow::Result<SharedTracker> {
    let running = context.memory.tracker.clone();
    if let Some(tracker) =
        running.filter(|tracker| recording.is_none() || tracker.lock().recording().is_some())
    {
        return Ok(tracker);
    }
    let (file, store) = (context.store().activity(), context.store());
    let unrecorded = || Tracker::unrecorded(format!("{} is missing", file.path().display()));
    let mut tracker = match recording {
        Some(Recording::New) => {
            let planned = store.planned_activity().read()?;
            Tracker::after_plan(
                planned
                    .filter(PlannedActivity::is_recent)
                    .map(|planned| planned.tracker),
            )
        }
        _ => file.read()?.unwrap_or_else(unrecorded),
    };
    if recording == Some(Recording::Continued) {
        tracker.begin_recording();
    }
    tracker.note_starts(context.expected);
    let tracker = sample(context.plan, tracker)?;
    Ok(context.memory.tracker.insert(tracker).clone())
}

/// Starts a thread that adds samples to `tracker`.
fn sample(plan: &Plan, tracker: Tracker) -> anyhow::Result<SharedTracker> {
    let tracker = Arc::new(Mutex::new(tracker));
    let (mut sampler, shared) = (Sampler::new(data::checker(plan)?), Arc::downgrade(&tracker));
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

/// Waits until no client is pending. Returns false if Ctrl-C was pressed first.
fn await_clients(context: &mut Context<'_>, tracker: &SharedTracker, extent: Extent) -> bool {
    let (accepted, mut reported) = (&context.plan.manifest.accepted, Clock::start());
    let pending = || tracker.lock().pending(extent, accepted);
    while let Some(reason) = pending() {
        if (context.is_interrupted)() {
            return false;
        }
        if reported.elapsed() >= REPORT_INTERVAL {
            reported = Clock::start();
            (context.report_wait)(reason);
        }
        pause(POLL_INTERVAL);
    }
    true
}
