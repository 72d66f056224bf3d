//! A ZooKeeper that has lost its data while the cluster goes back to it.

use super::*;

/// Restored from a backup from before the migration, it does not know of it, and lacks what was changed since.
#[test]
fn it_gets_the_cluster_only_as_the_log_has_it() {
    let world = World::going_back(usize::MAX);
    world.zookeeper.borrow_mut().gone("/migration").unwrap();
    let mut driver = Driver::new(Node(Rc::clone(&world)));
    let mut advance = || (0..50).map(|_| at_once(driver.advance(Some(Epoch(5))))).last();
    let obstacles = advance().unwrap().obstacles.join("; ");
    assert!(!world.log.borrow().features.has_gone_back());

    let (_, initial) = obstacles.split_once("create /migration '").unwrap();
    let (initial, _) = initial.split_once('\'').unwrap();
    let zookeeper = || world.zookeeper.borrow_mut();
    zookeeper().put("/migration", initial.as_bytes(), 0);
    advance();
    assert!(world.log.borrow().features.has_gone_back());
    let configs = world.text("/config/topics/orders").unwrap();
    assert!(configs.contains("5000"), "{configs}");
    assert_eq!(
        (world.text("/controller"), world.text("/migration")),
        (None, None)
    );
}
