//! AlterPartitionReassignments and ListPartitionReassignments: move replicas between brokers.
//!
//! ```text
//!  reassign 1 2 to 3 4       replicas 3 4 1 2   adding 3 4   removing 1 2
//!  once 3 and 4 are in sync  replicas 3 4       (completed by any partition change)
//! ```
//!
//! Source: KIP-455; KIP-860.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_metadata::image::{MetadataImage, Partition};
use kraft_bridge_protocol::rpc::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ErrorCode,
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, OngoingPartition, OngoingTopic,
    ReassignablePartition, ReassignablePartitionResponse, ReassignableTopicResponse,
};
use kraft_bridge_protocol::{NodeId, NodeIds, PartitionId};

use super::{Election, PartitionChangeBuilder};
use crate::decision::ApiError;
use crate::draft::Draft;
use crate::topics::check_replicas;

/// Starts or cancels reassignments, with one result per partition.
pub(crate) fn reassign(
    draft: &mut Draft<'_>,
    request: &AlterPartitionReassignmentsRequest,
) -> AlterPartitionReassignmentsResponse {
    let mut responses = Vec::with_capacity(request.topics.len());
    for topic in &request.topics {
        let partitions = topic.partitions.iter().map(|requested| {
            let result = reassign_one(
                draft,
                &topic.name,
                requested,
                request.allow_replication_factor_change,
            );
            let error = result.err();
            ReassignablePartitionResponse {
                partition_index: requested.partition_index,
                error_code: error.as_ref().map_or(ErrorCode::None, |error| error.code),
                error_message: error.and_then(|error| error.message),
                ..Default::default()
            }
        });
        responses.push(ReassignableTopicResponse {
            name: topic.name.clone(),
            partitions: partitions.collect(),
            ..Default::default()
        });
    }
    AlterPartitionReassignmentsResponse {
        allow_replication_factor_change: request.allow_replication_factor_change,
        responses,
        ..Default::default()
    }
}

fn reassign_one(
    draft: &mut Draft<'_>,
    name: &str,
    requested: &ReassignablePartition,
    may_change_factor: bool,
) -> Result<(), ApiError> {
    let index = requested.partition_index;
    let unknown = |message: String| ApiError::new(ErrorCode::UnknownTopicOrPartition, message);
    let topic = draft.image.topics.get(name);
    let topic = topic.ok_or_else(|| unknown(format!("Unable to find a topic named {name}.")))?;
    let partition = topic.partitions.get(&index);
    let partition = partition.ok_or_else(|| unknown(format!("Unable to find partition {name}:{index}.")))?;
    let election = draft.election(name);
    let change = |election| {
        PartitionChangeBuilder::new(draft, topic.id, index, election)
            .expect("the partition was looked up above")
    };
    let change = match &requested.replicas {
        Some(target) => {
            check_replicas(draft, target, &partition.replicas)?;
            check_factor(partition, target, may_change_factor)?;
            // A reassignment must not lose records, even if the topic allows unclean elections.
            begin(partition, target, change(Election::Online))
        }
        None => cancel((name, index), partition, election, change(election))?,
    };
    if let Some(record) = change.build() {
        draft.check_record_limit()?;
        draft.push(record);
    }
    Ok(())
}

fn check_factor(partition: &Partition, target: &[NodeId], may_change: bool) -> Result<(), ApiError> {
    let factor = partition.replication_factor();
    if may_change || factor == target.len() {
        return Ok(());
    }
    Err(ApiError::new(
        ErrorCode::InvalidReplicationFactor,
        format!(
            "The replication factor is changed from {factor} to {}",
            target.len()
        ),
    ))
}

fn begin<'a>(
    partition: &Partition,
    target: &[NodeId],
    change: PartitionChangeBuilder<'a>,
) -> PartitionChangeBuilder<'a> {
    let lists = partition.reassignment.as_deref();
    let was_adding = |id: &NodeId| lists.is_some_and(|lists| lists.adding.contains(id));
    // An adding replica that is no longer a target is dropped immediately, unless it has caught up: it may be
    // the only one with all records, even if it is down. It is then listed only as removing, because Kafka 4
    // controllers never complete a reassignment that lists a replica as both adding and removing.
    let stays = |id: &NodeId| !was_adding(id) || partition.is_leader_candidate(*id);
    let current = partition.replicas.iter().copied();
    let mut removing: Vec<NodeId> = current.filter(|id| !target.contains(id) && stays(id)).collect();
    removing.sort();
    let is_adding = |id: &NodeId| was_adding(id) || !partition.replicas.contains(id);
    let mut adding: Vec<NodeId> = target.iter().copied().filter(is_adding).collect();
    adding.sort();
    let replicas = [target, &removing].concat();
    change.with_replicas(replicas.into(), adding.into(), removing.into())
}

fn cancel<'a>(
    (name, index): (&str, PartitionId),
    partition: &Partition,
    election: Election,
    change: PartitionChangeBuilder<'a>,
) -> Result<PartitionChangeBuilder<'a>, ApiError> {
    let lists = partition.reassignment.as_deref();
    let adding = &lists.ok_or(ErrorCode::NoReassignmentInProgress)?.adding;
    let remaining =
        |list: &[NodeId]| -> NodeIds { list.iter().filter(|id| !adding.contains(id)).copied().collect() };
    let (replicas, mut isr) = (remaining(&partition.replicas), remaining(&partition.isr));
    if isr.is_empty() {
        if election != Election::Unclean {
            return Err(ApiError::new(
                ErrorCode::InvalidReplicaAssignment,
                format!(
                    "Unable to revert partition assignment for {name}:{index} because it would require an \
                     unclean leader election."
                ),
            ));
        }
        // Use the first replica, even if it is down. In that case another is elected and must recover.
        isr = replicas.iter().take(1).copied().collect();
    }
    let recovery = partition.recovery;
    Ok(change
        .with_replicas(replicas, NodeIds::default(), NodeIds::default())
        .with_isr(isr, recovery))
}

/// Returns the ongoing reassignments in an image.
pub fn list(
    image: &MetadataImage,
    request: &ListPartitionReassignmentsRequest,
) -> ListPartitionReassignmentsResponse {
    let mut requested: BTreeMap<&str, BTreeSet<PartitionId>> = BTreeMap::new();
    for topic in request.topics.iter().flatten() {
        requested
            .entry(&topic.name)
            .or_default()
            .extend(&topic.partition_indexes);
    }
    let mut topics = Vec::new();
    for (name, topic) in image.topics.iter() {
        let requested = requested.get(name);
        let is_requested = |index: &PartitionId| {
            request.topics.is_none() || requested.is_some_and(|indexes| indexes.contains(index))
        };
        let ongoing = topic.partitions.iter().filter(|(index, _)| is_requested(index));
        let partitions: Vec<OngoingPartition> = ongoing
            .filter_map(|(index, partition)| to_ongoing(*index, partition))
            .collect();
        if !partitions.is_empty() {
            topics.push(OngoingTopic {
                name: name.to_owned(),
                partitions,
                ..Default::default()
            });
        }
    }
    ListPartitionReassignmentsResponse {
        topics,
        ..Default::default()
    }
}

fn to_ongoing(partition_index: PartitionId, partition: &Partition) -> Option<OngoingPartition> {
    let lists = partition.reassignment.as_deref()?;
    Some(OngoingPartition {
        partition_index,
        replicas: partition.replicas.to_vec(),
        adding_replicas: lists.adding.to_vec(),
        removing_replicas: lists.removing.to_vec(),
        ..Default::default()
    })
}
