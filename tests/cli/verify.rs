//! Tests `verify` on the output of `migrate`, on single files, and on mismatched sources.

use std::fs;
use std::path::{Path, PathBuf};

use kraft_bridge_metadata::records::{
    BeginTransactionRecord, MetadataRecord, ZkMigrationState, ZkMigrationStateRecord,
};
use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
use kraft_bridge_protocol::{Epoch, Offset, Timestamp};
use serde_json::Value;
use tempfile::TempDir;

use crate::support::{PROGRAM, kraft_bridge, run_with_closed_stdout};

fn fixture(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(path)
}

/// Builds a command whose source is the capture of a real cluster of this release.
fn with_source(command: &str, release: &str) -> assert_cmd::Command {
    let mut process = kraft_bridge();
    process.args([command, "--from"]);
    process.arg(fixture(&format!("captures/kafka-{release}.capture")));
    process.arg("--old-config");
    process.arg(fixture(&format!("captures/kafka-{release}.properties")));
    process
}

fn migrated() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let mut migrate = with_source("migrate", "3.9.2");
    migrate.arg("--output").arg(dir.path().join("out"));
    migrate.assert().success();
    dir
}

fn verify(release: &str, target: &Path) -> assert_cmd::Command {
    let mut command = with_source("verify", release);
    command.env("SOURCE_DATE_EPOCH", "1700000000");
    command.arg("--target").arg(target);
    command
}

/// Returns the JSON report and the exit code.
fn report(mut command: assert_cmd::Command) -> (Value, i32) {
    let output = command.arg("--json").output().unwrap();
    let report = serde_json::from_slice(&output.stdout).unwrap();
    (report, output.status.code().unwrap())
}

fn codes(report: &Value, list: &str) -> Vec<String> {
    let notices = report[list].as_array().unwrap().iter();
    notices
        .map(|notice| notice["code"].as_str().unwrap().to_owned())
        .collect()
}

/// Writes a segment that contains only these records.
fn segment(dir: &TempDir, records: &[MetadataRecord]) -> PathBuf {
    let mut batch = BatchBuilder::default();
    for record in records {
        let mut bytes = Vec::new();
        record.encode(0, &mut bytes).unwrap();
        batch.push(None, &bytes);
    }
    let bytes = batch.finish(BatchHeader {
        base_offset: Offset(0),
        epoch: Epoch(1),
        timestamp: Timestamp(0),
        control: false,
    });
    let file = dir.path().join("00000000000000000000.log");
    fs::write(&file, bytes).unwrap();
    file
}

#[test]
fn migrated_directory_is_equal_and_report_is_complete() {
    let dir = migrated();
    let out = dir.path().join("out");
    let (report, code) = report(verify("3.9.2", &out));
    assert_eq!((report["verdict"].as_str(), code), (Some("equal"), 0));
    assert_eq!(report["schemaVersion"], 2);
    assert_eq!(report["relation"], "copied");
    assert_eq!(report["differences"], Value::Array(Vec::new()));
    assert!(codes(&report, "notices").contains(&"messages-not-checked".to_owned()));
    assert_eq!(report["zookeeper"]["clusterId"], report["kraft"]["clusterId"]);
    assert!(report["kraft"]["endOffset"].as_i64().unwrap() > 0);
    // The last modification time identifies an outdated capture.
    assert!(report["zookeeper"]["lastModified"].is_string());
    for side in ["zookeeper", "kraft"] {
        assert_eq!(report[side]["digest"].as_str().unwrap().len(), 64);
    }
    assert!(report["totals"]["partitions"]["zookeeper"].as_u64().unwrap() >= 200);
}

#[test]
fn watch_exits_when_stdout_is_closed() {
    let dir = migrated();
    let mut command = std::process::Command::new(PROGRAM);
    command.args(["verify", "--watch", "--interval", "1s", "--from"]);
    command.arg(fixture("captures/kafka-3.9.2.capture"));
    command
        .arg("--old-config")
        .arg(fixture("captures/kafka-3.9.2.properties"));
    command.arg("--target").arg(dir.path().join("out"));
    let output = run_with_closed_stdout(&mut command);
    assert_eq!((output.status.code(), output.stderr), (Some(0), Vec::new()));
}

#[test]
fn directory_of_another_cluster_is_different() {
    let dir = migrated();
    let (report, code) = report(verify("2.8.2", &dir.path().join("out")));
    assert_eq!((report["verdict"].as_str(), code), (Some("different"), 1));
    let kinds = report["differences"].as_array().unwrap().iter();
    assert!(
        kinds
            .map(|difference| &difference["kind"])
            .any(|kind| kind == "cluster-id")
    );
}

