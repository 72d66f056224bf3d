//! Connects the migration to the quorum: follows commits, notifies drivers, and routes requests to the active
//! controller.

use std::time::Duration;

use kraft_bridge_controller::{Controller, ControllerConfig, ControllerSettings};
use kraft_bridge_metadata::records::{FeatureLevelRecord, ZkMigrationState};
use kraft_bridge_migration::online::driver::{ControllerCommand, MigrationStepError};
use kraft_bridge_protocol::Epoch;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::AnyRequest;

use super::brokers::{HEARTBEAT_INTERVAL, METADATA_VERSION, SESSION_TIMEOUT, controller_registration};
use super::driver_host::{CommandResult, DriverTask, NodeStatus};
use super::world::{Event, World};
use crate::controller;
use crate::faults::Repair;
use crate::host::{self, CLUSTER_ID, Host};
use crate::invariants::Violation;
use crate::lifecycle::Termination;
use crate::random::Random;
use crate::world::Event::Repair as RepairEvent;

/// Time until a crashed node restarts when random faults are off.
const DOWNTIME: Duration = Duration::from_secs(5);

/// Returns the controller configuration for a migration.
pub(super) fn controller_config() -> ControllerConfig {
    let level = FeatureLevelRecord {
        name: "metadata.version".to_owned(),
        feature_level: METADATA_VERSION,
        ..Default::default()
    };
    ControllerConfig {
        settings: ControllerSettings {
            migration_enabled: true,
            session_timeout: SESSION_TIMEOUT,
            balance_interval: None,
            idle_interval: None,
            ..ControllerSettings::new(host::id(0), CLUSTER_ID)
        },
        bootstrap: vec![level.into()],
    }
}

impl World {
    /// Processes the quorum's new commits and process changes.
    pub(super) fn follow_quorum(&mut self) -> Result<(), Violation> {
        while let Some(batch) = self.quorum.ledger.batches().get(self.log.batches.len()) {
            self.log.commit(batch);
            self.invariants
                .check_commit(&self.ensemble.borrow().tree, &self.log)?;
            if self.faults.crashes_at_commit()
                && let Some(index) = self.active()
            {
                self.quorum.terminate(index, Termination::PowerCut);
            }
        }
        (0..self.nodes.len()).for_each(|index| self.follow_host(index));
        Ok(())
    }

    /// Starts and stops a host's driver with its process, and notifies it of changes after a delay.
    fn follow_host(&mut self, index: usize) {
        let host = &self.quorum.hosts[index];
        let (incarnation, status) = (host.incarnation, node_status(host));
        let is_stale = |node: &mut DriverTask| status.is_none() || node.incarnation != incarnation;
        if self.nodes[index].take_if(is_stale).is_some() {
            self.schedule_delayed_writes();
            if self.quorum.is_healed {
                self.quorum.schedule(DOWNTIME, RepairEvent(Repair::Start(index)));
            }
        }
        let Some(status) = status else { return };
        let voters = self.nodes.len();
        let node = self.nodes[index].get_or_insert_with(|| {
            let random = Random::new(self.random.number());
            DriverTask::start(&self.quorum.hosts[index], voters, &self.ensemble, random)
        });
        if node.last_status.replace(status) != Some(status) {
            self.schedule_soon(Event::Notify(index));
        }
    }

    pub(super) fn notify_driver(&mut self, index: usize) -> Result<(), Violation> {
        if let (Some(node), Some(status)) = (&self.nodes[index], node_status(&self.quorum.hosts[index])) {
            node.shared.borrow_mut().update(status, &self.log);
        }
        self.poll(index)
    }

    /// Returns the host whose controller has the highest epoch.
    pub(super) fn active(&self) -> Option<usize> {
        let hosts = self.quorum.hosts.iter();
        let controllers = hosts.filter_map(|host| Some((host.controller()?.epoch(), host.index)));
        controllers.max().map(|(_, index)| index)
    }

