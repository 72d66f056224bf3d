//! What a topic may be configured to: names, types and values, as Kafka takes them.
//!
//! Source: `LogConfig` of Kafka 3.9 and 4.3, whose definitions are in `fixtures/configs`.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use kraft_bridge_metadata::image::METADATA_VERSION;
use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::rpc::{ConfigSource, ConfigType, ErrorCode};

use super::effective::inherited;
use super::remote_storage;
use super::value::{Kind, VALUE_TOO_LONG};
use crate::decision::Refusal;
use crate::draft::Draft;

/// 4.0-IV0: the first level that no broker of 3.9 reads.
pub(crate) const KAFKA_4: MetadataVersion = MetadataVersion(22);
/// Longest value in characters.
const VALUE_MAX: usize = 32_767;

/// Which releases have it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum In {
    Both,
    Only3,
    Only4,
}

use In::{Both, Only3, Only4};
use Kind::{Boolean, GzipLevel, Int, Long, MessageFormat, OneOf, Ratio, Replicas, SomeOf};

const ANY_LONG: RangeInclusive<i64> = i64::MIN..=i64::MAX;
const NOT_NEGATIVE: RangeInclusive<i64> = 0..=i64::MAX;
const POSITIVE: RangeInclusive<i64> = 1..=i64::MAX;
const COMPRESSIONS: &[&str] = &["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"];

/// A config: its name, what it takes, which releases have it, and what it is if nobody says anything.
type Row = (&'static str, Kind, In, &'static str);

/// Every config of topics.
const TOPIC_CONFIGS: &[Row] = &[
    ("cleanup.policy", SomeOf(&["compact", "delete"]), Both, "delete"),
    ("compression.gzip.level", GzipLevel, Both, "-1"),
    ("compression.lz4.level", Int(1..=17), Both, "9"),
    ("compression.type", OneOf(COMPRESSIONS), Both, "producer"),
    ("compression.zstd.level", Int(-131_072..=22), Both, "3"),
    ("delete.retention.ms", Long(NOT_NEGATIVE), Both, "86400000"),
    ("file.delete.delay.ms", Long(NOT_NEGATIVE), Both, "60000"),
    ("flush.messages", Long(POSITIVE), Both, "9223372036854775807"),
    ("flush.ms", Long(NOT_NEGATIVE), Both, "9223372036854775807"),
    ("follower.replication.throttled.replicas", Replicas, Both, ""),
    ("index.interval.bytes", Int(0..=i32::MAX), Both, "4096"),
    ("leader.replication.throttled.replicas", Replicas, Both, ""),
    ("local.retention.bytes", Long(-2..=i64::MAX), Both, "-2"),
    ("local.retention.ms", Long(-2..=i64::MAX), Both, "-2"),
    (
        "max.compaction.lag.ms",
        Long(POSITIVE),
        Both,
        "9223372036854775807",
    ),
    ("max.message.bytes", Int(0..=i32::MAX), Both, "1048588"),
    ("message.downconversion.enable", Boolean, Only3, "true"),
    ("message.format.version", MessageFormat, Only3, "3.0-IV1"),
    (
        "message.timestamp.after.max.ms",
        Long(NOT_NEGATIVE),
        Only3,
        "9223372036854775807",
    ),
    (
        "message.timestamp.after.max.ms",
        Long(NOT_NEGATIVE),
        Only4,
        "3600000",
    ),
    (
        "message.timestamp.before.max.ms",
        Long(NOT_NEGATIVE),
        Both,
        "9223372036854775807",
    ),
    (
        "message.timestamp.difference.max.ms",
        Long(NOT_NEGATIVE),
        Only3,
        "9223372036854775807",
    ),
    (
        "message.timestamp.type",
        OneOf(&["CreateTime", "LogAppendTime"]),
        Both,
        "CreateTime",
    ),
    ("min.cleanable.dirty.ratio", Ratio, Both, "0.5"),
    ("min.compaction.lag.ms", Long(NOT_NEGATIVE), Both, "0"),
    ("min.insync.replicas", Int(1..=i32::MAX), Both, "1"),
    ("preallocate", Boolean, Both, "false"),
    ("remote.log.copy.disable", Boolean, Both, "false"),
    ("remote.log.delete.on.disable", Boolean, Both, "false"),
    ("remote.storage.enable", Boolean, Both, "false"),
    ("retention.bytes", Long(ANY_LONG), Both, "-1"),
    ("retention.ms", Long(-1..=i64::MAX), Both, "604800000"),
    ("segment.bytes", Int(14..=i32::MAX), Only3, "1073741824"),
    ("segment.bytes", Int(1_048_576..=i32::MAX), Only4, "1073741824"),
    ("segment.index.bytes", Int(4..=i32::MAX), Both, "10485760"),
    ("segment.jitter.ms", Long(NOT_NEGATIVE), Both, "0"),
    ("segment.ms", Long(POSITIVE), Both, "604800000"),
    ("unclean.leader.election.enable", Boolean, Both, "false"),
];

