//! What becomes of changes if ZooKeeper refuses to write some of them.

use kraft_bridge_metadata::records::AccessControlEntryRecord;

use super::*;
use crate::diff::Kind;

#[test]
fn brokers_hear_who_leads_though_zookeeper_refuses_to_be_written() {
    let (world, mut driver) = in_step(&[]);
    world.locked.set(Some("/"));
    world.retain("orders", "1000");
    let progress = at_once(driver.advance(Some(Epoch(5))));
    assert!(progress.obstacles[0].contains("access is denied"), "{progress:?}");
    assert_eq!(world.told_up_to(), Some(world.end.get()));
}

#[test]
fn what_zookeeper_refuses_to_write_keeps_nothing_else_from_being_written() {
    let topics = ["a", "b", "c"];
    let (world, mut driver) = in_step(&topics.map(str::to_owned));
    let keeps = |topic: &str| {
        let configs = world.text(&format!("/config/topics/{topic}"));
        configs.is_some_and(|configs| configs.contains("1000"))
    };
    world.locked.set(Some("/config/topics/b"));
    topics.iter().for_each(|topic| world.retain(topic, "1000"));
    let progress = at_once(driver.advance(Some(Epoch(5))));
    assert!(progress.obstacles[0].contains("/config/topics/b"), "{progress:?}");
    assert_eq!(topics.map(keeps), [true, false, true]);

    world.locked.set(None);
    while !at_once(driver.advance(Some(Epoch(5)))).is_in_step {}
    assert!(keeps("b"));
}

/// They have made its logs by then, without the configs.
#[test]
fn brokers_learn_the_configs_of_a_topic_that_zookeeper_refused_at_first() {
    for next_epoch in [5, 6] {
        let (world, mut driver) = in_step(&[]);
        world.locked.set(Some("/"));
        world.create("audit");
        world.retain("audit", "1000");
        at_once(driver.advance(Some(Epoch(5))));
        world.locked.set(None);
        while !at_once(driver.advance(Some(Epoch(next_epoch)))).is_in_step {}
        assert!(world.text("/config/topics/audit").unwrap().contains("1000"));
        let zookeeper = world.zookeeper.borrow();
        let changes = zookeeper
            .iter()
            .filter(|(path, _)| path.starts_with("/config/changes/"));
        let mut changes = changes.map(|(_, change)| String::from_utf8_lossy(change));
        assert!(changes.any(|change| change.contains("topics/audit")));
    }
}

/// Its znode has none above it yet, which ZooKeeper has to be asked for.
#[test]
fn the_first_acl_is_written_beside_what_zookeeper_refuses() {
    let (world, mut driver) = in_step(&[]);
    world.locked.set(Some("/config/topics/orders"));
    world.retain("orders", "1000");
    at_once(driver.advance(Some(Epoch(5))));
    let acl = AccessControlEntryRecord {
        id: Uuid::from_u128(1),
        resource_name: "orders".to_owned(),
        principal: "User:alice".to_owned(),
        host: "*".to_owned(),
        ..Default::default()
    };
    world.commit("orders", acl.into());
    world.touched.borrow_mut().insert(Scope::Kind(Kind::Acls));
    for _ in 0..5 {
        at_once(driver.advance(Some(Epoch(5))));
    }
    let acls = world.text("/kafka-acl/Topic/orders").unwrap_or_default();
    assert!(acls.contains("User:alice"), "{acls}");
}

/// It may take hours until somebody has mended that.
#[test]
fn what_others_change_is_put_right_beside_what_zookeeper_refuses() {
    let (world, mut driver) = in_step(&["a".to_owned()]);
    world.retain("a", "1000");
    while !at_once(driver.advance(Some(Epoch(5)))).is_in_step {}
    world.locked.set(Some("/config/topics/orders"));
    world.retain("orders", "1000");
    at_once(driver.advance(Some(Epoch(5))));
    let path = "/config/topics/a";
    let before = world.text(path);
    let other = br#"{"version":1,"config":{"retention.ms":"5"}}"#;
    world.zookeeper.borrow_mut().put(path, other, 0);
    world.elapsed.set(world.elapsed.get() + 2 * LOOKING);
    for _ in 0..5 {
        at_once(driver.advance(Some(Epoch(5))));
    }
    assert_eq!(world.text(path), before);
}
