//! A principal without permissions gets the same errors from every API as from Kafka, and writes nothing.

use std::collections::BTreeSet;

use kraft_bridge_harness::pause;
use kraft_bridge_harness::versions::controller_api_versions;
use kraft_bridge_protocol::BrokerEpoch;
use kraft_bridge_protocol::rpc::{
    AclCreation, AclFilter, AlterClientQuotasRequest, AlterConfigsRequest, AlterConfigsResource,
    AlterUserScramCredentialsRequest, AlterableResource, AnyRequest, AnyResponse, Api, ApiVersionsRequest,
    CreatableTopic, CreateAclsRequest, CreatePartitionsRequest, CreatePartitionsTopic, CreateTopicsRequest,
    DeletableTopic, DeleteAclsRequest, DeleteTopicsRequest, DescribeAclsRequest, DescribeConfigsRequest,
    DescribeConfigsResource, IncrementalAlterConfigsRequest, QuotaAlteration, QuotaEntityName, ScramDeletion,
};

use super::generator::BROKERS;
use super::side::{POLL_INTERVAL, Permissions, Release, Side, versions};
use super::{admin_client, brokers, messages, metadata};

/// APIs that need no authorization: version negotiation and authentication.
const EXEMPT_APIS: [&str; 3] = ["ApiVersions", "SaslHandshake", "SaslAuthenticate"];
const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const SCRAM_SHA_256: i8 = 1;
/// Any resource, operation or permission in an ACL filter.
const ANY: i8 = 1;
const READ: i8 = 3;
const ALLOW: i8 = 3;
const TIMEOUT_MS: i32 = 60_000;

/// Calls every API that kraft-bridge serves on both controllers and compares the errors.
pub(crate) fn compare(release: &'static Release) {
    let [mut bridge, mut kafka] =
        [true, false].map(|bridge| Side::start(release, bridge, Permissions::Unauthorized));
    let served = served(release, &mut bridge);
    for side in [&mut bridge, &mut kafka] {
        wait_for_authorizer(release, side);
    }
    let mut requests = requests(release);
    requests.retain(|request| controller_api_versions(release.version, request.api().key).is_some());
    let tested: BTreeSet<&str> = requests.iter().map(|request| request.api().name).collect();
    let exempt = EXEMPT_APIS.into_iter().collect();
    assert_eq!(tested.union(&exempt).copied().collect::<BTreeSet<_>>(), served);

    for request in requests {
        let version = *versions(release, request.api()).end();
        let response = bridge.call(version, &request);
        let bridge_errors = errors(&response);
        assert!(
            !bridge_errors.is_empty(),
            "kraft-bridge accepted an unauthorized request: {request:?}: {response:?}"
        );
        let response = kafka.call(version, &request);
        assert_eq!(bridge_errors, errors(&response), "{request:?}: {response:?}");
    }
    admin_client::compare(release, [&bridge, &kafka]);
    let differences = metadata::differences(bridge.image(), kafka.image());
    assert_eq!(differences, Vec::<String>::new());
    let image = bridge.image();
    let is_empty = image.topics.iter().next().is_none() && image.brokers.is_empty() && image.scram.is_empty();
    assert!(is_empty, "{image:?}");
}

/// Waits for the authorizer. Kafka fails every request until it has loaded the ACLs.
fn wait_for_authorizer(release: &Release, side: &mut Side) {
    let request = AnyRequest::DescribeQuorum(Default::default());
    let version = *versions(release, request.api()).end();
    while errors(&side.call(version, &request)).contains("UnknownServerError") {
        pause(POLL_INTERVAL);
    }
}

/// Returns the APIs that kraft-bridge serves and that the release supports.
fn served(release: &Release, bridge: &mut Side) -> BTreeSet<&'static str> {
    let request = AnyRequest::ApiVersions(ApiVersionsRequest {
        client_software_name: "differential".to_owned(),
        client_software_version: "1".to_owned(),
        ..Default::default()
    });
    let AnyResponse::ApiVersions(response) = bridge.call(*versions(release, request.api()).end(), &request)
    else {
        unreachable!("a response has the API of its request");
    };
    let known = kraft_bridge_protocol::rpc::APIS.iter();
    let is_served = |key: u32| {
        response
            .api_keys
            .iter()
            .any(|api| u32::try_from(api.api_key) == Ok(key))
    };
    let in_release = |api: &Api| controller_api_versions(release.version, api.key).is_some();
    known
        .filter(|api| is_served(api.key) && in_release(api))
        .map(|api| api.name)
        .collect()
}

/// Returns the names of the error codes at every level of a response.
fn errors(response: &AnyResponse) -> BTreeSet<String> {
    messages::error_counts(response)
        .into_keys()
        .filter(|name| name != "None")
        .collect()
}

