//! Znode paths of topics, configs, quotas, tokens and ACLs.

use kraft_bridge_metadata::acls::ResourcePattern;
use kraft_bridge_metadata::records::PatternType;
use kraft_bridge_protocol::{NodeId, PartitionId};

use super::configs::DEFAULT_ENTITY;
use super::{QuotaEntity, QuotaName};
use crate::znode::sanitizer;

/// The znode of a topic.
pub(crate) fn topic_path(topic: &str) -> String {
    format!("/brokers/topics/{topic}")
}

/// The znode of a partition's state.
pub(crate) fn state_path(topic: &str, partition: PartitionId) -> String {
    format!("/brokers/topics/{topic}/partitions/{partition}/state")
}

/// The znode of a topic's configs.
pub(crate) fn topic_config_path(topic: &str) -> String {
    format!("/config/topics/{topic}")
}

/// The znode of a broker's configs, `None` for the default of all.
pub(crate) fn broker_config_path(broker: Option<NodeId>) -> String {
    let name = broker.map_or_else(|| DEFAULT_ENTITY.to_owned(), |id| id.to_string());
    format!("/config/brokers/{name}")
}

/// The znode of a delegation token.
pub(crate) fn token_path(id: &str) -> String {
    format!("/delegation_token/tokens/{id}")
}

/// The znode of a user's quotas and SCRAM credentials.
pub(crate) fn user_path(user: &QuotaName) -> String {
    format!("/config/users/{}", segment(user))
}

/// A name as the znode of an entity has it.
fn segment(name: &QuotaName) -> String {
    match name {
        QuotaName::Default => DEFAULT_ENTITY.to_owned(),
        QuotaName::Named(name) => sanitizer::encode(name),
    }
}

/// The znode of an entity's quotas.
pub(crate) fn quota_path(entity: &QuotaEntity) -> String {
    match entity {
        QuotaEntity::User(user) => user_path(user),
        QuotaEntity::Client(client) => format!("/config/clients/{}", segment(client)),
        QuotaEntity::UserClient(user, client) => {
            format!("{}/clients/{}", user_path(user), segment(client))
        }
        // Brokers take the name as it stands for the address, and do not start if it is none.
        QuotaEntity::Ip(ip) => format!("/config/ips/{}", segment(ip).replace("%3A", ":")),
    }
}

/// The znode of a resource's ACLs.
pub(crate) fn acl_path(pattern: &ResourcePattern) -> String {
    let root = match pattern.pattern_type {
        PatternType::Literal => "/kafka-acl",
        PatternType::Prefixed => "/kafka-acl-extended/prefixed",
    };
    format!("{root}/{}/{}", pattern.resource_type.name(), pattern.name)
}
