//! Builds error responses, with the error code in every position that the API defines for one.
//!
//! The API table generates the responses that have only a top-level error, and names the functions here for
//! the others.

use std::collections::BTreeSet;

use super::{AnyRequest, AnyResponse, ErrorCode, error_response_with_message};
use crate::{Uuid, rpc};

/// Builds the response to a request that failed entirely, with the same error for each resource.
pub fn error_response(request: &AnyRequest, error_code: ErrorCode) -> AnyResponse {
    error_response_with_message(request, error_code, None)
}

pub(super) fn create_topics(
    request: &rpc::CreateTopicsRequest,
    error_code: ErrorCode,
    message: Option<&str>,
) -> rpc::CreateTopicsResponse {
    let topics = request.topics.iter().map(|topic| rpc::CreatableTopicResult {
        name: topic.name.clone(),
        error_code,
        error_message: message.map(str::to_owned),
        ..Default::default()
    });
    rpc::CreateTopicsResponse {
        topics: topics.collect(),
        ..Default::default()
    }
}

pub(super) fn delete_topics(
    request: &rpc::DeleteTopicsRequest,
    error_code: ErrorCode,
    message: Option<&str>,
) -> rpc::DeleteTopicsResponse {
    let by_name = request
        .topic_names
        .iter()
        .map(|name| (Some(name.clone()), Uuid::ZERO));
    let by_either = request
        .topics
        .iter()
        .map(|topic| (topic.name.clone(), topic.topic_id));
    let responses = by_name
        .chain(by_either)
        .map(|(name, topic_id)| rpc::DeletableTopicResult {
            name,
            topic_id,
            error_code,
            error_message: message.map(str::to_owned),
            ..Default::default()
        });
    rpc::DeleteTopicsResponse {
        responses: responses.collect(),
        ..Default::default()
    }
}

pub(super) fn create_partitions(
    request: &rpc::CreatePartitionsRequest,
    error_code: ErrorCode,
    message: Option<&str>,
) -> rpc::CreatePartitionsResponse {
    let results = request
        .topics
        .iter()
        .map(|topic| rpc::CreatePartitionsTopicResult {
            name: topic.name.clone(),
            error_code,
            error_message: message.map(str::to_owned),
            ..Default::default()
        });
    rpc::CreatePartitionsResponse {
        results: results.collect(),
        ..Default::default()
    }
}

/// Lists every partition: the Java client raises `UnknownServerException` if one is missing, whatever the
/// top-level error is.
pub(super) fn alter_reassignments(
    request: &rpc::AlterPartitionReassignmentsRequest,
    error_code: ErrorCode,
    message: Option<&str>,
) -> rpc::AlterPartitionReassignmentsResponse {
    let responses = request.topics.iter().map(|topic| {
        let partitions = topic
            .partitions
            .iter()
            .map(|partition| rpc::ReassignablePartitionResponse {
                partition_index: partition.partition_index,
                error_code,
                ..Default::default()
            });
        rpc::ReassignableTopicResponse {
            name: topic.name.clone(),
            partitions: partitions.collect(),
            ..Default::default()
        }
    });
    rpc::AlterPartitionReassignmentsResponse {
        error_code,
        error_message: message.map(str::to_owned),
        responses: responses.collect(),
        ..Default::default()
    }
}

pub(super) fn elect_leaders(
    request: &rpc::ElectLeadersRequest,
    error_code: ErrorCode,
    _message: Option<&str>,
) -> rpc::ElectLeadersResponse {
    let topics = request.topic_partitions.iter().flatten();
    let results = topics.map(|topic| {
        let partitions = topic
            .partitions
            .iter()
            .map(|partition_id| rpc::PartitionElectionResult {
                partition_id: *partition_id,
                error_code,
                ..Default::default()
            });
        rpc::ReplicaElectionResult {
            topic: topic.topic.clone(),
            partition_result: partitions.collect(),
            ..Default::default()
        }
    });
    rpc::ElectLeadersResponse {
        error_code,
        replica_election_results: results.collect(),
        ..Default::default()
    }
}

pub(super) fn incremental_alter_configs(
    request: &rpc::IncrementalAlterConfigsRequest,
    error_code: ErrorCode,
    message: Option<&str>,
) -> rpc::IncrementalAlterConfigsResponse {
    let resources = request.resources.iter();
    let names = resources.map(|resource| (resource.resource_type, &resource.resource_name));
    rpc::IncrementalAlterConfigsResponse {
        responses: altered_resources(names, error_code, message),
        ..Default::default()
    }
}

pub(super) fn alter_configs(
    request: &rpc::AlterConfigsRequest,
    error_code: ErrorCode,
    message: Option<&str>,
) -> rpc::AlterConfigsResponse {
    let resources = request.resources.iter();
    let names = resources.map(|resource| (resource.resource_type, &resource.resource_name));
    rpc::AlterConfigsResponse {
        responses: altered_resources(names, error_code, message),
        ..Default::default()
    }
}

fn altered_resources<'a>(
    names: impl Iterator<Item = (i8, &'a String)>,
    error_code: ErrorCode,
    message: Option<&str>,
) -> Vec<rpc::AlterConfigsResourceResponse> {
    let responses = names.map(|(resource_type, name)| rpc::AlterConfigsResourceResponse {
        error_code,
        error_message: message.map(str::to_owned),
        resource_type,
        resource_name: name.clone(),
        ..Default::default()
    });
    responses.collect()
}

