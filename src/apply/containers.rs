//! The parts of a run that only containers need, because their platform also stops and starts them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, ensure};
use kraft_bridge_diagnostics::accept;
use kraft_bridge_network::clock::{Clock, pause};
use kraft_bridge_observe::cluster::once::is_zookeeper_open;
use kraft_bridge_plan::sequencer::{Ending, Input, Observation, Progress, Scope};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::short_list;
use kraft_bridge_site::containers::{Cluster, Deliverables, Location};

use super::executor::Containers;
use super::{Driver, interrupt, plain_text};

const POLL_INTERVAL: Duration = Duration::from_secs(3);
/// The time that a check waits for a node whose container is being replaced.
const RETURN_TIMEOUT: Duration = Duration::from_mins(3);
const DRY_RUN_RETURN_TIMEOUT: Duration = Duration::from_secs(20);
/// The time for which a node that was ready may exit. After an eviction, a broker does until its session has expired.
const EXIT_GRACE_PERIOD: Duration = Duration::from_secs(90);
const ZOOKEEPER_TIMEOUT: Duration = Duration::from_mins(1);
const CHECK_ATTEMPTS_MAX: usize = 6;

/// The state of the containers in one run.
#[derive(Default)]
pub(super) struct ContainerWatch {
    /// The nodes that this run has started or seen running, and has not stopped. A node that already failed before
    /// the run is left to the sequencer, which replaces it.
    pub(super) running: BTreeSet<NodeId>,
    /// The time since each node that was ready went missing.
    missing: BTreeMap<NodeId, Clock>,
    last_poll: Option<Clock>,
}

