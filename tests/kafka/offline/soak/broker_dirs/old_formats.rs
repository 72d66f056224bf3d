//! The warnings about old formats: each problem occurs under Kafka 4, and the fix in the warning prevents it.

use std::fs;

use kraft_bridge_harness::{Properties, Tool, Tools};

use super::cluster::{Cluster, records, wait_until};

const COMPACTED: &str =
    "message.format.version=0.10.2 cleanup.policy=compact segment.ms=1 min.cleanable.dirty.ratio=0";
const V0: &str = "message.format.version=0.9.0 retention.ms=3600000";

#[test]
#[ignore = "soak test"]
fn each_fix_prevents_its_problem() {
    let old = Properties::new().with("offsets.retention.minutes", 1);
    let new = Properties::new()
        .with("log.initial.task.delay.ms", 0)
        .with("log.retention.check.interval.ms", 500);
    let mut cluster = Cluster::new("old-formats", "1.1.1", &old, &new);
    cluster.start(&[1]);
    fill(&cluster);
    check_preview(&cluster);
    rewrite_keys(&cluster);
    cluster.stop(&[1]);
    cluster.migrate();
    for id in [1, 2] {
        cluster.prepare(id, &["--apply"]);
    }
    cluster.start(&[1, 2]);
    cluster.witness(&["await 2 120 leaders"]);
    cluster.tool(
        Tool::Groups,
        "--reset-offsets --to-current --all-topics --group recommitted --execute",
    );

    check_replication(&mut cluster);
    check_time_search(&cluster);
    check_retention(&cluster);

    cluster.stop(&[1, 2]);
    cluster.configure(&old, &new.with("offsets.retention.check.interval.ms", 500));
    cluster.start(&[1]);
    let unread = |group: &str| records(&cluster.witness(&[&format!("remaining {group} plain")]), "plain");
    wait_until("the idle group's offset has expired", || unread("idle") == 100);
    assert_eq!(unread("recommitted"), 50);
}

fn fill(cluster: &Cluster) {
    cluster.witness(&[
        &format!("assign untreated 1 {COMPACTED}"),
        &format!("assign rewritten 1 {COMPACTED}"),
        &format!("assign paused 1 {COMPACTED} min.compaction.lag.ms={}", i64::MAX),
        &format!("assign exposed 1 {V0}"),
        &format!("assign append-time 1 {V0} message.timestamp.type=LogAppendTime"),
        "assign plain 1",
        "produce untreated 100 100 10",
        "produce rewritten 100 100 10",
        "produce paused 100 100 10",
        "produce exposed 100 100 100",
        "produce append-time 100 100 100",
        "produce plain 100 100 100",
        // In this order, so that the first group's offset would expire first.
        "consume recommitted plain 100",
        "consume idle plain 100",
    ]);
}

fn check_preview(cluster: &Cluster) {
    let preview = cluster.prepare(1, &[]);
    println!("{preview}");
    for (subject, code) in [
        ("untreated-0", "[old-format-compacted]"),
        ("rewritten-0", "[old-format-compacted]"),
        ("exposed-0", "[old-format-retention]"),
        ("exposed-0", "[old-format-time-search]"),
        ("__consumer_offsets-0", "[offsets-with-fixed-expiry]"),
        (
            r#"(groups: "idle", "recommitted")"#,
            "[offsets-with-fixed-expiry]",
        ),
    ] {
        let mut diagnostics = preview.split("\n\n");
        assert!(
            diagnostics.any(|text| text.contains(code) && text.contains(subject)),
            "{code} is missing for {subject}"
        );
    }
    assert!(!preview.contains("plain-0") && !preview.contains("error["));
}

fn rewrite_keys(cluster: &Cluster) {
    let arguments = format!(
        "--zookeeper {} --alter --entity-type topics --entity-name rewritten --add-config \
         message.format.version=0.11.0",
        cluster.zookeeper.address
    );
    Tools::new("2.8.2")
        .unwrap()
        .call(Tool::Configs, &arguments)
        .unwrap();
    wait_until("compaction has removed the old batches", || {
        cluster.witness(&["produce rewritten 10 100 10"]);
        !cluster.prepare(1, &[]).contains("rewritten-0")
    });
}

/// Adds broker 2 as a replica after Kafka 4 has compacted the topics.
fn check_replication(cluster: &mut Cluster) {
    let topics = ["rewritten", "paused", "untreated"];
    let produce = topics.map(|topic| format!("produce {topic} 1 100 1"));
    wait_until("Kafka 4 has rewritten the old batches", || {
        cluster.witness(&produce.each_ref().map(String::as_str));
        !cluster.prepare(1, &[]).contains("untreated-0")
    });
    let partitions =
        topics.map(|topic| serde_json::json!({"topic": topic, "partition": 0, "replicas": [1, 2]}));
    let file = cluster.path("reassignment.json");
    fs::write(
        &file,
        serde_json::json!({"version": 1, "partitions": partitions}).to_string(),
    )
    .unwrap();
    let arguments = format!("--execute --reassignment-json-file {}", file.display());
    cluster.tool(Tool::Reassign, &arguments);

    let follower = cluster.brokers.get_mut(2).unwrap();
    follower
        .wait_until_logged("Partition untreated-0 marked as failed")
        .unwrap();
    cluster.witness(&["await 2 120 isr untreated-0"]);
}

/// A reset to a time before all messages skips those in format v0. A reset by offset does not.
fn check_time_search(cluster: &Cluster) {
    const BY_TIME: &str = "--to-datetime 2000-01-01T00:00:00.000";
    for (topic, target, expected) in [
        ("plain", BY_TIME, 100),
        ("exposed", BY_TIME, 0),
        ("exposed", "--to-offset 0", 100),
    ] {
        let reset = format!("--reset-offsets --group {topic} --topic {topic} {target} --execute");
        cluster.tool(Tool::Groups, &reset);
        let unread = cluster.witness(&[&format!("remaining {topic} {topic}")]);
        assert_eq!(records(&unread, topic), expected, "{topic} {target}");
    }
}

fn check_retention(cluster: &Cluster) {
    cluster.witness(&["backdate append-time 7200000", "backdate exposed 7200000"]);
    let first_segment = cluster.path("data/1/exposed-0/00000000000000000000.log");
    wait_until("retention has deleted the segment", || !first_segment.exists());
    let contents = cluster.witness(&["contents"]);
    assert_eq!(
        (records(&contents, "exposed"), records(&contents, "append-time")),
        (0, 101)
    );
}
