//! Detects tiered storage (KIP-405) that the new broker configuration does not enable.

use kraft_bridge_config::KafkaConfig;
use kraft_bridge_config::keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::legacy::LegacyCluster;

use super::config_finding;

/// Returns the first topic that uses remote storage.
pub(super) fn tiered_topic(cluster: &LegacyCluster) -> Option<&str> {
    let (topic, _) = cluster.topic_configs.iter().find(|(topic, configs)| {
        let is_tiered = configs
            .get("remote.storage.enable")
            .is_some_and(|value| value.trim().eq_ignore_ascii_case("true"));
        is_tiered && cluster.live_topic(topic).is_some()
    })?;
    Some(topic)
}

/// Returns a blocker if a topic uses remote storage and the broker would run without it.
pub(super) fn finding(config: &KafkaConfig, tiered_topic: Option<&str>) -> Option<Finding> {
    let topic = tiered_topic?;
    let is_enabled = config.properties.is_true(REMOTE_LOG_STORAGE_SYSTEM_ENABLE);
    let problem = format!(
        "topic {topic} has remote.storage.enable=true, but this file does not set \
         {REMOTE_LOG_STORAGE_SYSTEM_ENABLE}=true"
    );
    (!is_enabled).then(|| config_finding(config, Code::RemoteStorageDisabled, problem))
}
