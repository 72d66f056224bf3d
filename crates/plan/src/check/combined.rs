//! Combined nodes whose controller address is not on the broker's host.

use std::collections::BTreeSet;

use itertools::Itertools;
use kraft_bridge_config::keys::{ADVERTISED_LISTENERS, LISTENERS};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::endpoint::is_loopback;

use super::addresses;
use super::controllers::known_brokers;
use super::file::File;
use crate::Manifest;

/// The first id to suggest for a dedicated controller, above those that brokers generate.
const SUGGESTED_ID_MIN: i32 = 3000;

/// Reports a combined node if none of the broker's listeners has the controller's host.
pub(super) fn finding(manifest: &Manifest, file: &File<'_>, cluster: &LegacyCluster) -> Option<Finding> {
    let (node, listeners) = (manifest.node(file.id)?, &file.config.as_ref()?.listeners);
    let (id, endpoint) = (node.id, node.controller.as_ref().filter(|_| file.is_broker)?);
    let values = [LISTENERS, ADVERTISED_LISTENERS]
        .into_iter()
        .filter_map(|key| file.properties.get(key));
    let configured = values
        .flat_map(addresses::parse)
        .filter(|(name, _)| !listeners.is_controller_listener(name));
    let mut hosts = BTreeSet::from_iter(configured.map(|(_, address)| addresses::host(&address).to_owned()));
    let registered = cluster
        .brokers
        .get(&id)
        .into_iter()
        .flat_map(|broker| broker.endpoints.values());
    hosts.extend(registered.map(|endpoint| endpoint.host.clone()));
    hosts.insert(node.host.to_string());
    hosts.remove("");
    // Every host has the loopback addresses, but only its own nodes can reach them.
    let is_one_host = manifest.nodes.len() == 1 || is_loopback(&node.host);
    if is_one_host && is_loopback(&endpoint.host)
        || hosts.iter().any(|host| host.eq_ignore_ascii_case(&endpoint.host))
    {
        return None;
    }
    let used = manifest
        .nodes
        .iter()
        .map(|node| node.id)
        .chain(known_brokers(cluster))
        .map(|id| id.0)
        .collect_vec();
    let unused = (SUGGESTED_ID_MIN..=i32::MAX).find(|id| !used.contains(id))?;
    let problem = format!(
        "controller {id} has the id of a broker, which would listen on {endpoint}, but its listeners are on {}",
        hosts.iter().join(", ")
    );
    Some(file.at(Code::ControllerIdConflict, LISTENERS, problem).with_advice(
        "the broker does not start with the address of another host",
        format!(
            "for a dedicated controller, run `kraft-bridge plan` with an unused id, such as --controller \
             {unused}@{endpoint}. Accept this blocker if the address belongs to the broker's host"
        ),
    ))
}
