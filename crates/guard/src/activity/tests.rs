use std::time::Duration;

use kraft_bridge_diagnostics::{Acceptance, Code, Severity};
use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::{Goal, Next};
use kraft_bridge_protocol::Timestamp;

use super::*;
use crate::verdict::tests::Run;

/// The second at which broker 0 has restarted. It leads partition 0 of each topic, and broker 1 partition 1.
const CHANGE: i64 = 3_600;

/// Returns the offsets in both partitions at a second.
type Offsets = Box<dyn Fn(i64) -> [i64; 2]>;

#[derive(Default)]
struct Cluster {
    topics: Vec<Offsets>,
    /// The coordinator of the group `billing`, and its offsets in the first topic.
    group: Option<(i32, Offsets)>,
    outage: std::ops::Range<i64>,
    /// The second from which the searches of the logs succeed.
    searchable_from: i64,
    /// The second of the oldest record in the logs.
    log_start: i64,
    /// The number of seconds without a sample after each one.
    skipped_seconds: i64,
    accepted: Vec<Acceptance>,
    tracker: Tracker,
    now: i64,
}

impl Cluster {
    fn new(offsets: impl Fn(i64) -> [i64; 2] + 'static) -> Cluster {
        Cluster::default().topic(offsets)
    }

    fn topic(mut self, offsets: impl Fn(i64) -> [i64; 2] + 'static) -> Cluster {
        self.topics.push(Box::new(offsets));
        self
    }

    /// Adds a group that commits these offsets every five seconds.
    fn group(mut self, coordinator: i32, offsets: fn(i64) -> [i64; 2]) -> Cluster {
        self.group = Some((coordinator, Box::new(move |t| offsets(t - t % 5))));
        self
    }

    /// Records for a minute, and restarts broker 0.
    fn start(self) -> Cluster {
        self.start_after(60)
    }

    fn start_after(mut self, seconds: i64) -> Cluster {
        self.now = CHANGE - seconds;
        self.tracker.begin_recording();
        self.run(seconds - 2);
        self.tracker.mark_steady();
        self.restart(0);
        self.run(2);
        self.restart(1);
        self
    }

    fn restart(&mut self, brokers: i32) {
        self.tracker
            .expose(Stage::Final, (0..brokers).map(NodeId).collect());
    }

    /// Continues in a new run.
    fn resume(&mut self) {
        self.tracker = serde_json::from_str(&serde_json::to_string(&self.tracker).unwrap()).unwrap();
        self.restart(1);
    }

    fn run(&mut self, seconds: i64) {
        let end = self.now + seconds;
        while self.now < end {
            let request = self.tracker.request();
            self.tracker.add(&request, self.sample(&request));
            let histories = self
                .tracker
                .unexplained()
                .filter(|_| self.now >= self.searchable_from)
                .map(|it| (it.clone(), self.history(it)));
            self.tracker.explain(histories.collect());
            self.now += 1 + self.skipped_seconds;
        }
    }

    fn sample(&self, request: &SampleRequest) -> Sample {
        let mut sample = Sample {
            time_ms: self.now * 1000,
            ..Sample::default()
        };
        if self.outage.contains(&self.now) {
            sample.problem = Some("connection refused".to_owned());
            return sample;
        }
        let read = |offsets: &Offsets| (0..).map(PartitionId).zip(offsets(self.now).map(Offset));
        for (name, offsets) in self.topics.iter().enumerate() {
            let ends = read(offsets).map(|(id, end)| (id, request.served(NodeId(id.0), end)));
            sample.topics.insert(name.to_string(), ends.collect());
        }
        if let Some((broker, offsets)) = &self.group {
            let offsets = [("0".to_owned(), read(offsets).collect())].into();
            sample
                .groups
                .insert("billing".to_owned(), request.served(NodeId(*broker), offsets));
        }
        sample
    }

    fn history(&self, subject: &Subject) -> History {
        let (mut history, ends) = (
            History::default(),
            &self.topics[subject.name().parse::<usize>().unwrap()],
        );
        for time in History::times(Timestamp(self.now * 1000)) {
            if let Some(found) =
                ((time.0 / 1000).max(self.log_start).max(1)..self.now).find(|&t| ends(t) != ends(t - 1))
            {
                history.add(time, Timestamp(found * 1000));
            }
        }
        history
    }

