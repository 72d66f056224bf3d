//! Authorizes, validates and writes config changes. Shared by both alter APIs.
//!
//! Source: KIP-133, KIP-339; KIP-714 (client metrics), KIP-1043 (groups); KAFKA-14136 (broker configs are
//! written even if unchanged); KIP-966 (ELR invariants); KIP-1066 (cordoned log directories).

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_metadata::acls::CLUSTER_NAME;
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::{MetadataImage, normalize_config_value};
use kraft_bridge_metadata::records::{AclOperation, ConfigRecord, ConfigResource, ResourceType};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::properties::list_elements;
use kraft_bridge_protocol::rpc::{AlterConfigsResourceResponse, ErrorCode};
use kraft_bridge_protocol::wire::STRING_BYTES_MAX;

use super::effective::MIN_INSYNC_REPLICAS;
use super::value::VALUE_TOO_LONG;
use super::zk_compat::{check_compaction, check_zk_compatible};
use super::{check_client_metrics, check_group, check_topic, client_metrics, group, remote_storage, topic};
use crate::decision::{ApiError, invalid_config, invalid_request};
use crate::distinct::{DUPLICATE_RESOURCE, distinct};
use crate::draft::{Draft, Size};
use crate::{partitions, topics};

/// Log directories of a broker that get no new replicas; `*` for all.
const CORDONED_LOG_DIRS: &str = "cordoned.log.dirs";

/// New value for each config of a resource; `None` removes the config.
pub(super) type Changes = BTreeMap<String, Option<String>>;

/// A resource's type and name from the request, and its validated changes.
type Plan<'a> = ((i8, &'a str), Result<(ConfigResource, Changes), ApiError>);

/// Alters the configs of each resource, with one result per resource. If the records exceed one batch, all
/// resources fail.
///
/// `key` returns a resource's type and name, and `changes` its requested changes.
pub(super) fn alter_resources<'a, R>(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    resources: &'a [R],
    key: impl Fn(&'a R) -> (i8, &'a str),
    changes: impl Fn(&Draft<'_>, ConfigResource, &'a R) -> Result<Changes, ApiError>,
    validate_only: bool,
) -> Vec<AlterConfigsResourceResponse> {
    let plan = |draft: &Draft<'_>, resource| {
        let (resource_type, name) = key(resource);
        let kind = authorize(requester, resource_type, name)?;
        let changes = changes(draft, kind, resource)?;
        check_changes(draft, requester, kind, name, &changes)?;
        Ok((kind, effective_changes(draft, kind, name, changes)))
    };
    let plans: Vec<Plan<'_>> = distinct(resources, &key, |_| DUPLICATE_RESOURCE)
        .into_iter()
        .map(|(resource, unique)| (key(resource), unique.and_then(|()| plan(draft, resource))))
        .collect();
    let is_elr_enabled = draft.is_elr_enabled();
    let sizes = plans
        .iter()
        .filter_map(|((_, name), plan)| Some((name, &plan.as_ref().ok()?.1)))
        .filter(|(_, changes)| !changes.is_empty())
        .map(|(name, changes)| size(name, changes, is_elr_enabled));
    let fits = draft.reserve(sizes);
    let mut responses = Vec::with_capacity(plans.len());
    for ((resource_type, name), plan) in plans {
        let result = fits.clone().and(plan).map(|(kind, changes)| {
            if !validate_only {
                write(draft, kind, name, changes);
            }
        });
        let error = result.err();
        responses.push(AlterConfigsResourceResponse {
            error_code: error.as_ref().map_or(ErrorCode::None, |error| error.code),
            error_message: error.and_then(|error| error.message),
            resource_type,
            resource_name: name.to_owned(),
            ..Default::default()
        });
    }
    responses
}

/// Returns the size of the config records, and of the `ClearElrRecord` that they may require.
fn size(name: &str, changes: &Changes, is_elr_enabled: bool) -> Size {
    let configs = changes.iter().map(|(key, value)| {
        let value = value.as_ref().map_or(0, String::len);
        Size::record(name.len() + key.len() + value)
    });
    let clears_elr = is_elr_enabled && changes.contains_key(MIN_INSYNC_REPLICAS);
    let clear_record = clears_elr.then(|| Size::record(name.len()));
    configs.chain(clear_record).sum()
}

