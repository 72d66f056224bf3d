//! The topics and replicas that the source metadata assigns to one broker.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_migration::legacy::{LegacyCluster, Partition, Topic};
use kraft_bridge_migration::translate::ids;
use kraft_bridge_protocol::{LeaderEpoch, NodeId, PartitionId, Uuid};

/// Expected contents of one broker's log directories.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExpectedState {
    /// Id of the cluster.
    pub cluster_id: String,
    /// True if the source has no id. Its brokers may then be too old to write `meta.properties`.
    pub is_cluster_id_derived: bool,
    /// Topics that are migrated.
    pub topics: BTreeMap<String, ExpectedTopic>,
    /// Topics that are pending deletion and are not migrated.
    pub pending_deletions: BTreeSet<String>,
    /// The ids that `migrate` derives for those topics if it keeps them. It may have read the
    /// `delete.topic.enable` of another broker.
    pub ids_if_kept: BTreeMap<String, Uuid>,
}

/// A topic and its replicas on this broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExpectedTopic {
    /// Topic id after the migration.
    pub id: Uuid,
    /// True if the source has no id for the topic and `id` was derived.
    pub is_id_derived: bool,
    /// Partitions assigned to this broker.
    pub replicas: BTreeMap<PartitionId, ExpectedReplica>,
}

/// A replica assigned to this broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExpectedReplica {
    /// Whether the replica is in sync.
    pub sync: ReplicaSync,
    /// Last leader epoch of the partition. The next leader gets a higher one.
    pub leader_epoch: LeaderEpoch,
}

/// Replication state of a replica when the cluster was stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaSync {
    /// In the ISR: it can become leader, so it must have every committed message.
    InSync,
    /// The sole replica: no other broker has its messages.
    Sole,
    /// Not in the ISR: it catches up from the leader.
    OutOfSync,
}

impl ExpectedState {
    /// Computes the expected state of broker `node`.
    pub fn for_broker(node: NodeId, cluster_id: &str, cluster: &LegacyCluster) -> ExpectedState {
        let topics = cluster
            .live_topics()
            .map(|(name, topic)| {
                let expected = ExpectedTopic {
                    id: ids::topic_id(cluster_id, name, topic),
                    is_id_derived: topic.id.is_none(),
                    replicas: replicas(node, topic),
                };
                (name.to_owned(), expected)
            })
            .collect();
        let markers = cluster.pending_deletions.iter();
        let pending = markers.filter(|name| cluster.is_pending_deletion(name));
        let ids_if_kept = pending.clone().filter_map(|name| {
            let topic = cluster.topics.get(name).filter(|topic| topic.id.is_none())?;
            Some((name.clone(), ids::topic_id(cluster_id, name, topic)))
        });
        ExpectedState {
            cluster_id: cluster_id.to_owned(),
            is_cluster_id_derived: cluster.cluster_id.is_none(),
            topics,
            pending_deletions: pending.cloned().collect(),
            ids_if_kept: ids_if_kept.collect(),
        }
    }
}

fn replicas(node: NodeId, topic: &Topic) -> BTreeMap<PartitionId, ExpectedReplica> {
    let assigned = topic
        .partitions
        .scan()
        .filter(|(_, partition)| partition.replicas.contains(&node));
    let replica = |partition: &Partition| ExpectedReplica {
        sync: sync_state(node, partition),
        leader_epoch: partition.leader_epoch(),
    };
    assigned
        .map(|(id, partition)| (id, replica(&partition)))
        .collect()
}

/// A partition without state has never had a leader, so its replicas cannot be missing data.
fn sync_state(node: NodeId, partition: &Partition) -> ReplicaSync {
    match partition.state {
        Some(_) if *partition.replicas == [node] => ReplicaSync::Sole,
        Some(_) if partition.in_sync().any(|id| id == node) => ReplicaSync::InSync,
        _ => ReplicaSync::OutOfSync,
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_migration::legacy::PartitionState;

    use super::*;

    fn partition(replicas: &[i32], isr: Option<&[i32]>) -> Partition {
        let nodes = |ids: &[i32]| ids.iter().copied().map(NodeId).collect();
        Partition {
            replicas: nodes(replicas),
            state: isr.map(|isr| PartitionState {
                leader: None,
                leader_epoch: LeaderEpoch(4),
                isr: nodes(isr),
                partition_epoch: Default::default(),
                recovering: false,
            }),
            ..Partition::default()
        }
    }

    fn cluster() -> LegacyCluster {
        let partitions = [
            (PartitionId(0), partition(&[1, 2], Some(&[2]))),
            (PartitionId(1), partition(&[2, 1], Some(&[1, 2]))),
            (PartitionId(2), partition(&[2], Some(&[2]))),
            (PartitionId(3), partition(&[1], None)),
        ];
        let topic = |id| Topic {
            id,
            partitions: partitions.iter().cloned().collect(),
            ..Topic::default()
        };
        LegacyCluster {
            topics: [
                ("doomed".to_owned(), topic(None)),
                ("old".to_owned(), topic(None)),
                ("orders".to_owned(), topic(Some(Uuid::LOST))),
            ]
            .into(),
            pending_deletions: ["doomed".to_owned()].into(),
            ..LegacyCluster::default()
        }
    }

    fn replica(sync: ReplicaSync, leader_epoch: i32) -> ExpectedReplica {
        ExpectedReplica {
            sync,
            leader_epoch: LeaderEpoch(leader_epoch),
        }
    }

    #[test]
    fn broker_expects_its_assigned_replicas() {
        let expected = ExpectedState::for_broker(NodeId(1), "cluster", &cluster());

        assert_eq!(
            expected.topics["orders"].replicas,
            BTreeMap::from([
                (PartitionId(0), replica(ReplicaSync::OutOfSync, 4)),
                (PartitionId(1), replica(ReplicaSync::InSync, 4)),
                (PartitionId(3), replica(ReplicaSync::OutOfSync, 0)),
            ])
        );
    }

    #[test]
    fn sole_replica_is_in_sync_even_with_empty_isr() {
        let only = partition(&[1], Some(&[]));
        assert_eq!(sync_state(NodeId(1), &only), ReplicaSync::Sole);
        let one_of_two = partition(&[1, 2], Some(&[]));
        assert_eq!(sync_state(NodeId(1), &one_of_two), ReplicaSync::OutOfSync);
    }

    #[test]
    fn topic_without_id_gets_the_derived_id() {
        let cluster = cluster();
        let expected = ExpectedState::for_broker(NodeId(1), "cluster", &cluster);

        assert_eq!(
            (
                expected.topics["orders"].id,
                expected.topics["orders"].is_id_derived
            ),
            (Uuid::LOST, false)
        );
        assert!(expected.topics["old"].is_id_derived);
        assert_eq!(
            expected.topics["old"].id,
            ids::topic_id("cluster", "old", &cluster.topics["old"])
        );
    }

    #[test]
    fn topics_pending_deletion_are_not_expected() {
        let expected = ExpectedState::for_broker(NodeId(1), "cluster", &cluster());

        assert!(!expected.topics.contains_key("doomed"));
        assert!(expected.pending_deletions.contains("doomed"));
    }
}
