//! Runs that the operator limits, slows down or interrupts.

use std::num::NonZeroUsize;
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::{Action, Check, Effect, Ending, Entry, Goal, Progress};
use kraft_bridge_protocol::NodeId;

use super::Scenario;
use super::driver::Driver;
use super::runs::{METHODS, REVERT, migrated, sample, throughout_each_run};

impl Driver {
    fn stops(&self) -> usize {
        self.executed()
            .filter(|action| matches!(action, Action::Stop(_)))
            .count()
    }

    /// Returns the times between the restarts of brokers, in units of 100 seconds.
    fn intervals(&self) -> Vec<i64> {
        let is_of_broker = |entry: &&Entry| {
            let first = entry.stopped_or_ready().first();
            first.is_some_and(|&id| self.cluster.is_broker(id))
        };
        let times = self.journal.iter().filter(is_of_broker).map(|entry| entry.time.0);
        let gaps = times
            .skip(1)
            .tuples()
            .map(|(ready, stop)| (stop - ready) / 100_000);
        gaps.collect()
    }

    fn are_brokers_serving(&self) -> bool {
        self.cluster
            .manifest
            .brokers()
            .all(|node| self.cluster.is_serving(node.id))
    }
}

#[test]
fn limit_pauses_after_that_many_restarts() {
    for limit in 1..=4 {
        let mut driver = Driver::standard(Method::Online);
        driver.pace.limit = NonZeroUsize::new(limit);
        for run in 1..=9 / limit {
            assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
            assert_eq!(driver.stops(), run * limit);
            assert!(driver.are_brokers_serving());
        }
        driver.assert_migrates();
    }
}

#[test]
fn until_pauses_before_each_step_and_stays_there() {
    for method in METHODS {
        let mut driver = Driver::standard(method);
        for number in (1..=driver.position().total).flat_map(|number| [number; 2]) {
            driver.pace.until = Some(number.to_string());
            assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
            assert_eq!(driver.position().finished, number - 1);
        }
        driver.pace.until = None;
        driver.assert_migrates();
    }
}

#[test]
fn pace_that_cannot_be_kept_is_rejected() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Online));
    for (until, expected) in [
        ("migration mode", "already run"),
        ("0", "no step"),
        ("99", "no step"),
        ("verify", "several steps"),
    ] {
        driver.pace.until = Some(until.to_owned());
        let rejection = driver.run(Goal::Migrate).unwrap_err().to_string();
        assert!(
            rejection.contains(expected) && rejection.contains("21. Finalize"),
            "{rejection}"
        );
    }
    let mut offline = Driver::standard(Method::Offline);
    offline.pace.limit = Some(NonZeroUsize::MIN);
    assert!(offline.run(Goal::Migrate).is_err());
}

#[test]
fn interval_separates_the_restarts_and_is_not_part_of_the_timeout() {
    let mut driver = Driver::standard(Method::Online);
    driver.pace.interval = Duration::from_secs(100);
    driver.assert_migrates();

    assert_eq!(driver.intervals(), [1; 8]);
    let reports = driver.effects.iter().filter_map(|effect| match effect {
        Effect::Report(Progress::Restarted {
            remaining,
            elapsed_ms,
            estimated_ms,
            ..
        }) => {
            let intervals = i64::try_from(*remaining).unwrap() * 100_000;
            assert!((1..30_000).contains(elapsed_ms) && (intervals..=2 * intervals).contains(estimated_ms));
            Some(*remaining)
        }
        _ => None,
    });
    itertools::assert_equal(reports, (0..9).rev());
}

#[test]
fn recording_of_the_clients_is_not_part_of_a_restart() {
    let mut driver = Driver::standard(Method::Online);
    driver.recording_ms = 600_000;
    driver.assert_migrates();

    assert!(driver.effects.contains(&Effect::Check(Check::RecordActivity)));
    let times = driver.effects.iter().filter_map(|effect| match effect {
        Effect::Report(Progress::Restarted { elapsed_ms, .. }) => Some(*elapsed_ms),
        _ => None,
    });
    assert!(times.max().unwrap() < driver.recording_ms);
}

