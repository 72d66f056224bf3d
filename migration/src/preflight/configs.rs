//! Dynamic config checks: unsupported, orphaned, and cluster-wide configs.

use kraft_bridge_controller::{inheriting_topic_config, is_accepted_by_brokers};
use kraft_bridge_protocol::text::{counted, short_list};

use super::findings::Findings;
use crate::finding::Code;
use crate::legacy::LegacyCluster;
use crate::legacy::configs::MIN_INSYNC_REPLICAS;
use crate::translate::target::Target;

/// Listener configs that can be set dynamically in ZooKeeper mode.
const LISTENERS: [&str; 3] = [
    "listeners",
    "advertised.listeners",
    "listener.security.protocol.map",
];

pub(super) fn check(cluster: &LegacyCluster, target: &Target, findings: &mut Findings) {
    topic_configs(cluster, target, findings);
    listeners(cluster, findings);
    ignored_by_brokers(cluster, target, findings);
    if target.eligible_leader_replicas() {
        min_insync_replicas(cluster, target, findings);
    }
}

fn topic_configs(cluster: &LegacyCluster, target: &Target, findings: &mut Findings) {
    for (name, configs) in &cluster.topic_configs {
        let path = format!("/config/topics/{name}");
        if configs.is_empty() || cluster.pending_deletions.contains(name) {
            continue;
        }
        if !cluster.topics.contains_key(name) {
            findings.add(
                Code::OrphanedTopicConfig,
                path,
                format!(
                    "{} to a topic that does not exist",
                    counted(configs.len(), "config belongs", "configs belong")
                ),
            );
            continue;
        }
        let dropped: Vec<&String> = configs
            .keys()
            .filter(|key| !target.supports_topic_config(key))
            .collect();
        let level = target.metadata_version();
        let rejected: Vec<String> = configs
            .iter()
            .filter(|(key, value)| !dropped.contains(key) && !is_accepted_by_brokers(key, value, level))
            .map(|(key, value)| format!("{key}={value}"))
            .collect();
        if !rejected.is_empty() {
            findings.add(
                Code::TopicConfigRejected,
                &path,
                format!("Kafka {} rejects {}", target.release, short_list(&rejected)),
            );
        }
        if !dropped.is_empty() {
            findings.add(
                Code::TopicConfigDropped,
                path,
                format!(
                    "Kafka {} no longer supports {}",
                    target.release,
                    short_list(&dropped)
                ),
            );
        }
    }
}

/// Returns whether Kafka 4 brokers ignore this dynamic topic default, because its key was removed or its
/// value is invalid.
pub(super) fn is_ignored_by_brokers(key: &str, value: &str, target: &Target) -> bool {
    let topic_key = inheriting_topic_config(key).filter(|_| target.release.is_at_least_4());
    topic_key.is_some_and(|key| {
        !target.supports_topic_config(key) || !is_accepted_by_brokers(key, value, target.metadata_version())
    })
}

/// Reports the dynamic configs that brokers ignore, with only one line in their log.
fn ignored_by_brokers(cluster: &LegacyCluster, target: &Target, findings: &mut Findings) {
    for (broker, configs) in &cluster.broker_configs {
        let ignored = configs
            .iter()
            .filter(|(name, value)| is_ignored_by_brokers(name, value, target));
        let ignored: Vec<String> = ignored.map(|(name, value)| format!("{name}={value}")).collect();
        if !ignored.is_empty() {
            let broker = broker.map_or_else(|| "<default>".to_owned(), |id| id.to_string());
            findings.add(
                Code::BrokerConfigIgnored,
                format!("/config/brokers/{broker}"),
                format!("Kafka {} brokers ignore {}", target.release, short_list(&ignored)),
            );
        }
    }
}

/// A KRaft broker applies its dynamic configs all or nothing. It rejects these if they omit the controller
/// listener or advertise a listener that it did not register with.
fn listeners(cluster: &LegacyCluster, findings: &mut Findings) {
    for (broker, configs) in &cluster.broker_configs {
        let found = LISTENERS.iter().filter(|key| configs.contains_key(**key));
        let found: Vec<&&str> = found.collect();
        if let Some(broker) = broker
            && !found.is_empty()
        {
            findings.add(
                Code::DynamicListeners,
                format!("/config/brokers/{broker}"),
                format!(
                    "the dynamic configs of broker {broker} set {}",
                    short_list(&found)
                ),
            );
        }
    }
}

/// With eligible leader replicas, the value must be the same on all brokers (KIP-966). It is written to the
/// log as a cluster-wide dynamic config, which overrides every configuration file.
fn min_insync_replicas(cluster: &LegacyCluster, target: &Target, findings: &mut Findings) {
    let configs = &cluster.broker_configs;
    for (broker, configs) in configs {
        if let (Some(broker), Some(value)) = (broker, configs.get(MIN_INSYNC_REPLICAS)) {
            findings.add(
                Code::BrokerMinInsyncReplicas,
                format!("/config/brokers/{broker}"),
                format!(
                    "{MIN_INSYNC_REPLICAS}={value} is set for a single broker, which Kafka does not allow \
                     with eligible leader replicas"
                ),
            );
        }
    }
    let path = "/config/brokers/<default>";
    let has_default = configs
        .get(&None)
        .is_some_and(|configs| configs.contains_key(MIN_INSYNC_REPLICAS));
    match target.min_insync_replicas {
        _ if has_default => {}
        Some(value) => findings.add(
            Code::ClusterMinInsyncReplicas,
            path,
            format!("{MIN_INSYNC_REPLICAS}={value} is set only in the configuration files"),
        ),
        None => findings.add(
            Code::MinInsyncReplicasUnknown,
            path,
            format!("the brokers' {MIN_INSYNC_REPLICAS} is unknown"),
        ),
    }
}
