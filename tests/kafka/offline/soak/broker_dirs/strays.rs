//! Brokers that start in KRaft mode without `prepare-broker`.

use kraft_bridge_harness::Properties;

use super::cluster::{Cluster, records, replace_with_copy};

#[test]
#[ignore = "soak test"]
fn restored_strays_serve_all_messages() {
    // Topics get no ids with this protocol.
    let old = Properties::new()
        .with("inter.broker.protocol.version", "2.7")
        .with("log.message.format.version", "2.7");
    // Retention deletes a restored segment if its time index is still preallocated.
    let new = Properties::new()
        .with("log.initial.task.delay.ms", 0)
        .with("log.retention.check.interval.ms", 100);
    let mut cluster = Cluster::new("strays", "2.8.2", &old, &new);
    cluster.start(&[1, 2]);
    cluster.witness(&[
        "assign orders 1,2;2,1 min.insync.replicas=2",
        "assign old 2,1 message.format.version=0.10.2",
        "assign out-of-sync 1,2",
        "produce orders 1000 100 1000",
        "produce old 900 100 900",
        "produce out-of-sync 60 100 60",
    ]);
    cluster.stop(&[1]);
    let before = cluster.witness(&["produce out-of-sync 40 100 40", "contents"]);
    assert_eq!(records(&before, "o"), 3000);
    cluster.stop(&[2]);
    cluster.record_offsets();
    cluster.migrate();

    cluster.start(&[1, 2]);
    let skipped = cluster.witness(&["await 2 120 isr", "contents"]);
    assert_eq!(records(&skipped, "o"), 0);

    // Broker 1 stops last, so it is elected although it is missing messages.
    cluster.stop(&[2]);
    cluster.stop(&[1]);
    for (id, report) in [
        (1, "60; this replica was NOT in sync"),
        (2, "100; this replica was in sync"),
    ] {
        let output = cluster.prepare(id, &["--apply"]);
        assert!(
            output.contains(&format!("out-of-sync-0 aside with log end offset {report}")),
            "{output}"
        );
        assert!(cluster.prepare(id, &[]).ends_with("nothing to do\n"));
    }
    let incomplete = cluster.check_offsets(1, 1);
    let expected =
        "[replica-incomplete]: the pre-migration records of this replica end at offset 60, but 100";
    assert!(
        incomplete.contains(expected)
            && incomplete.contains("out-of-sync-0")
            && incomplete.contains("1 of 4 replicas"),
        "{incomplete}"
    );
    cluster.check_offsets(2, 0);
    replace_with_copy(
        &cluster.path("data/1/out-of-sync-0"),
        &cluster.path("data/2/out-of-sync-0"),
    );
    cluster.check_offsets(1, 0);
    cluster.start(&[1, 2]);

    assert_eq!(cluster.witness(&["await 2 120 isr", "contents"]), before);
    cluster.verify(0);
    let output = cluster.brokers.output().unwrap();
    assert!(!output.contains("Truncating to offset 0"));
    let after = cluster.witness(&["produce orders 1 100 1", "produce old 1 100 1", "contents"]);
    assert_eq!(records(&after, "o"), 3003);
}
