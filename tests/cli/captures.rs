//! Migrates each capture in `fixtures/captures` and compares the record counts with what Kafka's own tools
//! reported for the live cluster.

use std::path::{Path, PathBuf};

/// Topic that was marked for deletion after the tools described the cluster.
const DELETED_TOPIC: &str = "doomed";

fn fixture(version: &str, suffix: &str) -> PathBuf {
    let captures = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/captures");
    captures.join(format!("kafka-{version}.{suffix}"))
}

/// Returns the JSON output of `migrate --dry-run` for the default target.
fn migrate(version: &str) -> serde_json::Value {
    let assert = assert_cmd::Command::cargo_bin("kraft-bridge")
        .unwrap()
        .args([
            "migrate",
            "--dry-run",
            "--json",
            "--output",
            "/nonexistent/kraft",
            "--from",
        ])
        .arg(fixture(version, "capture"))
        .arg("--old-config")
        .arg(fixture(version, "properties"))
        .assert()
        .success();
    serde_json::from_slice(&assert.get_output().stdout).unwrap()
}

/// Counts the lines of one kind in the tools' description.
fn count_facts(description: &str, kind: &str) -> usize {
    let deleted = [
        format!("topic {DELETED_TOPIC}:"),
        format!("partition {DELETED_TOPIC}-"),
    ];
    let kept = description
        .lines()
        .filter(|fact| !deleted.iter().any(|deleted| fact.starts_with(deleted)));
    kept.filter(|fact| fact.starts_with(&format!("{kind} "))).count()
}

fn assert_record_counts(version: &str) {
    let description = std::fs::read_to_string(fixture(version, "txt")).unwrap();

    let output = migrate(version);

    for (kind, record) in [
        ("topic", "TopicRecord"),
        ("partition", "PartitionRecord"),
        ("acl", "AccessControlEntryRecord"),
        ("user", "UserScramCredentialRecord"),
        ("quota", "ClientQuotaRecord"),
        ("token", "DelegationTokenRecord"),
    ] {
        let written = output["records"][record].as_u64().unwrap_or(0);
        assert_eq!(
            usize::try_from(written).unwrap(),
            count_facts(&description, kind),
            "{record}"
        );
    }
    assert!(count_facts(&description, "partition") >= 200);
}

#[test]
fn record_counts_match_kafka_0_11() {
    assert_record_counts("0.11.0.3");
}

#[test]
fn record_counts_match_kafka_1_1() {
    assert_record_counts("1.1.1");
}

#[test]
fn record_counts_match_kafka_2_8() {
    assert_record_counts("2.8.2");
}

#[test]
fn record_counts_match_kafka_3_9() {
    assert_record_counts("3.9.2");
}
