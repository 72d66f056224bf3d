//! An online migration, as the controller that leads carries it out step by step.
//!
//! ```text
//!  not the active controller ──────────▶ Follow
//!  PRE_MIGRATION in the log   Read ─▶ Wait ⇄ Shadow ─▶ CopyAhead ─▶ Claim ─▶ Copy: from here on the copy counts
//!  MIGRATION in the log       Read ─────────▶ Claim ─▶ Reconcile ─▶ Write ⇄ InStep
//!   and the cluster goes back                                             └──▶ Release ─▶ none in the log
//!  none, since it went back ────────────▶ Guard: the brokers keep the role
//!  POST_MIGRATION, or none ────────────▶ Done: nothing speaks to ZooKeeper
//! ```
//!
//! There is no state of its own that a crash could lose: whoever leads next looks at the same log and the same
//! `/migration`, and goes on where they stand. All that is held is held for one epoch in which this node leads, in a
//! `tenure`.
//!
//! Nothing here knows a socket, a thread or a clock: what there is around it comes through [`Host`].

mod background;
mod command;
mod error;
pub mod event;
mod host;
mod leadership;
mod listener;
mod next_step;
mod state;
#[cfg(test)]
mod tests;
mod zk_cache;

use std::collections::BTreeSet;
use std::time::Duration;

pub use command::Order;
pub use error::NotMigrated;
pub use host::{Consent, Host, Terms};
use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch};
use leadership::Tenure;
use next_step::Outlook;
pub use state::{Awaited, Refusal, Step, View};

/// How often ZooKeeper is looked at while others are waited for, or both sides hold the same.
const LOOKING: Duration = Duration::from_secs(1);
/// After a failure.
const RETRY: Duration = Duration::from_secs(1);

/// Migrates a cluster while its host leads.
pub struct Driver<H: Host> {
    host: H,
    tenure: Option<Tenure<H>>,
    last: Option<Outlook>,
}

/// How far a migration is after a step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// Up to where ZooKeeper holds the log.
    pub written: Option<OffsetAndEpoch>,
    /// Whether that is all, and nothing in ZooKeeper differs.
    pub is_in_step: bool,
    /// Whether the log follows ZooKeeper, and nothing but brokers is waited for.
    pub shadows: bool,
    /// What has to be done before it goes on.
    pub obstacles: Vec<String>,
    /// The one of them for which nothing at all may be written.
    pub refusal: Option<Refusal>,
    /// Brokers that have replicas by what ZooKeeper holds; none when the log tells. `None` until ZooKeeper has been read, or if it holds
    /// another cluster.
    pub assigned_brokers: Option<BTreeSet<NodeId>>,
    /// Brokers under `/brokers/ids`, until KRaft is the source of truth. Empty if ZooKeeper contains another cluster.
    pub live_brokers: Vec<NodeId>,
    /// How long nothing need be done, unless something is committed or another node leads.
    pub patience: Duration,
}

impl<H: Host> Driver<H> {
    /// One that has done nothing yet.
    pub fn new(host: H) -> Driver<H> {
        Driver {
            host,
            tenure: None,
            last: None,
        }
    }

    /// What is around it.
    pub fn host(&self) -> &H {
        &self.host
    }

    /// Does what is next. `leads` is the epoch in which this node is the active controller and has replayed everything before.
    pub async fn advance(&mut self, leads: Option<Epoch>) -> Progress {
        let stays = mutant!(KeepsOldTenures) && self.tenure.is_some() && leads.is_some();
        if self.tenure.as_ref().map(|tenure| tenure.epoch) != leads && !stays {
            if let Some(tenure) = &mut self.tenure {
                tenure.rest(&self.host).await;
            }
            self.tenure = leads.map(|epoch| Tenure::new(epoch, &self.host));
        }
        let outlook = Outlook::of(&self.host, self.tenure.as_ref());
        if self.last.as_ref() != Some(&outlook) {
            outlook.tell(leads);
        }
        let (patience, problem) = match &mut self.tenure {
            Some(tenure) => tenure.take(outlook.step, &self.host).await,
            None => (LOOKING, None),
        };
        let progress = Progress {
            written: self.tenure.as_ref().and_then(|tenure| tenure.written),
            is_in_step: outlook.step == Step::InStep && problem.is_none(),
            shadows: outlook.step == Step::Shadow && problem.is_none(),
            obstacles: outlook.obstacles().chain(problem).collect(),
            refusal: outlook.refusal(),
            assigned_brokers: outlook.assigned_brokers.clone(),
            live_brokers: outlook.live_brokers.clone(),
            patience,
        };
        self.last = Some(outlook);
        progress
    }
}
