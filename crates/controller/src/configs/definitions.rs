//! The tables of config definitions in one form, so that they can be compared with Kafka's.

use std::fmt::Display;
use std::ops::RangeInclusive;

use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::rpc::ConfigType;

use super::broker::broker_configs;
use super::client_metrics::CLIENT_METRICS_CONFIGS;
use super::effective::inherited_from;
use super::group::{self, GROUP_CONFIGS};
use super::topic::{self, topic_configs};
use super::value::Kind;

/// The definition of a config. A field is `None` if the controller's table does not have that property.
#[derive(Clone, Debug)]
pub struct ConfigDefinition {
    /// The config's name.
    pub name: &'static str,
    /// The type of its values.
    pub config_type: ConfigType,
    /// The valid values as Kafka's validators print them, such as `[1,...]`; `null` if all are valid.
    pub valid_values: Option<String>,
    /// The default value; empty if there is none.
    pub default: Option<&'static str>,
    /// Whether a broker config can be changed without a restart.
    pub is_dynamic: Option<bool>,
    /// The broker configs that a topic config inherits from, in order of precedence.
    pub synonyms: Option<Vec<&'static str>>,
}

/// Returns the definitions of a resource type's configs in [`Release::NEWEST`].
pub fn config_definitions(resource: ConfigResource) -> Vec<ConfigDefinition> {
    let release = Release::NEWEST;
    match resource {
        ConfigResource::Topic => topic_configs(release)
            .map(|(name, config_type, default)| ConfigDefinition {
                valid_values: topic::kind(name, release).and_then(valid_values),
                default: Some(default),
                synonyms: Some(inherited_from(name)),
                ..typed(name, config_type)
            })
            .collect(),
        ConfigResource::Broker => broker_configs(release)
            .iter()
            .map(|(name, config)| ConfigDefinition {
                default: Some(config.default.unwrap_or_default()),
                is_dynamic: Some(config.is_dynamic),
                ..typed(name, config.config_type)
            })
            .collect(),
        ConfigResource::Group => GROUP_CONFIGS
            .iter()
            .map(|(name, kind)| group_config(name, kind))
            .collect(),
        ConfigResource::ClientMetrics => CLIENT_METRICS_CONFIGS
            .map(|(name, config_type)| typed(name, config_type))
            .into(),
        ConfigResource::BrokerLogger => Vec::new(),
    }
}

fn typed(name: &'static str, config_type: ConfigType) -> ConfigDefinition {
    ConfigDefinition {
        name,
        config_type,
        valid_values: None,
        default: None,
        is_dynamic: None,
        synonyms: None,
    }
}

fn group_config(name: &'static str, kind: &group::Kind) -> ConfigDefinition {
    use group::Kind::{Assignor, DeadLetterTopic, Number, OffsetReset, Plain, Tags};
    let plain = |kind: &Kind| ConfigDefinition {
        valid_values: valid_values(kind),
        ..typed(name, kind.config_type())
    };
    match kind {
        Number(min) => plain(&Kind::Int(*min..=i32::MAX)),
        Plain(kind) => plain(kind),
        Assignor | DeadLetterTopic | OffsetReset => typed(name, ConfigType::String),
        Tags => typed(name, ConfigType::List),
    }
}

/// Returns `None` for a kind that is neither a range nor a set of values.
fn valid_values(kind: &Kind) -> Option<String> {
    match kind {
        Kind::Boolean => Some("null".to_owned()),
        Kind::Int(range) => Some(bounds(range, &(i32::MIN..=i32::MAX))),
        Kind::Long(range) => Some(bounds(range, &(i64::MIN..=i64::MAX))),
        Kind::Ratio => Some("[0,...,1]".to_owned()),
        Kind::OneOf(values) | Kind::SomeOf(values) => Some(format!("[{}]", values.join(", "))),
        Kind::GzipLevel | Kind::Replicas | Kind::MessageFormat => None,
    }
}

fn bounds<T: Display + PartialEq>(range: &RangeInclusive<T>, all: &RangeInclusive<T>) -> String {
    if range == all {
        "null".to_owned()
    } else if range.end() == all.end() {
        format!("[{},...]", range.start())
    } else {
        format!("[{},...,{}]", range.start(), range.end())
    }
}
