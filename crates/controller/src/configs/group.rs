//! Validates group configs.
//!
//! Source: KIP-848, KIP-932, KIP-1071; `GroupConfig` of Kafka 4.4, and its default broker limits.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_metadata::release::{MetadataVersion, Release};
use kraft_bridge_protocol::properties::list_elements;

use super::broker::broker_configs;
use super::value::{self, check_range, parse};
use crate::decision::{ApiError, invalid_config, invalid_request};
use crate::draft::Draft;
use crate::settings::ControllerSettings;

/// Type and valid values of a group config.
pub(super) enum Kind {
    /// An integer with this minimum, also bounded by broker configs: see [`limit_key`].
    Number(i32),
    /// A value that is validated like that of a topic config.
    Plain(value::Kind),
    /// `latest`, `earliest`, or `by_duration:` followed by an ISO 8601 duration.
    OffsetReset,
    /// The name of a dead-letter queue topic, which must not be internal.
    DeadLetterTopic,
    /// The name of an assignor in `group.streams.assignors`.
    Assignor,
    /// A list of distinct client tags.
    Tags,
}

use Kind::{Assignor, DeadLetterTopic, Number, OffsetReset, Plain, Tags};
use value::Kind::{Boolean, Long, OneOf};

/// All group configs, including those that Kafka marks as internal.
pub(super) const GROUP_CONFIGS: &[(&str, Kind)] = &[
    ("consumer.assignment.interval.ms", Number(0)),
    ("consumer.assignor.offload.enable", Plain(Boolean)),
    ("consumer.heartbeat.interval.ms", Number(1)),
    ("consumer.session.timeout.ms", Number(1)),
    ("errors.deadletterqueue.copy.record.enable", Plain(Boolean)),
    ("errors.deadletterqueue.topic.name", DeadLetterTopic),
    ("share.assignment.interval.ms", Number(0)),
    ("share.assignor.offload.enable", Plain(Boolean)),
    ("share.auto.offset.reset", OffsetReset),
    ("share.delivery.count.limit", Number(2)),
    ("share.heartbeat.interval.ms", Number(1)),
    (
        "share.isolation.level",
        Plain(OneOf(&["read_committed", "read_uncommitted"])),
    ),
    ("share.partition.max.record.locks", Number(100)),
    ("share.record.lock.duration.ms", Number(1000)),
    ("share.renew.acknowledge.enable", Plain(Boolean)),
    ("share.session.timeout.ms", Number(1)),
    ("streams.acceptable.recovery.lag", Plain(Long(0..=i64::MAX))),
    ("streams.assignment.interval.ms", Number(0)),
    ("streams.assignor.name", Assignor),
    ("streams.assignor.offload.enable", Plain(Boolean)),
    ("streams.heartbeat.interval.ms", Number(1)),
    ("streams.initial.rebalance.delay.ms", Number(0)),
    ("streams.num.standby.replicas", Number(0)),
    ("streams.num.warmup.replicas", Number(0)),
    ("streams.rack.aware.assignment.tags", Tags),
    ("streams.session.timeout.ms", Number(1)),
    ("streams.task.offset.interval.ms", Number(1)),
];

/// Limits that Kafka marks as internal, with their defaults. The table of broker configs omits them.
const INTERNAL_LIMITS: [(&str, i32); 2] = [
    ("group.streams.max.warmup.replicas", 20),
    ("group.streams.min.task.offset.interval.ms", 15_000),
];

/// Session timeout and heartbeat interval keys, without their protocol prefix.
const TIMEOUTS: [&str; 2] = ["session.timeout.ms", "heartbeat.interval.ms"];

