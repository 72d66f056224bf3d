//! Tests `migrate`, `capture` and the source options they share.

use std::fs;

use serde_json::Value;

use crate::support::{controller, controller_with, data_directory, encrypted_capture, kraft_bridge, tree};

/// Arguments that accept the blockers in the fixture's data directory.
const ACCEPT: [&str; 4] = [
    "--accept",
    "undecodable@/brokers/topics/topic-9",
    "--accept",
    "brokers-running",
];

/// Builds a `migrate` command for the fixture, accepting its corrupt topic and its running broker.
fn migrate() -> assert_cmd::Command {
    let mut command = kraft_bridge();
    command
        .arg("migrate")
        .args(ACCEPT)
        .arg("--from")
        .arg(data_directory());
    command
}

#[test]
fn corrupt_topic_and_running_broker_are_blockers() {
    let dir = tempfile::tempdir().unwrap();
    let output = kraft_bridge()
        .args(["migrate", "--json", "--from"])
        .arg(data_directory())
        .arg("--output")
        .arg(dir.path().join("out"))
        .assert()
        .code(1);
    let result: Value = serde_json::from_slice(&output.get_output().stdout).unwrap();
    assert_eq!(result["blockers"], 2);
    assert!(tree(dir.path()).is_empty());
}

#[test]
fn dry_run_reports_records_and_writes_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let config = controller(dir.path(), 3000, &[3000]);
    let before = tree(dir.path());
    let output = migrate()
        .args(["--dry-run", "--json", "--config"])
        .arg(&config)
        .assert()
        .success();
    let result: Value = serde_json::from_slice(&output.get_output().stdout).unwrap();
    assert_eq!(result["records"]["TopicRecord"], 10);
    assert_eq!(tree(dir.path()), before);
}

#[test]
fn controllers_get_identical_logs_across_runs() {
    let dir = tempfile::tempdir().unwrap();
    let voters = [3000, 3001, 3002];
    let configs = voters.map(|node| controller(dir.path(), node, &voters));
    migrate()
        .arg("--config")
        .arg(&configs[0])
        .arg("--config")
        .arg(&configs[1])
        .assert()
        .success();
    migrate().arg("--config").arg(&configs[2]).assert().success();
    let logs = voters.map(|node| tree(&dir.path().join(node.to_string()).join("__cluster_metadata-0")));
    assert_eq!(logs[0].len(), 4);
    assert_eq!(logs[0], logs[1]);
    assert_eq!(logs[0], logs[2]);
}

#[test]
fn non_empty_directory_blocks_all_writes() {
    let dir = tempfile::tempdir().unwrap();
    let voters = [3000, 3001];
    let configs = voters.map(|node| controller(dir.path(), node, &voters));
    fs::create_dir(dir.path().join("3001")).unwrap();
    fs::write(dir.path().join("3001/precious"), "x").unwrap();
    let before = tree(dir.path());
    let output = migrate()
        .arg("--config")
        .arg(&configs[0])
        .arg("--config")
        .arg(&configs[1])
        .assert()
        .code(2);
    let error = String::from_utf8_lossy(&output.get_output().stderr).into_owned();
    assert!(
        error.contains("3001: directory is not empty (it contains precious)"),
        "{error}"
    );
    assert_eq!(tree(dir.path()), before);
}

#[test]
fn capture_and_its_source_migrate_identically() {
    let dir = tempfile::tempdir().unwrap();
    let capture = dir.path().join("cluster.capture");
    kraft_bridge()
        .args(["capture", "--from"])
        .arg(data_directory())
        .arg("--output")
        .arg(&capture)
        .assert()
        .success();
    let config = controller(dir.path(), 3000, &[3000]);
    let written = |from: &std::path::Path| {
        let mut command = kraft_bridge();
        command.arg("migrate").args(ACCEPT).arg("--from").arg(from);
        command.arg("--config").arg(&config).assert().success();
        let written = tree(&dir.path().join("3000"));
        fs::remove_dir_all(dir.path().join("3000")).unwrap();
        written
    };
    assert_eq!(written(&capture), written(&data_directory()));
}

#[test]
fn encrypted_capture_requires_its_passphrase() {
    let dir = tempfile::tempdir().unwrap();
    let (capture, passphrase) = encrypted_capture(dir.path());
    let offsets = || {
        let mut command = kraft_bridge();
        command.args(["offsets", "--from"]).arg(&capture);
        command
    };
    offsets().assert().code(2);
    offsets()
        .arg("--passphrase-file")
        .arg(&passphrase)
        .assert()
        .success();
}

#[test]
fn dynamic_voter_directory_id_is_in_the_snapshot() {
    let dir = tempfile::tempdir().unwrap();
    let quorum = "controller.quorum.bootstrap.servers=localhost:3000";
    let config = controller_with(dir.path(), 3000, quorum);
    migrate().arg("--config").arg(&config).assert().success();
    let written = tree(&dir.path().join("3000"));
    let identity = String::from_utf8_lossy(&written[std::path::Path::new("meta.properties")]).into_owned();
    let directory_id = identity
        .lines()
        .find_map(|line| line.strip_prefix("directory.id="))
        .unwrap();
    let id: kraft_bridge_protocol::Uuid = directory_id.parse().unwrap();
    let (_, snapshot) = written
        .iter()
        .find(|(path, _)| {
            path.starts_with("__cluster_metadata-0")
                && path
                    .extension()
                    .is_some_and(|extension| extension == "checkpoint")
        })
        .unwrap();
    assert!(snapshot.windows(16).any(|bytes| bytes == id.0));
}

/// Otherwise each would elect itself, and brokers would be split across several clusters.
#[test]
fn dynamic_voters_must_be_migrated_together() {
    let dir = tempfile::tempdir().unwrap();
    let quorum = "controller.quorum.bootstrap.servers=localhost:3000,localhost:3001";
    let config = controller_with(dir.path(), 3000, quorum);
    let output = migrate().arg("--config").arg(&config).assert().code(1);
    let result = String::from_utf8_lossy(&output.get_output().stdout).into_owned();
    assert!(result.contains("[voters-missing]"), "{result}");
    let accepted = migrate()
        .args(["--accept", "voters-missing"])
        .arg("--config")
        .arg(&config)
        .assert();
    accepted.success();
}

#[test]
fn broker_config_is_rejected() {
    let dir = tempfile::tempdir().unwrap();
    let config = dir.path().join("broker.properties");
    fs::write(
        &config,
        "process.roles=broker\nnode.id=1\ncontroller.listener.names=CONTROLLER\nlisteners=PLAINTEXT://:9092\n\
         controller.quorum.voters=3000@localhost:9093\nlog.dirs=/nowhere\n",
    )
    .unwrap();
    let output = migrate().arg("--config").arg(&config).assert().code(2);
    let error = String::from_utf8_lossy(&output.get_output().stderr).into_owned();
    assert!(
        error.contains("pass the controllers' configuration files here"),
        "{error}"
    );
}

#[test]
fn invalid_source_is_rejected() {
    let output = kraft_bridge()
        .args(["offsets", "--from", "Cargo.toml"])
        .assert()
        .code(2);
    let error = String::from_utf8_lossy(&output.get_output().stderr).into_owned();
    assert!(error.contains("--from Cargo.toml"), "{error}");
}
