//! Reverts and their undos: the order of actions, interruptions at every point, and rejected runs.

use itertools::Itertools;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_plan::restart::RestartPoint;
use kraft_bridge_plan::sequencer::testing::manifest;
use kraft_bridge_plan::sequencer::{
    Action, Effect, Ending, Entry, Goal, Operation, Rejection, RevertOperation, RevertTask, Setup, Task,
};
use kraft_bridge_plan::{Method, Stage};
use kraft_bridge_protocol::NodeId;

use super::Scenario;
use super::driver::{Driver, Fault, RUNS_MAX};
use super::runs::{METHODS, REVERT, migrated, sample};

const RELEASE: ZkRelease = ZkRelease::NEWEST;
const REVERTED: Ending = Ending::Reverted { release: RELEASE };

fn base(scenario: &Scenario) -> Driver {
    let mut driver = migrated(scenario);
    driver.effects.clear();
    driver
}

fn offline() -> Driver {
    base(&Scenario::standard(Method::Offline))
}

fn combined() -> Driver {
    let mut scenario = Scenario::standard(Method::Offline);
    scenario.manifest = manifest(Method::Offline, 3, &[1, 2, 3000]);
    base(&scenario)
}

/// Returns a driver whose revert was killed before the first effect that matches.
fn killed(mut driver: Driver, matches: fn(&Effect) -> bool) -> Driver {
    driver.kill_before = Some(matches);
    assert_eq!(driver.run(REVERT), Ok(None));
    driver.effects.clear();
    driver
}

fn is_broker_write(effect: &Effect) -> bool {
    matches!(
        effect,
        Effect::Execute(Action::Run(Task::Revert(RevertTask::Apply), _))
    )
}

/// Runs `goal`, and `recovery` after each interruption if possible. Returns `None` if there is nothing to undo.
fn complete(driver: &mut Driver, mut goal: Goal, recovery: Goal) -> Option<Ending> {
    let case = format!(
        "{recovery:?}, kills {:?}, faults {:?}",
        driver.kills, driver.faults
    );
    for _ in 0..RUNS_MAX {
        let ending = driver.run(goal);
        assert_eq!(driver.cluster.violation, None, "{case}: {}", driver.transcript());
        goal = match ending {
            Ok(Some(ending @ (Ending::Reverted { .. } | Ending::RevertUndone))) => return Some(ending),
            Err(Rejection::NothingToUndo) => return None,
            Err(Rejection::PastUndo) => REVERT,
            Ok(Some(Ending::Failed { problem, .. })) if problem.to_string() == "a broker has run" => REVERT,
            Ok(None) => recovery,
            Ok(Some(Ending::Failed { .. })) if driver.has_injected_fault => recovery,
            other => panic!("{case}: {other:?} after {}", driver.transcript()),
        };
    }
    panic!("{case}: too many runs");
}

/// Interrupts a run of `goal` at each effect and at each action. After an undo, the revert starts afresh.
fn interrupt_everywhere(base: &Driver, goal: Goal, recovery: Goal) {
    let mut whole = base.clone();
    complete(&mut whole, goal, goal);
    let mut drivers = Vec::new();
    for index in 0..whole.effects.len() {
        drivers.push(base.clone());
        drivers[index].kills.push(index);
    }
    for (index, fault) in itertools::iproduct!(base.actions..whole.actions, Fault::ALL) {
        let mut driver = base.clone();
        driver.faults.insert(index, fault);
        drivers.push(driver);
    }
    for mut driver in sample(drivers) {
        if complete(&mut driver, goal, recovery) != Some(REVERTED) {
            assert_eq!(complete(&mut driver, REVERT, REVERT), Some(REVERTED));
        }
    }
}

#[test]
fn revert_checks_twice_and_writes_only_while_stopped() {
    for method in METHODS {
        let mut driver = base(&Scenario::standard(method));
        assert_eq!(driver.finish(REVERT), REVERTED);
        assert_eq!(
            driver.transcript(),
            "Export, CheckMetadata, Check, confirm, stop 1 2 3, stop 3000 3001 3002, ExportFinal, \
             CheckFinalMetadata, CheckFinal, CheckStopped, ApplyMetadata, Apply, CheckStopped, start 1 2 3, \
             VerifyMetadata, SetAside"
        );
        for entry in driver.journal {
            let line = serde_json::to_string(&entry).unwrap();
            assert_eq!(serde_json::from_str::<Entry>(&line).unwrap(), entry, "{line}");
        }
    }
}

