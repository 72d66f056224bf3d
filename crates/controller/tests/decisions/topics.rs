//! Topic creation and deletion, and partition creation.

use kraft_bridge_controller::ControllerSettings;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, CreatableTopic, CreatePartitionsAssignment, CreatePartitionsRequest,
    CreatePartitionsTopic, CreateTopicsRequest, DeletableTopic, DeleteTopicsRequest, ErrorCode,
};
use kraft_bridge_protocol::{NodeId, Uuid};

use crate::fixture::{CLUSTER, ControllerFixture, LEVEL, NEWEST, Permissions, configured, nodes, topic};

fn with_counts(name: &str, partitions: i32, replicas: i16) -> CreatableTopic {
    CreatableTopic {
        name: name.to_owned(),
        num_partitions: partitions,
        replication_factor: replicas,
        ..Default::default()
    }
}

impl ControllerFixture {
    fn create_partitions(&mut self, name: &str, count: i32, assignments: Option<&[&[i32]]>) -> ErrorCode {
        let assignments = assignments.map(|lists| {
            let lists = lists.iter().map(|list| CreatePartitionsAssignment {
                broker_ids: nodes(list),
                ..Default::default()
            });
            lists.collect()
        });
        let request = CreatePartitionsRequest {
            topics: vec![CreatePartitionsTopic {
                name: name.to_owned(),
                count,
                assignments,
                ..Default::default()
            }],
            ..Default::default()
        };
        match self.send(AnyRequest::CreatePartitions(request)) {
            AnyResponse::CreatePartitions(response) => response.results[0].error_code,
            other => panic!("{other:?}"),
        }
    }

    fn delete(&mut self, requester: &Permissions, topics: Vec<DeletableTopic>) -> Vec<ErrorCode> {
        let request = DeleteTopicsRequest {
            topics,
            ..Default::default()
        };
        match self.send_as(requester, AnyRequest::DeleteTopics(request)) {
            AnyResponse::DeleteTopics(response) => {
                response.responses.iter().map(|topic| topic.error_code).collect()
            }
            other => panic!("{other:?}"),
        }
    }
}

fn by_name(name: &str) -> DeletableTopic {
    DeletableTopic {
        name: Some(name.to_owned()),
        ..Default::default()
    }
}

#[test]
fn unspecified_counts_use_the_controller_defaults() {
    let settings = ControllerSettings {
        partitions: 4,
        default_replication_factor: 2,
        ..ControllerSettings::new(NodeId(3000), CLUSTER)
    };
    let mut fixture = ControllerFixture::with(settings, &[("metadata.version", LEVEL)], &[1, 2, 3]);
    assert_eq!(fixture.create(with_counts("t", -1, -1)), ErrorCode::None);
    let partitions = &fixture.replica.topics.get("t").unwrap().partitions;
    assert_eq!(partitions.len(), 4);
    for partition in partitions.values() {
        assert_eq!(
            (partition.replicas.len(), partition.leader),
            (2, partition.replicas.first().copied())
        );
    }
}

#[test]
fn invalid_topics_are_rejected() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2]);
    fixture.create(topic("taken", &[&[1]]));
    let cases = [
        (with_counts("taken", 1, 1), ErrorCode::TopicAlreadyExists),
        (with_counts("a b", 1, 1), ErrorCode::InvalidTopicException),
        (with_counts("t", 0, 1), ErrorCode::InvalidPartitions),
        (with_counts("t", 1, 0), ErrorCode::InvalidReplicationFactor),
        (with_counts("t", 1, 3), ErrorCode::InvalidReplicationFactor),
        (topic("t", &[&[1], &[]]), ErrorCode::InvalidReplicaAssignment),
        (topic("t", &[&[1], &[1, 2]]), ErrorCode::InvalidReplicaAssignment),
        (topic("t", &[&[9]]), ErrorCode::InvalidReplicaAssignment),
        (
            configured(with_counts("t", 1, 1), "no.such", "1"),
            ErrorCode::InvalidConfig,
        ),
        (
            configured(with_counts("t", 1, 1), "retention.ms", "soon"),
            ErrorCode::InvalidConfig,
        ),
        (with_counts("t", 10_001, 1), ErrorCode::PolicyViolation),
    ];
    for (topic, error) in cases {
        assert_eq!(fixture.create(topic.clone()), error, "{topic:?}");
    }
    let manual_and_counted = CreatableTopic {
        num_partitions: 1,
        ..topic("t", &[&[1]])
    };
    assert_eq!(fixture.create(manual_and_counted), ErrorCode::InvalidRequest);
    assert_eq!(
        fixture.replica.topics.iter().len(),
        1,
        "no partial topic may remain"
    );
}

