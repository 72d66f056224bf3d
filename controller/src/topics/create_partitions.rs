//! CreatePartitions: topics get more partitions.
//!
//! Source: KIP-195.

use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::Partition;
use kraft_bridge_metadata::records::{AclOperation, ResourceType};
use kraft_bridge_protocol::rpc::{
    CreatePartitionsRequest, CreatePartitionsResponse, ErrorCode, GrowingTopic, GrownTopic,
};
use kraft_bridge_protocol::{NodeIds, PartitionId};

use super::create::{check_new_replicas, new_partition, partition_size};
use super::placement::Placement;
use crate::decision::Refusal;
use crate::distinct::{DUPLICATE_TOPIC, distinct};
use crate::draft::{BATCH_RECORDS_MAX, Draft};
use crate::mutation_quota::Allowance;

/// Adds partitions, or says of each topic why not.
pub(crate) fn grow(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    allowance: &mut Allowance<'_>,
    random: &mut fastrand::Rng,
    request: &CreatePartitionsRequest,
) -> CreatePartitionsResponse {
    let mut named = distinct(&request.topics, |topic| &topic.name, |_| DUPLICATE_TOPIC);
    for (topic, may) in named.iter_mut().filter(|(_, once)| once.is_ok()) {
        *may = may_grow(requester, topic);
    }
    let added = named
        .iter()
        .filter(|(_, may)| may.is_ok())
        .filter_map(|(topic, _)| {
            let known = draft.image.topics.get(&topic.name)?.partitions.len();
            usize::try_from(topic.count).ok()?.checked_sub(known)
        });
    // Before any is placed: a number is short, whatever it asks for. This is the behaviour of Kafka 4.4.
    if added.fold(0, usize::saturating_add) > BATCH_RECORDS_MAX {
        let refusal = Refusal::new(
            ErrorCode::PolicyViolation,
            "Excessively large number of additional partitions per request.",
        );
        return CreatePartitionsResponse {
            results: refused_all(request, &refusal),
            ..Default::default()
        };
    }
    let mut plans = Vec::with_capacity(named.len());
    for (topic, may) in named {
        let plan = may.and_then(|()| plan(draft, random, topic));
        plans.push((
            topic,
            plan.and_then(|plan| allowance.take(plan.len()).map(|()| plan)),
        ));
    }
    let partitions = plans.iter().filter_map(|(_, plan)| plan.as_ref().ok()).flatten();
    let sizes = partitions.map(|replicas| partition_size(replicas));
    let results = match draft.make_room(sizes) {
        Err(refusal) => refused_all(request, &refusal),
        Ok(()) => plans
            .into_iter()
            .map(|(topic, plan)| match plan {
                Ok(plan) => {
                    if !request.validate_only {
                        write(draft, topic, plan);
                    }
                    GrownTopic {
                        name: topic.name.clone(),
                        ..Default::default()
                    }
                }
                Err(refusal) => refused(topic, refusal),
            })
            .collect(),
    };
    CreatePartitionsResponse {
        throttle_time_ms: allowance.throttle_time_ms(),
        results,
        ..Default::default()
    }
}

fn refused_all(request: &CreatePartitionsRequest, refusal: &Refusal) -> Vec<GrownTopic> {
    let topics = request.topics.iter();
    topics.map(|topic| refused(topic, refusal.clone())).collect()
}

fn refused(topic: &GrowingTopic, refusal: Refusal) -> GrownTopic {
    GrownTopic {
        name: topic.name.clone(),
        error_code: refusal.error,
        error_message: refusal.message,
        ..Default::default()
    }
}

fn may_grow(requester: &dyn Requester, topic: &GrowingTopic) -> Result<(), Refusal> {
    if requester.may(AclOperation::Alter, ResourceType::Topic, &topic.name) {
        Ok(())
    } else {
        Err(ErrorCode::TopicAuthorizationFailed.into())
    }
}

/// The replicas of the new partitions.
fn plan(
    draft: &Draft<'_>,
    random: &mut fastrand::Rng,
    topic: &GrowingTopic,
) -> Result<Vec<NodeIds>, Refusal> {
    let known = draft
        .image
        .topics
        .get(&topic.name)
        .ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let now = known.partitions.len();
    let refuse = |error, why: String| Err(Refusal::new(error, why));
    let more = match usize::try_from(topic.count) {
        Ok(count) if count > now => count - now,
        Ok(count) if count == now => {
            return refuse(
                ErrorCode::InvalidPartitions,
                format!("Topic already has {now} partition(s)."),
            );
        }
        _ => {
            return refuse(
                ErrorCode::InvalidPartitions,
                format!(
                    "The topic {} currently has {now} partition(s); {} would not be an increase.",
                    topic.name, topic.count
                ),
            );
        }
    };
    let first = known.partitions.values().next();
    let factor = first.map_or(1, Partition::replication_factor);
    let Some(assignments) = topic.assignments.as_ref().filter(|list| !list.is_empty()) else {
        let mut placement = Placement::new(draft.image.brokers.values(), random);
        let replicas = placement.check(i16::try_from(factor).unwrap_or(i16::MAX), draft.level())?;
        return Ok((0..more).map(|_| placement.next(replicas)).collect());
    };
    if assignments.len() != more {
        return refuse(
            ErrorCode::InvalidReplicaAssignment,
            format!(
                "Attempted to add {more} additional partition(s), but only {} assignment(s) were specified.",
                assignments.len()
            ),
        );
    }
    for (assigned, number) in assignments.iter().zip(now..) {
        let number = PartitionId(i32::try_from(number).expect("it is below the requested count"));
        check_new_replicas(draft, number, &assigned.broker_ids, factor)?;
    }
    Ok(assignments
        .iter()
        .map(|assigned| assigned.broker_ids.iter().copied().collect())
        .collect())
}

fn write(draft: &mut Draft<'_>, topic: &GrowingTopic, plan: Vec<NodeIds>) {
    let known = draft.image.topics.get(&topic.name).expect("it was found");
    let (id, first) = (known.id, known.partitions.len());
    for (at, replicas) in plan.into_iter().enumerate() {
        let number = i32::try_from(first + at).expect("the count is of that type");
        let partition = new_partition(draft, id, PartitionId(number), replicas);
        draft.push(partition);
    }
}
