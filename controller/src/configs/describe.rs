//! DescribeConfigs: what resources are configured to, and every place that says so.
//!
//! ```text
//! topic ▸ this node's own dynamic configs ▸ those of all brokers ▸ this node's file ▸ Kafka's default
//! ```
//!
//! What configs are for is not told: `documentation` stays empty.
//!
//! Source: KIP-133, KIP-226 (places), KIP-569 (types), KIP-919 (at controllers); what controllers of 3.9 and 4.3 answer.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_metadata::acls::CLUSTER_NAME;
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{AclOperation, ConfigResource, ResourceType};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    ConfigSource, ConfigSynonym, ConfigType, DescribableResource, DescribeConfigsRequest,
    DescribeConfigsResponse, DescribedConfig, DescribedResource, ErrorCode,
};

use super::broker::{BrokerConfig, BrokerConfigs, THROTTLES, broker_configs, of_all_listeners};
use super::effective::{Places, inherited, inherited_from, stand_ins};
use super::resource::{check_named, check_topic_exists};
use super::topic::{KAFKA_4, topic_configs};
use crate::decision::Refusal;
use crate::distinct::{DUPLICATE_RESOURCE, distinct};
use crate::topics;

/// What a node knows of configs.
pub struct KnownConfigs<'a> {
    /// The node.
    pub own: NodeId,
    /// What is committed.
    pub image: &'a MetadataImage,
    /// All that the node's own file says.
    pub file: &'a BTreeMap<String, String>,
}

/// Dynamic configs of brokers, as far as they count while a broker runs.
struct Dynamic {
    own: BTreeMap<String, String>,
    of_all: BTreeMap<String, String>,
}

