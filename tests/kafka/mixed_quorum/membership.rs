//! Adds and removes voters (KIP-853) with Kafka's tool: kraft-bridge under a Kafka leader, and the reverse.

use kraft_bridge_harness::Voters;

use super::faults::{VOTERS, add_controller, directory_id, remove_controller};
use super::leaders::make_leader;
use super::member::Implementation;
use super::quorum::{Case, Quorum, Release};
use super::teardown::stop_and_verify;

const BRIDGE: i32 = 1;
const NEW_VOTER: i32 = 4;

/// Runs `add-controller` and `remove-controller` with kraft-bridge as the target and as the leader.
pub(crate) fn add_and_remove_voters(release: Release) {
    let case = Case::new(release, Voters::Dynamic, 1).keep_leadership();
    // With the default of two seconds, a busy machine causes elections that no voter change has caused.
    let mut quorum = Quorum::start(case.with("controller.quorum.fetch.timeout.ms", 8_000));
    make_leader(&mut quorum, 2);
    add_and_remove(
        &mut quorum,
        Implementation::Bridge {
            keeps_leadership: true,
        },
    );

    make_leader(&mut quorum, BRIDGE);
    add_and_remove(&mut quorum, Implementation::Kafka(release.version));
    remove_and_readd_leader(&mut quorum);

    stop_and_verify(&mut quorum, None);
}

/// Adds and removes a fourth voter, and asserts that the leader does not change.
fn add_and_remove(quorum: &mut Quorum, kind: Implementation) {
    let leader = quorum.leader();
    quorum.add_observer(NEW_VOTER, kind);
    quorum.start_member(NEW_VOTER);
    add_controller(quorum, NEW_VOTER);
    quorum.wait_until_caught_up(&[1, 2, 3, NEW_VOTER]);
    remove_controller(quorum, NEW_VOTER, &directory_id(quorum, NEW_VOTER));
    quorum.wait_until_caught_up(&VOTERS);
    assert_eq!(quorum.leader(), leader);
    quorum.remove_member(NEW_VOTER);
}

/// A removed leader leads until the removal is committed. The next leader then adds it again.
fn remove_and_readd_leader(quorum: &mut Quorum) {
    remove_controller(quorum, BRIDGE, &directory_id(quorum, BRIDGE));
    quorum.wait_for("another leader", |status| status.leader != BRIDGE);
    quorum.wait_until_caught_up(&[2, 3]);
    add_controller(quorum, BRIDGE);
}
