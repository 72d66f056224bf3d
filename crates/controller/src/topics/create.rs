//! CreateTopics.
//!
//! Source: KIP-4, KIP-464 (defaults), KIP-525 (configs in the response), KAFKA-14129 (consecutive
//! assignments).

use std::collections::BTreeMap;

use kraft_bridge_metadata::acls::CLUSTER_NAME;
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::normalize_config_value;
use kraft_bridge_metadata::records::{
    AclOperation, ClearElrRecord, ConfigRecord, ConfigResource, LeaderRecovery, PartitionRecord,
    ResourceType, TopicRecord,
};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::rpc::{
    CreatableTopic, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse, ErrorCode,
};
use kraft_bridge_protocol::{LeaderEpoch, NodeId, NodeIds, PartitionEpoch, PartitionId, Uuid};

use super::names;
use super::placement::ReplicaPlacer;
use crate::configs::{MIN_INSYNC_REPLICAS, check_not_removed, check_topic};
use crate::decision::{ApiError, invalid_config, invalid_request};
use crate::distinct::{DUPLICATE_TOPIC, distinct};
use crate::draft::{BATCH_RECORDS_MAX, Draft, Size};
use crate::mutation_quota::MutationQuota;
use crate::partitions;

/// Handles CreateTopics, with one result per topic.
pub(crate) fn create(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    quota: &mut MutationQuota<'_>,
    random: &mut fastrand::Rng,
    request: &CreateTopicsRequest,
) -> CreateTopicsResponse {
    let has_cluster_create =
        requester.authorize_silently(AclOperation::Create, ResourceType::Cluster, CLUSTER_NAME);
    let mut entries = distinct(&request.topics, |topic| &topic.name, |_| DUPLICATE_TOPIC);
    for (topic, status) in entries.iter_mut().filter(|(_, unique)| unique.is_ok()) {
        *status = authorize(requester, has_cluster_create, topic);
    }
    let allowed = entries.iter().filter(|(_, status)| status.is_ok());
    let counts = allowed.map(|(topic, _)| partition_count(draft, topic));
    // Check before placement: a small request can specify a huge partition count.
    if counts.fold(0, usize::saturating_add) > BATCH_RECORDS_MAX {
        let error = ApiError::new(
            ErrorCode::PolicyViolation,
            "Excessively large number of partitions per request.",
        );
        return request.error_response(&error);
    }
    let mut placement = ReplicaPlacer::new(draft.image.brokers.values(), random);
    let mut plans = Vec::with_capacity(entries.len());
    for (topic, status) in entries {
        let plan = status.and_then(|()| plan(draft, &mut placement, topic));
        // `validate_only` requests also count against the quota.
        plans.push((
            topic,
            plan.and_then(|plan| quota.consume(plan.partitions.len()).map(|()| plan)),
        ));
    }
    let sizes = plans
        .iter()
        .filter_map(|(topic, plan)| Some(plan.as_ref().ok()?.size(&topic.name)));
    let topics = match draft.reserve(sizes) {
        Err(error) => request.error_response(&error).topics,
        Ok(()) => plans
            .into_iter()
            .map(|(topic, plan)| match plan {
                Ok(plan) => {
                    let mut result = created_result(draft, requester, topic, &plan);
                    if !request.validate_only {
                        result.topic_id = unused_id(draft, random);
                        write(draft, topic, result.topic_id, plan);
                    }
                    result
                }
                Err(error) => topic.error_result(error),
            })
            .collect(),
    };
    CreateTopicsResponse {
        throttle_time_ms: quota.throttle_time_ms(),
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

fn authorize(
    requester: &dyn Requester,
    has_cluster_create: bool,
    topic: &CreatableTopic,
) -> Result<(), ApiError> {
    if has_cluster_create || requester.authorize(AclOperation::Create, ResourceType::Topic, &topic.name) {
        Ok(())
    } else {
        Err(ApiError::new(
            ErrorCode::TopicAuthorizationFailed,
            "Authorization failed.",
        ))
    }
}

/// A validated topic to create.
struct Plan {
    configs: BTreeMap<String, String>,
    /// The replicas of each partition.
    partitions: Vec<NodeIds>,
    /// True if a `ClearElrRecord` follows the configs.
    clears_elr: bool,
}

impl Plan {
    /// Returns the size of the topic, config, `ClearElrRecord` and partition records.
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

fn plan(draft: &Draft<'_>, placement: &mut ReplicaPlacer, topic: &CreatableTopic) -> Result<Plan, ApiError> {
    names::check(&draft.image.topics, &topic.name)?;
    let configs = configs(topic)?;
    check_topic(draft, &configs)?;
    check_not_removed(draft, configs.keys())?;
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

fn configs(topic: &CreatableTopic) -> Result<BTreeMap<String, String>, ApiError> {
    let mut configs = BTreeMap::new();
    let mut nulls = Vec::new();
    for config in &topic.configs {
        let Some(value) = config.value.clone() else {
            nulls.push(config.name.as_str());
            continue;
        };
        configs.insert(config.name.clone(), normalize_config_value(&config.name, value));
    }
    if nulls.is_empty() {
        return Ok(configs);
    }
    Err(invalid_config(format!(
        "Null value not supported for topic configs: {}",
        nulls.join(",")
    )))
}

/// Assigns replicas automatically.
fn place(
    draft: &Draft<'_>,
    placement: &mut ReplicaPlacer,
    topic: &CreatableTopic,
) -> Result<Vec<NodeIds>, ApiError> {
    let replication_factor = match topic.replication_factor {
        -1 => draft.settings.default_replication_factor,
        factor => factor,
    };
    if replication_factor < 1 {
        return Err(ApiError::new(
            ErrorCode::InvalidReplicationFactor,
            "Replication factor must be larger than 0, or -1 to use the default value.",
        ));
    }
    let partitions = partition_count(draft, topic);
    if partitions == 0 {
        return Err(ApiError::new(
            ErrorCode::InvalidPartitions,
            "Number of partitions was set to an invalid non-positive value.",
        ));
    }
    let replicas = placement
        .check(replication_factor, draft.metadata_version())
        .map_err(|cause| {
            let reason = cause.message.unwrap_or_default();
            ApiError::new(
                cause.code,
                format!("Unable to replicate the partition {replication_factor} time(s): {reason}"),
            )
        })?;
    Ok((0..partitions).map(|_| placement.next(replicas)).collect())
}

/// Validates a manual assignment.
fn assigned(draft: &Draft<'_>, topic: &CreatableTopic) -> Result<Vec<NodeIds>, ApiError> {
    let counts = [
        ("replication factor", topic.replication_factor.into()),
        ("numPartitions", topic.num_partitions),
    ];
    if let Some((name, _)) = counts.into_iter().find(|(_, count)| *count != -1) {
        return Err(invalid_request(format!(
            "A manual partition assignment was specified, but {name} was not set to -1."
        )));
    }
    let reject = |reason: String| Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, reason));
    let factor = topic.assignments[0].broker_ids.len();
    let mut partitions: BTreeMap<PartitionId, NodeIds> = BTreeMap::new();
    for assignment in &topic.assignments {
        let (index, replicas) = (assignment.partition_index, &assignment.broker_ids);
        if partitions.contains_key(&index) {
            return reject(format!(
                "Found multiple manual partition assignments for partition {index}"
            ));
        }
        check_new_replicas(draft, index, replicas, factor)?;
        partitions.insert(index, replicas.iter().copied().collect());
    }
    if partitions
        .keys()
        .zip(0..)
        .any(|(index, position)| index.0 != position)
    {
        return reject("partitions should be a consecutive 0-based integer sequence".to_owned());
    }
    Ok(partitions.into_values().collect())
}

/// Validates a manually assigned replica list for a partition that has the `current` replicas.
///
/// Unlike in Kafka, a cordoned broker may keep its replica, so that the others can be moved or reordered.
pub(crate) fn check_replicas(
    draft: &Draft<'_>,
    replicas: &[NodeId],
    current: &[NodeId],
) -> Result<(), ApiError> {
    let reject = |reason: String| Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, reason));
    if replicas.is_empty() {
        return reject("The manual partition assignment includes an empty replica list.".to_owned());
    }
    // Kafka reports the lowest invalid broker id.
    let mut sorted = replicas.to_vec();
    sorted.sort();
    for (position, id) in sorted.iter().enumerate() {
        let Some(broker) = draft.image.brokers.get(id) else {
            return reject(format!(
                "The manual partition assignment includes broker {id}, but no such broker is registered."
            ));
        };
        if broker.is_cordoned() && !current.contains(id) {
            return reject(format!(
                "The manual partition assignment includes broker {id}, but all its log directories are \
                 cordoned."
            ));
        }
        if sorted[..position].last() == Some(id) {
            return reject(format!(
                "The manual partition assignment includes the broker {id} more than once."
            ));
        }
    }
    Ok(())
}

