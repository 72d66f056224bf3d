//! A controller with brokers to speak for, and a replica of what it wrote.

use std::time::Duration;

use kraft_bridge_controller::{Controller, Decision, Settings, unchanged_by};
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
/// 4.3-IV0.
pub(crate) const NEWEST: i16 = 30;

/// What alice may do.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum May {
    Nothing,
    Everything,
    /// The same, and a broker hands on what she asks for.
    EverythingByBroker,
    /// Everything with the cluster, and nothing with topics.
    OfCluster,
}

pub(crate) const ALICE: &str = "User:alice";
/// When time begins.
pub(crate) const START: Timestamp = Timestamp(1_700_000_000_000);

impl Requester for May {
    fn may(&self, _: AclOperation, resource_type: ResourceType, _: &str) -> bool {
        match self {
            May::Nothing => false,
            May::Everything | May::EverythingByBroker => true,
            May::OfCluster => resource_type == ResourceType::Cluster,
        }
    }

    fn principal(&self) -> &str {
        ALICE
    }

    fn client_id(&self) -> Option<&str> {
        Some("client")
    }

    fn may_ask_for_tokens(&self) -> bool {
        true
    }

    fn is_forwarded(&self) -> bool {
        *self == May::EverythingByBroker
    }
}

/// The controller, its time and its log.
pub(crate) struct Bed {
    pub(crate) controller: Controller,
    pub(crate) now: Duration,
    /// What a node makes of the log.
    pub(crate) replica: MetadataImage,
    pub(crate) end: Offset,
}

impl Bed {
    /// One at a level of `metadata.version`, with brokers that are in service.
    pub(crate) fn new(level: i16, brokers: &[i32]) -> Bed {
        Bed::with(
            Settings::new(NodeId(3000), CLUSTER),
            &[("metadata.version", level)],
            brokers,
        )
    }

    /// One at the newest level, with eligible leader replicas (KIP-966).
    pub(crate) fn with_elr(brokers: &[i32]) -> Bed {
        let features = [
            ("metadata.version", NEWEST),
            ("eligible.leader.replicas.version", 1),
        ];
        Bed::with(Settings::new(NodeId(3000), CLUSTER), &features, brokers)
    }

    /// One with settings and features of one's own.
    pub(crate) fn with(settings: Settings, features: &[(&str, i16)], brokers: &[i32]) -> Bed {
        let mut image = MetadataImage::default();
        for (name, level) in features {
            let record = FeatureLevelRecord {
                name: (*name).to_owned(),
                feature_level: *level,
                ..Default::default()
            };
            image.replay(record.into()).unwrap();
        }
        let mut bed = Bed::over(settings, image);
        for id in brokers {
            bed.join(*id);
        }
        bed
    }

    /// One that takes over what others have written.
    pub(crate) fn over(settings: Settings, image: MetadataImage) -> Bed {
        let end = Offset(10);
        Bed {
            controller: Controller::new(settings, image.clone(), end, Duration::ZERO, 7),
            now: Duration::ZERO,
            replica: image,
            end,
        }
    }

    /// The same cluster, once another controller leads.
    pub(crate) fn led_by_another(self) -> Bed {
        let settings = Settings::new(NodeId(3001), CLUSTER);
        Bed {
            controller: Controller::new(settings, self.replica.clone(), self.end, self.now, 7),
            ..self
        }
    }

    /// Asks, and writes what is decided to the log.
    pub(crate) fn ask(&mut self, request: AnyRequest) -> AnyResponse {
        self.ask_as(&May::Everything, request)
    }

    /// The same as somebody with these requester.
    pub(crate) fn ask_as(&mut self, requester: &dyn Requester, request: AnyRequest) -> AnyResponse {
        let version = request.api().known.clone().unwrap();
        let decision = self
            .controller
            .handle(self.time(), requester, *version.end(), &request);
        let Decision { batches, answer } = decision.expect("it is of the controller's APIs");
        self.write(batches);
        answer
    }

    /// Lets time go by, and the controller do what becomes due.
    pub(crate) fn wait(&mut self, time: Duration) {
        let until = self.now + time;
        while self.controller.deadline() <= until {
            self.now = self.now.max(self.controller.deadline());
            let batches = self.controller.tick(self.time());
            self.write(batches);
        }
        self.now = until;
    }