/// Returns the static broker configs that bound group configs.
pub fn group_limit_keys() -> impl Iterator<Item = &'static str> {
    let brokers = broker_configs(Release::NEWEST).keys().copied();
    brokers.chain(INTERNAL_LIMITS.map(|(key, _)| key)).filter(|key| {
        let limits = |name| ["min", "max"].map(|bound| limit_key(name, bound));
        // A group's timeouts are compared with each other, and either may come from the file.
        let is_timeout = |name: &str| {
            TIMEOUTS.iter().any(|timeout| name.ends_with(timeout)) && key.strip_prefix("group.") == Some(name)
        };
        let mut groups = GROUP_CONFIGS.iter();
        groups.any(|(name, _)| is_timeout(name) || limits(name).iter().any(|limit| limit == key))
    })
}

/// Returns the broker config that bounds a group config, such as `group.share.max.session.timeout.ms` for
/// `share.session.timeout.ms`. The key may not exist.
fn limit_key(name: &str, bound: &str) -> String {
    let (protocol, rest) = name.split_once('.').unwrap_or((name, ""));
    let rest = rest.strip_prefix("num.").unwrap_or(rest);
    format!("group.{protocol}.{bound}.{rest}")
}

/// Validates a group's configs.
pub(crate) fn check_group(draft: &Draft<'_>, configs: &BTreeMap<String, String>) -> Result<(), ApiError> {
    if draft.metadata_version() < MetadataVersion::KAFKA_4 {
        return Err(invalid_request("group configs require Kafka 4.0 or later"));
    }
    configs
        .iter()
        .try_for_each(|(name, value)| check(draft.settings, name, value))
        .and_then(|()| check_timeouts(&draft.settings.group_limits, configs))
        .map_err(invalid_config)
}

/// Checks that each session timeout is greater than its heartbeat interval.
fn check_timeouts(limits: &BTreeMap<String, i32>, configs: &BTreeMap<String, String>) -> Result<(), String> {
    for protocol in ["consumer", "share", "streams"] {
        let [session, heartbeat] = TIMEOUTS.map(|timeout| format!("{protocol}.{timeout}"));
        let millis = |name: &String| match configs.get(name) {
            Some(value) => value.trim().parse().ok(),
            None => broker_value(limits, &format!("group.{name}")),
        };
        let both = millis(&session).zip(millis(&heartbeat));
        if both.is_some_and(|(session, heartbeat)| session <= heartbeat) {
            return Err(format!("{session} must be greater than {heartbeat}"));
        }
    }
    Ok(())
}

/// Returns true if `name` is a group config.
pub(super) fn is_known(name: &str) -> bool {
    GROUP_CONFIGS.iter().any(|(known, _)| *known == name)
}

fn check(settings: &ControllerSettings, name: &str, value: &str) -> Result<(), String> {
    let known = GROUP_CONFIGS.iter().find(|(known, _)| *known == name);
    let (_, kind) = known.ok_or_else(|| format!("Unknown group config name: {name}"))?;
    match kind {
        Number(min) => {
            let number = parse(name, value, "INT")?;
            check_range(name, number, &(*min..=i32::MAX))?;
            check_limits(&settings.group_limits, name, number)
        }
        Plain(kind) => kind.check(name, value, Release::NEWEST),
        DeadLetterTopic if value.trim().starts_with("__") => {
            Err(format!("{name}: DLQ topic name must not start with '__'"))
        }
        DeadLetterTopic => Ok(()),
        Assignor => check_assignor(&settings.streams_assignors, name, value.trim()),
        Tags => check_tags(name, value.trim()),
        OffsetReset if is_offset_reset(value.trim()) => Ok(()),
        OffsetReset => Err(value::invalid_value(
            name,
            value.trim(),
            format!(
                "Invalid value `{}` for configuration {name}. The value must be either 'earliest', 'latest' \
                 or of the format 'by_duration:<PnDTnHnMn.nS>'.",
                value.trim()
            ),
        )),
    }
}

