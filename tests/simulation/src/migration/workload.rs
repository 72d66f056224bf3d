//! The random workload: admin requests, external ZooKeeper writes, broker restarts and faults.

use std::time::Duration;

use kraft_bridge_metadata::records::ZkMigrationState;

use super::admins::random_request;
use super::cluster::ClusterSize;
use super::external_writers;
use super::fault_schedule::{FaultRates, FaultSchedule};
use super::world::{Event, World};
use crate::host;
use crate::invariants::Violation;
use crate::random::Random;
use crate::run::{Outcome, catch_violation};
use crate::scenario::Scenario;
use crate::world::Statistics;

/// A stale `/migration` znode from a quorum that no longer exists.
const STALE_MIGRATION_ZNODE: &[u8] =
    br#"{"version":0,"kraft_controller_id":4000,"kraft_controller_epoch":1,"kraft_metadata_offset":3,"kraft_metadata_epoch":1}"#;

/// A recurring workload action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WorkloadAction {
    /// A client sends an admin request.
    AdminRequest,
    /// An external client writes to ZooKeeper.
    ExternalWrite,
    /// The ZooKeeper-mode controller makes a change, if it is still the controller.
    ZkControllerWrite,
    /// ZooKeeper goes down or a node is disconnected from it. The quorum has its own faults.
    Fault,
    /// A broker is restarted.
    Restart,
    /// An operator deletes a stale `/migration` znode, as the controllers request.
    CleanUp,
    /// An operator starts a rollback or, once it is complete, migrates again.
    Rollback,
}

/// The workload parameters. Intervals are means, in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct WorkloadPlan {
    admin_request: u64,
    external_write: Option<u64>,
    zk_controller_write: u64,
    fault: u64,
    restart: u64,
    finalizes: bool,
    /// Whether an earlier quorum left a stale `/migration` znode.
    has_stale_znode: bool,
    /// Mean time between rollback attempts, or `None` for no rollback.
    rollback: Option<u64>,
    /// Whether the cluster is migrated again after the rollback.
    retries: bool,
}

impl WorkloadPlan {
    fn generate(random: &mut Random) -> WorkloadPlan {
        WorkloadPlan {
            admin_request: random.pick(&[50, 200, 800]),
            external_write: random.chance(300).then(|| random.pick(&[300, 1000])),
            zk_controller_write: random.pick(&[100, 500]),
            fault: random.pick(&[1500, 5000, 20_000]),
            restart: random.pick(&[2000, 8000]),
            finalizes: random.chance(500),
            has_stale_znode: random.chance(100),
            rollback: random.chance(400).then(|| random.pick(&[500, 3000, 10_000])),
            retries: random.chance(500),
        }
    }

    fn interval(&self, action: WorkloadAction) -> Option<u64> {
        match action {
            WorkloadAction::AdminRequest => Some(self.admin_request),
            WorkloadAction::ExternalWrite => self.external_write,
            WorkloadAction::ZkControllerWrite => Some(self.zk_controller_write),
            WorkloadAction::Fault => Some(self.fault),
            WorkloadAction::Restart => Some(self.restart),
            WorkloadAction::CleanUp => self.has_stale_znode.then_some(5000),
            WorkloadAction::Rollback => self.rollback,
        }
    }
}

/// Runs one seed.
pub(crate) fn run(seed: u64, trace: bool) -> Outcome {
    let mut random = Random::new(seed);
    let plan = WorkloadPlan::generate(&mut random);
    let brokers = random.pick(&[1, 2, 3]);
    let size = ClusterSize {
        brokers,
        topics: random.pick(&[1, 3, 6]),
        partitions: random.pick(&[1, 3]),
        replicas: 1 + random.index(brokers),
    };
    let scenario = Scenario::generate_for_migration(&mut random);
    let faults = FaultSchedule::Random(FaultRates {
        delay_millis_max: random.pick(&[2, 20, 300]),
        responses_lost: random.pick(&[0, 10, 50]),
        requests_lost: random.pick(&[0, 10, 50]),
        down_until: Duration::ZERO,
    });
    let mut world = World::new(size, scenario, random, faults, trace);
    world.invariants.has_external_writers = plan.external_write.is_some();
    world.record("plan", || format!("{plan:?}, {size:?}"));
    let violation = catch_violation(|| world.simulate(plan));
    let statistics = Statistics {
        metadata_records: u64::try_from(world.quorum.ledger.end().offset.0).unwrap_or(0),
        ..world.quorum.statistics
    };
    let history = world.quorum.history;
    Outcome {
        seed,
        digest: history.digest(),
        events: history.events,
        statistics,
        violation,
        lines: history.into_lines(),
    }
}

