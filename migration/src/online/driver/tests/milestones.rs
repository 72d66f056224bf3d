//! Tests of the `event` log field.

use serde_json::Value;
use tracing::Dispatch;

use super::*;

/// Runs a leader and returns the events it logs, without consecutive duplicates.
fn events(cluster: &Rc<TestCluster>) -> Vec<String> {
    // With a single subscriber, `tracing` caches whether a callsite is enabled from the first thread to reach
    // it.
    let _second = Dispatch::new(tracing_subscriber::registry());
    let log = tempfile::NamedTempFile::new().unwrap();
    let logger = tracing_subscriber::fmt()
        .json()
        .with_writer(log.reopen().unwrap());
    tracing::subscriber::with_default(logger.finish(), || cluster.run_leader(5));
    let event = |line| {
        let line: Value = serde_json::from_str(line).unwrap();
        line["fields"]["event"].as_str().map(str::to_owned)
    };
    let logged = std::fs::read_to_string(log.path()).unwrap();
    let mut events: Vec<String> = logged.lines().filter_map(event).collect();
    events.dedup();
    events
}

#[test]
fn each_milestone_is_logged_with_its_event_name() {
    let without_brokers = TestCluster::new(NEW_TOPIC, pre_migration(), usize::MAX);
    assert_eq!(events(&without_brokers), ["waiting"]);
    let other_quorum = TestCluster::new(BEHIND, ready(), usize::MAX);
    assert_eq!(events(&other_quorum), ["blocked"]);
    // This leader gets an error although its copy is committed.
    let copied = TestCluster::new(NEW_TOPIC, ready(), usize::MAX);
    assert_eq!(
        events(&copied),
        ["zk_leadership_claimed", "retrying", "dual_write"]
    );
    let rolling_back = TestCluster::rolling_back(usize::MAX);
    assert_eq!(
        events(&rolling_back),
        ["zk_leadership_claimed", "dual_write", "rolled_back"]
    );
}
