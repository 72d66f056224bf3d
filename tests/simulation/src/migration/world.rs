//! All that takes part in a migration, on one virtual clock.
//!
//! ```text
//!      ┌─ errands ─▶ brokers in ZooKeeper mode
//!  Node (driver) ─ requests ─▶ Ensemble ◀─ people, the old controller
//!    ▲   │ copy                                        │ each write that comes in
//!    │   ▼                                             ▼
//!    │  quorum: controller, raft, disks ─ commits ─▶ Log ─▶ invariants
//!    └───────── what its own process has replayed ─────┘
//! ```

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use kraft_bridge_migration::zk::{Outcome, Write};
use kraft_bridge_protocol::NodeId;

use super::brokers::Broker;
use super::cluster::{self, Size, broker};
use super::ensemble::{By, Decided, Ensemble, Fate, Late};
use super::errands::UnderWay;
use super::invariants::Invariants;
use super::life::{Deed, Plan};
use super::log::Log;
use super::quorum::office;
use super::site::Node;
use super::weather::Weather;
use crate::invariants::Violation;
use crate::life::End;
use crate::random::Random;
use crate::scenario::Scenario;
use crate::world::World as Quorum;

/// More than any migration takes.
const STEPS_MAX: u64 = 200_000;

/// Something that happens.
pub(super) enum Event {
    /// The next request of a connection arrives.
    Request(u64, By),
    /// Writes arrive whose connection is no more.
    Late(Late),
    /// A driver goes on.
    Wake(usize),
    /// A driver hears how the log goes on, and whether its node leads.
    Hear(usize),
    /// A broker says that it is there.
    Beat(usize),
    /// What a broker in ZooKeeper mode is told gets one step further.
    Errand(Box<UnderWay>),
    /// Whatever a seed has in store.
    Life(Deed),
}

/// All of it.
pub(super) struct World {
    /// Has the time, and the history.
    pub(super) quorum: Quorum,
    pub(super) queue: BTreeMap<(Duration, u64), Event>,
    scheduled: u64,
    steps: u64,
    pub(super) random: Random,
    pub(super) weather: Weather,
    pub(super) ensemble: Rc<RefCell<Ensemble>>,
    pub(super) log: Log,
    /// One for each host.
    pub(super) nodes: Vec<Option<Node>>,
    pub(super) brokers: Vec<Broker>,
    pub(super) invariants: Invariants,
    pub(super) plan: Option<Plan>,
}

impl World {
    /// A cluster in ZooKeeper mode, and a quorum that has yet to begin.
    pub(super) fn new(
        size: Size,
        scenario: Scenario,
        mut random: Random,
        weather: Weather,
        readable: bool,
    ) -> World {
        let tree = cluster::znodes(size, &mut random);
        let quorum = Quorum::new(scenario, Some(office()), Random::new(random.number()), readable);
        let mut world = World {
            nodes: quorum.hosts.iter().map(|_| None).collect(),
            quorum,
            queue: BTreeMap::new(),
            scheduled: 0,
            steps: 0,
            random,
            weather,
            ensemble: Rc::new(RefCell::new(Ensemble::new(tree))),
            log: Log::default(),
            brokers: (0..size.brokers)
                .map(|index| Broker::new(broker(index)))
                .collect(),
            invariants: Invariants::default(),
            plan: None,
        };
        for index in 0..world.brokers.len() {
            world.after(Duration::ZERO, Event::Beat(index));
        }
        world
    }

    pub(super) fn time(&self) -> Duration {
        self.quorum.time
    }

    /// Has something happen later.
    pub(super) fn after(&mut self, delay: Duration, event: Event) {
        self.scheduled += 1;
        self.queue.insert((self.time() + delay, self.scheduled), event);
    }

    pub(super) fn soon(&mut self, event: Event) {
        let delay = self.weather.delay(&mut self.random);
        self.after(delay, event);
    }

    pub(super) fn note(&mut self, what: &'static str, text: impl FnOnce() -> String) {
        let time = self.time();
        self.quorum
            .history
            .note(time, what, || format!("{what}: {}", text()));
    }

    /// Lets things happen for so long; of two at one moment the quorum's comes first.
    ///
    /// # Errors
    ///
    /// [`Violation`].
    pub(super) fn run_for(&mut self, length: Duration) -> Result<(), Violation> {
        let end = self.time() + length;
        loop {
            self.follow_quorum()?;
            let next = self.queue.first_key_value().map(|((time, _), _)| *time);
            let next = next.filter(|next| *next <= end);
            if self.quorum.go_on_until(next.unwrap_or(end))? {
                continue;
            }
            match next.and_then(|_| self.queue.pop_first()) {
                Some((_, event)) => self.happen(event)?,
                None => return Ok(()),
            }
        }
    }

