//! Translates topics and their partitions.

use kraft_bridge_metadata::records::{LeaderRecovery, MetadataRecord, PartitionRecord, TopicRecord};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::{NodeIds, PartitionEpoch, PartitionId, Uuid};

use super::{BrokerActivity, Translation, ids};
use crate::legacy::{Partition, Topic};

pub(super) fn records<'a>(translation: &'a Translation<'_>) -> impl Iterator<Item = MetadataRecord> + 'a {
    let topics = translation.topics();
    topics.flat_map(move |(name, topic)| for_topic(translation, name, topic))
}

/// Returns the records of a topic and its partitions.
pub(super) fn for_topic<'a>(
    translation: &'a Translation<'_>,
    name: &str,
    topic: &'a Topic,
) -> impl Iterator<Item = MetadataRecord> + use<'a> {
    let topic_id = ids::topic_id(translation.cluster_id, name, topic);
    let record = TopicRecord {
        name: name.to_owned(),
        topic_id,
        ..Default::default()
    };
    let partitions = topic
        .partitions
        .scan()
        .filter(|(_, partition)| !partition.replicas.is_empty())
        .map(move |(id, partition)| partition_record(translation, topic_id, id, &partition));
    std::iter::once(record.into()).chain(partitions.map(MetadataRecord::from))
}

/// Translates one partition. In an offline migration it has no leader; the first eligible replica to start is
/// elected in the next leader epoch.
fn partition_record(
    translation: &Translation<'_>,
    topic_id: Uuid,
    partition_id: PartitionId,
    partition: &Partition,
) -> PartitionRecord {
    let state = partition.state.as_ref();
    let in_sync: NodeIds = partition.in_sync().collect();
    let (isr, eligible_leader_replicas) = if translation.target.eligible_leader_replicas() {
        (
            NodeIds::default(),
            Some(in_sync).filter(|in_sync| !in_sync.is_empty()),
        )
    } else {
        (in_sync, None)
    };
    let recovering = state.is_some_and(|state| state.recovering);
    let reassignment = partition.reassignment.as_deref();
    // A zero id means that the replica exists in an unknown directory, which the broker will report.
    let with_directories = translation.target.metadata_version() >= MetadataVersion::DIRECTORIES;
    PartitionRecord {
        partition_id,
        topic_id,
        replicas: partition.replicas.clone(),
        isr,
        removing_replicas: reassignment.map_or_else(NodeIds::default, |lists| lists.removing.clone()),
        adding_replicas: reassignment.map_or_else(NodeIds::default, |lists| lists.adding.clone()),
        leader: match translation.brokers {
            BrokerActivity::Stopped => None,
            BrokerActivity::Running => {
                state.map_or_else(|| partition.replicas.first().copied(), |state| state.leader)
            }
        },
        leader_recovery_state: if recovering {
            LeaderRecovery::Recovering
        } else {
            LeaderRecovery::Recovered
        },
        leader_epoch: partition.leader_epoch(),
        partition_epoch: state.map_or(PartitionEpoch(0), |state| state.partition_epoch),
        directories: if with_directories {
            vec![Uuid::ZERO; partition.replicas.len()]
        } else {
            Vec::new()
        },
        last_known_elr: eligible_leader_replicas.is_some().then(|| last_leader(partition)),
        eligible_leader_replicas,
        ..Default::default()
    }
}

/// Returns the replica to elect when none is eligible: the last leader, or another in-sync replica. A broker
/// that stops during its first start, before it becomes leader, is not eligible when it returns.
fn last_leader(partition: &Partition) -> NodeIds {
    let leader = partition.state.as_ref().and_then(|state| state.leader);
    let was_leader = partition.in_sync().find(|id| Some(*id) == leader);
    was_leader
        .or_else(|| partition.in_sync().next())
        .into_iter()
        .collect()
}
