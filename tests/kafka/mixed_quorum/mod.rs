//! Mixed quorums of kraft-bridge and Apache Kafka, 3.9 and the newest, on loopback. Each accepts the other's
//! RPCs and on-disk files.
//!
//! Every test ends by comparing the voters' logs byte by byte and scanning the process output for faults.
//! `./test soak mixed_quorum` covers both releases with both kinds of voters.

mod broker;
mod exchange;
mod fault_scan;
mod faults;
mod leaders;
mod logs;
mod member;
mod membership;
mod quorum;
mod security;
mod snapshots;
mod soak;
mod stable_leader;
mod teardown;
mod watch;

use kraft_bridge_harness::Voters;
use quorum::{Case, NEWEST, V3_9};

#[test]
fn static_quorum_with_kafka_3_9_survives_faults() {
    faults::every_node_survives_every_fault(Case::new(V3_9, Voters::Static, 1));
}

#[test]
fn kafka_3_9_dynamic_voters_follow_bridge_leader() {
    stable_leader::kafka_follows_bridge_leader(V3_9, Voters::Dynamic);
}

#[test]
fn every_voter_can_lead_with_newest_kafka() {
    leaders::every_voter_can_lead(NEWEST, Voters::Dynamic, 1);
}

#[test]
fn log_directories_are_interchangeable_with_newest_kafka() {
    exchange::swap_directories(NEWEST, Voters::Dynamic);
}

#[test]
fn snapshots_are_exchanged_with_kafka_3_9() {
    snapshots::wiped_node_fetches_snapshot(V3_9, Voters::Static);
}

#[test]
fn voters_are_added_and_removed_with_kafka_3_9() {
    membership::add_and_remove_voters(V3_9);
}

#[test]
fn scram_from_the_log_works_with_kafka_3_9() {
    security::switch_to_scram(V3_9, Voters::Dynamic);
}