    fn happen(&mut self, event: Event) -> Result<(), Violation> {
        self.steps += 1;
        if self.steps > STEPS_MAX {
            let problem = format!("{STEPS_MAX} steps, and no end");
            return Err(Violation::new("nobody does the same again and again", problem));
        }
        match event {
            Event::Request(connection, by) => self.serve(connection, by),
            Event::Late(late) => self.arrive(late),
            Event::Wake(at) => self.poll(at),
            Event::Hear(at) => self.hear(at),
            Event::Beat(index) => self.beat(index),
            Event::Errand(under_way) => self.run_errand(under_way),
            Event::Life(deed) => self.live(deed),
        }
    }

    fn serve(&mut self, connection: u64, by: By) -> Result<(), Violation> {
        let Some(is_write) = self.ensemble.borrow().is_next_a_write(connection) else {
            return Ok(());
        };
        let (fate, crashes) = self.weather.of_request(is_write, self.time(), &mut self.random);
        if fate != Fate::Answered {
            self.note("connection breaks", || format!("{by:?}, {fate:?}"));
        }
        let decided = self.ensemble.borrow_mut().serve(connection, fate);
        if let Some(decided) = decided {
            self.check(&decided)?;
        }
        let at = self.index(by.node);
        if crashes {
            self.quorum.end(at, End::PowerCut);
        }
        self.let_stragglers_go();
        self.poll(at)
    }

    /// Writes whose connection broke come in later, or never.
    pub(super) fn let_stragglers_go(&mut self) {
        let late = std::mem::take(&mut self.ensemble.borrow_mut().late);
        for late in late {
            if let Some(delay) = self.weather.lateness(&mut self.random) {
                self.after(delay, Event::Late(late));
            }
        }
    }

    fn arrive(&mut self, mut late: Late) -> Result<(), Violation> {
        let Some(writes) = late.requests.pop_front() else {
            return Ok(());
        };
        let outcome = self.ensemble.borrow_mut().write(&writes);
        self.note("a late request arrives", String::new);
        let by = late.by;
        self.check(&Decided { by, writes, outcome })?;
        self.after(Duration::from_micros(1), Event::Late(late));
        Ok(())
    }

    fn check(&mut self, decided: &Decided) -> Result<(), Violation> {
        let Decided { by, writes, outcome } = decided;
        self.note("a controller writes", || {
            let shown: Vec<String> = writes.iter().map(shown).collect();
            format!("{by:?}: {outcome:?}: {}", shown.join("; "))
        });
        if *outcome != Outcome::Applied {
            return Ok(());
        }
        self.quorum.statistics.written += 1;
        let ensemble = self.ensemble.borrow();
        self.invariants.see_write(*by, writes, &ensemble.tree, &self.log)
    }

    /// Writes as somebody who heeds nothing; what does not go with what is there does not come in.
    pub(super) fn write_behind_their_back(&mut self, writes: &[Write<'_>]) {
        let outcome = self.ensemble.borrow_mut().write(writes);
        self.note("a stranger writes", || format!("{writes:?}: {outcome:?}"));
    }

    fn index(&self, node: NodeId) -> usize {
        let found = self.quorum.hosts.iter().position(|host| host.key().id == node);
        found.expect("it is one of them")
    }

    /// Lets a driver go on, unless its process stands still, and sees to what it asks for.
    pub(super) fn poll(&mut self, at: usize) -> Result<(), Violation> {
        let (host, time) = (&self.quorum.hosts[at], self.time());
        let Some(node) = self.nodes[at].as_mut().filter(|_| host.running.is_some()) else {
            return Ok(());
        };
        if host.paused_until > time {
            self.after(host.paused_until - time, Event::Wake(at));
            return Ok(());
        }
        let alarm = node.poll(&host.clock, time);
        let order = node.knowledge.borrow_mut().order.take();
        if let Some(alarm) = alarm {
            self.after(alarm.saturating_sub(time), Event::Wake(at));
        }
        if let Some((epoch, order, taken)) = order {
            self.carry_out(at, epoch, order, taken)?;
            self.after(Duration::from_micros(1), Event::Wake(at));
        }
        self.send_errands(at);
        let fresh = std::mem::take(&mut self.ensemble.borrow_mut().fresh);
        for (connection, by) in fresh {
            self.soon(Event::Request(connection, by));
        }
        Ok(())
    }
}

/// A write for who reads a history.
fn shown(write: &Write<'_>) -> String {
    match write {
        Write::Check(path, version) => format!("{path} is at {version}"),
        Write::Replace(path, _, data) => format!("{path}={}", String::from_utf8_lossy(data)),
        Write::Planned(operation) => operation.to_string(),
    }
}
