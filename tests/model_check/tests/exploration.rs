//! Exhaustively checks small quorums, and verifies that injected bugs are detected.

#![expect(clippy::print_stdout, reason = "prints the number of states for information")]

use kraft_bridge_model_check::bounds::{Bounds, InjectedBug};
use kraft_bridge_model_check::exploration::Exploration;
use kraft_bridge_model_check::history::Invariant;

/// Runs a search and asserts that it is complete, finds no violation and visits at least `states_min` states.
fn explore(bounds: Bounds, states_min: usize) -> Exploration {
    let description = format!("{bounds:?}");
    let exploration = Exploration::run(bounds, None);
    println!("{description}\n{exploration}");
    assert!(
        exploration.violations.is_empty() && exploration.is_complete,
        "{exploration}"
    );
    assert!(exploration.states >= states_min, "{exploration}");
    exploration
}

/// Asserts that the injected bug violates the given invariant.
fn assert_found(invariant: Invariant, bounds: Bounds) {
    let exploration = Exploration::until_violated(invariant, bounds, 2_000_000);
    assert!(exploration.violations.contains_key(&invariant), "{exploration}");
    println!(
        "{} states until violation: {:?}",
        exploration.states,
        exploration.violations.keys()
    );
}

#[test]
fn two_voters_are_safe_with_a_crash() {
    let bounds = Bounds {
        voters: 2,
        elections: 2,
        crashes: 1,
        slow_flushes: true,
        ..Bounds::default()
    };
    let exploration = explore(bounds, 22_000);
    assert_eq!(exploration.missing, [""; 0]);
}

#[test]
fn two_voters_are_safe_with_loss_and_no_pre_vote() {
    let bounds = Bounds {
        voters: 2,
        elections: 2,
        losses: 1,
        older: 1,
        ..Bounds::default()
    };
    let exploration = explore(bounds, 6_400);
    assert_eq!(exploration.missing, [""; 0]);
}

#[test]
fn two_voters_are_safe_with_duplicates_and_resignation() {
    let bounds = Bounds {
        voters: 2,
        elections: 2,
        duplicates: 1,
        resignations: 1,
        ..Bounds::default()
    };
    let exploration = explore(bounds, 6_100);
    assert_eq!(exploration.missing, [""; 0]);
}

#[test]
fn three_voters_elect_and_commit_in_any_message_order() {
    let bounds = Bounds {
        epochs: 1,
        elections: 1,
        ..Bounds::default()
    };
    let exploration = explore(bounds, 10_000);
    assert_eq!(exploration.missing, ["another leader is elected after that"]);
}

#[test]
#[ignore = "slow: ./test simulation"]
fn three_voters_elect_despite_loss_duplicate_and_crash() {
    let bounds = Bounds {
        epochs: 1,
        elections: 1,
        records: 0,
        crashes: 1,
        losses: 1,
        duplicates: 1,
        ..Bounds::default()
    };
    let exploration = explore(bounds, 430_000);
    assert!(!exploration.missing.contains(&"a node is elected"));
}

#[test]
fn unpersisted_vote_violates_election_safety() {
    let bounds = Bounds {
        epochs: 1,
        elections: 2,
        records: 0,
        crashes: 1,
        injected_bug: Some(InjectedBug::ForgetsVotes),
        ..Bounds::default()
    };
    assert_found(Invariant::ElectionSafety, bounds);
}

#[test]
fn counting_unflushed_records_loses_committed_data() {
    let bounds = Bounds {
        voters: 2,
        elections: 2,
        crashes: 2,
        injected_bug: Some(InjectedBug::CountsUnflushed),
        ..Bounds::default()
    };
    assert_found(Invariant::LeaderCompleteness, bounds);
}