    /// Returns the codes of the stopped clients, and the seconds that the check has taken.
    fn check(&mut self, extent: Extent) -> (Vec<Code>, i64) {
        let began = self.now;
        self.tracker.begin_check(&self.accepted);
        while self.tracker.pending(extent, &self.accepted).is_some() {
            self.run(1);
        }
        (
            self.tracker
                .stops(&self.accepted)
                .iter()
                .map(|it| it.code)
                .collect(),
            self.now - began,
        )
    }

    /// Restarts broker 1, and returns all codes.
    fn finish(&mut self) -> Vec<Code> {
        self.restart(2);
        let mut codes = self.check(Extent::Final).0;
        codes.extend(self.tracker.summary().iter().map(|it| it.code));
        codes
    }
}

fn steady(t: i64) -> [i64; 2] {
    [10 * t; 2]
}

fn stopped(t: i64) -> [i64; 2] {
    steady(t.min(CHANGE))
}

/// A pause of 130 seconds begins at [`CHANGE`].
fn bursts(t: i64) -> [i64; 2] {
    steady((t + 70) / 200 * 70 + ((t + 70) % 200).min(70))
}

fn rejected_by_broker_0(t: i64) -> [i64; 2] {
    [stopped(t)[0], steady(t)[1]]
}

#[test]
fn failed_recording_keeps_its_first_cause() {
    let mut tracker = Tracker::default();
    tracker.begin_recording();

    for problem in ["too old", "too old", "connection refused"] {
        let sample = Sample {
            problem: Some(problem.to_owned()),
            ..Sample::default()
        };
        tracker.add(&tracker.request(), sample);
    }

    assert_eq!(tracker.recording_gap.as_deref(), Some("too old"));
}

#[test]
fn client_that_has_worked_is_not_awaited_again() {
    let mut cluster = Cluster::new(steady).group(0, steady).start();
    assert!(matches!(cluster.check(Extent::Exposed), (codes, ..=6) if codes.is_empty()));
    assert_eq!(cluster.check(Extent::Overdue), (vec![], 0));
    assert_eq!(cluster.finish(), [Code::ActivityChecked]);
}

#[test]
fn rejected_client_is_found_at_the_first_broker() {
    for (cluster, code) in [
        (Cluster::new(stopped).group(0, stopped), Code::PartitionStopped),
        (Cluster::new(rejected_by_broker_0), Code::PartitionStopped),
        (Cluster::new(|t| [stopped(t)[0], t / 40]), Code::PartitionStopped),
        (Cluster::new(steady).group(0, stopped), Code::GroupStopped),
        (
            Cluster::new(steady).group(1, rejected_by_broker_0),
            Code::GroupStopped,
        ),
    ] {
        assert_eq!(cluster.start().check(Extent::Frequent), (vec![code], 61));
    }
}

#[test]
fn commit_of_earlier_records_does_not_prove_a_fetch() {
    let mut cluster = Cluster::new(steady)
        .group(1, |t| rejected_by_broker_0(t - 7))
        .start();
    assert_eq!(cluster.check(Extent::Exposed).0, [Code::GroupStopped]);
}

#[test]
fn stopped_client_blocks_the_next_run_until_it_is_accepted() {
    let mut cluster = Cluster::new(steady).group(0, stopped).start();
    for _ in 0..2 {
        assert_eq!(cluster.check(Extent::Exposed).0, [Code::GroupStopped]);
        cluster.resume();
    }
    cluster.accepted.push("group-stopped@billing".parse().unwrap());
    assert_eq!(cluster.check(Extent::Exposed), (vec![Code::GroupStopped], 2));
    assert_eq!(cluster.finish(), [Code::GroupStopped, Code::ActivityChecked]);
    assert_eq!(
        cluster.tracker.stops(&cluster.accepted)[0].severity,
        Severity::Warning
    );
}