impl KnownConfigs<'_> {
    /// The answer, with each resource that the requester may see. One that is named twice is refused, since what is told of it is
    /// a thousand times as long as its name.
    pub fn describe(
        &self,
        requester: &dyn Requester,
        request: &DescribeConfigsRequest,
    ) -> DescribeConfigsResponse {
        let named = distinct(
            &request.resources,
            |resource| (resource.resource_type, &resource.resource_name),
            |_| DUPLICATE_RESOURCE,
        );
        let results = named.into_iter().map(|(resource, once)| {
            let described = once.and_then(|()| self.resource(requester, resource));
            let refusal = described.as_ref().err().cloned();
            let wanted = |config: &DescribedConfig| {
                let names = resource.configuration_keys.as_ref();
                names.is_none_or(|names| names.contains(&config.name))
            };
            let mut configs = described.unwrap_or_default();
            configs.retain(wanted);
            if !request.include_synonyms {
                configs.iter_mut().for_each(|config| config.synonyms.clear());
            }
            DescribedResource {
                error_code: refusal.as_ref().map_or(ErrorCode::None, |refusal| refusal.error),
                error_message: refusal.and_then(|refusal| refusal.message),
                resource_type: resource.resource_type,
                resource_name: resource.resource_name.clone(),
                configs,
                ..Default::default()
            }
        });
        DescribeConfigsResponse {
            results: results.collect(),
            ..Default::default()
        }
    }

    fn resource(
        &self,
        requester: &dyn Requester,
        resource: &DescribableResource,
    ) -> Result<Vec<DescribedConfig>, Refusal> {
        let kind = ConfigResource::from_code(resource.resource_type);
        let name = resource.resource_name.as_str();
        let (of, named, error) = match kind {
            Some(ConfigResource::Topic) => (ResourceType::Topic, name, ErrorCode::TopicAuthorizationFailed),
            Some(ConfigResource::Group) => (ResourceType::Group, name, ErrorCode::GroupAuthorizationFailed),
            _ => (
                ResourceType::Cluster,
                CLUSTER_NAME,
                ErrorCode::ClusterAuthorizationFailed,
            ),
        };
        if !requester.may(AclOperation::DescribeConfigs, of, named) {
            return Err(error.into());
        }
        match kind {
            Some(ConfigResource::Topic) => {
                topics::check_name(name)?;
                check_topic_exists(self.image, name)?;
                Ok(self.topic(name))
            }
            Some(kind @ ConfigResource::ClientMetrics) => {
                check_named(name, "Client metrics subscription name must not be empty")?;
                Ok(self.changed(kind, name, ConfigSource::ClientMetrics))
            }
            Some(kind @ ConfigResource::Group) => {
                check_named(name, "Group name must not be empty")?;
                Ok(self.changed(kind, name, ConfigSource::Group))
            }
            Some(ConfigResource::Broker) if name.is_empty() => Ok(self.all_brokers()),
            // Not in other digits, such as 01: they would name it once more.
            Some(ConfigResource::Broker) if name == self.own.to_string() => Ok(self.own_node()),
            Some(ConfigResource::Broker) => Err(Refusal::new(
                ErrorCode::InvalidRequest,
                match name.parse::<i32>() {
                    Ok(_) => format!(
                        "Unexpected broker id, expected {} or empty string, but received {name}",
                        self.own
                    ),
                    Err(_) => format!("Broker id must be an integer, but it is: {name}"),
                },
            )),
            Some(ConfigResource::BrokerLogger) | None => Err(Refusal::new(
                ErrorCode::InvalidRequest,
                "there are no such configs at this controller",
            )),
        }
    }

    /// All that a topic is configured to.
    fn topic(&self, topic: &str) -> Vec<DescribedConfig> {
        let own = self.image.configs.get(ConfigResource::Topic, topic);
        let dynamic = self.dynamic();
        let places = self.places(&dynamic);
        let config = |(name, config_type, default): (&str, ConfigType, &str)| {
            let set = own.and_then(|own| own.get(name));
            let value = match set {
                Some(value) => value.as_str().into(),
                None => inherited(&places, name).map_or(default.into(), |(_, value)| value),
            };
            let value = written(config_type, &value);
            let of_topic = set.map(|_| synonym(name, &value, ConfigSource::Topic));
            let of_brokers = self.said(&inherited_from(name), &places);
            described(
                name,
                Some(value),
                config_type,
                of_topic.into_iter().chain(of_brokers),
            )
        };
        topic_configs(self.is_kafka_4()).map(config).collect()
    }

    /// What somebody has set of a resource that has no place but the metadata.
    fn changed(&self, kind: ConfigResource, name: &str, source: ConfigSource) -> Vec<DescribedConfig> {
        let configs = self.image.configs.get(kind, name).into_iter().flatten();
        let config = |(name, value): (&String, &String)| {
            let said = [synonym(name, value, source)];
            described(name, Some(value.clone()), ConfigType::Unknown, said)
        };
        configs.map(config).collect()
    }

    /// What somebody has set of all brokers.
    fn all_brokers(&self) -> Vec<DescribedConfig> {
        let configs = self.dynamic().of_all;
        let config = |(name, value): (&String, &String)| {
            let said = [synonym(name, value, ConfigSource::DefaultBroker)];
            self.of_broker(name, Some(value.clone()), said)
        };
        configs.iter().map(config).collect()
    }

    /// All that this node is configured to.
    fn own_node(&self) -> Vec<DescribedConfig> {
        let dynamic = self.dynamic();
        let places = self.places(&dynamic);
        let set = places
            .iter()
            .filter_map(|(_, configs)| *configs)
            .flat_map(BTreeMap::keys);
        let names: BTreeSet<&str> = set
            .map(String::as_str)
            .chain(self.known().keys().copied())
            .collect();
        let config = |name: &str| {
            let keys = match of_all_listeners(self.known(), name) {
                Some(of_all) => vec![name, of_all],
                None => stand_ins(name),
            };
            let said = self.said(&keys, &places);
            let value = said.first().and_then(|said| said.value.as_deref());
            let value = value.map(|value| written(self.config_type(name), value));
            self.of_broker(name, value, said)
        };
        names.into_iter().map(config).collect()
    }

    /// What each place says by one of these names, that which counts first. As Kafka has it, nothing is told of places
    /// before the one that says the first of the names: a file with `log.retention.hours` is none of `log.retention.ms`.
    fn said(&self, names: &[&str], places: &Places<'_>) -> Vec<ConfigSynonym> {
        let set = places.iter().flat_map(|(source, configs)| {
            let values = names
                .iter()
                .filter_map(|name| Some((*name, configs.as_ref()?.get(*name)?)));
            values.map(|(name, value)| synonym(name, value, *source))
        });
        let defaults = names
            .iter()
            .filter_map(|name| Some((*name, self.known().get(name)?.default?)));
        let defaults = defaults.map(|(name, value)| synonym(name, value, ConfigSource::Default));
        set.chain(defaults)
            .skip_while(|said| names.first().is_none_or(|first| said.name != *first))
            .collect()
    }

    fn places<'a>(&'a self, dynamic: &'a Dynamic) -> Places<'a> {
        [
            (ConfigSource::Broker, Some(&dynamic.own)),
            (ConfigSource::DefaultBroker, Some(&dynamic.of_all)),
            (ConfigSource::StaticBroker, Some(self.file)),
        ]
    }

    fn dynamic(&self) -> Dynamic {
        let counts = |name: &String| self.config(name).is_none_or(|config| config.is_dynamic);
        let of = |broker: &str| {
            let configs = self.image.configs.get(ConfigResource::Broker, broker);
            let mut configs = configs.cloned().unwrap_or_default();
            configs.retain(|name, _| counts(name));
            configs
        };
        let mut of_all = of("");
        of_all.retain(|name, _| !self.is_of_single_nodes(name));
        Dynamic {
            own: of(&self.own.to_string()),
            of_all,
        }
    }

    /// A config of brokers; one that nobody knows may be a secret.
    fn of_broker(
        &self,
        name: &str,
        value: Option<String>,
        said: impl IntoIterator<Item = ConfigSynonym>,
    ) -> DescribedConfig {
        let config_type = self.config_type(name);
        let is_sensitive = matches!(config_type, ConfigType::Unknown | ConfigType::Password);
        let mut config = described(name, value, config_type, said);
        config.read_only = match self.known().get(name) {
            Some(config) => !config.is_dynamic,
            None => !(self.is_kafka_4() && THROTTLES.contains(&name)),
        };
        config.is_sensitive = is_sensitive;
        if is_sensitive {
            config.value = None;
            config.synonyms.iter_mut().for_each(|said| said.value = None);
        }
        config
    }

    /// Whether a node heeds the config only if it was set for that node, and passes over what is set for all.
    fn is_of_single_nodes(&self, name: &str) -> bool {
        const OF_SINGLE_NODES: [&str; 5] = [
            "advertised.listeners",
            "cordoned.log.dirs",
            "listener.security.protocol.map",
            "listeners",
            "principal.builder.class",
        ];
        const OF_ALL_THOUGH_OF_A_LISTENER: [&str; 3] = [
            "max.connection.creation.rate",
            "max.connections",
            "num.network.threads",
        ];
        match of_all_listeners(self.known(), name) {
            Some(of_all) => !OF_ALL_THOUGH_OF_A_LISTENER.contains(&of_all),
            None => name.starts_with("ssl.") || name.starts_with("sasl.") || OF_SINGLE_NODES.contains(&name),
        }
    }

    fn config_type(&self, name: &str) -> ConfigType {
        match self.config(name) {
            Some(config) => config.config_type,
            None if THROTTLES.contains(&name) => ConfigType::Long,
            None => ConfigType::Unknown,
        }
    }

    /// What is known of a config of brokers, or of one of their listeners.
    fn config(&self, name: &str) -> Option<&'static BrokerConfig> {
        let known = self.known();
        known.get(of_all_listeners(known, name).unwrap_or(name))
    }

    fn known(&self) -> &'static BrokerConfigs {
        broker_configs(self.is_kafka_4())
    }

    fn is_kafka_4(&self) -> bool {
        let level = self.image.features.metadata_version();
        level.is_some_and(|level| level >= KAFKA_4)
    }
}

