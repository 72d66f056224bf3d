//! CreateTopics.
//!
//! Source: KIP-4, KIP-464 (defaults), KIP-525 (what the answer tells), KAFKA-14129 (assignments without gaps).

use std::collections::BTreeMap;

use kraft_bridge_metadata::acls::CLUSTER_NAME;
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::as_controllers_read;
use kraft_bridge_metadata::records::{
    AclOperation, ClearElrRecord, ConfigRecord, ConfigResource, LeaderRecovery, PartitionRecord,
    ResourceType, TopicRecord,
};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::rpc::{
    CreatableTopic, CreateTopicsRequest, CreateTopicsResponse, CreatedTopic, ErrorCode,
};
use kraft_bridge_protocol::{LeaderEpoch, NodeId, NodeIds, PartitionEpoch, PartitionId, Uuid};

use super::names;
use super::placement::Placement;
use crate::configs::{MIN_INSYNC_REPLICAS, check_topic};
use crate::decision::Refusal;
use crate::distinct::{DUPLICATE_TOPIC, distinct};
use crate::draft::{BATCH_RECORDS_MAX, Draft, Size};
use crate::mutation_quota::Allowance;
use crate::partitions;

/// Creates topics, or says of each why not.
pub(crate) fn create(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    allowance: &mut Allowance<'_>,
    random: &mut fastrand::Rng,
    request: &CreateTopicsRequest,
) -> CreateTopicsResponse {
    let may_all = requester.could(AclOperation::Create, ResourceType::Cluster, CLUSTER_NAME);
    let mut named = distinct(&request.topics, |topic| &topic.name, |_| DUPLICATE_TOPIC);
    for (topic, may) in named.iter_mut().filter(|(_, once)| once.is_ok()) {
        *may = may_create(requester, may_all, topic);
    }
    let allowed = named.iter().filter(|(_, may)| may.is_ok());
    let counts = allowed.map(|(topic, _)| partition_count(draft, topic));
    // Before any is placed: a number is short, whatever it asks for.
    if counts.fold(0, usize::saturating_add) > BATCH_RECORDS_MAX {
        let refusal = Refusal::new(
            ErrorCode::PolicyViolation,
            "Excessively large number of partitions per request.",
        );
        return CreateTopicsResponse {
            topics: refused_all(request, &refusal),
            ..Default::default()
        };
    }
    let mut placement = Placement::new(draft.image.brokers.values(), random);
    let mut plans = Vec::with_capacity(named.len());
    for (topic, may) in named {
        let plan = may.and_then(|()| plan(draft, &mut placement, topic));
        // What is only tried counts as well.
        plans.push((
            topic,
            plan.and_then(|plan| allowance.take(plan.partitions.len()).map(|()| plan)),
        ));
    }
    let sizes = plans
        .iter()
        .filter_map(|(topic, plan)| Some(plan.as_ref().ok()?.size(&topic.name)));
    let topics = match draft.make_room(sizes) {
        Err(refusal) => refused_all(request, &refusal),
        Ok(()) => plans
            .into_iter()
            .map(|(topic, plan)| match plan {
                Ok(plan) => {
                    let mut answer = answer(draft, requester, topic, &plan);
                    if !request.validate_only {
                        answer.topic_id = id(draft, random);
                        write(draft, topic, answer.topic_id, plan);
                    }
                    answer
                }
                Err(refusal) => refused(topic, refusal),
            })
            .collect(),
    };
    CreateTopicsResponse {
        throttle_time_ms: allowance.throttle_time_ms(),
        topics,
        ..Default::default()
    }
}

/// Returns the number of partitions that the request specifies for a topic; 0 if that number is invalid.
fn partition_count(draft: &Draft<'_>, topic: &CreatableTopic) -> usize {
    let count = match topic.num_partitions {
        _ if !topic.assignments.is_empty() => return topic.assignments.len(),
        -1 => draft.settings.partitions,
        count => count,
    };
    usize::try_from(count).unwrap_or(0)
}

fn refused_all(request: &CreateTopicsRequest, refusal: &Refusal) -> Vec<CreatedTopic> {
    let topics = request.topics.iter();
    topics.map(|topic| refused(topic, refusal.clone())).collect()
}

/// What is said of a topic that is not created.
fn refused(topic: &CreatableTopic, refusal: Refusal) -> CreatedTopic {
    CreatedTopic {
        name: topic.name.clone(),
        error_code: refusal.error,
        error_message: refusal.message,
        ..Default::default()
    }
}

fn may_create(requester: &dyn Requester, may_all: bool, topic: &CreatableTopic) -> Result<(), Refusal> {
    if may_all || requester.may(AclOperation::Create, ResourceType::Topic, &topic.name) {
        Ok(())
    } else {
        Err(Refusal::new(
            ErrorCode::TopicAuthorizationFailed,
            "Authorization failed.",
        ))
    }
}

