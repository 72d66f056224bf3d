//! What a topic is configured to, from all the places that say.
//!
//! ```text
//! topic ▸ this controller's own dynamic configs ▸ those of all brokers ▸ its configuration file ▸ Kafka's default
//! ```

use std::borrow::Cow;
use std::collections::BTreeMap;

use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_protocol::rpc::{ConfigSource, CreatedConfig};

use super::{KAFKA_4, topic_configs};
use crate::draft::Draft;
use crate::partitions::Election;

/// Whether a replica that lacks records may lead if no other can.
const UNCLEAN_ELECTIONS: &str = "unclean.leader.election.enable";
/// So many replicas must be in sync for a write to be acknowledged.
pub(crate) const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";

/// What a broker's key counts in.
#[derive(Clone, Copy)]
enum Unit {
    /// The same as the topic's.
    Same,
    /// Where the topic's counts milliseconds.
    Minutes,
    /// Where the topic's counts milliseconds.
    Hours,
}

use Unit::{Hours, Minutes, Same};

/// A topic's key, the broker's that it inherits from, and what that counts in.
type Inherited = (&'static str, &'static str, Unit);

/// Keys of brokers that topics inherit from, the first of a topic's key before the next. Topics' keys rise.
///
/// Source: `ServerTopicConfigSynonyms` of Kafka 3.9 and 4.3.
const INHERITED: &[Inherited] = &[
    ("cleanup.policy", "log.cleanup.policy", Same),
    ("compression.gzip.level", "compression.gzip.level", Same),
    ("compression.lz4.level", "compression.lz4.level", Same),
    ("compression.type", "compression.type", Same),
    ("compression.zstd.level", "compression.zstd.level", Same),
    ("delete.retention.ms", "log.cleaner.delete.retention.ms", Same),
    ("file.delete.delay.ms", "log.segment.delete.delay.ms", Same),
    ("flush.messages", "log.flush.interval.messages", Same),
    ("flush.ms", "log.flush.interval.ms", Same),
    ("flush.ms", "log.flush.scheduler.interval.ms", Same),
    ("index.interval.bytes", "log.index.interval.bytes", Same),
    ("local.retention.bytes", "log.local.retention.bytes", Same),
    ("local.retention.ms", "log.local.retention.ms", Same),
    ("max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", Same),
    ("max.message.bytes", "message.max.bytes", Same),
    (
        "message.downconversion.enable",
        "log.message.downconversion.enable",
        Same,
    ),
    ("message.format.version", "log.message.format.version", Same),
    (
        "message.timestamp.after.max.ms",
        "log.message.timestamp.after.max.ms",
        Same,
    ),
    (
        "message.timestamp.before.max.ms",
        "log.message.timestamp.before.max.ms",
        Same,
    ),
    (
        "message.timestamp.difference.max.ms",
        "log.message.timestamp.difference.max.ms",
        Same,
    ),
    ("message.timestamp.type", "log.message.timestamp.type", Same),
    (
        "min.cleanable.dirty.ratio",
        "log.cleaner.min.cleanable.ratio",
        Same,
    ),
    ("min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", Same),
    (MIN_INSYNC_REPLICAS, MIN_INSYNC_REPLICAS, Same),
    ("preallocate", "log.preallocate", Same),
    ("retention.bytes", "log.retention.bytes", Same),
    ("retention.ms", "log.retention.ms", Same),
    ("retention.ms", "log.retention.minutes", Minutes),
    ("retention.ms", "log.retention.hours", Hours),
    ("segment.bytes", "log.segment.bytes", Same),
    ("segment.index.bytes", "log.index.size.max.bytes", Same),
    ("segment.jitter.ms", "log.roll.jitter.ms", Same),
    ("segment.jitter.ms", "log.roll.jitter.hours", Hours),
    ("segment.ms", "log.roll.ms", Same),
    ("segment.ms", "log.roll.hours", Hours),
    (UNCLEAN_ELECTIONS, UNCLEAN_ELECTIONS, Same),
];

/// Keys of a node's file that topics inherit from.
pub fn inherited_keys() -> impl Iterator<Item = &'static str> {
    INHERITED.iter().map(|(_, key, _)| *key)
}

/// Returns the topic config whose default this broker config sets, in the same unit.
pub fn inheriting_topic_config(broker_key: &str) -> Option<&'static str> {
    let mut rows = INHERITED.iter();
    let row = rows.find(|(_, key, unit)| *key == broker_key && matches!(unit, Same));
    row.map(|(topic_key, _, _)| *topic_key)
}

