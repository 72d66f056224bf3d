//! ISRs, elections and reassignments.

use std::time::Duration;

use kraft_bridge_controller::{ControllerSettings, list_reassignments};
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{
    FeatureLevelRecord, LeaderRecovery, MetadataRecord, PartitionRecord, RegisterBrokerRecord, TopicRecord,
};
use kraft_bridge_protocol::rpc::{
    AlterPartition, AlterPartitionReassignmentsRequest, AlterPartitionRequest, AlterPartitionTopic,
    AlteredPartition, AnyRequest, AnyResponse, AssignReplicasToDirsRequest, AssignedDirectory,
    AssignedPartition, AssignedTopic, BrokerRegistrationRequest, ErrorCode, InSyncReplica,
    ListPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use kraft_bridge_protocol::{BrokerEpoch, LeaderEpoch, NodeId, PartitionEpoch, PartitionId, Uuid};

use crate::fixture::{CLUSTER, ControllerFixture, LEVEL, NEWEST, configured, nodes, registration, topic};

impl ControllerFixture {
    /// Sends an AlterPartition request for partition 0.
    pub(crate) fn alter(
        &mut self,
        name: &str,
        leader: i32,
        isr: &[i32],
        change: impl FnOnce(&mut AlterPartition),
    ) -> AlteredPartition {
        let partition = self.partition(name, 0);
        let members = isr.iter().map(|id| InSyncReplica {
            broker_id: NodeId(*id),
            ..Default::default()
        });
        let mut requested = AlterPartition {
            partition_index: PartitionId(0),
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            leader_recovery_state: 0,
            new_isr_with_epochs: members.collect(),
            ..Default::default()
        };
        change(&mut requested);
        let request = AlterPartitionRequest {
            broker_id: NodeId(leader),
            broker_epoch: self.epoch(leader),
            topics: vec![AlterPartitionTopic {
                topic_id: self.id(name),
                partitions: vec![requested],
                ..Default::default()
            }],
            ..Default::default()
        };
        match self.send(AnyRequest::AlterPartition(request)) {
            AnyResponse::AlterPartition(response) => response.topics[0].partitions[0].clone(),
            other => panic!("{other:?}"),
        }
    }

    /// Sends an AssignReplicasToDirs request for one replica.
    pub(crate) fn assign(&mut self, broker: i32, name: &str, index: i32, directory: Uuid) {
        let request = AssignReplicasToDirsRequest {
            broker_id: NodeId(broker),
            broker_epoch: self.epoch(broker),
            directories: vec![AssignedDirectory {
                id: directory,
                topics: vec![AssignedTopic {
                    topic_id: self.id(name),
                    partitions: vec![AssignedPartition {
                        partition_index: PartitionId(index),
                        ..Default::default()
                    }],
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        let reply = self.send(AnyRequest::AssignReplicasToDirs(request));
        let AnyResponse::AssignReplicasToDirs(response) = reply else {
            panic!("{reply:?}");
        };
        let error = response.directories[0].topics[0].partitions[0].error_code;
        assert_eq!(error, ErrorCode::None);
    }

    /// Reassigns partition 0, or cancels its reassignment if `replicas` is `None`.
    pub(crate) fn reassign(&mut self, name: &str, replicas: Option<&[i32]>) -> ErrorCode {
        self.reassign_one(name, 0, replicas)
    }

    fn reassign_one(&mut self, name: &str, index: i32, replicas: Option<&[i32]>) -> ErrorCode {
        let request = AlterPartitionReassignmentsRequest {
            topics: vec![ReassignableTopic {
                name: name.to_owned(),
                partitions: vec![ReassignablePartition {
                    partition_index: PartitionId(index),
                    replicas: replicas.map(nodes),
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        match self.send(AnyRequest::AlterPartitionReassignments(request)) {
            AnyResponse::AlterPartitionReassignments(response) => {
                response.responses[0].partitions[0].error_code
            }
            other => panic!("{other:?}"),
        }
    }

    pub(crate) fn fence(&mut self, id: i32) {
        let epoch = self.epoch(id);
        self.heartbeat(id, epoch, |request| request.want_fence = true);
    }

    pub(crate) fn unfence(&mut self, id: i32) {
        let epoch = self.epoch(id);
        self.heartbeat(id, epoch, |_| {});
    }
}

#[test]
fn leader_shrinks_and_expands_the_isr() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2, 3]);
    fixture.create(topic("t", &[&[1, 2, 3]]));
    let shrunk = fixture.alter("t", 1, &[1, 2], |_| {});
    assert_eq!((shrunk.error_code, shrunk.isr), (ErrorCode::None, nodes(&[1, 2])));
    assert_eq!(shrunk.partition_epoch, PartitionEpoch(1));
    assert_eq!(
        shrunk.leader_epoch,
        LeaderEpoch(0),
        "an ISR shrink does not bump the leader epoch"
    );
    let before = fixture.end;
    assert_eq!(
        fixture.alter("t", 1, &[1, 2], |_| {}).partition_epoch,
        PartitionEpoch(1)
    );
    assert_eq!(fixture.end, before, "an unchanged ISR writes no record");
    assert_eq!(fixture.alter("t", 1, &[1, 2, 3], |_| {}).isr, nodes(&[1, 2, 3]));
}

#[test]
fn isr_shrink_bumps_the_leader_epoch_before_3_6() {
    let mut fixture = ControllerFixture::new(11, &[1, 2]);
    fixture.create(topic("t", &[&[1, 2]]));
    assert_eq!(fixture.alter("t", 1, &[1], |_| {}).leader_epoch, LeaderEpoch(1));
}

#[test]
fn invalid_isr_changes_are_rejected() {
    type Change = fn(&mut AlterPartition);
    let cases: [(i32, &[i32], Change, ErrorCode); 10] = [
        (
            1,
            &[1],
            |requested| requested.leader_epoch.0 += 1,
            ErrorCode::NotController,
        ),
        (
            1,
            &[1],
            |requested| requested.partition_epoch.0 += 1,
            ErrorCode::NotController,
        ),
        (
            1,
            &[1],
            |requested| requested.leader_epoch.0 -= 1,
            ErrorCode::FencedLeaderEpoch,
        ),
        (
            1,
            &[1],
            |requested| requested.partition_epoch.0 -= 1,
            ErrorCode::InvalidUpdateVersion,
        ),
        (2, &[2], |_| {}, ErrorCode::InvalidRequest),
        (1, &[], |_| {}, ErrorCode::InvalidRequest),
        (1, &[2], |_| {}, ErrorCode::InvalidRequest),
        (1, &[1, 4], |_| {}, ErrorCode::InvalidRequest),
        (
            1,
            &[1],
            |requested| requested.leader_recovery_state = 1,
            ErrorCode::InvalidRequest,
        ),
        (1, &[1, 3], |_| {}, ErrorCode::IneligibleReplica),
    ];
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2, 3, 4]);
    fixture.create(topic("t", &[&[1, 2, 3]]));
    fixture.fence(3);
    for (leader, isr, change, error) in cases {
        assert_eq!(
            fixture.alter("t", leader, isr, change).error_code,
            error,
            "{leader} {isr:?}"
        );
    }
    let duplicate = fixture.alter("t", 1, &[1, 1], |_| {});
    assert_eq!(duplicate.error_code, ErrorCode::InvalidRequest);
    let stale_epoch = fixture.alter("t", 1, &[1, 2], |requested| {
        requested.new_isr_with_epochs[1].broker_epoch.0 = 5
    });
    assert_eq!(stale_epoch.error_code, ErrorCode::IneligibleReplica);
}

#[test]
fn out_of_sync_replica_is_elected_only_if_unclean_is_enabled() {
    for unclean in [false, true] {
        let mut fixture = ControllerFixture::new(LEVEL, &[1, 2]);
        let value = unclean.to_string();
        fixture.create(configured(
            topic("t", &[&[1, 2]]),
            "unclean.leader.election.enable",
            &value,
        ));
        fixture.fence(2);
        fixture.fence(1);
        fixture.unfence(2);
        let partition = fixture.partition("t", 0);
        if unclean {
            assert_eq!(partition.leader, Some(NodeId(2)));
            assert_eq!(
                (&*partition.isr, partition.recovery),
                (&*nodes(&[2]), LeaderRecovery::Recovering)
            );
            let recovered = fixture.alter("t", 2, &[2], |_| {});
            assert_eq!(recovered.leader_recovery_state, 0);
        } else {
            assert_eq!((partition.leader, &*partition.isr), (None, &*nodes(&[1])));
        }
    }
}

#[test]
fn reassignment_completes_when_all_new_replicas_are_in_sync() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2, 3, 4]);
    fixture.create(topic("t", &[&[1, 2]]));
    assert_eq!(fixture.reassign("t", Some(&[3, 4])), ErrorCode::None);
    let partition = fixture.partition("t", 0);
    assert_eq!(&*partition.replicas, &*nodes(&[3, 4, 1, 2]));
    let listed = list_reassignments(&fixture.replica, &ListPartitionReassignmentsRequest::default());
    assert_eq!(listed.topics[0].partitions[0].adding_replicas, nodes(&[3, 4]));

    fixture.alter("t", 1, &[1, 2, 3], |_| {});
    assert_eq!(
        fixture.partition("t", 0).replicas.len(),
        4,
        "only one of two new replicas is in sync"
    );
    let last = fixture.alter("t", 1, &[1, 2, 3, 4], |_| {});
    assert_eq!(last.error_code, ErrorCode::NewLeaderElected);
    let partition = fixture.partition("t", 0);
    assert_eq!(
        (&*partition.replicas, partition.leader),
        (&*nodes(&[3, 4]), Some(NodeId(3)))
    );
    assert_eq!(partition.directories.len(), 2);
    let listed = list_reassignments(&fixture.replica, &ListPartitionReassignmentsRequest::default());
    assert!(listed.topics.is_empty());
}

#[test]
fn cancelled_reassignment_restores_the_old_replicas() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2, 3]);
    fixture.create(topic("t", &[&[1, 2]]));
    assert_eq!(fixture.reassign("t", None), ErrorCode::NoReassignmentInProgress);
    fixture.reassign("t", Some(&[3, 1]));
    fixture.alter("t", 1, &[1, 2], |_| {});
    assert_eq!(fixture.reassign("t", None), ErrorCode::None);
    let partition = fixture.partition("t", 0);
    assert_eq!(
        (&*partition.replicas, partition.reassignment.as_deref()),
        (&*nodes(&[1, 2]), None)
    );
}

