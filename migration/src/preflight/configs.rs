//! Dynamic config checks: unsupported, orphaned, and cluster-wide configs.

use itertools::Itertools;
use kraft_bridge_config::keys::{MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION_ENABLE};
use kraft_bridge_config::providers::has_reference;
use kraft_bridge_controller::{inheriting_topic_config, is_accepted_by_brokers};
use kraft_bridge_diagnostics::Code;
use kraft_bridge_protocol::text::{counted, short_list};

use super::findings::Findings;
use crate::legacy::LegacyCluster;
use crate::legacy::paths::{broker_config_path, topic_config_path};
use crate::secrets::shown;
use crate::translate::target::{TIMESTAMP_LIMIT, Target, timestamp_limits};

/// Listener configs that can be set dynamically in ZooKeeper mode.
const LISTENERS: [&str; 3] = [
    "listeners",
    "advertised.listeners",
    "listener.security.protocol.map",
];

pub(super) fn check(cluster: &LegacyCluster, target: &Target, findings: &mut Findings) {
    topic_configs(cluster, target, findings);
    listeners(cluster, findings);
    references(cluster, findings);
    ignored_by_brokers(cluster, target, findings);
    if target.eligible_leader_replicas() {
        min_insync_replicas(cluster, target, findings);
    }
}

fn topic_configs(cluster: &LegacyCluster, target: &Target, findings: &mut Findings) {
    for (name, configs) in &cluster.topic_configs {
        let path = topic_config_path(name);
        if configs.is_empty() || cluster.is_pending_deletion(name) {
            continue;
        }
        if !cluster.topics.contains_key(name) {
            let problem = format!(
                "{} to a topic that does not exist",
                counted(configs.len(), "config belongs", "configs belong")
            );
            findings.add(Code::OrphanedTopicConfig, path, problem);
            continue;
        }
        let mut dropped: Vec<&String> = configs
            .keys()
            .filter(|key| !target.supports_topic_config(key))
            .collect();
        let level = target.metadata_version();
        let rejected: Vec<String> = configs
            .iter()
            .filter(|(key, value)| !dropped.contains(key) && !is_accepted_by_brokers(key, value, level))
            .map(|(key, value)| format!("{key}={}", shown(key, value)))
            .collect();
        if !rejected.is_empty() {
            let problem = format!("Kafka {} rejects {}", target.release, short_list(&rejected));
            findings.add(Code::TopicConfigRejected, &path, problem);
        }
        let limits = timestamp_limits(configs).map(|(key, value)| format!("{key}={}", shown(key, value)));
        let limits = limits.format(",").to_string();
        if !limits.is_empty() && !target.supports_topic_config(TIMESTAMP_LIMIT) {
            dropped.retain(|key| *key != TIMESTAMP_LIMIT);
            let problem = format!(
                "Kafka {} needs {limits} in place of {TIMESTAMP_LIMIT}",
                target.release
            );
            findings.add(Code::TimestampLimitConverted, &path, problem);
        }
        if !dropped.is_empty() {
            let problem = format!(
                "Kafka {} no longer supports {}",
                target.release,
                short_list(&dropped)
            );
            findings.add(Code::TopicConfigDropped, path, problem);
        }
    }
}

/// Returns whether Kafka 4 brokers ignore this dynamic topic default, because its key was removed or its
/// value is invalid.
pub(super) fn is_ignored_by_brokers(key: &str, value: &str, target: &Target) -> bool {
    let topic_key = inheriting_topic_config(key).filter(|_| target.release.is_at_least_4());
    topic_key.is_some_and(|key| {
        !target.supports_topic_config(key)
            || !(has_reference(value) || is_accepted_by_brokers(key, value, target.metadata_version()))
    })
}

/// Reports the dynamic configs that brokers ignore, with only one line in their log.
fn ignored_by_brokers(cluster: &LegacyCluster, target: &Target, findings: &mut Findings) {
    for (broker, configs) in &cluster.broker_configs {
        let ignored = configs
            .iter()
            .filter(|(name, value)| is_ignored_by_brokers(name, value, target));
        let ignored: Vec<String> = ignored
            .map(|(name, value)| format!("{name}={}", shown(name, value)))
            .collect();
        if !ignored.is_empty() {
            let problem = format!("Kafka {} brokers ignore {}", target.release, short_list(&ignored));
            findings.add(Code::BrokerConfigIgnored, broker_config_path(*broker), problem);
        }
    }
}

/// Reports the dynamic configs that refer to a config provider. Only brokers resolve them (KIP-421).
fn references(cluster: &LegacyCluster, findings: &mut Findings) {
    for (broker, configs) in &cluster.broker_configs {
        for (key, _) in configs.iter().filter(|(_, value)| has_reference(value)) {
            let (path, problem) = (
                broker_config_path(*broker),
                format!("{key} refers to a config provider"),
            );
            if [MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION_ENABLE].contains(&key.as_str()) {
                findings.push(Code::UnresolvedReference.at(path, problem).with_advice(
                    "the controllers and the checks before a restart need this value, and do not resolve dynamic configs",
                    "replace the reference with its value with kafka-configs.sh",
                ));
            } else {
                findings.add(Code::ValueNotChecked, path, problem);
            }
        }
    }
}

/// A KRaft broker applies its dynamic configs all or nothing. It rejects these if they omit the controller
/// listener or advertise a listener that it did not register with.
fn listeners(cluster: &LegacyCluster, findings: &mut Findings) {
    for (broker, configs) in &cluster.broker_configs {
        let found = LISTENERS.iter().filter(|key| configs.contains_key(**key));
        let found: Vec<&&str> = found.collect();
        if let Some(id) = broker
            && !found.is_empty()
        {
            let problem = format!("the dynamic configs of broker {id} set {}", short_list(&found));
            findings.add(Code::DynamicListeners, broker_config_path(*broker), problem);
        }
    }
}

/// With eligible leader replicas, the value must be the same on all brokers (KIP-966). It is written to the
/// log as a cluster-wide dynamic config, which overrides every configuration file.
fn min_insync_replicas(cluster: &LegacyCluster, target: &Target, findings: &mut Findings) {
    let configs = &cluster.broker_configs;
    for (broker, configs) in configs {
        if let (Some(_), Some(value)) = (broker, configs.get(MIN_INSYNC_REPLICAS)) {
            let problem = format!(
                "{MIN_INSYNC_REPLICAS}={value} is set for a single broker, which Kafka does not allow \
                 with eligible leader replicas"
            );
            findings.add(
                Code::BrokerMinInsyncReplicas,
                broker_config_path(*broker),
                problem,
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
