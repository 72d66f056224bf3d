//! Definitions and validation of topic configs.
//!
//! Source: `LogConfig` of Kafka 3.9 and 4.4, whose definitions are in `fixtures/configs`.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use kraft_bridge_metadata::release::{MetadataVersion, Release};
use kraft_bridge_protocol::rpc::{ConfigSource, ConfigType};

use super::effective::inherited;
use super::known::{has_only_kafka_4, newest_supported};
use super::remote_storage;
use super::value::{Kind, VALUE_TOO_LONG};
use crate::decision::{ApiError, invalid_config};
use crate::draft::Draft;

/// Maximum length of a value, in characters.
const VALUE_MAX: usize = 32_767;

/// The releases that define a config.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Releases {
    All,
    Before(Release),
    Since(Release),
}

use Kind::{Boolean, GzipLevel, Int, Long, MessageFormat, OneOf, Ratio, Replicas, SomeOf};
use Release::{V4_0, V4_2, V4_4};
use Releases::{All, Before, Since};

const ANY_LONG: RangeInclusive<i64> = i64::MIN..=i64::MAX;
const NOT_NEGATIVE: RangeInclusive<i64> = 0..=i64::MAX;
const POSITIVE: RangeInclusive<i64> = 1..=i64::MAX;
/// `Long.MAX_VALUE`, as a default value.
const NO_LIMIT: &str = "9223372036854775807";
const COMPRESSIONS: &[&str] = &["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"];

/// A config's name, validator, releases and default value.
type Row = (&'static str, Kind, Releases, &'static str);

/// All topic configs.
const TOPIC_CONFIGS: &[Row] = &[
    ("cleanup.policy", SomeOf(&["compact", "delete"]), All, "delete"),
    ("compression.gzip.level", GzipLevel, All, "-1"),
    ("compression.lz4.level", Int(1..=17), All, "9"),
    ("compression.type", OneOf(COMPRESSIONS), All, "producer"),
    ("compression.zstd.level", Int(-131_072..=22), All, "3"),
    ("delete.retention.ms", Long(NOT_NEGATIVE), All, "86400000"),
    (
        "errors.deadletterqueue.group.enable",
        Boolean,
        Since(V4_4),
        "false",
    ),
    ("file.delete.delay.ms", Long(NOT_NEGATIVE), All, "60000"),
    ("flush.messages", Long(POSITIVE), All, NO_LIMIT),
    ("flush.ms", Long(NOT_NEGATIVE), All, NO_LIMIT),
    ("follower.replication.throttled.replicas", Replicas, All, ""),
    ("index.interval.bytes", Int(0..=i32::MAX), All, "4096"),
    ("leader.replication.throttled.replicas", Replicas, All, ""),
    ("local.retention.bytes", Long(-2..=i64::MAX), All, "-2"),
    ("local.retention.ms", Long(-2..=i64::MAX), All, "-2"),
    ("max.compaction.lag.ms", Long(POSITIVE), All, NO_LIMIT),
    // Added by the patch releases 4.2.2 and 4.3.2, which a broker's registration does not distinguish.
    (
        "max.decompressed.message.bytes",
        Int(1..=2_147_483_639),
        Since(V4_2),
        "2147483639",
    ),
    ("max.message.bytes", Int(0..=i32::MAX), All, "1048588"),
    ("message.downconversion.enable", Boolean, Before(V4_0), "true"),
    ("message.format.version", MessageFormat, Before(V4_0), "3.0-IV1"),
    (
        "message.timestamp.after.max.ms",
        Long(NOT_NEGATIVE),
        Before(V4_0),
        NO_LIMIT,
    ),
    (
        "message.timestamp.after.max.ms",
        Long(NOT_NEGATIVE),
        Since(V4_0),
        "3600000",
    ),
    (
        "message.timestamp.before.max.ms",
        Long(NOT_NEGATIVE),
        All,
        NO_LIMIT,
    ),
    (
        "message.timestamp.difference.max.ms",
        Long(NOT_NEGATIVE),
        Before(V4_0),
        NO_LIMIT,
    ),
    (
        "message.timestamp.type",
        OneOf(&["CreateTime", "LogAppendTime"]),
        All,
        "CreateTime",
    ),
    ("min.cleanable.dirty.ratio", Ratio, All, "0.5"),
    ("min.compaction.lag.ms", Long(NOT_NEGATIVE), All, "0"),
    ("min.insync.replicas", Int(1..=i32::MAX), All, "1"),
    ("preallocate", Boolean, All, "false"),
    ("remote.copy.lag.bytes", Long(-1..=i64::MAX), Since(V4_4), "-1"),
    ("remote.copy.lag.ms", Long(-1..=i64::MAX), Since(V4_4), "0"),
    ("remote.log.copy.disable", Boolean, All, "false"),
    ("remote.log.delete.on.disable", Boolean, All, "false"),
    ("remote.storage.enable", Boolean, All, "false"),
    ("retention.bytes", Long(ANY_LONG), All, "-1"),
    ("retention.ms", Long(-1..=i64::MAX), All, "604800000"),
    ("segment.bytes", Int(14..=i32::MAX), Before(V4_0), "1073741824"),
    (
        "segment.bytes",
        Int(1_048_576..=i32::MAX),
        Since(V4_0),
        "1073741824",
    ),
    ("segment.index.bytes", Int(4..=i32::MAX), All, "10485760"),
    ("segment.jitter.ms", Long(NOT_NEGATIVE), All, "0"),
    ("segment.ms", Long(POSITIVE), All, "604800000"),
    ("unclean.leader.election.enable", Boolean, All, "false"),
];

