//! Tests of the rules for partition leadership, ISR and reassignment.

use kraft_bridge_metadata::records::{LeaderRecovery, MetadataRecord, PartitionRecord, ZkMigrationState};
use kraft_bridge_protocol::{LeaderEpoch, NodeId, NodeIds, PartitionEpoch, PartitionId};

use super::{TO_3_9, TO_4_3, cluster, cluster_with, reported_after};
use crate::testing::{ClusterPair, KraftOrigin};

/// Returns what is reported for a partition of the base cluster after changing its record.
fn partition(side: KraftOrigin, name: &str, change: impl Fn(&mut PartitionRecord)) -> Vec<String> {
    partition_in(&ClusterPair::equal(&cluster(), side), name, change)
}

fn partition_in(pair: &ClusterPair, name: &str, change: impl Fn(&mut PartitionRecord)) -> Vec<String> {
    let (topic, number) = name.rsplit_once('-').unwrap();
    let number = PartitionId(number.parse().unwrap());
    reported_after(pair, name, |records| {
        let mut current = String::new();
        for record in records {
            match record {
                MetadataRecord::Topic(record) => current.clone_from(&record.name),
                MetadataRecord::Partition(record) if current == topic && record.partition_id == number => {
                    change(record);
                }
                _ => {}
            }
        }
    })
}

fn set_leadership(
    record: &mut PartitionRecord,
    leader: Option<i32>,
    leader_epoch: i32,
    partition_epoch: i32,
    isr: &[i32],
) {
    record.leader = leader.map(NodeId);
    record.leader_epoch = LeaderEpoch(leader_epoch);
    record.partition_epoch = PartitionEpoch(partition_epoch);
    record.isr = ids(isr);
}

fn ids(ids: &[i32]) -> NodeIds {
    ids.iter().copied().map(NodeId).collect()
}

#[test]
fn new_leader_or_isr_is_explained() {
    let elected = partition(TO_3_9, "orders-0", |record| {
        set_leadership(record, Some(2), 10, 58, &[2, 1])
    });
    assert_eq!(elected, ["leadership leadership-advanced"]);
    let shrunk = partition(TO_3_9, "orders-0", |record| {
        set_leadership(record, Some(1), 9, 58, &[1])
    });
    assert_eq!(shrunk, ["leadership leadership-advanced"]);
}

#[test]
fn lower_leader_epoch_is_not_explained() {
    let lower = partition(TO_3_9, "orders-0", |record| {
        set_leadership(record, None, 8, 60, &[1, 2, 3])
    });
    assert_eq!(
        lower,
        ["leader epoch !", "leader leader-fenced", "partition epoch !"]
    );
}

#[test]
fn different_leader_in_same_epoch_is_not_explained() {
    let second = partition(TO_3_9, "orders-0", |record| {
        set_leadership(record, Some(2), 9, 60, &[1, 2, 3])
    });
    assert_eq!(second, ["leader !", "partition epoch !"]);
}

#[test]
fn leader_outside_isr_or_non_replica_in_isr_is_not_explained() {
    let out_of_sync = partition(TO_3_9, "orders-0", |record| {
        set_leadership(record, Some(2), 10, 60, &[1, 3])
    });
    assert!(out_of_sync.contains(&"leader !".to_owned()), "{out_of_sync:?}");
    let non_replica = partition(TO_3_9, "orders-0", |record| {
        set_leadership(record, Some(1), 10, 60, &[1, 77])
    });
    assert!(non_replica.contains(&"isr !".to_owned()), "{non_replica:?}");
}

#[test]
fn out_of_sync_first_leader_is_not_explained() {
    let led_by = |leader, leader_epoch, partition_epoch| {
        partition(TO_3_9, "orders-1", |record| {
            set_leadership(record, Some(leader), leader_epoch, partition_epoch, &[leader]);
        })
    };
    let advanced = ["leadership leadership-advanced"];
    assert_eq!(led_by(1, 5, 13), advanced);
    let lost = ["isr !", "leader !", "leader epoch !", "partition epoch !"];
    assert_eq!(led_by(2, 5, 13), lost);
    assert_eq!(led_by(2, 5, 20), lost, "later changes do not matter");
    assert_eq!(
        led_by(2, 6, 15),
        advanced,
        "it may have joined the ISR under the first leader"
    );
}

#[test]
fn recovering_later_leader_is_not_explained() {
    let led = partition(TO_3_9, "orders-1", |record| {
        set_leadership(record, Some(2), 6, 15, &[2]);
        record.leader_recovery_state = LeaderRecovery::Recovering;
    });
    assert!(led.contains(&"recovery !".to_owned()), "{led:?}");
}

