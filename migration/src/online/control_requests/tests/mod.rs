//! What brokers in ZooKeeper mode are told, in which order, and when.

mod cluster;
mod histories;
mod jvm;
mod line;

use std::collections::BTreeSet;

use cluster::Cluster;
use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ErrorCode, LeaderAndIsrPartitionError, LeaderAndIsrResponse,
    LeaderAndIsrTopicError, StopReplicaPartitionError, StopReplicaResponse, UpdateMetadataResponse,
};
use kraft_bridge_protocol::{NodeId, Offset};
use line::line;

use super::{Errand, LegacyBrokers, Outcome, refusal};

/// What a broker is told next.
fn told(errands: &[Errand], broker: i32) -> Vec<String> {
    let errand = errands.iter().find(|errand| errand.broker == NodeId(broker));
    errand.map_or_else(Vec::new, |errand| errand.requests.iter().map(line).collect())
}

/// Brokers that know all there is in the cluster.
fn in_step(cluster: &Cluster) -> LegacyBrokers {
    let mut brokers = LegacyBrokers::new("INSIDE".to_owned());
    brokers.tell(cluster.claimed());
    acknowledge(&mut brokers);
    brokers
}

fn acknowledge(brokers: &mut LegacyBrokers) {
    for errand in brokers.due() {
        brokers.answered(errand.broker, errand.id, Outcome::Done);
    }
}

/// What is due once the cluster is like this.
fn due(brokers: &mut LegacyBrokers, cluster: &Cluster) -> Vec<Errand> {
    brokers.tell(cluster.claimed());
    brokers.due()
}

#[test]
fn a_broker_hears_of_everything_there_is_before_it_hears_what_it_hosts() {
    let mut cluster = Cluster::of([1, 2]);
    cluster.create("orders", &[&[1], &[2, 1]]);
    let errands = due(&mut LegacyBrokers::new("INSIDE".to_owned()), &cluster);
    assert_eq!(
        told(&errands, 2),
        [
            "UpdateMetadata Full: orders-0 of 1, orders-1 of 2",
            "UpdateMetadata Incremental: orders",
            "LeaderAndIsr Full: orders-1 of 2",
        ]
    );
}

#[test]
fn until_the_log_has_the_copy_a_broker_hears_only_who_the_controller_is() {
    let mut cluster = Cluster::of([1]);
    cluster.migration(MigrationState::PreMigration);
    let mut brokers = LegacyBrokers::new("INSIDE".to_owned());
    let errands = due(&mut brokers, &cluster);
    assert_eq!(told(&errands, 1), ["UpdateMetadata Incremental:"]);
    brokers.answered(NodeId(1), errands[0].id, Outcome::Done);
    assert!(brokers.acknowledged().eq([(NodeId(1), None)]));

    cluster.create("orders", &[&[1]]);
    cluster.migration(MigrationState::Migration);
    let errands = due(&mut brokers, &cluster);
    assert_eq!(told(&errands, 1)[0], "UpdateMetadata Full: orders-0 of 1");
}

#[test]
fn a_broker_that_hosts_nothing_is_told_so_that_it_finds_its_strays() {
    let errands = due(&mut LegacyBrokers::new("INSIDE".to_owned()), &Cluster::of([1]));
    assert_eq!(told(&errands, 1).last().unwrap(), "LeaderAndIsr Full:");
}

