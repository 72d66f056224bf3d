//! Translates the dynamic configs of topics and brokers.

use kraft_bridge_config::keys::MIN_INSYNC_REPLICAS;
use kraft_bridge_metadata::records::{ConfigRecord, ConfigResource, MetadataRecord};

use super::Translation;
use super::target::{TIMESTAMP_LIMIT, timestamp_limits};

/// Kafka's default `min.insync.replicas`.
const DEFAULT_MIN_INSYNC_REPLICAS: u32 = 1;

pub(super) fn records<'a>(translation: &'a Translation<'_>) -> impl Iterator<Item = MetadataRecord> + 'a {
    let topics = translation.topics();
    topics
        .flat_map(|(topic, _)| for_topic(translation, topic))
        .chain(for_brokers(translation))
}

pub(super) fn for_topic<'a>(
    translation: &'a Translation<'_>,
    topic: &'a str,
) -> impl Iterator<Item = MetadataRecord> + 'a {
    let (configs, target) = (translation.cluster.topic_configs.get(topic), &translation.target);
    let supported = configs
        .into_iter()
        .flatten()
        .map(|(name, value)| (name.as_str(), value));
    let supported = supported.filter(|(name, _)| target.supports_topic_config(name));
    let converted = configs.filter(|_| !target.supports_topic_config(TIMESTAMP_LIMIT));
    let converted = converted.into_iter().flat_map(timestamp_limits);
    supported
        .chain(converted)
        .map(move |(name, value)| config(ConfigResource::Topic, topic.to_owned(), name, value))
}

pub(super) fn for_brokers<'a>(translation: &'a Translation<'_>) -> impl Iterator<Item = MetadataRecord> + 'a {
    let per_broker = translation
        .cluster
        .broker_configs
        .iter()
        .flat_map(|(broker, configs)| {
            let resource = broker.map_or_else(String::new, |id| id.to_string());
            let is_cluster_wide = translation.target.eligible_leader_replicas();
            configs
                .iter()
                .filter(move |(name, _)| !(is_cluster_wide && *name == MIN_INSYNC_REPLICAS))
                .map(move |(name, value)| config(ConfigResource::Broker, resource.clone(), name, value))
        });
    cluster_min_insync_replicas(translation)
        .into_iter()
        .chain(per_broker)
}

/// Returns the cluster-wide `min.insync.replicas` that eligible leader replicas require: the dynamic or
/// static default, or the highest per-broker value if that is greater.
fn cluster_min_insync_replicas(translation: &Translation<'_>) -> Option<MetadataRecord> {
    if !translation.target.eligible_leader_replicas() {
        return None;
    }
    let cluster = translation.cluster;
    let static_value = match cluster.broker_configs.get(&None) {
        Some(defaults) if defaults.contains_key(MIN_INSYNC_REPLICAS) => None,
        _ => translation.target.min_insync_replicas,
    };
    let maximum = cluster.highest_min_insync_replicas().max(static_value);
    let value = maximum.unwrap_or(DEFAULT_MIN_INSYNC_REPLICAS).to_string();
    Some(config(
        ConfigResource::Broker,
        String::new(),
        MIN_INSYNC_REPLICAS,
        &value,
    ))
}

fn config(resource_type: ConfigResource, resource_name: String, name: &str, value: &str) -> MetadataRecord {
    ConfigRecord {
        resource_type,
        resource_name,
        name: name.to_owned(),
        value: Some(value.to_owned()),
        ..Default::default()
    }
    .into()
}
