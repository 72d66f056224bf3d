//! The comparison on a cluster of two brokers, with one partition of `orders` and one of
//! `__consumer_offsets`.

mod replicas;
mod running;

use std::collections::BTreeMap;
use std::path::Path;

use kraft_bridge_log_dir::{BrokerOffsets, GroupOffsets, OFFSETS_TOPIC, ReplicaOffsets};
use kraft_bridge_migration::legacy::{LegacyCluster, Partition, PartitionState, Topic};
use kraft_bridge_migration::parity::{IgnoreList, Notice};
use kraft_bridge_migration::znode::Zxid;
use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::{
    LeaderEpoch, NodeId, Offset, PartitionEpoch, PartitionId, ProducerId, Timestamp, Uuid,
};

use super::baseline::{Baseline, TopicPartition};
use super::compare::{Comparison, compare};
use super::live::{FetchError, LiveCluster, LivePartition, LiveReplica, Retention};

const BROKERS: [NodeId; 2] = [NodeId(1), NodeId(2)];
const TOPICS: [&str; 2] = ["orders", OFFSETS_TOPIC];
const NOW: Timestamp = Timestamp(5_000);

/// Offsets 10 to 99 are committed and were written at time 1,000. Group `g` is at offset 50. Nothing has
/// changed.
struct Fixture {
    source: LegacyCluster,
    recorded: BTreeMap<NodeId, BrokerOffsets>,
    live: LiveCluster,
    ignore: &'static str,
}

fn key(topic: &str) -> TopicPartition {
    (topic.to_owned(), PartitionId(0))
}

fn group_at(offset: i64) -> GroupOffsets {
    [("orders".to_owned(), [(PartitionId(0), Offset(offset))].into())].into()
}

fn topic() -> Topic {
    let state = PartitionState {
        leader: Some(BROKERS[0]),
        leader_epoch: LeaderEpoch(3),
        isr: BROKERS.into_iter().collect(),
        partition_epoch: PartitionEpoch(0),
        recovering: false,
    };
    let partition = Partition {
        replicas: state.isr.clone(),
        reassignment: None,
        state: Some(state),
    };
    Topic {
        id: None,
        czxid: Zxid(1),
        partitions: [(PartitionId(0), partition)].into_iter().collect(),
    }
}

fn recording(broker_id: NodeId) -> BrokerOffsets {
    let mut replicas = TOPICS.map(|topic| ReplicaOffsets {
        topic: topic.to_owned(),
        log_start_offset: Offset(10),
        high_watermark: Offset(100),
        log_end_offset: Offset(100),
        leader_epoch: Some(LeaderEpoch(3)),
        oldest_timestamp: Some(Timestamp(1_000)),
        ..ReplicaOffsets::default()
    });
    replicas[1].groups.insert("g".to_owned(), group_at(50));
    BrokerOffsets {
        broker_id,
        replicas: replicas.to_vec(),
        ..BrokerOffsets::default()
    }
}

fn replica(start: i64) -> LiveReplica {
    LiveReplica {
        start: Offset(start),
        end: Offset(900),
        bytes: Some(500),
    }
}

impl Fixture {
    fn new() -> Fixture {
        let at = |offset| TOPICS.map(|topic| (key(topic), Ok(Offset(offset)))).into();
        let partition = LivePartition {
            leader: Some(BROKERS[0]),
            leader_epoch: LeaderEpoch(3),
            replicas: BROKERS.to_vec(),
            isr: BROKERS.to_vec(),
        };
        Fixture {
            source: LegacyCluster {
                topics: TOPICS.map(|name| (name.to_owned(), topic())).into(),
                ..LegacyCluster::default()
            },
            recorded: BROKERS.map(|broker| (broker, recording(broker))).into(),
            live: LiveCluster {
                brokers: BROKERS.into(),
                partitions: TOPICS.map(|topic| (key(topic), Ok(partition.clone()))).into(),
                epoch_end_offsets: at(100),
                log_start_offsets: at(10),
                high_watermarks: at(100),
                replicas: BROKERS
                    .map(|id| (id, TOPICS.map(|topic| (key(topic), Ok(replica(10)))).into()))
                    .into(),
                groups: [("g".to_owned(), Ok(group_at(50)))].into(),
                ..LiveCluster::default()
            },
            ignore: "",
        }
    }

