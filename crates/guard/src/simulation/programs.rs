//! The checks before the point of no return: programs that cannot start, and a confirmation that takes long.

use kraft_bridge_plan::sequencer::{Action, Check, Effect, Ending, Goal};
use kraft_bridge_plan::{Method, Program};

use super::Scenario;
use super::driver::Driver;
use super::runs::{METHODS, REVERT, migrated};

fn assert_stops_unchanged(mut driver: Driver, goal: Goal, missing: Program) {
    driver.missing_program = Some(missing);
    driver.effects.clear();
    assert_eq!(driver.dry().fail(goal).0, "a program is missing");
    assert_eq!(driver.fail(goal).0, "a program is missing");
    assert!(driver.executed().all(Action::is_check) && !driver.transcript().contains("confirm"));
}

#[test]
fn missing_program_stops_each_goal_before_its_first_change() {
    for scenario in METHODS.map(Scenario::standard) {
        assert_stops_unchanged(Driver::new(&scenario, 1), Goal::Migrate, Program::KafkaOld);
        assert_stops_unchanged(Driver::paused(&scenario), Goal::Migrate, Program::KafkaNew);
        assert_stops_unchanged(Driver::paused(&scenario), Goal::RollBack, Program::KafkaOld);
        assert_stops_unchanged(migrated(&scenario), REVERT, Program::KafkaOld);
    }
}

#[test]
fn migration_continues_after_a_rollback_failed_its_checks() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Offline));
    driver.missing_program = Some(Program::KafkaOld);
    driver.fail(Goal::RollBack);
    driver.assert_migrates();
}

#[test]
fn broken_new_release_does_not_block_a_revert() {
    let mut driver = migrated(&Scenario::standard(Method::Offline));
    driver.missing_program = Some(Program::KafkaNew);
    assert!(matches!(driver.finish(REVERT), Ending::Reverted { .. }));
    let is_check = |effect: &&Effect| matches!(effect, Effect::Check(Check::Programs(_)));
    assert_eq!(
        driver.effects.iter().filter(is_check).count(),
        4,
        "twice for each goal"
    );
}

#[test]
fn late_confirmation_repeats_the_checks_and_the_question() {
    let scenario = Scenario::standard(Method::Online);
    for (mut driver, goal) in [
        (Driver::paused(&scenario), Goal::Migrate),
        (migrated(&scenario), REVERT),
    ] {
        driver.effects.clear();
        driver.answer_delay_ms = 3_600_000;
        driver.finish(goal);
        let transcript = driver.transcript();
        let parts: Vec<&str> = transcript.split("confirm, ").collect();
        assert!(parts.len() >= 3 && parts[0] == parts[1], "{transcript}");
        assert!(!matches!(driver.finish(goal), Ending::Failed { .. }));
    }
}

#[test]
fn transactions_are_checked_again_after_a_pause() {
    let scenario = Scenario::standard(Method::Online);
    let mut interrupted = Driver::paused(&scenario);
    interrupted.kill_before = Some(|effect| matches!(effect, Effect::Execute(Action::Start(_))));
    assert_eq!(interrupted.run(Goal::Migrate), Ok(None));
    for (mut driver, goal, delay_ms, expected) in [
        (Driver::paused(&scenario), Goal::Migrate, 0, 0),
        (Driver::paused(&scenario), Goal::Migrate, 5_000, 1),
        (interrupted, Goal::Migrate, 0, 1),
        (migrated(&scenario), REVERT, 5_000, 1),
    ] {
        driver.effects.clear();
        driver.answer_delay_ms = delay_ms;
        driver.finish(goal);
        let is_check = |effect: &&Effect| matches!(effect, Effect::Check(Check::Transactions(_)));
        assert_eq!(
            driver.effects.iter().filter(is_check).count(),
            expected,
            "{goal:?} {delay_ms}"
        );
    }
}