/// Whether a topic can be configured so: every config by itself, and all of them together.
pub(crate) fn check_topic(draft: &Draft<'_>, configs: &BTreeMap<String, String>) -> Result<(), Refusal> {
    let is_kafka_4 = draft.level() >= KAFKA_4;
    let newest = newest_known(draft);
    for (name, value) in configs {
        check_value(name, value, is_kafka_4)?;
        if !is_taken_by_brokers(name, value, newest) {
            return Err(Refusal::new(
                ErrorCode::InvalidConfig,
                format!(
                    "Invalid value {value} for configuration {name}: brokers of Kafka 4 would not start any more"
                ),
            ));
        }
    }
    check_together(draft, configs)
}

/// The newest level that a broker knows: an upgrade begins with the brokers, and the level rises last.
fn newest_known(draft: &Draft<'_>) -> MetadataVersion {
    let features = draft.image.brokers.values().flat_map(|broker| &broker.features);
    let known = features.filter(|feature| feature.name == METADATA_VERSION);
    let newest = known
        .map(|feature| MetadataVersion(feature.max_supported_version))
        .max();
    newest.unwrap_or_else(|| draft.level())
}

/// The same of a topic that is there, and is configured otherwise.
pub(crate) fn check_topic_change(
    draft: &Draft<'_>,
    topic: &str,
    mut configs: BTreeMap<String, String>,
) -> Result<(), Refusal> {
    let own = draft.image.configs.get(ConfigResource::Topic, topic);
    let was = |name: &str| own.and_then(|own| own.get(name));
    // What only an earlier release has known is passed over by brokers, and must not be in the way of anything.
    let is_kafka_4 = draft.level() >= KAFKA_4;
    configs.retain(|name, value| kind(name, is_kafka_4).is_some() || was(name) != Some(value));
    check_topic(draft, &configs)?;
    remote_storage::check_end(was, &configs)
}

/// Whether brokers of this level start while a topic is configured so. They pass over names that they do not know.
pub fn is_taken_by_brokers(name: &str, value: &str, level: MetadataVersion) -> bool {
    kind(name, level >= KAFKA_4).is_none_or(|kind| kind.check(name, value, level >= KAFKA_4).is_ok())
}

/// What a list of topics is that nobody has set; `None` for a config that is none.
pub(super) fn default_list(name: &str, is_kafka_4: bool) -> Option<&'static str> {
    let (_, kind, _, default) = row(name, is_kafka_4)?;
    (config_type(kind) == ConfigType::List).then_some(default)
}

/// What a config is of which nobody says anything.
fn default(draft: &Draft<'_>, name: &str) -> &'static str {
    let row = row(name, draft.level() >= KAFKA_4);
    row.map_or("", |(_, _, _, default)| default)
}

/// Every config that topics have, with what its values are, and what it is if nobody says anything; names rise.
pub(crate) fn topic_configs(
    is_kafka_4: bool,
) -> impl Iterator<Item = (&'static str, ConfigType, &'static str)> {
    rows(is_kafka_4).map(|(name, kind, _, default)| (*name, config_type(kind), *default))
}

fn config_type(kind: &Kind) -> ConfigType {
    match kind {
        Boolean => ConfigType::Boolean,
        Int(_) | GzipLevel => ConfigType::Int,
        Long(_) => ConfigType::Long,
        Ratio => ConfigType::Double,
        OneOf(_) | MessageFormat => ConfigType::String,
        SomeOf(_) | Replicas => ConfigType::List,
    }
}

fn kind(name: &str, is_kafka_4: bool) -> Option<&'static Kind> {
    row(name, is_kafka_4).map(|(_, kind, _, _)| kind)
}

fn row(name: &str, is_kafka_4: bool) -> Option<&'static Row> {
    rows(is_kafka_4).find(|(known, _, _, _)| *known == name)
}

