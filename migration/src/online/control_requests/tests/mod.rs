//! Tests of the contents, order and timing of control requests.

mod histories;
mod line;

use std::collections::BTreeSet;

use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ErrorCode, LeaderAndIsrPartitionError, LeaderAndIsrResponse,
    LeaderAndIsrTopicError, StopReplicaPartitionError, StopReplicaResponse, UpdateMetadataResponse,
};
use kraft_bridge_protocol::{NodeId, Offset};
use line::line;

use super::{BatchOutcome, ControlRequestBatch, LegacyBrokers, first_error};
use crate::testing::control_requests::Cluster;

/// Returns the broker's requests, one line each.
fn sent_to(batches: &[ControlRequestBatch], broker: i32) -> Vec<String> {
    let batch = batches.iter().find(|batch| batch.broker == NodeId(broker));
    batch.map_or_else(Vec::new, |batch| batch.requests.iter().map(line).collect())
}

/// Returns a tracker in which all brokers have acknowledged the cluster's image.
fn in_sync(cluster: &Cluster) -> LegacyBrokers {
    let mut brokers = LegacyBrokers::new("INSIDE".to_owned());
    brokers.publish(cluster.claimed());
    acknowledge(&mut brokers);
    brokers
}

fn acknowledge(brokers: &mut LegacyBrokers) {
    for batch in brokers.poll() {
        brokers.handle_outcome(batch.broker, batch.id, BatchOutcome::Done);
    }
}

/// Publishes the cluster's image and returns the resulting batches.
fn poll(brokers: &mut LegacyBrokers, cluster: &Cluster) -> Vec<ControlRequestBatch> {
    brokers.publish(cluster.claimed());
    brokers.poll()
}

#[test]
fn full_update_sends_metadata_before_leader_and_isr() {
    let mut cluster = Cluster::new([1, 2]);
    cluster.create("orders", &[&[1], &[2, 1]]);
    let batches = poll(&mut LegacyBrokers::new("INSIDE".to_owned()), &cluster);
    assert_eq!(
        sent_to(&batches, 2),
        [
            "UpdateMetadata Full: orders-0 of 1, orders-1 of 2",
            "UpdateMetadata Incremental: orders",
            "LeaderAndIsr Full: orders-1 of 2",
        ]
    );
}

#[test]
fn only_controller_is_announced_before_copy() {
    let mut cluster = Cluster::new([1]);
    cluster.set_migration_state(ZkMigrationState::PreMigration);
    let mut brokers = LegacyBrokers::new("INSIDE".to_owned());
    let batches = poll(&mut brokers, &cluster);
    assert_eq!(sent_to(&batches, 1), ["UpdateMetadata Incremental:"]);
    brokers.handle_outcome(NodeId(1), batches[0].id, BatchOutcome::Done);
    assert!(brokers.acknowledged().eq([(NodeId(1), None)]));

    cluster.create("orders", &[&[1]]);
    cluster.set_migration_state(ZkMigrationState::Migration);
    let batches = poll(&mut brokers, &cluster);
    assert_eq!(sent_to(&batches, 1)[0], "UpdateMetadata Full: orders-0 of 1");
}

#[test]
fn broker_without_replicas_gets_full_leader_and_isr() {
    let batches = poll(&mut LegacyBrokers::new("INSIDE".to_owned()), &Cluster::new([1]));
    assert_eq!(sent_to(&batches, 1).last().unwrap(), "LeaderAndIsr Full:");
}

