//! A fixed list of invalid requests, for the error messages that the random requests do not reach.

use kraft_bridge_protocol::control::VoterEndpoint;
use kraft_bridge_protocol::rpc::{
    AclCreation, AddRaftVoterRequest, AlterableConfig, AlterableResource, AnyRequest, BrokerHeartbeatRequest,
    ControllerRegistrationRequest, CreatableConfig, CreatablePartition, CreatableTopic, CreateAclsRequest,
    CreatePartitionsRequest, CreatePartitionsTopic, CreateTopicsRequest, DeletableTopic, DeleteTopicsRequest,
    DescribeClusterRequest, DescribeConfigsRequest, DescribeConfigsResource, FeatureUpdate,
    IncrementalAlterConfigsRequest, RemoveRaftVoterRequest, UnregisterBrokerRequest,
    UnregisterControllerRequest, UpdateFeaturesRequest,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId, PartitionId, Uuid};

use super::side::{CONTROLLER, Release, Side, versions};
use super::{brokers, messages, metadata, outcome};

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const CLIENT_METRICS: i8 = 16;
const GROUP: i8 = 32;
const TIMEOUT_MS: i32 = 60_000;

/// Topic configs, as `key=value` separated by spaces.
const TOPIC_CONFIGS: [&str; 13] = [
    "delete.retention.ms=-1",
    "min.cleanable.dirty.ratio=2",
    "min.compaction.lag.ms=9 max.compaction.lag.ms=8",
    "remote.storage.enable=true cleanup.policy=compact",
    "remote.storage.enable=true retention.ms=5 local.retention.ms=6",
    "remote.storage.enable=true retention.bytes=5 local.retention.bytes=-1",
    "remote.storage.enable=true remote.log.copy.disable=true retention.ms=7 local.retention.ms=6",
    "remote.storage.enable=true remote.log.copy.disable=true local.retention.bytes=6",
    "remote.storage.enable=true retention.ms=5 remote.copy.lag.ms=6",
    "remote.storage.enable=true local.retention.bytes=5 remote.copy.lag.bytes=6",
    "remote.storage.enable=true remote.copy.lag.bytes=6",
    "max.decompressed.message.bytes=2147483640",
    "no.such=1",
];
const GROUP_CONFIGS: [&str; 18] = [
    "consumer.session.timeout.ms=0",
    "consumer.session.timeout.ms=60001",
    "share.record.lock.duration.ms=999",
    "share.record.lock.duration.ms=1000",
    "share.delivery.count.limit=1",
    "share.partition.max.record.locks=99",
    "share.renew.acknowledge.enable=yes",
    "share.auto.offset.reset=never",
    "streams.initial.rebalance.delay.ms=-1",
    "streams.acceptable.recovery.lag=-1",
    "streams.assignor.name=unknown",
    "streams.num.standby.replicas=3",
    "streams.num.warmup.replicas=21",
    "streams.rack.aware.assignment.tags=zone,zone",
    "streams.rack.aware.assignment.tags=zone,",
    "streams.task.offset.interval.ms=14999",
    "errors.deadletterqueue.topic.name=__orders",
    "errors.deadletterqueue.topic.name=orders streams.assignor.name=sticky",
];

/// Sends each request to both controllers and describes every difference in errors and metadata.
pub(crate) fn differences(release: &Release, sides: &mut [Side; 2]) -> Vec<String> {
    let mut requests = [
        topics(),
        configs(release),
        others(),
        controllers(release),
        voters(),
    ]
    .concat();
    if release.is_4 {
        requests.push(assignment_to_cordoned_broker(release, sides));
    }
    let mut differences = Vec::new();
    for request in requests {
        let version = *versions(release, request.api()).end();
        let [bridge, kafka] = sides.each_mut().map(|side| side.call(version, &request));
        if outcome::summarize(&bridge) != outcome::summarize(&kafka) {
            differences.push(format!(
                "{request:?}\n  kraft-bridge: {bridge:?}\n  Kafka:        {kafka:?}"
            ));
        }
        differences.extend(messages::differences(release, &bridge, &kafka));
    }
    differences.extend(metadata::differences(sides[0].image(), sides[1].image()));
    differences
}

/// Registers another broker, cordons all its directories, and returns a request that assigns a replica to it.
fn assignment_to_cordoned_broker(release: &Release, sides: &mut [Side; 2]) -> AnyRequest {
    const ID: i32 = 77;
    for side in sides {
        let register = brokers::register(release, ID, 1, BrokerEpoch(-1));
        side.call(*versions(release, register.api()).end(), &register);
        let cordon = AnyRequest::BrokerHeartbeat(BrokerHeartbeatRequest {
            broker_id: NodeId(ID),
            broker_epoch: brokers::epoch(side, ID, false),
            current_metadata_offset: side.end,
            cordoned_log_dirs: Some(vec![brokers::directory(ID, 0), brokers::directory(ID, 1)]),
            ..Default::default()
        });
        side.call(*versions(release, cordon.api()).end(), &cordon);
        assert!(side.image().brokers[&NodeId(ID)].is_cordoned(), "{}", side.name);
    }
    create(vec![assigned("cordoned", [0], &[ID])], true)
}

