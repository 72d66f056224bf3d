//! Requested and periodic leader elections.

use std::time::Duration;

use kraft_bridge_protocol::rpc::{
    AlterableConfig, AlterableResource, AnyRequest, AnyResponse, ElectLeadersRequest, ErrorCode,
    IncrementalAlterConfigsRequest, TopicPartitions,
};
use kraft_bridge_protocol::{NodeId, PartitionId};

use crate::fixture::{ControllerFixture, LEVEL, topic};

const PREFERRED: i8 = 0;
const UNCLEAN: i8 = 1;
const SESSION_TIMEOUT: Duration = Duration::from_secs(10);
const SHORT_DELAY: Duration = Duration::from_secs(1);

impl ControllerFixture {
    /// Elects leaders for partition 0 of the given topics, or for all. Returns the error code of each topic.
    fn elect(&mut self, kind: i8, topics: Option<&[&str]>) -> Vec<(String, ErrorCode)> {
        let topics = topics.map(|topics| {
            let topics = topics.iter().map(|topic| TopicPartitions {
                topic: (*topic).to_owned(),
                partitions: vec![PartitionId(0)],
                ..Default::default()
            });
            topics.collect()
        });
        let request = ElectLeadersRequest {
            election_type: kind,
            topic_partitions: topics,
            ..Default::default()
        };
        match self.send(AnyRequest::ElectLeaders(request)) {
            AnyResponse::ElectLeaders(response) if response.error_code == ErrorCode::None => {
                let results = response.replica_election_results.into_iter();
                results
                    .map(|topic| (topic.topic, topic.partition_result[0].error_code))
                    .collect()
            }
            AnyResponse::ElectLeaders(response) => vec![(String::new(), response.error_code)],
            other => panic!("{other:?}"),
        }
    }

    fn leader(&self, topic: &str) -> Option<i32> {
        self.partition(topic, 0).leader.map(|id| id.0)
    }

    /// Expires the sessions of all brokers except `alive`.
    fn expire_all_except(&mut self, alive: &[i32]) {
        for _ in 0..10 {
            self.wait(SESSION_TIMEOUT / 10);
            for id in alive {
                self.heartbeat(*id, self.epoch(*id), |_| {});
            }
        }
        self.wait(SHORT_DELAY / 10);
    }

    fn resume(&mut self, id: i32) {
        self.heartbeat(id, self.epoch(id), |_| {});
    }

    /// Returns a cluster in which broker 1 was down, so 2 leads `a` and 3 leads `b`. `c` has its preferred
    /// leader.
    fn imbalanced() -> ControllerFixture {
        let mut fixture = ControllerFixture::new(LEVEL, &[1, 2, 3]);
        fixture.create(topic("a", &[&[1, 2]]));
        fixture.create(topic("b", &[&[1, 3]]));
        fixture.create(topic("c", &[&[2, 3]]));
        fixture.expire_all_except(&[2, 3]);
        fixture.resume(1);
        assert_eq!(
            (fixture.leader("a"), fixture.leader("b"), fixture.leader("c")),
            (Some(2), Some(3), Some(2))
        );
        fixture
    }
}

#[test]
fn preferred_replica_is_elected_if_in_sync() {
    let mut fixture = ControllerFixture::imbalanced();
    fixture.alter("a", 2, &[1, 2], |_| {});
    let results = fixture.elect(PREFERRED, Some(&["a", "b", "c", "none"]));
    let expected = [
        ("a", ErrorCode::None),
        ("b", ErrorCode::PreferredLeaderNotAvailable),
        ("c", ErrorCode::ElectionNotNeeded),
        ("none", ErrorCode::UnknownTopicOrPartition),
    ];
    assert_eq!(results, expected.map(|(topic, error)| (topic.to_owned(), error)));
    assert_eq!((fixture.leader("a"), fixture.leader("b")), (Some(1), Some(3)));
    let all = fixture.elect(PREFERRED, None);
    assert_eq!(all, [("b".to_owned(), ErrorCode::PreferredLeaderNotAvailable)]);
    assert_eq!(fixture.elect(9, None)[0].1, ErrorCode::InvalidRequest);
}

#[test]
fn preferred_leaders_are_restored_automatically() {
    let mut fixture = ControllerFixture::imbalanced();
    fixture.alter("a", 2, &[1, 2], |_| {});
    for _ in 0..60 {
        fixture.expire_all_except(&[1, 2, 3]);
    }
    assert_eq!((fixture.leader("a"), fixture.leader("b")), (Some(1), Some(3)));
}

#[test]
fn unclean_leader_is_elected_on_request() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2]);
    fixture.create(topic("a", &[&[1, 2]]));
    fixture.alter("a", 1, &[1], |_| {});
    fixture.expire_all_except(&[2]);
    assert_eq!(fixture.leader("a"), None);
    assert_eq!(
        fixture.elect(PREFERRED, Some(&["a"]))[0].1,
        ErrorCode::PreferredLeaderNotAvailable
    );
    assert_eq!(fixture.elect(UNCLEAN, None), [("a".to_owned(), ErrorCode::None)]);
    assert_eq!(fixture.leader("a"), Some(2));
    assert_eq!(fixture.partition("a", 0).isr.to_vec(), [NodeId(2)]);
    assert_eq!(
        fixture.elect(UNCLEAN, Some(&["a"]))[0].1,
        ErrorCode::ElectionNotNeeded
    );
}

#[test]
fn unclean_election_runs_automatically_once_enabled() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2]);
    fixture.create(topic("a", &[&[1, 2]]));
    fixture.alter("a", 1, &[1], |_| {});
    fixture.expire_all_except(&[2]);
    let request = IncrementalAlterConfigsRequest {
        resources: vec![AlterableResource {
            resource_type: 2,
            resource_name: "a".to_owned(),
            configs: vec![AlterableConfig {
                name: "unclean.leader.election.enable".to_owned(),
                value: Some("true".to_owned()),
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    };
    fixture.send(AnyRequest::IncrementalAlterConfigs(request));
    assert_eq!(fixture.leader("a"), None);
    for _ in 0..60 {
        fixture.expire_all_except(&[2]);
    }
    assert_eq!(fixture.leader("a"), Some(2));
}