#[test]
fn requests_contain_claim_broker_epoch_and_endpoints() {
    let mut cluster = Cluster::new([1, 2]);
    cluster.create("orders", &[&[2, 1]]);
    let claimed = cluster.claimed();
    let batches = poll(&mut LegacyBrokers::new("INSIDE".to_owned()), &cluster);
    assert_eq!(batches[0].endpoint.host, "inside-1");
    for request in &batches[0].requests {
        let (id, is_kraft, controller_epoch, broker_epoch) = match request {
            AnyRequest::UpdateMetadata(request) => {
                assert_eq!(request.live_brokers.len(), 2);
                assert_eq!(request.live_brokers[1].endpoints.len(), 2);
                (
                    request.controller_id,
                    request.is_kraft_controller,
                    request.controller_epoch,
                    request.broker_epoch,
                )
            }
            AnyRequest::LeaderAndIsr(request) => {
                let leaders = request
                    .live_leaders
                    .iter()
                    .map(|leader| leader.host_name.as_str());
                assert_eq!(leaders.collect::<Vec<_>>(), ["inside-2"]);
                let partition = &request.topic_states.iter().next().unwrap().partition_states[0];
                assert_eq!(
                    partition.controller_epoch, claimed.end.epoch.0,
                    "partitions use the quorum epoch"
                );
                (
                    request.controller_id,
                    request.is_kraft_controller,
                    request.controller_epoch,
                    request.broker_epoch,
                )
            }
            other => panic!("{other:?}"),
        };
        assert_eq!(
            (id, is_kraft, controller_epoch),
            (NodeId(3000), true, claimed.claim.controller_epoch)
        );
        assert_eq!(broker_epoch, cluster.epoch(1));
    }
}

#[test]
fn change_goes_to_replicas_and_metadata_to_all_brokers() {
    let mut cluster = Cluster::new([1, 2, 3]);
    cluster.create("orders", &[&[1, 2], &[1, 3]]);
    cluster.create("audit", &[&[3]]);
    let mut brokers = in_sync(&cluster);
    cluster.elect("orders", 0, Some(2));
    let batches = poll(&mut brokers, &cluster);
    let metadata = "UpdateMetadata Incremental: orders-0 of 2";
    assert_eq!(
        sent_to(&batches, 1),
        [metadata, "LeaderAndIsr Incremental: orders-0 of 2"]
    );
    assert_eq!(sent_to(&batches, 3), [metadata]);
}

#[test]
fn change_without_requests_is_acknowledged_at_once() {
    let mut cluster = Cluster::new([1]);
    let mut brokers = in_sync(&cluster);
    cluster.configure();
    assert!(poll(&mut brokers, &cluster).is_empty());
    let end = cluster.claimed().end.offset;
    assert_eq!(
        brokers.acknowledged().collect::<Vec<_>>(),
        [(NodeId(1), Some(end))]
    );
}

#[test]
fn deleted_topic_stops_replicas_regardless_of_epoch() {
    let mut cluster = Cluster::new([1, 2]);
    cluster.create("orders", &[&[1]]);
    let mut brokers = in_sync(&cluster);
    cluster.delete("orders");
    let batches = poll(&mut brokers, &cluster);
    let metadata = "UpdateMetadata Incremental: orders-0 deleted";
    assert_eq!(sent_to(&batches, 1), ["StopReplica: orders-0 at -2", metadata]);
    assert_eq!(sent_to(&batches, 2), [metadata]);
}

#[test]
fn recreated_topic_is_deleted_before_it_is_created() {
    let mut cluster = Cluster::new([1]);
    cluster.create("orders", &[&[1], &[1]]);
    let mut brokers = in_sync(&cluster);
    cluster.delete("orders");
    cluster.create("orders", &[&[1]]);
    assert_eq!(
        sent_to(&poll(&mut brokers, &cluster), 1),
        [
            "StopReplica: orders-0 at -2, orders-1 at -2",
            "UpdateMetadata Incremental: orders-0 deleted, orders-1 deleted",
            "UpdateMetadata Incremental: orders-0 of 1",
            "LeaderAndIsr Incremental: orders-0 of 1 new",
        ]
    );
}

