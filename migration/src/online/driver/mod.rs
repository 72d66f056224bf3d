//! The online migration driver, which the active controller runs one step at a time.
//!
//! ```text
//!  not the active controller ──────────▶ Follow
//!  PRE_MIGRATION in the log   Read ─▶ Wait ⇄ Shadow ─▶ CopyAhead ─▶ Claim ─▶ Copy: KRaft is the source of truth
//!  MIGRATION in the log       Read ─────────▶ Claim ─▶ Reconcile ─▶ Write ⇄ InSync
//!   and rolling back                                                      └──▶ Release ─▶ NONE in the log
//!  NONE after a rollback ──────────────▶ Guard: a broker stays the controller
//!  POST_MIGRATION or NONE ─────────────▶ Done: no ZooKeeper connection
//! ```
//!
//! The driver has no state that a crash could lose: the next leader resumes from the log and `/migration`.
//! All in-memory state belongs to one leader epoch and is kept in a `LeadershipState`.
//!
//! The driver uses no sockets, threads or clocks directly. All I/O goes through [`MigrationHost`].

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
mod to_blocker;
mod versions;
mod zk_cache;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub use command::ControllerCommand;
pub use error::MigrationStepError;
pub use host::{DriverConfig, MigrationHost, Overrides};
use kraft_bridge_diagnostics::Blocker;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch};
use leadership::LeadershipState;
use next_step::NextStep;
pub use state::{DriverState, DriverStep, UnsafeStateError, WaitingFor};

use crate::legacy::{DirectWrites, LegacyCluster};

/// Interval between polls of ZooKeeper while the driver is waiting or in sync.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Delay before a failed step is retried.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

/// Runs the migration while this node is the active controller.
pub struct MigrationDriver<H: MigrationHost> {
    host: H,
    leadership: Option<LeadershipState<H>>,
    last_step: Option<NextStep>,
}

/// The state of the migration after a step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MigrationProgress {
    /// End of the log prefix that has been written to ZooKeeper.
    pub written: Option<OffsetAndEpoch>,
    /// True if the whole log has been written and ZooKeeper has no differences.
    pub is_in_sync: bool,
    /// True if the log shadows ZooKeeper and the migration is waiting only for brokers.
    pub is_shadowing: bool,
    /// Problems that must be resolved before the migration continues.
    pub blockers: Vec<Blocker>,
    /// The blocker that forbids all writes, if any.
    pub unsafe_state: Option<UnsafeStateError>,
    /// Brokers that have replicas according to ZooKeeper; empty once the log is authoritative. `None` until
    /// ZooKeeper has been read, or if it contains another cluster.
    pub assigned_brokers: Option<BTreeSet<NodeId>>,
    /// Brokers under `/brokers/ids`, until KRaft is the source of truth. Empty if ZooKeeper contains another
    /// cluster.
    pub live_brokers: Vec<NodeId>,
    /// The inter-broker endpoints of the live brokers while the takeover is waiting, otherwise empty. Omits a
    /// broker whose listener has another name or security protocol.
    pub broker_endpoints: BTreeMap<NodeId, Endpoint>,
    /// The changes of other ZooKeeper clients that were reverted since the takeover; `None` if there are none, or if
    /// `written` is `None`.
    pub direct_writes: Option<DirectWrites>,
    /// The monotonic time before which `direct_writes` is complete; `None` outside of dual write.
    pub checked_at: Option<Duration>,
    /// Time to wait before the next step, unless a record is committed or the leader changes.
    pub poll_interval: Duration,
}

impl<H: MigrationHost> MigrationDriver<H> {
    /// Creates an idle driver.
    pub fn new(host: H) -> MigrationDriver<H> {
        MigrationDriver {
            host,
            leadership: None,
            last_step: None,
        }
    }

    /// Returns the host.
    pub fn host(&self) -> &H {
        &self.host
    }

    /// Returns the contents of ZooKeeper, and the monotonic time at which their last read started. `None`
    /// unless this node has read its own cluster there, and does not hold ZooKeeper controller leadership.
    pub fn unclaimed_zookeeper(&self) -> Option<(&LegacyCluster, Duration)> {
        let leadership = self.leadership.as_ref()?;
        let is_own = leadership.cluster_id() == Some(&self.host.config().cluster_id);
        leadership
            .last_read()
            .filter(|_| is_own && !leadership.has_claimed())
    }

    /// Executes the next step. `leader_epoch` is set if this node is the active controller and has replayed
    /// all earlier epochs.
    pub async fn advance(&mut self, leader_epoch: Option<Epoch>) -> MigrationProgress {
        let keeps_state =
            mutant!(KeepsStaleLeadership) && self.leadership.is_some() && leader_epoch.is_some();
        if self.leadership.as_ref().map(|leadership| leadership.epoch) != leader_epoch && !keeps_state {
            if let Some(leadership) = &mut self.leadership {
                leadership.close(&self.host).await;
            }
            self.leadership = leader_epoch.map(|epoch| LeadershipState::new(epoch, &self.host));
        }
        let next = NextStep::new(&self.host, self.leadership.as_mut());
        if self.last_step.as_ref() != Some(&next) {
            next.log(leader_epoch);
        }
        let (poll_interval, problem) = match &mut self.leadership {
            Some(leadership) => leadership.execute(next.step, &self.host).await,
            None => (POLL_INTERVAL, None),
        };
        let progress = MigrationProgress {
            written: self.leadership.as_ref().and_then(|leadership| leadership.written),
            is_in_sync: next.step == DriverStep::InSync && problem.is_none(),
            is_shadowing: next.step == DriverStep::Shadow && problem.is_none(),
            blockers: next.blockers().chain(problem).collect(),
            unsafe_state: next.unsafe_state(),
            assigned_brokers: next.assigned_brokers.clone(),
            live_brokers: next.live_brokers.clone(),
            broker_endpoints: next.broker_endpoints.clone(),
            direct_writes: self
                .leadership
                .as_ref()
                .and_then(LeadershipState::direct_writes)
                .cloned(),
            checked_at: self
                .leadership
                .as_ref()
                .and_then(|leadership| leadership.checked_at),
            poll_interval,
        };
        self.last_step = Some(next);
        progress
    }
}
