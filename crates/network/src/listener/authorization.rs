//! The permission that each API requires, and the response if it is denied.
//!
//! Most APIs require one operation on the cluster. The exceptions map to [`RequiredPermission::PerResource`].
//!
//! Source: the checks in `ControllerApis` of Kafka 3.9 and 4.4.

use kraft_bridge_metadata::acls::CLUSTER_NAME;
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::records::{AclOperation, ResourceType};
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ErrorCode, error_response_with_message};

use super::RequestContext;

/// The permission that a request requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RequiredPermission {
    /// No permission: SASL and ApiVersions requests.
    Open,
    /// This operation on the cluster.
    Cluster(AclOperation),
    /// An operation on each resource in the request. The handler authorizes them individually, since the
    /// request can partially succeed.
    PerResource,
}

/// Returns the permission that a request requires.
pub(super) fn required_permission(request: &AnyRequest) -> RequiredPermission {
    use AnyRequest as R;
    match request {
        R::SaslHandshake(_) | R::SaslAuthenticate(_) | R::ApiVersions(_) => RequiredPermission::Open,
        R::CreateTopics(_)
        | R::DeleteTopics(_)
        | R::CreatePartitions(_)
        | R::DescribeConfigs(_)
        | R::AlterConfigs(_)
        | R::IncrementalAlterConfigs(_)
        | R::CreateDelegationToken(_)
        | R::RenewDelegationToken(_)
        | R::ExpireDelegationToken(_) => RequiredPermission::PerResource,
        R::DescribeQuorum(_) | R::ListPartitionReassignments(_) | R::DescribeAcls(_) => {
            RequiredPermission::Cluster(AclOperation::Describe)
        }
        R::AlterClientQuotas(_) => RequiredPermission::Cluster(AclOperation::AlterConfigs),
        // Stricter than on a broker, since the response lists controllers, which clients need not know.
        R::DescribeCluster(_)
        | R::AlterPartitionReassignments(_)
        | R::ElectLeaders(_)
        | R::CreateAcls(_)
        | R::DeleteAcls(_)
        | R::AlterUserScramCredentials(_)
        | R::UpdateFeatures(_)
        | R::UnregisterBroker(_)
        | R::UnregisterController(_)
        | R::OnlineMigration(_)
        | R::AddRaftVoter(_)
        | R::RemoveRaftVoter(_) => RequiredPermission::Cluster(AclOperation::Alter),
        R::Fetch(_)
        | R::FetchSnapshot(_)
        | R::Vote(_)
        | R::BeginQuorumEpoch(_)
        | R::EndQuorumEpoch(_)
        | R::UpdateRaftVoter(_)
        | R::LeaderAndIsr(_)
        | R::StopReplica(_)
        | R::UpdateMetadata(_)
        | R::Envelope(_)
        | R::AlterPartition(_)
        | R::AllocateProducerIds(_)
        | R::AssignReplicasToDirs(_)
        | R::BrokerRegistration(_)
        | R::BrokerHeartbeat(_)
        | R::ControllerRegistration(_) => RequiredPermission::Cluster(AclOperation::ClusterAction),
    }
}

/// Returns the error response if the client lacks the required cluster permission, or `None` if it may
/// proceed.
pub fn deny_unauthorized(context: &RequestContext, request: &AnyRequest) -> Option<AnyResponse> {
    match required_permission(request) {
        RequiredPermission::Cluster(operation)
            if !context.authorize(operation, ResourceType::Cluster, CLUSTER_NAME) =>
        {
            let message = format!(
                "Request {} needs {} permission.",
                request.api().name,
                operation.name().to_uppercase()
            );
            Some(error_response_with_message(
                request,
                ErrorCode::ClusterAuthorizationFailed,
                Some(&message),
            ))
        }
        RequiredPermission::Open | RequiredPermission::Cluster(_) | RequiredPermission::PerResource => None,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use kraft_bridge_metadata::acls::{Acl, ResourcePattern};
    use kraft_bridge_metadata::authorizer::{AclIndex, Authorizer, AuthorizerMode};
    use kraft_bridge_metadata::records::{AclPermission, PatternType};
    use kraft_bridge_protocol::rpc::{
        CreateTopicsRequest, DescribeClusterRequest, DescribeQuorumRequest, Handler, UpdateFeaturesRequest,
        VoteRequest,
    };

    use super::*;

    /// Returns a client that an ACL allows to perform `operation` on the cluster.
    fn client_with(operation: AclOperation) -> RequestContext {
        let pattern = ResourcePattern {
            resource_type: ResourceType::Cluster,
            pattern_type: PatternType::Literal,
            name: CLUSTER_NAME.to_owned(),
        };
        let acl = Acl {
            principal: "User:alice".to_owned(),
            host: "*".to_owned(),
            operation,
            permission: AclPermission::Allow,
        };
        let acls = AclIndex::from_iter([(pattern, acl)]);
        let authorizer = Authorizer::new(AuthorizerMode::Kraft, Default::default(), false, acls);
        RequestContext::for_test("User:alice", Some(Arc::new(authorizer)))
    }

    /// Returns which of four requests a client with this permission may send.
    fn allowed(operation: AclOperation) -> [bool; 4] {
        let context = client_with(operation);
        [
            AnyRequest::Vote(VoteRequest::default()),
            AnyRequest::DescribeQuorum(DescribeQuorumRequest::default()),
            AnyRequest::DescribeCluster(DescribeClusterRequest::default()),
            AnyRequest::UpdateFeatures(UpdateFeaturesRequest::default()),
        ]
        .map(|request| deny_unauthorized(&context, &request).is_none())
    }

    #[test]
    fn each_request_requires_its_cluster_operation() {
        assert_eq!(allowed(AclOperation::ClusterAction), [true, false, false, false]);
        assert_eq!(allowed(AclOperation::Describe), [false, true, false, false]);
        assert_eq!(allowed(AclOperation::Alter), [false, true, true, true]);
        assert_eq!(allowed(AclOperation::All), [true; 4]);
        assert_eq!(allowed(AclOperation::Create), [false; 4]);
    }

    #[test]
    fn only_the_listeners_own_apis_require_no_permission() {
        for request in AnyRequest::defaults() {
            let api = request.api();
            let is_open = required_permission(&request) == RequiredPermission::Open;
            assert_eq!(is_open, api.handler == Some(Handler::Listener), "{}", api.name);
        }
    }

    #[test]
    fn per_resource_requests_are_left_to_the_handler() {
        let request = AnyRequest::CreateTopics(CreateTopicsRequest::default());
        assert_eq!(
            deny_unauthorized(&client_with(AclOperation::Read), &request),
            None
        );
        assert_eq!(required_permission(&request), RequiredPermission::PerResource);
    }
}
