//! While brokers are waited for, the log follows ZooKeeper, and nothing is written there.

use super::*;

/// Has the brokers' controller set how long a topic keeps its records; returns what the log says of that after a while.
fn follows(driver: &mut Driver<Node>, retention: &str) -> Option<String> {
    let world = Rc::clone(&driver.host().0);
    let configs = format!(r#"{{"version":1,"config":{{"retention.ms":"{retention}"}}}}"#);
    world
        .zookeeper
        .borrow_mut()
        .put("/config/topics/orders", configs.as_bytes(), 0);
    for _ in 0..50 {
        at_once(driver.advance(Some(Epoch(5))));
    }
    let log = world.log.borrow();
    log.configs
        .get(ConfigResource::Topic, "orders")?
        .get("retention.ms")
        .cloned()
}

#[test]
fn the_log_follows_zookeeper_before_any_broker_knows_of_it() {
    let world = World::new(NEW_TOPIC, awaiting(), usize::MAX);
    let mut driver = Driver::new(Node(Rc::clone(&world)));
    assert_eq!(follows(&mut driver, "1000").as_deref(), Some("1000"));
    assert_eq!(follows(&mut driver, "2000").as_deref(), Some("2000"));
    assert_eq!(world.left.get(), usize::MAX, "nothing was sent that writes");
    let state = world.log.borrow().features.migration_state;
    assert_eq!(state, Some(MigrationState::PreMigration));
}

#[test]
fn what_is_in_the_way_stays_out_of_the_log_until_it_is_mended() {
    let mut driver = Driver::new(Node(World::new(NEW_TOPIC, awaiting(), usize::MAX)));
    follows(&mut driver, "1000");
    assert_eq!(follows(&mut driver, "soon").as_deref(), Some("1000"));
    assert_eq!(follows(&mut driver, "2000").as_deref(), Some("2000"));
}

/// Each commit has the next step be taken at once, those of the pieces that the log did take among them.
#[test]
fn a_copy_that_the_log_refuses_is_told_all_the_time_and_tried_again_after_a_pause() {
    let world = World::new(NEW_TOPIC, awaiting(), usize::MAX);
    world.refuses_copies.set(true);
    let mut driver = Driver::new(Node(Rc::clone(&world)));
    at_once(driver.advance(Some(Epoch(5))));
    for _ in 0..10 {
        world.elapsed.set(Duration::ZERO);
        let progress = at_once(driver.advance(Some(Epoch(5))));
        assert!(progress.obstacles.contains(&"it does not fit".to_owned()) && !progress.shadows);
    }
    assert_eq!(world.refused_copies.get(), 1);

    world.refuses_copies.set(false);
    assert_eq!(follows(&mut driver, "1000").as_deref(), Some("1000"));
    assert!(at_once(driver.advance(Some(Epoch(5)))).shadows);
}

/// After going back it would be carried out again.
#[test]
fn a_request_to_reassign_that_came_since_the_first_copy_goes_at_the_takeover() {
    const REQUEST: &str = "/admin/reassign_partitions";
    let world = World::new(NEW_TOPIC, awaiting(), usize::MAX);
    let mut driver = Driver::new(Node(Rc::clone(&world)));
    follows(&mut driver, "1000");
    let request = br#"{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1]}]}"#;
    world.zookeeper.borrow_mut().put(REQUEST, request, 0);
    world.log.borrow_mut().brokers = ready().brokers;

    assert!((0..50).any(|_| at_once(driver.advance(Some(Epoch(5)))).is_in_step));

    assert_eq!(world.text(REQUEST), None);
}
