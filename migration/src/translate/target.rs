//! The Kafka release that a migration targets.

use std::collections::BTreeMap;

use kraft_bridge_metadata::release::{ELR_FEATURE, MetadataVersion, Release};

use crate::legacy::ConfigMap;

/// Topic configs that were removed in Kafka 4.0, which drops them when it replays the log.
pub const REMOVED_TOPIC_CONFIGS: [&str; 3] = [
    "message.format.version",
    "message.downconversion.enable",
    TIMESTAMP_LIMIT,
];
/// The limit for the difference between a record's timestamp and the broker's time, before Kafka 4.0.
pub(crate) const TIMESTAMP_LIMIT: &str = "message.timestamp.difference.max.ms";

/// Returns the configs that a topic needs to keep its [`TIMESTAMP_LIMIT`] in Kafka 4 (KIP-937).
pub(crate) fn timestamp_limits(configs: &ConfigMap) -> impl Iterator<Item = (&str, &String)> {
    [
        "message.timestamp.after.max.ms",
        "message.timestamp.before.max.ms",
    ]
    .into_iter()
    .filter(|key| !configs.contains_key(*key))
    .filter_map(|key| Some((key, configs.get(TIMESTAMP_LIMIT)?)))
}

/// The target release, plus settings that are only available from the broker configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    /// The oldest release that will read the log.
    pub release: Release,
    /// The brokers' static `min.insync.replicas`; `None` if no broker configuration provides it.
    pub min_insync_replicas: Option<u32>,
}

impl Target {
    /// Returns the `metadata.version` level of the target release.
    pub fn metadata_version(&self) -> MetadataVersion {
        self.release.metadata_version()
    }

    /// Returns whether in-sync replicas are written as eligible leader replicas.
    ///
    /// Controllers of Kafka 4.0 and later remove each broker from every ISR when it first registers. An
    /// unchanged ISR would leave a partition offline until all of its brokers are back, whereas any eligible
    /// leader replica can become leader as soon as it returns (KIP-966). Kafka 3.9 keeps the ISRs and does
    /// not support the feature.
    pub fn eligible_leader_replicas(&self) -> bool {
        self.metadata_version() >= MetadataVersion::ELIGIBLE_LEADER_REPLICAS
    }

    /// Returns the levels of all features except `metadata.version`.
    pub fn features(&self) -> BTreeMap<&'static str, i16> {
        let mut features = self.release.default_features();
        if self.eligible_leader_replicas() {
            features.insert(ELR_FEATURE, 1);
        }
        features
    }

    /// Returns whether the target release supports the topic config.
    pub fn supports_topic_config(&self, name: &str) -> bool {
        !(self.release.is_at_least_4() && REMOVED_TOPIC_CONFIGS.contains(&name))
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_controller::is_topic_config;

    use super::*;

    #[test]
    fn removed_topic_configs_match_the_controllers_definitions() {
        let definitions = include_str!("../../../fixtures/configs/topics-3.9.2.txt").lines();
        for name in definitions.filter_map(|line| line.split('\t').next()) {
            for release in Release::ALL
                .into_iter()
                .filter(|release| *release >= Release::V3_9)
            {
                let target = Target {
                    release,
                    min_insync_replicas: None,
                };
                let is_defined = is_topic_config(name, release);
                assert_eq!(
                    target.supports_topic_config(name),
                    is_defined,
                    "{name} in {release}"
                );
            }
        }
    }
}
