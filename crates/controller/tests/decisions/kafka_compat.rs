//! Regression tests for behaviour that once differed from Apache Kafka 3.9.2 and 4.3.1, as found by the
//! differential tests.

use kraft_bridge_metadata::records::LeaderRecovery;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    AlterableConfig, AlterableResource, AnyRequest, AnyResponse, DeletableTopic, DeleteTopicsRequest,
    ErrorCode, IncrementalAlterConfigsRequest, UnregisterBrokerRequest,
};

use crate::fixture::{ControllerFixture, LEVEL, NEWEST, configured, nodes, registration, topic};

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const SET: i8 = 0;
const APPEND: i8 = 2;

impl ControllerFixture {
    fn set(&mut self, kind: i8, name: &str, key: &str, operation: i8, value: Option<&str>) -> ErrorCode {
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterableResource {
                resource_type: kind,
                resource_name: name.to_owned(),
                configs: vec![AlterableConfig {
                    name: key.to_owned(),
                    config_operation: operation,
                    value: value.map(str::to_owned),
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        match self.send(AnyRequest::IncrementalAlterConfigs(request)) {
            AnyResponse::IncrementalAlterConfigs(response) => response.responses[0].error_code,
            other => panic!("{other:?}"),
        }
    }

    pub(crate) fn unregister_broker(&mut self, id: i32) {
        let request = UnregisterBrokerRequest {
            broker_id: NodeId(id),
            ..Default::default()
        };
        self.send(AnyRequest::UnregisterBroker(request));
    }

    fn replicas(&self) -> Vec<i32> {
        self.partition("t", 0).replicas.iter().map(|id| id.0).collect()
    }
}

#[test]
fn partition_can_be_reassigned_to_fenced_brokers() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2, 3]);
    fixture.create(topic("t", &[&[1]]));
    fixture.fence(2);
    fixture.fence(3);
    assert_eq!(fixture.reassign("t", Some(&[2, 3])), ErrorCode::None);
    assert_eq!(fixture.replicas(), [2, 3, 1]);
}

#[test]
fn reassignment_does_not_trigger_an_unclean_election() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2]);
    fixture.create(configured(
        topic("t", &[&[1]]),
        "unclean.leader.election.enable",
        "true",
    ));
    fixture.fence(1);
    fixture.reassign("t", Some(&[2]));
    assert_eq!(fixture.partition("t", 0).leader, None);
    fixture.reassign("t", None);
    assert_eq!(&*fixture.partition("t", 0).isr, &*nodes(&[1]));
}

#[test]
fn cancelling_chained_reassignments_restores_original_replicas() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2, 3, 4, 5]);
    fixture.create(topic("t", &[&[1, 5]]));
    fixture.reassign("t", Some(&[2, 3, 4]));
    fixture.reassign("t", Some(&[3, 1]));
    fixture.reassign("t", None);
    assert_eq!(fixture.replicas(), [1, 5]);
    // A chained reassignment also completes, although it dropped some adding replicas.
    fixture.reassign("t", Some(&[2, 3, 4]));
    fixture.reassign("t", Some(&[3, 1]));
    fixture.alter("t", 1, &[1, 5, 3], |_| {});
    assert_eq!(
        (fixture.replicas(), &fixture.partition("t", 0).reassignment),
        (vec![3, 1], &None)
    );
}

#[test]
fn reassignment_ignores_already_lagging_replica_from_4_0() {
    for (level, completes) in [(LEVEL, false), (NEWEST, true)] {
        let mut fixture = ControllerFixture::new(level, &[1, 2, 3]);
        fixture.create(topic("t", &[&[1, 2]]));
        fixture.alter("t", 1, &[1], |_| {});
        fixture.reassign("t", Some(&[2, 3]));
        fixture.alter("t", 1, &[1, 3], |_| {});
        assert_eq!(
            fixture.partition("t", 0).reassignment.is_none(),
            completes,
            "{level}"
        );
    }
}

#[test]
fn leader_elected_by_a_cancellation_is_recovering() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2, 3, 4]);
    fixture.create(configured(
        topic("t", &[&[1, 2]]),
        "unclean.leader.election.enable",
        "true",
    ));
    fixture.reassign("t", Some(&[3, 4]));
    fixture.alter("t", 1, &[1, 2, 3], |_| {});
    fixture.fence(1);
    fixture.fence(2);
    fixture.unfence(2);
    fixture.reassign("t", None);
    let partition = fixture.partition("t", 0);
    assert_eq!(
        (partition.leader, &*partition.isr, partition.recovery),
        (Some(NodeId(2)), &*nodes(&[2]), LeaderRecovery::Recovering)
    );
}

