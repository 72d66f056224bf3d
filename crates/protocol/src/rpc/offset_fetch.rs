//! OffsetFetch: the committed offsets of consumer groups. Only their coordinators serve this API.
//!
//! Source: KIP-709 (version 8: several groups in one request), supported by every broker from 3.0 on.
//! Version 3 is the highest of Kafka 1.1.

use super::ErrorCode;
use crate::{LeaderEpoch, Offset, PartitionId};

crate::messages! {
    /// Requests committed offsets.
    ///
    /// Source: `OffsetFetchRequest.json`, Kafka 4.3.
    OffsetFetchRequest (key 9, versions 3..=8, flexible since 6) -> OffsetFetchResponse {
        /// Id of the only requested group.
        group_id: String, since 0, until 7;
        /// Requested partitions of that group, by topic; `None` for all that the client may describe.
        topics: Option<Vec<OffsetFetchRequestTopic>>, since 0, until 7;
        /// Requested groups.
        groups: Vec<OffsetFetchRequestGroup>, since 8;
        /// Whether an offset with an open transaction is an error.
        require_stable: bool, since 7;
    }

    /// A requested group.
    OffsetFetchRequestGroup (versions 0..=0) {
        /// Group id.
        group_id: String, since 0;
        /// Requested partitions, by topic; `None` for all that the client may describe.
        topics: Option<Vec<OffsetFetchRequestTopic>>, since 0;
    }

    /// Requested partitions of one topic.
    OffsetFetchRequestTopic (versions 0..=0) {
        /// Topic name.
        name: String, since 0;
        /// Partition numbers.
        partition_indexes: Vec<PartitionId>, since 0;
    }

    /// The committed offsets.
    ///
    /// Source: `OffsetFetchResponse.json`, Kafka 4.3.
    OffsetFetchResponse (key 9, versions 3..=8, flexible since 6) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// Results of the only requested group, by topic.
        topics: Vec<OffsetFetchResponseTopic>, since 0, until 7;
        /// Error for that group.
        error_code: ErrorCode = ErrorCode::None, since 0, until 7;
        /// Results by group.
        groups: Vec<OffsetFetchResponseGroup>, since 8;
    }

    /// Results for one group.
    OffsetFetchResponseGroup (versions 0..=8) {
        /// Group id.
        group_id: String, since 0;
        /// Results by topic.
        topics: Vec<OffsetFetchResponseTopic>, since 0;
        /// Error for the whole group.
        error_code: ErrorCode = ErrorCode::None, since 0;
    }

    /// Results for one topic.
    OffsetFetchResponseTopic (versions 0..=8) {
        /// Topic name.
        name: String, since 0;
        /// Results by partition.
        partitions: Vec<OffsetFetchResponsePartition>, since 0;
    }

    /// Result for one partition.
    OffsetFetchResponsePartition (versions 0..=8) {
        /// Partition number.
        partition_index: PartitionId, since 0;
        /// Next offset that the group will read; −1 if it has committed none.
        committed_offset: Offset = Offset(-1), since 0;
        /// Leader epoch of the last record that the group read.
        committed_leader_epoch: LeaderEpoch = LeaderEpoch(-1), since 5;
        /// Text that the consumer committed with the offset.
        metadata: Option<String>, since 0;
        /// Error for this partition.
        error_code: ErrorCode = ErrorCode::None, since 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::messages::Message;
    use crate::wire::Reader;

    #[test]
    fn partition_in_a_group_has_a_leader_epoch() {
        let partition = OffsetFetchResponsePartition {
            committed_leader_epoch: LeaderEpoch(7),
            ..Default::default()
        };
        let mut response = OffsetFetchResponse::default();
        response.groups.push(OffsetFetchResponseGroup::default());
        response.groups[0]
            .topics
            .push(OffsetFetchResponseTopic::default());
        response.groups[0].topics[0].partitions.push(partition);
        let mut bytes = Vec::new();

        response.encode(8, &mut bytes).unwrap();

        assert_eq!(
            OffsetFetchResponse::decode(8, &mut Reader::new(&bytes)),
            Ok(response)
        );
    }
}
