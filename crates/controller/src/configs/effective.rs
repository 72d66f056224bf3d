//! Resolves a topic's effective configuration, in this order of precedence:
//!
//! ```text
//! topic ▸ this controller's dynamic configs ▸ cluster-wide defaults ▸ its configuration file ▸ Kafka's default
//! ```

use std::borrow::Cow;
use std::collections::BTreeMap;

use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_protocol::rpc::{ConfigSource, CreatedConfig};

use super::topic_configs;
use crate::draft::Draft;
use crate::partitions::Election;

/// Allows an out-of-sync replica to become leader if no in-sync replica is available.
const UNCLEAN_ELECTIONS: &str = "unclean.leader.election.enable";
/// Minimum number of in-sync replicas required to acknowledge a write.
pub(crate) const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";

/// A topic config, and a broker config that it inherits from.
type Synonym = (&'static str, &'static str);

/// Broker synonyms of topic configs, sorted by topic config and then by precedence.
///
/// Source: `ServerTopicConfigSynonyms` of Kafka 3.9 and 4.4.
const SYNONYMS: &[Synonym] = &[
    ("cleanup.policy", "log.cleanup.policy"),
    ("compression.gzip.level", "compression.gzip.level"),
    ("compression.lz4.level", "compression.lz4.level"),
    ("compression.type", "compression.type"),
    ("compression.zstd.level", "compression.zstd.level"),
    ("delete.retention.ms", "log.cleaner.delete.retention.ms"),
    ("file.delete.delay.ms", "log.segment.delete.delay.ms"),
    ("flush.messages", "log.flush.interval.messages"),
    ("flush.ms", "log.flush.interval.ms"),
    ("flush.ms", "log.flush.scheduler.interval.ms"),
    ("index.interval.bytes", "log.index.interval.bytes"),
    ("local.retention.bytes", "log.local.retention.bytes"),
    ("local.retention.ms", "log.local.retention.ms"),
    ("max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"),
    ("max.decompressed.message.bytes", "max.decompressed.message.bytes"),
    ("max.message.bytes", "message.max.bytes"),
    (
        "message.downconversion.enable",
        "log.message.downconversion.enable",
    ),
    ("message.format.version", "log.message.format.version"),
    (
        "message.timestamp.after.max.ms",
        "log.message.timestamp.after.max.ms",
    ),
    (
        "message.timestamp.before.max.ms",
        "log.message.timestamp.before.max.ms",
    ),
    (
        "message.timestamp.difference.max.ms",
        "log.message.timestamp.difference.max.ms",
    ),
    ("message.timestamp.type", "log.message.timestamp.type"),
    ("min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio"),
    ("min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms"),
    (MIN_INSYNC_REPLICAS, MIN_INSYNC_REPLICAS),
    ("preallocate", "log.preallocate"),
    ("remote.copy.lag.bytes", "log.remote.copy.lag.bytes"),
    ("remote.copy.lag.ms", "log.remote.copy.lag.ms"),
    ("retention.bytes", "log.retention.bytes"),
    ("retention.ms", "log.retention.ms"),
    ("retention.ms", "log.retention.minutes"),
    ("retention.ms", "log.retention.hours"),
    ("segment.bytes", "log.segment.bytes"),
    ("segment.index.bytes", "log.index.size.max.bytes"),
    ("segment.jitter.ms", "log.roll.jitter.ms"),
    ("segment.jitter.ms", "log.roll.jitter.hours"),
    ("segment.ms", "log.roll.ms"),
    ("segment.ms", "log.roll.hours"),
    (UNCLEAN_ELECTIONS, UNCLEAN_ELECTIONS),
];

/// Returns the static broker configs that topics inherit from.
pub fn inherited_keys() -> impl Iterator<Item = &'static str> {
    SYNONYMS.iter().map(|(_, key)| *key)
}

/// Returns the topic config whose default this broker config sets, in the same unit.
pub fn inheriting_topic_config(broker_key: &str) -> Option<&'static str> {
    let mut rows = SYNONYMS.iter();
    let row = rows.find(|(_, key)| *key == broker_key && factor(key) == 1);
    row.map(|(topic_key, _)| *topic_key)
}

/// Returns the broker configs that set the same topic config as `broker_key`, in order of precedence. Each has
/// the factor that converts it to the unit of the first. Empty if no topic config inherits from `broker_key`.
pub fn broker_synonyms(broker_key: &str) -> Vec<(&'static str, i64)> {
    let row = SYNONYMS.iter().find(|(_, key)| *key == broker_key);
    let rows = row.into_iter().flat_map(|(topic_key, _)| synonyms(topic_key));
    rows.map(|(_, key)| (*key, factor(key))).collect()
}

/// Returns the factor that converts a broker config to the unit of its topic config. The key ends in its unit.
fn factor(broker_key: &str) -> i64 {
    match broker_key.rsplit('.').next() {
        Some("minutes") => 60_000,
        Some("hours") => 3_600_000,
        _ => 1,
    }
}

fn to_topic_unit<'a>(broker_key: &str, value: &'a str) -> Cow<'a, str> {
    match (factor(broker_key), value.trim().parse::<i64>()) {
        (1, _) | (_, Err(_)) => value.into(),
        // Any negative value means unlimited.
        (millis, Ok(number)) => number.saturating_mul(millis).max(-1).to_string().into(),
    }
}

