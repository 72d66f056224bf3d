//! Identities, configurations, formatted disks and requests for the quorum tests.

use kraft_bridge_protocol::control::ControlRecord;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{
    AddRaftVoterRequest, AnyRequest, ApiVersionsResponse, RemoveRaftVoterRequest, SupportedFeature,
};
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch, Timestamp, Uuid};

use super::{CallId, Input, Listener, RaftConfig, ReplicaKey, Timeouts, Voter, VoterSet};
use crate::log::{Disk as _, MemoryDisk};
use crate::storage::file_names;
use crate::storage::snapshot_writer::{SnapshotMetadata, SnapshotWriter};

/// Returns the endpoint of a test node.
pub(super) fn endpoint(id: i32) -> Endpoint {
    Endpoint {
        host: format!("node{id}"),
        port: 9093,
    }
}

pub(super) fn replica(id: i32) -> ReplicaKey {
    ReplicaKey {
        id: NodeId(id),
        directory: Uuid([u8::try_from(id).unwrap(); 16]),
    }
}

fn listeners(id: i32) -> Vec<Listener> {
    vec![Listener {
        name: "CONTROLLER".to_owned(),
        endpoint: endpoint(id),
    }]
}

/// Wraps a request as received on the controller listener.
pub(super) fn inbound(call: CallId, request: AnyRequest) -> Input {
    Input::Request {
        call,
        listener: "CONTROLLER".to_owned(),
        request,
    }
}

/// Returns a static voter set with these ids.
pub(super) fn voters(ids: &[i32]) -> VoterSet {
    VoterSet::new(ids.iter().map(|id| {
        let voter = Voter {
            directory: Uuid::ZERO,
            listeners: listeners(*id),
            kraft_versions: (0, 0),
        };
        (NodeId(*id), voter)
    }))
}

pub(super) fn config(id: i32, voter_ids: &[i32]) -> RaftConfig {
    RaftConfig {
        cluster_id: "cluster".to_owned(),
        replica: replica(id),
        listeners: listeners(id),
        voters: voters(voter_ids),
        bootstrap_servers: Vec::new(),
        timeouts: Timeouts::default(),
        fetch_bytes_max: 1 << 20,
        snapshot_bytes_max: 64,
        uncommitted_bytes_max: 1 << 20,
        auto_join: false,
        first_epoch: Epoch(0),
        seed: u64::try_from(id).unwrap(),
    }
}

/// Returns the up-to-date voter entry of a node.
pub(super) fn voter(id: i32) -> Voter {
    Voter {
        directory: replica(id).directory,
        listeners: listeners(id),
        kraft_versions: (0, 1),
    }
}

/// Returns a dynamic voter set with these ids.
pub(super) fn dynamic_voters(ids: &[i32]) -> VoterSet {
    VoterSet::new(ids.iter().map(|id| (NodeId(*id), voter(*id))))
}

/// Returns a disk as formatted by `format --initial-controllers`.
pub(super) fn formatted(voter_ids: &[i32]) -> MemoryDisk {
    let ControlRecord::Voters(record) = dynamic_voters(voter_ids).record() else {
        unreachable!("a voter set encodes as a Voters record")
    };
    let header = SnapshotMetadata {
        epoch: Epoch(0),
        timestamp: Timestamp(0),
        last_contained_log_timestamp: Timestamp(0),
        voters: Some(record.voters),
    };
    let (_, bytes) = SnapshotWriter::new(Vec::new(), header).unwrap().finish().unwrap();
    let id = OffsetAndEpoch {
        epoch: Epoch(0),
        offset: Offset(0),
    };
    let disk = MemoryDisk::default();
    let file = disk.create(&file_names::snapshot(id)).unwrap();
    file.write_at(0, &bytes).unwrap();
    file.sync().unwrap();
    disk.sync().unwrap();
    disk
}

/// Builds an ApiVersions response with this `kraft.version` range.
pub(super) fn api_versions(min_version: i16, max_version: i16) -> ApiVersionsResponse {
    ApiVersionsResponse {
        supported_features: vec![SupportedFeature {
            name: "kraft.version".to_owned(),
            min_version,
            max_version,
            ..Default::default()
        }],
        ..Default::default()
    }
}

/// Builds an AddRaftVoter request for a node.
pub(super) fn add_voter(id: i32) -> AddRaftVoterRequest {
    AddRaftVoterRequest {
        cluster_id: Some("cluster".to_owned()),
        timeout_ms: 2000,
        voter_id: NodeId(id),
        voter_directory_id: replica(id).directory,
        listeners: voter(id).listeners.iter().map(Listener::to_wire).collect(),
        ..Default::default()
    }
}

/// Builds a RemoveRaftVoter request for a node.
pub(super) fn remove_voter(id: i32) -> RemoveRaftVoterRequest {
    RemoveRaftVoterRequest {
        cluster_id: Some("cluster".to_owned()),
        voter_id: NodeId(id),
        voter_directory_id: replica(id).directory,
        ..Default::default()
    }
}