/// What a release has.
fn rows(is_kafka_4: bool) -> impl Iterator<Item = &'static Row> {
    let has = move |release: In| match release {
        Both => true,
        Only3 => !is_kafka_4,
        Only4 => is_kafka_4,
    };
    TOPIC_CONFIGS
        .iter()
        .filter(move |(_, _, release, _)| has(*release))
}

fn check_value(name: &str, value: &str, is_kafka_4: bool) -> Result<(), Refusal> {
    let invalid = |message: String| Err(Refusal::new(ErrorCode::InvalidConfig, message));
    let Some(kind) = kind(name, is_kafka_4) else {
        return invalid(format!("Unknown topic config name: {name}"));
    };
    if value.chars().count() > VALUE_MAX {
        return invalid(VALUE_TOO_LONG.to_owned());
    }
    kind.check(name, value, is_kafka_4).or_else(invalid)
}

/// What goes together, of the values that count.
fn check_together(draft: &Draft<'_>, configs: &BTreeMap<String, String>) -> Result<(), Refusal> {
    let lag = |name| number(draft, configs, name);
    if let (Some(min), Some(max)) = (lag("min.compaction.lag.ms"), lag("max.compaction.lag.ms"))
        && min > max
    {
        return Err(Refusal::new(
            ErrorCode::InvalidConfig,
            format!(
                "conflict topic config setting min.compaction.lag.ms ({min}) > max.compaction.lag.ms ({max})"
            ),
        ));
    }
    remote_storage::check(draft, configs)
}

/// What a config is of a topic whose own configs are these. As in stock controllers, what brokers were told while they ran
/// does not count, but this node's file.
pub(super) fn value<'a>(
    draft: &'a Draft<'_>,
    configs: &'a BTreeMap<String, String>,
    name: &str,
) -> Cow<'a, str> {
    let own = configs.get(name).map(|value| value.as_str().into());
    let file = [(ConfigSource::StaticBroker, Some(&draft.settings.inherited))];
    let inherited = || inherited(&file, name).map(|(_, value)| value);
    own.or_else(inherited)
        .unwrap_or_else(|| default(draft, name).into())
}

/// The same of one that is a number.
pub(super) fn number(draft: &Draft<'_>, configs: &BTreeMap<String, String>, name: &str) -> Option<i64> {
    value(draft, configs, name).trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALUES: [(bool, &str); 2] = [
        (false, include_str!("../../../fixtures/configs/values-3.9.2.txt")),
        (true, include_str!("../../../fixtures/configs/values-4.3.1.txt")),
    ];
    const NAMES: [(bool, &str); 2] = [
        (false, include_str!("../../../fixtures/configs/topics-3.9.2.txt")),
        (true, include_str!("../../../fixtures/configs/topics-4.3.1.txt")),
    ];

    #[test]
    fn there_are_the_configs_that_kafkas_topics_have() {
        for (is_kafka_4, kafkas) in NAMES {
            let kafkas: Vec<(&str, String, &str)> = kafkas
                .lines()
                .map(|line| line.split('\t').collect::<Vec<_>>())
                .map(|fields| (fields[0], fields[1].to_owned(), fields[3]))
                .collect();
            let ours = topic_configs(is_kafka_4);
            let ours = ours.map(|(name, kind, default)| (name, kind.name().to_uppercase(), default));
            assert_eq!(ours.collect::<Vec<_>>(), kafkas);
        }
    }

    #[test]
    fn a_message_format_may_be_named_by_a_whole_release() {
        for release in ["0.11.0", "0.11.0.3", "0.10.2-IV0", "2.8", "2.8.1"] {
            assert!(
                is_taken_by_brokers("message.format.version", release, MetadataVersion(21)),
                "{release}"
            );
        }
    }

    #[test]
    fn values_get_the_verdict_and_error_message_of_kafka() {
        let mut tried = 0;
        for (is_kafka_4, values) in VALUES {
            for line in values.lines() {
                let fields: Vec<&str> = line.split('\t').collect();
                let rejection = check_value(fields[0], fields[1], is_kafka_4).err();
                let message = rejection.and_then(|rejection| rejection.message);
                assert_eq!(
                    message.as_deref(),
                    fields.get(3).copied(),
                    "{line:?}, Kafka 4: {is_kafka_4}"
                );
                tried += 1;
            }
        }
        assert!(tried > 3000, "{tried}");
    }
}
