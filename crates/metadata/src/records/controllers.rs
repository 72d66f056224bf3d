//! Controller registrations (KIP-919, KIP-1312).

use kraft_bridge_protocol::{NodeId, Uuid, messages};

use super::brokers::{FeatureRangeRecord, ListenerRecord};

messages! {
    /// Registers a controller.
    ///
    /// Source: `RegisterControllerRecord.json`, Kafka 4.3.
    RegisterControllerRecord (key 27, versions 0..=0) {
        /// Controller.
        controller_id: NodeId, since 0;
        /// Id of the controller's process.
        incarnation_id: Uuid, since 0;
        /// True if the controller is configured for an online migration (KIP-866).
        zk_migration_ready: bool, since 0;
        /// Listeners.
        end_points: Vec<ListenerRecord>, since 0;
        /// Supported features.
        features: Vec<FeatureRangeRecord>, since 0;
    }

    /// Removes a controller's registration.
    ///
    /// Source: `UnregisterControllerRecord.json`, Kafka 4.4.
    UnregisterControllerRecord (key 29, versions 0..=0) {
        /// Controller.
        controller_id: NodeId, since 0;
    }
}