impl Driver<'_> {
    fn cluster(&self) -> Option<Cluster<'_>> {
        self.executor.containers.as_ref().map(Containers::cluster)
    }

    /// Reports the platform's blockers. It precedes each check of the programs.
    pub(super) fn check_platform(&mut self) -> anyhow::Result<()> {
        let Some(containers) = &self.executor.containers else {
            return Ok(());
        };
        let position = self.position()?;
        if position.is_at_confirmation || position.revert.is_some_and(|it| it.has_written) {
            containers.forget_checks();
        }
        let mut findings = containers.cluster().live_findings()?;
        accept(&mut findings, &self.plan.manifest.accepted);
        self.console.findings.replace("containers", findings);
        Ok(())
    }

    /// Restores overwritten definitions, with which the platform would restart the brokers in ZooKeeper mode.
    pub(super) fn restore_definitions(&mut self) -> anyhow::Result<()> {
        let Some(cluster) = self.cluster() else {
            return Ok(());
        };
        let Some(problem) = cluster.overwritten()? else {
            return Ok(());
        };
        if self.dry_run.is_some() {
            self.report(Progress::Warning(format!("{problem}; a real run restores it")));
            return Ok(());
        }
        cluster
            .platform()
            .restore_definitions(&cluster)
            .context(problem.clone())?;
        self.report(Progress::Warning(format!(
            "{problem}; restored it for the containers that were not replaced. Pause the tool that deploys it"
        )));
        Ok(())
    }

    /// Starts ZooKeeper for a revert, after it has left the definitions. A dry run only requires that it runs.
    pub(super) fn restore_zookeeper(&mut self) -> anyhow::Result<()> {
        let Some(cluster) = self.cluster() else {
            return Ok(());
        };
        let is_open = is_zookeeper_open(self.plan)?;
        let manual_start = format!(
            "start its containers at the address in zookeeper.connect of {}, with their old volumes or empty ones",
            self.plan.old_config().display()
        );
        if self.dry_run.is_some() {
            let fix = match cluster.deployment.location {
                Location::Compose(_) => {
                    "add --apply: it restores ZooKeeper's service, runs the same checks, and asks before the outage"
                }
                Location::StatefulSet(_) => &manual_start,
            };
            ensure!(
                is_open,
                "the revert was not checked, because ZooKeeper is not accepting connections\n{fix}"
            );
            return Ok(());
        }
        cluster.platform().restore_zookeeper(&cluster)?;
        if is_open {
            return Ok(());
        }
        self.report(Progress::Waiting(
            "ZooKeeper is not accepting connections".to_owned(),
        ));
        let clock = Clock::start();
        while !is_zookeeper_open(self.plan)? {
            ensure!(
                clock.elapsed() < ZOOKEEPER_TIMEOUT && !interrupt::is_requested(),
                "a revert needs ZooKeeper, which is not accepting connections; {manual_start}"
            );
            pause(POLL_INTERVAL / 3);
        }
        self.report(Progress::Warning(
            "ZooKeeper was down; it is defined and running again for the revert".to_owned(),
        ));
        Ok(())
    }

    /// Runs a check that changes nothing, and repeats it if a replaced container may have failed it.
    pub(super) fn undisturbed(
        &mut self,
        check: impl Fn(&mut Self) -> anyhow::Result<Input>,
    ) -> anyhow::Result<Input> {
        if self.cluster().is_none() {
            return check(self);
        }
        self.await_replacements()?;
        for attempt in 1..CHECK_ATTEMPTS_MAX {
            let before = (self.console.findings.clone(), self.reported_clients.clone());
            let result = check(self);
            let has_failed = matches!(result, Err(_) | Ok(Input::Executed(Err(_)) | Input::Blocked(_)));
            // The first attempt is always repeated, because a node can leave and return during one check.
            if !has_failed || !(self.await_replacements()? || attempt == 1) || interrupt::is_requested() {
                return result;
            }
            (self.console.findings, self.reported_clients) = before;
        }
        check(self)
    }

    /// Waits for the nodes that are down although the plan has not stopped them. Returns true if there were any.
    fn await_replacements(&mut self) -> anyhow::Result<bool> {
        let timeout = if self.dry_run.is_some() {
            DRY_RUN_RETURN_TIMEOUT
        } else {
            RETURN_TIMEOUT
        };
        let mut has_waited = false;
        loop {
            self.find_missing()?;
            let mut awaited = self.missing_for(|time| time < timeout.min(self.options.timeout));
            awaited.retain(|id| self.containers.running.contains(id) || self.may_return(*id));
            if awaited.is_empty() || interrupt::is_requested() {
                return Ok(has_waited);
            }
            if !std::mem::replace(&mut has_waited, true) {
                let reason = format!(
                    "the containers of these nodes may be restarting: {}",
                    short_list(awaited)
                );
                self.report(Progress::Waiting(reason));
            }
            pause(POLL_INTERVAL / 3);
        }
    }

    /// Returns false if a node has failed, or is held although the journal, which may be new, does not show that.
    fn may_return(&self, id: NodeId) -> bool {
        let is_held = |cluster: Cluster<'_>| {
            let broker = cluster.deployment.brokers.get(&id).map(|it| &it.name);
            // A controller's service has the name of its host.
            let name = broker.or(self.plan.manifest.node(id).map(|it| &it.host));
            name.is_some_and(|name| cluster.platform().held().is_ok_and(|held| held.contains(name)))
        };
        self.failures(&[id]).is_empty() && !self.cluster().is_some_and(is_held)
    }

    /// Returns an observation for the sequencer's gates.
    pub(super) fn observe(&mut self, scope: Scope) -> Observation {
        let mut seen = self.observer.observe(scope);
        if let Some(cluster) = self.cluster() {
            cluster.deployment.exclude_terminating(&mut seen);
        }
        seen
    }

    fn find_missing(&mut self) -> anyhow::Result<()> {
        let (ready, seen) = (self.position()?.ready, self.observer.observe(Scope::Nodes));
        self.containers.missing.retain(|id, _| ready.contains(id));
        for node in self.nodes(ready)? {
            // Waiting does not help a rejected broker. The sequencer restarts it.
            let has_started = node.broker.is_none()
                || seen.is_rejected(node.id)
                || seen
                    .health
                    .as_ref()
                    .is_none_or(|it| it.brokers.contains_key(&node.id));
            if has_started && seen.listening.contains(&node.id) {
                self.containers.missing.remove(&node.id);
                self.containers.running.insert(node.id);
            } else {
                self.containers
                    .missing
                    .entry(node.id)
                    .or_insert_with(Clock::start);
            }
        }
        Ok(())
    }

    fn missing_for(&self, is_selected: impl Fn(Duration) -> bool) -> Vec<NodeId> {
        let missing = self.containers.missing.iter();
        missing
            .filter(|(_, since)| is_selected(since.elapsed()))
            .map(|(id, _)| *id)
            .collect()
    }

    /// Returns the problem that ends a wait, if a container has exited.
    pub(super) fn exited_containers(&mut self) -> anyhow::Result<Option<String>> {
        let waited = self
            .containers
            .last_poll
            .get_or_insert_with(Clock::start)
            .elapsed();
        if self.cluster().is_none() || waited < POLL_INTERVAL {
            return Ok(None);
        }
        self.containers.last_poll = None;
        self.find_missing()?;
        let mut nodes = [
            self.position()?.down,
            self.missing_for(|time| time >= EXIT_GRACE_PERIOD),
        ]
        .concat();
        nodes.retain(|id| self.containers.running.contains(id));
        let failures = self.failures(&nodes);
        Ok((!failures.is_empty()).then(|| failures.join("\n")))
    }

    /// An error is only logged, because the platform may be restarting, and no gate depends on the result.
    fn failures(&self, nodes: &[NodeId]) -> Vec<String> {
        let Some(cluster) = self.cluster().filter(|_| !nodes.is_empty()) else {
            return Vec::new();
        };
        cluster
            .platform()
            .failures(&cluster, nodes)
            .unwrap_or_else(|error| {
                tracing::warn!(
                    error = plain_text(&error),
                    "Could not check whether containers have exited"
                );
                Vec::new()
            })
    }

    /// Writes the final definitions if the run has reached its goal.
    pub(super) fn finish_containers(&mut self, ending: &Ending) -> anyhow::Result<Option<Deliverables>> {
        let uses_zookeeper = match ending {
            Ending::Migrated { .. } => false,
            // A revert can also begin before the last step of the migration.
            Ending::RevertUndone if self.position()?.next.is_none() => false,
            Ending::RolledBack | Ending::Reverted { .. } => true,
            _ => return Ok(None),
        };
        self.restore_definitions()?;
        let Some(cluster) = self.cluster() else {
            return Ok(None);
        };
        let deliverables = cluster.platform().finish(&cluster, uses_zookeeper).context(
            "all steps have succeeded, but the definitions of the containers are not final; run the command again",
        )?;
        self.console
            .findings
            .replace("definitions", deliverables.findings.clone());
        Ok(Some(deliverables))
    }
}
