//! Kafka's definitions of broker configs: which keys a release has, and which values are valid or equal.

use std::collections::BTreeSet;
use std::str::FromStr;
use std::sync::LazyLock;

use itertools::Itertools;
use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::{KRAFT_BRIDGE_METRICS_ADDRESS, SASL_JAAS_CONFIG, SUPER_USERS};
use kraft_bridge_controller::{BrokerConfig, broker_config_history};
use kraft_bridge_metadata::version::ReleaseLine;
use kraft_bridge_migration::config::{ALLOW_EVERYONE, encoder_secrets};
use kraft_bridge_protocol::properties::list_elements;
use kraft_bridge_protocol::rpc::ConfigType;

pub(crate) const JMX_REPORTER: &str = "org.apache.kafka.common.metrics.JmxReporter";
/// The last release with ZooKeeper mode.
pub(crate) const LAST_SOURCE: ReleaseLine = (3, 9);

/// Keys, and prefixes of keys, that Kafka reads without declaring them in every release, and kraft-bridge's own keys.
const UNDECLARED: [&str; 13] = [
    encoder_secrets::PER_BROKER,
    ALLOW_EVERYONE,
    KRAFT_BRIDGE_METRICS_ADDRESS,
    SUPER_USERS,
    "authorizer.zookeeper.",
    "config.providers",
    "config.providers.",
    "kafka.csv.metrics.",
    "metrics.context.",
    "metrics.jmx.",
    "remote.log.metadata.",
    "rlmm.config.",
    "rsm.config.",
];
/// Keys whose text values are not case-sensitive.
const CASE_INSENSITIVE: [&str; 4] = [
    "ssl.client.auth",
    "ssl.endpoint.identification.algorithm",
    "ssl.keystore.type",
    "ssl.truststore.type",
];
/// Former names in values, each with its replacement.
const RENAMED: [(&str, &str); 2] = [
    (
        "auth.DefaultPrincipalBuilder",
        "authenticator.DefaultKafkaPrincipalBuilder",
    ),
    (".oauthbearer.secured.", ".oauthbearer."),
];

/// Returns the lines from `source` to 3.9 at which definitions start or end. Lines in between were not read.
pub(super) fn source_lines(source: ReleaseLine) -> Vec<ReleaseLine> {
    static LINES: LazyLock<BTreeSet<ReleaseLine>> = LazyLock::new(|| {
        let configs = broker_config_history().iter();
        configs
            .flat_map(|config| [*config.releases.start(), *config.releases.end()])
            .collect()
    });
    LINES
        .range(source.min(LAST_SOURCE)..=LAST_SOURCE)
        .copied()
        .collect()
}

/// Returns `release` if its definitions were read, and otherwise the next such release.
pub(super) fn nearest(release: ReleaseLine) -> ReleaseLine {
    source_lines(release)
        .first()
        .map_or(release, |line| release.max(*line))
}

/// Returns the definitions of a config in all releases, oldest first.
pub(crate) fn history(name: &str) -> &'static [BrokerConfig] {
    let all = broker_config_history();
    let rest = &all[all.partition_point(|config| config.name < name)..];
    &rest[..rest.partition_point(|config| config.name == name)]
}

/// Returns the definition of a config in one release.
pub(crate) fn definition(name: &str, line: ReleaseLine) -> Option<&'static BrokerConfig> {
    history(name)
        .iter()
        .find(|config| config.releases.contains(&line))
}

/// Returns a file's value of a config, or else its default in release `line`; `None` if that is not a number.
pub(super) fn number<T: FromStr>(file: &Properties, key: &str, line: ReleaseLine) -> Option<T> {
    let default = || definition(key, line)?.default;
    file.get(key).or_else(default)?.parse().ok()
}

/// Returns whether other releases have a config that release `line` does not have.
pub(super) fn is_removed(name: &str, line: ReleaseLine) -> bool {
    !history(name).is_empty() && definition(name, line).is_none()
}

/// Returns the names of the configs of a release.
pub(super) fn names(line: ReleaseLine) -> impl Iterator<Item = &'static str> {
    let configs = broker_config_history().iter();
    let declared = configs.filter(move |config| config.releases.contains(&line));
    declared
        .map(|config| config.name)
        .chain([ALLOW_EVERYONE, SUPER_USERS])
}

/// Returns whether a node reads a key that Kafka does not declare.
pub(crate) fn is_undeclared(name: &str) -> bool {
    is_listed(&UNDECLARED, name)
}

/// Returns whether `key` is in a list whose entries are prefixes if they end in a dot.
pub(crate) fn is_listed(list: &[&str], key: &str) -> bool {
    list.iter()
        .any(|entry| *entry == key || entry.ends_with('.') && key.starts_with(entry))
}

/// A key of the form `listener.name.LISTENER.MECHANISM.NAME`, in which both prefixes are optional.
pub(crate) struct Key<'a> {
    pub(super) listener: Option<&'a str>,
    pub(super) mechanism: Option<&'a str>,
    pub(crate) name: &'a str,
}

