//! Dry runs: they change nothing, run the checks of the real run, and predict its gates.

use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::{Action, Effect, Ending, Goal};
use kraft_bridge_protocol::NodeId;

use super::Scenario;
use super::driver::Driver;
use super::runs::{GOALS, METHODS, REVERT, migrated, sample};

/// Kills a run of `goal` before and after each action, and compares the dry run of each recovery with its real run.
fn compare_everywhere(base: &Driver, goal: Goal, recoveries: &[Goal]) {
    let mut whole = base.clone();
    whole.finish(goal);
    let is_action = |index: &usize| matches!(whole.effects[*index], Effect::Execute(_));
    let actions = (base.effects.len()..whole.effects.len()).filter(is_action);
    // The effect after an action records its success.
    let kills = actions.flat_map(|index| [index, index + 2]);
    for (index, &recovery) in sample(itertools::iproduct!(kills, recoveries)) {
        let mut real = base.clone();
        real.kills.push(index);
        assert_eq!(real.run(goal), Ok(None));
        real.advance(60_000);
        real.effects.clear();
        let (mut dry, journal) = (real.dry(), real.journal.clone());
        let case = format!("{goal:?} killed at {index}, then {recovery:?}");

        let (predicted, actual) = (dry.run(recovery), real.run(recovery));

        match (&predicted, &actual) {
            (Ok(Some(Ending::Failed { .. })), Ok(Some(Ending::Failed { .. }))) | (Err(_), Err(_)) => {}
            (Ok(Some(Ending::Checked)), Ok(Some(ending))) if !matches!(ending, Ending::Failed { .. }) => {}
            _ => panic!("{case}: {predicted:?}, but {actual:?}"),
        }
        assert_eq!(dry.journal, journal, "{case}");
        assert!(dry.executed().all(Action::is_check), "{case}");
        for check in real.executed().take_while(|action| action.is_check()) {
            assert!(dry.executed().any(|action| action == check), "{case}: {check:?}");
        }
    }
}

#[test]
fn dry_run_agrees_with_the_real_run_from_every_point() {
    for scenario in METHODS.map(Scenario::standard) {
        compare_everywhere(&Driver::new(&scenario, 1), Goal::Migrate, &GOALS);
        compare_everywhere(&Driver::paused(&scenario), Goal::RollBack, &[Goal::RollBack]);
        compare_everywhere(&migrated(&scenario), REVERT, &[REVERT]);
    }
}

#[test]
fn dead_node_fails_the_dry_run_and_is_started_before_the_confirmation() {
    for (method, node) in [
        (Method::Online, 2),
        (Method::Online, 3001),
        (Method::Offline, 3001),
    ] {
        let mut driver = Driver::paused(&Scenario::standard(method));
        driver.cluster.kill(NodeId(node));
        assert!(driver.dry().fail(Goal::Migrate).1);
        driver.assert_migrates();
        let transcript = driver.transcript();
        assert!(
            transcript
                .split_once("confirm")
                .unwrap()
                .0
                .contains(&format!("start {node}")),
            "{transcript}"
        );
    }
}

#[test]
fn dry_run_evaluates_the_gates_of_later_stops() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Online));
    driver.cluster.leave_isr(NodeId(1));
    for goal in GOALS {
        let (problem, _) = driver.dry().fail(goal);
        assert!(problem.contains("stopping broker 2 would take"), "{problem}");
    }
}

#[test]
fn dry_run_of_a_rollback_names_the_brokers_that_it_starts() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Online)).dry();
    driver.cluster.kill(NodeId(2));
    assert_eq!(driver.finish(Goal::RollBack), Ending::Checked);
    assert!(format!("{:?}", driver.effects).contains("the run starts broker 2 first"));
}