/// Kafka 4 controllers never complete a reassignment that lists a replica as both adding and removing.
#[test]
fn new_target_drops_adding_replicas_that_have_not_caught_up() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2, 3, 4, 5]);
    fixture.create(topic("t", &[&[1, 2]]));
    fixture.reassign("t", Some(&[3, 4]));
    fixture.alter("t", 1, &[1, 3], |_| {});
    fixture.reassign("t", Some(&[5, 2]));
    let partition = fixture.partition("t", 0);
    let lists = partition.reassignment.as_deref().unwrap();
    assert_eq!(
        (&*partition.replicas, &*partition.isr),
        (&*nodes(&[5, 2, 1, 3]), &*nodes(&[1, 3])),
        "3 is in sync, and 2 is not"
    );
    assert_eq!(
        (&*lists.adding, &*lists.removing),
        (&*nodes(&[5]), &*nodes(&[1, 3]))
    );

    fixture.alter("t", 1, &[1, 3, 5, 2], |_| {});
    let partition = fixture.partition("t", 0);
    assert_eq!(
        (&*partition.replicas, partition.reassignment.as_deref()),
        (&*nodes(&[5, 2]), None)
    );
}

/// The adding replica caught up and then went down.
#[test]
fn new_target_keeps_the_only_replica_with_all_records() {
    let mut fixture = ControllerFixture::with_elr(&[1, 2, 3, 4, 5]);
    fixture.create(topic("t", &[&[1, 2]]));
    fixture.reassign("t", Some(&[3, 4]));
    fixture.alter("t", 1, &[1, 2, 3], |_| {});
    [2, 1, 3].into_iter().for_each(|id| fixture.fence(id));
    fixture.reassign("t", Some(&[5, 2]));
    fixture.unfence(3);
    assert_eq!(fixture.partition("t", 0).leader, Some(NodeId(3)));
}

