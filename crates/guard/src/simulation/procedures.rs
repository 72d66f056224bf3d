//! The order of actions, the endings, and rollbacks from broken clusters.

use std::time::Duration;

use itertools::iproduct;
use kraft_bridge_health::Phase;
use kraft_bridge_plan::sequencer::{
    Action, Effect, Ending, Entry, Goal, Input, Observation, Operation, Options, Progress, Sequencer, Task,
};
use kraft_bridge_plan::{Method, Stage};
use kraft_bridge_protocol::{NodeId, Timestamp};

use super::cluster::Cluster;
use super::driver::{Driver, Fault};
use super::runs::{METHODS, migrated};
use super::{CONTROLLERS, Scenario};

#[test]
fn offline_migration_handles_all_nodes_together() {
    assert_eq!(
        migrated(&Scenario::standard(Method::Offline)).transcript(),
        "Preflight, Check, stop 1 2 3, Capture, Prepare, start 3000 3001 3002, Prepare, VerifyMetadata, \
         Recheck, confirm, CheckPrepared, start 1 2 3, VerifyData"
    );
}

#[test]
fn brokers_start_in_reverse_order_with_unclean_election() {
    let transcript = migrated(&Scenario::unclean(&CONTROLLERS, &[1, 2, 3])).transcript();
    assert!(
        transcript.contains("stop 3, stop 2, stop 1, Capture"),
        "{transcript}"
    );
    assert!(
        transcript.contains("start 1, start 2, start 3, VerifyData"),
        "{transcript}"
    );
}

#[test]
fn first_majority_of_combined_nodes_shares_no_unclean_partition() {
    assert_eq!(
        migrated(&Scenario::unclean(&[1, 2, 3], &[1, 2])).transcript(),
        "Preflight, Check, stop 2, stop 1 3, Capture, Prepare, Recheck, confirm, CheckPrepared, start 1 3, \
         start 2, VerifyMetadata, VerifyData"
    );
    let mut driver = Driver::new(&Scenario::unclean(&[1, 2, 3], &[1, 2, 3]), 1);
    let (problem, _) = driver.fail(Goal::Migrate);
    assert!(
        problem.contains("unclean leader election is enabled for 1 partition (topic4-0)"),
        "{problem}"
    );
    assert_eq!(driver.transcript(), "Preflight, Check");
}

#[test]
fn active_controllers_are_restarted_last() {
    for seed in 0..10 {
        let mut driver = Driver::new(&Scenario::standard(Method::Online), seed);
        let controller = driver.cluster.zookeeper_controller.unwrap();
        driver.kill_before =
            Some(|effect| *effect == Effect::Execute(Action::Cluster(Operation::UpgradeFeatures)));
        assert_eq!(driver.run(Goal::Migrate), Ok(None));
        let leader = driver.cluster.leader.unwrap();
        driver.finish(Goal::Migrate);
        let transcript = driver.transcript();
        assert!(
            transcript.contains(&format!("start {controller}, VerifyMetadata, CheckKraft")),
            "{transcript}"
        );
        assert!(transcript.ends_with(&format!("start {leader}")), "{transcript}");
    }
}

#[test]
fn downtime_lasts_from_the_first_stop_until_the_last_leader() {
    let scenario = Scenario::standard(Method::Offline);
    let mut driver = Driver::paused(&scenario);
    driver.advance(3_600_000);
    let Ending::Migrated {
        downtime_ms: Some(downtime),
    } = driver.finish(Goal::Migrate)
    else {
        panic!("no downtime was reported");
    };
    assert!((3_600_000..driver.cluster.now).contains(&downtime), "{downtime}");

    let mut driver = Driver::paused(&scenario);
    driver.kill_before = Some(|effect| matches!(effect, Effect::Execute(Action::Start(_))));
    assert_eq!(
        driver.complete(Goal::Migrate),
        Ok(Ending::Migrated { downtime_ms: None })
    );
}

#[test]
fn resumed_run_repeats_the_checks_and_the_confirmation() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Online));
    let paused = driver.position();
    assert!(paused.is_at_confirmation && !paused.is_past_rollback);
    assert_eq!(paused.running[&NodeId(1)].stage, Stage::Kraft);

    driver.kill_before = Some(|effect| *effect == Effect::Execute(Action::Cluster(Operation::Finalize)));
    driver.complete(Goal::Migrate).unwrap();
    let checks = "VerifyMetadata, CheckFinalize, Recheck, CheckData, confirm";
    assert!(
        driver
            .transcript()
            .starts_with(&format!("{checks}, {checks}, Finalize"))
    );

    let finished = driver.position();
    assert!(!finished.is_at_confirmation && finished.is_past_rollback && finished.next.is_none());
    driver.effects.clear();
    driver.assert_migrates();
    assert_eq!(driver.transcript(), "");
}

