//! Captures with and without the ACLs that the authorizer keeps in a separate ensemble
//! (`authorizer.zookeeper.url`).

use std::fs;
use std::path::{Path, PathBuf};

use kraft_bridge_migration::capture::file::SecretsMode;
use kraft_bridge_migration::capture::{Capture, CaptureFile, CaptureFileWriter, WithAclStore};
use serde_json::Value;
use tempfile::TempDir;

use crate::support::kraft_bridge;

fn fixture(name: &str) -> PathBuf {
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/captures");
    fixtures.join(name)
}

/// Returns a capture of only the cluster's own ensemble.
fn without_acls() -> PathBuf {
    fixture("kafka-3.9.2.capture")
}

/// Returns a capture of both ensembles, as `capture` writes it when given `server.properties`.
fn with_acls(dir: &TempDir) -> PathBuf {
    let ensemble = || Box::new(CaptureFile::open(&without_acls(), None).unwrap());
    let file = dir.path().join("cluster.capture");
    let mut writer = CaptureFileWriter::create(&file, SecretsMode::Included).unwrap();
    let summary = WithAclStore::new(ensemble(), ensemble()).read(&mut writer);
    writer.finish(&summary.unwrap()).unwrap();
    file
}

/// Runs a command on a capture, for a broker with a separate ACL ensemble. Returns its JSON and exit code.
fn run_json(dir: &TempDir, command: &str, from: &Path, arguments: &[&str]) -> (Value, i32) {
    let broker = fs::read_to_string(fixture("kafka-3.9.2.properties")).unwrap();
    let old_config = dir.path().join("server.properties");
    fs::write(
        &old_config,
        format!("{broker}\nauthorizer.zookeeper.url=zk9:2181/acls\n"),
    )
    .unwrap();
    let mut process = kraft_bridge();
    process.args([command, "--json", "--from"]).arg(from);
    process.arg("--old-config").arg(old_config).args(arguments);
    let output = process.output().unwrap();
    let json = serde_json::from_slice(&output.stdout).unwrap();
    (json, output.status.code().unwrap())
}

fn codes(notices: &Value) -> Vec<&str> {
    let notices = notices.as_array().unwrap().iter();
    notices.map(|notice| notice["code"].as_str().unwrap()).collect()
}

#[test]
fn capture_with_acl_store_migrates_and_verifies() {
    let dir = tempfile::tempdir().unwrap();
    let (out, capture) = (dir.path().join("out"), with_acls(&dir));
    let out = out.to_str().unwrap();

    let (migrated, code) = run_json(&dir, "migrate", &capture, &["--output", out]);
    assert_eq!((&migrated["blockers"], code), (&Value::from(0), 0));
    let (report, code) = run_json(&dir, "verify", &capture, &["--target", out]);

    assert_eq!((report["verdict"].as_str(), code), (Some("equal"), 0));
    assert!(report["totals"]["acls"]["zookeeper"].as_u64() > Some(0));
}

#[test]
fn capture_without_acl_store_is_inconclusive_for_acls() {
    let dir = tempfile::tempdir().unwrap();
    let (out, capture) = (dir.path().join("out"), without_acls());
    let out = out.to_str().unwrap();

    let (blocked, code) = run_json(&dir, "migrate", &capture, &["--output", out]);
    assert!(codes(&blocked["findings"]).contains(&"acl-store-not-read"));
    assert_eq!(code, 1);
    let accept_args = ["--accept", "acl-store-not-read", "--output", out];
    assert_eq!(run_json(&dir, "migrate", &capture, &accept_args).1, 0);

    let (report, code) = run_json(&dir, "verify", &capture, &["--target", out]);
    assert_eq!((report["verdict"].as_str(), code), (Some("inconclusive"), 2));
    assert_eq!(codes(&report["notCompared"]), ["acl-store-not-read"; 2]);
    let topics = ["--target", out, "--only", "topics,partitions"];
    let (report, code) = run_json(&dir, "verify", &capture, &topics);
    assert_eq!((report["verdict"].as_str(), code), (Some("equal"), 0));
}
