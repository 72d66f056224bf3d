//! Leader epoch checkpoints that Kafka 2.1.0 leaves with message format v1 (KAFKA-7897).

use std::fs;

use kraft_bridge_harness::Properties;

use super::cluster::{Cluster, records, replace_with_copy, wait_until};

#[test]
#[ignore = "soak test"]
fn follower_keeps_its_messages_only_without_the_checkpoint() {
    let mut cluster = stopped_cluster();
    let files = [1, 2].map(|id| cluster.path(&format!("data/{id}/orders-0/leader-epoch-checkpoint")));
    let checkpoints = files.each_ref().map(|file| fs::read_to_string(file).unwrap());
    assert_ne!(checkpoints[0], checkpoints[1]);
    let (data, backup) = (cluster.path("data"), cluster.path("backup"));
    replace_with_copy(&backup, &data);

    migrate(&mut cluster);
    for (file, checkpoint) in files.iter().zip(&checkpoints) {
        fs::write(file, checkpoint).unwrap();
    }
    let with_checkpoints = records_after_failover(&mut cluster);

    replace_with_copy(&data, &backup);
    migrate(&mut cluster);
    let as_prepared = records_after_failover(&mut cluster);

    println!("checkpoints {checkpoints:?}: {with_checkpoints} records with them, {as_prepared} as prepared");
    assert!(with_checkpoints < 10_000);
    assert_eq!(as_prepared, 10_000);
}

/// Returns two in-sync replicas with 10,000 messages, whose leader changed from broker 1 to broker 2 at
/// offset 1,000.
fn stopped_cluster() -> Cluster {
    let old = Properties::new()
        .with("log.message.format.version", "0.10.2")
        .with("replica.high.watermark.checkpoint.interval.ms", 200)
        .with("controlled.shutdown.enable", false);
    // One batch per fetch and one fetch in five seconds: copying takes as long as for a large partition.
    let new = Properties::new()
        .with("replica.fetch.max.bytes", 1)
        .with("replica.fetch.min.bytes", 1 << 30)
        .with("replica.fetch.wait.max.ms", 5000);
    let mut cluster = Cluster::new("epochs", "2.1.0", &old, &new);
    cluster.start(&[1, 2]);
    cluster.witness(&[
        "assign orders 1,2 min.insync.replicas=2",
        "produce orders 1000 100 1000",
    ]);
    cluster.stop(&[1]);
    cluster.start(&[1]);
    cluster.witness(&["await 2 120 isr", "produce orders 9000 100 9000"]);
    let high_watermarks = cluster.path("data/1/replication-offset-checkpoint");
    wait_until("the follower has the high watermark", || {
        fs::read_to_string(&high_watermarks)
            .unwrap()
            .contains("orders 0 10000")
    });
    cluster.stop_in_sync();
    cluster
}

fn migrate(cluster: &mut Cluster) {
    cluster.migrate();
    for id in [1, 2] {
        cluster.prepare(id, &["--apply"]);
    }
}

/// Starts broker 1 as a follower of broker 2, stops broker 2, and counts the records that broker 1 serves.
fn records_after_failover(cluster: &mut Cluster) -> usize {
    cluster.start(&[2]);
    cluster.start(&[1]);
    let follower = cluster.brokers.get_mut(1).unwrap();
    follower.wait_until_logged("Truncating to").unwrap();
    cluster.stop(&[2]);
    let contents = cluster.witness(&["await 1 120 leaders", "contents"]);
    cluster.kill();
    records(&contents, "orders")
}
