//! Broker registrations.

use kraft_bridge_protocol::{BrokerEpoch, NodeId, Uuid, codes, messages};

codes! {
    /// Security protocol of a listener.
    #[expect(missing_docs, reason = "the variants use Kafka's names")]
    SecurityProtocol: i16 {
        Plaintext = 0,
        Ssl = 1,
        SaslPlaintext = 2,
        SaslSsl = 3,
    }

    /// Change to a broker's fencing state.
    FencingChange: i8 {
        /// The broker is unfenced.
        Unfence = -1,
        /// No change.
        None = 0,
        /// The broker is fenced.
        Fence = 1,
    }

    /// Change to a broker's controlled shutdown state.
    ControlledShutdownChange: i8 {
        /// No change.
        None = 0,
        /// The broker has entered controlled shutdown.
        Begin = 1,
    }
}

messages! {
    /// Registers a broker, fenced until it has caught up.
    ///
    /// Source: `RegisterBrokerRecord.json`, Kafka 4.3.
    RegisterBrokerRecord (key 0, versions 0..=4) {
        /// Broker.
        broker_id: NodeId, since 0;
        /// True if the broker runs in ZooKeeper mode during an online migration (KIP-866).
        is_migrating_zk_broker: bool, since 2;
        /// Id of the broker's process.
        incarnation_id: Uuid, since 0;
        /// Offset of this record; −1 for a broker that never registered.
        broker_epoch: BrokerEpoch, since 0;
        /// Advertised listeners.
        end_points: Vec<ListenerRecord>, since 0;
        /// Supported features.
        features: Vec<FeatureRangeRecord>, since 0;
        /// `broker.rack`.
        rack: Option<String>, since 0;
        /// True if the broker is fenced: it cannot be a leader or join an ISR.
        fenced: bool = true, since 0;
        /// True if the broker is in controlled shutdown.
        in_controlled_shutdown: bool, since 1;
        /// Ids of the online log directories.
        log_dirs: Vec<Uuid>, since 3, tag 0;
        /// Ids of the log directories that accept no new replicas.
        cordoned_log_dirs: Option<Vec<Uuid>>, since 4, tag 1;
    }

    /// A listener of a broker or controller.
    ListenerRecord (versions 0..=0) {
        /// Listener name.
        name: String, since 0;
        /// Host.
        host: String, since 0;
        /// Port.
        port: u16, since 0;
        /// Security protocol.
        security_protocol: SecurityProtocol = SecurityProtocol::Plaintext, since 0;
    }

    /// Levels of a feature that a node supports.
    FeatureRangeRecord (versions 0..=0) {
        /// Feature name.
        name: String, since 0;
        /// Lowest level.
        min_supported_version: i16, since 0;
        /// Highest level.
        max_supported_version: i16, since 0;
    }

    /// Removes a broker's registration.
    ///
    /// Source: `UnregisterBrokerRecord.json`, Kafka 4.3.
    UnregisterBrokerRecord (key 1, versions 0..=0) {
        /// Broker.
        broker_id: NodeId, since 0;
        /// Epoch of the registration.
        broker_epoch: BrokerEpoch, since 0;
    }

    /// Fences a broker, before metadata version 3.3-IV2.
    ///
    /// Source: `FenceBrokerRecord.json`, Kafka 4.3.
    FenceBrokerRecord (key 7, versions 0..=0) {
        /// Broker.
        id: NodeId, since 0;
        /// Broker epoch.
        epoch: BrokerEpoch, since 0;
    }

    /// Unfences a broker, before metadata version 3.3-IV2.
    ///
    /// Source: `UnfenceBrokerRecord.json`, Kafka 4.3.
    UnfenceBrokerRecord (key 8, versions 0..=0) {
        /// Broker.
        id: NodeId, since 0;
        /// Broker epoch.
        epoch: BrokerEpoch, since 0;
    }

    /// Changes part of a broker's registration.
    ///
    /// Source: `BrokerRegistrationChangeRecord.json`, Kafka 4.3.
    BrokerRegistrationChangeRecord (key 17, versions 0..=3) {
        /// Broker.
        broker_id: NodeId, since 0;
        /// Broker epoch.
        broker_epoch: BrokerEpoch, since 0;
        /// Change to the fencing state.
        fenced: FencingChange = FencingChange::None, since 0, tag 0;
        /// Change to the controlled shutdown state.
        in_controlled_shutdown: ControlledShutdownChange = ControlledShutdownChange::None, since 1, tag 1;
        /// New log directories; empty for no change.
        log_dirs: Vec<Uuid>, since 2, tag 2;
        /// New cordoned log directories.
        cordoned_log_dirs: Option<Vec<Uuid>>, since 3, tag 3;
    }
}
