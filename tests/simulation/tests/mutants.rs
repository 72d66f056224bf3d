//! A sample of the mutants that the simulation must detect. `kraft-bridge-simulation mutants` tests all of
//! them.

#![cfg(feature = "mutants")]

use kraft_bridge_controller::mutants::Mutant as Controller;
use kraft_bridge_migration::mutants::Mutant as Migration;
use kraft_bridge_raft::mutants::Mutant as Raft;
use kraft_bridge_simulation::mutants::{Mutant, test_mutants};

#[test]
fn mutants_are_detected_within_100_seeds() {
    let mutants = [
        Mutant::Raft(Raft::VotesTwice),
        Mutant::Raft(Raft::CommitsOldEpochs),
        Mutant::Raft(Raft::CommitsByMinority),
        Mutant::Raft(Raft::SkipsQuorumStateWrite),
        Mutant::Raft(Raft::ResumesLeadership),
        Mutant::Raft(Raft::HidesDivergence),
        Mutant::Controller(Controller::KeepsFencedLeaders),
        Mutant::Controller(Controller::IgnoresHeartbeats),
        Mutant::Controller(Controller::SkipsTopicDeletion),
        Mutant::Controller(Controller::RespondsBeforeCommit),
        Mutant::Controller(Controller::IgnoresFailedCommits),
        Mutant::Migration(Migration::WritesAnyVersion),
        Mutant::Migration(Migration::SkipsReconciliation),
        Mutant::Migration(Migration::TrustsOtherQuorum),
    ];
    for result in test_mutants(&mutants, 100, 2) {
        assert!(result.found.is_some(), "{result}");
    }
}
