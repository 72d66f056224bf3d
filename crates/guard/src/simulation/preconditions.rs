//! Changes during a pause that no observation shows.

use kraft_bridge_diagnostics::Code;
use kraft_bridge_plan::Method;
use kraft_bridge_plan::restart::RestartPoint;
use kraft_bridge_plan::sequencer::{Action, Check, Effect, Ending, Goal, Remedy};
use kraft_bridge_protocol::NodeId;

use super::Scenario;
use super::driver::Driver;
use super::runs::{REVERT, migrated};

fn assert_fails(driver: &mut Driver, goal: Goal, check: &Check) {
    driver.failing_check = Some(check.clone());
    assert_eq!(driver.fail(goal).0, format!("{check:?}"));
}

fn all_prepared() -> Check {
    Check::Prepared([1, 2, 3].map(NodeId).into())
}

#[test]
fn change_during_a_pause_leaves_the_rollback_possible() {
    for (method, check) in [
        (Method::Offline, Check::Capture),
        (Method::Offline, Check::Edits),
        (Method::Online, Check::Edits),
    ] {
        let scenario = Scenario::standard(method);
        let (at_question, mut between_runs) = (Driver::new(&scenario, 1), Driver::paused(&scenario));
        between_runs.options.is_confirmed = true;
        assert_fails(&mut between_runs.dry(), Goal::Migrate, &check);
        for mut driver in [at_question, between_runs] {
            assert_fails(&mut driver, Goal::Migrate, &check);
            assert_eq!(driver.finish(Goal::RollBack), Ending::RolledBack);
        }
    }
}

#[test]
fn run_without_a_pause_adds_no_check_to_the_outage() {
    for check in [Check::Edits, Check::Capture, all_prepared()] {
        let mut driver = Driver::standard(Method::Offline);
        (driver.options.is_confirmed, driver.failing_check) = (true, Some(check));
        driver.assert_migrates();
    }
}

#[test]
fn resumed_start_checks_the_directories_again() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Offline));
    driver.kill_before = Some(|effect| matches!(effect, Effect::Execute(Action::Start(_))));
    assert_eq!(driver.run(Goal::Migrate), Ok(None));

    assert_fails(&mut driver, Goal::Migrate, &all_prepared());
    assert_fails(&mut driver.dry(), Goal::Migrate, &all_prepared());

    assert!(!driver.transcript().contains("start"));
}

#[test]
fn edited_file_stops_a_revert_while_it_can_be_undone() {
    let mut driver = migrated(&Scenario::standard(Method::Offline));
    assert_fails(&mut driver, REVERT, &Check::RevertConfigs);
    assert_eq!(driver.finish(Goal::UndoRevert), Ending::RevertUndone);
}

#[test]
fn exposed_transaction_blocks_before_the_first_change() {
    let mut driver = Driver::standard(Method::Online);
    driver.guards.transactions.exposed_at = Some(RestartPoint::Rolling);
    driver.assert_blocks(Goal::Migrate, Code::TransactionInProgress);
    assert!(!driver.transcript().contains("start"));
}

#[test]
fn stuck_reassignment_has_a_remedy_before_the_first_change() {
    let mut driver = Driver::standard(Method::Online);
    driver.cluster.manifest.removed_brokers.push(NodeId(9));
    let partition = &mut driver.cluster.partitions[0];
    (partition.is_reassigning, partition.min_isr) = (true, partition.replicas.len());
    partition.replicas.push(NodeId(9));

    let ending = driver.finish(Goal::Migrate);

    assert!(
        matches!(&ending, Ending::Failed { remedies, .. } if remedies.contains(&Remedy::Reassign)),
        "{ending:?}"
    );
    assert!(!driver.transcript().contains("start"));
}
