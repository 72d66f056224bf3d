//! A resource that configs belong to: who may change them, what they may be, and how the change is written.
//!
//! Source: KIP-133, KIP-339; KIP-714 (client metrics), KIP-1043 (groups); KAFKA-14136 (configs of brokers are written even
//! if they stay the same); KIP-966 (what keeps the ELR sound); KIP-1066 (cordoned log directories).

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_metadata::acls::CLUSTER_NAME;
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::{MetadataImage, as_controllers_read};
use kraft_bridge_metadata::records::{AclOperation, ConfigRecord, ConfigResource, ResourceType};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{AlteredResource, ErrorCode};
use kraft_bridge_protocol::wire::TEXT_BYTES_MAX;

use super::effective::MIN_INSYNC_REPLICAS;
use super::for_zookeeper::check_for_zookeeper;
use super::value::VALUE_TOO_LONG;
use super::{check_client_metrics, check_group, check_topic_change};
use crate::decision::Refusal;
use crate::distinct::{DUPLICATE_RESOURCE, distinct};
use crate::draft::{Draft, Size};
use crate::{partitions, topics};

/// Directories of a broker that get no new replicas; `*` for all.
const CORDONED_LOG_DIRS: &str = "cordoned.log.dirs";

/// What shall become of each config of a resource: a value, or none.
pub(super) type Changes = BTreeMap<String, Option<String>>;

/// The kind and the name of a resource as a request has them, and what shall become of its configs.
type Plan<'a> = ((i8, &'a str), Result<(ConfigResource, Changes), Refusal>);

/// Changes the configs of each resource that a request names, or says why not; a request that is too large is refused as
/// a whole.
///
/// `key` tells the kind and the name of a resource, `changes` what is asked for.
pub(super) fn change_each<'a, R>(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    resources: &'a [R],
    key: impl Fn(&'a R) -> (i8, &'a str),
    changes: impl Fn(&Draft<'_>, ConfigResource, &'a R) -> Result<Changes, Refusal>,
    validate_only: bool,
) -> Vec<AlteredResource> {
    let plan = |draft: &Draft<'_>, resource| {
        let (resource_type, name) = key(resource);
        let kind = admit(requester, resource_type, name)?;
        let changes = changes(draft, kind, resource)?;
        check_changes(draft, requester, kind, name, &changes)?;
        Ok((kind, written(draft, kind, name, changes)))
    };
    let plans: Vec<Plan<'_>> = distinct(resources, &key, |_| DUPLICATE_RESOURCE)
        .into_iter()
        .map(|(resource, once)| (key(resource), once.and_then(|()| plan(draft, resource))))
        .collect();
    let is_elr_enabled = draft.is_elr_enabled();
    let sizes = plans
        .iter()
        .filter_map(|((_, name), plan)| Some((name, &plan.as_ref().ok()?.1)))
        .filter(|(_, changes)| !changes.is_empty())
        .map(|(name, changes)| size(name, changes, is_elr_enabled));
    let fits = draft.make_room(sizes);
    let mut responses = Vec::with_capacity(plans.len());
    for ((resource_type, name), plan) in plans {
        let done = fits.clone().and(plan).map(|(kind, changes)| {
            if !validate_only {
                write(draft, kind, name, changes);
            }
        });
        let refusal = done.err();
        responses.push(AlteredResource {
            error_code: refusal.as_ref().map_or(ErrorCode::None, |refusal| refusal.error),
            error_message: refusal.and_then(|refusal| refusal.message),
            resource_type,
            resource_name: name.to_owned(),
            ..Default::default()
        });
    }
    responses
}

/// Of each config, and of what they may empty.
fn size(name: &str, changes: &Changes, is_elr_enabled: bool) -> Size {
    let configs = changes.iter().map(|(key, value)| {
        let value = value.as_ref().map_or(0, String::len);
        Size::record(name.len() + key.len() + value)
    });
    let empties = is_elr_enabled && changes.contains_key(MIN_INSYNC_REPLICAS);
    let emptied = empties.then(|| Size::record(name.len()));
    configs.chain(emptied).sum()
}