#[test]
fn start_order_of_a_check_survives_every_interruption() {
    let cases = [
        (
            Driver::standard(Method::Offline),
            Goal::Migrate,
            RestartPoint::OfflineStart,
        ),
        (offline(), REVERT, RestartPoint::RevertStart),
        (
            killed(offline(), is_broker_write),
            Goal::UndoRevert,
            RestartPoint::UndoStart,
        ),
    ];
    for (mut base, goal, point) in cases {
        base.guards.transactions.exposed_at = Some(point);
        for index in sample(0..) {
            let mut driver = base.clone();
            driver.kills.push(index);
            if driver.run(goal) != Ok(None) {
                break;
            }
            let ending = driver.run(goal);
            let transcript = driver.transcript();
            let steps = transcript.split(", ");
            let starts = steps.filter(|step| step.starts_with("start") && !step.contains("3000"));
            assert_eq!(
                starts.dedup().join(", "),
                "start 3, start 2, start 1",
                "{ending:?}: {transcript}"
            );
            assert_eq!(driver.cluster.violation, None);
        }
    }
}

#[test]
fn revert_survives_every_interruption() {
    for base in [offline(), combined(), base(&Scenario::standard(Method::Online))] {
        interrupt_everywhere(&base, REVERT, REVERT);
    }
}

#[test]
fn revert_is_undone_from_every_point() {
    for base in [offline(), combined(), base(&Scenario::standard(Method::Online))] {
        interrupt_everywhere(&base, REVERT, Goal::UndoRevert);
    }
}

#[test]
fn undo_survives_every_interruption() {
    for base in [offline(), combined()] {
        interrupt_everywhere(&killed(base, is_broker_write), Goal::UndoRevert, Goal::UndoRevert);
    }
}

#[test]
fn stopped_cluster_is_reverted_to_another_release() {
    let mut scenario = Scenario::standard(Method::Online);
    scenario.manifest.source_release = "2.8".to_owned();
    let (mut driver, release) = (base(&scenario), "3.5".parse().unwrap());
    scenario
        .manifest
        .nodes
        .iter()
        .for_each(|node| driver.cluster.kill(node.id));
    driver.is_manual = true;
    assert_eq!(driver.finish(Goal::Revert(release)), Ending::Reverted { release });
    assert_eq!(
        driver.cluster.processes[&NodeId(1)].launch.stage,
        Stage::Revert(release)
    );
}

#[test]
fn unfinished_migration_is_reverted_or_continues_after_an_undo() {
    for method in METHODS {
        let mut driver = Driver::standard(method);
        driver.cluster.broken = Some((NodeId(2), Stage::Final));
        assert!(!driver.fail(Goal::Migrate).1);
        assert_eq!(driver.clone().finish(REVERT), REVERTED);

        let mut driver = killed(driver, is_broker_write);
        assert_eq!(driver.run(Goal::Migrate), Err(Rejection::RevertInProgress));
        driver.assert_times_out(Goal::UndoRevert, "node 2 is not accepting");
        assert_eq!(driver.run(Goal::Migrate), Err(Rejection::UndoInProgress));
        assert_eq!(driver.clone().finish(REVERT), REVERTED);

        driver.cluster.broken = None;
        assert_eq!(driver.finish(Goal::UndoRevert), Ending::RevertUndone);
        driver.assert_migrates();
    }
}

#[test]
fn observed_phase_decides_if_the_outcome_of_finalize_is_unknown() {
    let mut before = Driver::paused(&Scenario::standard(Method::Online));
    assert_eq!(before.run(REVERT), Err(Rejection::BeforeRevert));
    let mut after = before.clone();
    before.kill_before = Some(|effect| *effect == Effect::Execute(Action::Cluster(Operation::Finalize)));
    assert_eq!(before.run(Goal::Migrate), Ok(None));
    after.faults.insert(before.actions, Fault::Orphan);
    assert_eq!(after.run(Goal::Migrate), Ok(None));

    assert_eq!(before.run(REVERT), Err(Rejection::BeforeRevert));
    after.advance(60_000);
    assert_eq!(after.finish(REVERT), REVERTED);
}

