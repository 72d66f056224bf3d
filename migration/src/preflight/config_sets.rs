//! All config sources of the old cluster: topics, dynamic broker configs, and `server.properties`.

use std::fmt;

use kraft_bridge_protocol::NodeId;

use super::Preflight;
use crate::legacy::ConfigMap;
use crate::legacy::paths::{broker_config_path, topic_config_path};

/// The configs of one topic, znode or file.
pub(super) struct ConfigSet<'a> {
    pub(super) origin: Origin<'a>,
    pub(super) configs: &'a ConfigMap,
}

/// The owner of a [`ConfigSet`].
#[derive(Clone, Copy)]
pub(super) enum Origin<'a> {
    Topic(&'a str),
    /// Dynamic configs of one broker; `None` for the cluster-wide default.
    Brokers(Option<NodeId>),
    /// The old `server.properties`, by path.
    File(&'a str),
}

/// Returns the configs of the migrated topics, of the brokers, and of `server.properties` if given.
pub(super) fn config_sets<'a>(preflight: &Preflight<'a>) -> impl Iterator<Item = ConfigSet<'a>> {
    let cluster = preflight.cluster;
    let topics = cluster.topic_configs.iter();
    let topics = topics
        .filter(move |(name, configs)| !configs.is_empty() && cluster.live_topic(name).is_some())
        .map(|(name, configs)| (Origin::Topic(name), configs));
    let brokers = cluster.broker_configs.iter();
    let brokers = brokers.map(|(broker, configs)| (Origin::Brokers(*broker), configs));
    let file = preflight
        .broker
        .map(|broker| (Origin::File(&broker.file), &broker.configs.0));
    let all = topics.chain(brokers).chain(file);
    all.map(|(origin, configs)| ConfigSet { origin, configs })
}

impl ConfigSet<'_> {
    /// Returns the path of the znode or file.
    pub(super) fn path(&self) -> String {
        match self.origin {
            Origin::Topic(name) => topic_config_path(name),
            Origin::Brokers(broker) => broker_config_path(broker),
            Origin::File(path) => path.to_owned(),
        }
    }
}

impl fmt::Display for Origin<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Origin::Topic(name) => write!(f, "topic {name}"),
            Origin::Brokers(Some(broker)) => write!(f, "broker {broker}"),
            Origin::Brokers(None) => f.write_str("all brokers"),
            Origin::File(_) => f.write_str("the broker configuration file"),
        }
    }
}