#[test]
fn reassignment_stops_old_replica_and_flags_new_one() {
    let mut cluster = Cluster::new([1, 2, 3]);
    cluster.create("orders", &[&[1, 2]]);
    let mut brokers = in_sync(&cluster);
    cluster.reassign("orders", 0, &[1, 3]);
    let batches = poll(&mut brokers, &cluster);
    let metadata = "UpdateMetadata Incremental: orders-0 of 1";
    assert_eq!(
        sent_to(&batches, 1),
        [metadata, "LeaderAndIsr Incremental: orders-0 of 1"]
    );
    assert_eq!(sent_to(&batches, 2), ["StopReplica: orders-0 at 1", metadata]);
    assert_eq!(
        sent_to(&batches, 3),
        [metadata, "LeaderAndIsr Incremental: orders-0 of 1 new"]
    );
}

#[test]
fn only_unfenced_zk_brokers_get_requests() {
    let mut cluster = Cluster::new([1, 2, 3]);
    cluster.fence(2);
    cluster.register(3, false);
    let batches = poll(&mut LegacyBrokers::new("INSIDE".to_owned()), &cluster);
    let recipients: BTreeSet<_> = batches.iter().map(|batch| batch.broker).collect();
    assert_eq!(recipients, BTreeSet::from([NodeId(1)]));
}

#[test]
fn broker_without_listener_gets_no_requests() {
    let batches = poll(&mut LegacyBrokers::new("OTHER".to_owned()), &Cluster::new([1]));
    assert!(batches.is_empty());
}

#[test]
fn fenced_broker_is_not_live_and_its_replicas_are_offline() {
    let mut cluster = Cluster::new([1, 2]);
    cluster.create("orders", &[&[1, 2]]);
    cluster.create("audit", &[&[1]]);
    let mut brokers = in_sync(&cluster);
    cluster.fence(2);
    let batches = poll(&mut brokers, &cluster);
    assert_eq!(
        sent_to(&batches, 1),
        ["UpdateMetadata Incremental: orders-0 of 1 without 2"]
    );
    let AnyRequest::UpdateMetadata(request) = &batches[0].requests[0] else {
        panic!("{batches:?}");
    };
    assert_eq!(
        request
            .live_brokers
            .iter()
            .map(|broker| broker.id)
            .collect::<Vec<_>>(),
        [NodeId(1)]
    );
}

#[test]
fn broker_in_unknown_state_gets_full_update() {
    let mut cluster = Cluster::new([1]);
    cluster.create("orders", &[&[1]]);
    let is_full = |batches: &[ControlRequestBatch]| sent_to(batches, 1)[0].starts_with("UpdateMetadata Full");

    let mut brokers = in_sync(&cluster);
    cluster.elect("orders", 0, None);
    let batches = poll(&mut brokers, &cluster);
    assert!(!is_full(&batches));
    brokers.handle_outcome(NodeId(1), batches[0].id, BatchOutcome::Uncertain);
    assert!(is_full(&brokers.poll()), "no response, or an error");

    let mut brokers = in_sync(&cluster);
    cluster.register(1, true);
    assert!(is_full(&poll(&mut brokers, &cluster)), "the broker restarted");

    let mut brokers = in_sync(&cluster);
    cluster.claim();
    assert!(
        is_full(&poll(&mut brokers, &cluster)),
        "another controller may have been active"
    );
}

/// A 3.9 broker fails this way while it has an empty replica without a topic id.
#[test]
fn failed_full_leader_and_isr_is_retried_as_incremental() {
    let mut cluster = Cluster::new([1]);
    cluster.create("orders", &[&[1]]);
    let mut brokers = LegacyBrokers::new("INSIDE".to_owned());
    let failed = ("Full", BatchOutcome::FullRequestFailed);
    for (request_type, outcome) in [failed, ("Incremental", BatchOutcome::Uncertain), failed] {
        let batch = poll(&mut brokers, &cluster).remove(0);
        let hosted = line(batch.requests.last().unwrap());
        assert_eq!(hosted, format!("LeaderAndIsr {request_type}: orders-0 of 1"));
        brokers.handle_outcome(batch.broker, batch.id, outcome);
    }
}

