//! The commands that apply ZooKeeper's value of an entity through the Admin API. Each comes with the name of its entity.

use kraft_bridge_protocol::{NodeId, PartitionId};
use serde_json::json;

use crate::diff::{DiffItem, DiffValue, Entity};
use crate::legacy::direct_writes::{DirectWrite, Tool};
use crate::legacy::paths::{acl_path, topic_path};
use crate::legacy::{
    AclSet, Acls, ConfigMap, LegacyCluster, QuotaEntity, QuotaName, ResourcePattern, ResourceType, Topic,
    scram,
};
use crate::secrets::is_shown;

/// Stands for a value that is not recorded.
const HIDDEN: &str = "VALUE";

/// Returns the command for a difference; `None` if only a controller changes that field.
pub(super) fn repeat(item: &DiffItem, observed: &LegacyCluster) -> Option<(String, DirectWrite)> {
    let value = item.zookeeper.as_ref().map(|value| match value {
        DiffValue::Plain(text) => text.clone(),
        DiffValue::Secret(_) => HIDDEN.to_owned(),
    });
    let (noun, selector, key, value) = match &item.entity {
        // The log has deleted the topic and created it again, or a tool has dropped the id.
        Entity::Topic(_) if item.field == Some("id") => return None,
        Entity::Topic(name) => return Some((topic_entity(name), topic(name, observed))),
        Entity::Partition(name, id) => return partition(name, *id, item.field, observed),
        Entity::TopicConfig(name, key) => ("topic", select("topics", Some(name)), key.as_str(), value),
        Entity::BrokerConfig(id, key) => {
            let id = id.map(|id| id.to_string());
            (
                "the config of",
                select("brokers", id.as_ref()),
                key.as_str(),
                value,
            )
        }
        Entity::Quota(entity, key) => ("the quota of", select_client(entity), key.as_str(), value),
        Entity::Scram(user, mechanism) => {
            let credential = observed.scram.get(&(user.clone(), *mechanism));
            let value = credential
                .map(|credential| format!("iterations={},password=PASSWORD", credential.iterations));
            ("user", select("users", Some(user)), scram::key(*mechanism), value)
        }
        _ => return None,
    };
    let change = match value {
        Some(value) if value.contains(',') => ["--add-config".to_owned(), format!("{key}=[{value}]")],
        Some(value) => ["--add-config".to_owned(), format!("{key}={value}")],
        None => ["--delete-config", key].map(str::to_owned),
    };
    let write = DirectWrite {
        path: item.entity.path(),
        tool: Tool::Configs,
        arguments: [words(&["--alter"]), selector, change.into()].concat(),
    };
    Some((format!("{noun} {}", item.entity), write))
}

/// Returns the name of a topic as an entity that is created or deleted.
pub(super) fn topic_entity(name: &str) -> String {
    format!("topic {name}")
}

pub(super) fn create_topic(name: &str, topic: &Topic, configs: Option<&ConfigMap>) -> DirectWrite {
    let first = topic.partitions.scan().next();
    let replicas = first.map_or(0, |(_, partition)| partition.replicas.len());
    let (partitions, replicas) = (topic.partitions.len().to_string(), replicas.to_string());
    let mut write = for_topic(
        name,
        &[
            "--create",
            "--partitions",
            &partitions,
            "--replication-factor",
            &replicas,
        ],
    );
    for (key, value) in configs.into_iter().flatten() {
        let value = if is_shown(key, value) { value } else { HIDDEN };
        write
            .arguments
            .extend(["--config".to_owned(), format!("{key}={value}")]);
    }
    write
}

pub(super) fn reassign(topic: &str, id: PartitionId, replicas: &[NodeId]) -> (String, DirectWrite) {
    let document =
        json!({"version": 1, "partitions": [{"topic": topic, "partition": id, "replicas": replicas}]});
    let write = DirectWrite {
        path: topic_path(topic),
        tool: Tool::ReassignPartitions(document.to_string()),
        arguments: words(&[
            "--execute",
            "--additional",
            "--reassignment-json-file",
            "/dev/stdin",
        ]),
    };
    (format!("the replicas of {topic}-{id}"), write)
}

