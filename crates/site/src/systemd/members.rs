//! Decides which of the processes on the surveyed hosts become nodes of the fleet.

use std::collections::BTreeMap;

use anyhow::bail;
use itertools::Itertools;
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_node::host::SurveyedNode;
use kraft_bridge_protocol::NodeId;

use super::Discovery;
use super::discover::found;
use crate::identity::{self, Claim, Service};
use crate::remote::Remote;

impl Discovery {
    /// Adds the nodes that `is_member` selects, unless they contradict each other or those that were added before.
    pub(super) fn add(&mut self, is_member: impl Fn(&Remote, &SurveyedNode) -> bool) -> anyhow::Result<()> {
        let members = self.members(is_member)?;
        let is_selected =
            |remote: &Remote, node: &SurveyedNode| members.contains(&(remote.clone(), node.pid));
        if let Some(finding) = identity::contradiction(&self.claims(is_selected)) {
            // The finding lists all nodes so far, and replaces the earlier list.
            self.findings.retain(|earlier| earlier.path != finding.path);
            self.require_accepted(vec![finding])?;
        }
        for (remote, node) in found(&self.hosts).filter(|(remote, node)| is_selected(remote, node)) {
            let is_new = self.running.insert(node.id);
            if is_new {
                self.fleet.add_node(&self.directory, remote, node)?;
            }
        }
        Ok(())
    }

    /// Returns the host and the process id of each node that `is_member` selects, or that was added before.
    ///
    /// # Errors
    ///
    /// Fails if two processes claim one id.
    pub(super) fn members(
        &self,
        is_member: impl Fn(&Remote, &SurveyedNode) -> bool,
    ) -> anyhow::Result<Vec<(Remote, u32)>> {
        let candidates = found(&self.hosts).filter(|(remote, node)| {
            self.is_in_place(remote, node) && (is_member(remote, node) || self.is_added(remote, node))
        });
        let candidates = candidates.sorted_by_key(|(_, node)| node.id).collect_vec();
        let mut members = Vec::new();
        for claimants in candidates.chunk_by(|(_, one), (_, other)| one.id == other.id) {
            let earlier = claimants
                .iter()
                .find(|(remote, node)| self.is_added(remote, node) || has_unit(&self.known, remote, node));
            let (remote, node) = *earlier.unwrap_or(&claimants[0]);
            // One host can have several names.
            let is_other = |other: &SurveyedNode| other.pid != node.pid || other.config != node.config;
            if let Some((other_remote, other)) = claimants.iter().find(|(_, other)| is_other(other)) {
                bail!(
                    "{} and {} have the same id; stop the one that is not part of the cluster",
                    self.claim(remote, node),
                    self.claim(other_remote, other)
                );
            }
            members.push((remote.clone(), node.pid));
        }
        Ok(members)
    }

    /// Returns false if a node has the id of a placed controller, but is not in that controller's own unit and host. A
    /// controller would otherwise run the process that another host has reported.
    fn is_in_place(&self, remote: &Remote, node: &SurveyedNode) -> bool {
        self.fleet.controllers.get(&node.id).is_none_or(|place| {
            let is_its_host = place.remote == *remote || has_unit(&self.known, remote, node);
            is_its_host && !node.is_broker && self.fleet.adopted.contains_key(&node.id)
        })
    }

    fn is_added(&self, remote: &Remote, node: &SurveyedNode) -> bool {
        let mut hosts = self.fleet.surveyed().filter(|(id, _)| **id == node.id);
        self.running.contains(&node.id)
            && hosts
                .any(|(_, host)| host.remote == *remote && host.process.unit.name == node.broker.unit.name)
    }

    pub(super) fn require_accepted(&mut self, findings: Vec<Finding>) -> anyhow::Result<()> {
        identity::require_accepted(&findings, &self.accepted)?;
        self.findings.extend(findings);
        Ok(())
    }

    pub(super) fn claims(&self, is_member: impl Fn(&Remote, &SurveyedNode) -> bool) -> Vec<Claim> {
        let members = found(&self.hosts).filter(|(remote, node)| is_member(remote, node));
        members.map(|(remote, node)| self.claim(remote, node)).collect()
    }

    pub(super) fn claim(&self, remote: &Remote, node: &SurveyedNode) -> Claim {
        Claim {
            id: node.id,
            is_broker: node.is_broker,
            host: remote.name.clone(),
            service: Some(Service {
                unit: node.broker.unit.name.clone(),
                user: node.broker.account.user.clone(),
                ports: node.ports.clone(),
            }),
            settings: node.settings(),
            is_known: self.is_known(remote, node),
            is_elsewhere: false,
        }
    }

    /// Returns true if the plan or a migration has recorded a node's unit. Only root can change what runs in it.
    pub(super) fn is_known(&self, remote: &Remote, node: &SurveyedNode) -> bool {
        node.is_recorded || has_unit(&self.known, remote, node)
    }
}

/// Returns true if `units` has this host and unit for a node.
pub(super) fn has_unit(
    units: &BTreeMap<NodeId, (Remote, String)>,
    remote: &Remote,
    node: &SurveyedNode,
) -> bool {
    units
        .get(&node.id)
        .is_some_and(|(known, unit)| known == remote && *unit == node.broker.unit.name)
}
