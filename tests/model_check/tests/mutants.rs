//! Raft mutants that the model checker must detect, despite its state space reductions.

#![cfg(feature = "mutants")]

use kraft_bridge_model_check::bounds::Bounds;
use kraft_bridge_model_check::exploration::Exploration;
use kraft_bridge_model_check::history::Invariant;
use kraft_bridge_raft::mutants::{Mutant, activate};

/// Returns true if the mutant violates the given invariant.
fn is_found(mutant: Mutant, invariant: Invariant, bounds: &Bounds) -> bool {
    activate(Some(mutant));
    let exploration = Exploration::until_violated(invariant, bounds.clone(), 4_000_000);
    activate(None);
    exploration.violations.contains_key(&invariant)
}

#[test]
fn each_mutant_violates_its_invariant() {
    let two_with_crash = Bounds {
        voters: 2,
        elections: 2,
        crashes: 1,
        slow_flushes: true,
        ..Bounds::default()
    };
    let three = Bounds {
        elections: 2,
        ..Bounds::default()
    };
    for (mutant, invariant, bounds) in [
        (Mutant::VotesTwice, Invariant::MonotonicVotes, &three),
        (Mutant::VotesForShorterLogs, Invariant::LeaderCompleteness, &three),
        (Mutant::CommitsByMinority, Invariant::CommittedIsDurable, &three),
        (Mutant::HidesDivergence, Invariant::CommittedIsDurable, &three),
        (Mutant::AcceptsStaleResponses, Invariant::ElectionSafety, &three),
        (
            Mutant::CountsUnflushedRecords,
            Invariant::CommittedIsDurable,
            &two_with_crash,
        ),
        (
            Mutant::FetchesBeforeFlush,
            Invariant::CommittedIsDurable,
            &two_with_crash,
        ),
        (
            Mutant::ResumesLeadership,
            Invariant::ElectionSafety,
            &two_with_crash,
        ),
    ] {
        assert!(is_found(mutant, invariant, bounds), "{mutant}");
    }
}
