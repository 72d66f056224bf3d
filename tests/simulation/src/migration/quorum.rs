//! The quorum beneath a migration: what it commits, what its processes hear of that, and who asks the controller that leads.

use std::time::Duration;

use kraft_bridge_controller::{Controller, Settings};
use kraft_bridge_metadata::records::{FeatureLevelRecord, MigrationState};
use kraft_bridge_migration::online::driver::{NotMigrated, Order};
use kraft_bridge_protocol::Epoch;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::AnyRequest;

use super::brokers::{BEAT, LEVEL, SESSION, registration_of_controller};
use super::site::{Node, Standing, Taken};
use super::world::{Event, World};
use crate::faults::Repair;
use crate::host::{self, CLUSTER, Host};
use crate::invariants::Violation;
use crate::life::End;
use crate::random::Random;
use crate::seat::{self, Office};
use crate::world::Event::Repair as Mended;

/// After a crash in fair weather.
const DOWNTIME: Duration = Duration::from_secs(5);

/// What controllers begin with that migrate a cluster.
pub(super) fn office() -> Office {
    let level = FeatureLevelRecord {
        name: "metadata.version".to_owned(),
        feature_level: LEVEL,
        ..Default::default()
    };
    Office {
        settings: Settings {
            migration_enabled: true,
            session_timeout: SESSION,
            balance_interval: None,
            idle_interval: None,
            ..Settings::new(host::id(0), CLUSTER)
        },
        bootstrap: vec![level.into()],
    }
}

impl World {
    /// Takes in what has happened to the quorum.
    pub(super) fn follow_quorum(&mut self) -> Result<(), Violation> {
        while let Some(batch) = self.quorum.ledger.batches().get(self.log.batches.len()) {
            self.log.commit(batch);
            self.invariants
                .see_commit(&self.ensemble.borrow().tree, &self.log)?;
            if self.weather.crashes_at_commit()
                && let Some(at) = self.active()
            {
                self.quorum.end(at, End::PowerCut);
            }
        }
        (0..self.nodes.len()).for_each(|at| self.follow_host(at));
        Ok(())
    }

    /// A driver lives as long as its process does, and hears a little later what that knows.
    fn follow_host(&mut self, at: usize) {
        let host = &self.quorum.hosts[at];
        let (incarnation, standing) = (host.incarnation, standing(host));
        let is_over = |node: &mut Node| standing.is_none() || node.incarnation != incarnation;
        if self.nodes[at].take_if(is_over).is_some() {
            self.let_stragglers_go();
            if self.quorum.is_healed {
                self.quorum.after(DOWNTIME, Mended(Repair::Start(at)));
            }
        }
        let Some(standing) = standing else { return };
        let voters = self.nodes.len();
        let node = self.nodes[at].get_or_insert_with(|| {
            let random = Random::new(self.random.number());
            Node::start(&self.quorum.hosts[at], voters, &self.ensemble, random)
        });
        if node.on_its_way.replace(standing) != Some(standing) {
            self.soon(Event::Hear(at));
        }
    }

    pub(super) fn hear(&mut self, at: usize) -> Result<(), Violation> {
        if let (Some(node), Some(standing)) = (&self.nodes[at], standing(&self.quorum.hosts[at])) {
            node.knowledge.borrow_mut().hear(standing, &self.log);
        }
        self.poll(at)
    }

    /// The host whose controller has begun last.
    pub(super) fn active(&self) -> Option<usize> {
        let hosts = self.quorum.hosts.iter();
        let seats = hosts.filter_map(|host| Some((host.seat()?.epoch(), host.index)));
        seats.max().map(|(_, at)| at)
    }

    /// A host that takes itself for the active controller, rightly or not, and does not stand still.
    fn reached(&mut self) -> Option<usize> {
        let answers = |host: &&Host| host.seat().is_some() && host.paused_until <= self.quorum.time;
        let hosts = self.quorum.hosts.iter().filter(answers);
        let hosts: Vec<usize> = hosts.map(|host| host.index).collect();
        (!hosts.is_empty()).then(|| self.random.pick(&hosts))
    }

    /// Asks a controller, if one is reached.
    pub(super) fn ask(&mut self, request: &AnyRequest) -> Result<(), Violation> {
        self.note("asked", || format!("{request:?}"));
        match self.reached() {
            Some(at) => self.quorum.decide(at, request, |_, _| ()),
            None => Ok(()),
        }
    }

    /// Gives the active controller an operator's order; returns why it is refused, if it is.
    pub(super) fn order<E>(
        &mut self,
        step: impl FnOnce(&mut Controller) -> Result<Vec<BatchBuilder>, E>,
    ) -> Result<Option<E>, Violation> {
        let is_awake = |at: &usize| self.quorum.hosts[*at].paused_until <= self.quorum.time;
        match self.active().filter(is_awake) {
            Some(at) => self.quorum.take_step(at, step, |_, _| ()),
            None => Ok(None),
        }
    }

    /// Has the controller of a host take the step that its driver asks for.
    pub(super) fn carry_out(
        &mut self,
        at: usize,
        epoch: Epoch,
        order: Order,
        taken: Taken,
    ) -> Result<(), Violation> {
        let is_its_own = self.quorum.hosts[at]
            .seat()
            .is_some_and(|seat| seat.epoch() == epoch);
        let step = |controller: &mut Controller| match is_its_own {
            true => order.give(controller),
            false => Err(NotMigrated::NotController),
        };
        let slot = taken.clone();
        let refusal = self.quorum.take_step(at, step, move |_, end| {
            slot.fill(end.ok_or(NotMigrated::NotController));
        })?;
        if let Some(refusal) = refusal {
            taken.fill(Err(refusal));
        }
        Ok(())
    }

    pub(super) fn beat(&mut self, index: usize) -> Result<(), Violation> {
        self.after(BEAT, Event::Beat(index));
        let Some(at) = self.reached() else { return Ok(()) };
        let broker = &mut self.brokers[index];
        if broker.down_until > self.quorum.time {
            return Ok(());
        }
        let (request, slot) = broker.request(self.quorum.ledger.end().offset);
        self.quorum
            .decide(at, &request, move |_, answer| slot.fill(answer))?;
        self.register_controllers()
    }

    /// Controllers that run tell the active one that they are ready.
    fn register_controllers(&mut self) -> Result<(), Violation> {
        for at in 0..self.nodes.len() {
            let id = host::id(at);
            if self.nodes[at].is_some() && !self.log.replay.image().controllers.contains_key(&id) {
                self.ask(&registration_of_controller(id))?;
            }
        }
        Ok(())
    }

    /// How far the migration is, as the log says.
    pub(super) fn state(&self) -> Option<MigrationState> {
        self.log.replay.image().features.migration_state
    }

    /// Whether the controller that leads says that both sides hold the same, and nothing is on its way.
    pub(super) fn is_in_step(&self) -> bool {
        let Some(at) = self.active() else { return false };
        let is_settled = self.quorum.hosts[at].seat().is_some_and(|seat| seat.is_settled());
        self.nodes[at].as_ref().is_some_and(|node| {
            let progress = &node.knowledge.borrow().progress;
            is_settled && progress.is_in_step && progress.written == self.log.end()
        })
    }
}

/// What the process of a host knows, if there is one.
fn standing(host: &Host) -> Option<Standing> {
    let replayed = host.running.as_ref()?.replica.end.offset;
    let leads = seat::leads(host).filter(|(_, start)| replayed > *start);
    Some(Standing {
        leads: leads.map(|(epoch, _)| epoch),
        replayed,
    })
}
