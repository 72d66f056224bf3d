//! Follows all subjects through a migration and its rollback.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_diagnostics::Acceptance;
use kraft_bridge_plan::Stage;
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::readings::Readings;
use super::signal::{Signal, Trial};
use super::{ESTABLISHED_MS, History, Sample, SampleRequest, Subject};

/// The gap of a recording that has just begun.
const NO_SAMPLE: &str = "no broker has responded";

/// Most groups never commit, so the distance between two samples of all groups doubles up to this number.
const DISCOVERY_SAMPLES: u64 = 32;

/// The activity of all clients.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Tracker {
    /// The subjects that have moved.
    #[serde(serialize_with = "to_pairs", deserialize_with = "from_pairs")]
    pub(super) signals: BTreeMap<Subject, Signal>,
    /// The time for which the brokers responded during the recording.
    pub(super) recorded_ms: i64,
    /// The reason why no sample of the recording was complete.
    pub(super) recording_gap: Option<String>,
    pub(super) stage: Option<Stage>,
    is_in_hand_over: bool,
    #[serde(skip)]
    pub(super) run: Run,
}

/// The state that is not stored.
#[derive(Clone, Debug, Default)]
pub(super) struct Run {
    is_recording: bool,
    /// The part of the recording that `plan` or `rehearse` has made, in which a new client cannot have been seen.
    planned_ms: i64,
    /// The number of main subjects that have moved in that part.
    planned_subjects: usize,
    restarted: BTreeSet<NodeId>,
    readings: Readings,
    samples: u64,
    time_ms: Option<i64>,
    /// The problem of the last sample.
    pub(super) problem: Option<String>,
    /// The number of samples since the current check began, and their duration.
    pub(super) check_samples: u64,
    pub(super) check_ms: i64,
}

impl Tracker {
    /// Creates a tracker whose recording is missing for this reason.
    pub fn unrecorded(reason: String) -> Tracker {
        Tracker {
            recording_gap: Some(reason),
            ..Tracker::default()
        }
    }

    /// Creates a tracker that is recording, and that continues a [`PlanRecording`](super::PlanRecording), if there is one.
    pub(super) fn after_plan(planned: Option<Tracker>) -> Tracker {
        let mut tracker = planned.unwrap_or_default();
        let recorded_ms = tracker.recorded_ms;
        tracker.begin_recording();
        (tracker.recorded_ms, tracker.run.planned_ms) = (recorded_ms, recorded_ms);
        tracker.run.planned_subjects = tracker.main_signals().count();
        tracker
    }

    /// Returns the copy that is stored for [`Tracker::after_plan`].
    pub(super) fn for_apply(&self) -> Tracker {
        let mut tracker = self.clone();
        tracker.signals.values_mut().for_each(Signal::interrupt);
        tracker
    }

    /// Begins to look for steady clients.
    pub fn begin_recording(&mut self) {
        self.run = Run {
            is_recording: true,
            ..Run::default()
        };
        (self.recorded_ms, self.recording_gap) = (0, Some(NO_SAMPLE.to_owned()));
    }

    /// Returns the duration of the recording in milliseconds, and its number of samples; `None` if there is none in
    /// progress.
    pub fn recording(&self) -> Option<(i64, u64)> {
        self.run
            .is_recording
            .then_some((self.recorded_ms, self.run.samples))
    }

    /// Returns true if this run has seen other clients than the stored recording, and has recorded for less than `watch` itself.
    pub(super) fn needs_own_recording(&self, watch: Duration) -> bool {
        let own = Duration::from_millis((self.recorded_ms - self.run.planned_ms).unsigned_abs());
        let has_other_clients = self.main_signals().count() > self.run.planned_subjects
            || self.main_signals().any(|signal| signal.may_have_finished);
        // The recorded time does not advance while no broker responds.
        own < watch && self.run.planned_ms > 0 && self.run.problem.is_none() && has_other_clients
    }

    fn main_signals(&self) -> impl Iterator<Item = &Signal> {
        let main = self.signals.iter().filter(|(subject, _)| subject.is_main());
        main.map(|(_, signal)| signal)
    }

    /// Notes the clients that were steady in the recording so far. They must remain active.
    pub fn mark_steady(&mut self) {
        let age_ms = ESTABLISHED_MS.min((self.recorded_ms - self.run.planned_ms) / 2);
        for (subject, signal) in &mut self.signals {
            // A sticky partitioner leaves single partitions, but the first restarts can have stopped a whole topic.
            signal.is_steady |= signal.was_regular(age_ms) && (subject.is_main() || signal.is_active());
        }
    }

    /// Ends the recording of a rollback. Each client that was ever steady must work on these brokers from now on.
    pub fn end_rollback(&mut self, brokers: BTreeSet<NodeId>) {
        self.mark_steady();
        self.signals.values_mut().for_each(Signal::end_silence);
        self.stage = None;
        self.expose(Stage::Rollback, brokers);
    }

