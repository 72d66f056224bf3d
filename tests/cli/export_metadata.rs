//! Tests `export-metadata` on a log that `migrate` wrote.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use kraft_bridge_files::DirLock;
use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
use kraft_bridge_protocol::{Epoch, Offset, Timestamp};
use kraft_bridge_raft::storage::file_names;
use serde_json::Value;

use crate::support::{capture, kraft_bridge};

/// Migrates a cluster into `dir/log`, and returns the controller's file.
fn migrate(dir: &Path) -> PathBuf {
    let config = dir.join("controller.properties");
    let text = format!(
        "process.roles=controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\nlog.dirs={}\n\
         listeners=CONTROLLER://h1:9093\ncontroller.quorum.voters=1@h1:9093,2@h2:9093,3@h3:9093\n",
        dir.join("log").display()
    );
    fs::write(&config, text).unwrap();
    let source = capture(dir, &[("/brokers/topics/t", r#"{"partitions":{"0":[7]}}"#)]);
    let mut command = kraft_bridge();
    command
        .args(["migrate", "--from"])
        .arg(source)
        .arg("--config")
        .arg(&config)
        .assert()
        .success();
    config
}

fn export(config: &Path) -> assert_cmd::assert::Assert {
    let mut command = kraft_bridge();
    command
        .args(["export-metadata", "--json", "--config"])
        .arg(config);
    command
        .arg("--output")
        .arg(config.with_file_name("exports"))
        .assert()
}

fn exported(config: &Path) -> Value {
    serde_json::from_slice(&export(config).success().get_output().stdout).unwrap()
}

#[test]
fn export_is_private_and_live_while_the_controller_runs() {
    let dir = tempfile::tempdir().unwrap();
    let config = migrate(dir.path());
    let output = exported(&config);
    assert_eq!(output["isLive"], false);
    let file = fs::metadata(output["file"].as_str().unwrap()).unwrap();
    assert_eq!(file.permissions().mode() & 0o777, 0o600);

    let _running = DirLock::try_acquire(&dir.path().join("log")).unwrap().unwrap();
    assert_eq!(exported(&config)["isLive"], true);
}

#[test]
fn torn_last_batch_is_skipped_but_corruption_is_an_error() {
    let dir = tempfile::tempdir().unwrap();
    let config = migrate(dir.path());
    let end = exported(&config)["endOffset"].as_i64().unwrap();
    let no_op = |offset| {
        let mut batch = BatchBuilder::default();
        batch.push(None, &[1, 20, 0, 0]);
        batch.finish(BatchHeader {
            base_offset: Offset(offset),
            epoch: Epoch(9),
            timestamp: Timestamp(0),
            control: false,
        })
    };
    let segment = dir.path().join("log").join(file_names::METADATA_PARTITION);
    let segment = segment.join(file_names::segment(Offset(end)));
    let mut bytes = [no_op(end), no_op(end + 1)].concat();
    bytes.pop();
    fs::write(&segment, &bytes).unwrap();
    assert_eq!(exported(&config)["endOffset"], end + 1);

    bytes[40] ^= 1;
    fs::write(&segment, &bytes).unwrap();
    export(&config).code(2);
}

#[test]
fn export_of_a_minority_is_rejected_before_zookeeper_is_read() {
    let dir = tempfile::tempdir().unwrap();
    exported(&migrate(dir.path()));
    let mut command = kraft_bridge();
    command.args("revert-metadata --from exports --to 3.9 --old-config zk.properties --apply".split(' '));
    let error = command
        .current_dir(dir.path())
        .assert()
        .code(2)
        .get_output()
        .stderr
        .clone();
    assert!(String::from_utf8(error).unwrap().contains("majority"));
}