/// What a topic is to be.
struct Plan {
    configs: BTreeMap<String, String>,
    /// The replicas of each partition.
    partitions: Vec<NodeIds>,
    /// True if a `ClearElrRecord` follows the configs.
    clears_elr: bool,
}

impl Plan {
    /// Of the topic, each of its configs and what these may empty, and its partitions.
    fn size(&self, name: &str) -> Size {
        let configs = self
            .configs
            .iter()
            .map(|(key, value)| Size::record(name.len() + key.len() + value.len()));
        let partitions = self.partitions.iter().map(|replicas| partition_size(replicas));
        let others = std::iter::repeat_n(Size::record(name.len()), 1 + usize::from(self.clears_elr));
        configs.chain(partitions).chain(others).sum()
    }
}

fn plan(draft: &Draft<'_>, placement: &mut Placement, topic: &CreatableTopic) -> Result<Plan, Refusal> {
    names::check(&draft.image.topics, &topic.name)?;
    let configs = configs(topic)?;
    check_topic(draft, &configs)?;
    let partitions = if topic.assignments.is_empty() {
        place(draft, placement, topic)?
    } else {
        assigned(draft, topic)?
    };
    Ok(Plan {
        clears_elr: configs.contains_key(MIN_INSYNC_REPLICAS) && draft.is_elr_enabled(),
        configs,
        partitions,
    })
}

fn configs(topic: &CreatableTopic) -> Result<BTreeMap<String, String>, Refusal> {
    let mut configs = BTreeMap::new();
    let mut nulls = Vec::new();
    for config in &topic.configs {
        let Some(value) = config.value.clone() else {
            nulls.push(config.name.as_str());
            continue;
        };
        configs.insert(config.name.clone(), as_controllers_read(&config.name, value));
    }
    if nulls.is_empty() {
        return Ok(configs);
    }
    Err(Refusal::new(
        ErrorCode::InvalidConfig,
        format!("Null value not supported for topic configs: {}", nulls.join(",")),
    ))
}

/// The controller chooses.
fn place(
    draft: &Draft<'_>,
    placement: &mut Placement,
    topic: &CreatableTopic,
) -> Result<Vec<NodeIds>, Refusal> {
    let replication_factor = match topic.replication_factor {
        -1 => draft.settings.default_replication_factor,
        factor => factor,
    };
    if replication_factor < 1 {
        return Err(Refusal::new(
            ErrorCode::InvalidReplicationFactor,
            "Replication factor must be larger than 0, or -1 to use the default value.",
        ));
    }
    let partitions = partition_count(draft, topic);
    if partitions == 0 {
        return Err(Refusal::new(
            ErrorCode::InvalidPartitions,
            "Number of partitions was set to an invalid non-positive value.",
        ));
    }
    let replicas = placement
        .check(replication_factor, draft.level())
        .map_err(|cause| {
            let reason = cause.message.unwrap_or_default();
            Refusal::new(
                cause.error,
                format!("Unable to replicate the partition {replication_factor} time(s): {reason}"),
            )
        })?;
    Ok((0..partitions).map(|_| placement.next(replicas)).collect())
}

/// The request chooses.
fn assigned(draft: &Draft<'_>, topic: &CreatableTopic) -> Result<Vec<NodeIds>, Refusal> {
    let counts = [
        ("replication factor", topic.replication_factor.into()),
        ("numPartitions", topic.num_partitions),
    ];
    if let Some((name, _)) = counts.into_iter().find(|(_, count)| *count != -1) {
        return Err(Refusal::new(
            ErrorCode::InvalidRequest,
            format!("A manual partition assignment was specified, but {name} was not set to -1."),
        ));
    }
    let refuse = |why: String| Err(Refusal::new(ErrorCode::InvalidReplicaAssignment, why));
    let factor = topic.assignments[0].broker_ids.len();
    let mut partitions: BTreeMap<PartitionId, NodeIds> = BTreeMap::new();
    for assignment in &topic.assignments {
        let (number, replicas) = (assignment.partition_index, &assignment.broker_ids);
        if partitions.contains_key(&number) {
            return refuse(format!(
                "Found multiple manual partition assignments for partition {number}"
            ));
        }
        check_new_replicas(draft, number, replicas, factor)?;
        partitions.insert(number, replicas.iter().copied().collect());
    }
    if partitions.keys().zip(0..).any(|(number, at)| number.0 != at) {
        return refuse("partitions should be a consecutive 0-based integer sequence".to_owned());
    }
    Ok(partitions.into_values().collect())
}

/// Whether these brokers, as somebody has chosen them, can be the replicas of a partition.
pub(crate) fn check_replicas(draft: &Draft<'_>, replicas: &[NodeId]) -> Result<(), Refusal> {
    let refuse = |why: String| Err(Refusal::new(ErrorCode::InvalidReplicaAssignment, why));
    if replicas.is_empty() {
        return refuse("The manual partition assignment includes an empty replica list.".to_owned());
    }
    // Kafka reports the lowest invalid broker id.
    let mut sorted = replicas.to_vec();
    sorted.sort();
    for (at, id) in sorted.iter().enumerate() {
        if !draft.image.brokers.contains_key(id) {
            return refuse(format!(
                "The manual partition assignment includes broker {id}, but no such broker is registered."
            ));
        }
        if sorted[..at].last() == Some(id) {
            return refuse(format!(
                "The manual partition assignment includes the broker {id} more than once."
            ));
        }
    }
    Ok(())
}

