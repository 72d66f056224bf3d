//! CreatePartitions: adds partitions to existing topics.
//!
//! Source: KIP-195.

use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::Partition;
use kraft_bridge_metadata::records::{AclOperation, ResourceType};
use kraft_bridge_protocol::rpc::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopic, CreatePartitionsTopicResult,
    ErrorCode,
};
use kraft_bridge_protocol::{NodeIds, PartitionId};

use super::create::{check_new_replicas, new_partition, partition_size};
use super::placement::ReplicaPlacer;
use crate::decision::ApiError;
use crate::distinct::{DUPLICATE_TOPIC, distinct};
use crate::draft::{BATCH_RECORDS_MAX, Draft};
use crate::mutation_quota::MutationQuota;

/// Handles CreatePartitions, with one result per topic.
pub(crate) fn create_partitions(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    quota: &mut MutationQuota<'_>,
    random: &mut fastrand::Rng,
    request: &CreatePartitionsRequest,
) -> CreatePartitionsResponse {
    let mut entries = distinct(&request.topics, |topic| &topic.name, |_| DUPLICATE_TOPIC);
    for (topic, status) in entries.iter_mut().filter(|(_, unique)| unique.is_ok()) {
        *status = authorize(requester, topic);
    }
    let added = entries
        .iter()
        .filter(|(_, status)| status.is_ok())
        .filter_map(|(topic, _)| {
            let current = draft.image.topics.get(&topic.name)?.partitions.len();
            usize::try_from(topic.count).ok()?.checked_sub(current)
        });
    // Check before placement, as Kafka 4.4 does: a small request can specify a huge partition count.
    if added.fold(0, usize::saturating_add) > BATCH_RECORDS_MAX {
        let error = ApiError::new(
            ErrorCode::PolicyViolation,
            "Excessively large number of additional partitions per request.",
        );
        return request.error_response(&error);
    }
    let mut plans = Vec::with_capacity(entries.len());
    for (topic, status) in entries {
        let plan = status.and_then(|()| plan(draft, random, topic));
        plans.push((
            topic,
            plan.and_then(|plan| quota.consume(plan.len()).map(|()| plan)),
        ));
    }
    let partitions = plans.iter().filter_map(|(_, plan)| plan.as_ref().ok()).flatten();
    let sizes = partitions.map(|replicas| partition_size(replicas));
    let results = match draft.reserve(sizes) {
        Err(error) => request.error_response(&error).results,
        Ok(()) => plans
            .into_iter()
            .map(|(topic, plan)| match plan {
                Ok(plan) => {
                    if !request.validate_only {
                        write(draft, topic, plan);
                    }
                    CreatePartitionsTopicResult {
                        name: topic.name.clone(),
                        ..Default::default()
                    }
                }
                Err(error) => topic.error_result(error),
            })
            .collect(),
    };
    CreatePartitionsResponse {
        throttle_time_ms: quota.throttle_time_ms(),
        results,
        ..Default::default()
    }
}

fn authorize(requester: &dyn Requester, topic: &CreatePartitionsTopic) -> Result<(), ApiError> {
    if requester.authorize(AclOperation::Alter, ResourceType::Topic, &topic.name) {
        Ok(())
    } else {
        Err(ErrorCode::TopicAuthorizationFailed.into())
    }
}

/// Validates the request for one topic and returns the replicas of each new partition.
fn plan(
    draft: &Draft<'_>,
    random: &mut fastrand::Rng,
    topic: &CreatePartitionsTopic,
) -> Result<Vec<NodeIds>, ApiError> {
    let existing = draft
        .image
        .topics
        .get(&topic.name)
        .ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let current = existing.partitions.len();
    let additional = match usize::try_from(topic.count) {
        Ok(count) if count > current => Ok(count - current),
        Ok(count) if count == current => Err(format!("Topic already has {current} partition(s).")),
        _ => Err(format!(
            "The topic {} currently has {current} partition(s); {} would not be an increase.",
            topic.name, topic.count
        )),
    };
    let additional = additional.map_err(|reason| ApiError::new(ErrorCode::InvalidPartitions, reason))?;
    let first = existing.partitions.values().next();
    let factor = first.map_or(1, Partition::replication_factor);
    let Some(assignments) = topic.assignments.as_ref().filter(|list| !list.is_empty()) else {
        let mut placement = ReplicaPlacer::new(draft.image.brokers.values(), random);
        let replicas = placement.check(
            i16::try_from(factor).unwrap_or(i16::MAX),
            draft.metadata_version(),
        )?;
        return Ok((0..additional).map(|_| placement.next(replicas)).collect());
    };
    if assignments.len() != additional {
        return Err(ApiError::new(
            ErrorCode::InvalidReplicaAssignment,
            format!(
                "Attempted to add {additional} additional partition(s), but only {} assignment(s) were \
                 specified.",
                assignments.len()
            ),
        ));
    }
    for (assigned, index) in assignments.iter().zip(current..) {
        let index = PartitionId(i32::try_from(index).expect("the index is below the requested count"));
        check_new_replicas(draft, index, &assigned.broker_ids, factor)?;
    }
    Ok(assignments
        .iter()
        .map(|assigned| assigned.broker_ids.iter().copied().collect())
        .collect())
}

fn write(draft: &mut Draft<'_>, topic: &CreatePartitionsTopic, plan: Vec<NodeIds>) {
    let existing = draft
        .image
        .topics
        .get(&topic.name)
        .expect("the topic was found during validation");
    let (id, first) = (existing.id, existing.partitions.len());
    for (position, replicas) in plan.into_iter().enumerate() {
        let index = i32::try_from(first + position).expect("the requested count is an i32");
        let partition = new_partition(draft, id, PartitionId(index), replicas);
        draft.push(partition);
    }
}
