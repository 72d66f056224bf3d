//! Builds [`ClusterHealth`] from a metadata image and the brokers' settings.

use std::collections::BTreeMap;

use kraft_bridge_config::keys::{MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION_ENABLE};
use kraft_bridge_config::{ConfigError, Properties};
use kraft_bridge_metadata::image::{BrokerRegistration, MetadataImage};
use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_protocol::NodeId;

use super::{BrokerMode, ClusterHealth, LiveBroker, PartitionHealth, version};

type ConfigMap = BTreeMap<String, String>;

/// The topic config that lists throttled replicas, and the broker config with their rate (KIP-73).
const THROTTLES: [(&str, &str); 2] = [
    (
        "leader.replication.throttled.replicas",
        "leader.replication.throttled.rate",
    ),
    (
        "follower.replication.throttled.replicas",
        "follower.replication.throttled.rate",
    ),
];

/// The values from the brokers' configuration files, which apply unless a dynamic config overrides them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StaticConfig {
    /// `min.insync.replicas`
    pub min_isr: usize,
    /// `unclean.leader.election.enable`
    pub allows_unclean_election: bool,
}

impl Default for StaticConfig {
    /// Returns the defaults of Kafka 0.11 and later.
    fn default() -> StaticConfig {
        StaticConfig {
            min_isr: 1,
            allows_unclean_election: false,
        }
    }
}

impl StaticConfig {
    /// Returns the most cautious values of the brokers' files. `release` is their oldest release line, such as
    /// `0.10.2`: before 0.11, unclean leader election was enabled by default (KIP-106).
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if a value is invalid.
    pub fn decode(files: &[Properties], release: &str) -> Result<StaticConfig, ConfigError> {
        let is_before_0_11 = release.starts_with("0.") && !release.starts_with("0.11");
        let mut config = StaticConfig::default();
        for file in files {
            let min_isr = file.parsed(MIN_INSYNC_REPLICAS, "a positive number")?;
            config.min_isr = config.min_isr.max(min_isr.unwrap_or_default());
            config.allows_unclean_election |= match file.string(UNCLEAN_LEADER_ELECTION_ENABLE)? {
                Some(_) => file.flag(UNCLEAN_LEADER_ELECTION_ENABLE)?,
                None => is_before_0_11,
            };
        }
        Ok(config)
    }

    /// Applies dynamic configs. Kafka validates them, so a malformed value was never in effect.
    fn overridden_by(self, configs: Option<&ConfigMap>) -> StaticConfig {
        let value = |key: &str| Some(configs?.get(key)?.trim().to_ascii_lowercase());
        let min_isr = value(MIN_INSYNC_REPLICAS).and_then(|text| text.parse().ok());
        let unclean = value(UNCLEAN_LEADER_ELECTION_ENABLE).and_then(|text| text.parse().ok());
        StaticConfig {
            min_isr: min_isr.unwrap_or(self.min_isr),
            allows_unclean_election: unclean.unwrap_or(self.allows_unclean_election),
        }
    }
}

/// The values that topics inherit from the brokers.
pub struct BrokerDefaults<'a> {
    dynamic: BTreeMap<Option<NodeId>, &'a ConfigMap>,
    cluster: StaticConfig,
    brokers: BTreeMap<NodeId, StaticConfig>,
    /// True if any broker allows it.
    allows_unclean_election: bool,
}

impl<'a> BrokerDefaults<'a> {
    /// `dynamic` has the configs by broker, and `None` for the cluster-wide default.
    pub fn new(config: StaticConfig, dynamic: BTreeMap<Option<NodeId>, &'a ConfigMap>) -> BrokerDefaults<'a> {
        let cluster = config.overridden_by(dynamic.get(&None).copied());
        let brokers = dynamic
            .iter()
            .filter_map(|(id, configs)| Some(((*id)?, cluster.overridden_by(Some(*configs)))));
        let brokers = BTreeMap::from_iter(brokers);
        BrokerDefaults {
            allows_unclean_election: cluster.allows_unclean_election
                || brokers.values().any(|config| config.allows_unclean_election),
            cluster,
            brokers,
            dynamic,
        }
    }

    /// Returns [`PartitionHealth::throttle`].
    pub fn throttle(&self, topic: Option<&ConfigMap>, replicas: &[NodeId]) -> Option<u64> {
        let topic = topic?;
        let value = |id, key: &str| self.dynamic.get(&id)?.get(key);
        let rate = |id, key| value(Some(id), key).or(value(None, key))?.trim().parse().ok();
        let active = THROTTLES
            .iter()
            .filter(|(list, _)| topic.get(*list).is_some_and(|list| !list.is_empty()));
        active
            .flat_map(|&(_, key)| replicas.iter().filter_map(move |&id| rate(id, key)))
            .min()
    }

    /// Returns a partition's effective values. Any replica can become the leader, and any broker the
    /// controller, so the most cautious value counts.
    pub fn effective(&self, topic: Option<&ConfigMap>, replicas: &[NodeId]) -> StaticConfig {
        let min_isr = |id| self.brokers.get(id).unwrap_or(&self.cluster).min_isr;
        let inherited = StaticConfig {
            min_isr: replicas.iter().map(min_isr).max().unwrap_or(self.cluster.min_isr),
            allows_unclean_election: self.allows_unclean_election,
        };
        inherited.overridden_by(topic)
    }
}

impl ClusterHealth {
    /// Returns the health according to the metadata log.
    pub fn from_image(image: &MetadataImage, config: StaticConfig) -> ClusterHealth {
        let dynamic = image.configs.by_type(ConfigResource::Broker);
        let dynamic = dynamic.filter_map(|(name, configs)| match name {
            "" => Some((None, configs)),
            id => Some((Some(id.parse().ok()?), configs)),
        });
        let defaults = BrokerDefaults::new(config, dynamic.collect());
        let partitions = image.topics.partitions().map(|(topic, index, partition)| {
            let configs = image.configs.get(ConfigResource::Topic, &topic.name);
            let effective = defaults.effective(configs, &partition.replicas);
            PartitionHealth {
                name: format!("{}-{index}", topic.name),
                replicas: partition.replicas.to_vec(),
                isr: partition.isr.to_vec(),
                leader: partition.leader,
                min_isr: effective.min_isr,
                allows_unclean_election: effective.allows_unclean_election,
                is_reassigning: partition.reassignment.is_some(),
                throttle: defaults.throttle(configs, &partition.replicas),
            }
        });
        ClusterHealth {
            partitions: Some(partitions.collect()),
            ..ClusterHealth::brokers_from_image(image)
        }
    }

    /// Returns the live brokers according to the metadata log, without the partitions.
    pub fn brokers_from_image(image: &MetadataImage) -> ClusterHealth {
        let brokers = image.brokers.iter();
        let live = brokers.filter(|(_, broker)| !broker.fenced && !broker.in_controlled_shutdown);
        ClusterHealth {
            brokers: live.map(|(id, broker)| (*id, live_broker(broker))).collect(),
            partitions: None,
        }
    }
}

fn live_broker(broker: &BrokerRegistration) -> LiveBroker {
    let host = broker.end_points.first().map(|listener| &listener.host);
    LiveBroker {
        host: host.cloned().unwrap_or_default(),
        rack: broker.rack.clone(),
        mode: if broker.is_migrating_zk_broker {
            BrokerMode::Migration
        } else {
            BrokerMode::Kraft
        },
        version: version::from_registration(broker).map(str::to_owned),
    }
}
