//! The way to ZooKeeper from the operator's host and from the controllers, which can differ from the brokers'.
//!
//! Brokers often reach ZooKeeper as `localhost`, or have its TLS settings as system properties, which DescribeConfigs
//! does not show. The checks of a plan compare the cluster id in ZooKeeper with the brokers'.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::ZOOKEEPER_CONNECT;
use kraft_bridge_migration::config::ZookeeperClient;
use kraft_bridge_protocol::Secret;
use kraft_bridge_protocol::endpoint::{Endpoint, is_loopback};
use kraft_bridge_protocol::properties::list_elements;
use serde::{Deserialize, Serialize};

use crate::Plan;

/// The key that enables TLS to ZooKeeper.
pub(crate) const TLS_ENABLE: &str = "zookeeper.ssl.client.enable";
const DEFAULT_PORT: u16 = 2181;

/// Two values of `zookeeper.connect` that lead to the same tree.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ZookeeperAddress {
    /// The value that the brokers run with.
    pub brokers: String,
    /// The value for the operator's host.
    pub operator: String,
}

impl ZookeeperAddress {
    /// Returns the client that connects to the operator's address.
    pub fn client(&self) -> ZookeeperClient {
        ZookeeperClient {
            replaced: self.brokers.clone(),
            settings: Secret(BTreeMap::from([(
                ZOOKEEPER_CONNECT.to_owned(),
                self.operator.clone(),
            )])),
        }
    }
}

impl Plan {
    /// Returns the settings with which this host reaches ZooKeeper. Skips an invalid file, which the checks of the plan
    /// report.
    pub fn zookeeper_client(&self) -> ZookeeperClient {
        let address = self.manifest.zookeeper.as_deref();
        let mut client = address.map(ZookeeperAddress::client).unwrap_or_default();
        let given = self.manifest.brokers().next().map(|node| self.given(node.id));
        let load = |path| Properties::load(path, &self.view).ok();
        let running = self.old_config();
        if let Some((given, running)) = given.as_deref().and_then(load).zip(load(&running)) {
            if address.is_none() {
                client.replaced = running.get(ZOOKEEPER_CONNECT).unwrap_or_default().to_owned();
            }
            let added = added_tls(&given, &running).map(|(key, value)| (key.to_owned(), value.to_owned()));
            client.settings.0.extend(added);
        }
        client
    }
}

/// Returns the servers in a value of `zookeeper.connect`.
pub fn servers(connect: &str) -> impl Iterator<Item = Endpoint> {
    list_elements(split(connect).0).map(|server| {
        server.parse().unwrap_or_else(|_| Endpoint {
            host: server.to_owned(),
            port: DEFAULT_PORT,
        })
    })
}

/// Returns true if a value of `zookeeper.connect` has a server that only its own host can reach.
pub fn has_loopback(connect: &str) -> bool {
    servers(connect).any(|server| is_loopback(&server.host))
}

/// Returns the `zookeeper.connect` for other hosts. `brokers` has each broker's host and value, in which a loopback
/// address stands for that host.
pub fn for_other_hosts(brokers: &[(&str, &str)]) -> String {
    let all = brokers.iter().flat_map(|&(host, connect)| {
        servers(connect).map(move |server| Endpoint {
            host: if is_loopback(&server.host) {
                host.to_owned()
            } else {
                server.host
            },
            port: server.port,
        })
    });
    let chroot = brokers.first().map_or("", |(_, connect)| chroot(connect));
    format!(
        "{}{chroot}",
        all.map(|server| server.to_string()).unique().format(",")
    )
}

/// Returns the chroot in a value of `zookeeper.connect`, which is empty for the root.
pub(crate) fn chroot(connect: &str) -> &str {
    split(connect).1.trim_end_matches('/')
}

/// Returns the TLS settings in a `given` file if the `running` broker reports none.
pub(crate) fn added_tls<'a>(
    given: &'a Properties,
    running: &Properties,
) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
    let is_added = given.is_true(TLS_ENABLE) && !running.is_true(TLS_ENABLE);
    let is_tls = |key: &str| key.starts_with("zookeeper.ssl.") || key == "zookeeper.clientCnxnSocket";
    given
        .with_prefix("")
        .filter(move |(key, _)| is_added && is_tls(key))
}

fn split(connect: &str) -> (&str, &str) {
    connect.split_at(connect.find('/').unwrap_or(connect.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_address_stands_for_the_host_of_its_broker() {
        let brokers = [
            ("b1", "localhost,z3:2182/kafka/"),
            ("fd00::2", "127.0.0.1:2183,z3:2182/kafka"),
        ];

        assert_eq!(for_other_hosts(&brokers), "b1:2181,z3:2182,[fd00::2]:2183/kafka");
    }
}
