//! DescribeConfigs: the effective configs of a resource and their synonyms, in this order of precedence:
//!
//! ```text
//! topic ▸ this node's dynamic configs ▸ cluster-wide defaults ▸ this node's configuration file ▸ Kafka's default
//! ```
//!
//! `documentation` is always empty.
//!
//! Source: KIP-133, KIP-226 (synonyms), KIP-569 (types), KIP-919 (requests to controllers); the responses of
//! Kafka 3.9 and 4.4.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{AclOperation, ConfigResource};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    ConfigSource, ConfigSynonym, ConfigType, DescribeConfigsRequest, DescribeConfigsResource,
    DescribeConfigsResponse, DescribeConfigsResult, DescribedConfig, ErrorCode,
};

use super::broker::{BrokerConfig, BrokerConfigs, THROTTLES, broker_configs, strip_listener_prefix};
use super::effective::{ConfigLayers, inherited, inherited_from, with_fallbacks};
use super::known::config_release;
use super::resource::{check_not_empty, check_permission, check_topic_exists};
use super::topic::topic_configs;
use crate::decision::{ApiError, invalid_request};
use crate::distinct::{DUPLICATE_RESOURCE, distinct};
use crate::topics;

/// The sources from which a node serves DescribeConfigs.
pub struct ConfigDescriber<'a> {
    /// This node's id.
    pub node_id: NodeId,
    /// The committed metadata.
    pub image: &'a MetadataImage,
    /// All properties in this node's configuration file.
    pub file: &'a BTreeMap<String, String>,
}

/// The dynamic broker configs that take effect at runtime.
struct DynamicConfigs {
    per_broker: BTreeMap<String, String>,
    cluster_wide: BTreeMap<String, String>,
}