    /// Sets the log start offset, the end of ZooKeeper's last epoch and the high watermark of `orders-0`.
    fn with_log(mut self, start: i64, epoch_end: i64, high_watermark: i64) -> Fixture {
        let live = &mut self.live;
        live.log_start_offsets.insert(key("orders"), Ok(Offset(start)));
        live.epoch_end_offsets
            .insert(key("orders"), Ok(Offset(epoch_end)));
        live.high_watermarks
            .insert(key("orders"), Ok(Offset(high_watermark)));
        self
    }

    fn live_orders(&mut self) -> &mut LivePartition {
        self.live
            .partitions
            .get_mut(&key("orders"))
            .unwrap()
            .as_mut()
            .unwrap()
    }

    fn recorded_orders(&mut self, broker: i32) -> &mut ReplicaOffsets {
        &mut self.recorded.get_mut(&NodeId(broker)).unwrap().replicas[0]
    }

    fn set_isr_at_shutdown(&mut self, broker: i32) {
        let partitions = &mut self.source.topics.get_mut("orders").unwrap().partitions;
        let state = partitions
            .get_mut(&PartitionId(0))
            .unwrap()
            .state
            .as_mut()
            .unwrap();
        state.isr = [NodeId(broker)].into_iter().collect();
    }

    fn compare(&self) -> Comparison {
        let ignore = IgnoreList::decode(Path::new("ignore"), self.ignore).unwrap();
        compare(
            &Baseline::new(&self.source, &self.recorded),
            &self.live,
            &ignore,
            NOW,
        )
    }

    /// Returns the codes of the findings after a revert.
    fn revert_codes(&self) -> String {
        let baseline = super::revert::baseline(&self.source, self.recorded.clone());
        let findings = compare(&baseline, &self.live, &IgnoreList::default(), NOW).findings;
        Vec::from_iter(findings.iter().map(|it| it.code.name())).join(",")
    }

    /// Returns the codes of the problems, gaps and stated reasons, separated by `|`.
    fn codes(&self) -> String {
        let result = self.compare();
        let codes = |notices: &Vec<Notice>| {
            notices
                .iter()
                .map(|it| it.code.as_str())
                .collect::<Vec<_>>()
                .join(",")
        };
        [&result.check.problems, &result.gaps, &result.notices]
            .map(codes)
            .join("|")
    }
}

#[test]
fn unchanged_cluster_passes_and_is_counted() {
    let fixture = Fixture::new().with_log(10, 100, 250);
    let Comparison {
        check, may_improve, ..
    } = fixture.compare();

    assert_eq!((fixture.codes().as_str(), may_improve), ("||", false));
    assert_eq!(
        (check.partitions, check.offsets, check.groups, check.group_offsets),
        (2, 180, 1, 1)
    );
}

#[test]
fn lost_records_are_found_after_producers_refilled_the_log() {
    for (epoch_end, lost) in [(0, "10 to 99"), (-1, "10 to 99"), (99, "99 to 99")] {
        let problems = Fixture::new()
            .with_log(0, epoch_end, 500)
            .compare()
            .check
            .problems;

        assert_eq!((problems.len(), problems[0].code.as_str()), (1, "records-lost"));
        assert!(problems[0].problem.contains(lost), "{problems:?}");
    }
}

#[test]
fn empty_log_must_continue_at_its_old_offset() {
    let mut fixture = Fixture::new().with_log(0, 0, 0);
    fixture.recorded_orders(1).log_start_offset = Offset(100);

    assert_eq!(fixture.codes(), "records-lost||");
}

#[test]
fn committed_end_is_what_the_whole_isr_has() {
    let mut fixture = Fixture::new().with_log(10, 100, 100);
    fixture.recorded_orders(1).high_watermark = Offset(40);
    fixture.recorded_orders(2).high_watermark = Offset(40);
    fixture.recorded_orders(1).log_end_offset = Offset(120);

    assert_eq!(fixture.codes(), "||");
    assert_eq!(fixture.with_log(10, 90, 90).codes(), "records-lost||");
}

#[test]
fn diverged_replica_does_not_define_the_baseline() {
    let mut fixture = Fixture::new();
    fixture.set_isr_at_shutdown(1);
    let diverged = fixture.recorded_orders(2);
    diverged.leader_epoch = Some(LeaderEpoch(2));
    (diverged.high_watermark, diverged.log_end_offset) = (Offset(300), Offset(300));

    assert_eq!(fixture.codes(), "||");
}

#[test]
fn emptied_in_sync_replica_does_not_lower_the_baseline() {
    let mut fixture = Fixture::new().with_log(0, 0, 0);
    fixture.set_isr_at_shutdown(1);
    *fixture.recorded_orders(1) = ReplicaOffsets {
        topic: "orders".to_owned(),
        ..ReplicaOffsets::default()
    };

    assert_eq!(fixture.codes(), "records-lost||");
}

