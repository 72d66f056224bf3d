//! The port on which each node exports its metrics.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use itertools::Itertools;
use kraft_bridge_config::keys::LISTENERS;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::properties::list_elements;

use super::broker::Broker;
use super::{GenerateError, invalid};
use crate::Manifest;

/// The port that the Prometheus JMX exporter is usually given.
const EXPORTER_PORT: u16 = 9404;

/// The default of [`Options::metrics`](super::Options::metrics). It is on loopback, because the endpoints have no
/// authentication.
pub const DEFAULT_METRICS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), EXPORTER_PORT);

/// Returns a port for each node that is unique on its host, and that no listener has. Those of the controllers
/// start at `address`. The brokers are first, because their exporters may already be running.
pub(super) fn ports(
    manifest: &Manifest,
    brokers: &[Broker],
    address: SocketAddr,
) -> Result<BTreeMap<NodeId, u16>, GenerateError> {
    let is_on_every_host = address.ip().is_loopback() || address.ip().is_unspecified();
    if !is_on_every_host && !manifest.controllers().map(|node| &node.host).all_equal() {
        return Err(invalid(format!(
            "--metrics {address} is the address of one host, but the controllers run on several; use 0.0.0.0:{}",
            address.port()
        )));
    }
    let listeners = listener_ports(manifest, brokers);
    let (mut ports, mut taken) = (BTreeMap::new(), BTreeSet::new());
    for node in manifest.nodes.iter().sorted_by_key(|node| node.broker.is_none()) {
        let first = if node.broker.is_some() {
            EXPORTER_PORT
        } else {
            address.port()
        };
        let port =
            (first..=u16::MAX).find(|port| !listeners.contains(port) && taken.insert((&node.host, *port)));
        let port = port.filter(|port| *port != 0).ok_or_else(|| {
            invalid(format!(
                "--metrics {address} leaves no port for node {}; choose another port",
                node.id
            ))
        })?;
        ports.insert(node.id, port);
    }
    Ok(ports)
}

/// Returns the ports of the listeners on all hosts, because one host can have several names.
fn listener_ports(manifest: &Manifest, brokers: &[Broker]) -> BTreeSet<u16> {
    let bound = brokers
        .iter()
        .filter_map(|broker| broker.resolved.get(LISTENERS))
        .flat_map(list_elements)
        .filter_map(|listener| listener.rsplit_once(':')?.1.parse::<u16>().ok());
    let endpoints = manifest
        .nodes
        .iter()
        .flat_map(|node| node.broker.iter().chain(&node.controller));
    endpoints.map(|endpoint| endpoint.port).chain(bound).collect()
}
