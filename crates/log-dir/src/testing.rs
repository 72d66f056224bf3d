//! Test builders for log directories and expected state.

use std::fs;
use std::path::{Path, PathBuf};

use kraft_bridge_diagnostics::Severity;
use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
use kraft_bridge_protocol::{Epoch, LeaderEpoch, NodeId, Offset, PartitionId, Timestamp};

use super::expected::{ExpectedReplica, ExpectedTopic, ReplicaSync};
use super::plan::PreparePlan;
use super::replica_name::ReplicaName;
use super::scan::{LogDir, ReplicaDir};
use super::{BrokerNode, ExpectedState};

pub(super) const BROKER: BrokerNode = BrokerNode {
    id: NodeId(1),
    is_controller: false,
};
pub(super) const BROKER_AND_CONTROLLER: BrokerNode = BrokerNode {
    is_controller: true,
    ..BROKER
};
/// Id of the topic `audit`.
pub(super) const AUDIT_ID: &str = "Yk3vWq1xTLa0hM6tPz8sCg";

/// Returns a state with an out-of-sync replica of `audit-0`, and topic `doomed` pending deletion.
pub(super) fn expected() -> ExpectedState {
    ExpectedState {
        cluster_id: "cluster".to_owned(),
        topics: [("audit".to_owned(), topic(AUDIT_ID, false))].into(),
        pending_deletions: ["doomed".to_owned()].into(),
        ..ExpectedState::default()
    }
}

pub(super) fn topic(id: &str, derived: bool) -> ExpectedTopic {
    ExpectedTopic {
        id: id.parse().unwrap(),
        is_id_derived: derived,
        replicas: [(PartitionId(0), replica(ReplicaSync::OutOfSync))].into(),
    }
}

/// Returns a replica whose last leader epoch is 4.
pub(super) fn replica(sync: ReplicaSync) -> ExpectedReplica {
    ExpectedReplica {
        sync,
        leader_epoch: LeaderEpoch(4),
    }
}

/// Returns an empty log directory.
pub(super) fn log_dir(path: &str) -> LogDir {
    LogDir {
        path: path.into(),
        ..LogDir::default()
    }
}

/// Returns a log directory whose `meta.properties` is already in KRaft format.
pub(super) fn formatted_dir(path: &str) -> LogDir {
    let id = kraft_bridge_migration::translate::ids::directory_id("cluster", BROKER.id, path);
    LogDir {
        meta_properties: Some(
            format!("version=1\nnode.id=1\ncluster.id=cluster\ndirectory.id={id}\n").into(),
        ),
        ..log_dir(path)
    }
}

/// Adds a replica to `directory`.
pub(super) fn with_replica(mut directory: LogDir, replica: &str, metadata: Option<&str>) -> LogDir {
    directory.replicas.push(ReplicaDir {
        directory: replica.to_owned(),
        name: ReplicaName::parse(replica).unwrap(),
        metadata: metadata.map(Into::into),
        has_leader_epochs: false,
        last_leader_epoch: None,
        segments: Default::default(),
        expiring_groups: Default::default(),
    });
    directory
}

/// Writes a segment of the replica `audit-0`, and returns its path.
pub(super) fn write_segment(log_dir: &Path, base_offset: i64, content: &[u8]) -> PathBuf {
    let path = log_dir.join(format!("audit-0/{base_offset:020}.log"));
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(&path, content).unwrap();
    path
}

/// Scans a log directory.
pub(super) fn scanned(path: &Path) -> LogDir {
    let mut directory = log_dir(path.to_str().unwrap());
    directory.scan().unwrap();
    directory
}

/// Returns a batch of one record in the message format `magic`.
pub(super) fn batch(magic: u8, offset: i64) -> Vec<u8> {
    batch_with(magic, offset, b"key", b"value")
}

/// Like [`batch`], with this key and value. The checksum of v0 and v1 is zero.
pub(super) fn batch_with(magic: u8, offset: i64, key: &[u8], value: &[u8]) -> Vec<u8> {
    if magic == 2 {
        let mut builder = BatchBuilder::default();
        builder.push(Some(key), value);
        return builder.finish(BatchHeader {
            base_offset: Offset(offset),
            epoch: Epoch(0),
            timestamp: Timestamp(1),
            control: false,
        });
    }
    let sized = |bytes: &[u8]| [&i32::try_from(bytes.len()).unwrap().to_be_bytes(), bytes].concat();
    let timestamp = vec![1; usize::from(magic) * 8];
    let message = [vec![0, 0, 0, 0, magic, 0], timestamp, sized(key), sized(value)].concat();
    [offset.to_be_bytes().to_vec(), sized(&message)].concat()
}

/// Returns the plan for a broker in the state of [`expected`].
pub(super) fn plan(node: BrokerNode, directories: &[LogDir]) -> PreparePlan {
    PreparePlan::new(&expected(), node, directories)
}

/// Returns the sorted codes of the findings with this severity.
pub(super) fn codes(plan: &PreparePlan, severity: Severity) -> Vec<&'static str> {
    let matching = plan
        .findings
        .iter()
        .filter(|finding| finding.severity == severity);
    let mut codes: Vec<&str> = matching.map(|finding| finding.code.name()).collect();
    codes.sort_unstable();
    codes
}