#[test]
fn invalid_reassignments_are_rejected() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2]);
    fixture.create(topic("t", &[&[1]]));
    for replicas in [&[][..], &[1, 1], &[9]] {
        assert_eq!(
            fixture.reassign("t", Some(replicas)),
            ErrorCode::InvalidReplicaAssignment
        );
    }
    assert_eq!(
        fixture.reassign("none", Some(&[1])),
        ErrorCode::UnknownTopicOrPartition
    );
}

/// KIP-966, as observed with Kafka 4.3.1 controllers.
#[test]
fn elr_member_is_elected_when_the_isr_is_empty() {
    let mut fixture = ControllerFixture::with_elr(&[1, 2]);
    fixture.create(configured(topic("t", &[&[1, 2]]), "min.insync.replicas", "2"));
    fixture.fence(2);
    let partition = fixture.partition("t", 0);
    assert_eq!(
        (&*partition.isr, partition.eligible_leader_replicas()),
        (&*nodes(&[1]), &*nodes(&[2]))
    );
    fixture.fence(1);
    let partition = fixture.partition("t", 0);
    assert_eq!((partition.leader, partition.isr.len()), (None, 0));
    assert_eq!(partition.eligible_leader_replicas(), &*nodes(&[1, 2]));
    assert_eq!(&*partition.eligible.as_ref().unwrap().last_known, &*nodes(&[1]));

    // It may have lost records.
    fixture.register(registration(2, 2)).unwrap();
    assert_eq!(
        fixture.partition("t", 0).eligible_leader_replicas(),
        &*nodes(&[1])
    );
    fixture.unfence(2);
    assert_eq!(fixture.partition("t", 0).leader, None);
    fixture.unfence(1);
    let partition = fixture.partition("t", 0);
    assert_eq!(
        (partition.leader, &*partition.isr),
        (Some(NodeId(1)), &*nodes(&[1]))
    );
    assert!(partition.eligible_leader_replicas().is_empty());
    fixture.alter("t", 1, &[1, 2], |_| {});
    assert_eq!(fixture.partition("t", 0).eligible, None);
}