/// A config that can be changed and is no secret.
fn described(
    name: &str,
    value: Option<String>,
    config_type: ConfigType,
    said: impl IntoIterator<Item = ConfigSynonym>,
) -> DescribedConfig {
    let synonyms: Vec<ConfigSynonym> = said.into_iter().collect();
    DescribedConfig {
        name: name.to_owned(),
        value,
        config_source: synonyms.first().map_or(ConfigSource::Default, |said| said.source),
        synonyms,
        config_type,
        ..Default::default()
    }
}

fn synonym(name: &str, value: &str, source: ConfigSource) -> ConfigSynonym {
    ConfigSynonym {
        name: name.to_owned(),
        value: Some(value.to_owned()),
        source,
        ..Default::default()
    }
}

/// A value as Java writes it once it has read it.
fn written(config_type: ConfigType, value: &str) -> String {
    let value = value.trim();
    let canonical = match config_type {
        ConfigType::Boolean => Some(value.to_ascii_lowercase()),
        ConfigType::Int | ConfigType::Short | ConfigType::Long => {
            value.parse().ok().map(|number: i64| number.to_string())
        }
        ConfigType::List => Some(value.split(',').map(str::trim).collect::<Vec<_>>().join(",")),
        _ => None,
    };
    canonical.unwrap_or_else(|| value.to_owned())
}