/// Returns a topic whose replicas the controller places.
pub(crate) fn counted(name: &str, num_partitions: i32, replication_factor: i16) -> CreatableTopic {
    CreatableTopic {
        name: name.to_owned(),
        num_partitions,
        replication_factor,
        ..Default::default()
    }
}

/// Returns a topic with these partitions, each on the same brokers.
pub(crate) fn assigned(
    name: &str,
    partitions: impl IntoIterator<Item = i32>,
    brokers: &[i32],
) -> CreatableTopic {
    let assignments = partitions.into_iter().map(|number| CreatablePartition {
        partition_index: PartitionId(number),
        broker_ids: brokers.iter().copied().map(NodeId).collect(),
        ..Default::default()
    });
    CreatableTopic {
        assignments: assignments.collect(),
        ..counted(name, -1, -1)
    }
}

/// Returns the topic with these configs.
pub(crate) fn configured(topic: CreatableTopic, configs: &[(&str, Option<&str>)]) -> CreatableTopic {
    let configs = configs.iter().map(|(name, value)| CreatableConfig {
        name: (*name).to_owned(),
        value: value.map(str::to_owned),
        ..Default::default()
    });
    CreatableTopic {
        configs: configs.collect(),
        ..topic
    }
}

/// Returns a CreateTopics request.
pub(crate) fn create(topics: Vec<CreatableTopic>, validate_only: bool) -> AnyRequest {
    AnyRequest::CreateTopics(CreateTopicsRequest {
        topics,
        validate_only,
        timeout_ms: TIMEOUT_MS,
        ..Default::default()
    })
}

/// Returns a DeleteTopics request for topics given by name, by id, or by both.
pub(crate) fn delete(topics: impl IntoIterator<Item = (Option<String>, Uuid)>) -> AnyRequest {
    let topics = topics.into_iter().map(|(name, topic_id)| DeletableTopic {
        name,
        topic_id,
        ..Default::default()
    });
    AnyRequest::DeleteTopics(DeleteTopicsRequest {
        topics: topics.collect(),
        timeout_ms: TIMEOUT_MS,
        ..Default::default()
    })
}

/// Returns a CreatePartitions request that only validates the new partition counts.
pub(crate) fn grow(topics: &[(&str, i32)]) -> AnyRequest {
    let topics = topics.iter().map(|(name, count)| CreatePartitionsTopic {
        name: (*name).to_owned(),
        count: *count,
        assignments: None,
        ..Default::default()
    });
    AnyRequest::CreatePartitions(CreatePartitionsRequest {
        topics: topics.collect(),
        timeout_ms: TIMEOUT_MS,
        validate_only: true,
        ..Default::default()
    })
}

/// Returns the operations that set `configs`, given as `key=value` separated by spaces.
pub(crate) fn set(resource_type: i8, name: &str, configs: &str) -> AlterableResource {
    let configs = configs.split(' ').map(|config| {
        let (name, value) = config.split_once('=').unwrap();
        AlterableConfig {
            name: name.to_owned(),
            value: Some(value.to_owned()),
            ..Default::default()
        }
    });
    AlterableResource {
        resource_type,
        resource_name: name.to_owned(),
        configs: configs.collect(),
        ..Default::default()
    }
}

/// Returns an IncrementalAlterConfigs request.
pub(crate) fn alter(resources: Vec<AlterableResource>) -> AnyRequest {
    AnyRequest::IncrementalAlterConfigs(IncrementalAlterConfigsRequest {
        resources,
        ..Default::default()
    })
}

/// Returns a CreateAcls request that allows each principal to read the topic `orders`.
pub(crate) fn allow(principals: impl IntoIterator<Item = String>) -> AnyRequest {
    let creations = principals.into_iter().map(|principal| AclCreation {
        resource_type: TOPIC,
        resource_name: "orders".to_owned(),
        principal,
        host: "*".to_owned(),
        operation: 3,
        permission_type: 3,
        ..Default::default()
    });
    AnyRequest::CreateAcls(CreateAclsRequest {
        creations: creations.collect(),
        ..Default::default()
    })
}

