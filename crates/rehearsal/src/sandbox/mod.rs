//! Rewrites configurations so that a rehearsal cannot reach production addresses or directories.
//!
//! | production | rehearsal |
//! |---|---|
//! | a node's host name | the same name, which the JVM's hosts file maps to 127.0.0.1 |
//! | a node's IP address | 127.0.0.1 |
//! | a listener's port | a free port |
//! | any other name or address | does not resolve |
//! | a log directory | an empty one in the scratch directory |
//!
//! The rewriting does no I/O. [`Sandbox::guard`] checks its result.

mod addresses;
mod guard;
mod principals;
mod rewrite;
mod security;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context;
use itertools::Itertools;
use kraft_bridge_config::keys::{ADVERTISED_LISTENERS, LISTENERS};
use kraft_bridge_config::legacy::DEFAULT_LISTENER;
use kraft_bridge_log_dir::log_dir_paths;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{NodeId, Secret};

pub(super) use self::addresses::{LOOPBACK, NO_CONTROLLER, UNRESOLVABLE};
use self::addresses::{is_literal, listeners};
pub(super) use self::principals::{PrincipalBuilder, principal_builders};
pub(super) use self::security::ADMIN_USER;
use self::security::added_listeners;
use super::nodes::{PlannedNode, Settings, is_store, settings};

/// The listener that is added to brokers for the checks, which then work with any kind of authentication.
pub(super) const BROKER_ADMIN: &str = "REHEARSAL_BROKER";
/// The listener that is added to controllers for the checks.
pub(super) const CONTROLLER_ADMIN: &str = "REHEARSAL_CONTROLLER";

const DIRECTORY_KEYS: [&str; 4] = ["log.dirs", "log.dir", "metadata.log.dir", "cordoned.log.dirs"];

/// The addresses and directories of a rehearsal, and those of production.
pub(super) struct Sandbox {
    /// The directory that contains all log directories.
    root: PathBuf,
    /// The password of every user that the rehearsal adds.
    password: Secret<String>,
    /// The names that resolve to 127.0.0.1, in lower case.
    names: BTreeSet<String>,
    /// The port of each listener of each started node.
    ports: BTreeMap<(NodeId, String), u16>,
    /// The port that replaces each production address of a controller listener.
    controllers: BTreeMap<Endpoint, u16>,
    production_dirs: BTreeSet<PathBuf>,
    /// Paths of key stores that nodes on different hosts use. This host has the certificate of at most one of them.
    shared_stores: BTreeSet<String>,
    /// False if Kafka's verification of host names would fail only because of the rehearsal.
    verifies_host_names: bool,
}

/// A node with the configuration that it is started with.
pub(super) struct SandboxNode<'a> {
    pub(super) planned: &'a PlannedNode,
    pub(super) settings: Settings,
}

impl Sandbox {
    /// Assigns a port from `free_port` to each listener of the `started` nodes.
    ///
    /// # Errors
    ///
    /// Fails if `free_port` does.
    pub(super) fn new(
        all: &[PlannedNode],
        started: &[&PlannedNode],
        root: &Path,
        password: Secret<String>,
        mut free_port: impl FnMut() -> io::Result<u16>,
    ) -> anyhow::Result<Sandbox> {
        let production_ports: BTreeSet<u16> = all.iter().flat_map(endpoints).map(|(_, at)| at.port).collect();
        let (mut ports, mut controllers) = (BTreeMap::new(), BTreeMap::new());
        for node in started {
            let names = endpoints(node).into_iter().map(|(name, _)| name);
            for name in names.chain(added_listeners(node).into_keys()).unique() {
                let mut candidates = std::iter::repeat_with(&mut free_port);
                let port =
                    candidates.find(|port| !matches!(port, Ok(port) if production_ports.contains(port)));
                let port = port.transpose()?.context("cannot find a free port")?;
                ports.insert((node.id(), name), port);
            }
            for (name, endpoint) in endpoints(node) {
                if node.config.listeners.is_controller_listener(&name) {
                    let port = ports[&(node.id(), name)];
                    let host = node.host.clone();
                    controllers.insert(Endpoint { host, ..endpoint }, port);
                    controllers.insert(endpoint, port);
                }
            }
        }
        let hosts = started.iter().flat_map(|node| {
            let hosts = endpoints(node).into_iter().map(|(_, endpoint)| endpoint.host);
            hosts.chain([node.host.clone()])
        });
        let (literals, names): (Vec<_>, Vec<_>) = hosts.partition(|host| is_literal(host));
        let names = names.into_iter().chain(["localhost".to_owned()]);
        let shared_stores = shared_stores(all);
        Ok(Sandbox {
            root: root.to_owned(),
            password,
            names: names.map(|name| name.to_lowercase()).collect(),
            ports,
            controllers,
            production_dirs: all.iter().flat_map(|node| log_dir_paths(&node.config)).collect(),
            verifies_host_names: shared_stores.is_empty() && literals.iter().all(|host| host == LOOPBACK),
            shared_stores,
        })
    }

    /// Adds this host's own name, which the JVM looks up when it starts.
    pub(super) fn with_local_name(mut self, name: &str) -> Sandbox {
        self.names.insert(name.to_lowercase());
        self
    }

    /// Returns the content of the JVM's hosts file. No other name resolves.
    pub(super) fn hosts_file(&self) -> String {
        self.names
            .iter()
            .map(|name| format!("{LOOPBACK} {name}\n"))
            .collect()
    }

    /// Returns the port of a listener.
    ///
    /// # Panics
    ///
    /// If the node is not started or has no such listener.
    pub(super) fn port(&self, node: NodeId, listener: &str) -> u16 {
        self.ports[&(node, listener.to_owned())]
    }

    /// Returns true if the key store at this path may belong to another node than the one that uses it here.
    pub(super) fn is_shared_store(&self, path: &str) -> bool {
        self.shared_stores.contains(path)
    }
}

/// Returns the production host that clients use for a listener.
pub(super) fn advertised_host(node: &PlannedNode, listener: &str) -> String {
    let mut endpoints = endpoints(node).into_iter();
    let last = endpoints.rfind(|(name, _)| name == listener);
    last.map_or_else(|| node.host.clone(), |(_, endpoint)| endpoint.host)
}

/// Returns a node's bound addresses, then its advertised ones. The node's host replaces a wildcard.
fn endpoints(node: &PlannedNode) -> Vec<(String, Endpoint)> {
    let file = &node.config.properties;
    let dynamic = |key| node.dynamic.get(key).map(String::as_str);
    let bound = file.non_empty(LISTENERS).or(Some(DEFAULT_LISTENER));
    let values = [
        bound,
        dynamic(LISTENERS),
        file.get(ADVERTISED_LISTENERS),
        dynamic(ADVERTISED_LISTENERS),
    ];
    let mut endpoints: Vec<_> = values.into_iter().flatten().flat_map(listeners).collect();
    for (_, endpoint) in endpoints
        .iter_mut()
        .filter(|(_, endpoint)| endpoint.host.is_empty())
    {
        endpoint.host.clone_from(&node.host);
    }
    endpoints
}

fn shared_stores(nodes: &[PlannedNode]) -> BTreeSet<String> {
    let mut hosts: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for node in nodes {
        let stores = settings(&node.config.properties)
            .into_iter()
            .chain(node.dynamic.clone());
        for (_, path) in stores.filter(|(key, _)| is_store(key) && key.contains("keystore")) {
            hosts.entry(path).or_default().insert(&node.host);
        }
    }
    hosts.retain(|_, hosts| hosts.len() > 1);
    hosts.into_keys().collect()
}
