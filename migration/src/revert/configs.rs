//! The dynamic configs that an old release rejects or ignores.

use kraft_bridge_config::keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_metadata::records::{ConfigRecord, ConfigResource};
use kraft_bridge_metadata::version::ReleaseLine;
use kraft_bridge_protocol::NodeId;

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
        if let Some((code, problem)) = self.rejection(&record, value) {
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

    fn rejection(&self, record: &ConfigRecord, value: &str) -> Option<(Code, String)> {
        let (release, key) = (self.release, record.name.as_str());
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
            _ if record.resource_type == ConfigResource::Broker
                && is_password(key)
                && !self.knows_secret(record.resource_name.parse().ok()) =>
            {
                let problem =
                    "the old configuration files do not determine this broker's password.encoder.secret";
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

    /// Returns true if every file that may belong to `broker` has the secret that its passwords are encrypted with.
    pub(super) fn knows_secret(&self, broker: Option<NodeId>) -> bool {
        let id = broker.filter(|_| self.brokers.iter().any(|file| file.broker_id == broker));
        let mut files = self.brokers.iter().filter(|file| file.broker_id == id);
        self.password_encoder().is_some_and(|used| {
            files.all(|file| {
                file.password_encoder
                    .iter()
                    .any(|own| own.has_same_secret(used.for_broker(broker)))
            })
        })
    }

    /// Returns the encoder of the dynamic passwords; `None` if no broker has a secret.
    pub fn password_encoder(&self) -> Option<PasswordEncoder> {
        let generated = self.brokers.iter().find(|file| file.broker_id.is_none());
        let configured = self
            .brokers
            .iter()
            .filter_map(|file| file.broker_id.zip(file.password_encoder.clone()));
        PasswordEncoder::combine(
            generated.and_then(|file| file.password_encoder.clone()),
            configured.collect(),
        )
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
