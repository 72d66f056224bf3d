//! Keys of old configuration files that Kafka ignores since 3.0, without an error.

use kraft_bridge_config::keys::LISTENERS;
use kraft_bridge_config::legacy::{DEFAULT_LISTENER, listeners_for_old_keys};
use kraft_bridge_config::{KafkaConfig, Properties};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::legacy::{LegacyCluster, QuotaEntity, QuotaName};

use super::config_finding;

/// The static default quotas, each with the dynamic quota that replaces it.
const QUOTAS: [(&str, &str); 2] = [
    ("quota.consumer.default", "consumer_byte_rate"),
    ("quota.producer.default", "producer_byte_rate"),
];

/// Reports the removed keys that nothing replaces. Without the `old` file, the new one is checked, since it
/// usually starts as a copy.
pub(super) fn findings(
    config: &KafkaConfig,
    old: Option<&Properties>,
    cluster: &LegacyCluster,
) -> Vec<Finding> {
    let old = old.unwrap_or(&config.properties);
    let listeners = missing_listeners(old, &config.properties)
        .into_iter()
        .map(|line| {
            let problem = format!("the broker's address is set only by keys that Kafka ignores; add {line}");
            config_finding(config, Code::ListenerKeysIgnored, problem)
        });
    let quotas =
        missing_quotas(old, cluster).map(|problem| config_finding(config, Code::StaticQuotaIgnored, problem));
    listeners.chain(quotas).collect()
}

/// Returns the lines that `new` needs to keep the addresses that `old` sets with a host name and a port.
fn missing_listeners(old: &Properties, new: &Properties) -> Vec<String> {
    listeners_for_old_keys(old)
        .into_iter()
        .filter(|(key, value)| {
            new.non_empty(key).is_none() && (*key != LISTENERS || value != DEFAULT_LISTENER)
        })
        .map(|(key, value)| format!("{key}={value}"))
        .collect()
}

/// Describes each static default quota that no dynamic default overrides.
fn missing_quotas<'a>(old: &'a Properties, cluster: &'a LegacyCluster) -> impl Iterator<Item = String> + 'a {
    let defaults = cluster.quotas.get(&QuotaEntity::Client(QuotaName::Default));
    QUOTAS.into_iter().filter_map(move |(key, quota)| {
        let rate = old.non_empty(key).filter(|rate| rate.parse() != Ok(i64::MAX))?;
        let is_replaced = defaults.is_some_and(|quotas| quotas.contains_key(quota));
        (!is_replaced).then(|| format!("{key}={rate} is ignored, and clients have no default {quota}"))
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn file(text: &str) -> Properties {
        Properties::decode(Path::new("file"), text.as_bytes()).unwrap()
    }

    #[test]
    fn host_and_port_keys_need_listeners() {
        for (old, new, expected) in [
            ("port=9092", "", ""),
            ("port=6667", "port=6667", "listeners=PLAINTEXT://:6667"),
            ("host.name=::1", "", "listeners=PLAINTEXT://[::1]:9092"),
            ("host.name=b1", "listeners=PLAINTEXT://b1:9092", ""),
            (
                "port=6667\nadvertised.host.name=public",
                "listeners=PLAINTEXT://:6667",
                "advertised.listeners=PLAINTEXT://public:6667",
            ),
            ("advertised.port=1", "advertised.listeners=PLAINTEXT://b1:1", ""),
        ] {
            assert_eq!(missing_listeners(&file(old), &file(new)).concat(), expected);
        }
    }

    #[test]
    fn static_quota_is_reported_unless_a_dynamic_default_exists() {
        let defaults = [("consumer_byte_rate".to_owned(), 1.0)].into();
        let cluster = LegacyCluster {
            quotas: [(QuotaEntity::Client(QuotaName::Default), defaults)].into(),
            ..LegacyCluster::default()
        };
        let old = file("quota.consumer.default=5\nquota.producer.default=7");

        assert_eq!(
            missing_quotas(&old, &cluster).collect::<String>(),
            "quota.producer.default=7 is ignored, and clients have no default producer_byte_rate"
        );
    }
}
