//! A producer that writes to a topic on broker 1, and the checks of the clients between restarts.

use std::num::NonZeroUsize;

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Severity};
use kraft_bridge_plan::sequencer::{Action, Check, Effect, Ending, Extent, Goal, Operation};
use kraft_bridge_plan::{Method, Stage};
use kraft_bridge_protocol::{NodeId, Offset, PartitionId, Timestamp};

use crate::activity::{History, Sample, Tracker};
use crate::simulation::Scenario;
use crate::simulation::driver::Driver;
use crate::{Expected, Verdict};

const SAMPLE_INTERVAL_MS: i64 = 5_000;
/// The time for which the producer has been running before the recording.
const AGE_MS: i64 = 3_600_000;

/// The producer and the tracker. They have their own clock, because the sequencer sees a check as one effect.
#[derive(Clone, Default)]
pub(super) struct ActivityModel {
    tracker: Tracker,
    now_ms: i64,
    /// The time of the producer's last record.
    produced_ms: i64,
    /// The first stage in which broker 1 rejects the producer.
    fails_from: Option<Stage>,
}

impl ActivityModel {
    /// Keeps only the part of the tracker that a run stores.
    pub(super) fn reload(&mut self) {
        self.tracker = serde_json::from_value(serde_json::json!(self.tracker)).unwrap();
    }

    pub(super) fn record(&mut self) {
        (self.tracker, self.now_ms) = (Tracker::default(), self.now_ms + AGE_MS);
        self.tracker.begin_recording();
        for _ in 0..12 {
            self.sample(true);
        }
        self.tracker.mark_steady();
    }

    pub(super) fn check(&mut self, expected: Expected<'_>, extent: Extent) -> Verdict {
        self.tracker.prepare_check(expected);
        let launch = expected.position.running.get(&NodeId(1));
        let stage = launch.map_or(Stage::Original, |launch| launch.stage);
        let is_producing =
            self.fails_from.is_none_or(|first| stage < first) || expected.goal == Goal::RollBack;
        while self
            .tracker
            .pending(extent, &expected.manifest.accepted)
            .is_some()
        {
            self.sample(is_producing);
        }
        self.tracker.verdict(expected, extent)
    }

    fn sample(&mut self, is_producing: bool) {
        self.now_ms += SAMPLE_INTERVAL_MS;
        if is_producing {
            self.produced_ms = self.now_ms;
        }
        let request = self.tracker.request();
        let end = request.served(NodeId(1), Offset(self.produced_ms));
        let sample = Sample {
            time_ms: self.now_ms,
            topics: [("orders".to_owned(), [(PartitionId(0), end)].into())].into(),
            ..Sample::default()
        };
        self.tracker.add(&request, sample);
        let histories = self
            .tracker
            .unexplained()
            .map(|subject| (subject.clone(), self.history()));
        self.tracker.explain(histories.collect_vec());
    }

    /// Returns the searches of a log that has a record for every millisecond until the last one.
    fn history(&self) -> History {
        let mut history = History::default();
        for time in History::times(Timestamp(self.now_ms)) {
            if time.0 <= self.produced_ms {
                history.add(time, time);
            }
        }
        history
    }
}

fn online() -> Driver {
    let mut scenario = Scenario::standard(Method::Online);
    scenario.manifest.upgrades_in_dual_write = true;
    Driver::new(&scenario, 1)
}

/// Returns `s` for each stop, `c` and `o` for the checks of exposed and overdue clients, and `C` for each step.
fn pattern(driver: &Driver) -> String {
    let baseline = Effect::Execute(Action::Cluster(Operation::RecordActivity));
    let effects = driver.effects.iter().skip_while(|effect| **effect != baseline);
    effects
        .filter_map(|effect| match effect {
            Effect::Execute(Action::Stop(_)) => Some('s'),
            Effect::Check(Check::Activity(Extent::Frequent | Extent::Exposed)) => Some('c'),
            Effect::Check(Check::Activity(_)) => Some('o'),
            Effect::Execute(Action::Cluster(Operation::CheckActivity)) => Some('C'),
            _ => None,
        })
        .collect()
}

#[test]
fn clients_are_checked_after_each_restart_and_at_the_end() {
    let mut driver = online();
    driver.finish(Goal::Migrate);
    assert_eq!(pattern(&driver), "scsosCsssC");
}

#[test]
fn clients_are_checked_before_a_run_pauses_at_its_limit() {
    for (limit, expected) in [(4, "sc"), (6, "scsosc")] {
        let mut driver = online();
        driver.pace.limit = NonZeroUsize::new(limit);
        assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
        assert_eq!(pattern(&driver), expected);
    }
}

#[test]
fn stopped_client_pauses_every_run_except_a_rollback() {
    let mut driver = online();
    driver.guards.activity.fails_from = Some(Stage::Final);
    for _ in 0..2 {
        assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
        let blocker = (Code::PartitionStopped, Severity::Blocker);
        assert!(
            driver.guards.reported.contains(&blocker),
            "{:?}",
            driver.guards.reported
        );
    }
    assert_eq!(pattern(&driver), "scc");
    assert_eq!(driver.finish(Goal::RollBack), Ending::RolledBack);
    assert!(pattern(&driver).ends_with('C'));
}

#[test]
fn client_that_the_first_restart_stops_pauses_before_the_second() {
    let mut driver = online();
    driver.guards.activity.fails_from = Some(Stage::Migration);

    for _ in 0..2 {
        assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
    }

    assert_eq!(
        driver
            .executed()
            .filter(|action| matches!(action, Action::Stop(_)))
            .count(),
        1
    );
}

#[test]
fn clients_are_checked_again_after_the_interval() {
    let mut driver = online();
    driver.pace.interval = std::time::Duration::from_secs(30);
    driver.finish(Goal::Migrate);
    assert_eq!(pattern(&driver), "scosoosCsssC");
}
