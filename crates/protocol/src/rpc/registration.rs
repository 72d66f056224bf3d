//! BrokerRegistration, ControllerRegistration, UnregisterBroker and UnregisterController: node registration
//! with the active controller.
//!
//! Source: KIP-631; KIP-866 (BrokerRegistration version 1: ZooKeeper-mode brokers); KIP-858 (version 2: log
//! directories); KIP-966 (version 3: the epoch before a clean shutdown); KAFKA-17492 (version 4: features
//! with minimum level 0); KIP-919 (ControllerRegistration); KIP-1312 (UnregisterController).

use super::{ErrorCode, SupportedFeature};
use crate::{BrokerEpoch, NodeId, Uuid};

crate::messages! {
    /// Registers a broker.
    ///
    /// Source: `BrokerRegistrationRequest.json`, Kafka 4.3.
    BrokerRegistrationRequest (key 62, versions 0..=4) -> BrokerRegistrationResponse {
        /// The broker id.
        broker_id: NodeId, since 0;
        /// The broker's cluster id.
        cluster_id: String, since 0;
        /// The incarnation id of the broker process.
        incarnation_id: Uuid, since 0;
        /// The broker's listeners.
        listeners: Vec<RegisteredListener>, since 0;
        /// The supported features. Before version 4, features with minimum level 0 are omitted.
        features: Vec<SupportedFeature>, since 0;
        /// Rack.
        rack: Option<String>, since 0;
        /// Whether the broker runs in ZooKeeper mode with migration (KIP-866) enabled.
        is_migrating_zk_broker: bool, since 1;
        /// The broker's online log directories.
        log_dirs: Vec<Uuid>, since 2 or dropped;
        /// The broker epoch before a clean shutdown; −1 after an unclean shutdown or on first start.
        previous_broker_epoch: BrokerEpoch = BrokerEpoch(-1), since 3 or dropped;
    }

    /// A listener and its security protocol.
    RegisteredListener (versions 0..=0) {
        /// Listener name.
        name: String, since 0;
        /// Host.
        host: String, since 0;
        /// Port.
        port: u16, since 0;
        /// Security protocol: 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL.
        security_protocol: i16, since 0;
    }

    /// The result of registering a broker.
    ///
    /// Source: `BrokerRegistrationResponse.json`, Kafka 4.3.
    BrokerRegistrationResponse (key 62, versions 0..=4) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The assigned broker epoch, or −1 if none was assigned.
        broker_epoch: BrokerEpoch = BrokerEpoch(-1), since 0;
    }

    /// Registers a controller with the active controller.
    ///
    /// Source: `ControllerRegistrationRequest.json`, Kafka 4.3.
    ControllerRegistrationRequest (key 70, versions 0..=0) -> ControllerRegistrationResponse {
        /// The controller id.
        controller_id: NodeId, since 0;
        /// The incarnation id of the controller process.
        incarnation_id: Uuid, since 0;
        /// Whether the controller has Apache Kafka's ZooKeeper migration (KIP-866) enabled.
        zk_migration_ready: bool, since 0;
        /// The controller's listeners.
        listeners: Vec<RegisteredListener>, since 0;
        /// The supported features.
        features: Vec<SupportedFeature>, since 0;
    }

    /// The result of registering a controller.
    ///
    /// Source: `ControllerRegistrationResponse.json`, Kafka 4.3.
    ControllerRegistrationResponse (key 70, versions 0..=0) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
    }

    /// Unregisters a broker.
    ///
    /// Source: `UnregisterBrokerRequest.json`, Kafka 4.3.
    UnregisterBrokerRequest (key 64, versions 0..=0) -> UnregisterBrokerResponse {
        /// The broker id.
        broker_id: NodeId, since 0;
    }

    /// The result of unregistering a broker.
    ///
    /// Source: `UnregisterBrokerResponse.json`, Kafka 4.3.
    UnregisterBrokerResponse (key 64, versions 0..=0) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
    }

    /// Unregisters a controller.
    ///
    /// Source: `UnregisterControllerRequest.json`, Kafka 4.4.
    UnregisterControllerRequest (key 94, versions 0..=0) -> UnregisterControllerResponse {
        /// The controller id.
        controller_id: NodeId, since 0;
    }

    /// The result of unregistering a controller.
    ///
    /// Source: `UnregisterControllerResponse.json`, Kafka 4.4.
    UnregisterControllerResponse (key 94, versions 0..=0) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
    }
}