#[test]
fn interruption_completes_the_restart_and_begins_no_other() {
    let [offline, rolling] = METHODS.map(Scenario::standard);
    for (mut base, goal, has_outage) in [
        (Driver::standard(Method::Online), Goal::Migrate, false),
        (Driver::paused(&rolling), Goal::RollBack, false),
        (Driver::new(&offline, 1), Goal::Migrate, true),
        (Driver::paused(&offline), Goal::RollBack, true),
        (migrated(&offline), REVERT, true),
    ] {
        base.effects.clear();
        let mut whole = base.clone();
        whole.finish(goal);
        let is_point = |effect: &Effect| matches!(effect, Effect::Execute(_) | Effect::Confirm(_));
        for index in sample(whole.effects.iter().positions(is_point)) {
            let (mut driver, mut killed) = (base.clone(), base.clone());
            (driver.interrupt_after, killed.kills) = (Some(index), vec![index + 1]);
            killed.run(goal).unwrap();

            assert!(!matches!(driver.finish(goal), Ending::Failed { .. }));

            assert_eq!(driver.stops(), killed.stops(), "{goal:?}, {index}");
            assert!(has_outage || driver.are_brokers_serving(), "{goal:?}, {index}");
            for node in driver.cluster.manifest.brokers() {
                assert_eq!(
                    driver.position().down.contains(&node.id),
                    !driver.cluster.is_serving(node.id)
                );
            }
            assert!(!matches!(
                driver.finish(goal),
                Ending::Paused | Ending::Failed { .. }
            ));
        }
    }
}

#[test]
fn feature_levels_have_their_own_confirmation() {
    let mut driver = Driver::standard(Method::Online);
    driver.pace.until = Some("feature levels".to_owned());
    assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
    (driver.pace.until, driver.answer) = (None, false);

    assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);

    assert!(driver.position().is_past_rollback && !driver.cluster.has_new_features);
    driver.options.is_confirmed = true;
    driver.assert_migrates();
}

#[test]
fn wait_names_the_reassignment_and_its_throttle() {
    let offline = Driver::standard(Method::Offline);
    for mut driver in [offline, Driver::paused(&Scenario::standard(Method::Online))] {
        driver.cluster.leave_isr(NodeId(1));
        let partition = &mut driver.cluster.partitions[0];
        (partition.is_reassigning, partition.throttle) = (true, Some(512));

        let (problem, _) = driver.fail(Goal::Migrate);

        assert!(
            problem.contains("reassignment of 1 partition (topic0-0)") && problem.contains("512 bytes/s"),
            "{problem}"
        );
    }
}

/// The questions are answered, as with `--yes`. Otherwise, an offline migration pauses at its question.
#[test]
fn closed_terminal_leaves_no_broker_down_in_any_direction() {
    let mut pauses = 0;
    throughout_each_run(|mut driver, goal, index| {
        driver.hangup_after = Some(index);
        let ending = driver.finish(goal);
        assert!(driver.are_brokers_serving(), "{goal:?} after effect {index}");
        assert!(!matches!(ending, Ending::Failed { .. }), "{ending:?}");
        pauses += usize::from(ending == Ending::Paused);
        driver.hangup_after = None;
        driver.assert_reaches(goal);
    });
    assert!(pauses > 0);
}

#[test]
fn closed_terminal_does_not_separate_an_outage_from_its_data_check() {
    let whole = migrated(&Scenario::standard(Method::Offline));
    let mut driver = Driver::standard(Method::Offline);
    driver.hangup_after = whole
        .effects
        .iter()
        .position(|it| matches!(it, Effect::Execute(Action::Stop(_))));
    driver.assert_migrates();
}

#[test]
fn clients_get_time_to_refresh_their_metadata_if_two_batches_cover_all_brokers() {
    for (parallel, expected) in [("1", 0), ("2", 3)] {
        let mut driver = Driver::new(&Scenario::two_pairs(), 1);
        (driver.pace.parallel, driver.pace.awaits_metadata) = (parallel.parse().unwrap(), true);
        driver.answer = false;
        driver.complete(Goal::RollBack).unwrap();
        assert_eq!(driver.intervals().into_iter().dedup().collect_vec(), [expected]);
    }
}

#[test]
fn rollback_of_the_first_batch_does_not_wait() {
    let mut driver = Driver::new(&Scenario::two_pairs(), 1);
    (driver.pace.parallel, driver.pace.awaits_metadata) = ("2".parse().unwrap(), true);
    driver.pace.limit = NonZeroUsize::new(2);
    assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
    driver.pace.limit = None;
    driver.assert_reaches(Goal::RollBack);
    assert_eq!(driver.intervals(), [0]);
}
