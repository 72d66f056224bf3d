//! BrokerHeartbeat: a broker renews its session and requests state changes.
//!
//! Source: KIP-631; KIP-858 (version 1: failed log directories); KIP-1066 (version 2: cordoned log
//! directories).

use super::ErrorCode;
use crate::{BrokerEpoch, NodeId, Offset, Uuid};

crate::messages! {
    /// A broker's heartbeat to the active controller.
    ///
    /// Source: `BrokerHeartbeatRequest.json`, Kafka 4.3.
    BrokerHeartbeatRequest (key 63, versions 0..=2) -> BrokerHeartbeatResponse {
        /// The broker id.
        broker_id: NodeId, since 0;
        /// The broker epoch.
        broker_epoch: BrokerEpoch = BrokerEpoch(-1), since 0;
        /// Highest metadata offset that the broker has applied.
        current_metadata_offset: Offset, since 0;
        /// Whether the broker requests to be fenced.
        want_fence: bool, since 0;
        /// Whether the broker requests a controlled shutdown.
        want_shut_down: bool, since 0;
        /// Log directories that failed.
        offline_log_dirs: Vec<Uuid>, since 1, tag 0;
        /// Log directories that must not get new replicas; `None` until the broker has read its
        /// configuration.
        cordoned_log_dirs: Option<Vec<Uuid>>, since 2, tag 1;
    }

    /// The broker's state, as decided by the controller.
    ///
    /// Source: `BrokerHeartbeatResponse.json`, Kafka 4.3.
    BrokerHeartbeatResponse (key 63, versions 0..=2) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// Whether the broker has caught up enough to be unfenced.
        is_caught_up: bool, since 0;
        /// Whether the broker is fenced.
        is_fenced: bool = true, since 0;
        /// Whether the broker should proceed with its shutdown.
        should_shut_down: bool, since 0;
    }
}