#[test]
fn any_replica_may_lead_first_without_isr_or_state() {
    let state = r#"{"version":1,"leader":-1,"leader_epoch":4,"isr":[]}"#;
    let empty_isr = cluster_with("/brokers/topics/orders/partitions/1/state", state);
    let mut single_replica = cluster_with("/brokers/topics/fresh", r#"{"version":1,"partitions":{"0":[2]}}"#);
    single_replica.set("/brokers/topics/fresh/partitions/0/state", state, 1);
    let stateless = cluster_with(
        "/brokers/topics/fresh",
        r#"{"version":1,"partitions":{"0":[1,2]}}"#,
    );
    for (znodes, name, leader_epoch) in [
        (empty_isr, "orders-1", 5),
        (single_replica, "fresh-0", 5),
        (stateless, "fresh-0", 1),
    ] {
        let led = partition_in(&ClusterPair::equal(&znodes, TO_3_9), name, |record| {
            set_leadership(record, Some(2), leader_epoch, 2, &[2]);
        });
        assert_eq!(led, ["leadership leadership-advanced"], "{name}");
    }
}

#[test]
fn new_leader_after_online_migration_may_have_joined_isr() {
    let znodes = cluster_with(
        "/controller",
        r#"{"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":4}"#,
    );
    let joined = partition_in(&ClusterPair::equal(&znodes, TO_3_9), "orders-1", |record| {
        set_leadership(record, Some(2), 5, 14, &[1, 2]);
    });
    assert_eq!(joined, ["leadership leadership-advanced"]);
}

#[test]
fn partition_without_leader_candidates_is_not_explained() {
    let leaderless = |side, isr: &'static [i32], last_known: Option<i32>| {
        partition(side, "orders-0", move |record| {
            set_leadership(record, None, 10, 60, isr);
            record.eligible_leader_replicas = None;
            record.last_known_elr = last_known.map(|id| ids(&[id]));
        })
    };
    let lost = [
        "isr !",
        "leader epoch !",
        "leader leader-fenced",
        "partition epoch !",
    ];
    let advanced = ["leadership leadership-advanced"];
    assert_eq!(leaderless(TO_3_9, &[], None), lost);
    assert_eq!(leaderless(TO_3_9, &[2], None), advanced);
    assert_eq!(leaderless(TO_4_3, &[], None), lost);
    assert_eq!(
        leaderless(TO_4_3, &[], Some(-1)),
        lost,
        "the last known leader is not a replica"
    );
    assert_eq!(
        leaderless(TO_4_3, &[], Some(1)),
        advanced,
        "the last known leader is a candidate"
    );
}

#[test]
fn leader_change_is_not_explained_in_dual_write() {
    let elected = partition(KraftOrigin::DualWrite, "orders-0", |record| {
        set_leadership(record, Some(2), 10, 58, &[2, 1]);
    });
    assert_eq!(
        elected,
        [
            "isr !",
            "leader !",
            "leader epoch !",
            "partition epoch partition-epoch-coalesced"
        ]
    );
}

#[test]
fn leader_change_does_not_explain_changed_replicas() {
    let replaced = partition(TO_3_9, "orders-0", |record| {
        set_leadership(record, Some(2), 10, 58, &[2, 1]);
        record.replicas = ids(&[1, 2, 4]);
    });
    assert_eq!(replaced, ["leadership leadership-advanced", "replicas !"]);
}

#[test]
fn epoch_drift_in_dual_write_does_not_hide_isr_loss() {
    let drifted = partition(KraftOrigin::DualWrite, "orders-0", |record| {
        record.partition_epoch = PartitionEpoch(54);
    });
    assert_eq!(drifted, ["partition epoch partition-epoch-coalesced"]);
    let lost = partition(KraftOrigin::DualWrite, "orders-0", |record| {
        record.partition_epoch = PartitionEpoch(54);
        record.isr = ids(&[1, 2]);
    });
    assert_eq!(lost, ["isr !", "partition epoch partition-epoch-coalesced"]);
}

