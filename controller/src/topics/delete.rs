//! DeleteTopics.
//!
//! Source: KIP-4; KIP-516 (by id). Who may not even know of a topic is told that it does not exist.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_metadata::acls::CLUSTER_NAME;
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::records::{
    AclOperation, ConfigRecord, ConfigResource, RemoveTopicRecord, ResourceType,
};
use kraft_bridge_protocol::Uuid;
use kraft_bridge_protocol::rpc::{
    DeletableTopic, DeleteTopicsRequest, DeleteTopicsResponse, DeletedTopic, ErrorCode,
};

use crate::decision::Refusal;
use crate::distinct::{DUPLICATE_TOPIC, Named, distinct};
use crate::draft::Draft;
use crate::mutation_quota::Allowance;

/// Deletes topics, each or says why not.
pub(crate) fn delete(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    allowance: &mut Allowance<'_>,
    version: i16,
    request: &DeleteTopicsRequest,
) -> DeleteTopicsResponse {
    let by_name = request.topic_names.iter().map(|name| DeletableTopic {
        name: Some(name.clone()),
        ..Default::default()
    });
    let asked: Vec<DeletableTopic> = by_name.chain(request.topics.iter().cloned()).collect();
    let duplicate = |topic: &DeletableTopic| match topic.name {
        Some(_) => DUPLICATE_TOPIC,
        None => "Duplicate topic id.",
    };
    let mut named = distinct(&asked, |topic| (&topic.name, topic.topic_id), duplicate);
    refuse_two_names(draft, requester, &mut named);
    let mut responses = Vec::with_capacity(named.len());
    let mut configs = Vec::new();
    for (topic, once) in named {
        responses.push(
            match delete_one(draft, requester, allowance, version, topic, once, &mut configs) {
                Ok((name, topic_id)) => DeletedTopic {
                    name: Some(name),
                    topic_id,
                    ..Default::default()
                },
                Err(refusal) => refused(topic, refusal),
            },
        );
    }
    // They have gone with their topics. Brokers from 3.8 on that read all of it at once give them to the next topic of the
    // name all the same, unless they are told of each; behind the topics, which are deleted as a whole.
    configs.into_iter().for_each(|config| draft.push(config));
    DeleteTopicsResponse {
        throttle_time_ms: allowance.throttle_time_ms(),
        responses,
        ..Default::default()
    }
}

/// Of a topic that is named both by its name and by its id, the name is refused and the id is not answered. Who may not
/// delete it is refused both, and is not told that they belong together.
fn refuse_two_names(
    draft: &Draft<'_>,
    requester: &dyn Requester,
    named: &mut Vec<Named<'_, DeletableTopic>>,
) {
    let ids: BTreeSet<Uuid> = named.iter().map(|(topic, _)| topic.topic_id).collect();
    let mut twice = BTreeSet::new();
    for (topic, once) in named.iter_mut() {
        let by_name = topic.name.as_ref().filter(|_| topic.topic_id == Uuid::ZERO);
        let id = by_name.and_then(|name| Some(draft.image.topics.get(name)?.id));
        let operations = [AclOperation::Describe, AclOperation::Delete];
        let may_all = |name: &String| operations.into_iter().all(|one| may(requester, one, name));
        if let Some(id) = id.filter(|id| ids.contains(id) && by_name.is_some_and(may_all)) {
            twice.insert(id);
            *once = Err(Refusal::new(
                ErrorCode::InvalidRequest,
                "The provided topic name maps to an ID that was already supplied.",
            ));
        }
    }
    named.retain(|(topic, _)| !twice.contains(&topic.topic_id));
}

/// Whether somebody may do so with a topic, or delete on the whole cluster.
fn may(requester: &dyn Requester, operation: AclOperation, topic: &str) -> bool {
    requester.could(AclOperation::Delete, ResourceType::Cluster, CLUSTER_NAME)
        || requester.may(operation, ResourceType::Topic, topic)
}

fn refused(topic: &DeletableTopic, refusal: Refusal) -> DeletedTopic {
    DeletedTopic {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        error_code: refusal.error,
        error_message: refusal.message,
        ..Default::default()
    }
}

fn delete_one(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    allowance: &mut Allowance<'_>,
    version: i16,
    topic: &DeletableTopic,
    once: Result<(), Refusal>,
    configs: &mut Vec<ConfigRecord>,
) -> Result<(String, Uuid), Refusal> {
    if !draft.settings.topics_may_be_deleted {
        // Clients from before version 3 do not know the error.
        return Err(match version {
            ..3 => ErrorCode::InvalidRequest.into(),
            _ => ErrorCode::TopicDeletionDisabled.into(),
        });
    }
    once?;
    let refuse = |message: &str| Err(Refusal::new(ErrorCode::InvalidRequest, message));
    let (name, id) = match (&topic.name, topic.topic_id) {
        (Some(_), id) if id != Uuid::ZERO => {
            return refuse("You may not specify both topic name and topic id.");
        }
        (None, Uuid::ZERO) => return refuse("Neither topic name nor id were specified."),
        (Some(name), _) => {
            let id = draft.image.topics.get(name).map(|topic| topic.id);
            if !may(requester, AclOperation::Describe, name) {
                return Err(ErrorCode::TopicAuthorizationFailed.into());
            }
            (name.clone(), id.ok_or(ErrorCode::UnknownTopicOrPartition)?)
        }
        (None, id) => {
            let name = draft.image.topics.name(id).ok_or(ErrorCode::UnknownTopicId)?;
            if !may(requester, AclOperation::Describe, name) {
                return Err(ErrorCode::TopicAuthorizationFailed.into());
            }
            (name.to_owned(), id)
        }
    };
    if !may(requester, AclOperation::Delete, &name) {
        return Err(ErrorCode::TopicAuthorizationFailed.into());
    }
    draft.check_record_limit()?;
    let topic = draft.image.topics.get(&name);
    allowance.take(topic.map_or(0, |topic| topic.partitions.len()))?;
    if mutant!(KeepsDeletedTopics) {
        return Ok((name, id));
    }
    let own = draft.image.configs.get(ConfigResource::Topic, &name);
    configs.extend(own.into_iter().flat_map(BTreeMap::keys).map(|key| ConfigRecord {
        resource_type: ConfigResource::Topic,
        resource_name: name.clone(),
        name: key.clone(),
        ..Default::default()
    }));
    draft.push(RemoveTopicRecord {
        topic_id: id,
        ..Default::default()
    });
    Ok((name, id))
}
