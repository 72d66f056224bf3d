//! What a seed has in store: people who administer, people who meddle, brokers that change over, and faults.

use std::time::Duration;

use kraft_bridge_metadata::records::MigrationState;

use super::admins::wish;
use super::cluster::Size;
use super::strangers;
use super::weather::{Foul, Weather};
use super::world::{Event, World};
use crate::host;
use crate::invariants::Violation;
use crate::random::Random;
use crate::run::{Outcome, violation_of};
use crate::scenario::Scenario;
use crate::world::Statistics;

/// What another quorum has written that is no more.
const LEFTOVERS: &[u8] =
    br#"{"version":0,"kraft_controller_id":4000,"kraft_controller_epoch":1,"kraft_metadata_offset":3,"kraft_metadata_epoch":1}"#;

/// Something that a seed has in store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Deed {
    /// Somebody asks the controllers for something.
    Ask,
    /// Somebody writes to ZooKeeper.
    Meddle,
    /// The broker that is controller in ZooKeeper mode does something, as long as it is.
    Rule,
    /// ZooKeeper is down, or a node is cut off from it. The quorum has faults of its own.
    Fault,
    /// A broker is restarted.
    Restart,
    /// Somebody does what controllers ask for who find `/migration` of a quorum that is no more.
    CleanUp,
    /// Somebody orders the cluster back to ZooKeeper, or, once it is there, migrates it again.
    GoBack,
}

/// Mean times between them, in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Plan {
    ask: u64,
    meddle: Option<u64>,
    rule: u64,
    fault: u64,
    restart: u64,
    finalizes: bool,
    /// Whether another quorum has tried before, and left `/migration` behind.
    leftovers: bool,
    /// Whether the cluster is ordered back.
    goes_back: Option<u64>,
    /// Whether it is migrated again then.
    tries_again: bool,
}

impl Plan {
    fn draw(random: &mut Random) -> Plan {
        Plan {
            ask: random.pick(&[50, 200, 800]),
            meddle: random.chance(300).then(|| random.pick(&[300, 1000])),
            rule: random.pick(&[100, 500]),
            fault: random.pick(&[1500, 5000, 20_000]),
            restart: random.pick(&[2000, 8000]),
            finalizes: random.chance(500),
            leftovers: random.chance(100),
            goes_back: random.chance(400).then(|| random.pick(&[500, 3000, 10_000])),
            tries_again: random.chance(500),
        }
    }

    fn pause(&self, deed: Deed) -> Option<u64> {
        match deed {
            Deed::Ask => Some(self.ask),
            Deed::Meddle => self.meddle,
            Deed::Rule => Some(self.rule),
            Deed::Fault => Some(self.fault),
            Deed::Restart => Some(self.restart),
            Deed::CleanUp => self.leftovers.then_some(5000),
            Deed::GoBack => self.goes_back,
        }
    }
}

