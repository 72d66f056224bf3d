//! Tests of the deletion guard.

use super::*;

fn many_topics() -> Vec<String> {
    (0..20).map(|at| format!("doomed-{at}")).collect()
}

/// The guard is meant only for the log of a different cluster.
#[test]
fn mass_delete_during_zookeeper_outage_is_allowed() {
    let topics = many_topics();
    let (cluster, mut driver) = in_sync(&topics);
    cluster.writes_left.set(0);
    for name in &topics {
        cluster.delete(name);
    }
    poll_once(driver.advance(Some(Epoch(5))));
    cluster.writes_left.set(usize::MAX);
    for _ in 0..10 {
        poll_once(driver.advance(Some(Epoch(5))));
    }
    assert_eq!(cluster.text("/brokers/topics/doomed-0"), None);
}

#[test]
fn mass_delete_by_previous_leader_is_allowed() {
    let topics = many_topics();
    let (cluster, _) = in_sync(&topics);
    topics.iter().for_each(|name| cluster.delete(name));
    cluster.run_leader(6);
    assert_eq!(cluster.text("/brokers/topics/doomed-0"), None);
    assert_eq!(cluster.propagated_offset(), Some(cluster.end.get()));
}

/// `/migration` does not record the copy yet.
#[test]
fn mass_delete_right_after_copy_is_allowed() {
    let topics = many_topics();
    let znodes = format!("{NEW_TOPIC}{}", topic_znodes(&topics, 1));
    let cluster = TestCluster::new(&znodes, ready(), usize::MAX);
    let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
    while cluster.log.borrow().features.migration_state != Some(ZkMigrationState::Migration) {
        poll_once(driver.advance(Some(Epoch(5))));
    }
    cluster.writes_left.set(0);
    topics.iter().for_each(|name| cluster.delete(name));
    poll_once(driver.advance(Some(Epoch(5))));
    cluster.writes_left.set(usize::MAX);
    let blockers: Vec<_> = (0..10)
        .flat_map(|_| poll_once(driver.advance(Some(Epoch(5)))).blockers)
        .collect();
    assert_eq!(cluster.text("/brokers/topics/doomed-0"), None, "{blockers:?}");
}

#[test]
fn mass_delete_of_unknown_topics_requires_override() {
    let topics = many_topics();
    let (mut cluster, _) = in_sync(&topics);
    let other_cluster = ClusterPair::equal(&Znodes::parse(BEHIND), KraftOrigin::DualWrite);
    *cluster.log.borrow_mut() = other_cluster.replay().image().clone();
    for is_log_retained in [false, true] {
        if is_log_retained {
            cluster.set_retention("orders", "1000");
        }
        let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
        let mut blockers = (0..10).flat_map(|_| poll_once(driver.advance(Some(Epoch(6)))).blockers);
        assert!(blockers.any(|blocker| blocker.message.contains("--allow-mass-delete")));
        assert!(cluster.text("/brokers/topics/doomed-0").is_some());
    }

    Rc::get_mut(&mut cluster)
        .unwrap()
        .config
        .overrides
        .allow_mass_delete = true;
    cluster.run_leader(7);
    for name in &topics {
        assert_eq!(cluster.text(&format!("/brokers/topics/{name}")), None);
    }
    assert!(cluster.text("/config/topics/orders").unwrap().contains("1000"));
    assert_eq!(cluster.propagated_offset(), Some(cluster.end.get()));
}

/// ZooKeeper was never fully in sync, so `/migration` does not cover the partial writes.
#[test]
fn mass_delete_after_partial_writes_is_allowed() {
    let (cluster, _) = in_sync(&[]);
    cluster.locked.set(Some("/config/topics/orders"));
    cluster.set_retention("orders", "1000");
    let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
    let mut advance = || (0..5).for_each(|_| drop(poll_once(driver.advance(Some(Epoch(6))))));
    advance();
    let topics = many_topics();
    topics.iter().for_each(|name| cluster.create(name));
    advance();
    topics.iter().for_each(|name| cluster.delete(name));
    advance();
    assert_eq!(cluster.propagated_offset(), Some(cluster.end.get()));
}
