//! Tests commands on the log of a migrated cluster that a newer Kafka release has continued.

use std::fs::{self, File};
use std::path::PathBuf;

use kraft_bridge_harness::free_port;
use kraft_bridge_metadata::records::{
    FeatureLevelRecord, RegisterControllerRecord, UnregisterControllerRecord,
};
use kraft_bridge_metadata::release::{MetadataVersion, Release};
use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
use kraft_bridge_protocol::control::{ControlRecord, KRaftVersion};
use kraft_bridge_protocol::{OffsetAndEpoch, Timestamp};
use kraft_bridge_raft::storage::file_names;
use kraft_bridge_raft::storage::snapshot_writer::{SnapshotMetadata, SnapshotWriter};
use tempfile::TempDir;

use crate::serve::ELECTION_TIMEOUT;
use crate::support::{capture, controller, kraft_bridge, names};

/// A record of type 127, which no release has.
const UNKNOWN_RECORD: [u8; 4] = [1, 127, 0, 0];

/// The directory of a sole voter, as `migrate` writes it.
struct Migrated {
    _dir: TempDir,
    capture: PathBuf,
    config: PathBuf,
    partition: PathBuf,
    end: OffsetAndEpoch,
}

impl Migrated {
    fn new() -> Migrated {
        let (dir, node) = (tempfile::tempdir().unwrap(), free_port().unwrap());
        let (capture, config) = (capture(dir.path(), &[]), controller(dir.path(), node, &[node]));
        let mut migrate = kraft_bridge();
        migrate.args(["migrate", "--from"]).arg(&capture);
        migrate.arg("--config").arg(&config).assert().success();
        let partition = dir
            .path()
            .join(node.to_string())
            .join(file_names::METADATA_PARTITION);
        let end = names(&partition)
            .iter()
            .find_map(|name| file_names::parse_snapshot(name));
        Migrated {
            _dir: dir,
            capture,
            config,
            partition,
            end: end.unwrap(),
        }
    }

    fn append(&self, mut batch: BatchBuilder, control: bool) {
        let bytes = batch.finish(BatchHeader {
            base_offset: self.end.offset,
            epoch: self.end.epoch,
            timestamp: Timestamp(0),
            control,
        });
        fs::write(self.partition.join(file_names::segment(self.end.offset)), bytes).unwrap();
    }

    fn replace_snapshot(&self, records: &[Vec<u8>]) {
        let file = File::create(self.partition.join(file_names::snapshot(self.end))).unwrap();
        let header = SnapshotMetadata {
            epoch: self.end.epoch,
            timestamp: Timestamp(0),
            last_contained_log_timestamp: Timestamp(0),
            voters: None,
        };
        let mut writer = SnapshotWriter::new(file, header).unwrap();
        records.iter().for_each(|record| writer.push(record).unwrap());
        writer.finish().unwrap();
    }

    /// Asserts that `verify` and two starts fail with `expected`, and that the node began no election.
    fn assert_rejected(&self, expected: &str) {
        let quorum_state = || fs::read(self.partition.join(file_names::QUORUM_STATE)).unwrap();
        let before = quorum_state();
        for error in [self.verify_error(), self.serve_error(), self.serve_error()] {
            assert_eq!(error.matches(expected).count(), 1, "{error}");
            assert!(error.contains("use a newer kraft-bridge"), "{error}");
        }
        assert_eq!(quorum_state(), before);
    }

    fn verify_error(&self) -> String {
        let mut verify = kraft_bridge();
        verify.args(["verify", "--from"]).arg(&self.capture);
        error_of(verify.arg("--target").arg(&self.config))
    }

    fn serve_error(&self) -> String {
        error_of(kraft_bridge().args(["serve", "--config"]).arg(&self.config))
    }
}

fn error_of(command: &mut assert_cmd::Command) -> String {
    let failed = command.timeout(ELECTION_TIMEOUT).assert().code(2);
    String::from_utf8_lossy(&failed.get_output().stderr).into_owned()
}

fn level(feature: &str, level: i16) -> Vec<u8> {
    let record = FeatureLevelRecord::new(feature, level).into();
    MetadataVersion::INITIAL.encode(&record).unwrap()
}

fn next_metadata_version() -> i16 {
    Release::NEWEST.metadata_version().0 + 1
}

#[test]
fn unsupported_level_in_the_log_is_rejected_before_an_election() {
    for (feature, unsupported) in [
        ("metadata.version", next_metadata_version()),
        ("share.version", 100),
        ("future.version", 1),
    ] {
        let migrated = Migrated::new();
        migrated.append([level(feature, unsupported)].into_iter().collect(), false);
        migrated.assert_rejected(&format!("{feature}={unsupported}"));
    }
}

#[test]
fn unsupported_level_in_a_snapshot_is_reported_before_its_new_records() {
    let (migrated, next) = (Migrated::new(), next_metadata_version());
    migrated.replace_snapshot(&[level("metadata.version", next), UNKNOWN_RECORD.to_vec()]);
    migrated.assert_rejected(&format!("metadata.version={next}"));
}

#[test]
fn unsupported_kraft_version_is_rejected_before_an_election() {
    let migrated = Migrated::new();
    let version = KRaftVersion {
        kraft_version: 2,
        ..Default::default()
    };
    let (key, value) = ControlRecord::KRaftVersion(version).encode();
    let mut batch = BatchBuilder::default();
    batch.push(Some(&key), &value);
    migrated.append(batch, true);
    migrated.assert_rejected("kraft.version=2");
}

#[test]
fn unknown_record_type_is_reported_once() {
    let migrated = Migrated::new();
    migrated.append([UNKNOWN_RECORD.to_vec()].into_iter().collect(), false);
    for error in [migrated.verify_error(), migrated.serve_error()] {
        assert_eq!(error.matches("record type is 127").count(), 1, "{error}");
    }
}

#[test]
fn log_with_an_unregistered_controller_is_dumped_and_verified() {
    let migrated = Migrated::new();
    let records = [
        RegisterControllerRecord::default().into(),
        UnregisterControllerRecord::default().into(),
    ];
    let encoded = records.map(|record| Release::NEWEST.metadata_version().encode(&record).unwrap());
    migrated.append(encoded.into_iter().collect(), false);

    let segment = migrated.partition.join(file_names::segment(migrated.end.offset));
    let dumped = kraft_bridge().arg("dump").arg(segment).assert().success();
    let dumped = String::from_utf8_lossy(&dumped.get_output().stdout);
    assert!(dumped.contains("UnregisterController"), "{dumped}");

    let mut verify = kraft_bridge();
    verify.args(["verify", "--from"]).arg(&migrated.capture);
    verify.arg("--target").arg(&migrated.config).assert().success();
}
