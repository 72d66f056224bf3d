//! Tests of the images that the driver propagates to ZooKeeper-mode brokers.

use super::*;

/// Previous controllers cannot have sent later changes.
#[test]
fn inherited_image_is_image_at_start_of_epoch() {
    let (cluster, mut driver) = in_sync(&[]);
    cluster.delete("orders");
    poll_once(driver.advance(Some(Epoch(5))));
    let propagated = cluster.propagated.borrow().clone().unwrap();
    let has_orders = |image: &MetadataImage| image.topics.get("orders").is_some();
    assert_eq!(
        (has_orders(&propagated.inherited), has_orders(&propagated.image)),
        (true, false)
    );
}

/// A broker with a failed disk creates a replica only if it is flagged as new.
#[test]
fn topic_missing_from_zookeeper_is_new_to_brokers() {
    let (cluster, _) = in_sync(&[]);
    cluster.create("audit");
    cluster.run_leader(6);
    let propagated = cluster.propagated.borrow().clone().unwrap();
    let topics = |image: &MetadataImage| -> Vec<String> {
        let topics = image.topics.iter();
        topics.map(|(name, _)| name.to_owned()).collect()
    };
    assert_eq!(topics(&propagated.inherited), ["orders"]);
    assert_eq!(topics(&propagated.image), ["audit", "orders"]);
}

#[test]
fn replica_missing_from_zookeeper_is_new_to_brokers() {
    let (cluster, _) = in_sync(&[]);
    let topic_id = cluster.log.borrow().topics.get("orders").unwrap().id;
    let added = PartitionRecord {
        partition_id: PartitionId(2),
        topic_id,
        replicas: [NodeId(1)].into(),
        ..Default::default()
    };
    let moved = PartitionChangeRecord {
        partition_id: PartitionId(1),
        topic_id,
        replicas: Some([NodeId(3), NodeId(1), NodeId(2)].into()),
        ..Default::default()
    };
    cluster.commit("orders", added.into());
    cluster.commit("orders", moved.into());
    cluster.run_leader(6);
    let propagated = cluster.propagated.borrow().clone().unwrap();
    let replicas = |image: &MetadataImage| -> Vec<usize> {
        let partitions = image.topics.get("orders").unwrap().partitions.values();
        partitions.map(|partition| partition.replicas.len()).collect()
    };
    assert_eq!(replicas(&propagated.inherited), [2, 2, 0]);
    assert_eq!(replicas(&propagated.image), [2, 3, 1]);
}

#[test]
fn deposed_leader_stops_propagating_after_losing_claim() {
    let (cluster, mut driver) = in_sync(&[]);
    cluster.writes_left.set(0);
    cluster.set_retention("orders", "1000");
    poll_once(driver.advance(Some(Epoch(5))));
    assert!(cluster.propagated_offset().is_some());
    poll_once(driver.advance(None));
    assert_eq!(cluster.propagated_offset(), None);
}