#[test]
fn later_silence_is_a_warning_in_a_few_topics_and_one_blocker_in_most() {
    for (silent, expected) in [(3, vec![]), (80, vec![Code::ClientsStopped])] {
        let mut cluster = Cluster::new(steady);
        for _ in 0..silent {
            cluster = cluster.topic(|t| steady(t.min(CHANGE + 10)));
        }
        cluster = cluster.start();
        cluster.run(20);
        assert_eq!(cluster.check(Extent::Overdue).0, expected);
        assert!(cluster.now <= CHANGE + 71);
        assert!(
            cluster
                .finish()
                .ends_with(&[Code::ClientSilent, Code::ActivityChecked])
        );
    }
}

#[test]
fn harmless_silence_causes_no_alarm_and_no_wait() {
    for cluster in [
        Cluster::new(|_| [7; 2]),
        Cluster::new(|t| steady(t.min(CHANGE) / 50)),
        Cluster::new(|t| steady(t.clamp(CHANGE - 20, CHANGE))),
        Cluster::new(|t| steady(t.min(CHANGE - 20))),
        Cluster::new(bursts).group(0, bursts),
        // A sticky partitioner.
        Cluster::new(|t| [t.min(CHANGE), t.max(CHANGE)]),
        // A consumer with a backlog, which reads one partition at a time.
        Cluster::new(steady).group(1, |t| [0, t]),
    ] {
        let (codes, seconds) = cluster.start().check(Extent::Exposed);
        assert!(codes.is_empty() && seconds <= 4, "{codes:?} after {seconds} s");
    }
}

/// Returns a cluster whose last topic has these offsets, after `served` topics that remain steady.
fn among(served: usize, offsets: impl Fn(i64) -> [i64; 2] + 'static) -> Cluster {
    let others = (0..served).fold(Cluster::default(), |cluster, _| cluster.topic(steady));
    others.topic(offsets).start()
}

/// Holds the time `t` until `age` seconds before [`CHANGE`], so that a topic has no earlier records.
fn since(age: i64, t: i64) -> i64 {
    t.max(CHANGE - age)
}

#[test]
fn end_of_a_burst_in_a_few_topics_is_a_warning_without_a_wait() {
    let first = |t| stopped(since(180, t));
    let after_one_pause = |t: i64| stopped(t.min(CHANGE - 400) + since(120, t) - (CHANGE - 120));
    let second = move |t: i64| after_one_pause(t.min(CHANGE));
    for mut cluster in [among(3, first), among(3, second), among(3, bursts)] {
        assert_eq!(cluster.check(Extent::Frequent).0, [Code::ClientSilent]);
        assert_eq!(cluster.finish(), [Code::ClientSilent, Code::ActivityChecked]);
        assert!(cluster.now <= CHANGE + 10, "{}", cluster.now - CHANGE);

        cluster.run(100);
        cluster.resume();
        assert!(!cluster.check(Extent::Final).0.contains(&Code::PartitionStopped));
    }
}

#[test]
fn burst_that_is_long_overdue_is_a_blocker() {
    let mut cluster = among(3, |t| bursts(t.min(CHANGE)));
    cluster.run(500);
    assert_eq!(cluster.check(Extent::Overdue).0, [Code::ClientSilent]);
    cluster.run(110);
    assert_eq!(cluster.check(Extent::Overdue).0, [Code::PartitionStopped]);
}

#[test]
fn silence_with_evidence_against_the_brokers_is_a_blocker() {
    for (evidence, mut cluster) in [
        ("a long activity", among(3, |t| stopped(since(900, t)))),
        ("few other topics", among(2, |t| stopped(since(180, t)))),
        (
            "a running producer",
            among(3, |t| rejected_by_broker_0(since(180, t))),
        ),
    ] {
        assert_eq!(
            cluster.check(Extent::Exposed).0,
            [Code::PartitionStopped],
            "{evidence}"
        );
    }
}

#[test]
fn samples_count_as_evidence_if_the_retention_is_short() {
    let mut cluster = (0..3).fold(Cluster::new(stopped), |cluster, _| cluster.topic(steady));
    cluster.log_start = CHANGE - 60;
    assert_eq!(
        cluster.start_after(900).check(Extent::Frequent).0,
        [Code::PartitionStopped]
    );
}

#[test]
fn pause_is_not_judged_before_the_log_is_searched() {
    let mut cluster = Cluster::new(bursts).start();
    cluster.searchable_from = CHANGE + 65;
    assert_eq!(cluster.check(Extent::Exposed), (vec![], 66));
}

