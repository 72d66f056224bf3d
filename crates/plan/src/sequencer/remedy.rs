//! The commands that a failed run recommends before it is repeated.

use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::history::Process;
use super::situation::Situation;
use crate::Node;

/// A command that can resolve a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Remedy {
    /// Refresh the plan, which lacks a live broker or a changed setting.
    Refresh,
    /// Remove a broker from the plan, if it is permanently gone.
    RemoveBroker(NodeId),
    /// Move a controller to another host, if its own is permanently gone.
    MoveController(NodeId),
    /// Start the controllers by hand, because their program is unknown.
    StartControllers,
    /// Start the containers of the controllers, whose definitions have their program.
    StartContainers,
    /// Move the replicas of the removed brokers.
    Reassign,
    /// Repeat the run with the files of the plan, although the settings of a node are unknown.
    AcceptUnknownSettings,
    /// Repeat the run, although clients have sent topic requests with timeout 0.
    AcceptZeroTimeouts,
    /// Repeat the run, although KRaft lacks changes that tools have made in ZooKeeper.
    AcceptDirectWrites,
    /// Replace Apache Kafka's controllers, which do not keep ZooKeeper up to date.
    Rescue,
    /// Run `apply`.
    Apply,
    /// Run the rollback.
    RollBack,
}

impl Remedy {
    /// Returns the remedy for a finding, if it is a blocker that a command resolves.
    pub fn for_finding(finding: &Finding) -> Option<Remedy> {
        match finding.code {
            _ if finding.severity != Severity::Blocker => None,
            Code::SettingsNotChecked => Some(Remedy::AcceptUnknownSettings),
            Code::ZeroTimeoutRequest => Some(Remedy::AcceptZeroTimeouts),
            Code::DirectWrite => Some(Remedy::AcceptDirectWrites),
            Code::RestartChangesSetting
            | Code::DynamicThreads
            | Code::DynamicListenerConfigs
            | Code::RegistrationDiffers
            | Code::PlanOutOfDate
            | Code::BrokerConfigMissing
            | Code::BrokerUnreachable
            | Code::TlsStoreUnreadable => Some(Remedy::Refresh),
            _ => None,
        }
    }
}

impl Situation<'_> {
    /// Returns the remedies for the state of the cluster. `earlier` has those of the previous observation.
    pub(super) fn remedies(&self, earlier: &[Remedy]) -> Vec<Remedy> {
        let lost = self.manifest.nodes.iter().filter(|node| self.may_be_gone(node));
        let mut remedies = Vec::from_iter(lost.map(|node| match node.controller {
            None => Remedy::RemoveBroker(node.id),
            Some(_) => Remedy::MoveController(node.id),
        }));
        // A broker that is live at another address has been replaced.
        let has_moved = |&id: &NodeId| !self.is_listening(id) && self.history.process(id) == Process::Ready;
        remedies.extend(self.live_brokers().find(has_moved).map(|_| Remedy::Refresh));
        let is_stuck = |it| self.health().is_ok_and(|health| health.is_reassignment_stuck(it));
        let has_orphans = self
            .partitions()
            .map_or(earlier.contains(&Remedy::Reassign), |partitions| {
                let stable = partitions
                    .iter()
                    .filter(|it| !it.is_reassigning && it.leader.is_some() || is_stuck(*it));
                stable
                    .flat_map(|it| &it.replicas)
                    .any(|id| self.manifest.removed_brokers.contains(id))
            });
        remedies.extend(has_orphans.then_some(Remedy::Reassign));
        remedies
    }

    /// Returns true if a node's host does not respond, or if it is down although the plan has not stopped it.
    pub(super) fn may_be_gone(&self, node: &Node) -> bool {
        let seen = self.observation;
        let has_peers = match node.broker {
            Some(_) => self.health().is_ok_and(|health| !health.brokers.is_empty()),
            None => seen.controllers.is_some(),
        };
        let has_failed = has_peers && self.history.process(node.id) == Process::Ready;
        // If no host responds, the problem is on this one.
        let is_cut_off =
            seen.unreachable.contains(&node.id) && seen.unreachable.len() < self.manifest.nodes.len();
        !seen.is_running(node.id) && (has_failed || is_cut_off)
    }
}
