//! DescribeCluster: lists the cluster's nodes and the active controller.
//!
//! Source: KIP-700; KIP-919 (version 1: controller endpoints); KIP-1073 (version 2: fenced brokers).

use super::ErrorCode;
use crate::NodeId;

/// The [`DescribeClusterRequest::endpoint_type`] that selects brokers.
pub const ENDPOINT_TYPE_BROKER: i8 = 1;
/// The [`DescribeClusterRequest::endpoint_type`] that selects controllers.
pub const ENDPOINT_TYPE_CONTROLLER: i8 = 2;

crate::messages! {
    /// Lists the nodes of the cluster.
    ///
    /// Source: `DescribeClusterRequest.json`, Kafka 4.3.
    DescribeClusterRequest (key 60, versions 0..=2) -> DescribeClusterResponse {
        /// Whether to include the client's authorized operations.
        include_cluster_authorized_operations: bool, since 0;
        /// The endpoint type to describe. A raw code, because unknown values get a specific error response.
        endpoint_type: i8 = ENDPOINT_TYPE_BROKER, since 1;
        /// Whether to include fenced brokers.
        include_fenced_brokers: bool, since 2;
    }

    /// The nodes of the cluster.
    ///
    /// Source: `DescribeClusterResponse.json`, Kafka 4.3.
    DescribeClusterResponse (key 60, versions 0..=2) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
        /// The endpoint type that was described.
        endpoint_type: i8 = ENDPOINT_TYPE_BROKER, since 1;
        /// The cluster id.
        cluster_id: String, since 0;
        /// The active controller, or an arbitrary broker if a broker responds; `None` if there is none.
        controller_id: Option<NodeId>, since 0;
        /// The brokers or controllers, depending on the endpoint type.
        brokers: Vec<DescribedNode>, since 0;
        /// Bit field of the client's authorized operations, or `i32::MIN` if not requested.
        cluster_authorized_operations: i32 = i32::MIN, since 0;
    }

    /// One node.
    DescribedNode (versions 0..=2) {
        /// The node id.
        broker_id: NodeId, since 0;
        /// Host.
        host: String, since 0;
        /// Port.
        port: i32, since 0;
        /// Rack.
        rack: Option<String>, since 0;
        /// Whether the node is a fenced broker.
        is_fenced: bool, since 2;
    }
}
