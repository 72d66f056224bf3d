//! Tests with logs and snapshots written by Apache Kafka controllers (`fixtures/logs`). Replaying a log up to
//! a snapshot's end offset yields that snapshot's image, for kraft-bridge's snapshots too.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use kraft_bridge_harness::versions::KAFKA_NEWEST;
use kraft_bridge_metadata::image::{MetadataImage, Replay};
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::{Offset, Timestamp};
use kraft_bridge_raft::log::{Directory, Log, LogConfig};
use kraft_bridge_raft::storage::batch_reader::{BatchFile, Entry, ReadError};
use kraft_bridge_raft::storage::file_names;
use kraft_bridge_raft::storage::log_dir::LogDir;
use kraft_bridge_raft::storage::snapshot_writer::{SnapshotMetadata, SnapshotWriter};

fn log(release: &str) -> PathBuf {
    let logs = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/logs");
    logs.join(release).join("__cluster_metadata-0")
}

/// Replays the records of `file` up to `end_offset` (exclusive).
fn image(file: &Path, end_offset: Offset) -> MetadataImage {
    let mut replay = Replay::default();
    let mut reader = BatchFile::open(file).unwrap();
    reader
        .for_each(|position, entry| {
            if let Entry::Data(bytes) = entry
                && position.offset < end_offset
            {
                let (record, _) = MetadataRecord::decode(bytes).unwrap();
                replay.push(position.offset, record).unwrap();
            }
            Ok::<(), ReadError>(())
        })
        .unwrap();
    assert_eq!(replay.open_transaction(), None);
    replay.image().clone()
}

/// Sorts each broker's features, since Kafka's snapshots do not preserve their order.
fn canonical(mut image: MetadataImage) -> MetadataImage {
    for broker in Arc::make_mut(&mut image.brokers).values_mut() {
        broker.features.sort_by(|a, b| a.name.cmp(&b.name));
    }
    image
}

fn assert_log_matches_snapshots(release: &str, snapshots: usize) {
    let segment = log(release).join(file_names::segment(Offset(0)));
    let mut compared = 0;
    for entry in std::fs::read_dir(log(release)).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        // The file at offset 0 holds bootstrap records (KIP-1170), not the state at that offset.
        let Some(id) = file_names::parse_snapshot(&name).filter(|id| id.offset > Offset(0)) else {
            continue;
        };
        let (log, snapshot) = (image(&segment, id.offset), image(&path, Offset(i64::MAX)));
        assert_eq!(canonical(log), canonical(snapshot), "{name}");
        compared += 1;
    }
    assert_eq!(compared, snapshots);
}

#[test]
fn kafka_3_9_log_replays_to_its_snapshots() {
    assert_log_matches_snapshots("3.9.2", 2);
}

#[test]
fn newest_kafka_log_replays_to_its_snapshots() {
    assert_log_matches_snapshots(KAFKA_NEWEST, 1);
}

/// Snapshots a Kafka log while appending to it. The snapshot must hold the image from before the appends.
fn assert_snapshot_during_appends(release: &str) {
    let dir = tempfile::tempdir().unwrap();
    let partition = dir.path().join(file_names::METADATA_PARTITION);
    std::fs::create_dir(&partition).unwrap();
    for name in [
        file_names::segment(Offset(0)),
        file_names::QUORUM_STATE.to_owned(),
    ] {
        std::fs::copy(log(release).join(&name), partition.join(&name)).unwrap();
    }
    let mut log = Log::open(
        Arc::new(Directory::open(&partition).unwrap()),
        LogConfig::default(),
    )
    .unwrap();
    let (id, timestamp) = (log.end(), Timestamp(1_800_000_000_000));
    log.advance_high_watermark(id.offset);
    let expected = image(&partition.join(file_names::segment(Offset(0))), id.offset);
    let mut file = log.create_snapshot(id).unwrap();
    let header = SnapshotMetadata {
        epoch: id.epoch,
        timestamp,
        last_contained_log_timestamp: timestamp,
        voters: None,
    };

    let mut writer = SnapshotWriter::new(&mut file, header).unwrap();
    for record in expected.encoded_records() {
        let mut no_op = BatchBuilder::default();
        no_op.push(None, &[1, 20, 0, 0]);
        log.append(&mut no_op, id.epoch, timestamp, false).unwrap();
        writer.push(&record.unwrap()).unwrap();
    }
    writer.finish().unwrap();
    log.freeze_snapshot(&file).unwrap();

    let actual = image(&partition.join(file_names::snapshot(id)), Offset(i64::MAX));
    assert_eq!(actual, expected);
    let listed = LogDir::open(&partition).unwrap();
    let end = listed.for_each(|_, _| Ok::<(), ReadError>(())).unwrap();
    assert_eq!(end, log.end());
    assert!(end > id);
}

#[test]
fn kafka_3_9_log_is_snapshotted_during_appends() {
    assert_snapshot_during_appends("3.9.2");
}

#[test]
fn newest_kafka_log_is_snapshotted_during_appends() {
    assert_snapshot_during_appends(KAFKA_NEWEST);
}
