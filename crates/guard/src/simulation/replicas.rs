//! The recording and the comparison of the brokers' replicas.

use itertools::{Itertools, iproduct};
use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::{Action, Check, Effect, Goal};
use kraft_bridge_protocol::NodeId;

use super::Scenario;
use super::driver::Driver;
use super::runs::{METHODS, REVERT, migrated};

/// Returns the recordings, stops and comparisons of broker 1.
fn events(driver: &Driver) -> String {
    let event = |effect: &Effect| {
        let (name, brokers) = match effect {
            Effect::Check(Check::RecordReplicas(brokers)) => ("record", brokers),
            Effect::Execute(Action::Stop(brokers)) => ("stop", brokers),
            Effect::Check(Check::Replicas(brokers)) => ("compare", brokers),
            _ => return None,
        };
        brokers.contains(&NodeId(1)).then_some(name)
    };
    driver.effects.iter().filter_map(event).dedup().join(" ")
}

#[test]
fn every_stop_is_between_a_record_and_a_comparison() {
    for method in METHODS {
        let mut reverted = migrated(&Scenario::standard(method));
        reverted.assert_reaches(REVERT);
        let mut rolled_back = Driver::standard(method);
        rolled_back.answer = false;
        rolled_back.complete(Goal::RollBack).unwrap();

        assert!(rolled_back.transcript().ends_with("CheckData"));
        for events in [&reverted, &rolled_back].map(events) {
            assert_eq!(events.replace("record stop compare", "").trim(), "", "{events}");
        }
    }
}

#[test]
fn failed_comparison_is_repeated_with_the_same_record() {
    let mut driver = Driver::standard(Method::Online);
    driver.failing_check = Some(Check::Replicas(vec![NodeId(1)]));
    driver.fail(Goal::Migrate);
    assert_eq!(driver.position().unchecked, [NodeId(1)]);
    driver.effects.clear();

    driver.fail(Goal::Migrate);
    assert_eq!(driver.transcript(), "");

    driver.failing_check = None;
    driver.assert_reaches(Goal::RollBack);
    assert_eq!(events(&driver), "compare stop compare");
}

#[test]
fn spreading_loss_stops_the_broker_in_every_goal() {
    for (method, goal) in iproduct!(METHODS, [Goal::Migrate, Goal::RollBack, REVERT]) {
        let mut driver = Driver::standard(method);
        if goal != Goal::Migrate {
            driver.answer = goal == REVERT;
            driver.run(Goal::Migrate).unwrap();
        }
        driver.damaged = Some(NodeId(2));
        for _ in 0..2 {
            let ending = format!("{:?}", driver.finish(goal));
            assert!(
                ending.contains("the stop of broker 2;"),
                "{method:?} {goal:?}: {ending}"
            );
            assert!(!driver.cluster.is_listening(NodeId(2)));
            assert!(!driver.position().unchecked.contains(&NodeId(2)));
        }
        driver.damaged = None;
        driver.assert_reaches(goal);
    }
}

#[test]
fn spreading_loss_is_found_before_the_broker_has_caught_up() {
    let mut driver = Driver::standard(Method::Online);
    driver.damaged = Some(NodeId(2));
    driver.fail(Goal::Migrate);
    let last = driver.effects.iter().rfind(|it| matches!(it, Effect::Check(_)));
    assert!(matches!(last, Some(Effect::Check(Check::LogStarts(_)))));
}