/// The kind of resource, if who asks may change its configs.
fn admit(requester: &dyn Requester, resource_type: i8, name: &str) -> Result<ConfigResource, Refusal> {
    let kind = ConfigResource::from_code(resource_type).ok_or_else(|| {
        Refusal::new(
            ErrorCode::UnsupportedVersion,
            format!("Unknown resource type {resource_type}."),
        )
    })?;
    let (resource_type, resource, error) = match kind {
        ConfigResource::Topic => (ResourceType::Topic, name, ErrorCode::TopicAuthorizationFailed),
        ConfigResource::Group => (ResourceType::Group, name, ErrorCode::GroupAuthorizationFailed),
        ConfigResource::Broker | ConfigResource::BrokerLogger | ConfigResource::ClientMetrics => (
            ResourceType::Cluster,
            CLUSTER_NAME,
            ErrorCode::ClusterAuthorizationFailed,
        ),
    };
    if !requester.may(AclOperation::AlterConfigs, resource_type, resource) {
        return Err(error.into());
    }
    if kind == ConfigResource::BrokerLogger {
        return Err(Refusal::new(
            ErrorCode::InvalidRequest,
            "what a controller logs is set by RUST_LOG when it starts",
        ));
    }
    Ok(kind)
}

/// Whether there can be such changes: as Kafka does, first the name is looked at, then the configs that would be, and
/// only then whether the resource is there.
fn check_changes(
    draft: &Draft<'_>,
    requester: &dyn Requester,
    kind: ConfigResource,
    name: &str,
    changes: &Changes,
) -> Result<(), Refusal> {
    check_lengths(changes)?;
    match kind {
        ConfigResource::Broker | ConfigResource::BrokerLogger => {
            check_min_insync_replicas(draft, name, changes)?;
            check_cordoned(draft, requester, name, changes)?;
            check_for_zookeeper(draft, changes)?;
            check_broker(draft, name)
        }
        ConfigResource::Topic => {
            check_topic_name(name)?;
            check_topic_change(draft, name, changed(draft, kind, name, changes))?;
            check_topic_exists(draft.image, name)
        }
        ConfigResource::ClientMetrics => {
            check_named(name, "Subscription name can't be empty")?;
            check_client_metrics(&changed(draft, kind, name, changes))
        }
        ConfigResource::Group => {
            check_named(name, "Default group resources are not allowed.")?;
            check_group(draft, &changed(draft, kind, name, changes))
        }
    }
}

/// Whether a record can hold the values: what is added to a list may make it too long.
fn check_lengths(changes: &Changes) -> Result<(), Refusal> {
    let is_too_long = |value: &String| value.len() > TEXT_BYTES_MAX;
    match changes.values().flatten().any(is_too_long) {
        true => Err(Refusal::new(ErrorCode::InvalidConfig, VALUE_TOO_LONG)),
        false => Ok(()),
    }
}

pub(super) fn check_named(name: &str, message: &str) -> Result<(), Refusal> {
    match name.is_empty() {
        true => Err(Refusal::new(ErrorCode::InvalidRequest, message)),
        false => Ok(()),
    }
}

fn check_topic_name(name: &str) -> Result<(), Refusal> {
    check_named(name, "Default topic resources are not allowed.")?;
    topics::check_name(name)
}

pub(super) fn check_topic_exists(image: &MetadataImage, name: &str) -> Result<(), Refusal> {
    image.topics.get(name).map(|_| ()).ok_or_else(|| {
        Refusal::new(
            ErrorCode::UnknownTopicOrPartition,
            format!("The topic '{name}' does not exist."),
        )
    })
}

/// Whether there is such a broker or controller; the empty name is that of all brokers.
fn check_broker(draft: &Draft<'_>, name: &str) -> Result<(), Refusal> {
    if name.is_empty() {
        return Ok(());
    }
    let invalid = |message| Err(Refusal::new(ErrorCode::InvalidRequest, message));
    let id = match name.parse() {
        Ok(id @ 0..) => NodeId(id),
        Ok(_) => return invalid("Invalid negative broker ID."),
        Err(_) => return invalid("Unable to parse broker name as a base 10 number."),
    };
    let is_there = draft.image.brokers.contains_key(&id)
        || draft.image.controllers.contains_key(&id)
        || draft.settings.node_id == id;
    is_there.then_some(()).ok_or_else(|| {
        Refusal::new(
            ErrorCode::BrokerIdNotRegistered,
            format!("No node with id {id} found."),
        )
    })
}

