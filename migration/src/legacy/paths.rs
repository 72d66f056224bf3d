//! Znode paths of topics, configs, quotas, tokens and ACLs.

use kraft_bridge_metadata::acls::ResourcePattern;
use kraft_bridge_metadata::records::PatternType;
use kraft_bridge_protocol::{NodeId, PartitionId};

use super::configs::DEFAULT_ENTITY;
use super::{QuotaEntity, QuotaName};
use crate::znode::sanitizer;

/// Returns the path of a topic's znode.
pub(crate) fn topic_path(topic: &str) -> String {
    format!("/brokers/topics/{topic}")
}

/// Returns the path of a partition's state znode.
pub(crate) fn state_path(topic: &str, partition: PartitionId) -> String {
    format!("/brokers/topics/{topic}/partitions/{partition}/state")
}

/// Returns the path of a topic's config znode.
pub(crate) fn topic_config_path(topic: &str) -> String {
    format!("/config/topics/{topic}")
}

/// Returns the path of a broker's config znode; `None` selects the cluster-wide default.
pub(crate) fn broker_config_path(broker: Option<NodeId>) -> String {
    let name = broker.map_or_else(|| DEFAULT_ENTITY.to_owned(), |id| id.to_string());
    format!("/config/brokers/{name}")
}

/// Returns the path of a delegation token's znode.
pub(crate) fn token_path(id: &str) -> String {
    format!("/delegation_token/tokens/{id}")
}

/// Returns the path of the znode with a user's quotas and SCRAM credentials.
pub(crate) fn user_path(user: &QuotaName) -> String {
    format!("/config/users/{}", segment(user))
}

/// Returns the path segment for an entity name.
fn segment(name: &QuotaName) -> String {
    match name {
        QuotaName::Default => DEFAULT_ENTITY.to_owned(),
        QuotaName::Named(name) => sanitizer::encode(name),
    }
}

/// Returns the path of the znode with an entity's quotas.
pub(crate) fn quota_path(entity: &QuotaEntity) -> String {
    match entity {
        QuotaEntity::User(user) => user_path(user),
        QuotaEntity::Client(client) => format!("/config/clients/{}", segment(client)),
        QuotaEntity::UserClient(user, client) => {
            format!("{}/clients/{}", user_path(user), segment(client))
        }
        // Brokers do not unescape this segment, and fail to start if it is not a valid address.
        QuotaEntity::Ip(ip) => format!("/config/ips/{}", segment(ip).replace("%3A", ":")),
    }
}

/// Returns the path of the znode with a resource's ACLs.
pub(crate) fn acl_path(pattern: &ResourcePattern) -> String {
    let root = match pattern.pattern_type {
        PatternType::Literal => "/kafka-acl",
        PatternType::Prefixed => "/kafka-acl-extended/prefixed",
    };
    format!("{root}/{}/{}", pattern.resource_type.name(), pattern.name)
}
