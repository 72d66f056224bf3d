//! Apache Kafka and this crate's log use one directory in turn, with many small segments. Kafka's dump tool
//! verifies the files that this crate wrote.
//!
//! ```text
//! format ─▶ Kafka, killed ─▶ Log, closed ─▶ dump tool
//!                                  └─▶ Kafka, stopped ─▶ Log, not closed ─▶ Kafka ─▶ Log
//! ```

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{Process, Product, QuorumConfig, free_port, kafka, libs};
use kraft_bridge_protocol::batch::{Batch, BatchBuilder};
use kraft_bridge_protocol::control::{ControlRecord, LeaderChange, LeaderChangeVoter};
use kraft_bridge_protocol::{Epoch, NodeId, Offset, Timestamp, Uuid};
use kraft_bridge_raft::format::{NodeFormat, VoterSet, format_empty};
use kraft_bridge_raft::log::{Directory, Log, LogConfig};
use kraft_bridge_raft::storage::file_names;
use kraft_bridge_raft::storage::quorum_state::QuorumState;

const NODE: NodeId = NodeId(3000);
/// `metadata.version` at level 21, which both releases support.
const FEATURE: &[u8] = b"\x01\x0c\x00\x11metadata.version\x00\x15\x00";
/// An encoded `NoOpRecord`.
const NO_OP: &[u8] = &[1, 20, 0, 0];
/// Later than any timestamp that Kafka writes, so that timestamps increase.
const NOW: Timestamp = Timestamp(4_000_000_000_000);

struct Node {
    dir: tempfile::TempDir,
    config: PathBuf,
    version: &'static str,
}

impl Node {
    fn formatted(version: &'static str) -> Node {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("data");
        let format = NodeFormat {
            node_id: NODE,
            cluster_id: "bXktY2x1c3Rlci1pZC0xMg".to_owned(),
            metadata_log_dir: data.clone(),
            log_dirs: vec![(data.clone(), Uuid::from_u128(0x77))],
            allow_topic_data: false,
            voters: VoterSet::Static(vec![NODE]),
            timestamp: Timestamp(0),
            bootstrap: vec![FEATURE.to_vec()],
        };
        format_empty(&format).unwrap();
        let port = free_port().unwrap();
        let config = dir.path().join("controller.properties");
        let settings = QuorumConfig::single(NODE.0, port).controller(NODE.0, &data);
        settings.write(&config).unwrap();
        Node { dir, config, version }
    }

    fn partition(&self) -> PathBuf {
        self.dir.path().join("data").join(file_names::METADATA_PARTITION)
    }

    /// Runs Kafka on the directory until it is ready, ends it with `stop`, and checks its output for errors.
    fn run_jvm<T>(&self, stop: fn(Process) -> anyhow::Result<T>) {
        let mut kafka = kafka::start(self.version, &self.config, &[]).unwrap();
        // Kafka can report its start before it has written the bootstrap records.
        let has_feature = |_: &str| {
            let segment = fs::read(&self.files("log")[0])?;
            Ok(segment.windows(FEATURE.len()).any(|bytes| bytes == FEATURE))
        };
        kafka.wait_until(Duration::from_secs(60), has_feature).unwrap();
        let output = kafka.output().unwrap();
        stop(kafka).unwrap();
        // Log4j 2 prints this for a Log4j 1 configuration, but continues.
        for line in output
            .lines()
            .filter(|line| !line.contains("Reconfiguration failed"))
        {
            for pattern in ["ERROR", "orrupt", "runcating"] {
                assert!(!line.contains(pattern), "{}: {line}", self.version);
            }
        }
    }

    /// Opens the log with segments of a few batches.
    fn log(&self) -> Log {
        let config = LogConfig {
            segment_bytes: 6000,
            ..LogConfig::default()
        };
        Log::open(Arc::new(Directory::open(&self.partition()).unwrap()), config).unwrap()
    }

