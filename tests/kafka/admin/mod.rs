//! Reads live quorums of Kafka 3.9 and the newest Kafka. Covers fetched records against the log directory,
//! every authentication method, error messages, and leader failures.

mod authentication;
mod controllers;
mod dump;
mod leaders;
mod node;
mod records;
mod status;

use controllers::Controllers;
use kraft_bridge_harness::Voters;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST, NEWEST_RELEASE};
use leaders::Follower;
use node::Node;

/// Runs all checks against one node with every kind of listener, while it runs and after it stops.
fn check_single_node(version: &str, release: &str) {
    let mut node = Node::start(version, release);
    let before = records::assert_log_is_read_from_start(&node);
    authentication::assert_every_mechanism_works(&node);
    authentication::assert_errors_suggest_a_fix(&node);
    authentication::assert_status_authenticates(&node);
    authentication::assert_wrong_cluster_id_is_rejected(&node);
    records::assert_only_no_ops_since(&node, &before);
    node.create_topic("many", 400);
    let fetched = records::assert_snapshot_is_read_first(&node);
    records::assert_reader_is_not_an_observer(&node);
    node.stop();
    records::assert_directory_matches(&node, &fetched);
}

#[test]
fn fetched_log_matches_directory_on_kafka_3_9() {
    check_single_node(KAFKA_3_9, "3.9");
}

#[test]
fn fetched_log_matches_directory_on_newest_kafka() {
    check_single_node(KAFKA_NEWEST, NEWEST_RELEASE);
}

/// Describes and reads a quorum of three while its leaders are killed one after the other.
fn check_leader_failures(version: &str, release: &str, voters: Voters) {
    let mut controllers = Controllers::start(version, release, voters);
    status::assert_matches_kafka_tool(&controllers, version, release, voters);
    let follower = Follower::start(&controllers);
    let first = follower.leader(None);
    controllers.kill(first);
    let described = status::status(&controllers.uri(), None).unwrap();
    assert_ne!(described["leaderId"], first, "status must wait for the election");
    let second = leaders::assert_reads_survive_failover(first, &controllers, &follower);
    drop(follower);
    controllers.kill(second);
    leaders::assert_dump_fails_without_leader(&controllers);
    status::assert_status_fails_without_leader(&controllers);
}

#[test]
fn static_quorum_of_3_9_is_read_across_failovers() {
    check_leader_failures(KAFKA_3_9, "3.9", Voters::Static);
}

#[test]
fn dynamic_quorum_of_newest_kafka_is_read_across_failovers() {
    check_leader_failures(KAFKA_NEWEST, NEWEST_RELEASE, Voters::Dynamic);
}