/// Returns the synonyms of a topic config, in order of precedence.
fn synonyms(topic_key: &str) -> &'static [Synonym] {
    let from = SYNONYMS.partition_point(|(name, _)| *name < topic_key);
    let rows = &SYNONYMS[from..];
    &rows[..rows.partition_point(|(name, _)| *name == topic_key)]
}

/// Returns the broker configs that a topic config inherits from, in order of precedence.
pub(crate) fn inherited_from(topic_key: &str) -> Vec<&'static str> {
    synonyms(topic_key).iter().map(|(_, key)| *key).collect()
}

/// Returns a broker config followed by its lower-precedence synonyms.
pub(crate) fn with_fallbacks(key: &str) -> Vec<&str> {
    let row = SYNONYMS.iter().find(|(_, name)| *name == key);
    match row {
        Some((topic_key, _)) => inherited_from(topic_key)
            .into_iter()
            .skip_while(|name| *name != key)
            .collect(),
        None => vec![key],
    }
}

/// A source of broker configs, with its values.
pub(crate) type ConfigLayer<'a> = (ConfigSource, Option<&'a BTreeMap<String, String>>);

/// All sources of broker configs, in order of precedence.
pub(crate) type ConfigLayers<'a> = [ConfigLayer<'a>; 3];

/// Returns the source and value that a topic config inherits if the topic does not override it.
pub(crate) fn inherited<'a>(layers: &[ConfigLayer<'a>], name: &str) -> Option<(ConfigSource, Cow<'a, str>)> {
    let rows = synonyms(name);
    layers.iter().find_map(|(source, configs)| {
        let configs = configs.filter(|configs| !configs.is_empty())?;
        let value = rows
            .iter()
            .find_map(|(_, key)| Some(to_topic_unit(key, configs.get(*key)?)));
        Some((*source, value?))
    })
}

impl Draft<'_> {
    /// Returns all effective configs and their sources for a topic with these overrides, sorted by name.
    pub(crate) fn topic_configs(&self, overrides: &BTreeMap<String, String>) -> Vec<CreatedConfig> {
        let layers = self.config_layers();
        topic_configs(self.release())
            .map(|(name, _, default)| {
                let overrides = overrides
                    .get(name)
                    .map(|value| (ConfigSource::Topic, value.into()));
                // Most values are defaults, which are borrowed rather than copied.
                let (config_source, value) = match overrides.or_else(|| inherited(&layers, name)) {
                    Some((source, value)) => (source, value.into_owned().into()),
                    None => (ConfigSource::Default, default.into()),
                };
                CreatedConfig {
                    name: name.into(),
                    value: Some(value),
                    config_source,
                    ..Default::default()
                }
            })
            .collect()
    }

    /// Returns the election type to use when a partition of `topic` needs a new leader.
    pub(crate) fn election(&self, topic: &str) -> Election {
        let unclean = self.effective_value(topic, UNCLEAN_ELECTIONS);
        if unclean.is_some_and(|value| value.eq_ignore_ascii_case("true")) {
            Election::Unclean
        } else {
            Election::Online
        }
    }

    /// Returns the topic's effective `min.insync.replicas`.
    pub(crate) fn min_insync_replicas(&self, topic: &str) -> usize {
        let value = self.effective_value(topic, MIN_INSYNC_REPLICAS);
        value.and_then(|value| value.trim().parse().ok()).unwrap_or(1)
    }

    /// Returns the effective value of a topic config whose broker synonym has the same name.
    fn effective_value(&self, topic: &str, key: &str) -> Option<&str> {
        let overrides = self.image.configs.get(ConfigResource::Topic, topic);
        let layers = [(ConfigSource::Topic, overrides)]
            .into_iter()
            .chain(self.config_layers());
        let mut values = layers.filter_map(|(_, configs)| configs?.get(key));
        values.next().map(String::as_str)
    }

    /// Returns the config sources that topics inherit from.
    fn config_layers(&self) -> ConfigLayers<'_> {
        let brokers = |name: &str| self.image.configs.get(ConfigResource::Broker, name);
        [
            (ConfigSource::Broker, brokers(&self.settings.node_id.to_string())),
            (ConfigSource::DefaultBroker, brokers("")),
            (ConfigSource::StaticBroker, Some(&self.settings.inherited)),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::{SYNONYMS, inherited_from, to_topic_unit};

    #[test]
    fn synonyms_are_found_by_topic_config() {
        assert!(SYNONYMS.is_sorted_by_key(|(topic_key, _)| topic_key));
        let retention = ["log.retention.ms", "log.retention.minutes", "log.retention.hours"];
        assert_eq!(inherited_from("retention.ms"), retention);
        assert!(inherited_from("follower.replication.throttled.replicas").is_empty());
    }

    #[test]
    fn unlimited_value_is_preserved_in_any_unit() {
        assert_eq!(to_topic_unit("log.retention.hours", "2"), "7200000");
        assert_eq!(
            (
                to_topic_unit("log.retention.hours", "-1"),
                to_topic_unit("log.retention.ms", "-1")
            ),
            ("-1".into(), "-1".into())
        );
    }
}