#[test]
fn deleting_by_both_name_and_id_returns_one_error() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    fixture.create(topic("t", &[&[1]]));
    let request = DeleteTopicsRequest {
        topics: vec![
            DeletableTopic {
                name: Some("t".to_owned()),
                ..Default::default()
            },
            DeletableTopic {
                topic_id: fixture.id("t"),
                ..Default::default()
            },
        ],
        ..Default::default()
    };
    let AnyResponse::DeleteTopics(response) = fixture.send(AnyRequest::DeleteTopics(request)) else {
        panic!("unexpected response type");
    };
    let errors: Vec<ErrorCode> = response.responses.iter().map(|topic| topic.error_code).collect();
    assert_eq!(errors, [ErrorCode::InvalidRequest]);
    assert!(fixture.replica.topics.get("t").is_some());
}

#[test]
fn unfencing_retries_elections_for_all_leaderless_partitions() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2, 3]);
    fixture.create(topic("t", &[&[1, 2]]));
    fixture.alter("t", 1, &[1], |_| {});
    fixture.fence(1);
    fixture.set(TOPIC, "t", "unclean.leader.election.enable", SET, Some("true"));
    assert_eq!(fixture.partition("t", 0).leader, None);
    fixture.fence(3);
    fixture.unfence(3);
    assert_eq!(fixture.partition("t", 0).leader, Some(NodeId(2)));
}

#[test]
fn unregistered_broker_stays_in_elr_until_it_registers() {
    let mut fixture = ControllerFixture::with_elr(&[1, 2]);
    fixture.create(topic("t", &[&[1, 2]]));
    fixture.alter("t", 1, &[1], |_| {});
    fixture.fence(1);
    fixture.unregister_broker(1);
    assert_eq!(
        fixture.partition("t", 0).eligible_leader_replicas(),
        &*nodes(&[1])
    );
    fixture.register(registration(1, 2)).unwrap();
    assert!(fixture.partition("t", 0).eligible_leader_replicas().is_empty());
}

#[test]
fn invalid_config_is_reported_before_unknown_topic() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    let cases = [
        (
            "none",
            "retention.ms",
            APPEND,
            Some("1"),
            ErrorCode::InvalidConfig,
        ),
        ("none", "no.such", SET, Some("1"), ErrorCode::InvalidConfig),
        ("a b", "no.such", SET, Some("1"), ErrorCode::InvalidTopicException),
        (
            "none",
            "retention.ms",
            SET,
            Some("1"),
            ErrorCode::UnknownTopicOrPartition,
        ),
    ];
    for (name, key, operation, value, error) in cases {
        assert_eq!(
            fixture.set(TOPIC, name, key, operation, value),
            error,
            "{name} {key}"
        );
    }
    assert_eq!(
        fixture.set(BROKER, "-1", "x", SET, Some("1")),
        ErrorCode::InvalidRequest
    );
}

#[test]
fn elr_is_cleared_only_when_min_isr_changes() {
    let mut fixture = ControllerFixture::with_elr(&[1, 2]);
    fixture.create(configured(topic("t", &[&[1, 2]]), "min.insync.replicas", "2"));
    fixture.alter("t", 1, &[1], |_| {});
    fixture.set(TOPIC, "t", "min.insync.replicas", SET, Some("2"));
    assert_eq!(
        fixture.partition("t", 0).eligible_leader_replicas(),
        &*nodes(&[2])
    );
    fixture.set(TOPIC, "t", "min.insync.replicas", SET, Some("1"));
    assert!(fixture.partition("t", 0).eligible_leader_replicas().is_empty());
}

#[test]
fn stopped_broker_gets_replicas_if_no_others_are_available() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2]);
    fixture.create(topic("t", &[&[2, 1]]));
    for _ in 0..2 {
        fixture.heartbeat(2, fixture.epoch(2), |request| request.want_shut_down = true);
        fixture.unfence(1);
    }
    assert!(
        fixture.replica.brokers[&NodeId(2)].fenced
            && fixture.replica.brokers[&NodeId(2)].in_controlled_shutdown
    );
    let mut wide = topic("wide", &[]);
    (wide.num_partitions, wide.replication_factor) = (1, 2);
    assert_eq!(fixture.create(wide), ErrorCode::None);
}
