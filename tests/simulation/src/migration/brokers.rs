//! Brokers as controllers hear of them, and tell them: first in ZooKeeper mode, later in KRaft mode.

use std::time::Duration;

use kraft_bridge_metadata::image::{BACK_TO_ZOOKEEPER, MetadataImage};
use kraft_bridge_migration::testing::LegacyBroker;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, BrokerHeartbeatRequest, BrokerRegistrationRequest,
    ControllerRegistrationRequest, ErrorCode, RegisteredListener, SupportedFeature,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId, Offset, Uuid};

use super::slot::Slot;
use crate::host::CLUSTER;

/// 3.9-IV0, the last level at which a cluster can migrate.
pub(super) const LEVEL: i16 = 21;
/// By which controllers reach brokers.
pub(super) const LISTENER: &str = "PLAINTEXT";
/// How long a broker may be silent.
pub(super) const SESSION: Duration = Duration::from_secs(3);
/// How often a broker is heard of.
pub(super) const BEAT: Duration = Duration::from_millis(600);

/// A broker.
#[derive(Debug)]
pub(super) struct Broker {
    pub(super) id: NodeId,
    pub(super) in_zookeeper_mode: bool,
    /// How often it was started.
    run: u32,
    epoch: Option<BrokerEpoch>,
    /// What it was answered last in this run.
    answer: Slot<Option<AnyResponse>>,
    /// What it has been told in ZooKeeper mode. In KRaft mode it reads the log.
    told: LegacyBroker,
    /// Until when it is down.
    pub(super) down_until: Duration,
}

impl Broker {
    pub(super) fn new(id: NodeId) -> Broker {
        Broker {
            id,
            in_zookeeper_mode: true,
            run: 1,
            epoch: None,
            answer: Slot::empty(),
            told: LegacyBroker::new(id, BrokerEpoch::default()),
            down_until: Duration::ZERO,
        }
    }

    /// Stops it, for long enough that controllers notice.
    pub(super) fn restart(&mut self, now: Duration) {
        self.run += 1;
        (self.epoch, self.answer) = (None, Slot::empty());
        self.down_until = now + 2 * SESSION;
    }

    /// Who takes a controller's requests: it does while it runs in ZooKeeper mode, and knows that it has registered.
    pub(super) fn listening(&mut self) -> Option<&mut LegacyBroker> {
        (self.in_zookeeper_mode && self.epoch.is_some()).then_some(&mut self.told)
    }

    /// Whether it is in service in the mode that it runs in, and knows what the log says.
    ///
    /// # Errors
    ///
    /// What is missing.
    pub(super) fn serves(&self, image: &MetadataImage) -> Result<(), String> {
        let known = image.brokers.get(&self.id);
        if !known.is_some_and(|known| Some(known.broker_epoch) == self.epoch && !known.fenced) {
            return Err(format!("broker {} is not in service", self.id));
        }
        match self.in_zookeeper_mode {
            true => self.told.is_in_step(image),
            false => Ok(()),
        }
    }

    /// What it asks for next, having read the log to its end, and where the answer goes.
    pub(super) fn request(&mut self, end: Offset) -> (AnyRequest, Slot<Option<AnyResponse>>) {
        if let Some(answer) = self.answer.take().flatten() {
            self.is_answered(&answer);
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
        (request, self.answer.clone())
    }

    fn registration(&self) -> BrokerRegistrationRequest {
        let id = u128::try_from(self.id.0).expect("ids are positive");
        let least = if self.in_zookeeper_mode { LEVEL } else { 1 };
        BrokerRegistrationRequest {
            broker_id: self.id,
            cluster_id: CLUSTER.to_owned(),
            incarnation_id: Uuid::from_u128(1000 * u128::from(self.run) + id),
            listeners: vec![RegisteredListener {
                name: LISTENER.to_owned(),
                host: format!("broker-{}", self.id),
                port: 9092,
                ..Default::default()
            }],
            features: vec![SupportedFeature::new("metadata.version", least, LEVEL)],
            log_dirs: vec![Uuid::from_u128(1_000_000 + id)],
            is_migrating_zk_broker: self.in_zookeeper_mode,
            ..Default::default()
        }
    }

    fn is_answered(&mut self, answer: &AnyResponse) {
        match answer {
            AnyResponse::BrokerRegistration(answer) if answer.error_code == ErrorCode::None => {
                self.epoch = Some(answer.broker_epoch);
                self.told.restart(answer.broker_epoch);
            }
            AnyResponse::BrokerHeartbeat(answer) if answer.error_code != ErrorCode::None => self.epoch = None,
            _ => {}
        }
    }
}

/// A controller that is ready to migrate.
pub(super) fn registration_of_controller(id: NodeId) -> AnyRequest {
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
            SupportedFeature::new("metadata.version", 1, LEVEL),
            SupportedFeature::new(BACK_TO_ZOOKEEPER, 0, 1),
        ],
        ..Default::default()
    })
}