/// Starts from the records that a migration writes for a partition and a broker that has never registered.
#[test]
fn sole_replica_leads_after_its_first_kraft_start_fails() {
    let topic_id = Uuid::from_u128(7);
    let feature = |name: &str, feature_level| FeatureLevelRecord {
        name: name.to_owned(),
        feature_level,
        ..Default::default()
    };
    let records: [MetadataRecord; 5] = [
        feature("metadata.version", NEWEST).into(),
        feature("eligible.leader.replicas.version", 1).into(),
        RegisterBrokerRecord {
            broker_id: NodeId(1),
            broker_epoch: BrokerEpoch(-1),
            fenced: true,
            ..Default::default()
        }
        .into(),
        TopicRecord {
            name: "t".to_owned(),
            topic_id,
            ..Default::default()
        }
        .into(),
        PartitionRecord {
            partition_id: PartitionId(0),
            topic_id,
            replicas: nodes(&[1]).into(),
            leader: None,
            directories: vec![Uuid::ZERO],
            eligible_leader_replicas: Some(nodes(&[1]).into()),
            last_known_elr: Some(nodes(&[1]).into()),
            ..Default::default()
        }
        .into(),
    ];
    let mut image = MetadataImage::default();
    records
        .into_iter()
        .for_each(|record| image.replay(record).unwrap());
    let mut fixture = ControllerFixture::from_image(ControllerSettings::new(NodeId(3000), CLUSTER), image);
    let from_zk_mode = |run| BrokerRegistrationRequest {
        previous_broker_epoch: BrokerEpoch(-1),
        ..registration(1, run)
    };
    fixture.register(from_zk_mode(1)).unwrap();
    assert_eq!(
        fixture.partition("t", 0).eligible_leader_replicas(),
        &*nodes(&[1])
    );

    fixture.wait(Duration::from_secs(60));
    fixture.join_as(from_zk_mode(2));
    assert_eq!(fixture.partition("t", 0).leader, Some(NodeId(1)));
}

/// Kafka 4.3 keeps it, and may then elect an empty replica.
#[test]
fn removed_replica_leaves_the_elr() {
    let settings = ControllerSettings {
        inherited: [("min.insync.replicas".to_owned(), "2".to_owned())].into(),
        ..ControllerSettings::new(NodeId(3000), CLUSTER)
    };
    let features = [
        ("metadata.version", NEWEST),
        ("eligible.leader.replicas.version", 1),
    ];
    let mut fixture = ControllerFixture::with(settings, &features, &[1, 2]);
    // The min ISR is capped by the first partition's replica count, so one replica is too few for the second.
    fixture.create(topic("t", &[&[1, 2], &[2, 1]]));
    fixture.fence(1);
    assert_eq!(
        fixture.partition("t", 1).eligible_leader_replicas(),
        &*nodes(&[1])
    );
    assert_eq!(fixture.reassign_one("t", 1, Some(&[2])), ErrorCode::None);
    assert_eq!(fixture.partition("t", 1).replicas[..], nodes(&[2])[..]);
    assert!(fixture.partition("t", 1).eligible_leader_replicas().is_empty());
}
