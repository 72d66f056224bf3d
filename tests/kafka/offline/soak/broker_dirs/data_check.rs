//! The data check of `verify` on brokers that have lost messages and group offsets.

use std::fs;

use kraft_bridge_harness::{Properties, Tool, cluster_lock};

use super::cluster::Cluster;

/// Returns a stopped and migrated cluster whose topics have no ids, with 1,000 messages in each partition of
/// `orders`.
fn migrated(name: &str) -> Cluster {
    let old = Properties::new()
        .with("inter.broker.protocol.version", "2.7")
        .with("log.message.format.version", "2.7")
        .with("offsets.topic.compression.codec", 2);
    let mut cluster = Cluster::new(name, "2.8.2", &old, &Properties::new());
    cluster.start(&[1, 2]);
    cluster.witness(&[
        "assign orders 1,2;2,1",
        "assign old 2,1 message.format.version=0.10.2",
        "produce orders 1000 100 1000",
        "produce old 1000 100 1000",
        "consume billing orders 2000",
        "consume audit orders 2000",
    ]);
    cluster.stop(&[1, 2]);
    cluster.record_offsets();
    cluster.migrate();
    cluster
}

fn assert_contains(report: &str, expected: &[&str]) {
    for text in expected {
        assert!(report.contains(text), "{text:?} is not in:\n{report}");
    }
}

#[test]
#[ignore = "soak test"]
fn skipped_prepare_broker_is_reported_even_after_a_refill() {
    let _guard = cluster_lock();
    let mut cluster = migrated("data-check-skipped");
    cluster.start(&[1, 2]);
    cluster.witness(&["await 2 120 isr", "produce orders 1500 10 10"]);

    assert_contains(
        &cluster.verify(1),
        &[
            "partition old-0 [records-lost] committed records at offsets 0 to 999",
            "partition orders-0 [records-lost] committed records at offsets 0 to 999",
            "partition orders-1 [records-lost] committed records at offsets 0 to 999",
            "group billing [group-offsets-missing] 2 committed offsets are missing; orders-0 was 500",
            "Stop all producers and brokers now",
        ],
    );
}

#[test]
#[ignore = "soak test"]
fn complete_migration_passes_until_records_and_offsets_are_deleted() {
    let _guard = cluster_lock();
    let mut cluster = migrated("data-check-complete");
    for id in [1, 2] {
        cluster.prepare(id, &["--apply"]);
    }
    cluster.start(&[1, 2]);
    cluster.witness(&["await 2 120 isr", "produce orders 10 10 10"]);
    assert_contains(
        &cluster.verify(0),
        &[
            "equal: metadata is equal; no committed record or group offset is missing;",
            "in 4 partitions and 4 committed offsets of 2 groups",
        ],
    );

    let file = cluster.path("delete.json");
    fs::write(
        &file,
        r#"{"version":1,"partitions":[{"topic":"orders","partition":1,"offset":300}]}"#,
    )
    .unwrap();
    cluster.tool(
        Tool::DeleteRecords,
        &format!("--offset-json-file {}", file.display()),
    );
    cluster.tool(Tool::Groups, "--delete --group audit");
    cluster.tool(
        Tool::Groups,
        "--reset-offsets --group billing --topic orders:0 --to-offset 7 --execute",
    );

    assert_contains(
        &cluster.verify(1),
        &[
            "different: 3 differences need attention",
            "partition orders-1 [records-deleted] committed records at offsets 0 to 299",
            "group audit [group-offsets-missing]",
            "group billing [group-offsets-lower] 1 committed offset is lower than at shutdown; orders-0 was \
             500 and is 7",
        ],
    );
}