#[test]
fn each_topic_in_a_request_has_its_own_result() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    let request = CreateTopicsRequest {
        topics: vec![
            with_counts("good", 1, 1),
            with_counts("bad", 1, 2),
            with_counts("twice", 1, 1),
            with_counts("twice", 2, 1),
        ],
        ..Default::default()
    };
    let reply = fixture.send(AnyRequest::CreateTopics(request));
    let AnyResponse::CreateTopics(response) = reply else {
        panic!("{reply:?}");
    };
    let errors: Vec<_> = response
        .topics
        .iter()
        .map(|topic| (&*topic.name, topic.error_code))
        .collect();
    assert_eq!(
        errors,
        [
            ("good", ErrorCode::None),
            ("bad", ErrorCode::InvalidReplicationFactor),
            ("twice", ErrorCode::InvalidRequest),
        ]
    );
    assert_eq!(response.topics[0].topic_id, fixture.id("good"));
    assert_eq!(fixture.replica.topics.iter().len(), 1);
}

#[test]
fn validate_only_writes_no_records() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    let before = fixture.end;
    let request = CreateTopicsRequest {
        topics: vec![with_counts("t", 1, 1)],
        validate_only: true,
        ..Default::default()
    };
    fixture.send(AnyRequest::CreateTopics(request));
    assert_eq!(fixture.end, before);
}

#[test]
fn fenced_brokers_get_replicas_last_and_are_not_in_the_isr() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2, 3]);
    fixture.fence(3);
    fixture.create(with_counts("some", 6, 2));
    for partition in fixture.replica.topics.get("some").unwrap().partitions.values() {
        assert!(!partition.replicas.contains(&NodeId(3)));
    }
    fixture.create(with_counts("all", 1, 3));
    let partition = fixture.partition("all", 0);
    assert!(partition.replicas.contains(&NodeId(3)) && !partition.isr.contains(&NodeId(3)));
}

#[test]
fn partition_count_can_only_increase() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2]);
    fixture.create(topic("t", &[&[1, 2]]));
    assert_eq!(fixture.create_partitions("t", 3, None), ErrorCode::None);
    assert_eq!(
        fixture.create_partitions("t", 4, Some(&[&[2, 1]])),
        ErrorCode::None
    );
    assert_eq!(&*fixture.partition("t", 3).replicas, &*nodes(&[2, 1]));
    assert_eq!(
        fixture.create_partitions("t", 4, None),
        ErrorCode::InvalidPartitions
    );
    assert_eq!(
        fixture.create_partitions("t", 1, None),
        ErrorCode::InvalidPartitions
    );
    assert_eq!(
        fixture.create_partitions("t", 5, Some(&[&[1]])),
        ErrorCode::InvalidReplicaAssignment
    );
    assert_eq!(
        fixture.create_partitions("t", 6, Some(&[&[1, 2]])),
        ErrorCode::InvalidReplicaAssignment
    );
    assert_eq!(
        fixture.create_partitions("none", 6, None),
        ErrorCode::UnknownTopicOrPartition
    );
}

/// Kafka also counts the removing replicas, which would double the replication factor of the new partitions.
#[test]
fn partitions_added_during_reassignment_use_the_target_factor() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2, 3, 4]);
    fixture.create(topic("t", &[&[1, 2]]));
    fixture.reassign("t", Some(&[3, 4]));
    assert_eq!(fixture.partition("t", 0).replicas.len(), 4);
    assert_eq!(fixture.create_partitions("t", 2, None), ErrorCode::None);
    assert_eq!(fixture.partition("t", 1).replicas.len(), 2);
    assert_eq!(
        fixture.create_partitions("t", 3, Some(&[&[1, 3]])),
        ErrorCode::None
    );
}

#[test]
fn huge_partition_count_is_rejected_before_placement() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    fixture.create(with_counts("t", 1, 1));
    assert_eq!(
        fixture.create(with_counts("u", i32::MAX, 1)),
        ErrorCode::PolicyViolation
    );
    assert_eq!(
        fixture.create_partitions("t", i32::MAX, None),
        ErrorCode::PolicyViolation
    );
    assert_eq!(
        fixture.create_partitions("t", 10_002, None),
        ErrorCode::PolicyViolation
    );
    assert_eq!(fixture.create_partitions("t", 10_001, None), ErrorCode::None);
}

