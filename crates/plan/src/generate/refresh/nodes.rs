//! The nodes that a refresh adds, moves and removes.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use itertools::Itertools;
use kraft_bridge_config::keys::{KRAFT_BRIDGE_METRICS_ADDRESS, LOG_DIRS, NODE_ID};
use kraft_bridge_config::{Properties, inter_broker_name};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{NodeId, Secret};

use super::{Changes, Draft, NodeFiles};
use crate::generate::broker::{Broker, endpoints};
use crate::generate::original::reconstruct;
use crate::generate::translate::static_dynamic_configs;
use crate::generate::{BrokerFile, DEFAULT_CONTROLLER_LOG_DIR, GenerateError, invalid};
use crate::running::is_opaque;
use crate::{Node, Stage};

/// Returns the `--controller-log-dir` that results in the first controller's directory.
pub fn log_dir_pattern(files: &[(NodeId, Properties)]) -> Option<String> {
    let mut directories = files
        .iter()
        .filter_map(|(id, file)| Some((id, file.non_empty(LOG_DIRS)?)));
    let (id, directory) = directories.next()?;
    // The number in a path that several controllers use is not an id.
    let is_own = directories.all(|(_, other)| other != directory);
    let start = directory.strip_suffix(&id.to_string()).filter(|_| is_own);
    Some(start.map_or_else(|| directory.to_owned(), |start| format!("{start}{{id}}")))
}

impl Draft {
    /// Returns the inter-broker listener of each broker that is in the plan or registered.
    pub fn broker_endpoints(&self, cluster: &LegacyCluster) -> BTreeMap<NodeId, Endpoint> {
        let file = self.first_broker().stages[&Stage::Final].values();
        let name = inter_broker_name(&file.resolved(&self.view));
        let registered = cluster.brokers.iter().filter_map(|(id, broker)| {
            let listener = broker.endpoints.get(&name).or(broker.endpoints.values().next())?;
            Some((*id, listener.address()))
        });
        let planned = self
            .manifest
            .brokers()
            .filter_map(|node| Some((node.id, node.broker.clone()?)));
        let mut endpoints = BTreeMap::from_iter(planned);
        endpoints.extend(registered);
        endpoints
    }

