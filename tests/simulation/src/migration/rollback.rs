//! Operators who roll back to ZooKeeper, as `kraft-bridge rollback --apply` does, and optionally migrate
//! again.

use std::time::Duration;

use kraft_bridge_controller::{Controller, RollbackError};
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_migration::legacy::ControllerZnode;
use kraft_bridge_protocol::Epoch;

use super::brokers::Broker;
use super::convergence::POLL_INTERVAL;
use super::log::Log;
use super::world::{Event, World};
use crate::invariants::Violation;

const ROLLBACK_COMPLETES: &str = "a rollback completes despite any faults";

impl World {
    /// Starts a rollback once ZooKeeper is in sync, unless one is in progress. KRaft-mode brokers are
    /// reverted first.
    pub(super) fn request_rollback(&mut self) -> Result<(), Violation> {
        let features = &self.log.replay.image().features;
        let is_copied = features.migration_state == Some(ZkMigrationState::Migration);
        if features.is_rolling_back() || (is_copied && !self.is_in_sync()) {
            return Ok(());
        }
        // Clients keep making changes until the rollback is in the log, and ZooKeeper must still get them.
        if is_copied && self.random.chance(500) {
            self.send_admin_request()?;
        }
        let error = self.run_operator_command(Controller::begin_rollback)?;
        self.record("rollback requested", || format!("error: {error:?}"));
        if let Some(RollbackError::KraftBrokers(moved)) = error {
            let time = self.time();
            let must_revert = |broker: &&mut Broker| moved.contains(&broker.id) && !broker.in_zookeeper_mode;
            for broker in self.brokers.iter_mut().filter(must_revert) {
                broker.in_zookeeper_mode = true;
                broker.restart(time);
            }
        }
        Ok(())
    }

    /// Returns true if the log records a completed rollback.
    pub(super) fn is_rolled_back(&self) -> bool {
        self.log.replay.image().features.is_rolled_back()
    }

    /// Requests a rollback after healing and waits for it to complete.
    ///
    /// # Errors
    ///
    /// Returns the first [`Violation`].
    pub(super) fn finish_rollback(&mut self) -> Result<(), Violation> {
        let end = self.time() + Duration::from_mins(1);
        while self.time() < end && !self.log.replay.image().features.is_rolling_back() {
            self.request_rollback()?;
            self.run_for(POLL_INTERVAL)?;
        }
        self.wait_for(ROLLBACK_COMPLETES, |world| {
            let ensemble = world.ensemble.borrow();
            let controller = ensemble.tree.get("/controller");
            let controller = controller.and_then(|(data, _)| ControllerZnode::decode(data).ok());
            let is_claimed = controller.is_some_and(|controller| controller.kraft_epoch.is_some());
            let is_marked = ensemble.tree.get("/migration").is_some();
            world.is_rolled_back() && ensemble.has_no_connections() && !is_claimed && !is_marked
        })
    }

    /// Retries the migration: stops every controller, reformats its directories and restarts it.
    pub(super) fn retry_migration(&mut self) -> Result<(), Violation> {
        self.record("new migration", String::new);
        self.nodes.iter_mut().for_each(|node| *node = None);
        self.schedule_delayed_writes();
        self.orphan_in_flight_requests();
        self.log = Log::default();
        self.invariants.reset_attempt();
        for index in 0..self.brokers.len() {
            let time = self.time();
            self.brokers[index].in_zookeeper_mode = true;
            self.brokers[index].restart(time);
        }
        self.quorum.recreate_quorum()
    }

    /// Invalidates the epochs of delayed writes, whose quorum no longer exists, and drops in-flight control
    /// requests, since the brokers restart.
    fn orphan_in_flight_requests(&mut self) {
        self.queue
            .retain(|_, event| !matches!(event, Event::ControlRequest(_)));
        for event in self.queue.values_mut() {
            if let Event::DelayedWrites(delayed) = event {
                delayed.writer.epoch = Epoch(0);
            }
        }
    }
}
