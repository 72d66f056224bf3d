//! The dynamic configs that an old release rejects or ignores.

use kraft_bridge_config::keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_metadata::records::{ConfigRecord, ConfigResource};
use kraft_bridge_metadata::version::ReleaseLine;

use super::Revert;
use super::old_configs::is_before_record_batches;
use crate::legacy::password_encoder::{PasswordEncoder, is_password};
use crate::legacy::paths::{broker_config_path, topic_config_path};

/// The topic configs that are newer than Kafka 1.1, with the release line in which they took effect. A broker's
/// default has the same name, with or without `log.` before it.
const NEWER_CONFIGS: [(&str, ReleaseLine); 16] = [
    ("message.downconversion.enable", (2, 0)),
    ("max.compaction.lag.ms", (2, 3)),
    ("local.retention.bytes", (3, 6)),
    ("local.retention.ms", (3, 6)),
    ("message.timestamp.after.max.ms", (3, 6)),
    ("message.timestamp.before.max.ms", (3, 6)),
    ("remote.storage.enable", (3, 6)),
    ("compression.gzip.level", (3, 8)),
    ("compression.lz4.level", (3, 8)),
    ("compression.zstd.level", (3, 8)),
    ("remote.log.copy.disable", (3, 9)),
    ("remote.log.delete.on.disable", (3, 9)),
    ("errors.deadletterqueue.group.enable", KAFKA_4),
    ("max.decompressed.message.bytes", KAFKA_4),
    ("remote.copy.lag.bytes", KAFKA_4),
    ("remote.copy.lag.ms", KAFKA_4),
];
const KAFKA_4: ReleaseLine = (4, 0);

/// Prefixes of the dynamic broker configs of components that only KRaft mode has.
const KRAFT_PREFIXES: [&str; 4] = [
    "group.coordinator.",
    "group.consumer.",
    "group.share.",
    "share.coordinator.",
];

impl Revert<'_> {
    /// Returns the record if it can be written.
    pub(super) fn config(&self, record: ConfigRecord, findings: &mut Vec<Finding>) -> Option<ConfigRecord> {
        let (resource, key) = (&record.resource_name, record.name.as_str());
        let Some(znode) = self.config_znode(&record) else {
            let location = format!("{} {resource}", record.resource_type.name());
            findings.push(Code::RevertConfigDropped.at(location, format!("{key} is set")));
            return None;
        };
        let value = record.value.as_deref().unwrap_or_default().trim();
        if let Some((code, problem)) = self.rejection(record.resource_type, key, value) {
            findings.push(code.at_key(znode, key, problem));
            return None;
        }
        if self.is_unknown(key) {
            let problem = format!("Kafka {} does not have this config", self.release);
            findings.push(Code::RevertConfigIgnored.at_key(znode, key, problem));
        }
        Some(record)
    }

    fn config_znode(&self, record: &ConfigRecord) -> Option<String> {
        let name = record.resource_name.as_str();
        match record.resource_type {
            ConfigResource::Topic => self.image.topics.get(name).map(|_| topic_config_path(name)),
            ConfigResource::Broker if name.is_empty() => Some(broker_config_path(None)),
            ConfigResource::Broker => {
                let id = name.parse().ok().map(|id| broker_config_path(Some(id)));
                id.filter(|path| path.ends_with(&format!("/{name}")))
            }
            ConfigResource::BrokerLogger | ConfigResource::ClientMetrics | ConfigResource::Group => None,
        }
    }

    fn rejection(&self, resource: ConfigResource, key: &str, value: &str) -> Option<(Code, String)> {
        let release = self.release;
        match key {
            // KIP-110
            "compression.type" if value == "zstd" && release.is_before(2, 1) => Some((
                Code::RevertConfigInvalid,
                format!("Kafka {release} does not have zstd"),
            )),
            "message.format.version" if is_before_record_batches(value) && release.is_before(3, 0) => {
                let problem =
                    format!("format {value} is older than the messages that KRaft mode has written");
                Some((Code::RevertConfigInvalid, problem))
            }
            "remote.storage.enable" if value.eq_ignore_ascii_case("true") && !self.has_tiered_storage() => {
                Some((Code::RevertTieredTopic, "tiered storage is enabled".to_owned()))
            }
            _ if resource == ConfigResource::Broker
                && is_password(key)
                && self.password_encoder().is_none() =>
            {
                let problem = "password.encoder.secret is missing from an old configuration file, or differs \
                               between them";
                Some((Code::RevertPasswordSecret, problem.to_owned()))
            }
            _ => None,
        }
    }

    fn is_unknown(&self, key: &str) -> bool {
        let topic_key = key.strip_prefix("log.").unwrap_or(key);
        let is_newer = |(newer, since): &(&str, _)| *newer == topic_key && self.release.line() < *since;
        NEWER_CONFIGS.iter().any(is_newer) || KRAFT_PREFIXES.iter().any(|prefix| key.starts_with(prefix))
    }

    fn has_tiered_storage(&self) -> bool {
        let mut brokers = self.brokers.iter();
        !self.release.is_before(3, 6)
            && brokers.all(|broker| broker.properties.is_true(REMOTE_LOG_STORAGE_SYSTEM_ENABLE))
    }

    /// Returns the encoder of the dynamic passwords; `None` unless all brokers have the same secret.
    pub fn password_encoder(&self) -> Option<&PasswordEncoder> {
        let first = self.brokers.first()?.password_encoder.as_ref()?;
        let mut encoders = self.brokers.iter().map(|broker| broker.password_encoder.as_ref());
        encoders
            .all(|other| other.is_some_and(|other| other.has_same_secret(first)))
            .then_some(first)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn table_has_the_topic_configs_that_only_the_newest_kafka_has() {
        let keys = |table: &'static str| table.lines().filter_map(|line| line.split('\t').next());
        let old: BTreeSet<&str> = keys(include_str!("../../../fixtures/configs/topics-3.9.2.txt")).collect();
        let new = keys(include_str!("../../../fixtures/configs/topics-4.4.0.txt"));
        let added: Vec<&str> = new.filter(|key| !old.contains(key)).collect();
        let (kafka_4, older): (Vec<_>, Vec<_>) = NEWER_CONFIGS.into_iter().partition(|row| row.1 == KAFKA_4);
        assert_eq!(kafka_4.iter().map(|row| row.0).collect::<Vec<_>>(), added);
        assert!(older.iter().all(|row| old.contains(row.0)));
    }
}
