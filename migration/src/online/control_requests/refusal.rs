//! Whether a broker has done all that it was told.

use kraft_bridge_protocol::rpc::{AnyResponse, ErrorCode};

/// The first error in an answer to a control request, be it of the whole or of one partition, but for those that a
/// broker would answer again and again.
pub fn refusal(response: &AnyResponse) -> Option<ErrorCode> {
    let (of_whole, of_partitions): (ErrorCode, Vec<ErrorCode>) = match response {
        AnyResponse::UpdateMetadata(response) => (response.error_code, Vec::new()),
        AnyResponse::LeaderAndIsr(response) => {
            let partitions = response.topics.iter().flat_map(|topic| &topic.partition_errors);
            let of_partitions = partitions.map(|partition| partition.error_code);
            (response.error_code, of_partitions.collect())
        }
        AnyResponse::StopReplica(response) => {
            let partitions = response.partition_errors.iter();
            let of_partitions = partitions.map(|partition| partition.error_code);
            (response.error_code, of_partitions.collect())
        }
        _ => return None,
    };
    let of_partitions = of_partitions.into_iter().filter(|error| !is_lasting(*error));
    [of_whole]
        .into_iter()
        .chain(of_partitions)
        .find(|error| *error != ErrorCode::None)
}

/// Whether a broker says this of a partition however often it is told: because the replica lies in a directory that has
/// failed, or, as those of 3.6.0 and 3.6.1 do, because it knows the partition in this leader epoch. To a controller
/// that is one no more it refuses the whole request.
fn is_lasting(of_partition: ErrorCode) -> bool {
    matches!(
        of_partition,
        ErrorCode::KafkaStorageError | ErrorCode::StaleControllerEpoch
    )
}
