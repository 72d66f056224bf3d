//! Stops and starts groups of nodes: the brokers of an offline migration or a revert, and the controllers.

use itertools::Itertools;
use kraft_bridge_health::PartitionHealth;
use kraft_bridge_migration::zk::STOP_CONTROLLER;
use kraft_bridge_protocol::NodeId;

use super::gates::{Gate, named, no_partitions, partition_list, require, select};
use super::history::Process;
use super::journal::{Event, Order};
use super::situation::{Decision, Situation};
use super::step::{Group, PREPARE_VOTERS, Setup, combined_nodes_needed};
use super::{Action, Launch, Task, apache};
use crate::restart::recovery_order;
use crate::{Manifest, Method, Stage};

impl Situation<'_> {
    pub(super) fn stop_brokers(&self) -> Gate<Decision> {
        self.has_no_earlier_claim()?;
        let brokers = Group::Brokers.ids(self.manifest);
        // If an earlier run has stopped no broker, its checks may be out of date.
        let has_begun = self.history.order().is_some()
            && (self.done.has_ordered || self.are_listening("broker", &brokers).is_err());
        if !has_begun && self.policy.orders_stops {
            return self.choose_order(&brokers);
        }
        for batch in self.batches().iter().rev() {
            if let Some(stop) = self.stop_together(batch) {
                return Ok(Decision::Execute(stop, self.outage_warnings()));
            }
            self.are_closed("broker", batch)?;
            if self.policy.stops_in_zookeeper_mode {
                self.have_left_zookeeper(batch)?;
            }
        }
        Ok(Decision::Finish)
    }

    /// Opens unless an interrupted stop holds ZooKeeper controller leadership. Its brokers may be about to exit, its ISRs
    /// may not have been shrunk, and a capture with its znode would later differ from ZooKeeper.
    fn has_no_earlier_claim(&self) -> Gate {
        require(
            self.observation.zookeeper_controller != Some(STOP_CONTROLLER),
            || {
                "the interrupted run holds ZooKeeper controller leadership until its session expires"
                    .to_owned()
            },
        )
    }

    fn choose_order(&self, brokers: &[NodeId]) -> Gate<Decision> {
        self.are_in_sync(brokers)?;
        let leaderless = self.leaderless()?.into_iter().cloned().sorted().collect();
        Ok(match start_order(self.manifest, self.partitions()?) {
            Ok(batches) => Decision::Record(Event::Ordered(Order { batches, leaderless })),
            Err(problem) => Decision::Fail(problem),
        })
    }

    fn batches(&self) -> &[Vec<NodeId>] {
        let order = self.history.order();
        order.map_or(&[], |order| &order.batches)
    }

    fn outage_warnings(&self) -> Vec<String> {
        let (Some(order), true) = (self.history.order(), self.done.stopped.is_empty()) else {
            return Vec::new();
        };
        let mut warnings =
            vec!["all partitions are unavailable until the brokers have started again".to_owned()];
        if order.batches.len() > 1 && self.policy.orders_stops {
            warnings.push(
                "unclean leader election is enabled, so the brokers stop one at a time and start in reverse order"
                    .to_owned(),
            );
        }
        if !order.leaderless.is_empty() {
            warnings.push(format!(
                "there is already no leader for {}",
                partition_list(&order.leaderless)
            ));
        }
        warnings
    }

    pub(super) fn stop_controllers(&self) -> Gate<Decision> {
        let mut controllers = Group::Controllers.ids(self.manifest);
        controllers.retain(|node| self.history.may_have_run(*node));
        // An Apache Kafka leader is last: it can still update the brokers, and no successor can finalize.
        let is_last = |id: &NodeId| {
            self.history.remaining().contains(&apache::RELEASE)
                && self.controller(*id).is_some_and(|it| it.is_leader)
        };
        let (leader, others): (Vec<_>, Vec<_>) = controllers.into_iter().partition(is_last);
        for batch in [others, leader] {
            if let Some(stop) = self.stop_together(&batch) {
                return Ok(Decision::Execute(stop, Vec::new()));
            }
            self.are_closed("controller", &batch)?;
        }
        Ok(Decision::Finish)
    }

    /// Returns the action that stops those of `nodes` that may be running, unless this run has stopped them.
    fn stop_together(&self, nodes: &[NodeId]) -> Option<Action> {
        // A closed port does not show that the process has exited. Only a stop that succeeded does.
        let may_run =
            |node: NodeId| self.history.process(node) != Process::Stopped || self.is_listening(node);
        let nodes = select(nodes, |node| may_run(node) && !self.done.stopped.contains(&node));
        (!nodes.is_empty()).then_some(Action::Stop(nodes))
    }

    pub(super) fn start_brokers(&self, setup: Setup) -> Gate<Decision> {
        self.has_no_earlier_claim()?;
        if self.history.order().is_none() {
            let (batches, leaderless) = (recovery_order(self.manifest, self.partitions()?), Vec::new());
            return Ok(Decision::Record(Event::Ordered(Order { batches, leaderless })));
        }
        for batch in self.batches() {
            if let Some(decision) = self.start_together("broker", batch, &|node| setup.launch(node))? {
                return Ok(decision);
            }
            self.are_serving(batch, setup.stage)?;
            if self.policy.awaits_elections && self.batches().last() != Some(batch) {
                self.are_elected(batch)?;
            }
        }
        let brokers = Group::Brokers.ids(self.manifest);
        if self.policy.awaits_replicas {
            self.are_in_sync(&brokers)?;
            self.have_leaders()?;
        }
        Ok(self.finish_start(&brokers))
    }

    /// Opens if the partitions that `brokers` can lead have leaders. In ZooKeeper mode, a broker is live before that.
    fn are_elected(&self, brokers: &[NodeId]) -> Gate {
        let offline = self
            .partitions()?
            .iter()
            .filter(|partition| partition.leader.is_none());
        let pending = offline.filter(|partition| partition.isr.iter().any(|id| brokers.contains(id)));
        let names = pending.map(|partition| &partition.name).collect_vec();
        no_partitions(&names, |list| format!("no leader for {list}"))
    }

    pub(super) fn start_controllers(&self, setup: Setup) -> Gate<Decision> {
        let controllers = Group::Controllers.ids(self.manifest);
        let started = self.start_together("controller", &controllers, &|node| setup.launch(node));
        if let Ok(Some(decision)) = started {
            return Ok(decision);
        }
        if let Some(prepare) = self.prepare_brokers() {
            return Ok(Decision::Execute(prepare, Vec::new()));
        }
        started?;
        if combined_nodes_needed(self.manifest) == 0 {
            self.controllers()?;
        }
        Ok(self.finish_start(&controllers))
    }

    /// Returns the action that prepares the brokers of an offline migration, unless this run has done that.
    fn prepare_brokers(&self) -> Option<Action> {
        let is_due = self.history.procedure().steps.contains(&PREPARE_VOTERS) && !self.done.has_prepared;
        let brokers = self.manifest.brokers().filter(|node| node.controller.is_none());
        let brokers = brokers.map(|node| node.id).collect_vec();
        (is_due && !brokers.is_empty()).then_some(Action::Run(Task::Prepare, brokers))
    }

    /// Starts the nodes that a revert or a failure has stopped, as they ran before.
    pub(super) fn resume(&self, group: Group) -> Gate<Decision> {
        let launches = &self.history.launches;
        // `apply` starts the brokers that an offline migration had not reached.
        let has_run = |node| {
            launches
                .get(&node)
                .is_some_and(|launch| launch.stage != Stage::Original)
        };
        let nodes = select(&group.ids(self.manifest), has_run);
        // A controller that was found without the migration flag must not return without it.
        let launch = |node| {
            if self.manifest.method == Method::Online && !self.history.is_past_rollback() {
                Setup::controller(self.manifest, Stage::Migration).launch(node)
            } else {
                launches[&node]
            }
        };
        let batches = match group {
            Group::Brokers => self.batches(),
            _ => std::slice::from_ref(&nodes),
        };
        for batch in batches.iter().map(|batch| select(batch, has_run)) {
            if let Some(decision) = self.start_together("node", &batch, &launch)? {
                return Ok(decision);
            }
            if group == Group::Brokers {
                self.are_serving(&batch, Stage::Final)?;
            } else if combined_nodes_needed(self.manifest) == 0 {
                self.controllers()?;
            }
        }
        Ok(self.finish_start(&nodes))
    }

    /// Returns what has to be done until `nodes` accept connections; `None` if they do.
    fn start_together(
        &self,
        noun: &str,
        nodes: &[NodeId],
        launch: &dyn Fn(NodeId) -> Launch,
    ) -> Gate<Option<Decision>> {
        let is_stopped = |node: NodeId| self.history.process(node) == Process::Stopped;
        let foreign = select(nodes, |node| {
            is_stopped(node) && self.is_listening(node) && !self.done.stopped.contains(&node)
        });
        if !foreign.is_empty() && !self.policy.keeps_running_nodes {
            return Ok(Some(Decision::Fail(format!(
                "a process that this plan has not started is using the port of {}; stop it",
                named(noun, &foreign)
            ))));
        }
        let overdue = select(nodes, |node| {
            !is_stopped(node) && !self.is_listening(node) && self.is_overdue(node)
        });
        let exited = select(&overdue, |node| {
            self.has_exited(node) || self.is_looping(node) || self.history.process(node) == Process::Stopping
        });
        if !exited.is_empty() {
            let warning = format!(
                "stopping {} before the next start, because there is no response",
                named(noun, &exited)
            );
            return Ok(Some(Decision::Execute(Action::Stop(exited), vec![warning])));
        }
        let stopped = select(nodes, |node| {
            is_stopped(node) && (!self.is_listening(node) || self.done.stopped.contains(&node))
        });
        if stopped.is_empty() {
            self.are_not_booting(&overdue)?;
            return self.are_listening(noun, nodes).map(|()| None);
        }
        self.are_closed(noun, &stopped)?;
        if self.policy.starts_in_zookeeper_mode {
            // A broker exits if the znode of its previous session still exists.
            self.have_left_zookeeper(&stopped)?;
        }
        let launches = stopped.into_iter().map(launch).collect();
        Ok(Some(Decision::Execute(Action::Start(launches), Vec::new())))
    }

    fn finish_start(&self, nodes: &[NodeId]) -> Decision {
        let nodes = select(nodes, |node| self.history.process(node) != Process::Ready);
        if nodes.is_empty() {
            Decision::Finish
        } else {
            Decision::Record(Event::Ready { nodes })
        }
    }
}