#[test]
fn after_dual_write_only_partition_epoch_may_be_lower() {
    let mut pair = ClusterPair::equal(&cluster(), KraftOrigin::DualWrite);
    for record in &mut pair.records {
        if let MetadataRecord::ZkMigrationState(record) = record {
            record.zk_migration_state = ZkMigrationState::PostMigration;
        }
    }
    let drifted = partition_in(&pair, "orders-0", |record| {
        record.partition_epoch = PartitionEpoch(54)
    });
    assert_eq!(drifted, ["partition epoch partition-epoch-coalesced"]);
    let elected = partition_in(&pair, "orders-0", |record| {
        set_leadership(record, Some(2), 10, 55, &[2, 1])
    });
    assert_eq!(elected, ["leadership leadership-advanced"]);
    let lower = partition_in(&pair, "orders-0", |record| {
        set_leadership(record, Some(1), 8, 54, &[1, 2, 3])
    });
    assert_eq!(
        lower,
        ["leader epoch !", "partition epoch partition-epoch-coalesced"]
    );
}

#[test]
fn stateless_partition_may_be_led_only_by_first_replica() {
    let znodes = cluster_with(
        "/brokers/topics/fresh",
        r#"{"version":1,"partitions":{"0":[2,1]}}"#,
    );
    let led_by = |side, leader| {
        partition_in(&ClusterPair::equal(&znodes, side), "fresh-0", |record| {
            record.leader = Some(NodeId(leader));
        })
    };
    assert_eq!(led_by(TO_3_9, 2), ["leader no-state"]);
    assert_eq!(led_by(TO_3_9, 1), ["leader !"]);
    assert_eq!(led_by(KraftOrigin::DualWrite, 2), ["leader !"]);
}

#[test]
fn isr_as_elr_is_explained_only_if_sets_match() {
    let as_elr = partition(TO_4_3, "orders-1", |_| {});
    assert_eq!(as_elr, ["isr isr-as-elr", "leader leader-fenced"]);
    for eligible in [&[3][..], &[3, 1, 2], &[3, 2]] {
        let other = partition(TO_4_3, "orders-1", |record| {
            record.eligible_leader_replicas = Some(ids(eligible));
        });
        assert_eq!(other, ["isr !", "leader leader-fenced"], "{eligible:?}");
    }
}

#[test]
fn extra_eligible_replica_is_not_explained() {
    let extra = partition(TO_4_3, "orders-1", |record| {
        record.isr = ids(&[3, 1]);
        record.eligible_leader_replicas = Some(ids(&[2]));
    });
    assert_eq!(extra, ["isr !", "leader leader-fenced"]);
}

#[test]
fn duplicate_isr_entry_does_not_hide_extra_replica() {
    let znodes = cluster_with(
        "/brokers/topics/orders/partitions/0/state",
        r#"{"version":1,"leader":1,"leader_epoch":9,"isr":[1,1,2]}"#,
    );
    let pair = ClusterPair::equal(&znodes, TO_3_9);
    let lost = partition_in(&pair, "orders-0", |record| record.isr = ids(&[1, 2, 3]));
    assert_eq!(lost, ["isr !", "leader leader-fenced"]);
}

#[test]
fn isr_repair_removes_only_non_replicas() {
    let znodes = cluster_with(
        "/brokers/topics/orders/partitions/0/state",
        r#"{"version":1,"leader":1,"leader_epoch":9,"isr":[1,2,77]}"#,
    );
    let pair = ClusterPair::equal(&znodes, TO_3_9);
    let repaired = partition_in(&pair, "orders-0", |_| {});
    assert_eq!(repaired, ["isr isr-repaired", "leader leader-fenced"]);
    let lost = partition_in(&pair, "orders-0", |record| record.isr = ids(&[1]));
    assert_eq!(lost, ["isr !", "leader leader-fenced"]);
}

#[test]
fn reassignment_is_completed_only_with_target_replicas() {
    let completed = |replicas: &'static [i32], leader_epoch, partition_epoch| {
        partition(TO_3_9, "payments-0", move |record| {
            set_leadership(record, Some(2), leader_epoch, partition_epoch, &[3, 2]);
            record.replicas = ids(replicas);
            record.directories = Vec::new();
            record.adding_replicas = ids(&[]);
            record.removing_replicas = ids(&[]);
        })
    };
    assert_eq!(
        completed(&[3, 2], 3, 7),
        [
            "adding replicas reassignment-completed",
            "leadership leadership-advanced",
            "removing replicas reassignment-completed",
            "replicas reassignment-completed",
        ]
    );
    for other in [&[2, 1][..], &[2, 3], &[3, 2, 1]] {
        let lines = completed(other, 3, 7);
        assert!(
            lines.contains(&"adding replicas !".to_owned()),
            "{other:?}: {lines:?}"
        );
    }
    assert!(completed(&[3, 2], 2, 5).contains(&"replicas !".to_owned()));
}
