//! Tests for the RPCs between voters, and for the quorum's admin APIs.

use super::*;
use crate::Timestamp;
use crate::control::KRaftVersionRange;

fn metadata_topic() -> String {
    METADATA_TOPIC.to_owned()
}

fn cluster_id() -> Option<String> {
    Some("c".to_owned())
}

#[test]
fn vote_matches_kafka() {
    assert_matches_kafka(vote_request, vote_response);
}

fn vote_request(version: i16) -> VoteRequest {
    let partition = VotePartition {
        replica_epoch: Epoch(5),
        replica_id: NodeId(1),
        replica_directory_id: since(1, version, DIRECTORY),
        voter_directory_id: since(1, version, METADATA_TOPIC_ID),
        last_offset_epoch: Epoch(4),
        last_offset: Offset(100),
        pre_vote: version >= 2,
        ..Default::default()
    };
    VoteRequest {
        cluster_id: since(1, version, cluster_id()),
        voter_id: since(1, version, Some(NodeId(2))),
        topics: vec![VoteTopic {
            topic_name: metadata_topic(),
            partitions: vec![partition],
            ..Default::default()
        }],
        ..Default::default()
    }
}

fn vote_response(version: i16) -> VoteResponse {
    let granted = VotePartitionResponse {
        leader_epoch: Epoch(5),
        vote_granted: true,
        ..Default::default()
    };
    let rejected = VotePartitionResponse {
        partition_index: PartitionId(1),
        error_code: ErrorCode::FencedLeaderEpoch,
        leader_id: Some(NodeId(1)),
        leader_epoch: Epoch(6),
        ..Default::default()
    };
    let mut leader = leaders().remove(0);
    leader.port = u16::MAX;
    VoteResponse {
        error_code: ErrorCode::InvalidRequest,
        topics: vec![VoteTopicResponse {
            topic_name: metadata_topic(),
            partitions: vec![granted, rejected],
            ..Default::default()
        }],
        node_endpoints: since(1, version, vec![leader]),
        ..Default::default()
    }
}

#[test]
fn begin_and_end_quorum_epoch_match_kafka() {
    assert_matches_kafka(begin_request, |version| BeginQuorumEpochResponse {
        error_code: ErrorCode::InconsistentClusterId,
        topics: epoch_topics(ErrorCode::InvalidVoterKey, Some(NodeId(1)), Epoch(5)),
        node_endpoints: since(1, version, leaders()),
        ..Default::default()
    });
    assert_matches_kafka(end_request, |version| EndQuorumEpochResponse {
        error_code: ErrorCode::InconsistentClusterId,
        topics: epoch_topics(ErrorCode::InvalidRequest, None, Epoch(6)),
        node_endpoints: since(1, version, leaders()),
        ..Default::default()
    });
}

fn epoch_topics(
    error_code: ErrorCode,
    leader_id: Option<NodeId>,
    leader_epoch: Epoch,
) -> Vec<QuorumEpochTopic> {
    vec![QuorumEpochTopic {
        topic_name: metadata_topic(),
        partitions: vec![QuorumEpochPartition {
            error_code,
            leader_id,
            leader_epoch,
            ..Default::default()
        }],
        ..Default::default()
    }]
}

fn begin_request(version: i16) -> BeginQuorumEpochRequest {
    let partition = BeginEpochPartition {
        voter_directory_id: since(1, version, DIRECTORY),
        leader_id: NodeId(1),
        leader_epoch: Epoch(5),
        ..Default::default()
    };
    BeginQuorumEpochRequest {
        cluster_id: cluster_id(),
        voter_id: since(1, version, Some(NodeId(2))),
        topics: vec![BeginEpochTopic {
            topic_name: metadata_topic(),
            partitions: vec![partition],
            ..Default::default()
        }],
        leader_endpoints: since(1, version, controller_listener("c1")),
        ..Default::default()
    }
}

fn end_request(version: i16) -> EndQuorumEpochRequest {
    let successors = vec![NodeId(3), NodeId(2)];
    let candidate = PreferredCandidate {
        candidate_id: NodeId(3),
        candidate_directory_id: DIRECTORY,
        ..Default::default()
    };
    let partition = EndEpochPartition {
        leader_id: NodeId(1),
        leader_epoch: Epoch(5),
        preferred_successors: if version == 0 { successors } else { Vec::new() },
        preferred_candidates: since(1, version, vec![candidate]),
        ..Default::default()
    };
    EndQuorumEpochRequest {
        cluster_id: cluster_id(),
        topics: vec![EndEpochTopic {
            topic_name: metadata_topic(),
            partitions: vec![partition],
            ..Default::default()
        }],
        leader_endpoints: since(1, version, controller_listener("c1")),
        ..Default::default()
    }
}