/// A broker that missed a topic's recreation has no id for it until the ids are sent, and it detects
/// deletions only by id.
#[test]
fn topic_from_failed_batch_is_deleted_by_name() {
    let mut cluster = Cluster::new([1]);
    cluster.create("orders", &[&[1]]);
    let mut brokers = LegacyBrokers::new("INSIDE".to_owned());
    for _ in 0..2 {
        let batch = poll(&mut brokers, &cluster).remove(0);
        brokers.handle_outcome(batch.broker, batch.id, BatchOutcome::Uncertain);
        if cluster.image.topics.get("orders").is_some() {
            cluster.delete("orders");
        }
    }
    assert_eq!(
        sent_to(&poll(&mut brokers, &cluster), 1),
        [
            "StopReplica: orders-0 at -2",
            "UpdateMetadata Incremental: orders-0 deleted",
            "UpdateMetadata Full:",
            "UpdateMetadata Incremental:",
            "LeaderAndIsr Full:",
        ]
    );
}

/// Otherwise the broker would move them aside and their logs would stay on disk forever.
#[test]
fn former_replicas_are_stopped_before_full_update() {
    let mut cluster = Cluster::new([1, 2]);
    cluster.create("audit", &[&[1], &[2]]);
    cluster.create("orders", &[&[1], &[1]]);
    let stopped = ["StopReplica: audit-0 at -2, orders-1 at 1"];

    let mut brokers = in_sync(&cluster);
    cluster.delete("audit");
    cluster.reassign("orders", 1, &[2]);
    for _ in 0..2 {
        let batches = poll(&mut brokers, &cluster);
        assert_eq!(sent_to(&batches, 1)[..1], stopped);
        brokers.handle_outcome(NodeId(1), batches[0].id, BatchOutcome::Uncertain);
    }
    acknowledge(&mut brokers);
    cluster.claim();
    let sent = sent_to(&poll(&mut brokers, &cluster), 1);
    assert!(sent[0].starts_with("UpdateMetadata Full"), "{sent:?}");
}

#[test]
fn restarted_broker_deletes_replicas_removed_while_offline() {
    let mut cluster = Cluster::new([1, 2]);
    cluster.create("orders", &[&[1, 2]]);
    let mut brokers = in_sync(&cluster);
    cluster.fence(1);
    cluster.delete("orders");
    poll(&mut brokers, &cluster);
    cluster.register(1, true);
    let sent = sent_to(&poll(&mut brokers, &cluster), 1);
    assert_eq!(sent[0], "StopReplica: orders-0 at -2");
}

/// Deleting a partition deletes its committed offsets, which may already belong to the new topic.
#[test]
fn recreated_topic_deletes_only_surplus_partitions_by_name() {
    let mut cluster = Cluster::new([1]);
    cluster.create("orders", &[&[1], &[1], &[1]]);
    let mut brokers = in_sync(&cluster);
    cluster.delete("orders");
    cluster.create("orders", &[&[1]]);
    let batch = poll(&mut brokers, &cluster).remove(0);
    brokers.handle_outcome(batch.broker, batch.id, BatchOutcome::Uncertain);
    assert_eq!(
        sent_to(&brokers.poll(), 1),
        [
            "UpdateMetadata Full: orders",
            "UpdateMetadata Incremental: orders-1 deleted, orders-2 deleted",
            "UpdateMetadata Full: orders-0 of 1",
            "UpdateMetadata Incremental: orders",
            "LeaderAndIsr Full: orders-0 of 1 new",
        ]
    );
}

/// Otherwise the broker keeps the old committed offsets, and consumers skip records of the new topic.
#[test]
fn new_leader_sends_topic_ids_before_partitions() {
    let mut cluster = Cluster::new([1]);
    cluster.create("orders", &[&[1]]);
    cluster.change_leader();
    let batches = poll(&mut LegacyBrokers::new("INSIDE".to_owned()), &cluster);
    assert_eq!(
        sent_to(&batches, 1)[..2],
        [
            "UpdateMetadata Full: orders",
            "UpdateMetadata Full: orders-0 of 1"
        ]
    );
}