/// Returns a command for each entry of `pattern` that only one side has.
pub(super) fn acls(pattern: &ResourcePattern, zookeeper: &Acls, kraft: &Acls) -> Vec<(String, DirectWrite)> {
    let empty = AclSet::default();
    let [zookeeper, kraft] = [zookeeper, kraft].map(|acls| acls.get(pattern).unwrap_or(&empty));
    let added = zookeeper.difference(kraft).map(|acl| (words(&["--add"]), acl));
    let removed = kraft
        .difference(zookeeper)
        .map(|acl| (words(&["--remove", "--force"]), acl));
    let commands = added.chain(removed).map(|(action, acl)| {
        let permission = acl.permission.name().to_lowercase();
        let entry = words(&[
            &format!("--{permission}-principal"),
            &acl.principal,
            &format!("--{permission}-host"),
            &acl.host,
            "--operation",
            acl.operation.name(),
        ]);
        let write = DirectWrite {
            path: acl_path(pattern),
            tool: Tool::Acls,
            arguments: [action, entry, select_resource(pattern)].concat(),
        };
        (format!("the ACL {acl} on {pattern}"), write)
    });
    commands.collect()
}

fn topic(name: &str, observed: &LegacyCluster) -> DirectWrite {
    match observed.live_topic(name) {
        Some(topic) => create_topic(name, topic, observed.topic_configs.get(name)),
        None => for_topic(name, &["--delete"]),
    }
}

fn partition(
    name: &str,
    id: PartitionId,
    field: Option<&str>,
    observed: &LegacyCluster,
) -> Option<(String, DirectWrite)> {
    let partitions = &observed.topics.get(name)?.partitions;
    match field {
        None => {
            let write = for_topic(name, &["--alter", "--partitions", &partitions.len().to_string()]);
            Some((format!("the partitions of {name}"), write))
        }
        Some("replicas") => Some(reassign(name, id, &partitions.get(&id)?.replicas)),
        Some(_) => None,
    }
}

fn for_topic(name: &str, action: &[&str]) -> DirectWrite {
    // Except with `--create`, the tool takes the name for a regular expression.
    let name_or_pattern = if action.contains(&"--create") {
        name.to_owned()
    } else {
        name.replace('.', "[.]")
    };
    DirectWrite {
        path: topic_path(name),
        tool: Tool::Topics,
        arguments: [words(&["--topic", &name_or_pattern]), words(action)].concat(),
    }
}

/// Returns the arguments for an entity of `kafka-configs.sh`; `None` is the default entity.
fn select(entity_type: &str, name: Option<&String>) -> Vec<String> {
    match name {
        Some(name) => words(&["--entity-type", entity_type, "--entity-name", name]),
        None => words(&["--entity-type", entity_type, "--entity-default"]),
    }
}

fn select_client(entity: &QuotaEntity) -> Vec<String> {
    let part = |entity_type, name: &QuotaName| match name {
        QuotaName::Named(name) => select(entity_type, Some(name)),
        QuotaName::Default => select(entity_type, None),
    };
    match entity {
        QuotaEntity::User(user) => part("users", user),
        QuotaEntity::Client(client) => part("clients", client),
        QuotaEntity::UserClient(user, client) => [part("users", user), part("clients", client)].concat(),
        QuotaEntity::Ip(address) => part("ips", address),
    }
}

fn select_resource(pattern: &ResourcePattern) -> Vec<String> {
    let option = match pattern.resource_type {
        ResourceType::Cluster => return words(&["--cluster"]),
        ResourceType::Topic => "--topic",
        ResourceType::Group => "--group",
        ResourceType::TransactionalId => "--transactional-id",
        ResourceType::DelegationToken => "--delegation-token",
        ResourceType::User => "--user-principal",
    };
    let pattern_type = pattern.pattern_type.name().to_lowercase();
    words(&[option, &pattern.name, "--resource-pattern-type", &pattern_type])
}

fn words(words: &[&str]) -> Vec<String> {
    words.iter().map(|&word| word.to_owned()).collect()
}
