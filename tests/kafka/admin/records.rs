//! Checks that the fetched records match the log directory.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use kraft_bridge_harness::{Tool, pause};
use serde_json::Value;

use super::dump::{dump, of_type};
use super::node::Node;

/// Timeout for a snapshot to appear.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(30);

fn fetch_log(node: &Node) -> Vec<Value> {
    dump(&node.uri("CONTROLLER", "127.0.0.1"), None).unwrap()
}

/// Filters out the batch header lines.
fn records(lines: &[Value]) -> Vec<&Value> {
    lines.iter().filter(|line| line["kind"] != "batch").collect()
}

pub(crate) fn assert_log_is_read_from_start(node: &Node) -> Vec<Value> {
    let lines = fetch_log(node);
    assert!(
        of_type(&lines, "SnapshotHeader").is_empty(),
        "there must be no snapshot yet"
    );
    let offsets: Vec<i64> = records(&lines)
        .iter()
        .map(|line| line["offset"].as_i64().unwrap())
        .collect();
    let count = i64::try_from(offsets.len()).unwrap();
    assert_eq!(offsets, (0..count).collect::<Vec<_>>());
    assert_eq!(of_type(&lines, "TopicRecord")[0]["data"]["name"], "orders");
    assert_eq!(of_type(&lines, "PartitionRecord").len(), 3);
    lines
}

/// Asserts that the log is unchanged since `before`, except for appended no-op records.
pub(crate) fn assert_only_no_ops_since(node: &Node, before: &[Value]) {
    let current = fetch_log(node);
    let (old, new) = current.split_at(before.len());
    assert_eq!(old, before);
    for line in records(new) {
        assert_eq!(line["type"], "NoOpRecord", "{line}");
    }
}

fn snapshots(node: &Node) -> Vec<PathBuf> {
    let entries = fs::read_dir(node.log()).unwrap();
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
    paths.retain(|path| {
        path.extension()
            .is_some_and(|extension| extension == "checkpoint")
    });
    paths.sort();
    paths
}

/// Waits for the snapshot that the large topic triggers, and for a record after it. Returns the dump.
pub(crate) fn assert_snapshot_is_read_first(node: &Node) -> Vec<Value> {
    let poll = Duration::from_millis(100);
    let polls = SNAPSHOT_TIMEOUT.as_millis() / poll.as_millis();
    // Kafka creates the snapshot's file some time before it offers the snapshot to readers.
    let lines = (0..polls).find_map(|_| {
        pause(poll);
        let lines = fetch_log(node);
        let records = records(&lines);
        let has_snapshot = records.first()?["type"] == "SnapshotHeader";
        // The next no-op record arrives shortly.
        let has_log = records.last()?["type"] != "SnapshotFooter";
        (has_snapshot && has_log).then_some(lines)
    });
    let lines = lines.expect("the fetched log must start with a snapshot, and records must follow it");
    assert_eq!(of_type(&lines, "PartitionRecord").len(), 403);
    lines
}

pub(crate) fn assert_reader_is_not_an_observer(node: &Node) {
    let output = node.tool(Tool::MetadataQuorum, "describe --replication");
    let nodes: Vec<&str> = output.lines().skip(1).filter(|line| !line.is_empty()).collect();
    assert_eq!(nodes.len(), 1, "{output}");
    assert!(nodes[0].contains("Leader"), "{output}");
}

/// Compares batch by batch, including checksums: first the snapshot, then the log from its end offset.
pub(crate) fn assert_directory_matches(node: &Node, fetched: &[Value]) {
    let footer = fetched
        .iter()
        .position(|line| line["type"] == "SnapshotFooter")
        .unwrap();
    let (snapshot, log) = fetched.split_at(footer + 1);
    let file = snapshots(node)
        .into_iter()
        .find(|path| {
            path.to_string_lossy()
                .contains(&format!("{:020}-", log[0]["baseOffset"].as_i64().unwrap()))
        })
        .unwrap();
    assert_eq!(dump(&file.display().to_string(), None).unwrap(), snapshot);

    let segment = node.log().join("00000000000000000000.log");
    let lines = dump(&segment.display().to_string(), None).unwrap();
    let from = lines
        .iter()
        .position(|line| line["baseOffset"] == log[0]["baseOffset"])
        .unwrap();
    let in_file: Vec<Value> = lines[from..from + log.len()]
        .iter()
        .map(without_position)
        .collect();
    let read: Vec<Value> = log.iter().map(without_position).collect();
    assert_eq!(in_file, read);
}

/// Removes the byte position, which differs between a file and a fetch response.
fn without_position(line: &Value) -> Value {
    let mut line = line.clone();
    line.as_object_mut().unwrap().remove("position");
    line
}
