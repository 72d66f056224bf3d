//! Waits until each subject of a baseline has moved again, or has been silent for too long.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use kraft_bridge_diagnostics::{Acceptance, Code, Finding, accept};
use kraft_bridge_protocol::text::{counted, short_list, span};

use super::recorder::Rhythm;
use super::{ALL_CLIENTS, Baseline, History, Sample, Subject, not_checked, per_hour};

/// The subjects that a [`Watch`] waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extent {
    /// Between two restarts: those that can be judged within two minutes, unless their stop was accepted.
    Frequent,
    /// Those that can be judged within ten minutes.
    All,
}

impl Extent {
    fn limit_ms(self) -> i64 {
        match self {
            Extent::Frequent => 120_000,
            Extent::All => 600_000,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Pending,
    Moved,
    Stopped,
    /// A group that has nothing to consume.
    Idle,
    /// A silent partition whose topic still has its earlier rate, as with a sticky partitioner (KIP-794).
    Shifted,
    Unreadable,
    Occasional,
}

#[derive(Debug)]
struct Watched<'a> {
    subject: &'a Subject,
    rhythm: &'a Rhythm,
    state: State,
    limit_ms: i64,
    /// The time for which it could have moved.
    silence_ms: i64,
}

/// One comparison of the clients' activity with a baseline.
#[derive(Debug)]
pub struct Watch<'a> {
    baseline: &'a Baseline,
    extent: Extent,
    accepted: &'a [Acceptance],
    subjects: Vec<Watched<'a>>,
    last: Option<Sample>,
    elapsed_ms: i64,
    /// The number of records that each topic has received.
    received: BTreeMap<String, i64>,
}

type Location<'a> = (Code, &'static str, &'a str);

impl Subject {
    /// Returns the code, the path and the key of the finding for its stop.
    fn location(&self) -> Location<'_> {
        match self {
            Subject::Partition(topic, _) => (Code::PartitionStopped, "topic", topic),
            Subject::Group(group, _) => (Code::GroupStopped, "group", group),
        }
    }

    fn name(&self) -> String {
        match self {
            Subject::Partition(topic, index) => format!("{topic}-{index}"),
            Subject::Group(group, _) => format!("group {group}"),
        }
    }

    fn is_accepted(&self, accepted: &[Acceptance]) -> bool {
        let (code, path, key) = self.location();
        let finding = code.at_key(path, key, "");
        accepted.iter().any(|it| it.covers(&finding))
    }
}