/// Checks the replicas of a new partition, which needs `factor` replicas and a leader.
pub(crate) fn check_new_replicas(
    draft: &Draft<'_>,
    number: PartitionId,
    replicas: &[NodeId],
    factor: usize,
) -> Result<(), Refusal> {
    check_replicas(draft, replicas)?;
    let reason = if replicas.len() != factor {
        format!(
            "The manual partition assignment includes a partition with {} replica(s), but this is not consistent with \
             previous partitions, which have {factor} replica(s).",
            replicas.len()
        )
    } else if in_service(draft, replicas).next().is_none() {
        format!(
            "All brokers specified in the manual partition assignment for partition {number} are fenced or in \
             controlled shutdown."
        )
    } else {
        return Ok(());
    };
    Err(Refusal::new(ErrorCode::InvalidReplicaAssignment, reason))
}

/// Those of the brokers that may be in sync.
pub(crate) fn in_service<'a>(
    draft: &'a Draft<'_>,
    replicas: &'a [NodeId],
) -> impl Iterator<Item = NodeId> + 'a {
    let is_in_service = |id: &NodeId| {
        let broker = draft.image.brokers.get(id);
        broker.is_some_and(|broker| !broker.fenced && !broker.in_controlled_shutdown)
    };
    replicas.iter().copied().filter(is_in_service)
}

/// An id that nothing else has, nor tools trip over.
fn id(draft: &Draft<'_>, random: &mut fastrand::Rng) -> Uuid {
    loop {
        let id = Uuid::version_4(random.u128(..).to_be_bytes());
        if id.without_leading_dash().is_some() && draft.image.topics.name(id).is_none() {
            return id;
        }
    }
}

fn write(draft: &mut Draft<'_>, topic: &CreatableTopic, topic_id: Uuid, plan: Plan) {
    draft.push(TopicRecord {
        name: topic.name.clone(),
        topic_id,
        ..Default::default()
    });
    for (name, value) in plan.configs {
        draft.push(ConfigRecord {
            resource_type: ConfigResource::Topic,
            resource_name: topic.name.clone(),
            name,
            value: Some(value),
            ..Default::default()
        });
    }
    if plan.clears_elr {
        draft.push(ClearElrRecord {
            topic_name: topic.name.clone(),
            ..Default::default()
        });
    }
    draft.image.topics.reserve(topic_id, plan.partitions.len());
    for (replicas, number) in plan.partitions.into_iter().zip(0..) {
        let partition = new_partition(draft, topic_id, PartitionId(number), replicas);
        draft.push(partition);
    }
}

/// What the record of a partition takes that begins.
pub(crate) fn partition_size(replicas: &[NodeId]) -> Size {
    // Each is in both lists, and has a directory.
    Size::record(replicas.len() * (2 * size_of::<NodeId>() + size_of::<Uuid>()))
}

/// The record of a partition that begins, led by the first of its replicas that is in service.
pub(crate) fn new_partition(
    draft: &Draft<'_>,
    topic_id: Uuid,
    partition_id: PartitionId,
    replicas: NodeIds,
) -> PartitionRecord {
    let isr: NodeIds = in_service(draft, &replicas).collect();
    let mut directories = Vec::new();
    if draft.level() >= MetadataVersion::DIRECTORIES {
        let of = |id: &NodeId| partitions::default_directory(draft.image.brokers.get(id));
        directories = replicas.iter().map(of).collect();
    }
    PartitionRecord {
        partition_id,
        topic_id,
        leader: isr.first().copied(),
        isr,
        leader_recovery_state: LeaderRecovery::Recovered,
        leader_epoch: LeaderEpoch(0),
        partition_epoch: PartitionEpoch(0),
        directories,
        replicas,
        ..Default::default()
    }
}

/// What is said of a topic that is created, as far as whoever asked may know it.
fn answer(draft: &Draft<'_>, requester: &dyn Requester, topic: &CreatableTopic, plan: &Plan) -> CreatedTopic {
    let created = CreatedTopic {
        name: topic.name.clone(),
        ..Default::default()
    };
    if !requester.could(AclOperation::DescribeConfigs, ResourceType::Topic, &topic.name) {
        return CreatedTopic {
            topic_config_error_code: ErrorCode::TopicAuthorizationFailed,
            ..created
        };
    }
    CreatedTopic {
        num_partitions: i32::try_from(plan.partitions.len()).expect("their numbers are of that type"),
        replication_factor: i16::try_from(plan.partitions[0].len()).unwrap_or(i16::MAX),
        configs: Some(draft.topic_configs(&plan.configs)),
        ..created
    }
}
