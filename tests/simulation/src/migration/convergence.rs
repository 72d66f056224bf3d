//! Convergence after healing: ZooKeeper and KRaft are in sync, and the migration can be finalized.

use std::time::Duration;

use kraft_bridge_controller::Controller;
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_migration::diff::DiffItem;
use kraft_bridge_migration::testing::differences;

use super::fault_schedule::FaultSchedule;
use super::world::{Event, World};
use crate::invariants::Violation;

/// Maximum time for a migration to converge after healing.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_mins(2);
/// Interval between convergence checks.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(100);

impl World {
    /// Stops all faults and the workload.
    pub(super) fn heal(&mut self) -> Result<(), Violation> {
        self.delete_stale_znode();
        self.plan = None;
        self.faults = FaultSchedule::scripted(Vec::new());
        for index in 0..self.nodes.len() {
            self.schedule(Duration::ZERO, Event::Wake(index));
        }
        self.record("healed", String::new);
        self.quorum.heal()?;
        self.follow_quorum()
    }

    /// Waits until ZooKeeper and KRaft are in sync. Only external writes need extra time to be detected.
    pub(super) fn await_convergence(&mut self) -> Result<(), Violation> {
        self.wait_for("a healed migration converges automatically", |world| {
            let is_in_sync = world.state() == Some(ZkMigrationState::Migration) && world.is_in_sync();
            is_in_sync && (!world.invariants.has_external_writers || world.differences().is_empty())
        })?;
        self.check_parity()?;
        self.await_brokers()
    }

    /// Waits until every broker is serving and ZooKeeper is in sync again.
    pub(super) fn await_brokers(&mut self) -> Result<(), Violation> {
        self.wait_for("brokers in both modes converge on the log's metadata", |world| {
            world.is_in_sync() && world.not_serving().next().is_none()
        })
    }

    fn not_serving(&self) -> impl Iterator<Item = String> {
        let brokers = self.brokers.iter();
        brokers.filter_map(|broker| broker.check_serving(self.log.replay.image()).err())
    }

    /// Checks that ZooKeeper and KRaft are equal, as the active controller reports.
    pub(super) fn check_parity(&self) -> Result<(), Violation> {
        let differences = self.differences();
        match differences.first() {
            None => Ok(()),
            Some(first) => Err(Violation::new(
                "ZooKeeper and KRaft are equal when reported as in sync",
                format!("{} differences; the first is {first:?}", differences.len()),
            )),
        }
    }

    /// Returns the differences between ZooKeeper and KRaft.
    fn differences(&self) -> Vec<DiffItem> {
        differences(
            &self.ensemble.borrow().tree.cluster(None),
            self.log.replay.image(),
        )
    }

    /// Restarts every broker in KRaft mode and finalizes. No controller may use ZooKeeper afterwards.
    pub(super) fn finalize_migration(&mut self) -> Result<(), Violation> {
        for index in 0..self.brokers.len() {
            let time = self.time();
            self.brokers[index].in_zookeeper_mode = false;
            self.brokers[index].restart(time);
            self.await_brokers()?;
        }
        if let Some(error) = self.run_operator_command(Controller::finalize)? {
            let description = "a migration without ZooKeeper-mode brokers can be finalized";
            return Err(Violation::new(description, error.to_string()));
        }
        self.wait_for("a finalized migration disconnects from ZooKeeper", |world| {
            let is_finalized = world.state() == Some(ZkMigrationState::PostMigration);
            is_finalized && world.ensemble.borrow().has_no_connections()
        })
    }

    /// Runs the simulation until a condition holds.
    ///
    /// # Errors
    ///
    /// Returns a [`Violation`] with the given description on timeout.
    pub(super) fn wait_for(
        &mut self,
        description: &'static str,
        condition: impl Fn(&World) -> bool,
    ) -> Result<(), Violation> {
        let deadline = self.time() + CONVERGENCE_TIMEOUT;
        while !condition(self) {
            if self.time() > deadline {
                return Err(Violation::new(description, self.status()));
            }
            self.run_for(POLL_INTERVAL)?;
        }
        Ok(())
    }

    /// Describes the progress of all nodes and brokers, for debugging.
    fn status(&self) -> String {
        let active = self.active();
        let nodes = self.nodes.iter().flatten();
        let progress: Vec<String> = nodes
            .map(|node| format!("{:?}", node.shared.borrow().progress))
            .chain(self.not_serving())
            .collect();
        let (state, end) = (self.state(), self.log.end());
        format!(
            "{state:?}, log ends at {end:?}, controller {active:?}, {}",
            progress.join("; ")
        )
    }
}
