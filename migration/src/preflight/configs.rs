//! Dynamic configs: what the release does not know, what belongs to nobody, what applies to the whole cluster.

use kraft_bridge_controller::{inheriting_topic_config, is_taken_by_brokers};

use super::findings::{Findings, few};
use crate::legacy::LegacyCluster;
use crate::legacy::configs::MIN_INSYNC_REPLICAS;
use crate::translate::target::Target;

/// What a broker in ZooKeeper mode can be told to listen on while it runs.
const LISTENERS: [&str; 3] = [
    "listeners",
    "advertised.listeners",
    "listener.security.protocol.map",
];

pub(super) fn check(cluster: &LegacyCluster, target: &Target, findings: &mut Findings) {
    of_topics(cluster, target, findings);
    listeners(cluster, findings);
    ignored_by_brokers(cluster, target, findings);
    if target.eligible_leader_replicas() {
        min_insync_replicas(cluster, target, findings);
    }
}

fn of_topics(cluster: &LegacyCluster, target: &Target, findings: &mut Findings) {
    for (name, configs) in &cluster.topic_configs {
        let path = format!("/config/topics/{name}");
        if configs.is_empty() || cluster.pending_deletions.contains(name) {
            continue;
        }
        if !cluster.topics.contains_key(name) {
            findings.info(
                "config-of-no-topic",
                path,
                format!("{} configs of a topic that does not exist", configs.len()),
                "not carried; a topic made anew does not get them any more",
            );
            continue;
        }
        let dropped: Vec<&String> = configs
            .keys()
            .filter(|key| !target.knows_topic_config(key))
            .collect();
        let level = target.metadata_version();
        let refused: Vec<String> = configs
            .iter()
            .filter(|(key, value)| !dropped.contains(key) && !is_taken_by_brokers(key, value, level))
            .map(|(key, value)| format!("{key}={value}"))
            .collect();
        if !refused.is_empty() {
            findings.blocker(
                "topic-config-refused",
                &path,
                format!(
                    "Kafka {} does not take {}: no broker starts with it, whether it holds the topic or not",
                    target.release,
                    few(&refused)
                ),
                "refused: change it with kafka-configs while the old cluster runs",
            );
        }
        if !dropped.is_empty() {
            findings.warning(
                "topic-config-dropped",
                path,
                format!("Kafka {} does not know {}", target.release, few(&dropped)),
                "not carried",
            );
        }
    }
}

/// Returns whether brokers of Kafka 4 ignore this dynamic default for topics, because its key was removed or its value is invalid.
pub(super) fn is_ignored_by_brokers(key: &str, value: &str, target: &Target) -> bool {
    let topic_key = inheriting_topic_config(key).filter(|_| target.release.is_at_least_4());
    topic_key.is_some_and(|key| {
        !target.knows_topic_config(key) || !is_taken_by_brokers(key, value, target.metadata_version())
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
            findings.warning(
                "broker-config-ignored",
                format!("/config/brokers/{broker}"),
                format!("brokers of Kafka {} pass over {}", target.release, few(&ignored)),
                "carried as it is; it counts no more",
            );
        }
    }
}

/// A broker in KRaft mode applies its dynamic configs together or not at all. It refuses these when they do not name
/// the controllers' listener, or advertise another than it has registered with.
fn listeners(cluster: &LegacyCluster, findings: &mut Findings) {
    for (broker, configs) in &cluster.broker_configs {
        let found = LISTENERS.iter().filter(|key| configs.contains_key(**key));
        let found: Vec<&&str> = found.collect();
        if let Some(broker) = broker
            && !found.is_empty()
        {
            findings.blocker(
                "dynamic-listeners",
                format!("/config/brokers/{broker}"),
                format!(
                    "{} of broker {broker}: in KRaft mode it may refuse all of its dynamic configs because of them",
                    few(&found)
                ),
                "refused: write them into the broker's new configuration file, and delete them here with kafka-configs \
                 --zookeeper once the broker has stopped",
            );
        }
    }
}

/// With eligible leader replicas the value must be the same on all brokers (KIP-966): it stands in the log for the
/// whole cluster, and a dynamic config outweighs every configuration file.
fn min_insync_replicas(cluster: &LegacyCluster, target: &Target, findings: &mut Findings) {
    let configs = &cluster.broker_configs;
    for (broker, configs) in configs {
        if let (Some(broker), Some(value)) = (broker, configs.get(MIN_INSYNC_REPLICAS)) {
            findings.warning(
                "broker-min-insync-replicas",
                format!("/config/brokers/{broker}"),
                format!(
                    "{MIN_INSYNC_REPLICAS}={value} of one broker, which Kafka allows with eligible leader replicas no more"
                ),
                "the highest that is set for any broker, or for all, is written for the whole cluster: set it for topics that \
                 shall have another",
            );
        }
    }
    let path = "/config/brokers/<default>";
    let given = configs
        .get(&None)
        .is_some_and(|configs| configs.contains_key(MIN_INSYNC_REPLICAS));
    match target.min_insync_replicas {
        _ if given => {}
        Some(value) => findings.info(
            "cluster-min-insync-replicas",
            path,
            format!("{MIN_INSYNC_REPLICAS}={value} stands in configuration files only"),
            "written for the whole cluster",
        ),
        None => findings.warning(
            "min-insync-replicas-unknown",
            path,
            format!("{MIN_INSYNC_REPLICAS} of the brokers is not known here"),
            "written as 1, Kafka's default, for the whole cluster: give a configuration file that has the brokers' value",
        ),
    }
}
