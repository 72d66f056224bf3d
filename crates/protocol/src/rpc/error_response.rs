//! Builds error responses, with the error code in every position that the API defines for one.
//!
//! The API table generates the responses that have only a top-level error, and calls the methods here for
//! the others.

use std::collections::BTreeSet;

use super::{AnyRequest, AnyResponse, ErrorCode, error_response_with_message};
use crate::rpc;
use crate::wire::STRING_BYTES_MAX;

/// The error code and message of a request, or of one of its entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiError {
    /// The error code.
    pub code: ErrorCode,
    /// The explanation for the client. If it is `None`, the client shows the default text of the code.
    pub message: Option<String>,
}

impl ApiError {
    /// Creates an error with a message. The message may quote the request, so it is truncated to fit in a
    /// response.
    pub fn new(code: ErrorCode, message: impl Into<String>) -> ApiError {
        let mut message: String = message.into();
        message.truncate(message.floor_char_boundary(STRING_BYTES_MAX));
        ApiError {
            code,
            message: Some(message),
        }
    }
}

impl From<ErrorCode> for ApiError {
    fn from(code: ErrorCode) -> ApiError {
        ApiError { code, message: None }
    }
}

/// Builds the response to a request that failed entirely, with the same error for each resource.
pub fn error_response(request: &AnyRequest, error_code: ErrorCode) -> AnyResponse {
    error_response_with_message(request, error_code, None)
}

impl rpc::CreatableTopic {
    /// Builds the result that has `error` for this topic.
    pub fn error_result(&self, error: ApiError) -> rpc::CreatableTopicResult {
        rpc::CreatableTopicResult {
            name: self.name.clone(),
            error_code: error.code,
            error_message: error.message,
            ..Default::default()
        }
    }
}

impl rpc::CreateTopicsRequest {
    /// Builds the response that has `error` for each topic.
    pub fn error_response(&self, error: &ApiError) -> rpc::CreateTopicsResponse {
        let topics = self.topics.iter().map(|topic| topic.error_result(error.clone()));
        rpc::CreateTopicsResponse {
            topics: topics.collect(),
            ..Default::default()
        }
    }
}

impl rpc::DeletableTopic {
    /// Returns the result that reports `error` for this topic.
    pub fn error_result(&self, error: ApiError) -> rpc::DeletableTopicResult {
        rpc::DeletableTopicResult {
            name: self.name.clone(),
            topic_id: self.topic_id,
            error_code: error.code,
            error_message: error.message,
            ..Default::default()
        }
    }
}

impl rpc::DeleteTopicsRequest {
    /// Returns the requested topics, in any version of the request.
    pub fn all_topics(&self) -> impl Iterator<Item = rpc::DeletableTopic> {
        let by_name = self.topic_names.iter().map(|name| rpc::DeletableTopic {
            name: Some(name.clone()),
            ..Default::default()
        });
        by_name.chain(self.topics.iter().cloned())
    }

    pub(super) fn error_response(&self, error: &ApiError) -> rpc::DeleteTopicsResponse {
        let responses = self.all_topics().map(|topic| topic.error_result(error.clone()));
        rpc::DeleteTopicsResponse {
            responses: responses.collect(),
            ..Default::default()
        }
    }
}

impl rpc::CreatePartitionsTopic {
    /// Builds the result that has `error` for this topic.
    pub fn error_result(&self, error: ApiError) -> rpc::CreatePartitionsTopicResult {
        rpc::CreatePartitionsTopicResult {
            name: self.name.clone(),
            error_code: error.code,
            error_message: error.message,
            ..Default::default()
        }
    }
}

impl rpc::CreatePartitionsRequest {
    /// Builds the response that has `error` for each topic.
    pub fn error_response(&self, error: &ApiError) -> rpc::CreatePartitionsResponse {
        let results = self.topics.iter().map(|topic| topic.error_result(error.clone()));
        rpc::CreatePartitionsResponse {
            results: results.collect(),
            ..Default::default()
        }
    }
}

impl rpc::AlterPartitionReassignmentsRequest {
    /// Lists every partition: the Java client raises `UnknownServerException` if one is missing, whatever the
    /// top-level error is.
    pub(super) fn error_response(&self, error: &ApiError) -> rpc::AlterPartitionReassignmentsResponse {
        let responses = self.topics.iter().map(|topic| {
            let partitions = topic
                .partitions
                .iter()
                .map(|partition| rpc::ReassignablePartitionResponse {
                    partition_index: partition.partition_index,
                    error_code: error.code,
                    ..Default::default()
                });
            rpc::ReassignableTopicResponse {
                name: topic.name.clone(),
                partitions: partitions.collect(),
                ..Default::default()
            }
        });
        rpc::AlterPartitionReassignmentsResponse {
            error_code: error.code,
            error_message: error.message.clone(),
            responses: responses.collect(),
            ..Default::default()
        }
    }
}

