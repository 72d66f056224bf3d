//! Compares metadata images, ignoring random and timing-dependent values: ids, broker epochs, incarnations.

use std::collections::BTreeMap;

use kraft_bridge_metadata::image::{DelegationToken, MetadataImage, Partition};
use kraft_bridge_protocol::{BrokerEpoch, Uuid};

use super::side::CONTROLLER;

/// Returns a comparable description of each entity.
pub(crate) fn lines(image: &MetadataImage) -> BTreeMap<String, String> {
    let mut lines = BTreeMap::new();
    for (name, level) in &image.features.levels {
        lines.insert(format!("feature {name}"), level.to_string());
    }
    for (id, broker) in image.brokers.iter() {
        let mut broker = broker.clone();
        broker.broker_epoch = BrokerEpoch(0);
        broker.incarnation_id = Uuid::ZERO;
        broker.features.sort_by(|a, b| a.name.cmp(&b.name));
        broker.log_dirs.sort();
        lines.insert(format!("broker {id}"), format!("{broker:?}"));
    }
    // Kafka cannot register itself without permissions.
    for id in image.controllers.keys().filter(|id| **id != CONTROLLER) {
        lines.insert(format!("controller {id}"), String::new());
    }
    for (name, topic) in image.topics.iter() {
        lines.insert(format!("topic {name}"), String::new());
        for (number, partition) in &topic.partitions {
            lines.insert(format!("partition {name}-{number}"), format!("{partition:?}"));
        }
    }
    for (kind, resources) in &image.configs.0 {
        for (name, configs) in resources {
            lines.insert(format!("configs {kind:?} {name}"), format!("{configs:?}"));
        }
    }
    for (entity, quotas) in image.client_quotas.0.iter() {
        lines.insert(format!("quotas {entity:?}"), format!("{quotas:?}"));
    }
    for (pattern, acl) in image.acls.values().map(|entry| entry.parts()) {
        let previous = lines.insert(format!("acl {pattern} {acl}"), String::new());
        assert_eq!(previous, None, "duplicate ACL");
    }
    for ((user, mechanism), credential) in image.scram.iter() {
        lines.insert(format!("user {user} {mechanism:?}"), format!("{credential:?}"));
    }
    let mut tokens: Vec<String> = image.tokens.values().map(token).collect();
    tokens.sort();
    lines.insert("tokens".to_owned(), format!("{tokens:?}"));
    let producer_ids = image.producer_ids.as_ref().map(|ids| ids.next_producer_id);
    lines.insert("producer ids".to_owned(), format!("{producer_ids:?}"));
    lines
}

/// Describes a token without its id and expiry time.
fn token(token: &DelegationToken) -> String {
    let lifetime = token.max_timestamp.0 - token.issue_timestamp.0;
    let DelegationToken {
        owner,
        requester,
        renewers,
        ..
    } = token;
    format!("{owner} by {requester}, renewed by {renewers:?}, for {lifetime} ms")
}

/// Finds a topic whose ELR in Kafka contains a broker that is no longer a replica. kraft-bridge removes such
/// brokers, so the topic cannot be compared any further.
pub(crate) fn topic_with_stale_elr(kafka: &MetadataImage) -> Option<&str> {
    let has_stale_elr = |partition: &Partition| {
        let mut eligible = partition.eligible_leader_replicas().iter();
        eligible.any(|id| !partition.replicas.contains(id))
    };
    let mut topics = kafka.topics.iter();
    let found = topics.find(|(_, topic)| topic.partitions.values().any(has_stale_elr));
    found.map(|(name, _)| name)
}

/// Describes each difference, with kraft-bridge's value first.
pub(crate) fn differences(bridge: &MetadataImage, kafka: &MetadataImage) -> Vec<String> {
    let excluded = topic_with_stale_elr(kafka).map(|name| format!("partition {name}-"));
    let (bridge, kafka) = (lines(bridge), lines(kafka));
    let keys: std::collections::BTreeSet<&String> = bridge.keys().chain(kafka.keys()).collect();
    keys.into_iter()
        .filter(|key| bridge.get(*key) != kafka.get(*key))
        .filter(|key| excluded.as_ref().is_none_or(|prefix| !key.starts_with(prefix)))
        .map(|key| {
            format!(
                "{key}\n  kraft-bridge: {:?}\n  Kafka:        {:?}",
                bridge.get(key),
                kafka.get(key)
            )
        })
        .collect()
}
