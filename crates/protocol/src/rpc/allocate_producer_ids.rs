//! AllocateProducerIds: allocates a block of producer ids to a broker.
//!
//! Source: KIP-730.

use super::ErrorCode;
use crate::{BrokerEpoch, NodeId, ProducerId};

crate::messages! {
    /// Requests a block of producer ids.
    ///
    /// Source: `AllocateProducerIdsRequest.json`, Kafka 4.3.
    AllocateProducerIdsRequest (key 67, versions 0..=0) -> AllocateProducerIdsResponse {
        /// The broker id.
        broker_id: NodeId, since 0;
        /// The broker epoch.
        broker_epoch: BrokerEpoch = BrokerEpoch(-1), since 0;
    }

    /// The allocated block.
    ///
    /// Source: `AllocateProducerIdsResponse.json`, Kafka 4.3.
    AllocateProducerIdsResponse (key 67, versions 0..=0) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// First producer id of the block.
        producer_id_start: ProducerId, since 0;
        /// Number of producer ids in the block.
        producer_id_len: i32, since 0;
    }
}