#[test]
fn requests_name_the_claim_and_the_brokers_registration_and_leaders_where_brokers_reach_them() {
    let mut cluster = Cluster::of([1, 2]);
    cluster.create("orders", &[&[2, 1]]);
    let claimed = cluster.claimed();
    let errands = due(&mut LegacyBrokers::new("INSIDE".to_owned()), &cluster);
    assert_eq!(errands[0].endpoint.host, "inside-1");
    for request in &errands[0].requests {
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
                    "that of the quorum"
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
fn a_change_goes_to_the_replicas_and_every_broker_hears_of_it() {
    let mut cluster = Cluster::of([1, 2, 3]);
    cluster.create("orders", &[&[1, 2], &[1, 3]]);
    cluster.create("audit", &[&[3]]);
    let mut brokers = in_step(&cluster);
    cluster.elect("orders", 0, Some(2));
    let errands = due(&mut brokers, &cluster);
    let heard = "UpdateMetadata Incremental: orders-0 of 2";
    assert_eq!(
        told(&errands, 1),
        [heard, "LeaderAndIsr Incremental: orders-0 of 2"]
    );
    assert_eq!(told(&errands, 3), [heard]);
}

#[test]
fn a_change_that_no_request_tells_of_is_taken_for_told() {
    let mut cluster = Cluster::of([1]);
    let mut brokers = in_step(&cluster);
    cluster.configure();
    assert!(due(&mut brokers, &cluster).is_empty());
    let end = cluster.claimed().end.offset;
    assert_eq!(
        brokers.acknowledged().collect::<Vec<_>>(),
        [(NodeId(1), Some(end))]
    );
}

#[test]
fn a_deleted_topic_loses_its_replicas_whatever_their_epoch() {
    let mut cluster = Cluster::of([1, 2]);
    cluster.create("orders", &[&[1]]);
    let mut brokers = in_step(&cluster);
    cluster.delete("orders");
    let errands = due(&mut brokers, &cluster);
    let heard = "UpdateMetadata Incremental: orders-0 deleted";
    assert_eq!(told(&errands, 1), ["StopReplica: orders-0 at -2", heard]);
    assert_eq!(told(&errands, 2), [heard]);
}

#[test]
fn a_topic_that_is_created_anew_comes_after_the_old_one_has_gone() {
    let mut cluster = Cluster::of([1]);
    cluster.create("orders", &[&[1], &[1]]);
    let mut brokers = in_step(&cluster);
    cluster.delete("orders");
    cluster.create("orders", &[&[1]]);
    assert_eq!(
        told(&due(&mut brokers, &cluster), 1),
        [
            "StopReplica: orders-0 at -2, orders-1 at -2",
            "UpdateMetadata Incremental: orders-0 deleted, orders-1 deleted",
            "UpdateMetadata Incremental: orders-0 of 1",
            "LeaderAndIsr Incremental: orders-0 of 1 new",
        ]
    );
}

#[test]
fn a_replica_that_moves_is_deleted_where_it_was_and_new_where_it_comes() {
    let mut cluster = Cluster::of([1, 2, 3]);
    cluster.create("orders", &[&[1, 2]]);
    let mut brokers = in_step(&cluster);
    cluster.reassign("orders", 0, &[1, 3]);
    let errands = due(&mut brokers, &cluster);
    let heard = "UpdateMetadata Incremental: orders-0 of 1";
    assert_eq!(
        told(&errands, 1),
        [heard, "LeaderAndIsr Incremental: orders-0 of 1"]
    );
    assert_eq!(told(&errands, 2), ["StopReplica: orders-0 at 1", heard]);
    assert_eq!(
        told(&errands, 3),
        [heard, "LeaderAndIsr Incremental: orders-0 of 1 new"]
    );
}

#[test]
fn only_brokers_in_zookeeper_mode_that_are_not_fenced_are_told() {
    let mut cluster = Cluster::of([1, 2, 3]);
    cluster.fence(2);
    cluster.register(3, false);
    let errands = due(&mut LegacyBrokers::new("INSIDE".to_owned()), &cluster);
    let told: BTreeSet<_> = errands.iter().map(|errand| errand.broker).collect();
    assert_eq!(told, BTreeSet::from([NodeId(1)]));
}

#[test]
fn a_broker_without_the_listener_is_not_reached() {
    let errands = due(&mut LegacyBrokers::new("OTHER".to_owned()), &Cluster::of([1]));
    assert!(errands.is_empty());
}

#[test]
fn clients_are_not_sent_to_fenced_brokers_and_hear_whose_replicas_are_offline() {
    let mut cluster = Cluster::of([1, 2]);
    cluster.create("orders", &[&[1, 2]]);
    cluster.create("audit", &[&[1]]);
    let mut brokers = in_step(&cluster);
    cluster.fence(2);
    let errands = due(&mut brokers, &cluster);
    assert_eq!(
        told(&errands, 1),
        ["UpdateMetadata Incremental: orders-0 of 1 without 2"]
    );
    let AnyRequest::UpdateMetadata(request) = &errands[0].requests[0] else {
        panic!("{errands:?}");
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
fn a_broker_that_may_not_know_what_it_was_told_is_told_everything() {
    let mut cluster = Cluster::of([1]);
    cluster.create("orders", &[&[1]]);
    let is_everything = |errands: &[Errand]| told(errands, 1)[0].starts_with("UpdateMetadata Full");

    let mut brokers = in_step(&cluster);
    cluster.elect("orders", 0, None);
    let errands = due(&mut brokers, &cluster);
    assert!(!is_everything(&errands));
    brokers.answered(NodeId(1), errands[0].id, Outcome::Uncertain);
    assert!(
        is_everything(&brokers.due()),
        "it did not answer, or with an error"
    );

    let mut brokers = in_step(&cluster);
    cluster.register(1, true);
    assert!(is_everything(&due(&mut brokers, &cluster)), "it has started anew");

    let mut brokers = in_step(&cluster);
    cluster.claim();
    assert!(
        is_everything(&due(&mut brokers, &cluster)),
        "another controller may have been there"
    );
}

/// As one of 3.9 is while it has an empty replica without a topic id.
#[test]
fn a_broker_that_fails_when_it_hears_of_all_its_replicas_as_a_whole_hears_of_them_as_of_a_change() {
    let mut cluster = Cluster::of([1]);
    cluster.create("orders", &[&[1]]);
    let mut brokers = LegacyBrokers::new("INSIDE".to_owned());
    let failed = ("Full", Outcome::FailedAtWhole);
    for (request_type, outcome) in [failed, ("Incremental", Outcome::Uncertain), failed] {
        let errand = due(&mut brokers, &cluster).remove(0);
        let hosted = line(errand.requests.last().unwrap());
        assert_eq!(hosted, format!("LeaderAndIsr {request_type}: orders-0 of 1"));
        brokers.answered(errand.broker, errand.id, outcome);
    }
}

/// A broker that has missed how a topic was created anew knows it without an id until it hears of the ids, and finds no
/// topic to be gone but by its id.
#[test]
fn a_topic_that_a_failed_errand_told_of_and_is_no_more_is_deleted_by_name() {
    let mut cluster = Cluster::of([1]);
    cluster.create("orders", &[&[1]]);
    let mut brokers = LegacyBrokers::new("INSIDE".to_owned());
    for _ in 0..2 {
        let errand = due(&mut brokers, &cluster).remove(0);
        brokers.answered(errand.broker, errand.id, Outcome::Uncertain);
        if cluster.image.topics.get("orders").is_some() {
            cluster.delete("orders");
        }
    }
    assert_eq!(
        told(&due(&mut brokers, &cluster), 1),
        [
            "StopReplica: orders-0 at -2",
            "UpdateMetadata Incremental: orders-0 deleted",
            "UpdateMetadata Full:",
            "UpdateMetadata Incremental:",
            "LeaderAndIsr Full:",
        ]
    );
}

/// Else it would move them aside, and their messages would fill its disks for ever.
#[test]
fn a_broker_that_may_have_missed_the_end_of_replicas_deletes_them_before_it_hears_of_all_that_it_hosts() {
    let mut cluster = Cluster::of([1, 2]);
    cluster.create("audit", &[&[1], &[2]]);
    cluster.create("orders", &[&[1], &[1]]);
    let stopped = ["StopReplica: audit-0 at -2, orders-1 at 1"];

    let mut brokers = in_step(&cluster);
    cluster.delete("audit");
    cluster.reassign("orders", 1, &[2]);
    for _ in 0..2 {
        let errands = due(&mut brokers, &cluster);
        assert_eq!(told(&errands, 1)[..1], stopped);
        brokers.answered(NodeId(1), errands[0].id, Outcome::Uncertain);
    }
    acknowledge(&mut brokers);
    cluster.claim();
    let told = told(&due(&mut brokers, &cluster), 1);
    assert!(told[0].starts_with("UpdateMetadata Full"), "{told:?}");
}

#[test]
fn a_broker_that_comes_back_deletes_the_replicas_that_ended_while_it_was_away() {
    let mut cluster = Cluster::of([1, 2]);
    cluster.create("orders", &[&[1, 2]]);
    let mut brokers = in_step(&cluster);
    cluster.fence(1);
    cluster.delete("orders");
    due(&mut brokers, &cluster);
    cluster.register(1, true);
    let told = told(&due(&mut brokers, &cluster), 1);
    assert_eq!(told[0], "StopReplica: orders-0 at -2");
}

/// Consumers may have committed offsets of the new one by then, and with a partition a broker forgets these.
#[test]
fn of_a_topic_that_was_created_anew_only_partitions_that_are_no_more_are_deleted_by_name() {
    let mut cluster = Cluster::of([1]);
    cluster.create("orders", &[&[1], &[1], &[1]]);
    let mut brokers = in_step(&cluster);
    cluster.delete("orders");
    cluster.create("orders", &[&[1]]);
    let errand = due(&mut brokers, &cluster).remove(0);
    brokers.answered(errand.broker, errand.id, Outcome::Uncertain);
    assert_eq!(
        told(&brokers.due(), 1),
        [
            "UpdateMetadata Full: orders",
            "UpdateMetadata Incremental: orders-1 deleted, orders-2 deleted",
            "UpdateMetadata Full: orders-0 of 1",
            "UpdateMetadata Incremental: orders",
            "LeaderAndIsr Full: orders-0 of 1 new",
        ]
    );
}

/// Else it keeps the offsets that consumers have committed, and they skip as many messages of the new topic.
#[test]
fn a_broker_that_another_leader_has_told_forgets_topics_that_were_created_anew_before_it_hears_of_the_new_ones()
 {
    let mut cluster = Cluster::of([1]);
    cluster.create("orders", &[&[1]]);
    cluster.change_leader();
    let errands = due(&mut LegacyBrokers::new("INSIDE".to_owned()), &cluster);
    assert_eq!(
        told(&errands, 1)[..2],
        [
            "UpdateMetadata Full: orders",
            "UpdateMetadata Full: orders-0 of 1"
        ]
    );
}

/// While a directory of its has failed, it creates no others: it may have lost their logs.
#[test]
fn a_broker_that_is_told_everything_again_hears_which_replicas_are_new() {
    let mut cluster = Cluster::of([1]);
    cluster.create("audit", &[&[1]]);
    let mut brokers = in_step(&cluster);
    let mut hosted = |cluster: &Cluster| {
        let errand = due(&mut brokers, cluster).remove(0);
        brokers.answered(errand.broker, errand.id, Outcome::Uncertain);
        line(errand.requests.last().unwrap())
    };
    cluster.create("orders", &[&[1]]);
    assert_eq!(hosted(&cluster), "LeaderAndIsr Incremental: orders-0 of 1 new");
    let whole = "LeaderAndIsr Full: audit-0 of 1";
    assert_eq!(hosted(&cluster), format!("{whole}, orders-0 of 1 new"));
    cluster.create("payments", &[&[1]]);
    assert_eq!(
        hosted(&cluster),
        format!("{whole}, orders-0 of 1, payments-0 of 1 new"),
        "by now it may have records of orders-0"
    );
    cluster.claim();
    assert_eq!(
        hosted(&cluster),
        format!("{whole}, orders-0 of 1, payments-0 of 1"),
        "another controller may have told it of any"
    );
}

/// As above; the controllers before can have told it of no replica that was made later.
#[test]
fn a_new_leader_tells_a_broker_that_has_run_since_before_which_replicas_are_new() {
    let mut cluster = Cluster::of([1, 2]);
    cluster.create("audit", &[&[1, 2]]);
    cluster.change_leader();
    cluster.create("orders", &[&[1, 2]]);
    cluster.register(2, true);
    let errands = due(&mut LegacyBrokers::new("INSIDE".to_owned()), &cluster);
    assert_eq!(
        told(&errands, 1).last().unwrap(),
        "LeaderAndIsr Full: audit-0 of 1, orders-0 of 1 new"
    );
    assert_eq!(
        told(&errands, 2).last().unwrap(),
        "LeaderAndIsr Full: audit-0 of 1, orders-0 of 1",
        "it has started since: the log may lie in a directory that has failed by now"
    );
}

/// Their logs may lie in the directory that has failed.
#[test]
fn what_was_copied_from_zookeeper_is_not_new() {
    let mut cluster = Cluster::of([1]);
    cluster.migration(MigrationState::PreMigration);
    cluster.change_leader();
    cluster.create("orders", &[&[1]]);
    cluster.migration(MigrationState::Migration);
    let errands = due(&mut LegacyBrokers::new("INSIDE".to_owned()), &cluster);
    assert_eq!(
        told(&errands, 1).last().unwrap(),
        "LeaderAndIsr Full: orders-0 of 1"
    );
}

/// A broker stops when a disk of it fails, and is started without it.
#[test]
fn a_broker_that_comes_back_hears_that_replicas_are_new_of_which_it_was_never_told() {
    let mut cluster = Cluster::of([1, 2]);
    cluster.create("audit", &[&[1, 2]]);
    let mut brokers = in_step(&cluster);
    cluster.create("orders", &[&[1, 2]]);
    due(&mut brokers, &cluster);
    cluster.fence(1);
    cluster.create("payments", &[&[1, 2]]);
    due(&mut brokers, &cluster);
    cluster.register(1, true);
    assert_eq!(
        told(&due(&mut brokers, &cluster), 1).last().unwrap(),
        "LeaderAndIsr Full: audit-0 of 2, orders-0 of 2, payments-0 of 2 new"
    );
}

#[test]
fn a_broker_that_is_being_told_something_is_told_all_that_has_changed_meanwhile_at_once() {
    let mut cluster = Cluster::of([1]);
    cluster.create("orders", &[&[1], &[1]]);
    let mut brokers = in_step(&cluster);
    cluster.elect("orders", 0, None);
    let first = due(&mut brokers, &cluster);
    let told_first = cluster.claimed().end.offset;
    cluster.elect("orders", 1, None);
    assert!(due(&mut brokers, &cluster).is_empty());
    cluster.elect("orders", 0, Some(1));
    assert!(due(&mut brokers, &cluster).is_empty());

    brokers.answered(NodeId(1), first[0].id, Outcome::Done);
    let acknowledged: Vec<(NodeId, Option<Offset>)> = brokers.acknowledged().collect();
    assert_eq!(acknowledged, [(NodeId(1), Some(told_first))]);
    assert_eq!(
        told(&brokers.due(), 1)[0],
        "UpdateMetadata Incremental: orders-0 of 1, orders-1 of nobody"
    );
}

#[test]
fn the_outcome_of_an_errand_to_an_earlier_registration_says_nothing() {
    let mut cluster = Cluster::of([1]);
    let mut brokers = LegacyBrokers::new("INSIDE".to_owned());
    let first = due(&mut brokers, &cluster).remove(0);
    assert!(brokers.waits_for(first.broker, first.id));
    cluster.register(1, true);
    let second = due(&mut brokers, &cluster).remove(0);
    assert!(!brokers.waits_for(first.broker, first.id));
    brokers.answered(first.broker, first.id, Outcome::Done);
    assert_eq!(brokers.acknowledged().collect::<Vec<_>>(), [(NodeId(1), None)]);
    assert!(brokers.waits_for(second.broker, second.id));
}

fn hosted(of_whole: ErrorCode, of_partition: ErrorCode) -> AnyResponse {
    let partition = LeaderAndIsrPartitionError {
        error_code: of_partition,
        ..Default::default()
    };
    AnyResponse::LeaderAndIsr(LeaderAndIsrResponse {
        error_code: of_whole,
        topics: vec![LeaderAndIsrTopicError {
            partition_errors: vec![LeaderAndIsrPartitionError::default(), partition],
            ..Default::default()
        }],
        ..Default::default()
    })
}

fn stopped(of_whole: ErrorCode, of_partition: ErrorCode) -> AnyResponse {
    AnyResponse::StopReplica(StopReplicaResponse {
        error_code: of_whole,
        partition_errors: vec![StopReplicaPartitionError {
            error_code: of_partition,
            ..Default::default()
        }],
        ..Default::default()
    })
}

#[test]
fn an_error_is_found_wherever_it_stands_in_an_answer() {
    let (none, error) = (ErrorCode::None, ErrorCode::StaleBrokerEpoch);
    let metadata = |error_code| {
        AnyResponse::UpdateMetadata(UpdateMetadataResponse {
            error_code,
            ..Default::default()
        })
    };
    assert_eq!(refusal(&metadata(none)), None);
    assert_eq!(refusal(&metadata(error)), Some(error));
    for answer in [hosted, stopped] {
        assert_eq!(refusal(&answer(none, none)), None);
        assert_eq!(refusal(&answer(error, none)), Some(error));
        assert_eq!(refusal(&answer(none, error)), Some(error));
    }
}

/// A replica in a directory that has failed, or a leader epoch that the broker knows.
#[test]
fn a_broker_is_not_told_again_what_it_would_refuse_of_a_partition_each_time() {
    let none = ErrorCode::None;
    for error in [ErrorCode::KafkaStorageError, ErrorCode::StaleControllerEpoch] {
        for answer in [hosted, stopped] {
            assert_eq!(refusal(&answer(none, error)), None, "{error}");
            assert_eq!(
                refusal(&answer(error, error)),
                Some(error),
                "{error} of the whole"
            );
        }
    }
}