    /// Both clocks.
    pub(crate) fn time(&self) -> Now {
        let since = i64::try_from(self.now.as_millis()).unwrap();
        Now {
            elapsed: self.now,
            wall: Timestamp(START.0 + since),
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
            "it holds what its log says"
        );
    }

    /// Registers a run of a broker and has it unfenced.
    pub(crate) fn join(&mut self, id: i32) -> BrokerEpoch {
        self.join_as(registration(id, 1))
    }

    /// The same of one that says what it is.
    pub(crate) fn join_as(&mut self, request: BrokerRegistrationRequest) -> BrokerEpoch {
        let id = request.broker_id.0;
        let epoch = self.register(request).unwrap();
        assert!(!self.beat(id, epoch, |_| {}).is_fenced);
        epoch
    }

    pub(crate) fn register(&mut self, request: BrokerRegistrationRequest) -> Result<BrokerEpoch, ErrorCode> {
        let answer = self.ask(AnyRequest::BrokerRegistration(request));
        let AnyResponse::BrokerRegistration(BrokerRegistrationResponse {
            error_code,
            broker_epoch,
            ..
        }) = answer
        else {
            panic!("{answer:?}");
        };
        if error_code == ErrorCode::None {
            Ok(broker_epoch)
        } else {
            Err(error_code)
        }
    }

    /// A heartbeat of a broker that has applied everything.
    pub(crate) fn beat(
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
        let (at_once, before) = (unchanged_by(&self.replica, &request), self.end);
        let AnyResponse::BrokerHeartbeat(response) = self.ask(AnyRequest::BrokerHeartbeat(request)) else {
            panic!("a heartbeat is answered as one");
        };
        if let Some(at_once) = at_once {
            assert_eq!((&at_once, before), (&response, self.end), "nothing was to decide");
        }
        response
    }

    pub(crate) fn epoch(&self, id: i32) -> BrokerEpoch {
        self.replica.brokers[&NodeId(id)].broker_epoch
    }

    /// Creates a topic; the error of the one answer.
    pub(crate) fn create(&mut self, topic: CreatableTopic) -> ErrorCode {
        let request = CreateTopicsRequest {
            topics: vec![topic],
            ..Default::default()
        };
        match self.ask(AnyRequest::CreateTopics(request)) {
            AnyResponse::CreateTopics(response) => response.topics[0].error_code,
            answer => panic!("{answer:?}"),
        }
    }

    pub(crate) fn id(&self, topic: &str) -> Uuid {
        self.replica.topics.get(topic).unwrap().id
    }

    pub(crate) fn partition(&self, topic: &str, number: i32) -> &Partition {
        &self.replica.topics.get(topic).unwrap().partitions[&PartitionId(number)]
    }
}

/// The registration of a broker's run.
pub(crate) fn registration(id: i32, run: u128) -> BrokerRegistrationRequest {
    let feature =
        |name: &str, min_version, max_version| SupportedFeature::new(name, min_version, max_version);
    BrokerRegistrationRequest {
        broker_id: NodeId(id),
        cluster_id: CLUSTER.to_owned(),
        incarnation_id: Uuid::from_u128(1000 * run + u128::try_from(id).unwrap()),
        listeners: vec![RegisteredListener {
            name: "PLAINTEXT".to_owned(),
            host: "localhost".to_owned(),
            port: 9092,
            ..Default::default()
        }],
        features: vec![
            feature("metadata.version", 1, NEWEST),
            feature("eligible.leader.replicas.version", 0, 1),
        ],
        log_dirs: vec![Uuid::from_u128(1_000_000 + u128::try_from(id).unwrap())],
        ..Default::default()
    }
}

/// A topic with replicas on these brokers, a list for each partition.
pub(crate) fn topic(name: &str, assignments: &[&[i32]]) -> CreatableTopic {
    let assignments =
        assignments.iter().zip(0..).map(
            |(brokers, number)| kraft_bridge_protocol::rpc::CreatablePartition {
                partition_index: PartitionId(number),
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

/// The same with one config.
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