/// Checks that the assignor is registered. With a custom assignor, which is registered by its class name, every
/// name is accepted: only a JVM can find out its short name.
fn check_assignor(registered: &str, name: &str, assignor: &str) -> Result<(), String> {
    let registered: Vec<&str> = list_elements(registered).collect();
    if registered
        .iter()
        .any(|known| *known == assignor || known.contains('.'))
    {
        return Ok(());
    }
    Err(format!(
        "{name} '{assignor}' is not a registered task assignor. Registered assignors are: [{}].",
        registered.join(", ")
    ))
}

fn check_tags(name: &str, list: &str) -> Result<(), String> {
    let mut tags = BTreeSet::new();
    if !list.split(',').all(|tag| tags.insert(tag.trim())) {
        Err(format!("{name} must not contain duplicate tag keys."))
    } else if !list.is_empty() && tags.contains("") {
        Err(format!("Configuration '{name}' values must not be empty."))
    } else {
        Ok(())
    }
}

/// Checks a number against the minimum and the maximum in the broker configs.
fn check_limits(limits: &BTreeMap<String, i32>, name: &str, number: i32) -> Result<(), String> {
    match ["min", "max"].map(|bound| broker_value(limits, &limit_key(name, bound))) {
        [Some(min), Some(max)] if !(min..=max).contains(&number) => {
            Err(format!("{name} must be in the range {min} to {max} inclusive."))
        }
        [Some(min), None] if number < min => Err(format!("{name} must be greater than or equal to {min}")),
        [None, Some(max)] if number > max => Err(format!("{name} must be less than or equal to {max}")),
        _ => Ok(()),
    }
}

/// Returns a broker config from this node's configuration file, or its default.
fn broker_value(limits: &BTreeMap<String, i32>, key: &str) -> Option<i32> {
    let default = || match INTERNAL_LIMITS.iter().find(|(internal, _)| *internal == key) {
        Some((_, default)) => Some(*default),
        None => broker_configs(Release::NEWEST).get(key)?.default?.parse().ok(),
    };
    limits.get(key).copied().or_else(default)
}

fn is_offset_reset(value: &str) -> bool {
    let duration = value.strip_prefix("by_duration:");
    ["latest", "earliest"].contains(&value)
        || duration.is_some_and(|text| is_duration(&text.to_ascii_lowercase()))
}

/// Returns true for a lowercase ISO 8601 duration: days, then `t` with hours, minutes and seconds.
fn is_duration(text: &str) -> bool {
    let Some(text) = text.strip_prefix('p') else {
        return false;
    };
    let (date, time) = text
        .split_once('t')
        .map_or((text, None), |(date, time)| (date, Some(time)));
    let is_date = date.is_empty() || is_units(date, &['d']);
    let is_time = time.is_none_or(|time| is_units(time, &['h', 'm', 's']));
    is_date && is_time && !(date.is_empty() && time.is_none())
}