impl<'a> Key<'a> {
    pub(crate) fn parse(key: &'a str) -> Key<'a> {
        let parts = key
            .strip_prefix("listener.name.")
            .and_then(|rest| rest.split_once('.'));
        let (listener, name) = parts.map_or((None, key), |(listener, name)| (Some(listener), name));
        let parts = name
            .split_once('.')
            .filter(|(_, rest)| listener.is_some() && is_per_mechanism(rest));
        let (mechanism, name) = parts.map_or((None, name), |(mechanism, name)| (Some(mechanism), name));
        Key {
            listener,
            mechanism,
            name,
        }
    }
}

/// Returns whether a config can have a mechanism prefix.
pub(super) fn is_per_mechanism(name: &str) -> bool {
    name.starts_with("sasl.") || name == "connections.max.reauth.ms"
}

/// Returns the candidate that `text` is probably a misspelling of.
pub(super) fn suggestion<'a>(text: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let text = text.to_lowercase();
    let distance = |candidate: &str| strsim::osa_distance(&text, &candidate.to_lowercase());
    let closest = candidates
        .into_iter()
        .min_by_key(|candidate| distance(candidate))?;
    (distance(closest) <= (text.len() / 4).clamp(2, 6)).then_some(closest)
}

/// Returns what Kafka expects instead of `value`; `None` if the value is valid.
pub(super) fn expected(config: &BrokerConfig, value: &str, ignores_case: bool) -> Option<String> {
    let (is_valid, kind) = match config.config_type {
        ConfigType::Boolean => (value.to_lowercase().parse::<bool>().is_ok(), "true or false"),
        ConfigType::Short => (value.parse::<i16>().is_ok(), "a 16-bit integer"),
        ConfigType::Int => (value.parse::<i32>().is_ok(), "a 32-bit integer"),
        ConfigType::Long => (value.parse::<i64>().is_ok(), "a 64-bit integer"),
        ConfigType::Double => (value.parse::<f64>().is_ok(), "a number"),
        _ => (true, ""),
    };
    if !is_valid {
        return Some(kind.to_owned());
    }
    let (flags, valid) = config.valid_values.strip_suffix(']')?.split_once('[')?;
    let is_below = |a: &str, b: &str| {
        a.parse::<f64>()
            .is_ok_and(|a| b.parse::<f64>().is_ok_and(|b| a < b))
    };
    match valid.split(',').collect_vec()[..] {
        [min, "..."] => is_below(value, min).then(|| format!("at least {min}")),
        [min, "...", max] => {
            (is_below(value, min) || is_below(max, value)).then(|| format!("{min} to {max}"))
        }
        ref choices => {
            let ignores_case = ignores_case || flags == "i";
            let is_choice = |text: &str| {
                let mut choices = choices.iter();
                choices.any(|choice| *choice == text || ignores_case && choice.eq_ignore_ascii_case(text))
            };
            let is_valid = match config.config_type {
                ConfigType::List => list_elements(value).all(is_choice),
                _ => is_choice(value),
            };
            (!is_valid).then(|| format!("one of {}", choices.join(", ")))
        }
    }
}

/// Returns a form of a value that is the same for all values with the same effect. A number is multiplied by
/// `factor`.
pub(crate) fn normalized(name: &str, value: &str, factor: i64) -> String {
    let value = RENAMED
        .iter()
        .fold(value.to_owned(), |value, (old, new)| value.replace(old, new));
    let normalized = match history(name).last().map(|config| config.config_type) {
        Some(ConfigType::Boolean) => Some(value.to_lowercase()),
        // In Kafka 3.9, -1 stands for the size of the common pool, which is 10 by default.
        _ if name.ends_with(".thread.pool.size") && value == "-1" => Some("10".to_owned()),
        Some(ConfigType::Short | ConfigType::Int | ConfigType::Long) => {
            value.parse::<i64>().ok().map(|number| {
                // -1 means unlimited in every unit.
                let scaled = if number < 0 {
                    number
                } else {
                    number.saturating_mul(factor)
                };
                scaled.to_string()
            })
        }
        Some(ConfigType::Double) => value.parse::<f64>().ok().map(|number| format!("{number:?}")),
        Some(ConfigType::List) if name.ends_with(".rules") => Some(list_elements(&value).join(",")),
        // Before Kafka 4, the JMX reporter is implicit.
        Some(ConfigType::List) => Some(
            list_elements(&value)
                .filter(|element| *element != JMX_REPORTER)
                .sorted()
                .join(","),
        ),
        _ if name == SASL_JAAS_CONFIG => Some(value.replace(';', " ;").split_whitespace().join(" ")),
        _ => CASE_INSENSITIVE.contains(&name).then(|| value.to_lowercase()),
    };
    normalized.unwrap_or(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_default_is_a_valid_value() {
        assert!(broker_config_history().is_sorted_by_key(|config| config.name));
        for config in broker_config_history() {
            let is_target = *config.releases.end() >= (3, 6);
            let problem = config
                .default
                .and_then(|default| expected(config, default, false));
            assert_eq!(problem.filter(|_| is_target), None, "{config:?}");
        }
    }

    #[test]
    fn valid_values_depend_on_the_release() {
        for (name, value, release, problem) in [
            ("log.segment.bytes", "1000", (3, 9), None),
            ("log.segment.bytes", "1000", (4, 4), Some("at least 1048576")),
            (
                "log.segment.bytes",
                "4294967296",
                (4, 4),
                Some("a 32-bit integer"),
            ),
            ("log.cleanup.policy", "compact, delete", (4, 4), None),
            (
                "log.cleanup.policy",
                "compacted",
                (4, 4),
                Some("one of compact, delete"),
            ),
            ("compression.lz4.level", "18", (4, 4), Some("1 to 17")),
            ("group.consumer.migration.policy", "disabled", (4, 4), None),
            ("delete.topic.enable", "TRUE", (4, 4), None),
            ("delete.topic.enable", "yes", (4, 4), Some("true or false")),
        ] {
            let config = definition(name, release).unwrap();
            assert_eq!(
                expected(config, value, false).as_deref(),
                problem,
                "{name}={value}"
            );
        }
    }
}