    fn files(&self, suffix: &str) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.partition()).unwrap();
        let paths = entries.map(|entry| entry.unwrap().path());
        let mut paths: Vec<PathBuf> = paths
            .filter(|path| path.extension().is_some_and(|extension| extension == suffix))
            .collect();
        paths.sort();
        paths
    }

    /// Returns the output of Kafka's dump tool for `files`.
    fn dump(&self, files: &[PathBuf]) -> String {
        let class = match self.version {
            KAFKA_3_9 => "kafka.tools.DumpLogSegments",
            _ => "org.apache.kafka.tools.DumpLogSegments",
        };
        let classpath = format!("{}/*", libs(Product::Kafka, self.version).unwrap().display());
        let files: Vec<String> = files.iter().map(|path| path.display().to_string()).collect();
        let output = Command::new("java")
            .args(["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp"])
            .args([
                &classpath,
                class,
                "--cluster-metadata-decoder",
                "--verify-index-only",
            ])
            .args(["--files", &files.join(",")])
            .output()
            .expect("apt-get install openjdk-17-jdk-headless");
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.success(), "{text}");
        text
    }
}

/// Appends a new epoch: a LeaderChange batch and 200 batches of no-op records.
fn append_epoch(log: &mut Log) {
    let state = log.quorum_state().unwrap().clone();
    let epoch = Epoch(state.leader_epoch.0 + 1);
    let voter = LeaderChangeVoter {
        voter_id: NODE,
        ..Default::default()
    };
    log.write_quorum_state(QuorumState {
        leader_epoch: epoch,
        leader: Some(NODE),
        voted: None,
        ..state
    })
    .unwrap();
    let change = ControlRecord::LeaderChange(LeaderChange {
        leader_id: NODE,
        voters: vec![voter.clone()],
        granting_voters: vec![voter],
        ..Default::default()
    });
    let mut batch = BatchBuilder::default();
    let (key, value) = change.encode();
    batch.push(Some(&key), &value);
    log.append(&mut batch, epoch, NOW, true).unwrap();
    for number in 0..200 {
        batch.push(None, NO_OP);
        batch.push(None, NO_OP);
        let time = Timestamp(NOW.0 + number);
        log.append(&mut batch, epoch, time, false).unwrap();
    }
    log.flush().unwrap();
}

/// Reads the entire log.
fn bytes(log: &Log) -> Vec<u8> {
    let (mut bytes, mut offset, end) = (Vec::new(), log.start_offset(), log.end().offset);
    while offset < end {
        let read = log.read(offset, end, 1 << 20).unwrap();
        offset = end_offset(&read);
        bytes.extend(read);
    }
    bytes
}

fn end_offset(mut batches: &[u8]) -> Offset {
    let mut end = Offset(0);
    while !batches.is_empty() {
        let (batch, length) = Batch::decode(batches).unwrap();
        (end, batches) = (batch.end_offset(), &batches[length..]);
    }
    end
}

fn alternate_with_kafka(version: &'static str) {
    let node = Node::formatted(version);
    node.run_jvm(Process::kill);

    let mut log = node.log();
    let kafka_bytes = bytes(&log);
    assert!(log.end().epoch >= Epoch(1) && log.end().offset > Offset(0));
    append_epoch(&mut log);
    let written = bytes(&log);
    assert!(written.starts_with(&kafka_bytes));
    log.close().unwrap();

    assert!(node.files("log").len() > 3);
    for suffix in ["log", "index", "timeindex"] {
        let text = node.dump(&node.files(suffix));
        for pattern in ["rror", "xception", "ismatch", "isvalid: false"] {
            assert!(!text.contains(pattern), "{version}, {suffix}: {text}");
        }
    }

    node.run_jvm(Process::stop);

    let mut log = node.log();
    assert!(
        bytes(&log).starts_with(&written),
        "{version}: Kafka kept every byte"
    );
    append_epoch(&mut log);
    let written = bytes(&log);
    let end = log.end();
    // Drop without closing, as in a crash.
    drop(log);

    node.run_jvm(Process::stop);

    let log = node.log();
    assert!(
        bytes(&log).starts_with(&written),
        "{version}: Kafka kept every byte"
    );
    assert!(log.end() > end && log.end().epoch > end.epoch);
}

#[test]
fn log_directory_is_interchangeable_with_kafka_3_9() {
    alternate_with_kafka(KAFKA_3_9);
}

#[test]
fn log_directory_is_interchangeable_with_newest_kafka() {
    alternate_with_kafka(KAFKA_NEWEST);
}