/// Validates a topic's configs, individually and in combination.
pub(crate) fn check_topic(draft: &Draft<'_>, configs: &BTreeMap<String, String>) -> Result<(), ApiError> {
    let release = draft.release();
    let newest = newest_supported(draft.image);
    for (name, value) in configs {
        check_value(name, value, release)?;
        if !is_accepted_by_brokers(name, value, newest) {
            return Err(invalid_config(format!(
                "Invalid value {value} for configuration {name}: Kafka 4 brokers would fail to start"
            )));
        }
    }
    check_combination(draft, configs)
}

/// Rejects the configs that Kafka 4 has removed, once no broker would apply them. `keys` are those that a request sets,
/// so that a topic can keep one that it already has.
pub(crate) fn check_not_removed<'a>(
    draft: &Draft<'_>,
    mut keys: impl Iterator<Item = &'a String>,
) -> Result<(), ApiError> {
    let is_removed =
        |key: &&String| kind(key, draft.release()).is_some() && kind(key, Release::NEWEST).is_none();
    match keys.find(is_removed).filter(|_| has_only_kafka_4(draft.image)) {
        Some(key) => Err(invalid_config(format!(
            "Unknown topic config name: {key}. All brokers run Kafka 4, which has removed it"
        ))),
        None => Ok(()),
    }
}

/// Returns true if brokers at this metadata version can start with this topic config. They ignore unknown
/// keys.
pub fn is_accepted_by_brokers(name: &str, value: &str, version: MetadataVersion) -> bool {
    let release = version.first_release();
    kind(name, release).is_none_or(|kind| kind.check(name, value, release).is_ok())
}

/// Returns the default of a list config, or `None` if `name` is not a list config.
pub(super) fn default_list(name: &str, release: Release) -> Option<&'static str> {
    let (_, kind, _, default) = row(name, release)?;
    (kind.config_type() == ConfigType::List).then_some(default)
}

/// Returns the name, type and default of every topic config, sorted by name.
pub(crate) fn topic_configs(
    release: Release,
) -> impl Iterator<Item = (&'static str, ConfigType, &'static str)> {
    rows(release).map(|(name, kind, _, default)| (*name, kind.config_type(), *default))
}

pub(super) fn kind(name: &str, release: Release) -> Option<&'static Kind> {
    row(name, release).map(|(_, kind, _, _)| kind)
}

fn row(name: &str, release: Release) -> Option<&'static Row> {
    rows(release).find(|(known, _, _, _)| *known == name)
}

/// Returns the definitions that apply to a release.
fn rows(release: Release) -> impl Iterator<Item = &'static Row> {
    let applies = move |releases: Releases| match releases {
        All => true,
        Before(end) => release < end,
        Since(first) => release >= first,
    };
    TOPIC_CONFIGS
        .iter()
        .filter(move |(_, _, releases, _)| applies(*releases))
}