/// Authorizes `AlterConfigs` on the resource and returns its type.
fn authorize(requester: &dyn Requester, resource_type: i8, name: &str) -> Result<ConfigResource, ApiError> {
    let kind = ConfigResource::from_code(resource_type).ok_or_else(|| {
        ApiError::new(
            ErrorCode::UnsupportedVersion,
            format!("Unknown resource type {resource_type}."),
        )
    })?;
    check_permission(requester, AclOperation::AlterConfigs, Some(kind), name)?;
    if kind == ConfigResource::BrokerLogger {
        return Err(invalid_request(
            "controller log levels cannot be changed at runtime; set RUST_LOG and restart the controller",
        ));
    }
    Ok(kind)
}

/// Authorizes `operation` on a topic or group, and on the cluster for any other resource.
pub(super) fn check_permission(
    requester: &dyn Requester,
    operation: AclOperation,
    kind: Option<ConfigResource>,
    name: &str,
) -> Result<(), ErrorCode> {
    let (resource_type, name, error) = match kind {
        Some(ConfigResource::Topic) => (ResourceType::Topic, name, ErrorCode::TopicAuthorizationFailed),
        Some(ConfigResource::Group) => (ResourceType::Group, name, ErrorCode::GroupAuthorizationFailed),
        _ => (
            ResourceType::Cluster,
            CLUSTER_NAME,
            ErrorCode::ClusterAuthorizationFailed,
        ),
    };
    let is_allowed = requester.authorize(operation, resource_type, name);
    is_allowed.then_some(()).ok_or(error)
}

/// Validates changes in Kafka's order: the resource name, the resulting configs, then the resource's
/// existence.
fn check_changes(
    draft: &Draft<'_>,
    requester: &dyn Requester,
    kind: ConfigResource,
    name: &str,
    changes: &Changes,
) -> Result<(), ApiError> {
    check_lengths(changes)?;
    check_compaction(draft, kind, name, changes)?;
    match kind {
        ConfigResource::Broker | ConfigResource::BrokerLogger => {
            check_min_insync_replicas(draft, name, changes)?;
            check_cordoned(draft, requester, name, changes)?;
            check_zk_compatible(draft, changes)?;
            check_broker(draft, name)
        }
        ConfigResource::Topic => {
            check_not_empty(name, "Default topic resources are not allowed.")?;
            topics::check_name(name)?;
            let release = draft.release();
            let configs = merged(draft, kind, name, changes, |key| {
                topic::kind(key, release).is_some()
            });
            check_topic(draft, &configs)?;
            let set = changes.iter().filter(|(_, value)| value.is_some());
            topic::check_not_removed(draft, set.map(|(key, _)| key))?;
            remote_storage::check_disable(draft.image.configs.get(kind, name), &configs)?;
            check_topic_exists(draft.image, name)
        }
        ConfigResource::ClientMetrics => {
            check_not_empty(name, "Subscription name can't be empty")?;
            check_client_metrics(&merged(draft, kind, name, changes, client_metrics::is_known))
        }
        ConfigResource::Group => {
            check_not_empty(name, "Default group resources are not allowed.")?;
            check_group(draft, &merged(draft, kind, name, changes, group::is_known))
        }
    }
}

/// Checks that the values fit in a record. Appending to a list can exceed the limit.
fn check_lengths(changes: &Changes) -> Result<(), ApiError> {
    let is_too_long = |value: &String| value.len() > STRING_BYTES_MAX;
    if changes.values().flatten().any(is_too_long) {
        Err(invalid_config(VALUE_TOO_LONG))
    } else {
        Ok(())
    }
}

pub(super) fn check_not_empty(name: &str, message: &str) -> Result<(), ApiError> {
    if name.is_empty() {
        Err(invalid_request(message))
    } else {
        Ok(())
    }
}

pub(super) fn check_topic_exists(image: &MetadataImage, name: &str) -> Result<(), ApiError> {
    image.topics.get(name).map(|_| ()).ok_or_else(|| {
        ApiError::new(
            ErrorCode::UnknownTopicOrPartition,
            format!("The topic '{name}' does not exist."),
        )
    })
}

