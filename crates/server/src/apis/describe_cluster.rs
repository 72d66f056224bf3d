//! DescribeCluster: lists the registered controllers and the active one.
//!
//! Tools use it to discover the other controllers (`--bootstrap-controller`).
//!
//! Source: KIP-919; responses of Kafka 3.9.2 and 4.3.1.

use kraft_bridge_metadata::acls::CLUSTER_NAME;
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{AclOperation, RegisterControllerRecord, ResourceType};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_network::listener::RequestContext;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    DescribeClusterRequest, DescribeClusterResponse, DescribedNode, ENDPOINT_TYPE_BROKER,
    ENDPOINT_TYPE_CONTROLLER, ErrorCode,
};

/// The ACL operations that apply to the cluster resource.
const OPERATIONS: [AclOperation; 9] = [
    AclOperation::Create,
    AclOperation::Alter,
    AclOperation::Describe,
    AclOperation::ClusterAction,
    AclOperation::DescribeConfigs,
    AclOperation::AlterConfigs,
    AclOperation::IdempotentWrite,
    AclOperation::CreateTokens,
    AclOperation::DescribeTokens,
];

/// The state that a DescribeCluster response is built from.
pub(super) struct ClusterInfo<'a> {
    pub(super) id: &'a str,
    pub(super) image: &'a MetadataImage,
    /// The quorum leader, if known.
    pub(super) leader: Option<NodeId>,
}

impl ClusterInfo<'_> {
    /// Builds the response, with each controller's endpoint for the listener that received the request.
    pub(super) fn describe(
        &self,
        request: &DescribeClusterRequest,
        version: i16,
        context: &RequestContext,
    ) -> DescribeClusterResponse {
        if let Err((error_code, message)) = self.check(request, version) {
            return DescribeClusterResponse {
                error_code,
                error_message: Some(message),
                ..Default::default()
            };
        }
        let controllers = self.image.controllers.values();
        let nodes: Vec<DescribedNode> = controllers
            .filter_map(|controller| node(controller, &context.listener))
            .collect();
        let is_listed = |id: &NodeId| nodes.iter().any(|node| node.broker_id == *id);
        DescribeClusterResponse {
            endpoint_type: ENDPOINT_TYPE_CONTROLLER,
            cluster_id: self.id.to_owned(),
            controller_id: self.leader.filter(is_listed),
            brokers: nodes,
            cluster_authorized_operations: if request.include_cluster_authorized_operations {
                authorized_operations(context)
            } else {
                i32::MIN
            },
            ..Default::default()
        }
    }

    fn check(&self, request: &DescribeClusterRequest, version: i16) -> Result<(), (ErrorCode, String)> {
        let Some(metadata_version) = self.image.features.metadata_version() else {
            let message = "this controller has not loaded the cluster metadata yet";
            return Err((ErrorCode::LeaderNotAvailable, message.to_owned()));
        };
        if metadata_version < MetadataVersion::CONTROLLER_REGISTRATIONS {
            let message =
                "Direct-to-controller communication is not supported with the current MetadataVersion.";
            return Err((ErrorCode::UnsupportedVersion, message.to_owned()));
        }
        match request.endpoint_type {
            ENDPOINT_TYPE_CONTROLLER => Ok(()),
            ENDPOINT_TYPE_BROKER => Err((
                if version < 1 {
                    ErrorCode::InvalidRequest
                } else {
                    ErrorCode::MismatchedEndpointType
                },
                "The request was sent to an endpoint of type CONTROLLER, but we wanted an endpoint of type \
                 BROKER"
                    .to_owned(),
            )),
            other => Err((
                ErrorCode::UnsupportedEndpointType,
                format!("Unsupported endpoint type {other}"),
            )),
        }
    }
}

fn node(controller: &RegisterControllerRecord, listener: &str) -> Option<DescribedNode> {
    let mut endpoints = controller.end_points.iter();
    let endpoint = endpoints.find(|endpoint| endpoint.name.eq_ignore_ascii_case(listener))?;
    Some(DescribedNode {
        broker_id: controller.controller_id,
        host: endpoint.host.clone(),
        port: endpoint.port.into(),
        ..Default::default()
    })
}

