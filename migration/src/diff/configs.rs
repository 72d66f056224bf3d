//! Diffs the configs of topics, brokers and KRaft-only resources.

use std::collections::BTreeMap;

use kraft_bridge_config::keys::MIN_INSYNC_REPLICAS;
use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_metadata::release::ELR_FEATURE;
use sha2::{Digest, Sha256};

use super::kind::Kind;
use super::sink::{count, outer_join};
use super::{Diff, DiffItem, DiffSink, DiffValue, Entity, Rule};
use crate::legacy::ConfigMap;
use crate::secrets::is_shown;
use crate::translate::target::{REMOVED_TOPIC_CONFIGS, timestamp_limits};

/// The ZooKeeper and KRaft values of one config.
type Values<'a> = (Option<&'a String>, Option<&'a String>);

impl Diff<'_> {
    /// Diffs the configs of a topic that exists in both ZooKeeper and KRaft.
    pub(super) fn topic_configs(&self, topic: &str, sink: &mut dyn DiffSink) {
        let zookeeper = self.observed.topic_configs.get(topic);
        let kraft = self.wanted.topic_configs(topic);
        let rule = |key: &str, (_, kraft): Values<'_>| {
            // In dual write, both ZooKeeper and KRaft keep these configs.
            let zookeeper = zookeeper.filter(|_| self.is_copied() && self.wanted.is_at_least_4())?;
            match kraft {
                None => REMOVED_TOPIC_CONFIGS
                    .contains(&key)
                    .then_some(Rule::ConfigDropped),
                Some(value) => timestamp_limits(zookeeper)
                    .any(|limit| limit == (key, value))
                    .then_some(Rule::ConfigConverted),
            }
        };
        let entity = |key: &str| Entity::TopicConfig(topic.to_owned(), key.to_owned());
        self.config_map(Kind::TopicConfigs, zookeeper, kraft, &entity, &rule, sink);
    }

    /// Diffs the configs of all topics that exist in neither ZooKeeper nor KRaft.
    pub(super) fn all_orphaned_configs(&self, sink: &mut dyn DiffSink) {
        let observed = self.observed.topic_configs.keys().map(String::as_str);
        let wanted = self.wanted.image.configs.by_type(ConfigResource::Topic);
        for (topic, ..) in outer_join(observed.map(|topic| (topic, ())), wanted) {
            if !self.observed.topics.contains_key(topic) && self.wanted.image.topics.get(topic).is_none() {
                self.orphaned_configs(topic, sink);
            }
        }
    }

    pub(super) fn orphaned_configs(&self, topic: &str, sink: &mut dyn DiffSink) {
        let zookeeper = self.observed.topic_configs.get(topic);
        let kraft = self.wanted.topic_configs(topic);
        let entity = |key: &str| Entity::TopicConfig(topic.to_owned(), key.to_owned());
        let rule = |_: &str, (_, kraft): Values<'_>| kraft.is_none().then_some(Rule::ConfigWithoutTopic);
        self.config_map(Kind::TopicConfigs, zookeeper, kraft, &entity, &rule, sink);
    }

    /// Diffs the per-broker and cluster-wide dynamic configs.
    pub(super) fn broker_configs(&self, sink: &mut dyn DiffSink) {
        let wanted = self.wanted.broker_configs();
        let elr = self.wanted.image.features.levels.contains_key(ELR_FEATURE);
        let number = |value: Option<&String>| value.and_then(|value| value.trim().parse().ok());
        let cluster_wide = wanted.get(&None).copied();
        let cluster_wide: Option<u32> =
            number(cluster_wide.and_then(|configs| configs.get(MIN_INSYNC_REPLICAS)));
        for (&broker, zookeeper, kraft) in outer_join(self.observed.broker_configs.iter(), wanted.iter()) {
            let rule = |key: &str, (zookeeper, kraft): Values<'_>| {
                let has_moved = match broker {
                    Some(_) => kraft.is_none() && cluster_wide >= number(zookeeper),
                    None => cluster_wide.is_some() && self.is_previous_maximum(cluster_wide),
                };
                (elr && has_moved && key == MIN_INSYNC_REPLICAS).then_some(Rule::MinInsyncReplicas)
            };
            let kraft = kraft.copied();
            let entity = |key: &str| Entity::BrokerConfig(broker, key.to_owned());
            self.config_map(Kind::BrokerConfigs, zookeeper, kraft, &entity, &rule, sink);
        }
    }

    /// Returns whether `value` is the highest `min.insync.replicas` that any broker had. If the static value
    /// is unknown, any value at or above the known maximum qualifies.
    fn is_previous_maximum(&self, value: Option<u32>) -> bool {
        let default = self.observed.broker_configs.get(&None);
        let static_value = match default {
            Some(cluster_wide) if cluster_wide.contains_key(MIN_INSYNC_REPLICAS) => Some(0),
            _ => self.min_insync_replicas,
        };
        let maximum = self.observed.highest_min_insync_replicas().max(static_value);
        match static_value {
            Some(_) => value == maximum,
            None => value >= maximum,
        }
    }

    /// Reports the configs of client metrics, groups and broker loggers, which exist only in KRaft.
    pub(super) fn other_configs(&self, sink: &mut dyn DiffSink) {
        for resource in [
            ConfigResource::ClientMetrics,
            ConfigResource::Group,
            ConfigResource::BrokerLogger,
        ] {
            for (name, configs) in self.wanted.image.configs.by_type(resource) {
                let entity = |key: &str| Entity::OtherConfig(resource, name.to_owned(), key.to_owned());
                let rule = |_: &str, _: Values<'_>| Some(Rule::KraftOnly);
                self.config_map(Kind::OtherConfigs, None, Some(configs), &entity, &rule, sink);
            }
        }
    }

    fn config_map(
        &self,
        kind: Kind,
        zookeeper: Option<&ConfigMap>,
        kraft: Option<&ConfigMap>,
        entity: &dyn Fn(&str) -> Entity,
        rule: &dyn Fn(&str, Values<'_>) -> Option<Rule>,
        sink: &mut dyn DiffSink,
    ) {
        let len = |configs: Option<&ConfigMap>| count(configs.map_or(0, BTreeMap::len));
        sink.count(kind, len(zookeeper), len(kraft));
        if zookeeper == kraft {
            return;
        }
        for (key, zookeeper, kraft) in
            outer_join(zookeeper.into_iter().flatten(), kraft.into_iter().flatten())
        {
            let values = (zookeeper, kraft);
            let value = |value: &String| self.config(key, value);
            if let Some(item) = DiffItem::from_values(|| entity(key), "value", values, value) {
                sink.item(item.with_rule(rule(key, values)));
            }
        }
    }

    fn config(&self, key: &str, value: &str) -> DiffValue {
        if is_shown(key, value) {
            DiffValue::plain(value)
        } else {
            self.secret(&[value.as_bytes()])
        }
    }

    /// Returns the salted digest of a secret that consists of `parts`.
    pub(super) fn secret(&self, parts: &[&[u8]]) -> DiffValue {
        let mut digest = Sha256::new_with_prefix(self.salt);
        for part in parts {
            digest.update(count(part.len()).to_be_bytes());
            digest.update(part);
        }
        DiffValue::Secret(digest.finalize().into())
    }
}
