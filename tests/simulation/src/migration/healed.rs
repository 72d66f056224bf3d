//! What a migration comes to once nothing breaks any more: both sides hold the same, and it can be ended.

use std::time::Duration;

use kraft_bridge_controller::Controller;
use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_migration::diff::Item;
use kraft_bridge_migration::testing::differences;

use super::weather::Weather;
use super::world::{Event, World};
use crate::invariants::Violation;

/// How long a migration may take to come right once nothing breaks any more.
const PATIENCE: Duration = Duration::from_mins(2);
/// How often is looked whether it has.
pub(super) const LOOK: Duration = Duration::from_millis(100);

impl World {
    /// Ends all faults and whatever anybody wants.
    pub(super) fn heal(&mut self) -> Result<(), Violation> {
        self.clean_up();
        self.plan = None;
        self.weather = Weather::fair(Vec::new());
        for at in 0..self.nodes.len() {
            self.after(Duration::ZERO, Event::Wake(at));
        }
        self.note("healed", String::new);
        self.quorum.heal()?;
        self.follow_quorum()
    }

    /// Lets both sides come to hold the same. Only what strangers have written takes until it is looked for.
    pub(super) fn settle(&mut self) -> Result<(), Violation> {
        self.wait_for("a healed migration comes right by itself", |world| {
            let is_in_step = world.state() == Some(MigrationState::Migration) && world.is_in_step();
            is_in_step && (!world.invariants.has_strangers || world.differences().is_empty())
        })?;
        self.hold_the_same()?;
        self.let_brokers_serve()
    }

    /// Lets every broker get into service, and both sides hold the same again.
    pub(super) fn let_brokers_serve(&mut self) -> Result<(), Violation> {
        self.wait_for(
            "brokers of either mode come to serve what the log says",
            |world| world.is_in_step() && world.not_serving().next().is_none(),
        )
    }

    fn not_serving(&self) -> impl Iterator<Item = String> {
        let brokers = self.brokers.iter();
        brokers.filter_map(|broker| broker.serves(self.log.replay.image()).err())
    }

    /// Holds both sides to what the controller that leads says of them.
    pub(super) fn hold_the_same(&self) -> Result<(), Violation> {
        let differences = self.differences();
        match differences.first() {
            None => Ok(()),
            Some(first) => Err(Violation::new(
                "both sides hold the same once they are said to",
                format!(
                    "{} differences, the first of which is {first:?}",
                    differences.len()
                ),
            )),
        }
    }

    /// What only one side holds.
    fn differences(&self) -> Vec<Item> {
        differences(
            &self.ensemble.borrow().tree.cluster(None),
            self.log.replay.image(),
        )
    }

    /// Restarts every broker in KRaft mode, and ends the migration: from then on nobody speaks to ZooKeeper.
    pub(super) fn change_over(&mut self) -> Result<(), Violation> {
        for at in 0..self.brokers.len() {
            let time = self.time();
            self.brokers[at].in_zookeeper_mode = false;
            self.brokers[at].restart(time);
            self.let_brokers_serve()?;
        }
        if let Some(refusal) = self.order(Controller::finalize)? {
            let sentence = "a migration without brokers in ZooKeeper mode can be ended";
            return Err(Violation::new(sentence, refusal.to_string()));
        }
        self.wait_for("a migration that is ended leaves ZooKeeper alone", |world| {
            let is_over = world.state() == Some(MigrationState::PostMigration);
            is_over && world.ensemble.borrow().is_left_alone()
        })
    }

    /// Lets things happen until something is so.
    ///
    /// # Errors
    ///
    /// [`Violation`] of this sentence if that takes too long.
    pub(super) fn wait_for(
        &mut self,
        sentence: &'static str,
        is_so: impl Fn(&World) -> bool,
    ) -> Result<(), Violation> {
        let deadline = self.time() + PATIENCE;
        while !is_so(self) {
            if self.time() > deadline {
                return Err(Violation::new(sentence, self.standing()));
            }
            self.run_for(LOOK)?;
        }
        Ok(())
    }

    /// How far everybody is, for who has to find out what is wrong.
    fn standing(&self) -> String {
        let seat = self.active();
        let nodes = self.nodes.iter().flatten();
        let progress: Vec<String> = nodes
            .map(|node| format!("{:?}", node.knowledge.borrow().progress))
            .chain(self.not_serving())
            .collect();
        let (state, end) = (self.state(), self.log.end());
        format!(
            "{state:?}, log ends at {end:?}, controller {seat:?}, {}",
            progress.join("; ")
        )
    }
}
