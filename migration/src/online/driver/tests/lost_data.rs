//! Tests of a ZooKeeper that loses its data during a rollback.

use kraft_bridge_diagnostics::join_messages;

use super::*;

/// A backup from before the migration has neither `/migration` nor the later changes.
#[test]
fn rollback_to_restored_backup_rewrites_missing_data() {
    let cluster = TestCluster::rolling_back(usize::MAX);
    cluster.zookeeper.borrow_mut().deleted("/migration").unwrap();
    let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
    let mut advance = || (0..50).map(|_| poll_once(driver.advance(Some(Epoch(5))))).last();
    let blockers = join_messages(&advance().unwrap().blockers);
    assert!(!cluster.log.borrow().features.is_rolled_back());

    let (_, initial) = blockers.split_once("create /migration '").unwrap();
    let (initial, _) = initial.split_once('\'').unwrap();
    let zookeeper = || cluster.zookeeper.borrow_mut();
    zookeeper().put("/migration", initial.as_bytes(), 0);
    advance();
    assert!(cluster.log.borrow().features.is_rolled_back());
    let configs = cluster.text("/config/topics/orders").unwrap();
    assert!(configs.contains("5000"), "{configs}");
    assert_eq!(
        (cluster.text("/controller"), cluster.text("/migration")),
        (None, None)
    );
}
