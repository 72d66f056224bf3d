//! The config keys that each release of Apache Kafka defines.

use kraft_bridge_metadata::image::{BrokerRegistration, METADATA_VERSION, MetadataImage};
use kraft_bridge_metadata::release::{MetadataVersion, Release};
use kraft_bridge_protocol::rpc::ConfigType;

use super::broker::{
    THROTTLES, broker_config_history, broker_configs, is_sensitive_broker_config, strip_listener_prefix,
};
use super::{client_metrics, group, topic_configs};
use crate::quotas;

/// Topic and broker configs in the 3.9 tables that older releases do not have, with their first release.
const INTRODUCED: [(&str, Release); 5] = [
    ("compression.gzip.level", Release::V3_8),
    ("compression.lz4.level", Release::V3_8),
    ("compression.zstd.level", Release::V3_8),
    ("remote.log.copy.disable", Release::V3_9),
    ("remote.log.delete.on.disable", Release::V3_9),
];

/// Returns the release whose config definitions apply to the cluster.
///
/// New configs do not depend on the metadata version, so within Kafka 4 the newest broker decides.
pub(crate) fn config_release(image: &MetadataImage) -> Release {
    let release = image.metadata_version().first_release();
    if release.is_at_least_4() && release < Release::NEWEST {
        newest_supported(image).first_release()
    } else {
        release
    }
}

/// Returns the highest metadata version that any broker supports. Brokers are upgraded before the version is
/// raised.
pub(super) fn newest_supported(image: &MetadataImage) -> MetadataVersion {
    let newest = image.brokers.values().filter_map(supported_version).max();
    newest.unwrap_or_else(|| image.metadata_version())
}

/// Returns true if there are brokers, and all of them run Kafka 4. In dual write, the metadata version is still older.
pub(super) fn has_only_kafka_4(image: &MetadataImage) -> bool {
    let oldest = image.brokers.values().map(supported_version).min();
    oldest.flatten() >= Some(MetadataVersion::KAFKA_4)
}

fn supported_version(broker: &BrokerRegistration) -> Option<MetadataVersion> {
    let range = broker
        .features
        .iter()
        .find(|feature| feature.name == METADATA_VERSION)?;
    Some(MetadataVersion(range.max_supported_version))
}

/// Returns whether the release defines this topic config.
pub fn is_topic_config(key: &str, release: Release) -> bool {
    !is_newer(key, release) && topic_configs(release).any(|(name, _, _)| name == key)
}

/// Returns whether the release defines this broker config, with or without a listener prefix.
pub fn is_broker_config(key: &str, release: Release) -> bool {
    let configs = broker_configs(release);
    let key = strip_listener_prefix(configs, key).unwrap_or(key);
    !is_newer(key, release) && (configs.contains_key(key) || THROTTLES.contains(&key))
}

/// Returns true if some release defines this config or quota for any kind of resource, and not as a password.
pub fn is_public_config(key: &str) -> bool {
    let mut history = broker_config_history().iter();
    Release::ALL
        .into_iter()
        .any(|release| is_topic_config(key, release))
        || !is_sensitive_broker_config(key)
        || history.any(|config| config.name == key && config.config_type != ConfigType::Password)
        || group::is_known(key)
        || client_metrics::is_known(key)
        || quotas::is_known(key)
}

fn is_newer(key: &str, release: Release) -> bool {
    INTRODUCED
        .iter()
        .any(|(name, since)| *name == key && release < *since)
}
