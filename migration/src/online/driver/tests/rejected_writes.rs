//! Tests of writes that ZooKeeper rejects.

use kraft_bridge_metadata::records::AccessControlEntryRecord;

use super::*;
use crate::diff::Kind;

#[test]
fn brokers_get_updates_while_zookeeper_rejects_writes() {
    let (cluster, mut driver) = in_sync(&[]);
    cluster.locked.set(Some("/"));
    cluster.set_retention("orders", "1000");
    let progress = poll_once(driver.advance(Some(Epoch(5))));
    assert!(
        progress.blockers[0].message.contains("access is denied"),
        "{progress:?}"
    );
    assert_eq!(cluster.propagated_offset(), Some(cluster.end.get()));
}

#[test]
fn rejected_write_does_not_block_other_writes() {
    let topics = ["a", "b", "c"];
    let (cluster, mut driver) = in_sync(&topics.map(str::to_owned));
    let is_written = |topic: &str| {
        let configs = cluster.text(&format!("/config/topics/{topic}"));
        configs.is_some_and(|configs| configs.contains("1000"))
    };
    cluster.locked.set(Some("/config/topics/b"));
    topics
        .iter()
        .for_each(|topic| cluster.set_retention(topic, "1000"));
    let progress = poll_once(driver.advance(Some(Epoch(5))));
    assert!(
        progress.blockers[0].message.contains("/config/topics/b"),
        "{progress:?}"
    );
    assert_eq!(topics.map(is_written), [true, false, true]);

    cluster.locked.set(None);
    while !poll_once(driver.advance(Some(Epoch(5)))).is_in_sync {}
    assert!(is_written("b"));
}

/// By then the brokers have created its logs without the configs.
#[test]
fn brokers_are_notified_of_configs_after_rejected_create() {
    for next_epoch in [5, 6] {
        let (cluster, mut driver) = in_sync(&[]);
        cluster.locked.set(Some("/"));
        cluster.create("audit");
        cluster.set_retention("audit", "1000");
        poll_once(driver.advance(Some(Epoch(5))));
        cluster.locked.set(None);
        while !poll_once(driver.advance(Some(Epoch(next_epoch)))).is_in_sync {}
        assert!(cluster.text("/config/topics/audit").unwrap().contains("1000"));
        let zookeeper = cluster.zookeeper.borrow();
        let changes = zookeeper
            .iter()
            .filter(|(path, _)| path.starts_with("/config/changes/"));
        let mut changes = changes.map(|(_, change)| String::from_utf8_lossy(change));
        assert!(changes.any(|change| change.contains("topics/audit")));
    }
}

/// The parent znodes do not exist yet, which takes a reread to find out.
#[test]
fn first_acl_is_written_despite_rejected_write() {
    let (cluster, mut driver) = in_sync(&[]);
    cluster.locked.set(Some("/config/topics/orders"));
    cluster.set_retention("orders", "1000");
    poll_once(driver.advance(Some(Epoch(5))));
    let acl = AccessControlEntryRecord {
        id: Uuid::from_u128(1),
        resource_name: "orders".to_owned(),
        principal: "User:alice".to_owned(),
        host: "*".to_owned(),
        ..Default::default()
    };
    cluster.commit("orders", acl.into());
    cluster.touched.borrow_mut().insert(Scope::Kind(Kind::Acls));
    for _ in 0..5 {
        poll_once(driver.advance(Some(Epoch(5))));
    }
    let acls = cluster.text("/kafka-acl/Topic/orders").unwrap_or_default();
    assert!(acls.contains("User:alice"), "{acls}");
}

/// Fixing the cause of the rejection may take hours.
#[test]
fn external_change_is_reverted_despite_rejected_write() {
    let (cluster, mut driver) = in_sync(&["a".to_owned()]);
    cluster.set_retention("a", "1000");
    while !poll_once(driver.advance(Some(Epoch(5)))).is_in_sync {}
    cluster.locked.set(Some("/config/topics/orders"));
    cluster.set_retention("orders", "1000");
    poll_once(driver.advance(Some(Epoch(5))));
    let path = "/config/topics/a";
    let before = cluster.text(path);
    let other = br#"{"version":1,"config":{"retention.ms":"5"}}"#;
    cluster.zookeeper.borrow_mut().put(path, other, 0);
    cluster.elapsed.set(cluster.elapsed.get() + 2 * POLL_INTERVAL);
    for _ in 0..5 {
        poll_once(driver.advance(Some(Epoch(5))));
    }
    assert_eq!(cluster.text(path), before);
}
