//! The address at which `plan` reads ZooKeeper.

use kraft_bridge_config::keys::ZOOKEEPER_CONNECT;
use kraft_bridge_plan::generate::{BrokerFile, Generator};
use kraft_bridge_plan::zookeeper::{ZookeeperAddress, for_other_hosts, has_loopback};

use super::PlanRequest;

/// Returns the address for the first read, if the first broker runs on another host and names ZooKeeper by a loopback
/// address.
pub(super) fn before_read(request: &PlanRequest, first: &BrokerFile) -> Option<ZookeeperAddress> {
    let (route, connect) = (&request.view.route, first.resolved().get(ZOOKEEPER_CONNECT)?);
    let host = first.advertised_host().or_else(|| request.first_host.clone())?;
    // A tunnel ends in the brokers' network.
    let is_elsewhere = route.is_direct() && has_loopback(connect) && !route.is_local(&host);
    is_elsewhere.then(|| ZookeeperAddress {
        brokers: connect.to_owned(),
        operator: for_other_hosts(&[(&host, connect)]),
    })
}

/// Returns the address that the plan keeps; `None` if this host has read ZooKeeper at the brokers' own.
pub(super) fn for_plan(
    request: &PlanRequest,
    first: &BrokerFile,
    generator: &Generator<'_>,
) -> Option<ZookeeperAddress> {
    let (brokers, elsewhere) = generator.zookeeper_addresses();
    let operator = match before_read(request, first) {
        // The other brokers' hosts keep ZooKeeper reachable while one of them is down.
        Some(_) => elsewhere,
        None => first.resolved().get(ZOOKEEPER_CONNECT)?.to_owned(),
    };
    (operator != brokers).then(|| ZookeeperAddress {
        brokers: brokers.to_owned(),
        operator,
    })
}