    /// Notes the brokers that have started in `stage`. A client's success in another stage no longer counts.
    pub fn expose(&mut self, stage: Stage, restarted: BTreeSet<NodeId>) {
        // The restarts before KRaft mode can take hours, in which new clients can begin.
        self.run.is_recording &= matches!(stage, Stage::Upgrade | Stage::Migration);
        self.run.restarted = restarted;
        if self.stage.replace(stage) != Some(stage) {
            self.run.readings = Readings::default();
            self.run.time_ms = None;
            self.signals.values_mut().for_each(Signal::reset_trial);
        }
    }

    /// Notes the brokers that the hand-over has restarted. A client's success before it no longer counts.
    pub fn expose_hand_over(&mut self, restarted: BTreeSet<NodeId>) {
        if !self.is_in_hand_over {
            (self.is_in_hand_over, self.stage) = (true, None);
        }
        self.expose(Stage::Final, restarted);
    }

    /// Begins a check, which needs samples from after this call. It gives an `accepted` client no new time to recover.
    pub fn begin_check(&mut self, accepted: &[Acceptance]) {
        (self.run.check_samples, self.run.check_ms) = (0, 0);
        for (subject, signal) in &mut self.signals {
            signal.recent.has_moved = false;
            if subject.is_accepted(accepted) {
                signal.resume_silence();
            }
        }
    }

    /// Returns the inputs of the next sample.
    pub fn request(&self) -> SampleRequest {
        let Run {
            samples,
            is_recording,
            ..
        } = self.run;
        let reads_all =
            is_recording && (samples.is_power_of_two() || samples.is_multiple_of(DISCOVERY_SAMPLES));
        let groups = self.signals.keys().filter(|it| matches!(it, Subject::Commit(..)));
        SampleRequest {
            stage: self.stage,
            restarted: self.run.restarted.clone(),
            groups: (!reads_all).then(|| groups.map(|it| it.name().to_owned()).collect()),
        }
    }

    /// Adds the response to `request`.
    pub fn add(&mut self, request: &SampleRequest, mut sample: Sample) {
        if request.stage != self.stage {
            return;
        }
        let Tracker { run, signals, .. } = self;
        run.problem = sample.problem.take();
        (run.samples, run.check_samples) = (run.samples + 1, run.check_samples + 1);
        let Some(last_ms) = run.time_ms.replace(sample.time_ms) else {
            return run.readings.add(sample, |_, _| ());
        };
        let elapsed_ms = sample.time_ms - last_ms;
        run.check_ms += elapsed_ms;
        if run.is_recording {
            let has_response = run.problem.is_none() || !sample.topics.is_empty();
            self.recorded_ms += if has_response { elapsed_ms } else { 0 };
            // The first problem is the cause, because the last sample may follow the stop of the brokers.
            let gaps = self.recording_gap.take().zip(run.problem.clone());
            self.recording_gap = gaps.map(|(first, last)| if first == NO_SAMPLE { last } else { first });
        }
        signals.values_mut().for_each(|it| it.recent.is_read = false);
        run.readings
            .add(sample, |subject, reading| match signals.get_mut(&subject) {
                Some(signal) => signal.add(reading, elapsed_ms),
                None if reading.has_moved => signals.entry(subject).or_default().add(reading, elapsed_ms),
                None => {}
            });
        let unread = signals.values_mut().filter(|it| !it.recent.is_read);
        unread.for_each(|it| it.miss(run.problem.is_none()));
    }

    /// Returns the topics and partitions whose logs can explain a silence, beginning with those that are past their
    /// limit. The recording may have seen only one burst.
    pub fn unexplained(&self) -> impl Iterator<Item = &Subject> {
        let is_due = |(subject, signal): &(&Subject, &Signal)| {
            let matters = subject.is_main() || matches!(signal.trial, Trial::Suspect(_));
            matches!(subject, Subject::Produce(..))
                && matters
                && signal.pause_ms.is_none()
                && signal.is_late()
        };
        let due = self.signals.iter().filter(is_due);
        due.sorted_by_key(|(_, it)| !it.has_stopped())
            .map(|(subject, _)| subject)
    }

    /// Adds the searches of those logs.
    pub fn explain(&mut self, histories: Vec<(Subject, History)>) {
        for (subject, history) in histories {
            self.signals
                .entry(subject)
                .and_modify(|signal| signal.explain(&history));
        }
    }
}

/// JSON has no map with compound keys.
fn to_pairs<S: Serializer>(signals: &BTreeMap<Subject, Signal>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(signals.iter().filter(|(_, it)| !it.is_deleted()))
}

fn from_pairs<'a, D: Deserializer<'a>>(deserializer: D) -> Result<BTreeMap<Subject, Signal>, D::Error> {
    Vec::deserialize(deserializer).map(BTreeMap::from_iter)
}
