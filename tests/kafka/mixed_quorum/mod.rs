//! Mixed quorums of kraft-bridge and Apache Kafka, 3.9 and the newest, on loopback. Each accepts the other's
//! RPCs and on-disk files.
//!
//! Every test ends by comparing the voters' logs byte by byte and scanning the process output for faults.
//! `./test soak mixed_quorum` covers the other combinations of release and kind of voters.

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
use quorum::{Case, NEWEST, Release, V3_9};

// The quorum on which each scenario runs here. The soak tests run it on the other three.
const FAULTS: (Release, Voters) = (V3_9, Voters::Static);
const STABLE_LEADER: (Release, Voters) = (V3_9, Voters::Dynamic);
const LEADERS: (Release, Voters) = (NEWEST, Voters::Dynamic);
const EXCHANGE: (Release, Voters) = (NEWEST, Voters::Dynamic);
const SNAPSHOTS: (Release, Voters) = (V3_9, Voters::Static);
const SCRAM: (Release, Voters) = (V3_9, Voters::Dynamic);

#[test]
fn static_quorum_with_kafka_3_9_survives_faults() {
    let (release, voters) = FAULTS;
    faults::every_node_survives_every_fault(Case::new(release, voters, 1));
}

#[test]
fn kafka_3_9_dynamic_voters_follow_bridge_leader() {
    let (release, voters) = STABLE_LEADER;
    stable_leader::kafka_follows_bridge_leader(release, voters);
}

#[test]
fn every_voter_can_lead_with_newest_kafka() {
    let (release, voters) = LEADERS;
    leaders::every_voter_can_lead(release, voters, 1);
}

#[test]
fn log_directories_are_interchangeable_with_newest_kafka() {
    let (release, voters) = EXCHANGE;
    exchange::swap_directories(release, voters);
}

#[test]
fn snapshots_are_exchanged_with_kafka_3_9() {
    let (release, voters) = SNAPSHOTS;
    snapshots::wiped_node_fetches_snapshot(release, voters);
}

#[test]
fn voters_are_added_and_removed_with_kafka_3_9() {
    membership::add_and_remove_voters(V3_9);
}

#[test]
fn scram_from_the_log_works_with_kafka_3_9() {
    let (release, voters) = SCRAM;
    security::switch_to_scram(release, voters);
}