#[test]
fn declined_revert_leaves_the_migration_as_it_was() {
    let mut driver = offline();
    let before = driver.position();
    driver.answer = false;
    assert_eq!(driver.finish(REVERT), Ending::Paused);
    assert_eq!(driver.position(), before);
    assert_eq!(driver.run(Goal::UndoRevert), Err(Rejection::NothingToUndo));
}

#[test]
fn journal_of_a_revert_rules_out_other_goals() {
    let mut driver = killed(offline(), is_broker_write);
    let other = Goal::Revert("3.9.1".parse().unwrap());
    assert_eq!(driver.run(other), Err(Rejection::OtherRelease(RELEASE)));
    assert_eq!(driver.run(Goal::RollBack), Err(Rejection::RevertInProgress));

    let mut undoing = driver.clone();
    undoing.kill_before = Some(|effect| matches!(effect, Effect::Execute(_)));
    assert_eq!(undoing.run(Goal::UndoRevert), Ok(None));
    assert_eq!(undoing.run(REVERT), Err(Rejection::UndoInProgress));

    driver.finish(REVERT);
    assert_eq!(driver.run(Goal::UndoRevert), Err(Rejection::PastUndo));
    assert_eq!(driver.run(Goal::Migrate), Err(Rejection::Reverted(RELEASE)));
}

#[test]
fn node_that_ran_after_the_export_requires_an_undo() {
    let base = offline();
    let launch = base.cluster.processes[&NodeId(3000)].launch;
    let mut driver = killed(base, is_broker_write);
    driver.cluster.boot(launch);
    driver.advance(60_000);
    assert!(driver.fail(REVERT).0.contains("node 3000 ran again"));

    driver.cluster.kill(launch.node);
    assert!(driver.fail(REVERT).0.contains("has run since the export"));
    assert_eq!(driver.finish(Goal::UndoRevert), Ending::RevertUndone);
    assert_eq!(driver.finish(REVERT), REVERTED);
}

#[test]
fn node_that_ran_before_any_write_is_stopped_again() {
    let base = offline();
    let launch = base.cluster.processes[&NodeId(2)].launch;
    let mut driver = killed(base, |effect| {
        *effect == Effect::Execute(Action::Cluster(Operation::Revert(RevertOperation::CheckFinal)))
    });
    driver.cluster.boot(launch);
    driver.advance(60_000);
    assert_eq!(driver.finish(REVERT), REVERTED);
    assert!(driver.transcript().contains("confirm, stop 2, ExportFinal"));
}

#[test]
fn broker_in_zookeeper_mode_blocks_the_undo() {
    let mut driver = killed(offline(), is_broker_write);
    driver.cluster.boot(Setup::ORIGINAL.launch(NodeId(2)));
    driver.advance(60_000);
    assert_eq!(driver.fail(Goal::UndoRevert).0, "a broker has run");
    assert!(driver.fail(REVERT).0.contains("has not started (broker 2)"));
}

#[test]
fn undo_does_not_begin_after_a_broker_ran_without_the_plan() {
    let mut driver = killed(offline(), is_broker_write);
    driver
        .cluster
        .run_revert(RevertTask::Apply, &[1, 2, 3].map(NodeId))
        .unwrap();
    driver.cluster.boot(Setup::ORIGINAL.launch(NodeId(2)));
    driver.cluster.kill(NodeId(2));
    driver.advance(60_000);

    assert_eq!(driver.fail(Goal::UndoRevert).0, "a broker has run");
    assert_eq!(driver.position().goal, REVERT);
}

#[test]
fn broker_with_another_release_is_reported_and_started_again() {
    let mut driver = killed(offline(), is_broker_write);
    driver.cluster.revert.reported_version = Some("2.8");
    assert!(driver.fail(REVERT).0.contains("runs Kafka 2.8"));

    [1, 2, 3]
        .into_iter()
        .for_each(|id| driver.cluster.kill(NodeId(id)));
    driver.cluster.revert.reported_version = Some("3.9");
    assert_eq!(driver.finish(REVERT), REVERTED);
}
