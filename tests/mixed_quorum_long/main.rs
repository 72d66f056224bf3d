//! The `mixed_quorum` tests for both releases, both kinds of quorum, and one or two kraft-bridge nodes. Also
//! covers followers behind the log start offset, auto-join, the upgrade to dynamic voters, mutual TLS, and
//! failover under load. Slow, so run separately:
//!
//! ```text
//! cargo test --test mixed_quorum_long
//! ```

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
#![expect(clippy::print_stdout, reason = "progress is shown with --nocapture")]

mod auto_join;
#[path = "../mixed_quorum/broker.rs"]
mod broker;
mod certificates;
#[path = "../mixed_quorum/exchange.rs"]
mod exchange;
mod failover;
#[path = "../mixed_quorum/fault_scan.rs"]
mod fault_scan;
#[path = "../mixed_quorum/faults.rs"]
mod faults;
mod lagging_follower;
#[path = "../mixed_quorum/leaders.rs"]
mod leaders;
#[path = "../mixed_quorum/logs.rs"]
mod logs;
#[path = "../mixed_quorum/member.rs"]
mod member;
#[path = "../mixed_quorum/membership.rs"]
mod membership;
#[path = "../mixed_quorum/quorum.rs"]
mod quorum;
#[path = "../mixed_quorum/security.rs"]
mod security;
#[path = "../mixed_quorum/snapshots.rs"]
mod snapshots;
#[path = "../mixed_quorum/stable_leader.rs"]
mod stable_leader;
#[path = "../mixed_quorum/teardown.rs"]
mod teardown;
#[path = "../mixed_quorum/watch.rs"]
mod watch;

use member::Implementation;
use quorum::{Case, Release, V3_9, V4_3, Voters};

/// Path of the binary.
const PROGRAM: &str = env!("CARGO_BIN_EXE_kraft-bridge");

/// Runs a scenario for both releases and both kinds of quorum.
fn for_each_quorum(name: &str, scenario: impl Fn(Release, Voters)) {
    for release in [V3_9, V4_3] {
        for voters in [Voters::Static, Voters::Dynamic] {
            scenario(release, voters);
            println!("{name}: {} {voters:?}", release.version);
        }
    }
}

#[test]
fn every_node_survives_every_fault() {
    for bridge_nodes in [1, 2] {
        for_each_quorum(
            &format!("faults, {bridge_nodes} kraft-bridge nodes"),
            |release, voters| {
                faults::every_node_survives_every_fault(Case::new(release, voters, bridge_nodes));
            },
        );
    }
}

#[test]
fn every_node_survives_faults_with_two_kafka_releases() {
    for voters in [Voters::Static, Voters::Dynamic] {
        let mut case = Case::new(V3_9, voters, 1);
        case.kinds[2] = Implementation::Kafka(V4_3.version);
        faults::every_node_survives_every_fault(case);
        println!("faults, one node each of kraft-bridge, 3.9.2 and 4.3.1: {voters:?}");
    }
}

#[test]
fn every_voter_can_lead() {
    for bridge_nodes in [1, 2] {
        for_each_quorum(
            &format!("leadership, {bridge_nodes} kraft-bridge nodes"),
            |release, voters| {
                leaders::every_voter_can_lead(release, voters, bridge_nodes);
            },
        );
    }
}

#[test]
fn kafka_follows_bridge_leader() {
    for_each_quorum("kraft-bridge leader", stable_leader::kafka_follows_bridge_leader);
}

#[test]
fn log_directories_are_interchangeable() {
    for_each_quorum("directories", exchange::swap_directories);
}

#[test]
fn wiped_node_fetches_snapshot() {
    for_each_quorum("checkpoints", snapshots::wiped_node_fetches_snapshot);
}

#[test]
fn lagging_follower_fetches_snapshot() {
    for_each_quorum(
        "lagging follower",
        lagging_follower::lagging_follower_fetches_snapshot,
    );
}

#[test]
fn voters_are_added_and_removed() {
    for release in [V3_9, V4_3] {
        membership::add_and_remove_voters(release);
    }
    auto_join::voters_auto_join();
    for leader in [1, 2] {
        auto_join::static_voters_become_dynamic(leader);
    }
}

#[test]
fn controllers_authenticate_to_each_other() {
    for_each_quorum("certificates", certificates::mutual_tls_works);
    for_each_quorum("passwords", security::switch_to_scram);
}

#[test]
fn failover_under_load_loses_nothing() {
    for bridge_nodes in [1, 2] {
        for release in [V3_9, V4_3] {
            failover::failover_under_load(release, Voters::Dynamic, bridge_nodes);
        }
    }
}
