//! Tests for the control requests sent to ZooKeeper-mode brokers.

use super::*;
use crate::{LeaderEpoch, PartitionEpoch};

const ORDERS: &str = "orders";

#[test]
fn leader_and_isr_matches_kafka() {
    let partition = LeaderAndIsrPartition {
        partition_index: PartitionId(3),
        controller_epoch: 5,
        leader: Some(NodeId(7)),
        leader_epoch: LeaderEpoch(4),
        isr: vec![NodeId(7), NodeId(8)],
        partition_epoch: PartitionEpoch(6),
        replicas: vec![NodeId(7), NodeId(8), NodeId(9)],
        adding_replicas: vec![NodeId(9)],
        removing_replicas: vec![NodeId(8)],
        is_new: true,
        leader_recovery_state: 1,
        ..Default::default()
    };
    let leaderless = LeaderAndIsrPartition {
        partition_index: PartitionId(4),
        ..Default::default()
    };
    let topic = LeaderAndIsrTopic {
        topic_name: ORDERS.to_owned(),
        topic_id: TOPIC,
        partition_states: vec![partition, leaderless],
        ..Default::default()
    };
    assert_matches_kafka(
        |_| LeaderAndIsrRequest {
            controller_id: NodeId(1),
            is_kraft_controller: true,
            controller_epoch: 32,
            broker_epoch: BrokerEpoch(41),
            request_type: ControlRequestType::Full,
            topic_states: [topic.clone()].into_iter().collect(),
            live_leaders: vec![LiveLeader {
                broker_id: NodeId(7),
                host_name: "b7".to_owned(),
                port: 9092,
                ..Default::default()
            }],
            ..Default::default()
        },
        |_| LeaderAndIsrResponse {
            error_code: ErrorCode::StaleControllerEpoch,
            topics: vec![LeaderAndIsrTopicError {
                topic_id: TOPIC,
                partition_errors: vec![LeaderAndIsrPartitionError {
                    partition_index: PartitionId(3),
                    error_code: ErrorCode::InconsistentTopicId,
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        },
    );
}

#[test]
fn stop_replica_matches_kafka() {
    assert_matches_kafka(
        |_| StopReplicaRequest {
            controller_id: NodeId(1),
            is_kraft_controller: true,
            controller_epoch: 32,
            broker_epoch: BrokerEpoch(41),
            topic_states: vec![StopReplicaTopic {
                topic_name: ORDERS.to_owned(),
                partition_states: vec![
                    StopReplicaPartition {
                        partition_index: PartitionId(3),
                        leader_epoch: EPOCH_DURING_DELETE,
                        delete_partition: true,
                        ..Default::default()
                    },
                    StopReplicaPartition {
                        partition_index: PartitionId(4),
                        ..Default::default()
                    },
                ],
                ..Default::default()
            }],
            ..Default::default()
        },
        |_| StopReplicaResponse {
            error_code: ErrorCode::StaleBrokerEpoch,
            partition_errors: vec![StopReplicaPartitionError {
                topic_name: ORDERS.to_owned(),
                partition_index: PartitionId(3),
                error_code: ErrorCode::FencedLeaderEpoch,
                ..Default::default()
            }],
            ..Default::default()
        },
    );
}

#[test]
fn update_metadata_matches_kafka() {
    let partition = UpdateMetadataPartition {
        partition_index: PartitionId(3),
        controller_epoch: 5,
        leader: LeaderOrDeleted::Broker(NodeId(7)),
        leader_epoch: LeaderEpoch(4),
        isr: vec![NodeId(7)],
        partition_epoch: PartitionEpoch(6),
        replicas: vec![NodeId(7), NodeId(8)],
        offline_replicas: vec![NodeId(8)],
        ..Default::default()
    };
    let deleted = UpdateMetadataPartition {
        partition_index: PartitionId(4),
        leader: LeaderOrDeleted::Deleted,
        leader_epoch: EPOCH_DURING_DELETE,
        ..Default::default()
    };
    let topic = UpdateMetadataTopic {
        topic_name: ORDERS.to_owned(),
        topic_id: TOPIC,
        partition_states: vec![partition, deleted],
        ..Default::default()
    };
    assert_matches_kafka(
        |_| UpdateMetadataRequest {
            controller_id: NodeId(1),
            is_kraft_controller: true,
            controller_epoch: 32,
            broker_epoch: BrokerEpoch(41),
            topic_states: [topic.clone()].into_iter().collect(),
            live_brokers: vec![
                LiveBroker {
                    id: NodeId(7),
                    endpoints: vec![LiveBrokerEndpoint {
                        port: 9092,
                        host: "b7".to_owned(),
                        listener: "INSIDE".to_owned(),
                        security_protocol: 3,
                        ..Default::default()
                    }],
                    rack: Some("r".to_owned()),
                    ..Default::default()
                },
                LiveBroker {
                    id: NodeId(9),
                    ..Default::default()
                },
            ],
            request_type: ControlRequestType::Full,
            ..Default::default()
        },
        |_| UpdateMetadataResponse {
            error_code: ErrorCode::StaleControllerEpoch,
            ..Default::default()
        },
    );
}
