//! Test fixture: a controller, simulated brokers, and an image replayed from the controller's records.

use std::time::Duration;

use kraft_bridge_controller::{Controller, ControllerSettings, Decision, fast_heartbeat_response};
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::{MetadataImage, Partition};
use kraft_bridge_metadata::records::{AclOperation, FeatureLevelRecord, MetadataRecord, ResourceType};
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationRequest,
    BrokerRegistrationResponse, CreatableConfig, CreatableTopic, CreateTopicsRequest, ErrorCode,
    RegisteredListener, SupportedFeature,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId, Now, Offset, PartitionId, Timestamp, Uuid};

pub(crate) const CLUSTER: &str = "cluster";
/// 3.9-IV0.
pub(crate) const LEVEL: i16 = 21;
/// 4.4-IV2.
pub(crate) const NEWEST: i16 = 33;

/// Alice's permissions.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Permissions {
    None,
    All,
    /// All permissions, and a broker forwards the request.
    AllForwarded,
    /// All permissions on the cluster resource, and none on topics.
    ClusterOnly,
}

pub(crate) const ALICE: &str = "User:alice";
/// Wall-clock time at the start of a test.
pub(crate) const START: Timestamp = Timestamp(1_700_000_000_000);

impl Requester for Permissions {
    fn authorize(&self, _: AclOperation, resource_type: ResourceType, _: &str) -> bool {
        match self {
            Permissions::None => false,
            Permissions::All | Permissions::AllForwarded => true,
            Permissions::ClusterOnly => resource_type == ResourceType::Cluster,
        }
    }

    fn principal(&self) -> &str {
        ALICE
    }

    fn client_id(&self) -> Option<&str> {
        Some("client")
    }

    fn allows_token_requests(&self) -> bool {
        true
    }

    fn is_forwarded(&self) -> bool {
        *self == Permissions::AllForwarded
    }
}

/// A controller with its clock and log.
pub(crate) struct ControllerFixture {
    pub(crate) controller: Controller,
    pub(crate) now: Duration,
    /// The image that another node would replay from the log.
    pub(crate) replica: MetadataImage,
    pub(crate) end: Offset,
}

impl ControllerFixture {
    /// Creates a fixture at a `metadata.version`, with these brokers unfenced.
    pub(crate) fn new(level: i16, brokers: &[i32]) -> ControllerFixture {
        ControllerFixture::with(
            ControllerSettings::new(NodeId(3000), CLUSTER),
            &[("metadata.version", level)],
            brokers,
        )
    }

    /// Creates a fixture at the newest metadata version, with eligible leader replicas (KIP-966).
    pub(crate) fn with_elr(brokers: &[i32]) -> ControllerFixture {
        let features = [
            ("metadata.version", NEWEST),
            ("eligible.leader.replicas.version", 1),
        ];
        ControllerFixture::with(ControllerSettings::new(NodeId(3000), CLUSTER), &features, brokers)
    }

    /// Creates a fixture with custom settings and features.
    pub(crate) fn with(
        settings: ControllerSettings,
        features: &[(&str, i16)],
        brokers: &[i32],
    ) -> ControllerFixture {
        let mut image = MetadataImage::default();
        for (name, level) in features {
            let record = FeatureLevelRecord {
                name: (*name).to_owned(),
                feature_level: *level,
                ..Default::default()
            };
            image.replay(record.into()).unwrap();
        }
        let mut fixture = ControllerFixture::from_image(settings, image);
        for id in brokers {
            fixture.join(*id);
        }
        fixture
    }

    /// Creates a fixture from an existing image.
    pub(crate) fn from_image(settings: ControllerSettings, image: MetadataImage) -> ControllerFixture {
        let end = Offset(10);
        ControllerFixture {
            controller: Controller::new(settings, image.clone(), end, Duration::ZERO, 7),
            now: Duration::ZERO,
            replica: image,
            end,
        }
    }

    /// Fails over to another controller.
    pub(crate) fn fail_over(self) -> ControllerFixture {
        let settings = ControllerSettings::new(NodeId(3001), CLUSTER);
        ControllerFixture {
            controller: Controller::new(settings, self.replica.clone(), self.end, self.now, 7),
            ..self
        }
    }

    /// Sends a request and replays the resulting records.
    pub(crate) fn send(&mut self, request: AnyRequest) -> AnyResponse {
        self.send_as(&Permissions::All, request)
    }

    /// Like [`Self::send`], but sends the request as `requester`.
    pub(crate) fn send_as(&mut self, requester: &dyn Requester, request: AnyRequest) -> AnyResponse {
        let version = request.api().known.clone().unwrap();
        let decision = self
            .controller
            .handle(self.time(), requester, *version.end(), &request);
        let Decision { batches, response } = decision.expect("the controller handles this API");
        self.write(batches);
        response
    }

    /// Advances the clock and runs the tasks that become due.
    pub(crate) fn wait(&mut self, time: Duration) {
        let until = self.now + time;
        while self.controller.deadline() <= until {
            self.now = self.now.max(self.controller.deadline());
            let batches = self.controller.tick(self.time());
            self.write(batches);
        }
        self.now = until;
    }

    /// Returns the monotonic and wall-clock time.
    pub(crate) fn time(&self) -> Now {
        let elapsed = i64::try_from(self.now.as_millis()).unwrap();
        Now {
            elapsed: self.now,
            wall: Timestamp(START.0 + elapsed),
        }
    }

