//! Definitions of static and dynamic broker configs.
//!
//! Source: `AbstractKafkaConfig` and `DynamicBrokerConfig` of Kafka 0.10.2 to 4.4.0.
//! `fixtures/configs/make` generates the table.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::LazyLock;

use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::{ReleaseLine, release_line};
use kraft_bridge_protocol::rpc::ConfigType;

/// Definition of a broker config in a range of releases.
#[derive(Clone, Debug)]
pub struct BrokerConfig {
    /// The key.
    pub name: &'static str,
    /// The releases with this definition. Of those before 3.6, only some were read.
    pub releases: RangeInclusive<ReleaseLine>,
    /// The type of its values.
    pub config_type: ConfigType,
    /// True if the config can be changed without a restart.
    pub is_dynamic: bool,
    /// True if DescribeConfigs lists the config only when it is set.
    pub is_internal: bool,
    /// `[min,...]`, `[min,...,max]`, `[a,b]`, or `i[a,b]` if case is ignored. Empty if there is no simple rule.
    pub valid_values: &'static str,
    /// The default value, if any.
    pub default: Option<&'static str>,
}

/// Dynamic-only configs that throttle replication during reassignments. Kafka 3.9 reports them as read-only.
pub(super) const THROTTLES: [&str; 3] = [
    "follower.replication.throttled.rate",
    "leader.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
];

/// Broker config definitions by name.
pub(super) type BrokerConfigs = BTreeMap<&'static str, BrokerConfig>;

static HISTORY: LazyLock<Vec<BrokerConfig>> = LazyLock::new(|| {
    let rows = include_str!("brokers.txt").lines().map(read);
    rows.collect::<Option<_>>()
        .expect("the embedded table is well-formed")
});
static KAFKA_3_9: LazyLock<BrokerConfigs> = LazyLock::new(|| select((3, 9)));
static KAFKA_4: LazyLock<BrokerConfigs> = LazyLock::new(|| select((4, 4)));

/// Returns the definitions of all broker configs in all releases, ordered by name and then by release.
pub fn broker_config_history() -> &'static [BrokerConfig] {
    &HISTORY
}

/// Returns the configs of one release. Of Kafka's internal configs, it has only the dynamic ones.
fn select(release: ReleaseLine) -> BrokerConfigs {
    let configs = HISTORY.iter().filter(|config| config.releases.contains(&release));
    let visible = configs.filter(|config| config.is_dynamic || !config.is_internal);
    visible.map(|config| (config.name, config.clone())).collect()
}

/// Returns all broker config definitions. A release uses those of the last one with its major version.
pub(super) fn broker_configs(release: Release) -> &'static BrokerConfigs {
    match release {
        Release::V3_6 | Release::V3_7 | Release::V3_8 | Release::V3_9 => &KAFKA_3_9,
        Release::V4_0 | Release::V4_1 | Release::V4_2 | Release::V4_3 | Release::V4_4 => &KAFKA_4,
    }
}

/// Returns the default of a list config, or `None` if `name` is not a list config.
pub(super) fn default_list(name: &str, release: Release) -> Option<&'static str> {
    let config = broker_configs(release).get(name)?;
    (config.config_type == ConfigType::List).then(|| config.default.unwrap_or_default())
}

/// Strips the listener prefix of a config: returns `ssl.keystore.location` for
/// `listener.name.internal.ssl.keystore.location`.
pub(super) fn strip_listener_prefix<'a>(configs: &BrokerConfigs, name: &'a str) -> Option<&'a str> {
    let (_, rest) = name.strip_prefix("listener.name.")?.split_once('.')?;
    // SASL configs may also have a mechanism prefix.
    let without_mechanism = rest.split_once('.').map(|(_, name)| name);
    let mut names = [Some(rest), without_mechanism].into_iter().flatten();
    names.find(|name| configs.contains_key(name))
}

/// Returns true if the broker config is a password.
pub(super) fn is_password(name: &str) -> bool {
    let known = broker_configs(Release::V3_9);
    let config = known.get(strip_listener_prefix(known, name).unwrap_or(name));
    config.is_some_and(|config| config.config_type == ConfigType::Password)
}

/// Returns true if brokers hide this config's value: it is a password, or unknown to Kafka (such as a
/// plugin's).
pub fn is_sensitive_broker_config(name: &str) -> bool {
    let is_public = |known: &BrokerConfigs| {
        let config = known.get(strip_listener_prefix(known, name).unwrap_or(name));
        config.is_some_and(|config| config.config_type != ConfigType::Password)
    };
    !THROTTLES.contains(&name) && !Release::ALL.map(broker_configs).into_iter().any(is_public)
}

/// Parses a row of the table. `fixtures/configs/Brokers.java` describes the columns.
fn read(line: &'static str) -> Option<BrokerConfig> {
    let mut fields = line.split('\t');
    let name = fields.next()?;
    let (first, last) = fields.next()?.split_once('-')?;
    let (type_name, mode) = (fields.next()?, fields.next()?);
    let mut types = ConfigType::ALL.iter();
    Some(BrokerConfig {
        name,
        releases: release_line(first)?..=release_line(last)?,
        config_type: *types.find(|known| known.name().eq_ignore_ascii_case(type_name))?,
        is_dynamic: matches!(mode, "dynamic" | "internal"),
        is_internal: matches!(mode, "internal" | "hidden"),
        valid_values: fields.next()?,
        default: fields.next(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listener_prefix_is_stripped_from_known_configs() {
        let strip = |name| strip_listener_prefix(broker_configs(Release::NEWEST), name);
        for (name, expected) in [
            ("listener.name.c.ssl.key.password", Some("ssl.key.password")),
            ("listener.name.c.plain.sasl.jaas.config", Some("sasl.jaas.config")),
            ("listener.name.c.no.such", None),
            ("ssl.key.password", None),
        ] {
            assert_eq!(strip(name), expected, "{name}");
        }
    }

    #[test]
    fn defaults_depend_on_the_release() {
        for (release, threads, protocol) in
            [(Release::V3_9, "1", Some("3.9-IV0")), (Release::V4_4, "4", None)]
        {
            let configs = broker_configs(release);
            assert_eq!(configs["group.coordinator.threads"].default, Some(threads));
            let legacy = configs.get("inter.broker.protocol.version");
            assert_eq!(legacy.and_then(|config| config.default), protocol);
        }
    }
}