pub(super) fn describe_configs(
    request: &rpc::DescribeConfigsRequest,
    error_code: ErrorCode,
    message: Option<&str>,
) -> rpc::DescribeConfigsResponse {
    let results = request
        .resources
        .iter()
        .map(|resource| rpc::DescribeConfigsResult {
            error_code,
            error_message: message.map(str::to_owned),
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.clone(),
            ..Default::default()
        });
    rpc::DescribeConfigsResponse {
        results: results.collect(),
        ..Default::default()
    }
}

pub(super) fn create_acls(
    request: &rpc::CreateAclsRequest,
    error_code: ErrorCode,
    message: Option<&str>,
) -> rpc::CreateAclsResponse {
    let results = request.creations.iter().map(|_| rpc::AclCreationResult {
        error_code,
        error_message: message.map(str::to_owned),
        ..Default::default()
    });
    rpc::CreateAclsResponse {
        results: results.collect(),
        ..Default::default()
    }
}

pub(super) fn delete_acls(
    request: &rpc::DeleteAclsRequest,
    error_code: ErrorCode,
    message: Option<&str>,
) -> rpc::DeleteAclsResponse {
    let filter_results = request.filters.iter().map(|_| rpc::DeleteAclsFilterResult {
        error_code,
        error_message: message.map(str::to_owned),
        ..Default::default()
    });
    rpc::DeleteAclsResponse {
        filter_results: filter_results.collect(),
        ..Default::default()
    }
}

pub(super) fn alter_client_quotas(
    request: &rpc::AlterClientQuotasRequest,
    error_code: ErrorCode,
    _message: Option<&str>,
) -> rpc::AlterClientQuotasResponse {
    let entries = request.entries.iter().map(|entry| rpc::AlterClientQuotasResult {
        error_code,
        entity: entry.entity.clone(),
        ..Default::default()
    });
    rpc::AlterClientQuotasResponse {
        entries: entries.collect(),
        ..Default::default()
    }
}

pub(super) fn alter_scram(
    request: &rpc::AlterUserScramCredentialsRequest,
    error_code: ErrorCode,
    message: Option<&str>,
) -> rpc::AlterUserScramCredentialsResponse {
    let deleted = request.deletions.iter().map(|entry| &entry.name);
    let users = deleted.chain(request.upsertions.iter().map(|entry| &entry.name));
    let results =
        users
            .collect::<BTreeSet<_>>()
            .into_iter()
            .map(|user| rpc::AlterUserScramCredentialsResult {
                user: user.clone(),
                error_code,
                error_message: message.map(str::to_owned),
                ..Default::default()
            });
    rpc::AlterUserScramCredentialsResponse {
        results: results.collect(),
        ..Default::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rpc::{
        CreatableTopic, CreateTopicsRequest, ElectLeadersRequest, EnvelopeRequest, TopicPartitions,
    };

    const ERROR: ErrorCode = ErrorCode::NotController;

    #[test]
    fn error_response_encodes_in_every_version() {
        let election = AnyRequest::ElectLeaders(ElectLeadersRequest {
            topic_partitions: Some(vec![TopicPartitions::default()]),
            ..Default::default()
        });
        for request in AnyRequest::defaults().into_iter().chain([election]) {
            let (api, response) = (request.api(), error_response(&request, ERROR));
            for version in api.known.clone().unwrap() {
                assert_eq!(response.frame(version, 1).err(), None, "{} {version}", api.name);
            }
        }
    }

    #[test]
    fn envelope_error_has_no_inner_response() {
        let response = error_response(&AnyRequest::Envelope(EnvelopeRequest::default()), ERROR);
        let AnyResponse::Envelope(envelope) = response else {
            panic!("{response:?}");
        };
        assert_eq!(envelope.error_code, ERROR);
        assert_eq!(envelope.response_data, None);
    }

    #[test]
    fn rejected_reassignment_lists_every_partition() {
        let request = AnyRequest::AlterPartitionReassignments(rpc::AlterPartitionReassignmentsRequest {
            topics: vec![rpc::ReassignableTopic {
                name: "orders".to_owned(),
                partitions: vec![Default::default(); 2],
                ..Default::default()
            }],
            ..Default::default()
        });
        let AnyResponse::AlterPartitionReassignments(response) = error_response(&request, ERROR) else {
            panic!("wrong API");
        };
        let topic = &response.responses[0];
        let errors: Vec<_> = topic
            .partitions
            .iter()
            .map(|partition| partition.error_code)
            .collect();
        assert_eq!(
            (response.error_code, &*topic.name, errors),
            (ERROR, "orders", vec![ERROR; 2])
        );
    }

    #[test]
    fn create_topics_error_is_set_per_topic() {
        let topic = |name: &str| CreatableTopic {
            name: name.to_owned(),
            ..Default::default()
        };
        let request = CreateTopicsRequest {
            topics: vec![topic("a"), topic("b")],
            ..Default::default()
        };
        let AnyResponse::CreateTopics(response) = error_response(&AnyRequest::CreateTopics(request), ERROR)
        else {
            panic!("wrong API");
        };
        let errors = response
            .topics
            .iter()
            .map(|topic| (&*topic.name, topic.error_code));
        assert_eq!(errors.collect::<Vec<_>>(), [("a", ERROR), ("b", ERROR)]);
    }
}