impl ConfigDescriber<'_> {
    /// Handles DescribeConfigs for the resources that the requester is authorized for. Duplicate resources
    /// are rejected, because a result is about a thousand times larger than its name.
    pub fn describe(
        &self,
        requester: &dyn Requester,
        request: &DescribeConfigsRequest,
    ) -> DescribeConfigsResponse {
        let resources = distinct(
            &request.resources,
            |resource| (resource.resource_type, &resource.resource_name),
            |_| DUPLICATE_RESOURCE,
        );
        let results = resources.into_iter().map(|(resource, unique)| {
            let described = unique.and_then(|()| self.resource(requester, resource));
            let error = described.as_ref().err().cloned();
            let is_requested = |config: &DescribedConfig| {
                let names = resource.configuration_keys.as_ref();
                names.is_none_or(|names| names.contains(&config.name))
            };
            let mut configs = described.unwrap_or_default();
            configs.retain(is_requested);
            if !request.include_synonyms {
                configs.iter_mut().for_each(|config| config.synonyms.clear());
            }
            DescribeConfigsResult {
                error_code: error.as_ref().map_or(ErrorCode::None, |error| error.code),
                error_message: error.and_then(|error| error.message),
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
        resource: &DescribeConfigsResource,
    ) -> Result<Vec<DescribedConfig>, ApiError> {
        let kind = ConfigResource::from_code(resource.resource_type);
        let name = resource.resource_name.as_str();
        check_permission(requester, AclOperation::DescribeConfigs, kind, name)?;
        match kind {
            Some(ConfigResource::Topic) => {
                topics::check_name(name)?;
                check_topic_exists(self.image, name)?;
                Ok(self.topic(name))
            }
            Some(kind @ ConfigResource::ClientMetrics) => {
                check_not_empty(name, "Client metrics subscription name must not be empty")?;
                Ok(self.overrides(kind, name, ConfigSource::ClientMetrics))
            }
            Some(kind @ ConfigResource::Group) => {
                check_not_empty(name, "Group name must not be empty")?;
                Ok(self.overrides(kind, name, ConfigSource::Group))
            }
            Some(ConfigResource::Broker) if name.is_empty() => Ok(self.cluster_defaults()),
            // Compare as strings: accepting `01` would bypass the duplicate check.
            Some(ConfigResource::Broker) if name == self.node_id.to_string() => Ok(self.local_node()),
            Some(ConfigResource::Broker) => Err(invalid_request(match name.parse::<i32>() {
                Ok(_) => format!(
                    "Unexpected broker id, expected {} or empty string, but received {name}",
                    self.node_id
                ),
                Err(_) => format!("Broker id must be an integer, but it is: {name}"),
            })),
            Some(ConfigResource::BrokerLogger) | None => Err(invalid_request(
                "this controller does not support this resource type",
            )),
        }
    }

    /// Describes all effective configs of a topic.
    fn topic(&self, topic: &str) -> Vec<DescribedConfig> {
        let overrides = self.image.configs.get(ConfigResource::Topic, topic);
        let dynamic = self.dynamic();
        let layers = self.layers(&dynamic);
        let config = |(name, config_type, default): (&str, ConfigType, &str)| {
            let set = overrides.and_then(|overrides| overrides.get(name));
            let value = match set {
                Some(value) => value.as_str().into(),
                None => inherited(&layers, name).map_or(default.into(), |(_, value)| value),
            };
            let value = normalize(config_type, &value);
            let topic_synonym = set.map(|_| synonym(name, &value, ConfigSource::Topic));
            let broker_synonyms = self.synonyms(&inherited_from(name), &layers);
            described(
                name,
                Some(value),
                config_type,
                topic_synonym.into_iter().chain(broker_synonyms),
            )
        };
        topic_configs(self.release()).map(config).collect()
    }

    /// Describes the configs that are set on a resource which has only dynamic configs.
    fn overrides(&self, kind: ConfigResource, name: &str, source: ConfigSource) -> Vec<DescribedConfig> {
        let configs = self.image.configs.get(kind, name).into_iter().flatten();
        let config = |(name, value): (&String, &String)| {
            let synonyms = [synonym(name, value, source)];
            described(name, Some(value.clone()), ConfigType::Unknown, synonyms)
        };
        configs.map(config).collect()
    }

    /// Describes the cluster-wide broker defaults.
    fn cluster_defaults(&self) -> Vec<DescribedConfig> {
        let configs = self.dynamic().cluster_wide;
        let config = |(name, value): (&String, &String)| {
            let synonyms = [synonym(name, value, ConfigSource::DefaultBroker)];
            self.broker_config(name, Some(value.clone()), synonyms)
        };
        configs.iter().map(config).collect()
    }

    /// Describes all effective configs of this node.
    fn local_node(&self) -> Vec<DescribedConfig> {
        let dynamic = self.dynamic();
        let layers = self.layers(&dynamic);
        let set = layers
            .iter()
            .filter_map(|(_, configs)| *configs)
            .flat_map(BTreeMap::keys);
        let public = self
            .definitions()
            .iter()
            .filter(|(_, config)| !config.is_internal);
        let names: BTreeSet<&str> = set
            .map(String::as_str)
            .chain(public.map(|(name, _)| *name))
            .collect();
        let config = |name: &str| {
            let keys = match strip_listener_prefix(self.definitions(), name) {
                Some(base) => vec![name, base],
                None => with_fallbacks(name),
            };
            let found = self.synonyms(&keys, &layers);
            let value = found.first().and_then(|found| found.value.as_deref());
            let value = value.map(|value| normalize(self.config_type(name), value));
            self.broker_config(name, value, found)
        };
        names.into_iter().map(config).collect()
    }

    /// Returns the values of `names` in each source, in order of precedence. Like Kafka, skips entries before
    /// the first one for `names[0]`: a static `log.retention.hours` is not a source of `log.retention.ms`.
    fn synonyms(&self, names: &[&str], layers: &ConfigLayers<'_>) -> Vec<ConfigSynonym> {
        let set = layers.iter().flat_map(|(source, configs)| {
            let values = names
                .iter()
                .filter_map(|name| Some((*name, configs.as_ref()?.get(*name)?)));
            values.map(|(name, value)| synonym(name, value, *source))
        });
        let defaults = names
            .iter()
            .filter_map(|name| Some((*name, self.definitions().get(name)?.default?)));
        let defaults = defaults.map(|(name, value)| synonym(name, value, ConfigSource::Default));
        set.chain(defaults)
            .skip_while(|entry| names.first().is_none_or(|first| entry.name != *first))
            .collect()
    }

    fn layers<'a>(&'a self, dynamic: &'a DynamicConfigs) -> ConfigLayers<'a> {
        [
            (ConfigSource::Broker, Some(&dynamic.per_broker)),
            (ConfigSource::DefaultBroker, Some(&dynamic.cluster_wide)),
            (ConfigSource::StaticBroker, Some(self.file)),
        ]
    }

    fn dynamic(&self) -> DynamicConfigs {
        let is_dynamic = |name: &String| self.config(name).is_none_or(|config| config.is_dynamic);
        let configs_for = |broker: &str| {
            let configs = self.image.configs.get(ConfigResource::Broker, broker);
            let mut configs = configs.cloned().unwrap_or_default();
            configs.retain(|name, _| is_dynamic(name));
            configs
        };
        let mut cluster_wide = configs_for("");
        cluster_wide.retain(|name, _| !self.is_per_broker(name));
        DynamicConfigs {
            per_broker: configs_for(&self.node_id.to_string()),
            cluster_wide,
        }
    }

    /// Describes a broker config. Unknown configs are treated as sensitive.
    fn broker_config(
        &self,
        name: &str,
        value: Option<String>,
        synonyms: impl IntoIterator<Item = ConfigSynonym>,
    ) -> DescribedConfig {
        let config_type = self.config_type(name);
        let is_sensitive = matches!(config_type, ConfigType::Unknown | ConfigType::Password);
        let mut config = described(name, value, config_type, synonyms);
        config.read_only = match self.definitions().get(name) {
            Some(config) => !config.is_dynamic,
            None => !(self.release().is_at_least_4() && THROTTLES.contains(&name)),
        };
        config.is_sensitive = is_sensitive;
        if is_sensitive {
            config.value = None;
            config
                .synonyms
                .iter_mut()
                .for_each(|synonyms| synonyms.value = None);
        }
        config
    }

    /// Returns true if the config can be set only per broker; a cluster-wide value is ignored.
    fn is_per_broker(&self, name: &str) -> bool {
        const PER_BROKER: [&str; 5] = [
            "advertised.listeners",
            "cordoned.log.dirs",
            "listener.security.protocol.map",
            "listeners",
            "principal.builder.class",
        ];
        const CLUSTER_WIDE_LISTENER_CONFIGS: [&str; 3] = [
            "max.connection.creation.rate",
            "max.connections",
            "num.network.threads",
        ];
        match strip_listener_prefix(self.definitions(), name) {
            Some(base) => !CLUSTER_WIDE_LISTENER_CONFIGS.contains(&base),
            None => name.starts_with("ssl.") || name.starts_with("sasl.") || PER_BROKER.contains(&name),
        }
    }

    fn config_type(&self, name: &str) -> ConfigType {
        match self.config(name) {
            Some(config) => config.config_type,
            None if THROTTLES.contains(&name) => ConfigType::Long,
            None => ConfigType::Unknown,
        }
    }

    /// Returns the definition of a broker config, with or without a listener prefix.
    fn config(&self, name: &str) -> Option<&'static BrokerConfig> {
        let definitions = self.definitions();
        definitions.get(strip_listener_prefix(definitions, name).unwrap_or(name))
    }

    fn definitions(&self) -> &'static BrokerConfigs {
        broker_configs(self.release())
    }

    fn release(&self) -> Release {
        config_release(self.image)
    }
}

/// Describes a config that is neither read-only nor sensitive.
fn described(
    name: &str,
    value: Option<String>,
    config_type: ConfigType,
    entries: impl IntoIterator<Item = ConfigSynonym>,
) -> DescribedConfig {
    let synonyms: Vec<ConfigSynonym> = entries.into_iter().collect();
    DescribedConfig {
        name: name.to_owned(),
        value,
        config_source: synonyms
            .first()
            .map_or(ConfigSource::Default, |entries| entries.source),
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

/// Formats a value as Kafka does after parsing it.
fn normalize(config_type: ConfigType, value: &str) -> String {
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
