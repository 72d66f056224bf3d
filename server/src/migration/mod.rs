//! A migration that brokers go on through: lets [`Driver`] do what is next, on a thread of its own.
//!
//! ```text
//!  image of what is committed ─┐            ┌─ the copy ─▶ controller ─▶ log
//!  who leads ──────────────────┼─▶ Driver ─▶┼─ multis ───▶ ZooKeeper
//!  ZooKeeper, as it was seen ──┘            └─ Telling ──▶ brokers in ZooKeeper mode
//! ```

mod api;
mod confirmation;
mod host;
mod parity_monitor;
mod propagator;
mod rollback;

use std::time::Duration;

pub(super) use api::{Orders, Progress};
use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_migration::online::driver::{Driver, Host, Refusal, Terms};
use kraft_bridge_migration::zk::ConnectOptions;
use kraft_bridge_network::clock::Clock;
use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch};
pub(super) use parity_monitor::{Comparing, Parity};
pub(super) use propagator::Telling;
use tokio::sync::watch;
use tokio::task::yield_now;
use tokio::time::timeout;

use crate::controller::event_loop::Decisions;
use crate::loader::Image;
use crate::raft::Status;
use crate::raft::driver::{Event, Events};

/// Most znodes that are read in a second when nobody waits for them: a fraction of what a server can tell, so that it serves its
/// other clients as if there were no reader.
const UNHURRIED: u32 = 10_000;

/// Migrates the cluster while this node leads.
pub(super) struct Migrating {
    pub(super) terms: Terms,
    /// The ensemble of the brokers.
    pub(super) zookeeper: ConnectOptions,
    /// Whether znodes that it makes may be changed by its own login only.
    pub(super) sets_acls: bool,
    pub(super) image: Image,
    pub(super) events: Events,
    pub(super) decisions: Decisions,
    pub(super) clock: Clock,
    /// Brokers in ZooKeeper mode are told by it.
    pub(super) telling: Telling,
    pub(super) status: watch::Receiver<Status>,
    /// The epoch that this node leads.
    pub(super) leads: watch::Receiver<Option<Epoch>>,
    /// Up to where the log is replayed.
    pub(super) replayed: watch::Receiver<Option<OffsetAndEpoch>>,
    pub(super) progress: watch::Sender<Progress>,
    /// Told by whoever compares both sides.
    pub(super) parity: watch::Receiver<Parity>,
}

impl Migrating {
    /// Runs until the node stops. Cancelling it is safe: the next active controller resumes from the log and ZooKeeper.
    pub(super) async fn run(self) {
        let mut news = News {
            own: self.terms.own,
            status: self.status.clone(),
            leads: self.leads.clone(),
            replayed: self.replayed.clone(),
        };
        let mut driver = Driver::new(self);
        let mut has_handed_over = false;
        while news.leads.has_changed().is_ok() {
            let leads = news.leads();
            let driven = driver.advance(leads).await;
            let patience = driven.patience;
            let host = driver.host();
            if driven.refusal == Some(Refusal::OtherCluster)
                && let Some(epoch) = leads
                && host.has_copied()
                && !has_handed_over
            {
                // The others may have the right path, and brokers in ZooKeeper mode wait for one that has. If none has it, one goes on
                // leading the rest.
                has_handed_over = true;
                drop(host.events.0.send(Event::Resign(epoch)).await);
            }
            host.progress.send_replace(Progress {
                driven,
                untold: host.telling.untold(),
                parity: host.parity.borrow().clone(),
            });
            news.wait(patience).await;
        }
    }

    /// Whether the brokers' controller is one of the quorum.
    fn has_copied(&self) -> bool {
        let state = self.look(|image, _| image.features.migration_state);
        state.flatten() == Some(MigrationState::Migration)
    }
}

/// What may change what is next.
struct News {
    own: NodeId,
    /// Looked at, and not waited for: it changes with each commit, and what is committed counts once it is replayed.
    status: watch::Receiver<Status>,
    leads: watch::Receiver<Option<Epoch>>,
    replayed: watch::Receiver<Option<OffsetAndEpoch>>,
}

impl News {
    /// The epoch that this node leads, once everything before it is replayed.
    fn leads(&mut self) -> Option<Epoch> {
        self.leads.mark_unchanged();
        let status = *self.status.borrow();
        let replayed = *self.replayed.borrow_and_update();
        let start = status.leader.epoch_start?;
        let is_replayed = replayed.is_some_and(|end| end.offset > start);
        status.leads(self.own).filter(|_| is_replayed)
    }

    /// Waits so long, or until another node leads; while this one does, also until something is committed.
    async fn wait(&mut self, patience: Duration) {
        if patience.is_zero() {
            // Allows the thread to be stopped between steps that never wait.
            return yield_now().await;
        }
        let does_lead = self.leads.borrow().is_some();
        let changed = async {
            tokio::select! {
                _ = self.leads.changed() => {}
                _ = self.replayed.changed(), if does_lead => {}
            }
        };
        // Whether something happened or time ran out, what is next is looked at anew.
        drop(timeout(patience, changed).await);
    }
}