#[test]
fn single_snapshot_is_equal_with_unknown_cluster_id() {
    let dir = migrated();
    let log = dir.path().join("out/data/__cluster_metadata-0");
    let snapshot = fs::read_dir(log)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| {
            path.extension()
                .is_some_and(|extension| extension == "checkpoint")
        })
        .max();
    let (report, code) = report(verify("3.9.2", &snapshot.unwrap()));
    assert_eq!((report["verdict"].as_str(), code), (Some("equal"), 0));
    assert!(codes(&report, "notices").contains(&"cluster-id-unknown".to_owned()));
}

#[test]
fn single_segment_is_compared_unless_truncated() {
    let complete = fixture("logs/3.9.2/__cluster_metadata-0/00000000000000000000.log");
    let (report, code) = report(verify("3.9.2", &complete));
    assert_eq!((report["verdict"].as_str(), code), (Some("different"), 1));
    let dir = tempfile::tempdir().unwrap();
    let truncated = dir.path().join("00000000000000000000.log");
    let bytes = fs::read(&complete).unwrap();
    fs::write(&truncated, &bytes[..bytes.len() - 10]).unwrap();
    let output = verify("3.9.2", &truncated).assert().code(2);
    let error = String::from_utf8_lossy(&output.get_output().stderr).into_owned();
    assert!(error.contains("00000000000000000000.log"), "{error}");
}

#[test]
fn open_transaction_or_pre_migration_is_not_compared() {
    let dir = tempfile::tempdir().unwrap();
    let in_transaction = segment(&dir, &[BeginTransactionRecord::default().into()]);
    let (transaction_report, code) = report(verify("3.9.2", &in_transaction));
    assert_eq!(codes(&transaction_report, "notCompared"), ["open-transaction"]);
    assert_eq!(code, 1);
    let pre_migration = ZkMigrationStateRecord {
        zk_migration_state: ZkMigrationState::PreMigration,
        ..Default::default()
    };
    let (pre_migration_report, code) = report(verify("3.9.2", &segment(&dir, &[pre_migration.into()])));
    assert_eq!(
        codes(&pre_migration_report, "notCompared"),
        ["migration-not-started"]
    );
    assert_eq!(code, 1);
}

#[test]
fn only_and_ignore_restrict_the_comparison() {
    let segment = fixture("logs/3.9.2/__cluster_metadata-0/00000000000000000000.log");
    let compare = |arguments: &[&str]| {
        let mut command = verify("3.9.2", &segment);
        command.args(["--only", "producer-ids,scram"]).args(arguments);
        report(command)
    };
    let (report, code) = compare(&[]);
    assert_eq!(code, 1);
    assert_eq!(report["totals"].as_object().unwrap().len(), 2);
    let dir = tempfile::tempdir().unwrap();
    let ignore = dir.path().join("known");
    fs::write(&ignore, "# another cluster's users\nscram *\nproducer-ids *\n").unwrap();
    let (report, code) = compare(&["--ignore", ignore.to_str().unwrap()]);
    assert_eq!((report["verdict"].as_str(), code), (Some("equal"), 0));
    assert!(!report["ignored"].as_array().unwrap().is_empty());
    fs::write(&ignore, "users *\n").unwrap();
    let output = verify("3.9.2", &segment)
        .arg("--ignore")
        .arg(&ignore)
        .assert()
        .code(2);
    let error = String::from_utf8_lossy(&output.get_output().stderr).into_owned();
    assert!(error.contains("line 1"), "{error}");
}

#[test]
fn missing_chroot_is_an_error() {
    let dir = migrated();
    let mut command = kraft_bridge();
    command.args(["verify", "--chroot", "/nothing", "--from"]);
    command.arg(fixture("zookeeper/3.9.4"));
    command.arg("--target").arg(dir.path().join("out"));
    let output = command.assert().code(2);
    let error = String::from_utf8_lossy(&output.get_output().stderr).into_owned();
    assert!(error.contains("/nothing does not exist"), "{error}");
}

#[test]
fn invalid_target_is_rejected() {
    let output = verify("3.9.2", Path::new("Cargo.toml")).assert().code(2);
    let error = String::from_utf8_lossy(&output.get_output().stderr).into_owned();
    assert!(error.contains("Cargo.toml"), "{error}");
}
