//! Tests of shadowing: while waiting for brokers, the log follows ZooKeeper and never writes to it.

use super::*;

/// Sets `retention.ms` in ZooKeeper, runs the driver, and returns the value in the log.
fn shadowed_retention(driver: &mut MigrationDriver<Node>, retention: &str) -> Option<String> {
    let cluster = Rc::clone(&driver.host().0);
    let configs = format!(r#"{{"version":1,"config":{{"retention.ms":"{retention}"}}}}"#);
    cluster
        .zookeeper
        .borrow_mut()
        .put("/config/topics/orders", configs.as_bytes(), 0);
    for _ in 0..50 {
        poll_once(driver.advance(Some(Epoch(5))));
    }
    let log = cluster.log.borrow();
    log.configs
        .get(ConfigResource::Topic, "orders")?
        .get("retention.ms")
        .cloned()
}

#[test]
fn log_follows_zookeeper_before_brokers_register() {
    let cluster = TestCluster::new(NEW_TOPIC, pre_migration(), usize::MAX);
    let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
    assert_eq!(shadowed_retention(&mut driver, "1000").as_deref(), Some("1000"));
    assert_eq!(shadowed_retention(&mut driver, "2000").as_deref(), Some("2000"));
    assert_eq!(cluster.writes_left.get(), usize::MAX, "no write was sent");
    let state = cluster.log.borrow().features.migration_state;
    assert_eq!(state, Some(ZkMigrationState::PreMigration));
}

#[test]
fn invalid_config_is_not_copied_until_fixed() {
    let mut driver = MigrationDriver::new(Node(TestCluster::new(NEW_TOPIC, pre_migration(), usize::MAX)));
    shadowed_retention(&mut driver, "1000");
    assert_eq!(shadowed_retention(&mut driver, "soon").as_deref(), Some("1000"));
    assert_eq!(shadowed_retention(&mut driver, "2000").as_deref(), Some("2000"));
}

/// Every commit wakes the driver, including those of the chunks that were accepted.
#[test]
fn rejected_copy_is_reported_and_retried_with_backoff() {
    let cluster = TestCluster::new(NEW_TOPIC, pre_migration(), usize::MAX);
    cluster.rejects_copies.set(true);
    let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
    poll_once(driver.advance(Some(Epoch(5))));
    for _ in 0..10 {
        cluster.elapsed.set(Duration::ZERO);
        let progress = poll_once(driver.advance(Some(Epoch(5))));
        assert!(
            progress
                .blockers
                .iter()
                .any(|blocker| blocker.message == "copy rejected")
                && !progress.is_shadowing
        );
    }
    assert_eq!(cluster.rejected_copies.get(), 1);

    cluster.rejects_copies.set(false);
    assert_eq!(shadowed_retention(&mut driver, "1000").as_deref(), Some("1000"));
    assert!(poll_once(driver.advance(Some(Epoch(5)))).is_shadowing);
}

/// Otherwise it would be executed again after a rollback.
#[test]
fn late_reassignment_request_is_deleted_after_copy() {
    const REQUEST: &str = "/admin/reassign_partitions";
    let cluster = TestCluster::new(NEW_TOPIC, pre_migration(), usize::MAX);
    let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
    shadowed_retention(&mut driver, "1000");
    let request = br#"{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1]}]}"#;
    cluster.zookeeper.borrow_mut().put(REQUEST, request, 0);
    cluster.log.borrow_mut().brokers = ready().brokers;

    assert!((0..200).any(|_| poll_once(driver.advance(Some(Epoch(5)))).is_in_sync));

    assert_eq!(cluster.text(REQUEST), None);
}