impl rpc::ElectLeadersRequest {
    pub(super) fn error_response(&self, error: &ApiError) -> rpc::ElectLeadersResponse {
        let topics = self.topic_partitions.iter().flatten();
        let results = topics.map(|topic| {
            let partitions = topic
                .partitions
                .iter()
                .map(|partition_id| rpc::PartitionElectionResult {
                    partition_id: *partition_id,
                    error_code: error.code,
                    ..Default::default()
                });
            rpc::ReplicaElectionResult {
                topic: topic.topic.clone(),
                partition_result: partitions.collect(),
                ..Default::default()
            }
        });
        rpc::ElectLeadersResponse {
            error_code: error.code,
            replica_election_results: results.collect(),
            ..Default::default()
        }
    }
}

impl rpc::IncrementalAlterConfigsRequest {
    pub(super) fn error_response(&self, error: &ApiError) -> rpc::IncrementalAlterConfigsResponse {
        let resources = self.resources.iter();
        let names = resources.map(|resource| (resource.resource_type, &resource.resource_name));
        rpc::IncrementalAlterConfigsResponse {
            responses: altered_resources(names, error),
            ..Default::default()
        }
    }
}

impl rpc::AlterConfigsRequest {
    pub(super) fn error_response(&self, error: &ApiError) -> rpc::AlterConfigsResponse {
        let resources = self.resources.iter();
        let names = resources.map(|resource| (resource.resource_type, &resource.resource_name));
        rpc::AlterConfigsResponse {
            responses: altered_resources(names, error),
            ..Default::default()
        }
    }
}

fn altered_resources<'a>(
    names: impl Iterator<Item = (i8, &'a String)>,
    error: &ApiError,
) -> Vec<rpc::AlterConfigsResourceResponse> {
    let responses = names.map(|(resource_type, name)| rpc::AlterConfigsResourceResponse {
        error_code: error.code,
        error_message: error.message.clone(),
        resource_type,
        resource_name: name.clone(),
        ..Default::default()
    });
    responses.collect()
}

impl rpc::DescribeConfigsRequest {
    pub(super) fn error_response(&self, error: &ApiError) -> rpc::DescribeConfigsResponse {
        let results = self.resources.iter().map(|resource| rpc::DescribeConfigsResult {
            error_code: error.code,
            error_message: error.message.clone(),
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.clone(),
            ..Default::default()
        });
        rpc::DescribeConfigsResponse {
            results: results.collect(),
            ..Default::default()
        }
    }
}

impl rpc::CreateAclsRequest {
    pub(super) fn error_response(&self, error: &ApiError) -> rpc::CreateAclsResponse {
        let results = self.creations.iter().map(|_| rpc::AclCreationResult {
            error_code: error.code,
            error_message: error.message.clone(),
            ..Default::default()
        });
        rpc::CreateAclsResponse {
            results: results.collect(),
            ..Default::default()
        }
    }
}

impl rpc::DeleteAclsRequest {
    pub(super) fn error_response(&self, error: &ApiError) -> rpc::DeleteAclsResponse {
        let filter_results = self.filters.iter().map(|_| rpc::DeleteAclsFilterResult {
            error_code: error.code,
            error_message: error.message.clone(),
            ..Default::default()
        });
        rpc::DeleteAclsResponse {
            filter_results: filter_results.collect(),
            ..Default::default()
        }
    }
}

impl rpc::AlterClientQuotasRequest {
    pub(super) fn error_response(&self, error: &ApiError) -> rpc::AlterClientQuotasResponse {
        let entries = self.entries.iter().map(|entry| rpc::AlterClientQuotasResult {
            error_code: error.code,
            entity: entry.entity.clone(),
            ..Default::default()
        });
        rpc::AlterClientQuotasResponse {
            entries: entries.collect(),
            ..Default::default()
        }
    }
}

impl rpc::AlterUserScramCredentialsRequest {
    pub(super) fn error_response(&self, error: &ApiError) -> rpc::AlterUserScramCredentialsResponse {
        let deleted = self.deletions.iter().map(|entry| &entry.name);
        let users = deleted.chain(self.upsertions.iter().map(|entry| &entry.name));
        let results =
            users
                .collect::<BTreeSet<_>>()
                .into_iter()
                .map(|user| rpc::AlterUserScramCredentialsResult {
                    user: user.clone(),
                    error_code: error.code,
                    error_message: error.message.clone(),
                    ..Default::default()
                });
        rpc::AlterUserScramCredentialsResponse {
            results: results.collect(),
            ..Default::default()
        }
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