fn topics() -> Vec<AnyRequest> {
    let with_factor = CreatableTopic {
        replication_factor: 1,
        ..assigned("new", [0], &[1])
    };
    let invalid = [
        with_factor,
        counted("new", 1, 99),
        counted("new", 10_001, 1),
        assigned("new", [0], &[]),
        assigned("new", [0], &[99, 98]),
        configured(
            counted("new", 1, 1),
            &[("flush.ms", None), ("retention.ms", None)],
        ),
    ];
    let names = ["", ".", "..", "a b", &"x".repeat(250)].map(|name| counted(name, 1, 1));
    let mut requests: Vec<_> = invalid
        .into_iter()
        .map(|topic| create(vec![topic], true))
        .collect();
    let (name, id) = (|| Some("missing".to_owned()), Uuid::from_u128(77));
    requests.extend([
        create(names.to_vec(), true),
        grow(&[("missing", 2), ("twice", 2), ("twice", 3)]),
        delete([(name(), Uuid::ZERO), (name(), Uuid::ZERO), (None, id), (None, id)]),
        delete([(name(), id), (None, Uuid::ZERO)]),
    ]);
    requests
}

fn configs(release: &Release) -> Vec<AnyRequest> {
    let mut resources = TOPIC_CONFIGS
        .map(|configs| set(TOPIC, "missing", configs))
        .to_vec();
    resources.extend(["x", "-1", "77"].map(|name| set(BROKER, name, "log.cleaner.threads=2")));
    resources.push(set(CLIENT_METRICS, "all", "interval.ms=3600001"));
    if release.is_4 {
        resources.extend(GROUP_CONFIGS.map(|configs| set(GROUP, "billing", configs)));
    }
    let described = [(TOPIC, "a b"), (BROKER, "1"), (BROKER, "x"), (CLIENT_METRICS, "")];
    let described = described.map(|(resource_type, name)| DescribeConfigsResource {
        resource_type,
        resource_name: name.to_owned(),
        ..Default::default()
    });
    let describe = AnyRequest::DescribeConfigs(DescribeConfigsRequest {
        resources: described.to_vec(),
        ..Default::default()
    });
    let twice = alter(vec![set(TOPIC, "missing", "flush.ms=1"); 2]);
    let altered = resources.into_iter().map(|resource| alter(vec![resource]));
    altered.chain([describe, twice]).collect()
}

fn others() -> Vec<AnyRequest> {
    let updates = [
        ("metadata.version", 14, 1),
        ("metadata.version", 14, 2),
        ("metadata.version", 14, 3),
        ("metadata.version", 32, 2),
        ("metadata.version", 30, 3),
        ("metadata.version", 99, 1),
        ("share.version", 3, 1),
        ("metadata.version", -1, 2),
        ("no.such", 1, 1),
    ];
    let updates = updates.map(|(feature, max_version_level, upgrade_type)| {
        AnyRequest::UpdateFeatures(UpdateFeaturesRequest {
            feature_updates: vec![FeatureUpdate {
                feature: feature.to_owned(),
                max_version_level,
                upgrade_type,
                ..Default::default()
            }],
            validate_only: true,
            ..Default::default()
        })
    });
    let clusters = [1, 9].map(|endpoint_type| {
        AnyRequest::DescribeCluster(DescribeClusterRequest {
            endpoint_type,
            ..Default::default()
        })
    });
    let unregister = AnyRequest::UnregisterBroker(UnregisterBrokerRequest {
        broker_id: NodeId(77),
        ..Default::default()
    });
    [
        &updates[..],
        &clusters,
        &[unregister, allow(["alice".to_owned()])],
    ]
    .concat()
}

/// Returns requests that register a controller, and unregister it, the active controller and an unknown one.
fn controllers(release: &Release) -> Vec<AnyRequest> {
    if !release.is_4 {
        return Vec::new();
    }
    let retired = NodeId(3001);
    let register = AnyRequest::ControllerRegistration(ControllerRegistrationRequest {
        controller_id: retired,
        ..Default::default()
    });
    let unregister = [CONTROLLER, NodeId(77), retired, retired].map(|controller_id| {
        AnyRequest::UnregisterController(UnregisterControllerRequest {
            controller_id,
            ..Default::default()
        })
    });
    [register].into_iter().chain(unregister).collect()
}

/// Returns voter changes, which a static quorum rejects.
fn voters() -> Vec<AnyRequest> {
    let directory = Uuid::from_u128(77);
    let cases = [
        (Some("another"), directory),
        (None, Uuid::ZERO),
        (None, directory),
    ];
    let requests = cases.into_iter().flat_map(|(cluster_id, voter_directory_id)| {
        let add = AddRaftVoterRequest {
            cluster_id: cluster_id.map(str::to_owned),
            timeout_ms: TIMEOUT_MS,
            voter_directory_id,
            listeners: vec![VoterEndpoint {
                name: "CONTROLLER".to_owned(),
                host: "localhost".to_owned(),
                port: 1,
                ..Default::default()
            }],
            ..Default::default()
        };
        let remove = RemoveRaftVoterRequest {
            cluster_id: add.cluster_id.clone(),
            voter_directory_id,
            ..Default::default()
        };
        [AnyRequest::AddRaftVoter(add), AnyRequest::RemoveRaftVoter(remove)]
    });
    requests.collect()
}