#[test]
fn failing_searches_hide_no_stop() {
    let mut cluster = Cluster::new(stopped).start();
    cluster.searchable_from = i64::MAX;
    assert_eq!(cluster.check(Extent::Exposed), (vec![Code::PartitionStopped], 91));
}

#[test]
fn slow_topic_is_awaited_only_after_the_last_restart() {
    let mut cluster = Cluster::new(|t| steady(t.min(CHANGE - 1) / 9)).start_after(600);
    assert_eq!(cluster.check(Extent::Frequent), (vec![], 2));
    assert_eq!(cluster.check(Extent::Exposed).0, [Code::PartitionStopped]);
}

#[test]
fn rare_samples_hide_no_stop_at_the_first_broker() {
    let mut cluster = Cluster::new(|t| steady(t.min(CHANGE + 5)));
    cluster.skipped_seconds = 9;
    cluster = cluster.start_after(600);
    cluster.skipped_seconds = 0;
    assert_eq!(cluster.check(Extent::Frequent).0, [Code::PartitionStopped]);
}

#[test]
fn one_slow_sample_does_not_make_a_slow_topic_frequent() {
    let mut cluster = Cluster::new(|t| [0, t / 12]);
    (cluster.now, cluster.skipped_seconds) = (CHANGE - 600, 6);
    cluster.tracker.begin_recording();
    cluster.run(14);
    cluster.skipped_seconds = 0;
    assert_eq!(cluster.start_after(586).check(Extent::Frequent), (vec![], 2));
}

#[test]
fn slow_topic_past_its_limit_is_awaited_between_restarts() {
    let mut cluster = Cluster::new(|t| steady(t.min(CHANGE - 1) / 10)).start();
    cluster.searchable_from = i64::MAX;
    assert_eq!(cluster.check(Extent::Exposed), (vec![], 2));
    cluster.run(150);
    let (codes, seconds) = cluster.check(Extent::Overdue);
    assert!(
        codes == [Code::PartitionStopped] && seconds > 0,
        "{codes:?} after {seconds} s"
    );
}

#[test]
fn logs_that_decide_a_check_are_searched_first() {
    let mut cluster = Cluster::new(|t| stopped(t - 30)).topic(stopped).start();
    cluster.searchable_from = i64::MAX;
    cluster.run(61);
    let topics = Vec::from_iter(cluster.tracker.unexplained().map(Subject::name));
    assert_eq!(topics, ["1", "1", "0"]);
}

#[test]
fn recording_of_plan_counts_for_the_clients_that_are_still_active() {
    let mut cluster = Cluster::new(stopped).topic(|t| steady(t.min(CHANGE - 100)));
    (cluster.now, cluster.tracker) = (CHANGE - 130, Tracker::after_plan(None));
    cluster.run(30);
    let stored = serde_json::from_value(serde_json::json!(cluster.tracker.for_apply())).unwrap();

    (cluster.now, cluster.tracker) = (CHANGE - 5, Tracker::after_plan(Some(stored)));
    cluster.run(3);
    cluster.tracker.mark_steady();

    assert_eq!(cluster.tracker.recording(), Some((31_000, 3)));
    let is_awaited = |seconds| cluster.tracker.needs_own_recording(Duration::from_secs(seconds));
    assert!(is_awaited(30) && !is_awaited(2));
    let steady = cluster
        .tracker
        .signals
        .iter()
        .filter(|(_, signal)| signal.is_steady);
    assert_eq!(
        Vec::from_iter(steady.map(|(subject, _)| subject.name())),
        ["0"; 3]
    );
}

#[test]
fn deleted_topic_has_not_stopped() {
    let mut cluster = Cluster::new(steady).topic(steady).start();
    cluster.topics.pop();
    assert_eq!(cluster.finish(), [Code::ActivityChecked]);
}

#[test]
fn restart_during_the_recording_hides_no_stop() {
    let mut cluster = Cluster::new(|t| {
        stopped(if (CHANGE - 45..CHANGE - 10).contains(&t) {
            CHANGE - 45
        } else {
            t
        })
    });
    cluster.outage = CHANGE - 45..CHANGE - 40;
    assert_eq!(cluster.start().finish(), [Code::PartitionStopped]);
}