/// Checks the replicas of a new partition, which needs `factor` replicas and a leader.
pub(crate) fn check_new_replicas(
    draft: &Draft<'_>,
    index: PartitionId,
    replicas: &[NodeId],
    factor: usize,
) -> Result<(), ApiError> {
    check_replicas(draft, replicas, &[])?;
    let reason = if replicas.len() != factor {
        format!(
            "The manual partition assignment includes a partition with {} replica(s), but this is not \
             consistent with previous partitions, which have {factor} replica(s).",
            replicas.len()
        )
    } else if !replicas.iter().any(|id| draft.is_active(*id)) {
        format!(
            "All brokers specified in the manual partition assignment for partition {index} are fenced or in \
             controlled shutdown."
        )
    } else {
        return Ok(());
    };
    Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, reason))
}

/// Generates an unused topic id. It has no leading dash, which tools would parse as an option.
fn unused_id(draft: &Draft<'_>, random: &mut fastrand::Rng) -> Uuid {
    loop {
        let id = Uuid::version_4(random.u128(..).to_be_bytes());
        if id.without_leading_dash().is_some() && draft.image.topics.name(id).is_none() {
            return id;
        }
    }
}

fn write(draft: &mut Draft<'_>, topic: &CreatableTopic, topic_id: Uuid, plan: Plan) {
    draft.push(TopicRecord::new(&topic.name, topic_id));
    for (name, value) in plan.configs {
        let config = ConfigRecord::new(ConfigResource::Topic, &topic.name, &name, Some(value));
        draft.push(config);
    }
    if plan.clears_elr {
        draft.push(ClearElrRecord {
            topic_name: topic.name.clone(),
            ..Default::default()
        });
    }
    draft.image.topics.reserve(topic_id, plan.partitions.len());
    for (replicas, index) in plan.partitions.into_iter().zip(0..) {
        let partition = new_partition(draft, topic_id, PartitionId(index), replicas);
        draft.push(partition);
    }
}

