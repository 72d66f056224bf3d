//! Builders for records and replicas, shared by the tests of the conversion and the inspection.

mod conversion;
mod findings;
mod leftovers;

use std::fs;
use std::path::PathBuf;

use kraft_bridge_diagnostics::Finding;
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
use tempfile::TempDir;

use super::CoordinatorTopic::{Offsets, ShareState, Transactions};
use super::schemas::*;
use super::*;
use crate::BrokerDirError;

const KAFKA_OFFSETS: &[u8] = include_bytes!("../../../../../fixtures/coordinators/consumer-offsets.segment");
const KAFKA_TRANSACTIONS: &[u8] =
    include_bytes!("../../../../../fixtures/coordinators/transaction-state.segment");

const DAY: i64 = 24 * 60 * 60 * 1000;
/// The time of the revert, which precedes the records of the fixtures.
const NOW: i64 = 100 * DAY;

/// Returns a conversion with a retention of seven days.
fn to(release: &str) -> Conversion {
    Conversion {
        release: release.parse().unwrap(),
        now: Timestamp(NOW),
        offsets_retention: Duration::from_hours(7 * 24),
        upgraded_groups: BTreeSet::new(),
    }
}

/// A replica in a temporary log directory.
struct Replica {
    log_dir: TempDir,
    path: PathBuf,
}

impl Replica {
    /// Creates a replica whose segments have the base offsets 0, 1 and so on.
    fn new(name: &str, segments: &[&[u8]]) -> Replica {
        let log_dir = tempfile::tempdir().unwrap();
        let replica = Replica {
            path: log_dir.path().join(name),
            log_dir,
        };
        fs::create_dir(&replica.path).unwrap();
        for (index, bytes) in segments.iter().enumerate() {
            fs::write(replica.segment(index), bytes).unwrap();
        }
        replica
    }

    fn segment(&self, index: usize) -> PathBuf {
        self.path.join(format!("{index:020}.log"))
    }

    /// Converts the first segment.
    fn convert(&self, topic: CoordinatorTopic, release: &str) -> Result<Vec<u8>, BrokerDirError> {
        let mut out = Vec::new();
        convert_segment(topic, &self.segment(0), &to(release), &mut out)?;
        Ok(out)
    }

    fn inspect(&self, topic: CoordinatorTopic, release: &str) -> Result<Vec<Finding>, BrokerDirError> {
        Ok(inspect_replica(topic, &self.path, &to(release), false)?.findings)
    }
}

fn replica(segment: &[u8]) -> Replica {
    Replica::new("replica-0", &[segment])
}

fn key(record_type: i16, strings: &[&str]) -> Vec<u8> {
    let mut key = record_type.to_be_bytes().to_vec();
    for string in strings {
        key.extend(i16::try_from(string.len()).unwrap().to_be_bytes());
        key.extend(string.bytes());
    }
    key
}

fn commit_key(group: &str, partition: i32) -> Vec<u8> {
    [key(1, &[group, "orders"]), partition.to_be_bytes().to_vec()].concat()
}

/// Returns a commit at `time`. In version 1, it expires a day later.
fn commit_value(version: i16, time: i64) -> Vec<u8> {
    let commit = OffsetCommitValue {
        offset: Offset(5),
        metadata: Some(String::new()),
        commit_timestamp: Timestamp(time),
        expire_timestamp: Timestamp(time + DAY),
        ..OffsetCommitValue::default()
    };
    encode(&commit, version).unwrap()
}

fn batch_at(time: i64, records: &[(Vec<u8>, Vec<u8>)]) -> Vec<u8> {
    let mut builder = BatchBuilder::default();
    for (key, value) in records {
        builder.push(Some(key), value);
    }
    builder.finish(BatchHeader {
        timestamp: Timestamp(time),
        ..BatchHeader::default()
    })
}

fn batch(key: Vec<u8>, value: Vec<u8>) -> Vec<u8> {
    batch_at(NOW, &[(key, value)])
}

/// Updates the checksum of a batch in format v2.
fn seal(batch: &mut [u8]) {
    let checksum = crc32c::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&checksum.to_be_bytes());
}
