//! The `mixed_quorum` tests for the quorums that the Kafka tier omits, with one or two kraft-bridge nodes. Also
//! covers followers behind the log start offset, auto-join, the upgrade to dynamic voters, mutual TLS, and
//! failover under load. Slow, so run separately:
//!
//! ```text
//! ./test soak mixed_quorum
//! ```

mod auto_join;
mod certificates;
mod cidr_acls;
mod failover;
mod lagging_follower;
mod retired;

use kraft_bridge_harness::Voters;

use super::{EXCHANGE, FAULTS, LEADERS, SCRAM, SNAPSHOTS, STABLE_LEADER};
use crate::mixed_quorum::member::Implementation;
use crate::mixed_quorum::quorum::{Case, NEWEST, Release, V3_9};
use crate::mixed_quorum::{exchange, faults, leaders, membership, security, snapshots, stable_leader};

/// Both releases with both kinds of voters.
const QUORUMS: [(Release, Voters); 4] = [
    (V3_9, Voters::Static),
    (V3_9, Voters::Dynamic),
    (NEWEST, Voters::Static),
    (NEWEST, Voters::Dynamic),
];

/// Runs a scenario on each of [`QUORUMS`].
fn for_each_quorum(name: &str, scenario: impl Fn(Release, Voters)) {
    run_on(name, QUORUMS, scenario);
}

/// Runs a scenario on each of [`QUORUMS`] except the one that the Kafka tier has `covered`.
fn for_other_quorums(name: &str, covered: (Release, Voters), scenario: impl Fn(Release, Voters)) {
    run_on(name, QUORUMS.into_iter().filter(|it| *it != covered), scenario);
}

fn run_on(
    name: &str,
    quorums: impl IntoIterator<Item = (Release, Voters)>,
    scenario: impl Fn(Release, Voters),
) {
    for (release, voters) in quorums {
        scenario(release, voters);
        println!("{name}: {} {voters:?}", release.version);
    }
}

#[test]
#[ignore = "soak test"]
fn every_node_survives_every_fault() {
    for_other_quorums("faults, 1 kraft-bridge node", FAULTS, |release, voters| {
        faults::every_node_survives_every_fault(Case::new(release, voters, 1));
    });
    for_each_quorum("faults, 2 kraft-bridge nodes", |release, voters| {
        faults::every_node_survives_every_fault(Case::new(release, voters, 2));
    });
}

#[test]
#[ignore = "soak test"]
fn every_node_survives_faults_with_two_kafka_releases() {
    for voters in [Voters::Static, Voters::Dynamic] {
        let mut case = Case::new(V3_9, voters, 1);
        case.kinds[2] = Implementation::Kafka(NEWEST.version);
        faults::every_node_survives_every_fault(case);
        println!("faults, one node each of kraft-bridge, Kafka 3.9 and the newest Kafka: {voters:?}");
    }
}

#[test]
#[ignore = "soak test"]
fn every_voter_can_lead() {
    for_other_quorums("leadership, 1 kraft-bridge node", LEADERS, |release, voters| {
        leaders::every_voter_can_lead(release, voters, 1);
    });
    for_each_quorum("leadership, 2 kraft-bridge nodes", |release, voters| {
        leaders::every_voter_can_lead(release, voters, 2);
    });
}

#[test]
#[ignore = "soak test"]
fn kafka_follows_bridge_leader() {
    for_other_quorums(
        "kraft-bridge leader",
        STABLE_LEADER,
        stable_leader::kafka_follows_bridge_leader,
    );
}

#[test]
#[ignore = "soak test"]
fn log_directories_are_interchangeable() {
    for_other_quorums("directories", EXCHANGE, exchange::swap_directories);
}

#[test]
#[ignore = "soak test"]
fn wiped_node_fetches_snapshot() {
    for_other_quorums("checkpoints", SNAPSHOTS, snapshots::wiped_node_fetches_snapshot);
}

#[test]
#[ignore = "soak test"]
fn lagging_follower_fetches_snapshot() {
    for_each_quorum(
        "lagging follower",
        lagging_follower::lagging_follower_fetches_snapshot,
    );
}

#[test]
#[ignore = "soak test"]
fn voters_are_added_and_removed() {
    // The Kafka tier covers Kafka 3.9.
    membership::add_and_remove_voters(NEWEST);
    auto_join::voters_auto_join();
    for leader in [1, 2] {
        auto_join::static_voters_become_dynamic(leader);
    }
}

#[test]
#[ignore = "soak test"]
fn retired_controllers_do_not_block_upgrades() {
    retired::status_commands_unregister_retired_controllers();
}

#[test]
#[ignore = "soak test"]
fn controllers_authenticate_to_each_other() {
    for_each_quorum("certificates", certificates::mutual_tls_works);
    for_other_quorums("passwords", SCRAM, security::switch_to_scram);
}

#[test]
#[ignore = "soak test"]
fn failover_under_load_loses_nothing() {
    for bridge_nodes in [1, 2] {
        for release in [V3_9, NEWEST] {
            failover::failover_under_load(release, Voters::Dynamic, bridge_nodes);
        }
    }
}
