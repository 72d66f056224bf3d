//! CreateTopics requests and responses.

use anyhow::bail;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, CreatableTopic, CreateTopicsRequest, CreateTopicsResponse, ErrorCode,
};

/// Builds a request for topics with `partitions` partitions and replication factor 3.
pub fn create(names: impl Iterator<Item = String>, partitions: i32) -> AnyRequest {
    let topics = names.map(|name| CreatableTopic {
        name,
        num_partitions: partitions,
        replication_factor: 3,
        ..Default::default()
    });
    AnyRequest::CreateTopics(CreateTopicsRequest {
        topics: topics.collect(),
        timeout_ms: 60_000,
        ..Default::default()
    })
}

/// Fails unless every topic was created.
pub fn check_created(response: &AnyResponse) -> anyhow::Result<()> {
    match response {
        AnyResponse::CreateTopics(response) if first_error(response) == ErrorCode::None => Ok(()),
        AnyResponse::CreateTopics(response) => bail!("{:?}", first_error(response)),
        other => bail!("{other:?}"),
    }
}

/// Returns the error code of the first topic that was not created.
pub(super) fn first_error(response: &CreateTopicsResponse) -> ErrorCode {
    let mut errors = response.topics.iter().map(|topic| topic.error_code);
    errors
        .find(|error| *error != ErrorCode::None)
        .unwrap_or(ErrorCode::None)
}
