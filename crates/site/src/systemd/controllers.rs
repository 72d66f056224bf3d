//! Chooses the hosts, units and ports of the dedicated controllers.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context;
use itertools::Itertools;
use kraft_bridge_node::host::environment;
use kraft_bridge_plan::{Host, Manifest};
use kraft_bridge_protocol::NodeId;

use super::{ControllerHost, Discovery};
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
            let server = self.locate(host).ok().filter(|remote| self.has_zookeeper(remote));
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
    /// Fails if a controller's host is not in the inventory.
    pub fn place(&mut self, manifest: &Manifest) -> anyhow::Result<()> {
        self.fleet.brokers.retain(|id, _| manifest.node(*id).is_some());
        self.fleet
            .controllers
            .retain(|id, it| manifest.node(*id).is_some_and(|node| *node.host == it.host));
        let mut new = BTreeMap::new();
        for node in manifest.nodes.iter().filter(|node| node.broker.is_none()) {
            let beside = manifest.brokers().find(|broker| broker.host == node.host);
            let remote = beside.and_then(|broker| Some(self.fleet.brokers.get(&broker.id)?.remote.clone()));
            if !self.fleet.controllers.contains_key(&node.id) {
                new.insert(
                    node.id,
                    (
                        remote.map_or_else(|| self.locate(&node.host), Ok)?,
                        node.host.to_string(),
                    ),
                );
            }
        }
        for (id, (remote, host)) in new {
            let (unit, port_offset) = self.unit(manifest, id, &remote)?;
            self.fleet.controllers.insert(
                id,
                ControllerHost {
                    host,
                    remote,
                    unit,
                    port_offset,
                },
            );
        }
        Ok(())
    }

    /// Returns the unit and the port offset that a controller has on a host, or else ones that no other has there.
    fn unit(&self, manifest: &Manifest, id: NodeId, remote: &Remote) -> anyhow::Result<(String, u16)> {
        let installed = self
            .hosts
            .get(remote)
            .into_iter()
            .flatten()
            .flat_map(|it| &it.controllers);
        if let Some(own) = installed
            .clone()
            .find(|it| it.id == (manifest.cluster_id.clone(), id))
        {
            return Ok((own.unit.clone(), own.port_offset));
        }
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
        matches!(self.hosts.get(remote), Some(Ok(host)) if host.has_zookeeper)
    }
}