impl World {
    fn simulate(&mut self, plan: WorkloadPlan) -> Result<(), Violation> {
        self.plan = Some(plan);
        if plan.has_stale_znode {
            self.ensemble
                .borrow_mut()
                .tree
                .put("/migration", STALE_MIGRATION_ZNODE, 3);
        }
        for action in [
            WorkloadAction::AdminRequest,
            WorkloadAction::ExternalWrite,
            WorkloadAction::ZkControllerWrite,
            WorkloadAction::Fault,
            WorkloadAction::Restart,
            WorkloadAction::CleanUp,
            WorkloadAction::Rollback,
        ] {
            self.schedule_action(action);
        }
        self.quorum.begin()?;
        self.run_for(self.quorum.scenario.duration)?;
        // This is false once the second attempt has started.
        let rolls_back = self.plan.is_some_and(|plan| plan.rollback.is_some());
        self.heal()?;
        if rolls_back {
            self.finish_rollback()?;
            if !plan.retries {
                return Ok(());
            }
            self.retry_migration()?;
        }
        self.await_convergence()?;
        if plan.finalizes {
            self.finalize_migration()?;
        }
        Ok(())
    }

    fn schedule_action(&mut self, action: WorkloadAction) {
        if let Some(interval) = self.plan.and_then(|plan| plan.interval(action)) {
            let delay = self.random.millis(0, 2 * interval);
            self.schedule(delay, Event::Workload(action));
        }
    }

    pub(super) fn perform(&mut self, action: WorkloadAction) -> Result<(), Violation> {
        // The second attempt is never rolled back.
        if self.plan.and_then(|plan| plan.interval(action)).is_none() {
            return Ok(());
        }
        self.schedule_action(action);
        match action {
            WorkloadAction::AdminRequest => self.send_admin_request()?,
            WorkloadAction::ExternalWrite => {
                let writes = external_writers::manual_write(&mut self.random, &self.ensemble.borrow().tree);
                self.write_externally(&writes);
            }
            WorkloadAction::ZkControllerWrite => {
                let writes =
                    external_writers::zk_controller_writes(&mut self.random, &self.ensemble.borrow().tree);
                writes.iter().for_each(|writes| self.write_externally(writes));
            }
            WorkloadAction::Fault => self.inject_zk_fault(),
            WorkloadAction::Restart => {
                let (index, time) = (self.random.index(self.brokers.len()), self.time());
                let is_copied = self.state() == Some(ZkMigrationState::Migration);
                let switches_mode = is_copied && self.random.chance(300);
                self.brokers[index].in_zookeeper_mode ^= switches_mode;
                self.brokers[index].restart(time);
            }
            WorkloadAction::CleanUp => self.delete_stale_znode(),
            WorkloadAction::Rollback if !self.is_rolled_back() => self.request_rollback()?,
            WorkloadAction::Rollback => {
                if let Some(plan) = self.plan.as_mut().filter(|plan| plan.retries) {
                    plan.rollback = None;
                    self.retry_migration()?;
                }
            }
        }
        Ok(())
    }

    /// Sends a random admin request to a controller.
    pub(super) fn send_admin_request(&mut self) -> Result<(), Violation> {
        let request = random_request(&mut self.random, self.log.replay.image(), self.brokers.len());
        self.send_request(&request)
    }

    pub(super) fn delete_stale_znode(&mut self) {
        let is_stale = {
            let ensemble = self.ensemble.borrow();
            let migration = ensemble.tree.get("/migration");
            migration.is_some_and(|(data, _)| data == STALE_MIGRATION_ZNODE)
        };
        if is_stale {
            self.write_externally(&[external_writers::delete("/migration")]);
        }
    }

    fn inject_zk_fault(&mut self) {
        if self.random.chance(500) {
            let index = self.random.index(self.nodes.len());
            self.ensemble.borrow_mut().disconnect_node(host::id(index));
            self.record("disconnected from ZooKeeper", || format!("host{index}"));
            return self.schedule(Duration::ZERO, Event::Wake(index));
        }
        let until = self.time() + self.random.skewed_millis(8000);
        self.record("ZooKeeper is down", || format!("until {until:?}"));
        if let FaultSchedule::Random(rates) = &mut self.faults {
            rates.down_until = until;
        }
    }
}