/// Otherwise, brokers from 3.8 on keep the old configs when they replay a deletion and recreation in one
/// delta.
#[test]
fn deleting_a_topic_removes_each_config_explicitly() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    fixture.create(configured(topic("a", &[&[1]]), "retention.ms", "5"));
    let request = AnyRequest::DeleteTopics(DeleteTopicsRequest {
        topics: vec![by_name("a")],
        ..Default::default()
    });
    let decision = fixture
        .controller
        .handle(fixture.time(), &Permissions::All, 6, &request);
    let batches = decision.unwrap().batches;
    let records = batches.iter().flat_map(BatchBuilder::values);
    let removed = records.filter_map(|record| match MetadataRecord::decode(record).unwrap().0 {
        MetadataRecord::Config(config) => Some((config.resource_name, config.name, config.value)),
        _ => None,
    });
    assert_eq!(
        removed.collect::<Vec<_>>(),
        [("a".to_owned(), "retention.ms".to_owned(), None)]
    );
}

#[test]
fn topics_are_deleted_by_name_or_id_with_their_configs() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    fixture.create(configured(topic("a", &[&[1]]), "retention.ms", "5"));
    fixture.create(topic("b", &[&[1]]));
    let by_id = DeletableTopic {
        topic_id: fixture.id("b"),
        ..Default::default()
    };
    let both = DeletableTopic {
        topic_id: by_id.topic_id,
        ..by_name("b")
    };
    let unknown = DeletableTopic {
        topic_id: Uuid::from_u128(5),
        ..Default::default()
    };
    assert_eq!(
        fixture.delete(&Permissions::None, vec![by_name("a")]),
        [ErrorCode::TopicAuthorizationFailed]
    );
    assert_eq!(
        fixture.delete(
            &Permissions::All,
            vec![
                by_name("a"),
                by_id,
                both,
                unknown,
                by_name("none"),
                DeletableTopic::default()
            ]
        ),
        [
            ErrorCode::None,
            ErrorCode::None,
            ErrorCode::InvalidRequest,
            ErrorCode::UnknownTopicId,
            ErrorCode::UnknownTopicOrPartition,
            ErrorCode::InvalidRequest,
        ]
    );
    assert_eq!(fixture.replica.topics.iter().len(), 0);
    fixture.create(topic("a", &[&[1]]));
    assert!(
        fixture.replica.configs.0.is_empty(),
        "a recreated topic must not inherit the old configs"
    );
}

#[test]
fn unauthorized_delete_does_not_reveal_the_topic_id() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    fixture.create(topic("a", &[&[1]]));
    fixture.create(topic("b", &[&[1]]));
    for other in ["a", "b"] {
        let by_id = DeletableTopic {
            topic_id: fixture.id(other),
            ..Default::default()
        };
        let errors = fixture.delete(&Permissions::None, vec![by_name("a"), by_id]);
        assert_eq!(errors, [ErrorCode::TopicAuthorizationFailed; 2], "{other}");
    }
}

#[test]
fn delete_on_the_cluster_allows_deleting_any_topic() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    fixture.create(topic("a", &[&[1]]));
    fixture.create(topic("b", &[&[1]]));
    let by_id = DeletableTopic {
        topic_id: fixture.id("b"),
        ..Default::default()
    };
    let deleted = fixture.delete(
        &Permissions::ClusterOnly,
        vec![by_name("a"), by_id, by_name("none")],
    );
    let unknown = ErrorCode::UnknownTopicOrPartition;
    assert_eq!(deleted, [ErrorCode::None, ErrorCode::None, unknown]);
}

#[test]
fn cordoned_broker_gets_no_new_replica_from_a_manual_assignment() {
    let mut fixture = ControllerFixture::new(NEWEST, &[1, 2, 3]);
    fixture.create(topic("kept", &[&[1, 2]]));
    fixture.create(topic("other", &[&[2]]));
    let cordon = |fixture: &mut ControllerFixture, directories| {
        fixture.heartbeat(1, fixture.epoch(1), |request| {
            request.cordoned_log_dirs = Some(directories)
        });
    };
    let add_replicas = |fixture: &mut ControllerFixture| {
        [
            fixture.create(topic("new", &[&[2, 1]])),
            fixture.create_partitions("other", 2, Some(&[&[1]])),
            fixture.reassign("other", Some(&[1])),
        ]
    };
    let all = fixture.replica.brokers[&NodeId(1)].log_dirs.clone();

    cordon(&mut fixture, all);
    assert_eq!(
        add_replicas(&mut fixture),
        [ErrorCode::InvalidReplicaAssignment; 3]
    );
    assert_eq!(fixture.reassign("kept", Some(&[3, 1])), ErrorCode::None);

    cordon(&mut fixture, Vec::new());
    assert_eq!(add_replicas(&mut fixture), [ErrorCode::None; 3]);
}
