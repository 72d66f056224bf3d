//! Log directories of replicas (KIP-858): assignments from brokers, and the defaults used until then.

use kraft_bridge_metadata::image::BrokerRegistration;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::rpc::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, AssignedDirectoryResponse,
    AssignedPartitionResponse, AssignedTopicResponse, ErrorCode,
};
use kraft_bridge_protocol::{NodeId, PartitionId, Uuid};

use super::PartitionChangeBuilder;
use super::lost_directories::{DirectoryTracker, elect_other};
use crate::brokers::check_epoch;
use crate::draft::Draft;

/// Returns the initial directory of a new replica. It is left unspecified for ZooKeeper-mode brokers, which
/// never report a new assignment, even after their only disk is replaced.
pub(crate) fn default_directory(broker: Option<&BrokerRegistration>) -> Uuid {
    let broker = broker.filter(|broker| !broker.is_migrating_zk_broker);
    match broker.map_or(&[][..], |broker| &broker.log_dirs) {
        [] => Uuid::ZERO,
        [only] => *only,
        _ => Uuid::ONE,
    }
}

/// Returns true if `directory` is usable on a broker whose online directories are `directories`.
pub(crate) fn is_online(directories: &[Uuid], directory: Uuid) -> bool {
    match directory {
        Uuid::LOST => false,
        Uuid::ZERO | Uuid::ONE => true,
        directory => directories.is_empty() || directories.contains(&directory),
    }
}

/// Handles AssignReplicasToDirs.
pub(crate) fn assign(
    draft: &mut Draft<'_>,
    dirs: &DirectoryTracker,
    request: &AssignReplicasToDirsRequest,
) -> Result<AssignReplicasToDirsResponse, ErrorCode> {
    if draft.metadata_version() < MetadataVersion::DIRECTORIES {
        return Err(ErrorCode::UnsupportedVersion);
    }
    check_epoch(draft, request.broker_id, request.broker_epoch)?;
    let mut directories = Vec::with_capacity(request.directories.len());
    for directory in &request.directories {
        let mut topics = Vec::with_capacity(directory.topics.len());
        for topic in &directory.topics {
            let partitions = topic.partitions.iter().map(|partition| {
                let partition_index = partition.partition_index;
                let partition = (topic.topic_id, partition_index);
                let assigned = assign_one(draft, dirs, request.broker_id, directory.id, partition);
                AssignedPartitionResponse {
                    partition_index,
                    error_code: assigned.err().unwrap_or(ErrorCode::None),
                    ..Default::default()
                }
            });
            topics.push(AssignedTopicResponse {
                topic_id: topic.topic_id,
                partitions: partitions.collect(),
                ..Default::default()
            });
        }
        directories.push(AssignedDirectoryResponse {
            id: directory.id,
            topics,
            ..Default::default()
        });
    }
    Ok(AssignReplicasToDirsResponse {
        directories,
        ..Default::default()
    })
}

fn assign_one(
    draft: &mut Draft<'_>,
    dirs: &DirectoryTracker,
    broker: NodeId,
    directory: Uuid,
    (topic_id, partition_id): (Uuid, PartitionId),
) -> Result<(), ErrorCode> {
    let name = draft
        .image
        .topics
        .name(topic_id)
        .ok_or(ErrorCode::UnknownTopicId)?;
    let election = draft.election(name);
    let change = PartitionChangeBuilder::new(draft, topic_id, partition_id, election);
    let change = change.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    if !change.has_replica(broker) {
        return Err(ErrorCode::NotLeaderOrFollower);
    }
    let directories = &draft.image.brokers[&broker].log_dirs;
    let change = change.with_directory(broker, directory);
    let record = if is_online(directories, directory) {
        let partition = (topic_id, partition_id);
        let other = elect_other(draft, dirs, broker, directory, partition);
        other.or_else(|| change.build())
    } else {
        change.without(broker).build()
    };
    if let Some(record) = record {
        draft.push(record);
    }
    Ok(())
}

/// Removes a broker from the ISRs of its replicas in the `failed` directories.
pub(crate) fn take_offline(draft: &mut Draft<'_>, broker: NodeId, failed: &[Uuid]) {
    let affected = |partition: &kraft_bridge_metadata::image::Partition| {
        let replicas = partition.replicas.iter().zip(partition.directories.iter());
        replicas
            .filter(|(id, _)| **id == broker)
            .any(|(_, directory)| failed.contains(directory))
            && (partition.isr.contains(&broker) || partition.leader == Some(broker))
    };
    super::bulk::remove_from(draft, broker, affected);
}
