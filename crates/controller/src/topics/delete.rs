//! DeleteTopics.
//!
//! Source: KIP-4; KIP-516 (by id). A client without `Describe` on a topic name cannot learn whether it
//! exists.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_metadata::acls::CLUSTER_NAME;
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::records::{
    AclOperation, ConfigRecord, ConfigResource, RemoveTopicRecord, ResourceType,
};
use kraft_bridge_protocol::Uuid;
use kraft_bridge_protocol::rpc::{
    DeletableTopic, DeletableTopicResult, DeleteTopicsRequest, DeleteTopicsResponse, ErrorCode,
};

use crate::decision::{ApiError, invalid_request};
use crate::distinct::{DUPLICATE_TOPIC, Deduplicated, distinct};
use crate::draft::Draft;
use crate::mutation_quota::MutationQuota;

/// Handles DeleteTopics, with one result per topic.
pub(crate) fn delete(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    quota: &mut MutationQuota<'_>,
    version: i16,
    request: &DeleteTopicsRequest,
) -> DeleteTopicsResponse {
    let requested: Vec<DeletableTopic> = request.all_topics().collect();
    let duplicate = |topic: &DeletableTopic| match topic.name {
        Some(_) => DUPLICATE_TOPIC,
        None => "Duplicate topic id.",
    };
    let mut entries = distinct(&requested, |topic| (&topic.name, topic.topic_id), duplicate);
    reject_name_and_id(draft, requester, &mut entries);
    let mut responses = Vec::with_capacity(entries.len());
    let mut configs = Vec::new();
    for (topic, unique) in entries {
        responses.push(
            match delete_one(draft, requester, quota, version, topic, unique, &mut configs) {
                Ok((name, topic_id)) => DeletableTopicResult {
                    name: Some(name),
                    topic_id,
                    ..Default::default()
                },
                Err(error) => topic.error_result(error),
            },
        );
    }
    // Removing a topic removes its configs, but brokers from 3.8 on that replay everything in one delta apply
    // them to the next topic with that name unless each is removed explicitly. These records come last, so
    // that the topic removals stay in one batch.
    configs.into_iter().for_each(|config| draft.push(config));
    DeleteTopicsResponse {
        throttle_time_ms: quota.throttle_time_ms(),
        responses,
        ..Default::default()
    }
}

/// Rejects a topic that is given by both name and id: the name gets an error and the id no result. An
/// unauthorized client gets an error for each, so it cannot learn that they refer to the same topic.
fn reject_name_and_id(
    draft: &Draft<'_>,
    requester: &dyn Requester,
    entries: &mut Vec<Deduplicated<'_, DeletableTopic>>,
) {
    let ids: BTreeSet<Uuid> = entries.iter().map(|(topic, _)| topic.topic_id).collect();
    let mut duplicates = BTreeSet::new();
    for (topic, unique) in entries.iter_mut() {
        let by_name = topic.name.as_ref().filter(|_| topic.topic_id == Uuid::ZERO);
        let id = by_name.and_then(|name| Some(draft.image.topics.get(name)?.id));
        let operations = [AclOperation::Describe, AclOperation::Delete];
        let can_delete = |name: &String| {
            operations
                .into_iter()
                .all(|operation| is_authorized(requester, operation, name))
        };
        if let Some(id) = id.filter(|id| ids.contains(id) && by_name.is_some_and(can_delete)) {
            duplicates.insert(id);
            *unique = Err(invalid_request(
                "The provided topic name maps to an ID that was already supplied.",
            ));
        }
    }
    entries.retain(|(topic, _)| !duplicates.contains(&topic.topic_id));
}

/// Returns true if the requester has `operation` on the topic, or `Delete` on the cluster.
fn is_authorized(requester: &dyn Requester, operation: AclOperation, topic: &str) -> bool {
    requester.authorize_silently(AclOperation::Delete, ResourceType::Cluster, CLUSTER_NAME)
        || requester.authorize(operation, ResourceType::Topic, topic)
}

fn delete_one(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    quota: &mut MutationQuota<'_>,
    version: i16,
    topic: &DeletableTopic,
    unique: Result<(), ApiError>,
    configs: &mut Vec<ConfigRecord>,
) -> Result<(String, Uuid), ApiError> {
    if !draft.settings.delete_topic_enabled {
        // Clients before version 3 do not know `TOPIC_DELETION_DISABLED`.
        return Err(match version {
            ..3 => ErrorCode::InvalidRequest.into(),
            _ => ErrorCode::TopicDeletionDisabled.into(),
        });
    }
    unique?;
    let reject = |message: &str| Err(invalid_request(message));
    let (name, id) = match (&topic.name, topic.topic_id) {
        (Some(_), id) if id != Uuid::ZERO => {
            return reject("You may not specify both topic name and topic id.");
        }
        (None, Uuid::ZERO) => return reject("Neither topic name nor id were specified."),
        (Some(name), _) => (name.clone(), draft.image.topics.get(name).map(|topic| topic.id)),
        (None, id) => {
            let name = draft.image.topics.name(id).ok_or(ErrorCode::UnknownTopicId)?;
            (name.to_owned(), Some(id))
        }
    };
    if !is_authorized(requester, AclOperation::Describe, &name) {
        return Err(ErrorCode::TopicAuthorizationFailed.into());
    }
    let id = id.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    if !is_authorized(requester, AclOperation::Delete, &name) {
        return Err(ErrorCode::TopicAuthorizationFailed.into());
    }
    draft.check_record_limit()?;
    let topic = draft.image.topics.get(&name);
    quota.consume(topic.map_or(0, |topic| topic.partitions.len()))?;
    if mutant!(SkipsTopicDeletion) {
        return Ok((name, id));
    }
    let overrides = draft.image.configs.get(ConfigResource::Topic, &name);
    let keys = overrides.into_iter().flat_map(BTreeMap::keys);
    configs.extend(keys.map(|key| ConfigRecord::new(ConfigResource::Topic, &name, key, None)));
    draft.push(RemoveTopicRecord {
        topic_id: id,
        ..Default::default()
    });
    Ok((name, id))
}