/// Returns true if `text` is a sequence of numbers with `units` in order. Only seconds can have a fraction,
/// of up to nine digits.
fn is_units(mut text: &str, units: &[char]) -> bool {
    let is_integer = |number: &str| !number.starts_with('+') && number.parse::<u32>().is_ok();
    let is_fraction = |digits: &str| digits.len() <= 9 && digits.bytes().all(|digit| digit.is_ascii_digit());
    let mut found = false;
    for unit in units {
        if let Some((number, rest)) = text.split_once(*unit) {
            let is_number = match number.split_once('.') {
                Some((integer, fraction)) => *unit == 's' && is_integer(integer) && is_fraction(fraction),
                None => is_integer(number),
            };
            if !is_number {
                return false;
            }
            (text, found) = (rest, true);
        }
    }
    found && text.is_empty()
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::NodeId;

    use super::*;

    fn accepted<'a>(limits: &BTreeMap<String, i32>, name: &str, values: &[&'a str]) -> Vec<&'a str> {
        let settings = ControllerSettings {
            group_limits: limits.clone(),
            ..ControllerSettings::new(NodeId(1), "cluster")
        };
        let is_accepted = |value: &&&str| check(&settings, name, value).is_ok();
        values.iter().filter(is_accepted).copied().collect()
    }

    /// A broker that cannot parse one value ignores all configs of the group.
    #[test]
    fn only_values_that_brokers_can_parse_are_accepted() {
        let filter = |name, values: &[&'static str]| accepted(&BTreeMap::new(), name, values);
        let levels = ["read_committed", " read_committed ", "READ_COMMITTED"];
        assert_eq!(filter("share.isolation.level", &levels), levels[..2]);
        let resets = [
            "latest",
            "by_duration:PT1H",
            "by_duration:pt1h",
            "by_duration:P1DT2H3M4.5S",
            "LATEST",
            "BY_DURATION:PT1H",
            "by_duration:PT1.5H",
            "by_duration:PT.5S",
            "by_duration:PT-1H",
            "by_duration:P1DT",
            "by_duration:PT99999999999999999999S",
        ];
        assert_eq!(filter("share.auto.offset.reset", &resets), resets[..4]);
        let tags = ["", "zone", "zone, rack", "zone, zone", "zone,", ","];
        assert_eq!(filter("streams.rack.aware.assignment.tags", &tags), tags[..3]);
        let topics = ["", "dlq.orders", "_orders", "__orders", " __orders"];
        assert_eq!(filter("errors.deadletterqueue.topic.name", &topics), topics[..3]);
    }

    #[test]
    fn assignor_must_be_registered_unless_one_is_custom() {
        let is_accepted = |registered, assignor| check_assignor(registered, "name", assignor).is_ok();
        assert!(is_accepted("sticky", "sticky"));
        assert!(!is_accepted("sticky", "custom"));
        assert!(is_accepted("sticky, com.example.CustomAssignor", "custom"));
    }

    #[test]
    fn session_timeout_must_exceed_heartbeat_interval() {
        let check = |file: &[(&str, i32)], configs: &[(&str, &str)]| {
            let file = file.iter().map(|(key, value)| ((*key).to_owned(), *value));
            let configs = configs
                .iter()
                .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
            check_timeouts(&file.collect(), &configs.collect()).is_ok()
        };
        let (session, heartbeat) = ("share.session.timeout.ms", "share.heartbeat.interval.ms");
        assert!(check(&[], &[(session, "45000"), (heartbeat, "15000")]));
        assert!(!check(&[], &[(session, "45000"), (heartbeat, "45000")]));
        assert!(
            !check(&[], &[(heartbeat, "45000")]),
            "the default session timeout is 45 s"
        );
        let file = [("group.share.heartbeat.interval.ms", 10_000)];
        assert!(!check(&file, &[(session, "9000")]));
        assert!(check(&file, &[(session, "45000")]));
    }

    #[test]
    fn numbers_are_bounded_by_static_broker_configs() {
        let values = ["0", "1", "2", "5", "15000", "45000", "60000", "300000"];
        for (name, expected) in [
            ("consumer.assignment.interval.ms", &values[..5]),
            ("share.delivery.count.limit", &values[2..4]),
            ("streams.initial.rebalance.delay.ms", &values[..]),
            ("streams.num.standby.replicas", &values[..3]),
            ("streams.num.warmup.replicas", &values[..4]),
            ("streams.session.timeout.ms", &values[5..7]),
            ("streams.task.offset.interval.ms", &values[4..]),
        ] {
            assert_eq!(accepted(&BTreeMap::new(), name, &values), expected, "{name}");
        }
        let limits = BTreeMap::from([
            ("group.streams.max.session.timeout.ms".to_owned(), 300_000),
            ("group.streams.max.standby.replicas".to_owned(), 5),
        ]);
        assert_eq!(
            accepted(&limits, "streams.session.timeout.ms", &values),
            values[5..]
        );
        assert_eq!(
            accepted(&limits, "streams.num.standby.replicas", &values),
            values[..4]
        );
    }
}
