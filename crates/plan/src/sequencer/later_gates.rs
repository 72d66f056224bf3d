//! The gates of the remaining steps, as far as the present cluster decides them.
//!
//! A run evaluates them before the confirmation, and a dry run before its first change. A node that the current
//! step is about to start or restart anyway closes no gate.

use kraft_bridge_health::Parallel;
use kraft_bridge_protocol::NodeId;

use super::Operation;
use super::gates::{Gate, named, no_partitions, select};
use super::history::Process;
use super::situation::Situation;
use super::step::{Group, Setup, Step, combined_nodes_needed};
use super::table::Condition;
use crate::batch_list;

impl Situation<'_> {
    /// Opens if no remaining step is known to wait for a repair. Returns the warnings of the restarts.
    pub(super) fn later_gates(&self) -> Gate<Vec<String>> {
        let steps = &self.history.remaining();
        if steps.contains(&Step::Await(Condition::Healthy)) {
            self.are_started_controllers_ready(steps)?;
        }
        if steps.contains(&Step::Cluster(Operation::Rollback)) {
            self.controllers()?;
        }
        let starts_brokers = |step: &Step| matches!(step, Step::StartBrokers(_) | Step::RestartBrokers(_));
        if self.is_rollback() && steps.iter().any(starts_brokers) {
            self.zookeeper_brokers()?;
        }
        match steps.iter().find(|step| starts_brokers(step)) {
            Some(Step::RestartBrokers(setup)) => self.can_restart_brokers(*setup),
            None if steps.contains(&Step::Await(Condition::Healthy)) && self.health().is_ok() => self
                .are_live(&Group::Brokers.ids(self.manifest))
                .map(|()| Vec::new()),
            _ => Ok(Vec::new()),
        }
    }

    fn are_started_controllers_ready(&self, steps: &[Step]) -> Gate {
        let is_restart = |step: &Step| matches!(step, Step::RestartControllers(_));
        if (self.history.attempt.is_past_rollback || self.history.is_repairing())
            && steps.iter().any(is_restart)
        {
            return Ok(());
        }
        let mut started = Group::Controllers.ids(self.manifest);
        started.retain(|&node| self.history.process(node) == Process::Ready);
        if combined_nodes_needed(self.manifest) > 0 {
            return self.are_listening("controller", &started);
        }
        started
            .into_iter()
            .try_for_each(|node| self.is_controller_ready(node))
    }

    /// Opens if no restart will wait for a replica on a removed broker.
    pub(super) fn have_enough_replicas(&self) -> Gate {
        let removed = &self.manifest.removed_brokers;
        if removed.is_empty() {
            return Ok(());
        }
        let short = self.partitions()?.iter().filter(|partition| {
            let left = partition
                .replicas
                .iter()
                .filter(|id| !removed.contains(id))
                .count();
            let is_lost = partition.isr.iter().all(|id| removed.contains(id));
            !is_lost && left < partition.replicas.len() && (1..=partition.min_isr.max(1)).contains(&left)
        });
        let names = Vec::from_iter(short.map(|partition| &partition.name));
        let causes = self.lag_causes(names.iter().copied())?;
        no_partitions(&names, |list| {
            format!("the restarts would take {list} below min.insync.replicas{causes}")
        })
    }

    fn can_restart_brokers(&self, setup: Setup) -> Gate<Vec<String>> {
        self.health()?;
        self.have_enough_replicas()?;
        let is_current = self.history.step() == Some(Step::RestartBrokers(setup));
        let is_started_first = |&broker: &NodeId| {
            let is_pending = self.starts_lost_nodes() || (is_current && !self.is_restarted(broker, setup));
            is_pending && self.are_live(&[broker]).is_err()
        };
        let brokers = Group::Brokers.ids(self.manifest).into_iter();
        let (down, others): (Vec<_>, Vec<_>) = brokers.partition(is_started_first);
        self.are_live(&others)?;
        if !down.is_empty() {
            return Ok(vec![format!(
                "the run starts {} first; the stops of the other brokers are not checked until then",
                named("broker", &down)
            )]);
        }
        self.can_stop_in_turn(&select(&others, |broker| !self.is_restarted(broker, setup)))
    }

    /// Opens if each batch of these live brokers could stop now. Returns the warnings.
    fn can_stop_in_turn(&self, brokers: &[NodeId]) -> Gate<Vec<String>> {
        if brokers.is_empty() {
            return Ok(Vec::new());
        }
        self.is_healthy_without(brokers)?;
        self.partitions()?;
        let (health, parallel) = (self.health()?, self.pacer.parallel());
        let batches = health.restart_batches(brokers, self.observation.zookeeper_controller, parallel);
        let mut warnings = Vec::from_iter(self.rack_warning(brokers));
        if parallel != Parallel::default() {
            warnings.push(format!(
                "--parallel {parallel} restarts the brokers in {}",
                batch_list(&batches)
            ));
        }
        for (batch, risk) in batches
            .iter()
            .zip(health.restart_risks(&batches).unwrap_or_default())
        {
            warnings.extend(self.can_take_risk(batch, &risk)?);
        }
        Ok(warnings)
    }
}