#[test]
fn served_partition_missing_from_source_is_a_problem() {
    let mut fixture = Fixture::new();
    fixture.source.topics.remove("orders");
    assert_eq!(fixture.codes(), "partition-not-migrated||");

    for broker in [1, 2] {
        let leftover = fixture.recorded_orders(broker);
        leftover.high_watermark = leftover.log_start_offset;
    }
    assert_eq!(fixture.codes(), "||");
}

#[test]
fn advanced_log_start_must_be_explained_by_retention() {
    for (milliseconds, ignores_age, expected) in [
        (Some(3_999), false, "||log-start-advanced"),
        (None, true, "||log-start-advanced"),
        (Some(4_000), false, "records-deleted||"),
        (None, false, "records-deleted||"),
    ] {
        let mut fixture = Fixture::new().with_log(200, 200, 200);
        let retention = Retention {
            milliseconds,
            bytes: ignores_age.then_some(1),
            ..Retention::default()
        };
        fixture.live.retention.insert("orders".to_owned(), Ok(retention));

        assert_eq!(fixture.codes(), expected, "{retention:?}");
    }
    assert_eq!(Fixture::new().with_log(200, 200, 200).codes(), "|request-failed|");
}

#[test]
fn lower_log_start_is_reported_unless_replicas_can_differ() {
    for (start, milliseconds, is_tiered, expected) in [
        (9, None, false, "||log-start-lower"),
        (0, Some(4_000), false, "||log-start-lower"),
        (10, None, false, "||"),
        (0, Some(3_999), false, "||"),
        (0, None, true, "||"),
    ] {
        let mut fixture = Fixture::new().with_log(start, 100, 100);
        let retention = Retention {
            milliseconds,
            is_tiered,
            ..Retention::default()
        };
        fixture.live.retention.insert("orders".to_owned(), Ok(retention));

        assert_eq!(fixture.codes(), expected, "{start} {retention:?}");
    }
}

#[test]
fn lagging_high_watermark_is_retried_and_is_not_a_loss() {
    let fixture = Fixture::new().with_log(10, 100, 80);

    assert_eq!(fixture.codes(), "records-not-readable||");
    assert!(fixture.compare().may_improve);
}

#[test]
fn partition_without_a_leader_is_a_problem() {
    let mut fixture = Fixture::new();
    fixture.live_orders().leader = None;

    assert_eq!(fixture.codes(), "partition-without-leader||");
    assert_eq!(fixture.compare().check.partitions, 1);
}

#[test]
fn incomplete_isr_needs_a_reason() {
    let mut fixture = Fixture::new();
    fixture.live_orders().isr.pop();
    assert_eq!(fixture.codes(), "replica-left-isr||");

    fixture.set_isr_at_shutdown(1);
    assert_eq!(fixture.codes(), "||replica-out-of-sync");

    fixture.live.brokers.remove(&NodeId(2));
    assert_eq!(fixture.codes(), "||broker-offline");
    assert_eq!(fixture.compare().check.partitions_under_replicated, 1);
}

#[test]
fn group_may_advance_but_not_lose_offsets() {
    for (offset, expected) in [
        (51, "||"),
        (49, "group-offsets-lower||"),
        (-1, "group-offsets-missing||"),
    ] {
        let mut fixture = Fixture::new();
        fixture.live.groups.insert("g".to_owned(), Ok(group_at(offset)));

        assert_eq!(fixture.codes(), expected);
    }
}

#[test]
fn pending_deletion_is_excluded_with_its_group_offsets() {
    let mut fixture = Fixture::new().with_log(0, 0, 0);
    fixture.live.groups.clear();
    fixture.source.pending_deletions.insert("orders".to_owned());

    assert_eq!(fixture.codes(), "||");
}

#[test]
fn incomplete_or_mistimed_recording_is_a_gap() {
    let mut missing = Fixture::new();
    missing.recorded.remove(&NodeId(2));
    assert_eq!(missing.codes(), "|offsets-not-recorded|");
    assert_eq!(missing.compare().check.partitions, 0);
    assert_eq!(
        missing.with_log(0, 0, 0).codes(),
        "records-lost|offsets-not-recorded|"
    );

    let mut unmounted = Fixture::new();
    unmounted
        .recorded
        .values_mut()
        .for_each(|broker| drop(broker.replicas.remove(0)));
    assert_eq!(unmounted.codes(), "|replica-not-recorded|");

    let mut late = Fixture::new();
    late.recorded_orders(1).leader_epoch = Some(LeaderEpoch(4));
    assert_eq!(late.codes(), "|offsets-recorded-later|");

    assert_eq!(
        Fixture::new().with_log(10, 150, 150).codes(),
        "|offsets-outdated|"
    );
}

