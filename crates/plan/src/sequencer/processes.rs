//! The gates for which a port is not enough, so that a node's process has to be looked up on its host.
//!
//! A broker that recovers its logs can have a closed port for hours. An unreachable port can belong to a running
//! node behind a network fault, or to a stopped container whose address is gone. A port that is open without a response
//! can belong to a node that hangs, or to a proxy.

use std::time::Duration;

use kraft_bridge_protocol::NodeId;

use super::gates::{Gate, Wait, named, none_are, select};
use super::history::Process;
use super::situation::Situation;
use super::step::{Group, Step};

/// The interval at which a running process is looked up again.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(30);
/// That interval for a node that is shutting down, or whose start has failed before.
const EXIT_INTERVAL: Duration = Duration::from_secs(3);

impl Situation<'_> {
    /// Opens if each node that `step` may stop or start has an open port, a closed port, or no process.
    pub(super) fn are_ports_known(&self, step: Step) -> Gate {
        let group = match step {
            Step::StopBrokers | Step::StartBrokers(_) | Step::RestartBrokers(_) => Group::Brokers,
            Step::StopControllers | Step::StartControllers(_) | Step::RestartControllers(_) => {
                Group::Controllers
            }
            Step::Resume(group) => group,
            _ => return Ok(()),
        };
        let mut nodes = group.ids(self.manifest);
        // The step does nothing more to a node that it has started.
        nodes.retain(|node| self.observation.unreachable.contains(node) && !self.done.started.contains(node));
        // The host name of a container does not resolve before its first start, or while it is replaced.
        let is_expected = nodes.iter().all(|node| {
            let is_new = matches!(step, Step::StartControllers(_)) && !self.history.may_have_run(*node);
            (is_new || self.done.stopped.contains(node)) && !self.done.running_at.contains_key(node)
        });
        self.have_exited(&nodes, |nodes| {
            if is_expected {
                return Wait::new(format!(
                    "{nodes} cannot be reached; checking for running processes"
                ));
            }
            self.missing(&format!(
                "{nodes} cannot be reached from this host, and may be running"
            ))
        })
    }

    /// Opens once a task has reached the host of each node that is down without the plan. Later steps need it.
    pub(super) fn are_hosts_reachable(&self) -> Gate {
        let lost = self
            .manifest
            .nodes
            .iter()
            .filter(|node| self.may_be_gone(node))
            .map(|node| node.id);
        let lookups = Vec::from_iter(lost.filter(|node| !self.done.running_at.contains_key(node)));
        none_are("node", lookups.clone(), "not accepting connections")
            .map_err(|wait| Wait { lookups, ..wait })
    }

    /// Opens if stopping `nodes`, which are not up, interrupts no startup.
    pub(super) fn are_not_booting(&self, nodes: &[NodeId]) -> Gate {
        let booting = select(nodes, |node| !self.is_looping(node));
        let is_found = booting.iter().any(|node| self.done.running_at.contains_key(node));
        self.have_exited(&booting, |nodes| {
            if !is_found {
                return Wait::new(format!("checking whether {nodes} may still be starting"));
            }
            Wait::new(format!(
                "{nodes} may still be starting, and log recovery can take hours; if a node's log shows no \
                 progress, stop its process, and it is started again"
            ))
        })
    }

    /// Returns true if this step has found that `node` has no process.
    pub(super) fn has_exited(&self, node: NodeId) -> bool {
        self.done.running_at.get(&node) == Some(&None)
    }

    /// Returns true if this step has found that something else restarts `node`.
    pub(super) fn is_looping(&self, node: NodeId) -> bool {
        self.done.pids.get(&node).is_some_and(|pids| pids.len() > 1)
    }

    pub(super) fn have_exited(&self, nodes: &[NodeId], wait: impl FnOnce(String) -> Wait) -> Gate {
        let mut nodes = select(nodes, |node| !self.has_exited(node));
        if nodes.is_empty() {
            return Ok(());
        }
        let wait = wait(named("node", &nodes));
        nodes.retain(|node| {
            let running_at = self.done.running_at.get(node).copied().flatten();
            let has_failed = matches!(
                self.history.process(*node),
                Process::Starting { has_failed: true, .. }
            );
            let interval = if has_failed || self.done.stopped.contains(node) {
                EXIT_INTERVAL
            } else {
                LOOKUP_INTERVAL
            };
            running_at.is_none_or(|at| self.has_passed(interval, at))
        });
        Err(Wait {
            lookups: nodes,
            ..wait
        })
    }
}