/// Returns the batches in which the brokers start, or why no order is safe.
///
/// With unclean leader election, the first replica to start becomes the leader, and the others truncate to match
/// it. It must therefore be the replica that stopped last. The combined nodes that form the first majority become
/// live in an unknown order, so they must not share such a partition.
fn start_order(manifest: &Manifest, partitions: &[PartitionHealth]) -> Result<Vec<Vec<NodeId>>, String> {
    let brokers = Group::Brokers.ids(manifest);
    let is_at_risk =
        |partition: &&PartitionHealth| partition.allows_unclean_election && partition.replicas.len() > 1;
    let at_risk: Vec<&PartitionHealth> = partitions.iter().filter(is_at_risk).collect();
    if at_risk.is_empty() {
        return Ok(vec![brokers]);
    }
    let is_safe = |batch: &Vec<NodeId>| !at_risk.iter().any(|partition| partition.is_shared_by(batch));
    let combined = manifest.controllers().filter(|node| node.broker.is_some());
    let needed = combined_nodes_needed(manifest);
    let Some(first) = combined.map(|node| node.id).combinations(needed).find(is_safe) else {
        let names: Vec<&String> = at_risk.iter().map(|partition| &partition.name).collect();
        return Err(format!(
            "unclean leader election is enabled for {}. {needed} combined nodes must start together to form a \
             quorum, so a replica with an incomplete log could become the leader. Set \
             unclean.leader.election.enable=false until the migration is complete",
            partition_list(&names)
        ));
    };
    let others = brokers
        .into_iter()
        .filter(|id| !first.contains(id))
        .map(|id| vec![id]);
    let batches = [first.clone()].into_iter().chain(others);
    Ok(batches.filter(|batch| !batch.is_empty()).collect())
}
