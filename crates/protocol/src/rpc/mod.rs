//! Requests and responses of the Kafka APIs that controllers use.
//!
//! ```text
//!  frame     int32 length, then:
//!  request   api key, version, correlation id, client id [tagged section]   body
//!  response  correlation id [tagged section]                                body
//! ```
//!
//! Headers have a tagged section only in flexible versions, and never in the response to
//! [`ApiVersionsRequest`]. The client id is always a non-compact string. Each file defines one API or a group
//! of related APIs. [`APIS`] lists all of them except those that only the checks send to brokers.
//!
//! Source: Kafka protocol guide; KIP-482 (flexible versions), KIP-511 (ApiVersions), KIP-595 and KIP-853 (the
//! quorum).

mod acls;
mod allocate_producer_ids;
mod alter_configs;
mod alter_partition;
mod api_versions;
mod apis;
mod assign_replicas_to_dirs;
mod broker_heartbeat;
mod client_quotas;
mod create_partitions;
mod create_topics;
mod delegation_tokens;
mod delete_records;
mod delete_topics;
mod describe_cluster;
mod describe_configs;
mod describe_configs_v0;
mod describe_log_dirs;
mod describe_quorum;
mod elect_leaders;
mod envelope;
mod error_response;
mod errors;
mod fetch;
mod fetch_by_name;
mod fetch_snapshot;
mod frame;
mod incremental_alter_configs;
mod leader_and_isr;
mod list_groups;
mod list_offsets;
mod metadata;
mod metadata_log;
mod offset_fetch;
mod offset_for_leader_epoch;
mod online_migration;
mod partition_reassignments;
mod quorum_epoch;
mod raft_voters;
mod registration;
mod sasl;
mod stop_replica;
#[cfg(test)]
mod tests;
mod transactions;
mod update_features;
mod update_metadata;
mod user_scram;
mod vote;

pub use acls::*;
pub use allocate_producer_ids::*;
pub use alter_configs::*;
pub use alter_partition::*;
pub use api_versions::*;
pub use apis::{APIS, AnyRequest, AnyResponse, Api, Handler, error_response_with_message};
pub use assign_replicas_to_dirs::*;
pub use broker_heartbeat::*;
pub use client_quotas::*;
pub use create_partitions::*;
pub use create_topics::*;
pub use delegation_tokens::*;
pub use delete_records::*;
pub use delete_topics::*;
pub use describe_cluster::*;
pub use describe_configs::*;
pub use describe_configs_v0::*;
pub use describe_log_dirs::*;
pub use describe_quorum::*;
pub use elect_leaders::*;
pub use envelope::*;
pub use error_response::{ApiError, error_response};
pub use errors::ErrorCode;
pub use fetch::*;
pub use fetch_by_name::*;
pub use fetch_snapshot::*;
pub use frame::{RequestHeader, ResponseError, decode_response, request_frame, response_frame};
pub use incremental_alter_configs::*;
pub use leader_and_isr::*;
pub use list_groups::*;
pub use list_offsets::*;
pub use metadata::*;
pub use metadata_log::QuorumTopic;
pub use offset_fetch::*;
pub use offset_for_leader_epoch::*;
pub use online_migration::*;
pub use partition_reassignments::*;
pub use quorum_epoch::*;
pub use raft_voters::*;
pub use registration::*;
pub use sasl::*;
pub use stop_replica::*;
pub use transactions::*;
pub use update_features::*;
pub use update_metadata::*;
pub use user_scram::*;
pub use vote::*;

use crate::messages::Message;
use crate::{Epoch, NodeId, Offset, OffsetAndEpoch, Uuid};

/// Name of the metadata log's topic.
pub const METADATA_TOPIC: &str = "__cluster_metadata";
/// Id of the metadata log's topic.
pub const METADATA_TOPIC_ID: Uuid = Uuid([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);

/// A request message with its response type.
pub trait Request: Message {
    /// The response, which uses the request's version.
    type Response: Message;
}

crate::messages! {
    /// The quorum leader and epoch known to the responding node.
    LeaderIdAndEpoch (versions 0..=0) {
        /// The leader id, or `None` if there is no known leader.
        leader_id: Option<NodeId>, since 0;
        /// The latest known epoch.
        leader_epoch: Epoch = Epoch(-1), since 0;
    }

    /// The endpoint of a leader referenced in a response.
    LeaderEndpoint (versions 0..=0) {
        /// The leader id.
        node_id: NodeId, since 0;
        /// Host.
        host: String, since 0;
        /// Port.
        port: u16, since 0;
    }

    /// Identifies a snapshot by end offset and epoch. Both are −1 if there is no snapshot.
    SnapshotId (versions 0..=0) {
        /// End offset of the snapshot, exclusive.
        end_offset: Offset = Offset(-1), since 0;
        /// Epoch of the last record that the snapshot covers.
        epoch: Epoch = Epoch(-1), since 0;
    }
}

impl SnapshotId {
    /// Returns the snapshot id, or `None` if it is unset.
    pub fn id(&self) -> Option<OffsetAndEpoch> {
        let id = OffsetAndEpoch {
            epoch: self.epoch,
            offset: self.end_offset,
        };
        (id.epoch >= Epoch(0) && id.offset >= Offset(0)).then_some(id)
    }
}

impl From<OffsetAndEpoch> for SnapshotId {
    fn from(id: OffsetAndEpoch) -> SnapshotId {
        SnapshotId {
            end_offset: id.offset,
            epoch: id.epoch,
            ..Default::default()
        }
    }
}