impl<'a> Watch<'a> {
    /// Creates a comparison without samples.
    pub fn new(baseline: &'a Baseline, extent: Extent, accepted: &'a [Acceptance]) -> Watch<'a> {
        let watched = |(subject, rhythm): &'a (Subject, Rhythm)| {
            let limit_ms = rhythm.limit_ms().unwrap_or(i64::MAX);
            let is_judged =
                limit_ms <= extent.limit_ms() && (extent == Extent::All || !subject.is_accepted(accepted));
            let state = if is_judged {
                State::Pending
            } else {
                State::Occasional
            };
            Watched {
                subject,
                rhythm,
                state,
                limit_ms,
                silence_ms: 0,
            }
        };
        Watch {
            baseline,
            extent,
            accepted,
            subjects: baseline.subjects.iter().map(watched).collect(),
            last: None,
            elapsed_ms: 0,
            received: BTreeMap::new(),
        }
    }

    /// Returns the names of the subjects that need more samples; `None` if there are none.
    pub fn pending(&self) -> Option<String> {
        self.names(State::Pending)
    }

    /// Adds the next sample.
    pub fn add(&mut self, sample: Sample) {
        if let Some(last) = self.last.take() {
            let interval_ms = sample.time_ms - last.time_ms;
            self.elapsed_ms += interval_ms;
            for subject in sample.readings.keys() {
                if let (Subject::Partition(topic, _), Some(records @ 1..)) =
                    (subject, sample.distance(&last, subject))
                {
                    let total = self.received.entry(topic.clone()).or_default();
                    *total = total.saturating_add(records);
                }
            }
            for watched in &mut self.subjects {
                watched.advance(&last, &sample, self.elapsed_ms);
            }
        }
        self.last = Some(sample);
    }

    /// Returns the subjects that seem to have stopped.
    pub fn stopped(&self) -> impl Iterator<Item = &'a Subject> {
        self.in_state(State::Stopped).map(|it| it.subject)
    }

    /// Gives more time to the partitions whose logs show earlier pauses. The baseline may have seen only one burst.
    pub fn reconsider(&mut self, histories: &BTreeMap<Subject, History>) {
        for watched in &mut self.subjects {
            let pauses = histories
                .get(watched.subject)
                .map(History::pauses_ms)
                .unwrap_or_default();
            let limit_ms = pauses.iter().max().map_or(0, |longest| longest + longest / 2);
            // One long pause is no pattern.
            let is_exception = pauses.len() == 1 && limit_ms > Extent::All.limit_ms();
            if limit_ms > watched.silence_ms && !is_exception {
                watched.limit_ms = limit_ms;
                watched.state = if limit_ms <= self.extent.limit_ms() {
                    State::Pending
                } else {
                    State::Occasional
                };
            }
        }
    }

    /// Returns the result, with the acceptances applied.
    pub fn findings(mut self) -> Vec<Finding> {
        self.excuse_shifts();
        let stopped = self.in_state(State::Stopped).chunk_by(|it| it.subject.location());
        let stopped = stopped
            .into_iter()
            .map(|(location, all)| stop_finding(location, &all.collect_vec()));
        let mut findings = stopped.collect_vec();
        accept(&mut findings, self.accepted);
        findings.extend(self.gaps().into_iter().map(not_checked));
        findings.extend(self.summary());
        findings
    }

    /// Finds the topics whose other partitions have taken over at least half of the missing records.
    fn excuse_shifts(&mut self) {
        let mut required = BTreeMap::<&String, i64>::new();
        for watched in &self.subjects {
            if let Subject::Partition(topic, _) = watched.subject {
                let share = if watched.state == State::Stopped { 2 } else { 1 };
                let rate = required.entry(topic).or_default();
                *rate = rate.saturating_add(watched.rhythm.records_per_hour() / share);
            }
        }
        for watched in &mut self.subjects {
            if let (Subject::Partition(topic, _), State::Stopped) = (watched.subject, watched.state)
                && self
                    .received
                    .get(topic)
                    .is_some_and(|&records| per_hour(records, self.elapsed_ms) > required[topic])
            {
                watched.state = State::Shifted;
            }
        }
    }

    fn gaps(&self) -> Vec<String> {
        let watched = span(self.baseline.watched_ms);
        let cause = self.last.as_ref().and_then(|sample| sample.problem.as_deref());
        let reasons = [
            (State::Idle, "had nothing to consume".to_owned()),
            (
                State::Shifted,
                "received no records, but other partitions received more".to_owned(),
            ),
            (
                State::Unreadable,
                format!(
                    "could not be read: {}",
                    cause.unwrap_or("no such partition or group")
                ),
            ),
            (
                State::Occasional,
                format!("had no steady rate before the restarts (watched for {watched})"),
            ),
        ];
        let gaps = reasons
            .into_iter()
            .filter_map(|(state, reason)| Some(format!("{} {reason}", self.names(state)?)));
        let of_baseline = match &self.baseline.problem {
            Some(problem) => Some(format!(
                "not all offsets could be read before the restarts: {problem}"
            )),
            None => self
                .subjects
                .is_empty()
                .then(|| format!("no client was active in the {watched} before the restarts")),
        };
        gaps.chain(of_baseline).collect()
    }

    fn summary(&self) -> Option<Finding> {
        let (mut partitions, mut groups) = (0, BTreeSet::new());
        for watched in self.in_state(State::Moved) {
            match watched.subject {
                Subject::Partition(..) => partitions += 1,
                Subject::Group(group, _) => drop(groups.insert(group)),
            }
        }
        let counts = [
            (
                partitions,
                "partition still receives records",
                "partitions still receive records",
            ),
            (
                groups.len(),
                "group still commits offsets",
                "groups still commit offsets",
            ),
        ];
        let active = counts.into_iter().filter(|(count, ..)| *count > 0);
        let parts = Vec::from_iter(active.map(|(count, one, many)| counted(count, one, many)));
        (!parts.is_empty()).then(|| Code::ActivityChecked.at(ALL_CLIENTS, parts.join(", and ")))
    }

    fn in_state(&self, state: State) -> impl Iterator<Item = &Watched<'a>> {
        self.subjects.iter().filter(move |it| it.state == state)
    }

    fn names(&self, state: State) -> Option<String> {
        let names = self
            .in_state(state)
            .map(|it| it.subject.name())
            .dedup()
            .collect_vec();
        (!names.is_empty()).then(|| short_list(names))
    }
}

impl Watched<'_> {
    fn advance(&mut self, last: &Sample, sample: &Sample, elapsed_ms: i64) {
        let distance = sample.distance(last, self.subject);
        if distance > Some(0) {
            self.state = State::Moved;
        }
        if self.state != State::Pending {
            return;
        }
        let (next, waited_ms) = match distance.and(sample.readings.get(self.subject)) {
            Some(reading) if reading.is_caught_up => (State::Idle, elapsed_ms),
            Some(_) => {
                self.silence_ms += sample.time_ms - last.time_ms;
                (State::Stopped, self.silence_ms)
            }
            None => (State::Unreadable, elapsed_ms - self.silence_ms),
        };
        if waited_ms >= self.limit_ms {
            self.state = next;
        }
    }
}

/// Returns the finding for the stopped subjects of one topic or group.
fn stop_finding((code, path, key): Location<'_>, stopped: &[&Watched<'_>]) -> Finding {
    let names = short_list(stopped.iter().map(|it| match it.subject {
        Subject::Partition(..) => it.subject.name(),
        Subject::Group(_, topic) => topic.clone(),
    }));
    let silence = span(stopped.iter().map(|it| it.silence_ms).min().unwrap_or(0));
    let gap = span(
        stopped
            .iter()
            .map(|it| it.rhythm.longest_gap_ms())
            .max()
            .unwrap_or(0),
    );
    let symptom = match code {
        Code::GroupStopped => {
            format!("group {key} committed nothing for {silence}, although it lags behind in {names}")
        }
        _ => format!("{names} received no records for {silence}"),
    };
    code.at_key(
        path,
        key,
        format!("{symptom}; before the restarts, the longest gap was {gap}"),
    )
}
