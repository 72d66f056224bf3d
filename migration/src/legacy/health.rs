//! The health of a cluster and the releases of its brokers, as far as znodes show them.

use kraft_bridge_health::{
    BrokerDefaults, BrokerMode, ClusterHealth, LiveBroker, PartitionHealth, StaticConfig,
};

use super::{Broker, LegacyCluster};

impl LegacyCluster {
    /// Returns the health according to ZooKeeper. It does not show which brokers are in migration mode, so all
    /// have [`BrokerMode::Zookeeper`].
    pub fn health(&self, config: StaticConfig) -> ClusterHealth {
        let brokers = self.running_brokers().into_iter().map(|id| {
            let broker = &self.brokers[&id];
            let host = broker.endpoints.values().next().map(|endpoint| &endpoint.host);
            let live = LiveBroker {
                host: host.cloned().unwrap_or_default(),
                rack: broker.rack.clone(),
                mode: BrokerMode::Zookeeper,
                version: broker.release_line().map(str::to_owned),
            };
            (id, live)
        });
        let dynamic = self.broker_configs.iter().map(|(id, configs)| (*id, configs));
        let defaults = BrokerDefaults::new(config, dynamic.collect());
        let mut partitions = Vec::new();
        for (name, topic) in self.live_topics() {
            let configs = self.topic_configs.get(name);
            let assigned = topic.partitions.iter();
            for (index, partition) in assigned.filter(|(_, partition)| !partition.replicas.is_empty()) {
                let effective = defaults.effective(configs, &partition.replicas);
                partitions.push(PartitionHealth {
                    name: format!("{name}-{index}"),
                    replicas: partition.replicas.to_vec(),
                    isr: partition.in_sync().collect(),
                    leader: partition.state.as_ref().and_then(|state| state.leader),
                    min_isr: effective.min_isr,
                    allows_unclean_election: effective.allows_unclean_election,
                    is_reassigning: partition.reassignment.is_some(),
                    throttle: defaults.throttle(configs, &partition.replicas),
                });
            }
        }
        ClusterHealth {
            brokers: brokers.collect(),
            partitions: Some(partitions),
        }
    }
}

impl Broker {
    /// Returns `0.8` for a broker of that release line, and otherwise `None`: later releases choose the format of
    /// their znode by `inter.broker.protocol.version`.
    pub fn release_line(&self) -> Option<&'static str> {
        (self.payload_version == 1).then_some("0.8")
    }

    /// Returns the release line of a broker that closes the connection on ApiVersions; `None` if its znode shows
    /// that it supports the request.
    pub fn release_line_without_api_versions(&self) -> Option<&'static str> {
        self.release_line()
            .or((self.payload_version == 2).then_some("0.9"))
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::NodeId;

    use super::*;
    use crate::testing::Znodes;

    #[test]
    fn throttle_needs_both_the_topic_config_and_a_rate() {
        let (cluster, _) = Znodes::parse(
            r#"
/brokers/topics/a {"version":2,"partitions":{"0":[1],"1":[1,2]},"adding_replicas":{"1":[2]}}
/brokers/topics/b {"partitions":{"0":[1,2]}}
/config/topics/a {"version":1,"config":{"follower.replication.throttled.replicas":"1:2"}}
/config/brokers/2 {"version":1,"config":{"follower.replication.throttled.rate":"9","leader.replication.throttled.rate":"1"}}
"#,
        )
        .decode();
        let partitions = cluster.health(StaticConfig::default()).partitions.unwrap();
        itertools::assert_equal(
            partitions.iter().map(|p| (p.is_reassigning, p.throttle)),
            [(false, None), (true, Some(9)), (false, None)],
        );
    }

    #[test]
    fn health_uses_topic_then_broker_then_static_configs() {
        let (mut cluster, _) = Znodes::parse(
            r#"
/brokers/ids/1 {"version":1,"host":"b1","port":9092}
/brokers/topics/a {"partitions":{"0":[1],"1":[1,2]}}
/brokers/topics/a/partitions/0/state {"leader":1,"leader_epoch":0,"isr":[1]}
/brokers/topics/b {"partitions":{"0":[1,2]}}
/brokers/topics/doomed {"partitions":{"0":[1]}}
/admin/delete_topics/doomed
/config/topics/b {"version":1,"config":{"min.insync.replicas":"1","unclean.leader.election.enable":"FALSE"}}
/config/brokers/<default> {"version":1,"config":{"unclean.leader.election.enable":"true"}}
/config/brokers/2 {"version":1,"config":{"min.insync.replicas":"3"}}
"#,
        )
        .decode();
        // The text format has no ephemeral znodes.
        cluster.persistent_znodes.clear();
        let config = StaticConfig {
            min_isr: 2,
            allows_unclean_election: false,
        };
        let health = cluster.health(config);
        let partitions = health.partitions.iter().flatten();
        itertools::assert_equal(
            partitions.map(|p| (p.name.as_str(), p.min_isr, p.allows_unclean_election)),
            [("a-0", 2, true), ("a-1", 3, true), ("b-0", 1, false)],
        );
        let broker = &health.brokers[&NodeId(1)];
        assert_eq!((&*broker.host, broker.version.as_deref()), ("b1", Some("0.8")));
        assert_eq!(health.under_replicated(), Some(2));
    }
}
