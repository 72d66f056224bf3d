//! What a leader deletes from ZooKeeper without a person's consent.

use super::*;

fn many_topics() -> Vec<String> {
    (0..20).map(|at| format!("doomed-{at}")).collect()
}

/// The brake is for a log that is not this cluster's.
#[test]
fn many_topics_that_are_deleted_while_zookeeper_is_away_are_deleted_there_as_well() {
    let topics = many_topics();
    let (world, mut driver) = in_step(&topics);
    world.left.set(0);
    for name in &topics {
        world.delete(name);
    }
    at_once(driver.advance(Some(Epoch(5))));
    world.left.set(usize::MAX);
    for _ in 0..10 {
        at_once(driver.advance(Some(Epoch(5))));
    }
    assert_eq!(world.text("/brokers/topics/doomed-0"), None);
}

#[test]
fn many_topics_that_the_log_has_deleted_go_though_the_controller_that_did_it_has_died() {
    let topics = many_topics();
    let (world, _) = in_step(&topics);
    topics.iter().for_each(|name| world.delete(name));
    world.is_led_in(6);
    assert_eq!(world.text("/brokers/topics/doomed-0"), None);
    assert_eq!(world.told_up_to(), Some(world.end.get()));
}

/// ZooKeeper has not been told yet that the log holds the copy.
#[test]
fn many_topics_that_are_deleted_right_after_the_copy_while_zookeeper_is_away_go_as_well() {
    let topics = many_topics();
    let znodes = format!("{NEW_TOPIC}{}", znodes_of(&topics, 1));
    let world = World::new(&znodes, ready(), usize::MAX);
    let mut driver = Driver::new(Node(Rc::clone(&world)));
    while world.log.borrow().features.migration_state != Some(MigrationState::Migration) {
        at_once(driver.advance(Some(Epoch(5))));
    }
    world.left.set(0);
    topics.iter().for_each(|name| world.delete(name));
    at_once(driver.advance(Some(Epoch(5))));
    world.left.set(usize::MAX);
    let obstacles: Vec<String> = (0..10)
        .flat_map(|_| at_once(driver.advance(Some(Epoch(5)))).obstacles)
        .collect();
    assert_eq!(world.text("/brokers/topics/doomed-0"), None, "{obstacles:?}");
}

#[test]
fn many_topics_that_the_log_never_held_stay_until_a_person_agrees() {
    let topics = many_topics();
    let (mut world, _) = in_step(&topics);
    let of_another_cluster = Pair::equal(&Znodes::parse(BEHIND), Side::DualWrite);
    *world.log.borrow_mut() = of_another_cluster.replay().image().clone();
    for is_kept in [false, true] {
        if is_kept {
            world.retain("orders", "1000");
        }
        let mut driver = Driver::new(Node(Rc::clone(&world)));
        let mut obstacles = (0..10).flat_map(|_| at_once(driver.advance(Some(Epoch(6)))).obstacles);
        assert!(obstacles.any(|obstacle| obstacle.contains("--allow-deleting")));
        assert!(world.text("/brokers/topics/doomed-0").is_some());
    }

    Rc::get_mut(&mut world).unwrap().terms.consent.deleting = true;
    world.is_led_in(7);
    for name in &topics {
        assert_eq!(world.text(&format!("/brokers/topics/{name}")), None);
    }
    assert!(world.text("/config/topics/orders").unwrap().contains("1000"));
    assert_eq!(world.told_up_to(), Some(world.end.get()));
}

/// ZooKeeper has never held all that the log does, and `/migration` does not say what else it does.
#[test]
fn many_topics_go_that_came_and_went_beside_a_znode_that_zookeeper_refuses_to_write() {
    let (world, _) = in_step(&[]);
    world.locked.set(Some("/config/topics/orders"));
    world.retain("orders", "1000");
    let mut driver = Driver::new(Node(Rc::clone(&world)));
    let mut advance = || (0..5).for_each(|_| drop(at_once(driver.advance(Some(Epoch(6))))));
    advance();
    let topics = many_topics();
    topics.iter().for_each(|name| world.create(name));
    advance();
    topics.iter().for_each(|name| world.delete(name));
    advance();
    assert_eq!(world.told_up_to(), Some(world.end.get()));
}