    /// Returns the given files by the broker that they belong to.
    ///
    /// # Errors
    ///
    /// [`GenerateError`] if a file does not belong to exactly one broker that stays.
    pub fn identify<'a>(
        &self,
        cluster: &LegacyCluster,
        changes: &'a Changes,
    ) -> Result<BTreeMap<NodeId, &'a BrokerFile>, GenerateError> {
        let mut files = BTreeMap::new();
        for file in &changes.files {
            let known = self
                .manifest
                .brokers()
                .find(|node| node.original.as_deref() == Some(file.path()));
            let id = file
                .id(cluster)
                .or_else(|error| known.map(|node| node.id).ok_or(error))?;
            let problem = if self.manifest.node(id).is_some_and(|node| node.broker.is_none()) {
                format!("{id} is the id of a controller; give the broker another id")
            } else if changes.removed.contains(&id) {
                format!("this file belongs to broker {id}; to replace that broker, omit --remove-broker {id}")
            } else if let Some(other) = files.insert(id, file) {
                return Err(file.duplicate_error(other, id));
            } else {
                continue;
            };
            return Err(file.error(problem));
        }
        Ok(files)
    }

    fn original(&self, id: NodeId, files: &NodeFiles) -> Option<BrokerFile> {
        let mut file = BrokerFile::new(
            files.stages.get(&Stage::Original)?.clone(),
            self.jaas_file.as_deref(),
            self.view.of_node(id).as_ref().unwrap_or(&self.view),
        );
        if let Some(Secret(text)) = &files.jaas {
            file.resolved = file.resolved.with_jaas_text(text);
        }
        Some(file)
    }

    /// Returns the brokers with the addresses and the dynamic configs that their files were generated for.
    pub(super) fn planned_brokers(&self, cluster: &LegacyCluster) -> Result<Vec<Broker>, GenerateError> {
        let brokers = self.manifest.brokers().filter_map(|node| {
            let files = &self.nodes[&node.id];
            let (file, written) = (
                self.original(node.id, files)?,
                files.stages[&Stage::Final].values(),
            );
            let dynamic = static_dynamic_configs(cluster, node.id, &file.resolved).into_iter();
            let dynamic = dynamic.filter_map(|(key, value)| {
                // A reference is a manual edit.
                let old = Some(written.get(&key)?).filter(|old| !is_opaque(old));
                Some((key, old.map_or(value, str::to_owned)))
            });
            Some(Broker::at(
                node.id,
                file,
                &LegacyCluster::default(),
                dynamic.collect(),
                node.broker.as_ref(),
            ))
        });
        brokers.collect()
    }

    /// Adds the original file of each new broker.
    pub(super) fn add_brokers(
        &mut self,
        cluster: &LegacyCluster,
        changes: &Changes,
        given: &BTreeMap<NodeId, &BrokerFile>,
    ) {
        let peer = self.first_broker().stages[&Stage::Original].clone();
        for id in given.keys().chain(cluster.brokers.keys()) {
            let mut current = match (given.get(id), changes.running.get(id)) {
                _ if self.nodes.contains_key(id) => continue,
                (Some(file), _) => file.given.clone(),
                (None, Some(running)) => running.written_to(peer.blank()),
                (None, None) => continue,
            };
            let files = self.nodes.entry(*id).or_default();
            files.given = Some(current.clone());
            if !given.contains_key(id) {
                // Kafka reports it in ZooKeeper mode too.
                current.assign(NODE_ID, None);
            }
            let original = reconstruct(&current, *id, peer.values(), &self.manifest.node_principals);
            files.stages.insert(Stage::Original, original);
        }
    }

    /// Returns the brokers that stay or are new, at their current addresses.
    pub(super) fn current_brokers(
        &self,
        cluster: &LegacyCluster,
        planned: &[Broker],
        removed: &[NodeId],
        controllers: &BTreeMap<NodeId, Endpoint>,
    ) -> Result<Vec<Broker>, GenerateError> {
        if let Some(id) = removed.iter().find(|id| controllers.contains_key(id)) {
            return Err(invalid(format!(
                "--remove-broker {id} is a voter of the quorum; move it to a new host with --controller \
                 {id}@HOST:PORT, and with --broker-config if it is a broker too"
            )));
        }
        let mut brokers = Vec::new();
        for (id, files) in self.nodes.iter().filter(|(id, _)| !removed.contains(id)) {
            let Some(file) = self.original(*id, files) else {
                continue;
            };
            let has_not_moved = |old: &&Broker| {
                let address = |file: &BrokerFile| endpoints(&file.resolved).ok()?.remove(&old.listener);
                old.id == *id && address(&old.file) == address(&file)
            };
            let known = planned.iter().find(has_not_moved).map(|old| &old.endpoint);
            let dynamic = static_dynamic_configs(cluster, *id, &file.resolved);
            brokers.push(Broker::at(*id, file, cluster, dynamic, known)?);
        }
        if brokers.is_empty() {
            return Err(invalid(
                "a plan needs a broker; pass a new one's file as --broker-config",
            ));
        }
        Ok(brokers)
    }

    /// Gives each new or moved controller a log directory and a metrics port that no other one on its host has.
    pub(super) fn place_controllers(&mut self, old: &Draft, pattern: Option<&str>) {
        let is_dedicated = |node: &&Node| node.broker.is_none();
        let peers = old.manifest.nodes.iter().filter(is_dedicated);
        let files = peers.filter_map(|node| Some((node.id, old.first_file(node.id)?.clone())));
        let of_peer = log_dir_pattern(&files.collect_vec());
        let dedicated = self.manifest.nodes.iter().filter(is_dedicated).cloned();
        let (mut placed, moved): (Vec<Node>, Vec<_>) =
            dedicated.partition(|node| old.manifest.nodes.contains(node));
        for node in moved {
            let neighbors = placed
                .iter()
                .filter(|other| other.host == node.host)
                .collect_vec();
            let own = old
                .nodes
                .get(&node.id)
                .and_then(|_| self.first_file(node.id)?.get(LOG_DIRS));
            let directory = pattern
                .or(own)
                .or(of_peer.as_deref())
                .unwrap_or(DEFAULT_CONTROLLER_LOG_DIR);
            let mut directory = directory.replace("{id}", &node.id.to_string());
            if neighbors
                .iter()
                .filter_map(|other| self.first_file(other.id)?.get(LOG_DIRS))
                .contains(&directory.as_str())
            {
                directory = format!("{}-{}", directory.trim_end_matches('/'), node.id);
            }
            let taken = neighbors
                .iter()
                .filter_map(|other| Some(self.metrics(other.id)?.port()))
                .collect_vec();
            let metrics = self.metrics(node.id).and_then(|address| {
                let port = (address.port()..=u16::MAX).find(|port| !taken.contains(port))?;
                Some(SocketAddr::new(address.ip(), port).to_string())
            });
            for file in self.nodes.entry(node.id).or_default().stages.values_mut() {
                file.assign(LOG_DIRS, Some(&directory));
                if metrics.is_some() && file.values().get(KRAFT_BRIDGE_METRICS_ADDRESS).is_some() {
                    file.assign(KRAFT_BRIDGE_METRICS_ADDRESS, metrics.as_deref());
                }
            }
            placed.push(node);
        }
        let ports = placed
            .iter()
            .filter_map(|node| Some((node.id, self.metrics(node.id)?.port())))
            .collect_vec();
        self.metrics_ports.extend(ports);
    }

    fn first_file(&self, id: NodeId) -> Option<&Properties> {
        Some(self.nodes.get(&id)?.stages.values().next()?.values())
    }

    fn metrics(&self, id: NodeId) -> Option<SocketAddr> {
        self.first_file(id)?
            .get(KRAFT_BRIDGE_METRICS_ADDRESS)?
            .parse()
            .ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn number_in_a_common_directory_is_not_an_id() {
        let file = |text: &str| Properties::decode("file".as_ref(), text.as_bytes()).unwrap();
        for (second, expected) in [("log.dirs=/disk1", "/disk1"), ("log.dirs=/disk2", "/disk{id}")] {
            let files = [(NodeId(1), file("log.dirs=/disk1")), (NodeId(2), file(second))];
            assert_eq!(log_dir_pattern(&files).unwrap(), expected);
        }
    }
}