/// A broker with a failed log directory creates only new replicas: it may have lost the others' logs.
#[test]
fn repeated_full_update_flags_new_replicas() {
    let mut cluster = Cluster::new([1]);
    cluster.create("audit", &[&[1]]);
    let mut brokers = in_sync(&cluster);
    let mut hosted = |cluster: &Cluster| {
        let batch = poll(&mut brokers, cluster).remove(0);
        brokers.handle_outcome(batch.broker, batch.id, BatchOutcome::Uncertain);
        line(batch.requests.last().unwrap())
    };
    cluster.create("orders", &[&[1]]);
    assert_eq!(hosted(&cluster), "LeaderAndIsr Incremental: orders-0 of 1 new");
    let full = "LeaderAndIsr Full: audit-0 of 1";
    assert_eq!(hosted(&cluster), format!("{full}, orders-0 of 1 new"));
    cluster.create("payments", &[&[1]]);
    assert_eq!(
        hosted(&cluster),
        format!("{full}, orders-0 of 1, payments-0 of 1 new"),
        "orders-0 may contain records by now"
    );
    cluster.claim();
    assert_eq!(
        hosted(&cluster),
        format!("{full}, orders-0 of 1, payments-0 of 1"),
        "another controller may have sent any of them"
    );
}

/// Previous controllers cannot have sent replicas that were created later.
#[test]
fn new_leader_flags_new_replicas_unless_broker_restarted() {
    let mut cluster = Cluster::new([1, 2]);
    cluster.create("audit", &[&[1, 2]]);
    cluster.change_leader();
    cluster.create("orders", &[&[1, 2]]);
    cluster.register(2, true);
    let batches = poll(&mut LegacyBrokers::new("INSIDE".to_owned()), &cluster);
    assert_eq!(
        sent_to(&batches, 1).last().unwrap(),
        "LeaderAndIsr Full: audit-0 of 1, orders-0 of 1 new"
    );
    assert_eq!(
        sent_to(&batches, 2).last().unwrap(),
        "LeaderAndIsr Full: audit-0 of 1, orders-0 of 1",
        "the broker restarted, so the log may be in a failed directory"
    );
}

/// Their logs may be in a failed directory.
#[test]
fn replicas_copied_from_zookeeper_are_not_new() {
    let mut cluster = Cluster::new([1]);
    cluster.set_migration_state(ZkMigrationState::PreMigration);
    cluster.change_leader();
    cluster.create("orders", &[&[1]]);
    cluster.set_migration_state(ZkMigrationState::Migration);
    let batches = poll(&mut LegacyBrokers::new("INSIDE".to_owned()), &cluster);
    assert_eq!(
        sent_to(&batches, 1).last().unwrap(),
        "LeaderAndIsr Full: orders-0 of 1"
    );
}

/// A broker shuts down when a disk fails, and is restarted without that disk.
#[test]
fn restarted_broker_sees_never_sent_replicas_as_new() {
    let mut cluster = Cluster::new([1, 2]);
    cluster.create("audit", &[&[1, 2]]);
    let mut brokers = in_sync(&cluster);
    cluster.create("orders", &[&[1, 2]]);
    poll(&mut brokers, &cluster);
    cluster.fence(1);
    cluster.create("payments", &[&[1, 2]]);
    poll(&mut brokers, &cluster);
    cluster.register(1, true);
    assert_eq!(
        sent_to(&poll(&mut brokers, &cluster), 1).last().unwrap(),
        "LeaderAndIsr Full: audit-0 of 2, orders-0 of 2, payments-0 of 2 new"
    );
}

