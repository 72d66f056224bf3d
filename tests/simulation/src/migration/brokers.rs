//! Modeled brokers as the controllers see them, first in ZooKeeper mode and later in KRaft mode.

use std::time::Duration;

use kraft_bridge_metadata::image::{MetadataImage, ROLLBACK_FEATURE};
use kraft_bridge_migration::testing::LegacyBroker;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, BrokerHeartbeatRequest, BrokerRegistrationRequest,
    ControllerRegistrationRequest, ErrorCode, RegisteredListener, SupportedFeature,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId, Offset, Uuid};

use super::slot::Slot;
use crate::host::CLUSTER_ID;

/// 3.9-IV0, the last metadata version at which a cluster can migrate.
pub(super) const METADATA_VERSION: i16 = 21;
/// The listener on which controllers connect to brokers.
pub(super) const LISTENER: &str = "PLAINTEXT";
/// The broker session timeout.
pub(super) const SESSION_TIMEOUT: Duration = Duration::from_secs(3);
/// The broker heartbeat interval.
pub(super) const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(600);

/// A broker.
#[derive(Debug)]
pub(super) struct Broker {
    pub(super) id: NodeId,
    pub(super) in_zookeeper_mode: bool,
    /// Number of starts.
    incarnation: u32,
    epoch: Option<BrokerEpoch>,
    /// The last response received by this incarnation.
    response: Slot<Option<AnyResponse>>,
    /// The state received through control requests. In KRaft mode the broker reads the log instead.
    legacy: LegacyBroker,
    /// Simulation time until which the broker is down.
    pub(super) down_until: Duration,
}

impl Broker {
    pub(super) fn new(id: NodeId) -> Broker {
        Broker {
            id,
            in_zookeeper_mode: true,
            incarnation: 1,
            epoch: None,
            response: Slot::empty(),
            legacy: LegacyBroker::new(id, BrokerEpoch::default()),
            down_until: Duration::ZERO,
        }
    }

    /// Stops the broker for long enough that its session expires.
    pub(super) fn restart(&mut self, now: Duration) {
        self.incarnation += 1;
        (self.epoch, self.response) = (None, Slot::empty());
        self.down_until = now + 2 * SESSION_TIMEOUT;
    }

    /// Returns the control request handler if the broker is in ZooKeeper mode and has its broker epoch.
    pub(super) fn control_handler(&mut self) -> Option<&mut LegacyBroker> {
        (self.in_zookeeper_mode && self.epoch.is_some()).then_some(&mut self.legacy)
    }

    /// Checks that the broker is unfenced and, in ZooKeeper mode, in sync with the image.
    ///
    /// # Errors
    ///
    /// Returns a description of the unmet condition.
    pub(super) fn check_serving(&self, image: &MetadataImage) -> Result<(), String> {
        let known = image.brokers.get(&self.id);
        if !known.is_some_and(|known| Some(known.broker_epoch) == self.epoch && !known.fenced) {
            return Err(format!("broker {} is fenced or not registered", self.id));
        }
        if self.in_zookeeper_mode {
            self.legacy.check_in_sync(image)
        } else {
            Ok(())
        }
    }

    /// Returns the broker's next request, assuming that it has replayed up to `end`, and the slot for the
    /// response.
    pub(super) fn request(&mut self, end: Offset) -> (AnyRequest, Slot<Option<AnyResponse>>) {
        if let Some(response) = self.response.take().flatten() {
            self.on_response(&response);
        }
        let request = match self.epoch {
            None => AnyRequest::BrokerRegistration(self.registration()),
            Some(broker_epoch) => AnyRequest::BrokerHeartbeat(BrokerHeartbeatRequest {
                broker_id: self.id,
                broker_epoch,
                current_metadata_offset: Offset(end.0 - 1),
                ..Default::default()
            }),
        };
        (request, self.response.clone())
    }

    fn registration(&self) -> BrokerRegistrationRequest {
        let id = u128::try_from(self.id.0).expect("ids are positive");
        let min_version = if self.in_zookeeper_mode {
            METADATA_VERSION
        } else {
            1
        };
        BrokerRegistrationRequest {
            broker_id: self.id,
            cluster_id: CLUSTER_ID.to_owned(),
            incarnation_id: Uuid::from_u128(1000 * u128::from(self.incarnation) + id),
            listeners: vec![RegisteredListener {
                name: LISTENER.to_owned(),
                host: format!("broker-{}", self.id),
                port: 9092,
                ..Default::default()
            }],
            features: vec![SupportedFeature::new(
                "metadata.version",
                min_version,
                METADATA_VERSION,
            )],
            log_dirs: vec![Uuid::from_u128(1_000_000 + id)],
            is_migrating_zk_broker: self.in_zookeeper_mode,
            ..Default::default()
        }
    }

    fn on_response(&mut self, response: &AnyResponse) {
        match response {
            AnyResponse::BrokerRegistration(response) if response.error_code == ErrorCode::None => {
                self.epoch = Some(response.broker_epoch);
                self.legacy.restart(response.broker_epoch);
            }
            AnyResponse::BrokerHeartbeat(response) if response.error_code != ErrorCode::None => {
                self.epoch = None
            }
            _ => {}
        }
    }
}

/// Builds the registration of a controller that has migration enabled.
pub(super) fn controller_registration(id: NodeId) -> AnyRequest {
    AnyRequest::ControllerRegistration(ControllerRegistrationRequest {
        controller_id: id,
        incarnation_id: Uuid::from_u128(u128::try_from(id.0).expect("ids are positive")),
        zk_migration_ready: true,
        listeners: vec![RegisteredListener {
            name: "CONTROLLER".to_owned(),
            host: format!("controller-{id}"),
            port: 9093,
            ..Default::default()
        }],
        features: vec![
            SupportedFeature::new("metadata.version", 1, METADATA_VERSION),
            SupportedFeature::new(ROLLBACK_FEATURE, 0, 1),
        ],
        ..Default::default()
    })
}