/// Returns the size of a new partition's record.
pub(crate) fn partition_size(replicas: &[NodeId]) -> Size {
    // Each replica appears in the replica list and the ISR, and has a directory.
    Size::record(replicas.len() * (2 * size_of::<NodeId>() + size_of::<Uuid>()))
}

/// Returns the record for a new partition. Its leader is the first active replica.
pub(crate) fn new_partition(
    draft: &Draft<'_>,
    topic_id: Uuid,
    partition_id: PartitionId,
    replicas: NodeIds,
) -> PartitionRecord {
    let mut isr = replicas.clone();
    isr.retain(|id| draft.is_active(*id));
    let mut directories = Vec::new();
    if draft.metadata_version() >= MetadataVersion::DIRECTORIES {
        let directory_for = |id: &NodeId| partitions::default_directory(draft.image.brokers.get(id));
        directories = replicas.iter().map(directory_for).collect();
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

/// Returns the result for a created topic. Details require `DescribeConfigs` on the topic.
fn created_result(
    draft: &Draft<'_>,
    requester: &dyn Requester,
    topic: &CreatableTopic,
    plan: &Plan,
) -> CreatableTopicResult {
    let created = CreatableTopicResult {
        name: topic.name.clone(),
        ..Default::default()
    };
    if !requester.authorize_silently(AclOperation::DescribeConfigs, ResourceType::Topic, &topic.name) {
        return CreatableTopicResult {
            topic_config_error_code: ErrorCode::TopicAuthorizationFailed,
            ..created
        };
    }
    CreatableTopicResult {
        num_partitions: i32::try_from(plan.partitions.len())
            .expect("the partition count is limited to one batch"),
        replication_factor: i16::try_from(plan.partitions[0].len()).unwrap_or(i16::MAX),
        configs: Some(draft.topic_configs(&plan.configs)),
        ..created
    }
}