/// Plays one seed.
pub(crate) fn run(seed: u64, readable: bool) -> Outcome {
    let mut random = Random::new(seed);
    let plan = Plan::draw(&mut random);
    let brokers = random.pick(&[1, 2, 3]);
    let size = Size {
        brokers,
        topics: random.pick(&[1, 3, 6]),
        partitions: random.pick(&[1, 3]),
        replicas: 1 + random.index(brokers),
    };
    let scenario = Scenario::draw_for_migration(&mut random);
    let weather = Weather::Foul(Foul {
        delay_millis_max: random.pick(&[2, 20, 300]),
        answers_lost: random.pick(&[0, 10, 50]),
        requests_lost: random.pick(&[0, 10, 50]),
        down_until: Duration::ZERO,
    });
    let mut world = World::new(size, scenario, random, weather, readable);
    world.invariants.has_strangers = plan.meddle.is_some();
    world.note("plan", || format!("{plan:?}, {size:?}"));
    let violation = violation_of(|| world.play(plan));
    let statistics = Statistics {
        decided: u64::try_from(world.quorum.ledger.end().offset.0).unwrap_or(0),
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
    fn play(&mut self, plan: Plan) -> Result<(), Violation> {
        self.plan = Some(plan);
        if plan.leftovers {
            self.ensemble.borrow_mut().tree.put("/migration", LEFTOVERS, 3);
        }
        for deed in [
            Deed::Ask,
            Deed::Meddle,
            Deed::Rule,
            Deed::Fault,
            Deed::Restart,
            Deed::CleanUp,
            Deed::GoBack,
        ] {
            self.again(deed);
        }
        self.quorum.begin()?;
        self.run_for(self.quorum.scenario.length)?;
        // Not once it is migrated again.
        let goes_back = self.plan.is_some_and(|plan| plan.goes_back.is_some());
        self.heal()?;
        if goes_back {
            self.come_back()?;
            if !plan.tries_again {
                return Ok(());
            }
            self.try_again()?;
        }
        self.settle()?;
        if plan.finalizes {
            self.change_over()?;
        }
        Ok(())
    }

    fn again(&mut self, deed: Deed) {
        if let Some(pause) = self.plan.and_then(|plan| plan.pause(deed)) {
            let delay = self.random.millis(0, 2 * pause);
            self.after(delay, Event::Life(deed));
        }
    }

    pub(super) fn live(&mut self, deed: Deed) -> Result<(), Violation> {
        // Nobody goes back from the second attempt.
        if self.plan.and_then(|plan| plan.pause(deed)).is_none() {
            return Ok(());
        }
        self.again(deed);
        match deed {
            Deed::Ask => self.wish()?,
            Deed::Meddle => {
                let writes = strangers::meddle(&mut self.random, &self.ensemble.borrow().tree);
                self.write_behind_their_back(&writes);
            }
            Deed::Rule => {
                let writes = strangers::rule(&mut self.random, &self.ensemble.borrow().tree);
                writes
                    .iter()
                    .for_each(|writes| self.write_behind_their_back(writes));
            }
            Deed::Fault => self.break_something(),
            Deed::Restart => {
                let (at, time) = (self.random.index(self.brokers.len()), self.time());
                let is_copied = self.state() == Some(MigrationState::Migration);
                let changes_over = is_copied && self.random.chance(300);
                self.brokers[at].in_zookeeper_mode ^= changes_over;
                self.brokers[at].restart(time);
            }
            Deed::CleanUp => self.clean_up(),
            Deed::GoBack if !self.has_gone_back() => self.order_back()?,
            Deed::GoBack => {
                if let Some(plan) = self.plan.as_mut().filter(|plan| plan.tries_again) {
                    plan.goes_back = None;
                    self.try_again()?;
                }
            }
        }
        Ok(())
    }

    /// Somebody asks the controllers for something.
    pub(super) fn wish(&mut self) -> Result<(), Violation> {
        let request = wish(&mut self.random, self.log.replay.image(), self.brokers.len());
        self.ask(&request)
    }

    pub(super) fn clean_up(&mut self) {
        let is_left = {
            let ensemble = self.ensemble.borrow();
            let migration = ensemble.tree.get("/migration");
            migration.is_some_and(|(data, _)| data == LEFTOVERS)
        };
        if is_left {
            self.write_behind_their_back(&[strangers::delete("/migration")]);
        }
    }

    fn break_something(&mut self) {
        if self.random.chance(500) {
            let at = self.random.index(self.nodes.len());
            self.ensemble.borrow_mut().cut_off(host::id(at));
            self.note("cut off from ZooKeeper", || format!("host{at}"));
            return self.after(Duration::ZERO, Event::Wake(at));
        }
        let until = self.time() + self.random.skewed_millis(8000);
        self.note("ZooKeeper is down", || format!("until {until:?}"));
        if let Weather::Foul(foul) = &mut self.weather {
            foul.down_until = until;
        }
    }
}
