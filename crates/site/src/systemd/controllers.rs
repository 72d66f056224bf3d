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

/// The controllers that are not placed yet, each with the means to reach its host and that host's name in the manifest.
type NewControllers = BTreeMap<NodeId, (Remote, String)>;

impl Discovery {
    /// Returns the hosts for the controllers: ZooKeeper's, and then those of the `brokers` in their order. That is
    /// three hosts, or one if there are fewer. Those of the `ensemble` that cannot be reached are skipped.
    pub fn propose(&mut self, brokers: &[(NodeId, Host)], ensemble: &[Host]) -> Vec<Host> {
        let remote_of = |id| Some(self.fleet.brokers.get(id)?.remote.clone());
        let mut candidates = Vec::from_iter(
            brokers
                .iter()
                .filter_map(|(id, host)| Some((remote_of(id)?, host))),
        );
        for host in ensemble {
            let located = self.locate(host, NamedBy::Node);
            if let Ok(remote) = located
                && self.has_zookeeper(&remote)
            {
                candidates.push((remote, host));
            }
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
        self.drop_outdated_controllers(manifest);
        let new = self.locate_new_controllers(manifest, origin)?;
        // The operator may have started a controller on a host that was only surveyed now.
        self.add_expected_nodes(manifest, &new)?;
        self.fleet.brokers.retain(|id, _| manifest.node(*id).is_some());
        self.fleet.adopted.retain(|id, _| manifest.node(*id).is_some());
        for (id, (remote, host)) in new {
            if self.adopted_unit(manifest, id, &remote).is_none() {
                self.fleet.adopted.remove(&id);
            }
            let (unit, port_offset) = match self.existing_unit(manifest, id, &remote) {
                Some(existing) => existing,
                None => self.new_unit(manifest, id, &remote)?,
            };
            let controller = ControllerHost {
                host,
                remote,
                unit,
                port_offset,
                is_restricted: true,
            };
            self.fleet.controllers.insert(id, controller);
        }
        Ok(())
    }

    /// Checks the placed controllers of an adopted migration.
    ///
    /// # Errors
    ///
    /// Fails if one may run in a unit that is unknown, so that no task could stop it.
    pub fn require_units(&self, manifest: &Manifest) -> anyhow::Result<()> {
        let mut installed = self.hosts.values().flatten().flat_map(|host| &host.controllers);
        let has_records =
            self.fleet.has_peers() || installed.any(|controller| controller.id.0 == manifest.cluster_id);
        let is_by_hand = !has_records || !self.fleet.adopted.is_empty();
        for (id, endpoint) in manifest.voters() {
            let Some(ControllerHost { remote, .. }) = self.fleet.controllers.get(&id) else {
                continue;
            };
            let is_listening = self
                .reached(remote)
                .is_some_and(|host| host.ports.contains(&endpoint.port));
            if self.existing_unit(manifest, id, remote).is_none() && (is_by_hand || is_listening) {
                bail!(self.missing_unit_message(id, remote));
            }
        }
        Ok(())
    }

    /// Drops the controllers that the manifest has removed or moved, and the adopted ones that run in another unit.
    fn drop_outdated_controllers(&mut self, manifest: &Manifest) {
        self.fleet.controllers.retain(|id, controller| {
            let has_same_host = manifest
                .node(*id)
                .is_some_and(|node| *node.host == controller.host);
            let adopted = self.fleet.adopted.get(id);
            has_same_host && adopted.is_none_or(|own| own.process.unit.name == controller.unit)
        });
    }

    /// Finds the host of each dedicated controller that is not placed yet, which may survey further hosts.
    fn locate_new_controllers(
        &mut self,
        manifest: &Manifest,
        origin: NamedBy,
    ) -> anyhow::Result<NewControllers> {
        let mut new = BTreeMap::new();
        for node in manifest.nodes.iter().filter(|node| node.broker.is_none()) {
            if self.fleet.controllers.contains_key(&node.id) {
                continue;
            }
            let beside = manifest.brokers().find(|broker| broker.host == node.host);
            let remote = match beside.and_then(|broker| self.fleet.brokers.get(&broker.id)) {
                Some(broker) => broker.remote.clone(),
                None => self.locate(&node.host, origin)?,
            };
            new.insert(node.id, (remote, node.host.to_string()));
        }
        Ok(new)
    }

    /// Adds the running nodes that have the role that the manifest specifies. A `new` controller must be on its host.
    fn add_expected_nodes(&mut self, manifest: &Manifest, new: &NewControllers) -> anyhow::Result<()> {
        let brokers = Vec::from_iter(self.fleet.brokers.keys().copied());
        self.add(|remote, node| {
            let is_expected = manifest
                .node(node.id)
                .is_some_and(|planned| match planned.broker {
                    Some(_) => node.is_broker && !brokers.contains(&node.id),
                    None => !node.is_broker && new.get(&node.id).is_none_or(|(own, _)| own == remote),
                });
            is_expected && is_of_cluster(node, Some(&manifest.cluster_id))
        })
    }

    /// Returns the error message for a controller whose unit is unknown, with the reasons that the survey has found.
    fn missing_unit_message(&self, id: NodeId, remote: &Remote) -> String {
        let reasons = match self.hosts.get(remote) {
            Some(Ok(host)) => host.skipped.join("\n"),
            Some(Err(problem)) => problem.clone(),
            None => String::new(),
        };
        let problem = format!(
            "no systemd service on {} was found to run controller {id}",
            remote.name
        );
        let fix =
            "start it as one, or adopt the migration with --broker-config (docs/guides/begun-by-hand.md)";
        [&problem, &reasons, fix]
            .iter()
            .filter(|part| !part.is_empty())
            .join("\n")
    }

    /// Returns the operator's own unit for a controller on a host.
    fn adopted_unit(&self, manifest: &Manifest, id: NodeId, remote: &Remote) -> Option<String> {
        let mut nodes = self.reached(remote)?.nodes.iter();
        let node =
            nodes.find(|node| node.id == id && node.cluster_id.as_ref() == Some(&manifest.cluster_id))?;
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
        match installed.find(|controller| controller.id == (manifest.cluster_id.clone(), id)) {
            Some(own) => Some((own.unit.clone(), own.port_offset)),
            None => Some((self.adopted_unit(manifest, id, remote)?, 0)),
        }
    }

    /// Returns a unit and a port offset that no other controller has on a host.
    fn new_unit(&self, manifest: &Manifest, id: NodeId, remote: &Remote) -> anyhow::Result<(String, u16)> {
        let installed = self
            .reached(remote)
            .into_iter()
            .flat_map(|host| &host.controllers)
            .map(|controller| controller.port_offset);
        let planned = self
            .fleet
            .controllers
            .values()
            .filter(|controller| controller.remote == *remote)
            .map(|controller| controller.port_offset);
        let offsets = Vec::from_iter(planned.chain(installed));
        let unit = if offsets.is_empty() {
            format!("{UNIT}.service")
        } else {
            format!("{UNIT}-{id}.service")
        };
        let port_offset = self
            .port_offset(manifest, &offsets)
            .context("no ports are free for a controller's agents")?;
        Ok((unit, port_offset))
    }

    /// Returns an offset that is free on all hosts, so that one scrape configuration serves all controllers.
    fn port_offset(&self, manifest: &Manifest, used_offsets: &[u16]) -> Option<u16> {
        let broker_ports = BTreeSet::from_iter(
            self.fleet
                .brokers()
                .flat_map(|(_, broker)| environment::ports(&environment::of_broker(broker))),
        );
        let mut taken = self.ports();
        taken.extend(manifest.voters().values().map(|voter| voter.port));
        taken.extend(
            broker_ports
                .iter()
                .cartesian_product(used_offsets)
                .filter_map(|(port, offset)| port.checked_add(*offset)),
        );
        let is_free = |offset: &u16| {
            broker_ports.iter().all(|port| {
                port.checked_add(*offset)
                    .is_some_and(|shifted| !taken.contains(&shifted))
            })
        };
        (PORT_STEP..u16::MAX).step_by(PORT_STEP.into()).find(is_free)
    }

    fn has_zookeeper(&self, remote: &Remote) -> bool {
        self.reached(remote).is_some_and(|host| host.has_zookeeper)
    }

    /// Returns the survey of a host; `None` if the host was not contacted, or the survey failed.
    pub(super) fn reached(&self, remote: &Remote) -> Option<&Surveyed> {
        self.hosts.get(remote)?.as_ref().ok()
    }
}