/// Returns the client's authorized cluster operations as a bit field.
fn authorized_operations(context: &RequestContext) -> i32 {
    let is_authorized = |operation: &AclOperation| {
        context.authorize_silently(*operation, ResourceType::Cluster, CLUSTER_NAME)
    };
    OPERATIONS
        .into_iter()
        .filter(is_authorized)
        .fold(0, |bits, operation| bits | 1 << operation.code())
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::image::METADATA_VERSION;
    use kraft_bridge_metadata::records::ListenerRecord;

    use super::*;

    fn context() -> RequestContext {
        RequestContext::for_test("User:ANONYMOUS", None)
    }

    fn image(metadata_version: i16) -> MetadataImage {
        let mut image = MetadataImage::default();
        image
            .features
            .levels
            .insert(METADATA_VERSION.to_owned(), metadata_version);
        for id in [1, 2] {
            let end_point = |name: &str, port| ListenerRecord {
                name: name.to_owned(),
                host: format!("c{id}"),
                port,
                ..Default::default()
            };
            let record = RegisterControllerRecord {
                controller_id: NodeId(id),
                end_points: vec![end_point("OTHER", 1), end_point("CONTROLLER", 9093)],
                ..Default::default()
            };
            image.replay(record.into()).unwrap();
        }
        image
    }

    fn describe(
        metadata_version: i16,
        endpoint_type: i8,
        version: i16,
        leader: i32,
    ) -> DescribeClusterResponse {
        let cluster = ClusterInfo {
            id: "c",
            image: &image(metadata_version),
            leader: Some(NodeId(leader)),
        };
        let request = DescribeClusterRequest {
            endpoint_type,
            include_cluster_authorized_operations: true,
            ..Default::default()
        };
        cluster.describe(&request, version, &context())
    }

    #[test]
    fn controllers_are_listed_for_the_request_listener() {
        let response = describe(21, ENDPOINT_TYPE_CONTROLLER, 1, 2);
        let nodes = response.brokers.iter();
        let nodes: Vec<_> = nodes
            .map(|node| (node.broker_id.0, &*node.host, node.port))
            .collect();
        assert_eq!(nodes, [(1, "c1", 9093), (2, "c2", 9093)]);
        assert_eq!(response.controller_id, Some(NodeId(2)));
        assert_eq!(
            (response.error_code, &*response.cluster_id),
            (ErrorCode::None, "c")
        );
        // Create (bit 5) and the eight operations with codes 7 to 14.
        assert_eq!(response.cluster_authorized_operations, 0b0111_1111_1010_0000);
    }

    #[test]
    fn unregistered_leader_is_omitted() {
        assert_eq!(describe(21, ENDPOINT_TYPE_CONTROLLER, 1, 3).controller_id, None);
    }

    #[test]
    fn empty_image_yields_retriable_error() {
        let cluster = ClusterInfo {
            id: "c",
            image: &MetadataImage::default(),
            leader: None,
        };
        let response = cluster.describe(&DescribeClusterRequest::default(), 1, &context());
        assert_eq!(response.error_code, ErrorCode::LeaderNotAvailable);
    }

    #[test]
    fn wrong_endpoint_type_or_old_metadata_version_fails() {
        for (metadata_version, endpoint_type, version, expected) in [
            (14, ENDPOINT_TYPE_CONTROLLER, 1, ErrorCode::UnsupportedVersion),
            (15, ENDPOINT_TYPE_BROKER, 0, ErrorCode::InvalidRequest),
            (15, ENDPOINT_TYPE_BROKER, 1, ErrorCode::MismatchedEndpointType),
            (15, 3, 1, ErrorCode::UnsupportedEndpointType),
        ] {
            let response = describe(metadata_version, endpoint_type, version, 1);
            assert_eq!(response.error_code, expected);
            assert!(response.brokers.is_empty() && response.error_message.is_some());
        }
    }
}
