//! The metadata entities that can differ, and their znode paths.

use std::fmt;

use kraft_bridge_metadata::acls::{Acl, ResourcePattern};
use kraft_bridge_metadata::records::{ConfigResource, ScramMechanism};
use kraft_bridge_protocol::{NodeId, PartitionId};

use super::kind::Kind;
use crate::legacy::paths::{
    acl_path, broker_config_path, quota_path, state_path, token_path, topic_config_path, topic_path,
    user_path,
};
use crate::legacy::{QuotaEntity, QuotaName, scram};

/// A metadata entity: the smallest unit that can exist in only one of ZooKeeper and KRaft.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Entity {
    /// The cluster's id.
    ClusterId,
    /// A topic.
    Topic(String),
    /// A partition of a topic.
    Partition(String, PartitionId),
    /// One config of a topic.
    TopicConfig(String, String),
    /// One config of a broker; `None` for the cluster-wide default.
    BrokerConfig(Option<NodeId>, String),
    /// One quota of an entity.
    Quota(QuotaEntity, String),
    /// A user's credential for one mechanism.
    Scram(String, ScramMechanism),
    /// An access control entry of a resource.
    Acl(ResourcePattern, Acl),
    /// An authorization request, as text.
    Decision(String),
    /// A delegation token, by its id.
    Token(String),
    /// The next producer id to allocate.
    ProducerIds,
    /// A finalized feature.
    Feature(String),
    /// A broker.
    Broker(NodeId),
    /// One config of a resource type that exists only in KRaft.
    OtherConfig(ConfigResource, String, String),
}

impl Entity {
    /// Returns the kind of this entity.
    pub fn kind(&self) -> Kind {
        match self {
            Entity::ClusterId => Kind::ClusterId,
            Entity::Topic(_) => Kind::Topics,
            Entity::Partition(..) => Kind::Partitions,
            Entity::TopicConfig(..) => Kind::TopicConfigs,
            Entity::BrokerConfig(..) => Kind::BrokerConfigs,
            Entity::Quota(..) => Kind::Quotas,
            Entity::Scram(..) => Kind::Scram,
            Entity::Acl(..) => Kind::Acls,
            Entity::Decision(_) => Kind::AclDecisions,
            Entity::Token(_) => Kind::Tokens,
            Entity::ProducerIds => Kind::ProducerIds,
            Entity::Feature(_) => Kind::Features,
            Entity::Broker(_) => Kind::Brokers,
            Entity::OtherConfig(..) => Kind::OtherConfigs,
        }
    }

    /// Returns the entity's znode path, or its type and name if it exists only in KRaft.
    pub fn path(&self) -> String {
        match self {
            Entity::ClusterId => "/cluster/id".to_owned(),
            Entity::Topic(name) => topic_path(name),
            Entity::Partition(topic, id) => state_path(topic, *id),
            Entity::TopicConfig(topic, _) => topic_config_path(topic),
            Entity::BrokerConfig(broker, _) => broker_config_path(*broker),
            Entity::Quota(entity, _) => quota_path(entity),
            Entity::Scram(user, _) => user_path(&QuotaName::Named(user.clone())),
            Entity::Acl(pattern, _) => acl_path(pattern),
            Entity::Decision(_) => "/kafka-acl".to_owned(),
            Entity::Token(id) => token_path(id),
            Entity::ProducerIds => "/latest_producer_id_block".to_owned(),
            Entity::Feature(_) => "/feature".to_owned(),
            Entity::Broker(id) => format!("/brokers/ids/{id}"),
            Entity::OtherConfig(resource, name, _) => format!("{} {name}", entity_type_name(*resource)),
        }
    }
}

/// Formats the entity in Kafka's terms.
impl fmt::Display for Entity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Entity::ClusterId => f.write_str("cluster id"),
            Entity::Topic(name) => f.write_str(name),
            Entity::Partition(topic, id) => write!(f, "{topic}-{id}"),
            Entity::TopicConfig(topic, key) => write!(f, "{topic}: {key}"),
            Entity::BrokerConfig(Some(broker), key) => write!(f, "broker {broker}: {key}"),
            Entity::BrokerConfig(None, key) => write!(f, "cluster-wide default: {key}"),
            Entity::Quota(entity, key) => write!(f, "{entity}: {key}"),
            Entity::Scram(user, mechanism) => write!(f, "{user}: {}", scram::key(*mechanism)),
            Entity::Acl(pattern, acl) => write!(f, "{acl} on {pattern}"),
            Entity::Decision(request) => f.write_str(request),
            Entity::Token(id) => f.write_str(id),
            Entity::ProducerIds => f.write_str("next producer id"),
            Entity::Feature(name) => f.write_str(name),
            Entity::Broker(id) => write!(f, "broker {id}"),
            Entity::OtherConfig(resource, name, key) => {
                write!(f, "{} {name}: {key}", entity_type_name(*resource))
            }
        }
    }
}

/// Returns the entity type as Kafka's tools name it.
fn entity_type_name(resource: ConfigResource) -> &'static str {
    match resource {
        ConfigResource::Topic => "topic",
        ConfigResource::Broker => "broker",
        ConfigResource::BrokerLogger => "broker-logger",
        ConfigResource::ClientMetrics => "client-metrics",
        ConfigResource::Group => "group",
    }
}
