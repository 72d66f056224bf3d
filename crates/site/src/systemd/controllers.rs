//! Chooses the hosts, units and ports of the dedicated controllers.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, bail};
use itertools::Itertools;
use kraft_bridge_node::host::{Surveyed, environment};
use kraft_bridge_plan::{Host, Manifest};
use kraft_bridge_protocol::NodeId;

use super::discover::is_of_cluster;
use super::{ControllerHost, Discovery, NamedBy};
use crate::remote::Remote;

const UNIT: &str = "kafka-controller";
/// The distance between the ports of a broker's agents and those of a controller. A broker's own are often adjacent.
const PORT_STEP: u16 = 10;

impl Discovery {
    /// Returns the hosts for the controllers: ZooKeeper's, and then those of the `brokers` in their order. That is
    /// three hosts, or one if there are fewer. Those of the `ensemble` that cannot be reached are skipped.
    pub fn propose(&mut self, brokers: &[(NodeId, Host)], ensemble: &[Host]) -> Vec<Host> {
        let remote = |id| Some(self.fleet.brokers.get(id)?.remote.clone());
        let mut candidates =
            Vec::from_iter(brokers.iter().filter_map(|(id, host)| Some((remote(id)?, host))));
        for host in ensemble {
            let server = self
                .locate(host, NamedBy::Node)
                .ok()
                .filter(|remote| self.has_zookeeper(remote));
            candidates.extend(server.map(|remote| (remote, host)));
        }
        let distinct = candidates.iter().unique_by(|(remote, _)| &remote.name);
        let ordered = distinct.sorted_by_key(|(remote, _)| !self.has_zookeeper(remote));
        let count = if ordered.len() < 3 { 1 } else { 3 };
        ordered.take(count).map(|(_, host)| (*host).clone()).collect()
    }

    /// Returns the ports that are in use on any host.
    pub fn ports(&self) -> BTreeSet<u16> {
        self.hosts
            .values()
            .flatten()
            .flat_map(|host| host.ports.iter().copied())
            .collect()
    }

    /// Places the controllers that are new or have moved, and drops the nodes that the manifest no longer has.
    ///
    /// # Errors
    ///
    /// Fails if a controller's host is not in the inventory, or if its `origin` is a node and it runs no Kafka.
    pub fn place(&mut self, manifest: &Manifest, origin: NamedBy) -> anyhow::Result<()> {
        self.fleet.controllers.retain(|id, it| {
            manifest.node(*id).is_some_and(|node| *node.host == it.host)
                && self
                    .fleet
                    .adopted
                    .get(id)
                    .is_none_or(|own| own.process.unit.name == it.unit)
        });
        let mut new = BTreeMap::new();
        for node in manifest.nodes.iter().filter(|node| node.broker.is_none()) {
            let beside = manifest.brokers().find(|broker| broker.host == node.host);
            let remote = beside.and_then(|broker| Some(self.fleet.brokers.get(&broker.id)?.remote.clone()));
            if !self.fleet.controllers.contains_key(&node.id) {
                new.insert(
                    node.id,
                    (
                        remote.map_or_else(|| self.locate(&node.host, origin), Ok)?,
                        node.host.to_string(),
                    ),
                );
            }
        }
        // The operator may have started a controller on a host that was only surveyed now.
        let brokers = Vec::from_iter(self.fleet.brokers.keys().copied());
        self.add(|remote, node| {
            let is_expected = manifest
                .node(node.id)
                .is_some_and(|planned| match planned.broker {
                    Some(_) => node.is_broker && !brokers.contains(&node.id),
                    None => !node.is_broker && new.get(&node.id).is_none_or(|(own, _)| own == remote),
                });
            is_expected && is_of_cluster(node, Some(&manifest.cluster_id))
        })?;
        for nodes in [&mut self.fleet.brokers, &mut self.fleet.adopted] {
            nodes.retain(|id, _| manifest.node(*id).is_some());
        }
        for (id, (remote, host)) in new {
            if self.adopted_unit(manifest, id, &remote).is_none() {
                self.fleet.adopted.remove(&id);
            }
            let existing = self.existing_unit(manifest, id, &remote);
            let (unit, port_offset) = existing.map_or_else(|| self.new_unit(manifest, id, &remote), Ok)?;
            self.fleet.controllers.insert(
                id,
                ControllerHost {
                    host,
                    remote,
                    unit,
                    port_offset,
                    is_restricted: true,
                },
            );
        }
        Ok(())
    }

