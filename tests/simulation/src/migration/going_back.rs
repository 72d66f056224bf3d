//! Operators who give the cluster back to ZooKeeper, as `kraft-bridge rollback --apply` does, and may try once more afterwards.

use std::time::Duration;

use kraft_bridge_controller::{Controller, NotGoneBack};
use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_migration::legacy::ControllerZnode;
use kraft_bridge_protocol::Epoch;

use super::brokers::Broker;
use super::healed::LOOK;
use super::log::Log;
use super::world::{Event, World};
use crate::invariants::Violation;

const COMES_RIGHT: &str = "a cluster that goes back is ZooKeeper's in the end, whatever breaks on the way";

impl World {
    /// Orders the cluster back, once both sides hold the same, unless somebody has; brokers in KRaft mode come back first.
    pub(super) fn order_back(&mut self) -> Result<(), Violation> {
        let features = &self.log.replay.image().features;
        let is_copied = features.migration_state == Some(MigrationState::Migration);
        if features.goes_back() || (is_copied && !self.is_in_step()) {
            return Ok(());
        }
        // Others go on asking until the order is in the log: ZooKeeper has yet to get that.
        if is_copied && self.random.chance(500) {
            self.wish()?;
        }
        let refusal = self.order(Controller::go_back)?;
        self.note("ordered back", || format!("refused: {refusal:?}"));
        if let Some(NotGoneBack::BrokersMoved(moved)) = refusal {
            let time = self.time();
            let is_to_come_back =
                |broker: &&mut Broker| moved.contains(&broker.id) && !broker.in_zookeeper_mode;
            for broker in self.brokers.iter_mut().filter(is_to_come_back) {
                broker.in_zookeeper_mode = true;
                broker.restart(time);
            }
        }
        Ok(())
    }

    /// Whether the log says that ZooKeeper has the cluster again.
    pub(super) fn has_gone_back(&self) -> bool {
        self.log.replay.image().features.has_gone_back()
    }

    /// Sees to it that the cluster comes back, now that nothing breaks any more.
    ///
    /// # Errors
    ///
    /// [`Violation`].
    pub(super) fn come_back(&mut self) -> Result<(), Violation> {
        let end = self.time() + Duration::from_mins(1);
        while self.time() < end && !self.log.replay.image().features.goes_back() {
            self.order_back()?;
            self.run_for(LOOK)?;
        }
        self.wait_for(COMES_RIGHT, |world| {
            let ensemble = world.ensemble.borrow();
            let controller = ensemble.tree.get("/controller");
            let controller = controller.and_then(|(data, _)| ControllerZnode::decode(data).ok());
            let is_taken = controller.is_some_and(|controller| controller.kraft_epoch.is_some());
            let is_marked = ensemble.tree.get("/migration").is_some();
            world.has_gone_back() && ensemble.is_left_alone() && !is_taken && !is_marked
        })
    }

    /// Migrates the cluster once more: every controller is stopped, its directories are formatted anew, and it is started again.
    pub(super) fn try_again(&mut self) -> Result<(), Violation> {
        self.note("another attempt", String::new);
        self.nodes.iter_mut().for_each(|node| *node = None);
        self.let_stragglers_go();
        self.disown_stragglers();
        self.log = Log::default();
        self.invariants.begin_anew();
        for at in 0..self.brokers.len() {
            let time = self.time();
            self.brokers[at].in_zookeeper_mode = true;
            self.brokers[at].restart(time);
        }
        self.quorum.begin_anew()
    }

    /// Whatever is still on its way to ZooKeeper comes from a quorum that is no more: its epochs say nothing now. Brokers are
    /// restarted, and get nothing of it.
    fn disown_stragglers(&mut self) {
        self.queue.retain(|_, event| !matches!(event, Event::Errand(_)));
        for event in self.queue.values_mut() {
            if let Event::Late(late) = event {
                late.by.epoch = Epoch(0);
            }
        }
    }
}