    pub(crate) fn write(&mut self, batches: Vec<BatchBuilder>) {
        for record in batches.iter().flat_map(BatchBuilder::values) {
            let (record, _) = MetadataRecord::decode(record).unwrap();
            self.replica.replay(record).unwrap();
            self.end.0 += 1;
        }
        assert_eq!(
            self.controller.image(),
            &self.replica,
            "the controller's image must match its log"
        );
    }

    /// Registers and unfences a broker.
    pub(crate) fn join(&mut self, id: i32) -> BrokerEpoch {
        self.join_as(registration(id, 1))
    }

    /// Like [`Self::join`], but with a custom registration.
    pub(crate) fn join_as(&mut self, request: BrokerRegistrationRequest) -> BrokerEpoch {
        let id = request.broker_id.0;
        let epoch = self.register(request).unwrap();
        assert!(!self.heartbeat(id, epoch, |_| {}).is_fenced);
        epoch
    }

    pub(crate) fn register(&mut self, request: BrokerRegistrationRequest) -> Result<BrokerEpoch, ErrorCode> {
        let response = self.send(AnyRequest::BrokerRegistration(request));
        let AnyResponse::BrokerRegistration(BrokerRegistrationResponse {
            error_code,
            broker_epoch,
            ..
        }) = response
        else {
            panic!("{response:?}");
        };
        if error_code == ErrorCode::None {
            Ok(broker_epoch)
        } else {
            Err(error_code)
        }
    }

    /// Sends a heartbeat from a broker that is caught up.
    pub(crate) fn heartbeat(
        &mut self,
        id: i32,
        epoch: BrokerEpoch,
        change: impl FnOnce(&mut BrokerHeartbeatRequest),
    ) -> BrokerHeartbeatResponse {
        let mut request = BrokerHeartbeatRequest {
            broker_id: NodeId(id),
            broker_epoch: epoch,
            current_metadata_offset: Offset(self.end.0 - 1),
            ..Default::default()
        };
        change(&mut request);
        let (fast, before) = (fast_heartbeat_response(&self.replica, &request), self.end);
        let AnyResponse::BrokerHeartbeat(response) = self.send(AnyRequest::BrokerHeartbeat(request)) else {
            panic!("expected a heartbeat response");
        };
        if let Some(fast) = fast {
            assert_eq!(
                (&fast, before),
                (&response, self.end),
                "the heartbeat must not change metadata"
            );
        }
        response
    }

    pub(crate) fn epoch(&self, id: i32) -> BrokerEpoch {
        self.replica.brokers[&NodeId(id)].broker_epoch
    }

    /// Creates a topic and returns its error code.
    pub(crate) fn create(&mut self, topic: CreatableTopic) -> ErrorCode {
        let request = CreateTopicsRequest {
            topics: vec![topic],
            ..Default::default()
        };
        match self.send(AnyRequest::CreateTopics(request)) {
            AnyResponse::CreateTopics(response) => response.topics[0].error_code,
            other => panic!("{other:?}"),
        }
    }

    pub(crate) fn id(&self, topic: &str) -> Uuid {
        self.replica.topics.get(topic).unwrap().id
    }

    pub(crate) fn partition(&self, topic: &str, index: i32) -> &Partition {
        &self.replica.topics.get(topic).unwrap().partitions[&PartitionId(index)]
    }
}

/// Returns the registration request for an incarnation of a broker.
pub(crate) fn registration(id: i32, incarnation: u128) -> BrokerRegistrationRequest {
    let feature =
        |name: &str, min_version, max_version| SupportedFeature::new(name, min_version, max_version);
    BrokerRegistrationRequest {
        broker_id: NodeId(id),
        cluster_id: CLUSTER.to_owned(),
        incarnation_id: Uuid::from_u128(1000 * incarnation + u128::try_from(id).unwrap()),
        listeners: vec![RegisteredListener {
            name: "PLAINTEXT".to_owned(),
            host: "localhost".to_owned(),
            port: 9092,
            ..Default::default()
        }],
        features: vec![
            feature("metadata.version", 1, NEWEST),
            feature("eligible.leader.replicas.version", 0, 1),
            feature("share.version", 0, 2),
        ],
        log_dirs: vec![Uuid::from_u128(1_000_000 + u128::try_from(id).unwrap())],
        ..Default::default()
    }
}

/// Returns a topic with a manual assignment: one replica list per partition.
pub(crate) fn topic(name: &str, assignments: &[&[i32]]) -> CreatableTopic {
    let assignments =
        assignments.iter().zip(0..).map(
            |(brokers, index)| kraft_bridge_protocol::rpc::CreatablePartition {
                partition_index: PartitionId(index),
                broker_ids: nodes(brokers),
                ..Default::default()
            },
        );
    CreatableTopic {
        name: name.to_owned(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: assignments.collect(),
        ..Default::default()
    }
}

/// Sets one config on a topic.
pub(crate) fn configured(topic: CreatableTopic, name: &str, value: &str) -> CreatableTopic {
    CreatableTopic {
        configs: vec![CreatableConfig {
            name: name.to_owned(),
            value: Some(value.to_owned()),
            ..Default::default()
        }],
        ..topic
    }
}

pub(crate) fn nodes(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}