#[test]
fn observed_phase_decides_if_the_outcome_of_finalize_is_unknown() {
    let paused = Driver::paused(&Scenario::standard(Method::Online));
    let mut before = paused.clone();
    before.kill_before = Some(|effect| *effect == Effect::Execute(Action::Cluster(Operation::Finalize)));
    assert_eq!(before.run(Goal::Migrate), Ok(None));
    assert_eq!(before.clone().finish(Goal::RollBack), Ending::RolledBack);

    let mut after = paused;
    after.faults.insert(before.actions, Fault::Orphan);
    assert_eq!(after.run(Goal::Migrate), Ok(None));
    let (problem, can_roll_back) = after.fail(Goal::RollBack);
    assert!(
        problem.contains("already finalized") && !can_roll_back,
        "{problem}"
    );
    assert!(matches!(after.finish(Goal::Migrate), Ending::Migrated { .. }));
}

#[test]
fn rollback_starts_brokers_that_are_down_and_ignores_parity() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Online));
    driver.cluster.kill(NodeId(2));
    driver.cluster.kill(NodeId(3));
    driver.cluster.parity_at = i64::MAX;
    assert_eq!(driver.finish(Goal::RollBack), Ending::RolledBack);
    assert_eq!(driver.cluster.phase, Phase::Zookeeper);
}

#[test]
fn closed_gate_prevents_the_stop_and_is_reported() {
    let mut driver = Driver::standard(Method::Online);
    // Broker 1 runs in KRaft mode, and broker 2 is next.
    driver.kill_before = Some(|effect| {
        *effect == Effect::Execute(Action::Run(Task::CheckKraft, [1, 2, 3].map(NodeId).into()))
    });
    assert_eq!(driver.run(Goal::Migrate), Ok(None));
    driver.kill_before = Some(
        |effect| matches!(effect, Effect::Report(Progress::Warning(text)) if text.starts_with("stopping broker 2")),
    );
    assert_eq!(driver.run(Goal::Migrate), Ok(None));
    driver.effects.clear();

    let check = |reason: &str, damage: fn(&mut Cluster)| {
        let mut driver = driver.clone();
        damage(&mut driver.cluster);
        let (problem, can_roll_back) = driver.fail(Goal::Migrate);
        assert!(
            problem.starts_with("timed out after 3") && can_roll_back,
            "{problem}"
        );
        assert!(
            driver
                .effects
                .contains(&Effect::Report(Progress::Waiting(reason.to_owned()))),
            "{problem}"
        );
        assert_eq!(driver.transcript(), "");
    };
    check("parity is not confirmed: no check has passed yet", |cluster| {
        cluster.parity_at = i64::MAX
    });
    let lagging = "stopping broker 2 would take 1 partition (topic0-0) below min.insync.replicas, because other \
                   replicas are out of sync";
    check(lagging, |cluster| cluster.leave_isr(NodeId(3)));
}

#[test]
fn broker_that_cannot_stop_yet_is_skipped() {
    let mut driver = Driver::paused(&Scenario::two_pairs());
    driver.cluster.leave_isr(NodeId(2));

    driver.fail(Goal::RollBack);

    assert_eq!(driver.transcript(), "stop 3, start 3, stop 4, start 4");
}

#[test]
fn manual_executor_completes_both_goals() {
    for (method, answer) in iproduct!(METHODS, [true, false]) {
        let mut driver = Driver::standard(method);
        (driver.is_manual, driver.answer) = (true, answer);
        let ending = driver.complete(Goal::RollBack).unwrap();
        assert_eq!(ending == Ending::RolledBack, !answer);
    }
}

#[test]
fn polling_slows_down_with_slow_observations() {
    let manifest = Scenario::standard(Method::Offline).manifest;
    let mut sequencer = Sequencer::new(&manifest, &[], Goal::Migrate, Options::default()).unwrap();
    let mut step = |now, input| sequencer.step(Timestamp(now), input);
    let sleep = |millis| Effect::Sleep(Duration::from_millis(millis));
    let waiting = Effect::Report(Progress::Waiting(
        "neither ZooKeeper nor a controller responds".to_owned(),
    ));
    step(0, Input::Begin);
    assert_eq!(
        step(5, Input::Observed(Observation::default())),
        [waiting, sleep(100)]
    );
    step(105, Input::Elapsed);
    assert_eq!(step(3105, Input::Observed(Observation::default())), [sleep(3000)]);
}

#[test]
fn journal_entries_round_trip_as_single_lines() {
    for method in METHODS {
        let mut driver = Driver::standard(method);
        driver.faults.insert(3, Fault::FailBefore);
        driver.complete(Goal::Migrate).unwrap();
        for entry in driver.journal {
            let line = serde_json::to_string(&entry).unwrap();
            assert_eq!(serde_json::from_str::<Entry>(&line).unwrap(), entry, "{line}");
        }
    }
}
