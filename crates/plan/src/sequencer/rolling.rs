//! Rolling restarts of the brokers and of the controllers.

use kraft_bridge_health::{BrokerMode, Phase, RestartRisk};
use kraft_bridge_metadata::version::release_line;
use kraft_bridge_protocol::NodeId;

use super::gates::{Gate, Wait, described, named, none_are, partition_list, require, select};
use super::history::Process;
use super::journal::Event;
use super::situation::{Decision, Situation};
use super::step::{Group, Setup};
use super::{Action, Goal, Launch, NodeState, Task, apache};
use crate::Stage;
use crate::restart::recovery_order;

/// The next part of a node's restart.
pub(super) enum Part {
    Stop,
    /// Start it, once it is observed to be down.
    Start,
    /// Wait until it is ready.
    Await,
}

impl Situation<'_> {
    pub(super) fn restart_brokers(&self, setup: Setup) -> Gate<Decision> {
        if let Some(decision) = self.restart_needed_voter(setup)? {
            return Ok(decision);
        }
        let is_reverted =
            matches!(self.phase()?, Phase::RollingBack | Phase::RolledBack) || self.is_released();
        if setup.stage == Stage::Migration && is_reverted {
            // After a manual rollback, no broker can enter migration mode.
            return Ok(Decision::Finish);
        }
        self.can_run(setup.stage)?;
        if let Some(stop) = self.stop_stalled_leader()? {
            return Ok(stop);
        }
        let live = &self.health()?.brokers;
        // A broker that is down for another reason would otherwise keep the gates of a rollback closed.
        let is_lost = |id: &NodeId| {
            let is_up = live.contains_key(id) && self.observation.is_running(*id);
            self.starts_lost_nodes() && !is_up && !self.done.started.contains(id)
        };
        let brokers = Group::Brokers.ids(self.manifest).into_iter();
        let pending = brokers.filter(|id| !self.is_restarted(*id, setup) || is_lost(id));
        let mut pending: Vec<NodeId> = pending.collect();
        if select(&pending, |id| !live.contains_key(&id) && !self.done.includes(id)).len() > 1 {
            // A replica that is out of sync must not be the first to return.
            let order = recovery_order(self.manifest, self.partitions()?).concat();
            pending = select(&order, |id| pending.contains(&id));
        }
        let is_controller = |id| self.observation.zookeeper_controller == Some(id);
        let is_live = |id| live.contains_key(&id);
        let Some(first) = self.next_node(pending.iter().copied(), is_live, is_controller) else {
            return Ok(Decision::Finish);
        };
        let (part, brokers) = self.next_batch(first, &pending, setup)?;
        match part {
            Part::Stop => {
                let mut warnings = vec![self.can_stop_brokers(&brokers)?, self.rack_warning(&brokers)];
                for voter in select(&Group::Voters.ids(self.manifest), |id| brokers.contains(&id)) {
                    warnings.push(self.can_stop_controller(voter)?);
                }
                Ok(self.stop(&brokers, warnings.into_iter().flatten()))
            }
            Part::Start => self.start_stopped_brokers(&brokers, setup),
            Part::Await => {
                self.are_serving(&brokers, setup.stage)?;
                self.are_in_sync(&brokers)?;
                Ok(Decision::Record(Event::Ready { nodes: brokers }))
            }
        }
    }

    /// Returns true if a rolling restart also starts the nodes that have its setup, but are down.
    pub(super) fn starts_lost_nodes(&self) -> bool {
        self.policy.repairs_brokers || self.history.is_repairing()
    }

    /// Returns true if a broker is not live, and its stop need not wait for the other brokers.
    pub(super) fn is_down(&self, broker: NodeId) -> bool {
        self.health()
            .is_ok_and(|health| !health.brokers.contains_key(&broker))
            && (self.policy.repairs_brokers
                || !self.is_listening(broker)
                || self.observation.is_rejected(broker))
    }

    /// Opens if the services that a broker needs in `stage` are available.
    fn can_run(&self, stage: Stage) -> Gate {
        let phases: &[Phase] = match stage {
            Stage::Original | Stage::Upgrade | Stage::Rollback | Stage::Revert(_) => {
                &[Phase::Zookeeper, Phase::Shadow, Phase::RolledBack]
            }
            Stage::Migration => &[Phase::Shadow, Phase::DualWrite],
            Stage::Kraft => &[Phase::DualWrite, Phase::Finalized],
            Stage::Final if self.manifest.upgrades_in_dual_write => &[Phase::DualWrite, Phase::Finalized],
            Stage::Final => &[Phase::Finalized],
        };
        if stage.mode() != BrokerMode::Kraft {
            self.zookeeper_brokers()?;
        }
        if stage.mode() != BrokerMode::Zookeeper {
            self.controllers()?;
        }
        self.is_in_phase(phases)
    }

    /// Opens if stopping `brokers` takes no partition below `min.insync.replicas` that waiting could save.
    /// Returns a warning for the other partitions.
    pub(super) fn can_stop_brokers(&self, brokers: &[NodeId]) -> Gate<Option<String>> {
        if brokers.iter().all(|&broker| self.is_down(broker)) {
            return self.degraded_warning(brokers);
        }
        // The replicas of an evicted broker already count as out of sync, which would hide the risk of its stop.
        let is_replaced = |id| self.observation.states.get(&id) == Some(&NodeState::Replacing);
        let evicted = select(brokers, |id| {
            is_replaced(id) && self.history.process(id) == Process::Ready
        });
        none_are("broker", evicted, "being replaced")?;
        self.is_healthy_without(brokers)?;
        self.partitions()?;
        let risk = self.health()?.restart_risk(&brokers.iter().copied().collect());
        self.can_take_risk(brokers, &risk.unwrap_or_default())
    }

    /// Opens if the other brokers and the controller are ready for a stop of `brokers`.
    pub(super) fn is_healthy_without(&self, brokers: &[NodeId]) -> Gate {
        let others = select(&Group::Brokers.ids(self.manifest), |id| !brokers.contains(&id));
        let rejected = select(&others, |id| self.observation.is_rejected(id));
        none_are("broker", rejected, "running with an earlier file")?;
        self.are_live(&others)?;
        match self.phase()? {
            // A rollback needs control requests too.
            Phase::DualWrite
                if self.policy.requires_parity || self.manifest.controller_behavior().stalls_with_writer =>
            {
                self.has_parity()?
            }
            Phase::Zookeeper | Phase::Shadow | Phase::RolledBack => {
                let has_controller = self.observation.zookeeper_controller.is_some();
                require(has_controller, || "no broker is the controller".to_owned())?;
            }
            _ => {}
        }
        Ok(())
    }

    /// Opens if waiting cannot reduce the risk of stopping `brokers`. Returns a warning for the risk that remains.
    pub(super) fn can_take_risk(&self, brokers: &[NodeId], risk: &RestartRisk) -> Gate<Option<String>> {
        let stopped = named("broker", brokers);
        let lagging = self.catching_up(&risk.lagging);
        if !lagging.is_empty() {
            let (partitions, causes) = (partition_list(&lagging), self.lag_causes(lagging)?);
            let reason = format!(
                "stopping {stopped} would take {partitions} below min.insync.replicas, because other \
                 replicas are out of sync{causes}"
            );
            return Err(Wait::new(reason).for_partitions());
        }
        Ok((!risk.unavoidable.is_empty()).then(|| {
            let partitions = partition_list(&risk.unavoidable);
            format!(
                "stopping {stopped} takes {partitions} below min.insync.replicas during the restart, \
                 because there are too few replicas"
            )
        }))
    }

    /// Returns a warning for the partitions that need a broker which is not live. If it is booting, it can
    /// rejoin their ISRs before its stop takes effect.
    fn degraded_warning(&self, brokers: &[NodeId]) -> Gate<Option<String>> {
        let health = self.health()?;
        let degraded = self.partitions()?.iter().filter(|it| {
            it.replicas.iter().any(|id| brokers.contains(id)) && health.live_isr(it) < it.min_isr.max(1)
        });
        let names: Vec<&String> = degraded.map(|partition| &partition.name).collect();
        let partitions = partition_list(&names);
        let state = format!("not live, which leaves {partitions} below min.insync.replicas");
        Ok(described("broker", brokers.to_vec(), &state).filter(|_| !names.is_empty()))
    }

    fn start_stopped_brokers(&self, brokers: &[NodeId], setup: Setup) -> Gate<Decision> {
        self.are_closed("broker", brokers)?;
        // Until its session has expired, the ISRs still list a broker that died.
        let live = &self.health()?.brokers;
        let registered = select(brokers, |id| live.contains_key(&id));
        none_are("broker", registered, "still registered")?;
        if setup.stage.mode() != BrokerMode::Kraft {
            // A broker exits if the znode of its previous session still exists.
            self.have_left_zookeeper(brokers)?;
        }
        let written = select(brokers, |id| self.history.attempt.written.contains(&id));
        // A broker that was formatted for KRaft mode has version 1 of meta.properties, which Kafka 3.6 rejects even
        // in migration mode. The quorum state of a newer release is not valid for an older one either.
        let needs_undo = setup.stage.mode() == BrokerMode::Zookeeper
            || self.manifest.upgrades_in_dual_write
            || setup.program.newest_release(self.manifest) < (3, 7);
        let action = if self.is_rollback() && needs_undo && !written.is_empty() {
            Action::Run(Task::Undo, written)
        } else {
            Action::Start(brokers.iter().map(|&id| setup.launch(id)).collect())
        };
        Ok(Decision::Execute(
            self.join(brokers).unwrap_or(action),
            Vec::new(),
        ))
    }

    /// Returns the task that must precede the start of those `nodes` whose host or disk may have been replaced.
    fn join(&self, nodes: &[NodeId]) -> Option<Action> {
        let nodes = select(nodes, |node| !self.done.intact.contains(&node));
        (!nodes.is_empty()).then_some(Action::Run(Task::Join, nodes))
    }

    pub(super) fn restart_controllers(&self, setup: Setup) -> Gate<Decision> {
        let controllers = Group::Controllers.ids(self.manifest).into_iter();
        let is_lost =
            |id| self.starts_lost_nodes() && !self.is_listening(id) && !self.done.started.contains(&id);
        let pending = controllers.filter(|&id| !self.is_restarted(id, setup) || is_lost(id));
        let is_leader = |id| self.controller(id).is_some_and(|state| state.is_leader);
        let Some(node) = self.next_node(pending, |_| true, is_leader) else {
            return Ok(Decision::Finish);
        };
        let is_down = !self.is_listening(node) || self.runs_other_software(node);
        match self.next_part(node, setup, is_down) {
            Part::Stop => {
                if self.history.step() == Some(apache::FINALIZE) && !self.history.is_past_rollback() {
                    self.can_finalize()?;
                }
                self.can_interrupt(node, setup, self.is_listening(node))?;
                Ok(self.stop(&[node], self.can_stop_controller(node)?))
            }
            Part::Start => {
                self.are_closed("controller", &[node])?;
                let action = self
                    .join(&[node])
                    .unwrap_or(Action::Start(vec![setup.launch(node)]));
                Ok(Decision::Execute(action, Vec::new()))
            }
            Part::Await => {
                self.is_controller_ready(node)?;
                Ok(Decision::Record(Event::Ready { nodes: vec![node] }))
            }
        }
    }

    /// Opens if all other controllers have caught up. Returns a warning if they are not a majority.
    fn can_stop_controller(&self, node: NodeId) -> Gate<Option<String>> {
        if !self.is_listening(node) && !self.controller(node).is_some_and(|state| state.is_caught_up) {
            return Ok(None);
        }
        let controllers = Group::Voters.ids(self.manifest);
        let mut others = controllers.iter().filter(|&&other| other != node);
        others.try_for_each(|&other| self.is_controller_ready(other))?;
        Ok((controllers.len() < 3).then(|| {
            format!("the quorum has no majority until controller {node} is back, so metadata changes wait")
        }))
    }

    /// Opens unless the node is booting. A rollback does not wait for a start that it reverts, which may hang.
    pub(super) fn can_interrupt(&self, node: NodeId, setup: Setup, is_up: bool) -> Gate {
        let was_stopped = matches!(self.history.process(node), Process::Stopping | Process::Stopped);
        if is_up || was_stopped || (self.policy.repairs_brokers && !self.history.has_launch(node, setup)) {
            return Ok(());
        }
        self.are_not_booting(&[node])
    }

    /// Returns true if a step that restarts the nodes with `setup` has nothing left to do for `node`.
    pub(super) fn is_restarted(&self, node: NodeId, setup: Setup) -> bool {
        let history = self.history;
        let is_ahead = |launch: &Launch| {
            let is_finalized = history.is_past_rollback() && self.observation.phase != Some(Phase::DualWrite);
            let is_broker = self.manifest.node(node).is_some_and(|it| it.broker.is_some());
            is_broker && launch.stage.mode() > setup.stage.mode()
                || is_finalized && launch.stage == Stage::Final
        };
        let has_setup = match history.goal() {
            _ if history.stuck == Some(node) => false,
            Goal::Migrate if history.outdated.contains(&node) || self.awaits_hand_over(node) => false,
            Goal::Migrate if history.launches.get(&node).is_some_and(is_ahead) => true,
            Goal::Migrate if setup.stage == Stage::Upgrade && self.runs_release_of(node, setup) => true,
            Goal::RollBack
                if setup.stage.mode() == BrokerMode::Zookeeper && history.attempt.written.contains(&node) =>
            {
                false
            }
            _ => history.has_launch(node, setup),
        };
        has_setup && history.process(node) == Process::Ready
    }

    fn runs_release_of(&self, broker: NodeId, setup: Setup) -> bool {
        let process = self.observation.zookeeper_processes.get(&broker);
        let release = process.and_then(|process| release_line(process.version.as_ref()?));
        release == Some(setup.program.newest_release(self.manifest))
    }

    /// Returns the node to restart: the one that this run is restarting, then one that is down, then one that an
    /// earlier run was restarting, and finally the others.
    fn next_node(
        &self,
        pending: impl Iterator<Item = NodeId>,
        is_live: impl Fn(NodeId) -> bool,
        is_last: impl Fn(NodeId) -> bool,
    ) -> Option<NodeId> {
        pending.min_by_key(|&node| {
            let is_current = self.done.includes(node);
            let is_untouched = self.history.process(node) == Process::Ready;
            let is_up = is_live(node) && self.is_listening(node);
            (!is_current, is_up, is_untouched, is_last(node))
        })
    }

    /// Returns the next part of a restart. `is_down` is true if the node is known not to run with `setup`.
    pub(super) fn next_part(&self, node: NodeId, setup: Setup, is_down: bool) -> Part {
        match self.history.process(node) {
            Process::Starting { .. } if self.history.has_launch(node, setup) => {
                if is_down && self.is_overdue(node) {
                    Part::Stop
                } else {
                    Part::Await
                }
            }
            Process::Stopped if self.done.stopped.contains(&node) || !self.is_listening(node) => Part::Start,
            _ => Part::Stop,
        }
    }

    fn stop(&self, nodes: &[NodeId], warnings: impl IntoIterator<Item = String>) -> Decision {
        let starting = select(nodes, |node| {
            matches!(self.history.process(node), Process::Starting { .. })
        });
        let repeats = starting
            .iter()
            .map(|node| format!("node {node} has not been ready since its last start; stopping it"));
        Decision::Execute(Action::Stop(nodes.to_vec()), repeats.chain(warnings).collect())
    }
}