/// Checks that the broker or controller exists. An empty name is the cluster-wide default.
fn check_broker(draft: &Draft<'_>, name: &str) -> Result<(), ApiError> {
    if name.is_empty() {
        return Ok(());
    }
    let invalid = |message| Err(invalid_request(message));
    let id = match name.parse() {
        Ok(id @ 0..) => NodeId(id),
        Ok(_) => return invalid("Invalid negative broker ID."),
        Err(_) => return invalid("Unable to parse broker name as a base 10 number."),
    };
    let exists = draft.image.brokers.contains_key(&id)
        || draft.image.controllers.contains_key(&id)
        || draft.settings.node_id == id;
    exists.then_some(()).ok_or_else(|| {
        ApiError::new(
            ErrorCode::BrokerIdNotRegistered,
            format!("No node with id {id} found."),
        )
    })
}

/// Returns the resource's configs with the changes applied.
///
/// Omits unknown configs that keep their value, so that they do not block other changes. An older or a newer
/// release wrote them, and brokers that do not know them ignore them.
fn merged(
    draft: &Draft<'_>,
    kind: ConfigResource,
    name: &str,
    changes: &Changes,
    is_known: impl Fn(&str) -> bool,
) -> BTreeMap<String, String> {
    let current = draft.image.configs.get(kind, name);
    let mut configs = current.cloned().unwrap_or_default();
    for (name, value) in changes {
        match value {
            Some(value) => configs.insert(name.clone(), value.clone()),
            None => configs.remove(name),
        };
    }
    configs.retain(|key, value| is_known(key) || current.and_then(|current| current.get(key)) != Some(value));
    configs
}

/// Checks that `min.insync.replicas` stays the same on all controllers, as ELR requires.
fn check_min_insync_replicas(draft: &Draft<'_>, name: &str, changes: &Changes) -> Result<(), ApiError> {
    match changes
        .get(MIN_INSYNC_REPLICAS)
        .filter(|_| draft.is_elr_enabled())
    {
        Some(_) if !name.is_empty() => Err(invalid_config(
            "Broker-level min.insync.replicas cannot be altered while ELR is enabled.",
        )),
        Some(None) => Err(invalid_config(
            "Cluster-level min.insync.replicas cannot be removed while ELR is enabled.",
        )),
        _ => Ok(()),
    }
}

/// Controllers cannot validate directory paths, so a request sent to them directly can only uncordon
/// directories.
fn check_cordoned(
    draft: &Draft<'_>,
    requester: &dyn Requester,
    name: &str,
    changes: &Changes,
) -> Result<(), ApiError> {
    let Some(requested) = changes.get(CORDONED_LOG_DIRS) else {
        return Ok(());
    };
    let reject = |message: &str| Err(invalid_config(message));
    if requested.is_some() && draft.metadata_version() < MetadataVersion::CORDONED_DIRECTORIES {
        return reject(
            "The cordoned.log.dirs configuration value cannot be set because it requires metadata.version \
             >= 4.3-IV0",
        );
    }
    let configs = draft.image.configs.get(ConfigResource::Broker, name);
    let current = configs.and_then(|configs| configs.get(CORDONED_LOG_DIRS));
    let [current, requested] = [current, requested.as_ref()]
        .map(|list| list_elements(list.map_or("", String::as_str)).collect::<BTreeSet<_>>());
    if requester.is_forwarded() || requested.is_subset(&current) {
        Ok(())
    } else {
        reject(
            "When updating cordoned.log.dirs via controllers,  the new value must be a subset of the \
         current configuration value.",
        )
    }
}

/// Returns the changes that need a record.
fn effective_changes(draft: &Draft<'_>, kind: ConfigResource, resource: &str, changes: Changes) -> Changes {
    let current = draft.image.configs.get(kind, resource);
    let is_changed = |name: &String, value: &Option<String>| {
        // A config record makes a broker reload its files, even if the value is unchanged.
        kind == ConfigResource::Broker || current.and_then(|current| current.get(name)) != value.as_ref()
    };
    let normalized = changes.into_iter().map(|(name, value)| {
        let value = value.map(|value| normalize_config_value(&name, value));
        (name, value)
    });
    normalized
        .filter(|(name, value)| is_changed(name, value))
        .collect()
}

fn write(draft: &mut Draft<'_>, kind: ConfigResource, resource: &str, changes: Changes) {
    let mut touches_elr = false;
    for (name, value) in changes {
        touches_elr |= name == MIN_INSYNC_REPLICAS;
        draft.push(ConfigRecord::new(kind, resource, &name, value));
    }
    if touches_elr && draft.is_elr_enabled() {
        let topic = match kind {
            ConfigResource::Topic => resource,
            _ => "",
        };
        partitions::clear_elrs(draft, topic);
    }
}