#[test]
fn denied_coordinator_lookup_is_not_reported_as_a_failed_request() {
    let mut fixture = Fixture::new();
    let denied = FetchError::Code(ErrorCode::TopicAuthorizationFailed);
    fixture.live.partitions.insert(key(TOPICS[1]), Err(denied));
    fixture.live.groups.clear();

    let codes = fixture.codes();

    assert!(
        codes.contains("not-authorized") && !codes.contains("request-failed"),
        "{codes}"
    );
}

#[test]
fn denied_request_is_a_gap_and_not_a_pass() {
    let mut fixture = Fixture::new();
    let denied = FetchError::Code(ErrorCode::GroupAuthorizationFailed);
    fixture.live.groups.insert("g".to_owned(), Err(denied));

    assert_eq!(fixture.codes(), "|not-authorized|");
    assert_eq!(fixture.compare().check.groups, 0);
}

#[test]
fn only_its_own_ignore_lines_apply_to_the_data_check() {
    let mut fixture = Fixture::new().with_log(0, 0, 0);
    fixture.live.groups.insert("g".to_owned(), Ok(group_at(1)));
    fixture.ignore = "topics *\npartitions *";
    assert_eq!(fixture.codes(), "records-lost,group-offsets-lower||");

    fixture.ignore = "messages orders-*\ngroups g";
    assert_eq!(fixture.codes(), "||");
    assert_eq!(fixture.compare().check.ignored.len(), 2);
}

#[test]
fn partition_unknown_to_the_brokers_is_a_problem() {
    let mut fixture = Fixture::new();
    let unknown = FetchError::Code(ErrorCode::UnknownTopicOrPartition);
    fixture.live.partitions.insert(key("orders"), Err(unknown));

    assert_eq!(fixture.codes(), "partition-missing||");
}

#[test]
fn revert_uses_the_high_watermark_if_the_leader_has_no_epoch() {
    for (high_watermark, expected) in [(100, ""), (99, "records-lost"), (101, "request-failed")] {
        assert_eq!(
            Fixture::new().with_log(10, -1, high_watermark).revert_codes(),
            expected
        );
    }
    assert_eq!(Fixture::new().with_log(10, 100, 250).revert_codes(), "");
    assert_eq!(
        Fixture::new().with_log(10, 99, 250).revert_codes(),
        "records-lost"
    );
}

#[test]
fn revert_ignores_replicas_of_deleted_and_recreated_topics() {
    let mut fixture = Fixture::new();
    fixture.set_isr_at_shutdown(1);
    fixture.source.topics.get_mut("orders").unwrap().id = Some(Uuid([1; 16]));
    let stale = fixture.recorded_orders(2);
    (stale.high_watermark, stale.log_end_offset) = (Offset(300), Offset(300));
    assert_eq!(fixture.revert_codes(), "records-lost");

    fixture.recorded_orders(2).topic_id = Some(Uuid([2; 16]).to_string());
    assert_eq!(fixture.revert_codes(), "");

    fixture.source.topics.remove("orders");
    assert_eq!(fixture.revert_codes(), "");
}

#[test]
fn revert_waits_for_a_loading_coordinator_but_not_for_an_empty_one() {
    let mut fixture = Fixture::new();
    let loading = FetchError::Code(ErrorCode::CoordinatorLoadInProgress);
    fixture.live.groups.insert("g".to_owned(), Err(loading));
    assert_eq!(fixture.revert_codes(), "request-failed");
    assert!(fixture.compare().verdict_may_improve);

    fixture.live.groups.insert("g".to_owned(), Ok(group_at(-1)));
    assert_eq!(fixture.revert_codes(), "group-offsets-missing");
    assert!(!fixture.compare().may_improve);
}

#[test]
fn transactions_are_hanging_unreadable_or_not_checked() {
    let mut fixture = Fixture::new();
    fixture.live.hanging = [(key("orders"), Ok(vec![(ProducerId(7), Offset(90))]))].into();
    assert_eq!(fixture.codes(), "hanging-transaction||");

    let denied = FetchError::Code(ErrorCode::TransactionalIdAuthorizationFailed);
    fixture.live.hanging = [(key("orders"), Err(denied))].into();
    fixture.recorded_orders(1).pending_markers = ["orders-0".to_owned()].into();
    assert_eq!(fixture.codes(), "|not-authorized|transaction-outcome-not-checked");
}
