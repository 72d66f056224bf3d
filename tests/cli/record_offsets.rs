//! `record-offsets`, and the errors of `verify --offsets` that need no broker.

use std::fs;
use std::path::Path;

use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
use kraft_bridge_protocol::{Epoch, Offset, Timestamp};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::kraft_bridge;

fn batch(base_offset: i64, records: &[(&[u8], &[u8])]) -> Vec<u8> {
    let mut batch = BatchBuilder::default();
    records
        .iter()
        .for_each(|(key, value)| batch.push(Some(key), value));
    batch.finish(BatchHeader {
        base_offset: Offset(base_offset),
        epoch: Epoch(2),
        timestamp: Timestamp(1_000),
        control: false,
    })
}

fn write(dir: &TempDir, path: &str, content: impl AsRef<[u8]>) {
    let path = dir.path().join(path);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
}

/// Returns a stopped broker with offsets 20 to 22 of `orders-0`, and a commit of group `g` before a torn
/// batch.
fn broker() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    // Version 3 with offset 21, then the leader epoch, the metadata and the commit time.
    let value = [&b"\0\x03\0\0\0\0\0\0\0\x15"[..], &[0; 4 + 2 + 8]].concat();
    let commit = batch(0, &[(b"\0\x01\0\x01g\0\x06orders\0\0\0\0", &value)]);
    write(&dir, "server.properties", "log.dirs=data");
    write(
        &dir,
        "data/meta.properties",
        "version=0\nbroker.id=7\ncluster.id=other",
    );
    write(&dir, "data/replication-offset-checkpoint", "0\n1\norders 0 22\n");
    write(&dir, "data/log-start-offset-checkpoint", "0\n1\norders 0 21\n");
    write(
        &dir,
        "data/orders-0/00000000000000000020.log",
        batch(20, &[(&b"k"[..], &b"v"[..]); 3]),
    );
    write(&dir, "data/orders-1.0123-delete/00000000000000000000.log", "");
    write(
        &dir,
        "data/__consumer_offsets-0/00000000000000000000.log",
        [&commit, &commit[..30]].concat(),
    );
    dir
}

fn record(dir: &TempDir) -> assert_cmd::assert::Assert {
    let arguments = ["record-offsets", "--config=server.properties", "--output=offsets"];
    kraft_bridge().current_dir(dir).args(arguments).assert()
}

fn stderr(assert: assert_cmd::assert::Assert) -> String {
    String::from_utf8(assert.code(2).get_output().stderr.clone()).unwrap()
}

#[test]
fn offsets_come_from_checkpoints_and_segments() {
    let dir = broker();
    record(&dir).success();

    let file = fs::read(dir.path().join("offsets/broker-7.offsets.json")).unwrap();
    let replicas = serde_json::from_slice::<Value>(&file).unwrap()["replicas"].take();
    assert_eq!(replicas.as_array().unwrap().len(), 2);
    assert_eq!(replicas[0]["groups"], json!({"g": {"orders": {"0": 21}}}));
    let expected = json!({
        "topic": "orders", "partition": 0, "logStartOffset": 21, "highWatermark": 22, "logEndOffset": 23,
        "leaderEpoch": null, "oldestTimestamp": 1000,
    });
    assert_eq!(replicas[1], expected);
}

#[test]
fn unusable_directory_is_an_error_and_writes_nothing() {
    for (file, content, expected) in [
        (
            "data/__cluster_metadata-0/00000000000000000000.log",
            "records",
            "has run in KRaft mode",
        ),
        (
            "data/replication-offset-checkpoint",
            "0\n1\norders 0\n",
            "malformed entry",
        ),
        (
            "data/__consumer_offsets-0/00000000000000000001.log",
            "",
            "incomplete batch",
        ),
        ("server.properties", "log.dirs=data,unmounted", "unmounted"),
        (
            "server.properties",
            "log.dirs=data/orders-0",
            "contains meta.properties",
        ),
    ] {
        let dir = broker();
        write(&dir, file, content);

        let error = stderr(record(&dir));

        assert!(error.contains(expected), "{error}");
        assert!(!dir.path().join("offsets").exists());
    }
}

#[test]
fn verify_rejects_offsets_from_another_cluster() {
    let dir = broker();
    record(&dir).success();
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/captures");
    let with_source = |arguments: &[&str]| {
        let mut command = kraft_bridge();
        command.current_dir(&dir).args(arguments);
        command.arg("--from").arg(fixtures.join("kafka-3.9.2.capture"));
        command
            .arg("--old-config")
            .arg(fixtures.join("kafka-3.9.2.properties"));
        command.assert()
    };
    with_source(&["migrate", "--output=out"]).success();

    let plain = with_source(&["verify", "--target=out"]).success();
    let text = String::from_utf8_lossy(&plain.get_output().stdout);
    assert!(
        text.contains("\nequal: metadata is equal; messages were not checked"),
        "{text}"
    );
    for (offsets, expected) in [
        (&["offsets"][..], "belongs to cluster other"),
        (
            &["offsets", "offsets/broker-7.offsets.json"],
            "duplicate file for broker 7",
        ),
        (&["data"], "contains no *.offsets.json"),
        (
            &["server.properties"],
            "not a file written by `kraft-bridge step record-offsets`",
        ),
    ] {
        let arguments = [
            &[
                "verify",
                "--target=out",
                "--bootstrap-server=127.0.0.1:1",
                "--offsets",
            ],
            offsets,
        ]
        .concat();
        let error = stderr(with_source(&arguments));
        assert!(error.contains(expected), "{error}");
    }
}
