//! The data check with large responses and with errors, against simulated brokers.

#[path = "../../benches/busy/large.rs"]
mod large;

use kraft_bridge_harness::simulated::SimulatedCluster;
use kraft_bridge_protocol::rpc::ErrorCode;

#[test]
fn lasting_transient_error_leaves_no_gap() {
    let cluster = SimulatedCluster::start(3, 2, 1000).unwrap();
    *cluster.errors.lock().unwrap() = vec![ErrorCode::NotLeaderOrFollower; 25];
    assert_eq!(large::check(&cluster).unwrap().0.group_offsets, 100_000);
}

#[test]
fn denied_request_is_found_before_the_migration() {
    let cluster = SimulatedCluster::start(3, 2, 1).unwrap();
    *cluster.errors.lock().unwrap() = vec![ErrorCode::TopicAuthorizationFailed; 1000];
    assert_eq!(
        large::check(&cluster).unwrap_err().to_string(),
        "the broker returned TOPIC_AUTHORIZATION_FAILED"
    );
}

#[test]
#[ignore = "soak test"]
fn two_million_offsets_on_100_brokers_are_checked() {
    let (check, durations) = large::check(&SimulatedCluster::start(100, 2_000, 20_000).unwrap()).unwrap();
    println!("{durations:#?}");
    assert_eq!((check.partitions, check.group_offsets), (200_000, 2_000_000));
}
