//! DescribeProducers, ListTransactions and DescribeTransactions: the open transactions according to the
//! partitions' leaders, and according to the coordinators.
//!
//! Source: KIP-664. Brokers from 3.0 on serve all three.

use super::ErrorCode;
use crate::{Offset, PartitionId, ProducerId, Timestamp};

crate::messages! {
    /// Requests the producers of partitions from their leader.
    DescribeProducersRequest (key 61, versions 0..=0) -> DescribeProducersResponse {
        /// Requested partitions, by topic.
        topics: Vec<TransactionTopic>, since 0;
    }

    /// Partitions of one topic.
    TransactionTopic (versions 0..=0) {
        /// Topic name.
        name: String, since 0;
        /// Partition numbers.
        partitions: Vec<PartitionId>, since 0;
    }

    /// The producers of the requested partitions.
    DescribeProducersResponse (key 61, versions 0..=0) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// Results by topic.
        topics: Vec<DescribeProducersTopic>, since 0;
    }

    /// Results for one topic.
    DescribeProducersTopic (versions 0..=0) {
        /// Topic name.
        name: String, since 0;
        /// Results by partition.
        partitions: Vec<DescribeProducersPartition>, since 0;
    }

    /// Result for one partition.
    DescribeProducersPartition (versions 0..=0) {
        /// Partition number.
        partition_index: PartitionId, since 0;
        /// Error for this partition.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// Description of the error.
        error_message: Option<String>, since 0;
        /// The producers whose state has not expired.
        active_producers: Vec<ActiveProducer>, since 0;
    }

    /// The state of a producer in one partition.
    ActiveProducer (versions 0..=0) {
        /// Producer id.
        producer_id: ProducerId, since 0;
        /// Producer epoch.
        producer_epoch: i32, since 0;
        /// Sequence number of its last record.
        last_sequence: i32, since 0;
        /// Timestamp of its last batch.
        last_timestamp: Timestamp, since 0;
        /// Epoch of the coordinator that wrote its last marker.
        coordinator_epoch: i32, since 0;
        /// First offset of its open transaction; −1 if it has none.
        current_txn_start_offset: Offset, since 0;
    }

    /// Requests the transactional ids that a broker coordinates.
    ListTransactionsRequest (key 66, versions 0..=0) -> ListTransactionsResponse {
        /// Names of the requested states; empty for all.
        state_filters: Vec<String>, since 0;
        /// Requested producers; empty for all.
        producer_id_filters: Vec<ProducerId>, since 0;
    }

    /// The matching transactional ids, except those that the client may not describe.
    ListTransactionsResponse (key 66, versions 0..=0) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// Error for the whole request.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The requested states that the broker does not know.
        unknown_state_filters: Vec<String>, since 0;
        /// The matches.
        transaction_states: Vec<ListedTransaction>, since 0;
    }

    /// A transactional id.
    ListedTransaction (versions 0..=0) {
        /// `transactional.id`
        transactional_id: String, since 0;
        /// Its current producer id.
        producer_id: ProducerId, since 0;
        /// Name of its state, such as `Ongoing`.
        transaction_state: String, since 0;
    }

    /// Requests the state of transactional ids from their coordinator.
    DescribeTransactionsRequest (key 65, versions 0..=0) -> DescribeTransactionsResponse {
        /// Requested ids.
        transactional_ids: Vec<String>, since 0;
    }

    /// The state of the requested transactional ids.
    DescribeTransactionsResponse (key 65, versions 0..=0) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// Results by transactional id.
        transaction_states: Vec<DescribedTransaction>, since 0;
    }

    /// The latest transaction of a transactional id.
    DescribedTransaction (versions 0..=0) {
        /// Error for this id.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// `transactional.id`
        transactional_id: String, since 0;
        /// Name of its state, such as `Ongoing`.
        transaction_state: String, since 0;
        /// Transaction timeout in milliseconds.
        transaction_timeout_ms: i32, since 0;
        /// Start of the transaction.
        transaction_start_time_ms: Timestamp, since 0;
        /// Producer id.
        producer_id: ProducerId, since 0;
        /// Producer epoch.
        producer_epoch: i16, since 0;
        /// The partitions that still need a marker.
        topics: Vec<TransactionTopic>, since 0;
    }
}
