//! Metadata: the live brokers, and the leader and replicas of each partition. Only brokers serve this API.
//!
//! Source: the protocol guide. Version 5 is the highest of Kafka 1.1; every broker from 3.1 on supports 12.

use super::ErrorCode;
use crate::{LeaderEpoch, NodeId, PartitionId, Uuid};

crate::messages! {
    /// Requests the brokers and some topics.
    ///
    /// Source: `MetadataRequest.json`, Kafka 4.3.
    MetadataRequest (key 3, versions 5..=12, flexible since 9) -> MetadataResponse {
        /// Topics to describe; `None` for all.
        topics: Option<Vec<MetadataRequestTopic>>, since 0;
        /// Whether the broker may create a requested topic that does not exist.
        allow_auto_topic_creation: bool, since 0;
        /// Whether to return the client's permissions on the cluster.
        include_cluster_authorized_operations: bool, since 8, until 10;
        /// Whether to return the client's permissions on each topic.
        include_topic_authorized_operations: bool, since 8;
    }

    /// A topic to describe.
    MetadataRequestTopic (versions 0..=12) {
        /// Topic id; zero if the topic is requested by name.
        topic_id: Uuid, since 10;
        /// Topic name.
        name: Option<String>, since 0;
    }

    /// The brokers and the requested topics.
    ///
    /// Source: `MetadataResponse.json`, Kafka 4.3.
    MetadataResponse (key 3, versions 5..=12, flexible since 9) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// Unfenced brokers, with their endpoints on the listener that received the request.
        brokers: Vec<MetadataResponseBroker>, since 0;
        /// Cluster id.
        cluster_id: Option<String>, since 0;
        /// A broker that forwards admin requests.
        controller_id: Option<NodeId>, since 0;
        /// The requested topics.
        topics: Vec<MetadataResponseTopic>, since 0;
        /// Bit set of the client's permissions; `i32::MIN` if they were not requested.
        cluster_authorized_operations: i32 = i32::MIN, since 8, until 10;
    }

    /// An unfenced broker.
    MetadataResponseBroker (versions 0..=0) {
        /// Broker id.
        node_id: NodeId, since 0;
        /// Advertised host.
        host: String, since 0;
        /// Advertised port.
        port: i32, since 0;
        /// Rack.
        rack: Option<String>, since 0;
    }

    /// A described topic.
    MetadataResponseTopic (versions 0..=12) {
        /// Error for the whole topic.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// Topic name; `None` if it was requested by an unknown id.
        name: Option<String>, since 0;
        /// Topic id.
        topic_id: Uuid, since 10;
        /// Whether the topic is internal.
        is_internal: bool, since 0;
        /// Partitions of the topic.
        partitions: Vec<MetadataResponsePartition>, since 0;
        /// Bit set of the client's permissions; `i32::MIN` if they were not requested.
        topic_authorized_operations: i32 = i32::MIN, since 8;
    }

    /// A described partition.
    MetadataResponsePartition (versions 0..=12) {
        /// Error for this partition.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// Partition number.
        partition_index: PartitionId, since 0;
        /// Leader; `None` if there is none or it does not have this listener.
        leader_id: Option<NodeId>, since 0;
        /// Current leader epoch.
        leader_epoch: LeaderEpoch = LeaderEpoch(-1), since 7;
        /// All replicas.
        replica_nodes: Vec<NodeId>, since 0;
        /// In-sync replicas.
        isr_nodes: Vec<NodeId>, since 0;
        /// Replicas on fenced brokers or failed log directories.
        offline_replicas: Vec<NodeId>, since 0;
    }
}