    /// Checks the placed controllers of an adopted migration.
    ///
    /// # Errors
    ///
    /// Fails if one may run in a unit that is unknown, so that no task could stop it.
    pub fn require_units(&self, manifest: &Manifest) -> anyhow::Result<()> {
        let mut installed = self.hosts.values().flatten().flat_map(|it| &it.controllers);
        let has_records = self.fleet.has_peers() || installed.any(|it| it.id.0 == manifest.cluster_id);
        let is_by_hand = !has_records || !self.fleet.adopted.is_empty();
        for (id, endpoint) in manifest.voters() {
            let Some(ControllerHost { remote, .. }) = self.fleet.controllers.get(&id) else {
                continue;
            };
            let is_listening = self
                .reached(remote)
                .is_some_and(|it| it.ports.contains(&endpoint.port));
            if self.existing_unit(manifest, id, remote).is_none() && (is_by_hand || is_listening) {
                let reasons = self.hosts.get(remote).map(|host| {
                    host.as_ref()
                        .map_or_else(Clone::clone, |it| it.skipped.join("\n"))
                });
                let problem = format!(
                    "no systemd service on {} was found to run controller {id}",
                    remote.name
                );
                let fix = "start it as one, or adopt the migration with --broker-config (docs/guides/begun-by-hand.md)";
                bail!(
                    [&problem, &reasons.unwrap_or_default(), fix]
                        .iter()
                        .filter(|it| !it.is_empty())
                        .join("\n")
                );
            }
        }
        Ok(())
    }

    /// Returns the operator's own unit for a controller on a host.
    fn adopted_unit(&self, manifest: &Manifest, id: NodeId, remote: &Remote) -> Option<String> {
        let mut nodes = self.reached(remote)?.nodes.iter();
        let node = nodes.find(|it| it.id == id && it.cluster_id.as_ref() == Some(&manifest.cluster_id))?;
        let holds_port = manifest
            .voters()
            .get(&id)
            .is_some_and(|voter| node.ports.contains(&voter.port));
        let is_confirmed = holds_port || self.is_known(remote, node);
        (is_confirmed && self.fleet.adopted.contains_key(&id)).then(|| node.broker.unit.name.clone())
    }

    /// Returns the unit and the port offset that a controller has on a host.
    fn existing_unit(&self, manifest: &Manifest, id: NodeId, remote: &Remote) -> Option<(String, u16)> {
        let mut installed = self.reached(remote)?.controllers.iter();
        match installed.find(|it| it.id == (manifest.cluster_id.clone(), id)) {
            Some(own) => Some((own.unit.clone(), own.port_offset)),
            None => Some((self.adopted_unit(manifest, id, remote)?, 0)),
        }
    }

    /// Returns a unit and a port offset that no other controller has on a host.
    fn new_unit(&self, manifest: &Manifest, id: NodeId, remote: &Remote) -> anyhow::Result<(String, u16)> {
        let installed = self.reached(remote).into_iter().flat_map(|it| &it.controllers);
        let planned = self.fleet.controllers.values().filter(|it| it.remote == *remote);
        let offsets = Vec::from_iter(
            planned
                .map(|it| it.port_offset)
                .chain(installed.map(|it| it.port_offset)),
        );
        let unit = if offsets.is_empty() {
            format!("{UNIT}.service")
        } else {
            format!("{UNIT}-{id}.service")
        };
        Ok((
            unit,
            self.port_offset(manifest, &offsets)
                .context("no ports are free for a controller's agents")?,
        ))
    }

    /// Returns an offset that is free on all hosts, so that one scrape configuration serves all controllers.
    fn port_offset(&self, manifest: &Manifest, used_offsets: &[u16]) -> Option<u16> {
        let own = BTreeSet::from_iter(
            self.fleet
                .brokers()
                .flat_map(|(_, it)| environment::ports(&environment::of_broker(it))),
        );
        let mut taken = self.ports();
        taken.extend(manifest.voters().values().map(|it| it.port));
        taken.extend(
            own.iter()
                .cartesian_product(used_offsets)
                .filter_map(|(port, offset)| port.checked_add(*offset)),
        );
        let is_free = |offset: &u16| {
            own.iter()
                .all(|port| port.checked_add(*offset).is_some_and(|it| !taken.contains(&it)))
        };
        (PORT_STEP..u16::MAX).step_by(PORT_STEP.into()).find(is_free)
    }

    fn has_zookeeper(&self, remote: &Remote) -> bool {
        self.reached(remote).is_some_and(|it| it.has_zookeeper)
    }

    pub(super) fn reached(&self, remote: &Remote) -> Option<&Surveyed> {
        self.hosts.get(remote)?.as_ref().ok()
    }
}