#[test]
fn end_quorum_epoch_with_both_successor_lists_matches_kafka() {
    let mut both = end_request(1);
    both.topics[0].partitions[0].preferred_successors = vec![NodeId(3), NodeId(2)];
    for (version, bytes) in kafka_frames::<EndQuorumEpochRequest>() {
        let frame = request_frame(&both, version, CORRELATION_ID, Some("kraft-bridge")).unwrap();
        assert_eq!(frame[4..], bytes, "version {version}");
    }
}

#[test]
fn describe_quorum_matches_kafka() {
    assert_matches_kafka(
        |_| DescribeQuorumRequest {
            topics: vec![DescribeQuorumTopic {
                topic_name: metadata_topic(),
                partitions: vec![DescribeQuorumPartition::default()],
                ..Default::default()
            }],
            ..Default::default()
        },
        |version| DescribeQuorumResponse {
            error_code: ErrorCode::InvalidRequest,
            error_message: since(2, version, Some("never".to_owned())),
            topics: vec![DescribeQuorumTopicResponse {
                topic_name: metadata_topic(),
                partitions: vec![partition_response(version)],
                ..Default::default()
            }],
            nodes: match version {
                0 | 1 => Vec::new(),
                _ => vec![QuorumNode {
                    node_id: NodeId(1),
                    listeners: controller_listener("c1"),
                    ..Default::default()
                }],
            },
            ..Default::default()
        },
    );
}

fn partition_response(version: i16) -> DescribeQuorumPartitionResponse {
    let voter = QuorumReplica {
        replica_id: NodeId(1),
        replica_directory_id: since(2, version, DIRECTORY),
        log_end_offset: Offset(100),
        last_fetch_timestamp: Timestamp(if version >= 1 { 1000 } else { -1 }),
        last_caught_up_timestamp: Timestamp(if version >= 1 { 999 } else { -1 }),
        ..Default::default()
    };
    let observer = QuorumReplica {
        replica_id: NodeId(7),
        log_end_offset: Offset(-1),
        ..Default::default()
    };
    DescribeQuorumPartitionResponse {
        error_code: ErrorCode::NotLeaderOrFollower,
        error_message: since(2, version, error_message()),
        leader_id: Some(NodeId(1)),
        leader_epoch: Epoch(5),
        high_watermark: Offset(99),
        current_voters: vec![voter],
        observers: vec![observer],
        ..Default::default()
    }
}

#[test]
fn voter_change_requests_match_kafka() {
    assert_matches_kafka(
        |version| AddRaftVoterRequest {
            cluster_id: cluster_id(),
            timeout_ms: 1000,
            voter_id: NodeId(4),
            voter_directory_id: DIRECTORY,
            listeners: controller_listener("c4"),
            ack_when_committed: version == 0,
            ..Default::default()
        },
        |_| AddRaftVoterResponse {
            throttle_time_ms: 1,
            error_code: ErrorCode::DuplicateVoter,
            error_message: error_message(),
            ..Default::default()
        },
    );
    assert_matches_kafka(
        |_| RemoveRaftVoterRequest {
            cluster_id: cluster_id(),
            voter_id: NodeId(4),
            voter_directory_id: DIRECTORY,
            ..Default::default()
        },
        |_| RemoveRaftVoterResponse {
            throttle_time_ms: 1,
            error_code: ErrorCode::VoterNotFound,
            ..Default::default()
        },
    );
    assert_matches_kafka(
        |_| UpdateRaftVoterRequest {
            cluster_id: cluster_id(),
            current_leader_epoch: Epoch(5),
            voter_id: NodeId(4),
            voter_directory_id: DIRECTORY,
            listeners: controller_listener("c4"),
            kraft_version_feature: KRaftVersionRange {
                max_supported_version: 1,
                ..Default::default()
            },
            ..Default::default()
        },
        |_| UpdateRaftVoterResponse {
            throttle_time_ms: 1,
            error_code: ErrorCode::NotLeaderOrFollower,
            current_leader: CurrentLeader {
                leader_id: Some(NodeId(1)),
                leader_epoch: Epoch(5),
                host: "c1".to_owned(),
                port: 9093,
                ..Default::default()
            },
            ..Default::default()
        },
    );
}