/// Builds one request per API, with at least one resource where errors are reported per resource.
fn requests(release: &Release) -> Vec<AnyRequest> {
    use AnyRequest as R;
    let id = *BROKERS.start();
    let topic = || "orders".to_owned();
    let cluster_requests = vec![
        R::Fetch(Default::default()),
        R::FetchSnapshot(Default::default()),
        R::Vote(Default::default()),
        R::BeginQuorumEpoch(Default::default()),
        R::EndQuorumEpoch(Default::default()),
        R::DescribeQuorum(Default::default()),
        R::AddRaftVoter(Default::default()),
        R::RemoveRaftVoter(Default::default()),
        R::UpdateRaftVoter(Default::default()),
        R::Envelope(Default::default()),
        R::DescribeCluster(Default::default()),
        R::DescribeAcls(DescribeAclsRequest {
            resource_type_filter: ANY,
            operation: ANY,
            permission_type: ANY,
            ..Default::default()
        }),
        R::ListPartitionReassignments(Default::default()),
        R::AlterPartitionReassignments(Default::default()),
        R::ElectLeaders(Default::default()),
        R::AlterPartition(Default::default()),
        R::AllocateProducerIds(Default::default()),
        R::AssignReplicasToDirs(Default::default()),
        R::BrokerHeartbeat(Default::default()),
        R::ControllerRegistration(Default::default()),
        R::UnregisterBroker(Default::default()),
        R::UnregisterController(Default::default()),
        R::UpdateFeatures(Default::default()),
        brokers::register(release, id, 1, BrokerEpoch(-1)),
        R::AlterClientQuotas(AlterClientQuotasRequest {
            entries: vec![QuotaAlteration {
                entity: vec![QuotaEntityName {
                    entity_type: "user".to_owned(),
                    entity_name: Some("alice".to_owned()),
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        }),
        R::AlterUserScramCredentials(AlterUserScramCredentialsRequest {
            deletions: vec![ScramDeletion {
                name: "alice".to_owned(),
                mechanism: SCRAM_SHA_256,
                ..Default::default()
            }],
            ..Default::default()
        }),
        R::CreateAcls(CreateAclsRequest {
            creations: vec![AclCreation {
                resource_type: TOPIC,
                resource_name: topic(),
                principal: "User:alice".to_owned(),
                host: "*".to_owned(),
                operation: READ,
                permission_type: ALLOW,
                ..Default::default()
            }],
            ..Default::default()
        }),
        R::DeleteAcls(DeleteAclsRequest {
            filters: vec![AclFilter {
                resource_type_filter: ANY,
                operation: ANY,
                permission_type: ANY,
                ..Default::default()
            }],
            ..Default::default()
        }),
    ];
    let resource_requests = [
        R::CreateDelegationToken(Default::default()),
        R::RenewDelegationToken(Default::default()),
        R::ExpireDelegationToken(Default::default()),
        R::CreateTopics(CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: topic(),
                num_partitions: 1,
                replication_factor: 1,
                ..Default::default()
            }],
            ..Default::default()
        }),
        R::DeleteTopics(DeleteTopicsRequest {
            topics: vec![DeletableTopic {
                name: Some(topic()),
                ..Default::default()
            }],
            timeout_ms: TIMEOUT_MS,
            ..Default::default()
        }),
        R::CreatePartitions(CreatePartitionsRequest {
            topics: vec![CreatePartitionsTopic {
                name: topic(),
                count: 2,
                ..Default::default()
            }],
            timeout_ms: TIMEOUT_MS,
            ..Default::default()
        }),
        R::DescribeConfigs(DescribeConfigsRequest {
            resources: resources(|resource_type, resource_name| DescribeConfigsResource {
                resource_type,
                resource_name,
                ..Default::default()
            }),
            ..Default::default()
        }),
        R::IncrementalAlterConfigs(IncrementalAlterConfigsRequest {
            resources: resources(|resource_type, resource_name| AlterableResource {
                resource_type,
                resource_name,
                ..Default::default()
            }),
            ..Default::default()
        }),
        R::AlterConfigs(AlterConfigsRequest {
            resources: resources(|resource_type, resource_name| AlterConfigsResource {
                resource_type,
                resource_name,
                ..Default::default()
            }),
            ..Default::default()
        }),
    ];
    cluster_requests.into_iter().chain(resource_requests).collect()
}

/// Builds two resources: a topic and the cluster-wide broker default.
fn resources<T>(resource: impl Fn(i8, String) -> T) -> Vec<T> {
    vec![
        resource(TOPIC, "orders".to_owned()),
        resource(BROKER, String::new()),
    ]
}