fn check_value(name: &str, value: &str, release: Release) -> Result<(), ApiError> {
    let kind =
        kind(name, release).ok_or_else(|| invalid_config(format!("Unknown topic config name: {name}")))?;
    if value.chars().count() > VALUE_MAX {
        return Err(invalid_config(VALUE_TOO_LONG));
    }
    kind.check(name, value, release).map_err(invalid_config)
}

/// Validates constraints between configs, using their effective values.
fn check_combination(draft: &Draft<'_>, configs: &BTreeMap<String, String>) -> Result<(), ApiError> {
    let lag = |name| number(draft, configs, name);
    if let (Some(min), Some(max)) = (lag("min.compaction.lag.ms"), lag("max.compaction.lag.ms"))
        && min > max
    {
        return Err(invalid_config(format!(
            "conflict topic config setting min.compaction.lag.ms ({min}) > max.compaction.lag.ms ({max})"
        )));
    }
    remote_storage::check(draft, configs)
}

/// Returns a config's value for a topic with these overrides. As in Apache Kafka, the fallback is this node's
/// configuration file; dynamic broker configs are ignored.
pub(super) fn value<'a>(
    draft: &'a Draft<'_>,
    configs: &'a BTreeMap<String, String>,
    name: &str,
) -> Cow<'a, str> {
    let overrides = configs.get(name).map(|value| value.as_str().into());
    let file = [(ConfigSource::StaticBroker, Some(&draft.settings.inherited))];
    let inherited = || inherited(&file, name).map(|(_, value)| value);
    overrides.or_else(inherited).unwrap_or_else(|| {
        row(name, draft.release())
            .map_or("", |(.., default)| default)
            .into()
    })
}

/// Like [`value`], but parses the value as an integer.
pub(super) fn number(draft: &Draft<'_>, configs: &BTreeMap<String, String>, name: &str) -> Option<i64> {
    value(draft, configs, name).trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Loads each `fixtures/configs/KIND-VERSION.txt`.
    fn fixtures(kind: &str) -> BTreeMap<Release, String> {
        let directory = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../fixtures/configs");
        let mut fixtures = BTreeMap::new();
        for entry in std::fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            let stem = path.file_stem().unwrap().to_str().unwrap();
            if let Some(version) = stem.strip_prefix(&format!("{kind}-")) {
                fixtures.insert(version.parse().unwrap(), std::fs::read_to_string(&path).unwrap());
            }
        }
        assert!(fixtures.contains_key(&Release::V3_9) && fixtures.contains_key(&Release::NEWEST));
        fixtures
    }

    #[test]
    fn definitions_match_apache_kafka() {
        for (release, expected) in fixtures("topics") {
            let expected: Vec<(&str, String, &str)> = expected
                .lines()
                .map(|line| line.split('\t').collect::<Vec<_>>())
                .map(|fields| (fields[0], fields[1].to_owned(), fields[3]))
                .collect();
            let actual = topic_configs(release);
            let actual = actual.map(|(name, kind, default)| (name, kind.name().to_uppercase(), default));
            assert_eq!(actual.collect::<Vec<_>>(), expected, "Kafka {release}");
        }
    }

    #[test]
    fn message_format_accepts_full_release_numbers() {
        for release in ["0.11.0", "0.11.0.3", "0.10.2-IV0", "2.8", "2.8.1"] {
            assert!(
                is_accepted_by_brokers(
                    "message.format.version",
                    release,
                    Release::V3_9.metadata_version()
                ),
                "{release}"
            );
        }
    }

    #[test]
    fn validation_and_error_messages_match_apache_kafka() {
        let mut count = 0;
        for (release, values) in fixtures("values") {
            for line in values.lines() {
                let fields: Vec<&str> = line.split('\t').collect();
                let rejection = check_value(fields[0], fields[1], release).err();
                let message = rejection.and_then(|rejection| rejection.message);
                assert_eq!(
                    message.as_deref(),
                    fields.get(3).copied(),
                    "{line:?}, Kafka {release}"
                );
                count += 1;
            }
        }
        assert!(count > 3000, "{count}");
    }
}
