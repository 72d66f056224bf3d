//! Extracts errors from responses to control requests.

use kraft_bridge_protocol::rpc::{AnyResponse, ErrorCode};

/// Returns the first top-level or partition error in a response, ignoring partition errors that a retry
/// cannot fix.
pub fn first_error(response: &AnyResponse) -> Option<ErrorCode> {
    let (top_level, partition_errors): (ErrorCode, Vec<ErrorCode>) = match response {
        AnyResponse::UpdateMetadata(response) => (response.error_code, Vec::new()),
        AnyResponse::LeaderAndIsr(response) => {
            let partitions = response.topics.iter().flat_map(|topic| &topic.partition_errors);
            let partition_errors = partitions.map(|partition| partition.error_code);
            (response.error_code, partition_errors.collect())
        }
        AnyResponse::StopReplica(response) => {
            let partitions = response.partition_errors.iter();
            let partition_errors = partitions.map(|partition| partition.error_code);
            (response.error_code, partition_errors.collect())
        }
        _ => return None,
    };
    let partition_errors = partition_errors.into_iter().filter(|error| !is_permanent(*error));
    [top_level]
        .into_iter()
        .chain(partition_errors)
        .find(|error| *error != ErrorCode::None)
}

/// Returns true if a retry would get the same partition error: the replica is in a failed log directory, or
/// the broker (3.6.0 and 3.6.1) already has this leader epoch. A deposed controller gets a top-level error
/// instead.
fn is_permanent(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::KafkaStorageError | ErrorCode::StaleControllerEpoch
    )
}