#[test]
fn unreadable_offsets_are_not_checked() {
    for outage in [0..CHANGE, CHANGE..i64::MAX] {
        let mut cluster = Cluster {
            outage,
            ..Cluster::new(steady)
        }
        .start();
        assert_eq!(cluster.finish(), [Code::ActivityNotChecked]);
        assert!(
            cluster.tracker.summary()[0]
                .problem
                .contains("connection refused")
        );
    }
}

#[test]
fn rollback_reports_a_client_that_has_failed_during_its_restarts() {
    let mut cluster = Cluster::new(steady).topic(|t| steady(t.min(10)));
    cluster.tracker.begin_recording();
    cluster.run(200);
    cluster.tracker.end_rollback([NodeId(0), NodeId(1)].into());
    assert_eq!(cluster.check(Extent::Final).0, [Code::PartitionStopped]);
}

#[test]
fn random_arrivals_cause_no_alarm() {
    for seed in 0..300 {
        let (mut rng, mut ends) = (fastrand::Rng::with_seed(seed), [0; 2]);
        let period = rng.u32(1..30);
        let log = Vec::from_iter((0..2 * CHANGE).map(|_| {
            ends[rng.usize(..2)] += i64::from(rng.u32(..period) == 0);
            ends
        }));
        let mut cluster = Cluster::new(move |t| log[usize::try_from(t).unwrap()]).start();
        assert_eq!(cluster.check(Extent::Exposed).0, [], "seed {seed}");
        assert!(!cluster.finish().contains(&Code::PartitionStopped), "seed {seed}");
    }
}

#[test]
fn stop_of_most_topics_blocks_each_run_whenever_it_happened() {
    for end in [CHANGE - 30, CHANGE + 5] {
        let add = |cluster: Cluster, _| cluster.topic(move |t| steady(t.min(end)));
        let mut cluster = (0..5).fold(Cluster::default(), add).start();
        cluster.run(10);
        for _ in 0..2 {
            assert_eq!(cluster.check(Extent::Exposed).0, [Code::ClientsStopped], "{end}");
            cluster.resume();
        }
    }
}

#[test]
fn job_that_ended_before_the_restart_is_only_a_warning() {
    let mut cluster = Cluster::new(|t| steady(t.min(CHANGE - 20)));
    cluster.outage = CHANGE - 4..CHANGE - 3;
    assert_eq!(cluster.start().finish(), [Code::ClientSilent]);
}

#[test]
fn success_before_the_hand_over_does_not_count() {
    let mut cluster = Cluster::new(|t| steady(t.min(CHANGE + 20))).start();
    cluster.restart(2);
    cluster.run(15);
    cluster.tracker.expose_hand_over([].into());
    cluster.run(6);
    cluster.tracker.expose_hand_over([NodeId(0)].into());

    assert_eq!(
        cluster.check(Extent::Final).0,
        Cluster::new(stopped).start().check(Extent::Final).0
    );
}

#[test]
fn rollback_continues_but_knows_that_a_client_has_stopped() {
    let (run, mut cluster) = (Run::new(Method::Online), Cluster::new(stopped).start());
    cluster.check(Extent::Exposed);

    let [migration, rollback] = [Goal::Migrate, Goal::RollBack]
        .map(|goal| cluster.tracker.verdict(run.expected(goal), Extent::Final));

    assert_eq!([migration.next, rollback.next], [Next::Pause, Next::Continue]);
    assert!(cluster.tracker.has_stopped_clients(&[]));
}

#[test]
fn recording_of_plan_is_enough_only_if_no_client_has_begun_since() {
    for (began, is_enough) in [(0, true), (CHANGE - 50, false)] {
        let mut cluster = Cluster::new(steady).topic(move |t| steady(t.max(began)));
        (cluster.now, cluster.tracker) = (CHANGE - 130, Tracker::after_plan(None));
        cluster.run(31);

        (cluster.now, cluster.tracker) = (CHANGE - 5, Tracker::after_plan(Some(cluster.tracker.for_apply())));
        cluster.run(3);

        let needs_own = cluster.tracker.needs_own_recording(Duration::from_secs(30));
        assert_eq!(needs_own, !is_enough, "the second topic began at {began}");
    }
}