impl Unit {
    fn to_topics(self, value: &str) -> Cow<'_, str> {
        let millis: i64 = match self {
            Same => return value.into(),
            Minutes => 60_000,
            Hours => 3_600_000,
        };
        match value.trim().parse::<i64>() {
            // Whatever is negative means for ever.
            Ok(number) => number.saturating_mul(millis).max(-1).to_string().into(),
            Err(_) => value.into(),
        }
    }
}

/// What a topic's key inherits from, the first before the next.
fn rows(topics: &str) -> &'static [Inherited] {
    let from = INHERITED.partition_point(|(known, _, _)| *known < topics);
    let rows = &INHERITED[from..];
    &rows[..rows.partition_point(|(known, _, _)| *known == topics)]
}

/// The keys of brokers that a topic's key inherits from, the first before the next.
pub(crate) fn inherited_from(topics: &str) -> Vec<&'static str> {
    rows(topics).iter().map(|(_, key, _)| *key).collect()
}

/// A key of brokers, and those that say the same where it says nothing.
pub(crate) fn stand_ins(key: &str) -> Vec<&str> {
    let row = INHERITED.iter().find(|(_, known, _)| *known == key);
    match row {
        Some((topics, _, _)) => inherited_from(topics)
            .into_iter()
            .skip_while(|known| *known != key)
            .collect(),
        None => vec![key],
    }
}

/// A place that configures brokers, and what it says.
pub(crate) type Place<'a> = (ConfigSource, Option<&'a BTreeMap<String, String>>);

/// All of them; that which counts first.
pub(crate) type Places<'a> = [Place<'a>; 3];

/// What a topic's key is where the topic itself says nothing, and where that is said.
pub(crate) fn inherited<'a>(places: &[Place<'a>], name: &str) -> Option<(ConfigSource, Cow<'a, str>)> {
    let rows = rows(name);
    places.iter().find_map(|(source, configs)| {
        let configs = configs.filter(|configs| !configs.is_empty())?;
        let said = rows
            .iter()
            .find_map(|(_, key, unit)| Some(unit.to_topics(configs.get(*key)?)));
        Some((*source, said?))
    })
}

impl Draft<'_> {
    /// All that a topic is configured to whose own configs are these, and where it is said. Names rise.
    pub(crate) fn topic_configs(&self, own: &BTreeMap<String, String>) -> Vec<CreatedConfig> {
        let places = self.places();
        topic_configs(self.level() >= KAFKA_4)
            .map(|(name, _, default)| {
                let own = own.get(name).map(|value| (ConfigSource::Topic, value.into()));
                // Defaults are most of what is told, and are not copied.
                let (config_source, value) = match own.or_else(|| inherited(&places, name)) {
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

    /// How leaders of the topic's partitions are elected when they must be.
    pub(crate) fn election(&self, topic: &str) -> Election {
        let unclean = self.value_of(topic, UNCLEAN_ELECTIONS);
        match unclean.is_some_and(|value| value.eq_ignore_ascii_case("true")) {
            true => Election::Unclean,
            false => Election::Online,
        }
    }

    /// How many replicas must be in sync for a write to be acknowledged.
    pub(crate) fn min_insync_replicas(&self, topic: &str) -> usize {
        let value = self.value_of(topic, MIN_INSYNC_REPLICAS);
        value.and_then(|value| value.trim().parse().ok()).unwrap_or(1)
    }

    /// What is said for a topic of a key that brokers call the same.
    fn value_of(&self, topic: &str, key: &str) -> Option<&str> {
        let own = self.image.configs.get(ConfigResource::Topic, topic);
        let places = [(ConfigSource::Topic, own)].into_iter().chain(self.places());
        let mut values = places.filter_map(|(_, configs)| configs?.get(key));
        values.next().map(String::as_str)
    }

    /// The places that topics inherit from.
    fn places(&self) -> Places<'_> {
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
    use super::{Hours, INHERITED, Same, inherited_from};

    #[test]
    fn what_a_topic_inherits_is_found_by_its_key() {
        assert!(INHERITED.is_sorted_by_key(|(topics, _, _)| topics));
        let retention = ["log.retention.ms", "log.retention.minutes", "log.retention.hours"];
        assert_eq!(inherited_from("retention.ms"), retention);
        assert!(inherited_from("follower.replication.throttled.replicas").is_empty());
    }

    #[test]
    fn what_is_kept_for_ever_is_so_in_any_unit() {
        assert_eq!(Hours.to_topics("2"), "7200000");
        assert_eq!(
            (Hours.to_topics("-1"), Same.to_topics("-1")),
            ("-1".into(), "-1".into())
        );
    }
}