#[test]
fn changes_are_coalesced_while_batch_is_in_flight() {
    let mut cluster = Cluster::new([1]);
    cluster.create("orders", &[&[1], &[1]]);
    let mut brokers = in_sync(&cluster);
    cluster.elect("orders", 0, None);
    let first = poll(&mut brokers, &cluster);
    let first_offset = cluster.claimed().end.offset;
    cluster.elect("orders", 1, None);
    assert!(poll(&mut brokers, &cluster).is_empty());
    cluster.elect("orders", 0, Some(1));
    assert!(poll(&mut brokers, &cluster).is_empty());

    brokers.handle_outcome(NodeId(1), first[0].id, BatchOutcome::Done);
    let acknowledged: Vec<(NodeId, Option<Offset>)> = brokers.acknowledged().collect();
    assert_eq!(acknowledged, [(NodeId(1), Some(first_offset))]);
    assert_eq!(
        sent_to(&brokers.poll(), 1)[0],
        "UpdateMetadata Incremental: orders-0 of 1, orders-1 without leader"
    );
}

#[test]
fn outcome_for_earlier_registration_is_ignored() {
    let mut cluster = Cluster::new([1]);
    let mut brokers = LegacyBrokers::new("INSIDE".to_owned());
    let first = poll(&mut brokers, &cluster).remove(0);
    assert!(brokers.is_in_flight(first.broker, first.id));
    cluster.register(1, true);
    let second = poll(&mut brokers, &cluster).remove(0);
    assert!(!brokers.is_in_flight(first.broker, first.id));
    brokers.handle_outcome(first.broker, first.id, BatchOutcome::Done);
    assert_eq!(brokers.acknowledged().collect::<Vec<_>>(), [(NodeId(1), None)]);
    assert!(brokers.is_in_flight(second.broker, second.id));
}

fn leader_and_isr_response(top_level: ErrorCode, partition_error: ErrorCode) -> AnyResponse {
    let partition = LeaderAndIsrPartitionError {
        error_code: partition_error,
        ..Default::default()
    };
    AnyResponse::LeaderAndIsr(LeaderAndIsrResponse {
        error_code: top_level,
        topics: vec![LeaderAndIsrTopicError {
            partition_errors: vec![LeaderAndIsrPartitionError::default(), partition],
            ..Default::default()
        }],
        ..Default::default()
    })
}

fn stop_replica_response(top_level: ErrorCode, partition_error: ErrorCode) -> AnyResponse {
    AnyResponse::StopReplica(StopReplicaResponse {
        error_code: top_level,
        partition_errors: vec![StopReplicaPartitionError {
            error_code: partition_error,
            ..Default::default()
        }],
        ..Default::default()
    })
}

#[test]
fn first_error_finds_top_level_and_partition_errors() {
    let (none, error) = (ErrorCode::None, ErrorCode::StaleBrokerEpoch);
    let metadata = |error_code| {
        AnyResponse::UpdateMetadata(UpdateMetadataResponse {
            error_code,
            ..Default::default()
        })
    };
    assert_eq!(first_error(&metadata(none)), None);
    assert_eq!(first_error(&metadata(error)), Some(error));
    for response in [leader_and_isr_response, stop_replica_response] {
        assert_eq!(first_error(&response(none, none)), None);
        assert_eq!(first_error(&response(error, none)), Some(error));
        assert_eq!(first_error(&response(none, error)), Some(error));
    }
}

/// The replica is in a failed directory, or the broker already has the leader epoch.
#[test]
fn first_error_ignores_permanent_partition_errors() {
    let none = ErrorCode::None;
    for error in [ErrorCode::KafkaStorageError, ErrorCode::StaleControllerEpoch] {
        for response in [leader_and_isr_response, stop_replica_response] {
            assert_eq!(first_error(&response(none, error)), None, "{error}");
            assert_eq!(
                first_error(&response(error, error)),
                Some(error),
                "top-level {error}"
            );
        }
    }
}