    /// Picks a host that is not paused and considers itself the active controller, possibly wrongly.
    fn pick_controller(&mut self) -> Option<usize> {
        let is_available =
            |host: &&Host| host.controller().is_some() && host.paused_until <= self.quorum.time;
        let hosts = self.quorum.hosts.iter().filter(is_available);
        let hosts: Vec<usize> = hosts.map(|host| host.index).collect();
        (!hosts.is_empty()).then(|| self.random.pick(&hosts))
    }

    /// Sends a request to a controller, if one is reachable.
    pub(super) fn send_request(&mut self, request: &AnyRequest) -> Result<(), Violation> {
        self.record("request", || format!("{request:?}"));
        match self.pick_controller() {
            Some(index) => self.quorum.handle_controller_request(index, request, |_, _| ()),
            None => Ok(()),
        }
    }

    /// Runs an operator's command on the active controller. Returns the error if it is rejected.
    pub(super) fn run_operator_command<E>(
        &mut self,
        step: impl FnOnce(&mut Controller) -> Result<Vec<BatchBuilder>, E>,
    ) -> Result<Option<E>, Violation> {
        let is_awake = |index: &usize| self.quorum.hosts[*index].paused_until <= self.quorum.time;
        match self.active().filter(is_awake) {
            Some(index) => self.quorum.run_controller_step(index, None, step, |_, _| ()),
            None => Ok(None),
        }
    }

    /// Executes a driver's command on its host's controller.
    pub(super) fn execute_command(
        &mut self,
        index: usize,
        epoch: Epoch,
        command: ControllerCommand,
        result: CommandResult,
    ) -> Result<(), Violation> {
        let step = |controller: &mut Controller| command.apply(controller);
        let slot = result.clone();
        let error = self
            .quorum
            .run_controller_step(index, Some(epoch), step, move |_, end| {
                slot.fill(end.ok_or(MigrationStepError::NotController));
            })?;
        if let Some(error) = error {
            result.fill(Err(error));
        }
        Ok(())
    }

    pub(super) fn send_heartbeat(&mut self, index: usize) -> Result<(), Violation> {
        self.schedule(HEARTBEAT_INTERVAL, Event::Heartbeat(index));
        let Some(host) = self.pick_controller() else {
            return Ok(());
        };
        let broker = &mut self.brokers[index];
        if broker.down_until > self.quorum.time {
            return Ok(());
        }
        let (request, slot) = broker.request(self.quorum.ledger.end().offset);
        self.quorum
            .handle_controller_request(host, &request, move |_, response| slot.fill(response))?;
        self.register_controllers()
    }

    /// Registers the running controllers with the active controller.
    fn register_controllers(&mut self) -> Result<(), Violation> {
        for index in 0..self.nodes.len() {
            let id = host::id(index);
            if self.nodes[index].is_some() && !self.log.replay.image().controllers.contains_key(&id) {
                self.send_request(&controller_registration(id))?;
            }
        }
        Ok(())
    }

    /// Returns the migration state in the log.
    pub(super) fn state(&self) -> Option<ZkMigrationState> {
        self.log.replay.image().features.migration_state
    }

    /// Returns true if the active controller reports ZooKeeper as in sync and nothing is in flight.
    pub(super) fn is_in_sync(&self) -> bool {
        let Some(index) = self.active() else { return false };
        let is_idle = self.quorum.hosts[index]
            .controller()
            .is_some_and(|active| active.is_idle());
        self.nodes[index].as_ref().is_some_and(|node| {
            let progress = &node.shared.borrow().progress;
            is_idle && progress.is_in_sync && progress.written == self.log.end()
        })
    }
}

/// Returns the Raft status of a host's process, if it is running.
fn node_status(host: &Host) -> Option<NodeStatus> {
    let replayed = host.process.as_ref()?.replica.end.offset;
    let leadership = controller::leadership(host).filter(|leadership| replayed > leadership.start);
    Some(NodeStatus {
        leader_epoch: leadership.map(|leadership| leadership.epoch),
        replayed,
    })
}