/// The configs as they would be.
fn changed(
    draft: &Draft<'_>,
    kind: ConfigResource,
    name: &str,
    changes: &Changes,
) -> BTreeMap<String, String> {
    let mut configs = draft.image.configs.get(kind, name).cloned().unwrap_or_default();
    for (name, value) in changes {
        match value {
            Some(value) => configs.insert(name.clone(), value.clone()),
            None => configs.remove(name),
        };
    }
    configs
}

/// With eligible leaders every controller must count the same replicas as enough.
fn check_min_insync_replicas(draft: &Draft<'_>, name: &str, changes: &Changes) -> Result<(), Refusal> {
    match changes
        .get(MIN_INSYNC_REPLICAS)
        .filter(|_| draft.is_elr_enabled())
    {
        Some(_) if !name.is_empty() => Err(Refusal::new(
            ErrorCode::InvalidConfig,
            "Broker-level min.insync.replicas cannot be altered while ELR is enabled.",
        )),
        Some(None) => Err(Refusal::new(
            ErrorCode::InvalidConfig,
            "Cluster-level min.insync.replicas cannot be removed while ELR is enabled.",
        )),
        _ => Ok(()),
    }
}

/// Brokers know their log directories, and controllers do not: who asks these directly can only take some from the list.
fn check_cordoned(
    draft: &Draft<'_>,
    requester: &dyn Requester,
    name: &str,
    changes: &Changes,
) -> Result<(), Refusal> {
    let Some(then) = changes.get(CORDONED_LOG_DIRS) else {
        return Ok(());
    };
    let refuse = |message: &str| Err(Refusal::new(ErrorCode::InvalidConfig, message));
    if then.is_some() && draft.level() < MetadataVersion::CORDONED_DIRECTORIES {
        return refuse(
            "The cordoned.log.dirs configuration value cannot be set because it requires metadata.version >= 4.3-IV0",
        );
    }
    let configs = draft.image.configs.get(ConfigResource::Broker, name);
    let now = configs.and_then(|configs| configs.get(CORDONED_LOG_DIRS));
    let [now, then] = [now, then.as_ref()].map(|list| {
        let directories = list.map_or("", String::as_str).split(',').map(str::trim);
        directories
            .filter(|directory| !directory.is_empty())
            .collect::<BTreeSet<_>>()
    });
    match requester.is_forwarded() || then.is_subset(&now) {
        true => Ok(()),
        false => refuse(
            "When updating cordoned.log.dirs via controllers,  the new value must be a subset of the current configuration \
             value.",
        ),
    }
}

/// The changes that are written down.
fn written(draft: &Draft<'_>, kind: ConfigResource, resource: &str, changes: Changes) -> Changes {
    let now = draft.image.configs.get(kind, resource);
    let is_other = |name: &String, value: &Option<String>| {
        // A broker looks at its files again when it is told of a config, even of the same value.
        kind == ConfigResource::Broker || now.and_then(|now| now.get(name)) != value.as_ref()
    };
    let readable = changes.into_iter().map(|(name, value)| {
        let value = value.map(|value| as_controllers_read(&name, value));
        (name, value)
    });
    readable.filter(|(name, value)| is_other(name, value)).collect()
}

fn write(draft: &mut Draft<'_>, kind: ConfigResource, resource: &str, changes: Changes) {
    let mut touches_elr = false;
    for (name, value) in changes {
        touches_elr |= name == MIN_INSYNC_REPLICAS;
        draft.push(ConfigRecord {
            resource_type: kind,
            resource_name: resource.to_owned(),
            name,
            value,
            ..Default::default()
        });
    }
    if touches_elr && draft.is_elr_enabled() {
        let topic = match kind {
            ConfigResource::Topic => resource,
            _ => "",
        };
        partitions::forget_eligible(draft, topic);
    }
}
