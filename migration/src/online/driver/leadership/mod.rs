//! The migration state of the active controller during one leader epoch.

mod blockers;
mod chunks;
mod deletion_guard;
mod direct_writes;
mod initial_copy;
mod isr_growth;
mod ownership;
mod partial_write;
mod phase;
mod propagation;
mod write;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use deletion_guard::Reconciliation;
use direct_writes::DirectWriteTracker;
use initial_copy::ShadowCopies;
use isr_growth::IsrGrowth;
use kraft_bridge_diagnostics::Blocker;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch};
use ownership::OwnershipCheck;
use phase::{Claimed, Phase};
use propagation::committed;

use super::command::ControllerCommand;
use super::error::DriverError;
use super::host::MigrationHost;
use super::state::DriverStep;
use super::zk_cache::{ConflictingPaths, ZkCache};
use super::{POLL_INTERVAL, RETRY_BACKOFF, event};
use crate::diff::Scope;
use crate::legacy::{DirectWrites, LegacyCluster, MigrationZnode};
use crate::zk::{ControllerSession, QuorumLeader, WriteError};

/// After a rollback, how often to check whether a deposed leader has claimed leadership again.
const GUARD_INTERVAL: Duration = Duration::from_secs(10);
/// Interval between log messages for a step that keeps failing with the same error.
const LOG_INTERVAL: Duration = Duration::from_mins(1);

/// The driver's state for one epoch in which this node is the active controller.
pub(super) struct LeadershipState<H: MigrationHost> {
    pub(super) epoch: Epoch,
    /// End of the log prefix that this leader has written to ZooKeeper.
    pub(super) written: Option<OffsetAndEpoch>,
    /// Metadata that brokers may have received when this epoch, or the last release attempt, began.
    inherited: Arc<MetadataImage>,
    /// The monotonic time at which the last read began whose changes have all been handled.
    pub(super) checked_at: Option<Duration>,
    cache: Option<ZkCache<H::Watcher>>,
    phase: Phase<H::Ensemble>,
    shadow: ShadowCopies,
    ownership: OwnershipCheck,
    isr_growth: IsrGrowth,
    /// True if every partition state znode has a version of at least its partition epoch, which a
    /// ZooKeeper-mode controller requires.
    versions_caught_up: bool,
    /// Changed scopes not yet written: to the log before the copy, to ZooKeeper after it.
    pending: BTreeSet<Scope>,
    /// Scopes to write to ZooKeeper once KRaft is the source of truth.
    deferred: BTreeSet<Scope>,
    /// True if this or an earlier active controller may have sent brokers metadata that is not in ZooKeeper
    /// yet.
    brokers_may_be_ahead: bool,
    /// Paths to check during the next full read of ZooKeeper.
    conflicts: ConflictingPaths,
    reconciliation: Reconciliation,
    direct_writes: DirectWriteTracker,
    /// The voters, which must all be ready before the migration starts.
    voters: Vec<NodeId>,
    refresh: RefreshSchedule,
    /// The last error that was logged, and the time until which it is not logged again.
    logged: Option<(String, Duration)>,
}

/// The timing of ZooKeeper reads, on the monotonic clock.
#[derive(Default)]
struct RefreshSchedule {
    last_started: Duration,
    last_duration: Duration,
    next: Duration,
}

impl<H: MigrationHost> LeadershipState<H> {
    pub(super) fn new(epoch: Epoch, host: &H) -> LeadershipState<H> {
        LeadershipState {
            epoch,
            written: None,
            inherited: committed(host),
            checked_at: None,
            cache: None,
            phase: Phase::Unclaimed,
            shadow: ShadowCopies::default(),
            ownership: OwnershipCheck::default(),
            isr_growth: IsrGrowth::default(),
            versions_caught_up: false,
            pending: BTreeSet::new(),
            deferred: BTreeSet::new(),
            brokers_may_be_ahead: true,
            conflicts: ConflictingPaths::default(),
            reconciliation: Reconciliation::Pending(Box::default()),
            direct_writes: DirectWriteTracker::default(),
            voters: Vec::new(),
            refresh: RefreshSchedule::default(),
            logged: None,
        }
    }

    /// Returns the contents of `/migration`. The outer `None` means ZooKeeper has not been read.
    pub(super) fn migration_znode(&self) -> Option<Option<MigrationZnode>> {
        self.cache.as_ref().map(|cache| cache.cluster().migration)
    }

    /// Returns the cached contents of ZooKeeper, and the monotonic time at which their last read started.
    pub(super) fn last_read(&self) -> Option<(&LegacyCluster, Duration)> {
        Some((self.cache.as_ref()?.cluster(), self.refresh.last_started))
    }

    /// Returns the changes that were reverted, as of this leader's last write.
    pub(super) fn direct_writes(&self) -> Option<&DirectWrites> {
        self.direct_writes.record.as_ref()
    }

    /// Returns true if this node holds ZooKeeper controller leadership.
    pub(super) fn has_claimed(&self) -> bool {
        matches!(self.phase, Phase::Claimed(_))
    }

    /// Returns the broker that is the ZooKeeper controller, unless this node has been in this epoch.
    pub(super) fn controller_broker(&self) -> Option<NodeId> {
        let controller = self.cache.as_ref()?.cluster().controller?;
        (controller.kraft_epoch.is_none() && matches!(self.phase, Phase::Unclaimed))
            .then_some(controller.node)
    }

    /// Returns true if there are changes that have not been compared yet.
    pub(super) fn has_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Executes a step. Returns how long to wait, unless a record is committed, and any error as a blocker.
    pub(super) async fn execute(&mut self, step: DriverStep, host: &H) -> (Duration, Option<Blocker>) {
        let started = host.now().elapsed;
        let result = match step {
            DriverStep::Follow => Ok(POLL_INTERVAL),
            DriverStep::Done => {
                self.close(host).await;
                Ok(POLL_INTERVAL)
            }
            DriverStep::Guard => {
                self.close(host).await;
                self.release_stale_claim(host, true)
                    .await
                    .map(|()| GUARD_INTERVAL)
            }
            DriverStep::Read => self.read(host).await.map(|()| Duration::ZERO),
            DriverStep::Wait => self.wait(host).await.map(|()| POLL_INTERVAL),
            DriverStep::Shadow => self.shadow(host).await.map(|()| POLL_INTERVAL),
            DriverStep::Halt(_) => self.refresh_from_zk(host).await.map(|()| POLL_INTERVAL),
            DriverStep::CopyAhead => self.copy_ahead(host).await.map(|()| Duration::ZERO),
            DriverStep::Claim => self.claim_leadership(host).await.map(|()| Duration::ZERO),
            DriverStep::Copy => self.copy(host).await,
            DriverStep::Reconcile | DriverStep::Write => self.write(host).await.map(|()| Duration::ZERO),
            DriverStep::InSync => self.refresh_if_due(host).await.map(|()| POLL_INTERVAL),
            DriverStep::Release => self.release(host).await.map(|()| Duration::ZERO),
            DriverStep::Leave => self.complete_rollback(host).await.map(|()| Duration::ZERO),
        };
        Scope::bound(&mut self.pending);
        let Err(error) = result else {
            let is_read = self.cache.as_ref().is_some_and(|cache| !cache.is_busy());
            if is_read && self.written.is_some() && self.pending.is_empty() {
                self.checked_at = Some(self.refresh.last_started);
            }
            return (result.unwrap_or_default(), None);
        };
        self.handle_error(&error).await;
        let backoff = retry_backoff(&error, host.now().elapsed.saturating_sub(started));
        if matches!(error, DriverError::Write(WriteError::Mismatch { .. })) {
            tracing::debug!(epoch = %self.epoch, ?step, %error, "ZooKeeper differs from the cache; planning again");
            return (backoff, None);
        }
        let message = error.to_string();
        if !matches!(&self.logged, Some((logged, until)) if *logged == message && started < *until) {
            tracing::warn!(event = event::RETRYING, epoch = %self.epoch, ?step, %error, "Migration step failed; retrying");
            self.logged = Some((message, started + LOG_INTERVAL));
        }
        (backoff, Some(Blocker::from(&error)))
    }

    /// Reads the whole ZooKeeper tree.
    async fn read(&mut self, host: &H) -> Result<(), DriverError> {
        self.refresh.last_started = host.now().elapsed;
        let password_encoder = host.config().password_encoder.clone();
        let cache = ZkCache::read(host.open_watcher().await?, password_encoder, &self.conflicts).await?;
        self.cache = Some(cache);
        let is_copied = host.migration_state() != Some(ZkMigrationState::PreMigration);
        if !(mutant!(SkipsReconciliation) && is_copied) {
            self.pending.insert(Scope::All);
        }
        self.schedule_refresh(host).await;
        Ok(())
    }

    /// Keeps the cache up to date while the migration is blocked.
    async fn wait(&mut self, host: &H) -> Result<(), DriverError> {
        self.refresh_from_zk(host).await?;
        self.release_unused_claim(host).await
    }

    /// Releases the claim of a previous leader that failed before the copy, so that the brokers can elect
    /// their own controller while the copy waits.
    async fn release_unused_claim(&self, host: &H) -> Result<(), DriverError> {
        let cache = self.cache.as_ref();
        let controller = cache.and_then(|cache| cache.cluster().controller);
        if controller.is_some_and(|controller| controller.kraft_epoch.is_some()) {
            self.release_stale_claim(host, false).await
        } else {
            Ok(())
        }
    }

    /// Releases a previous leader's unused claim. With `delete_marker`, also removes the migration's znodes.
    async fn release_stale_claim(&self, host: &H, delete_marker: bool) -> Result<(), DriverError> {
        let voters = host.voters().await;
        let (leader, still_leads) = (self.leader(host), leadership_check(host, self.epoch));
        let mut session = connect(host).await?;
        let released = session
            .release_stale(leader, &voters, delete_marker, still_leads)
            .await;
        session.close().await;
        Ok(released?)
    }

    /// Reads the changes in ZooKeeper and marks their scopes as pending.
    async fn refresh_from_zk(&mut self, host: &H) -> Result<(), DriverError> {
        self.refresh.last_started = host.now().elapsed;
        if let Some(cache) = &mut self.cache {
            cache.catch_up(&mut self.pending).await?;
        }
        self.schedule_refresh(host).await;
        Ok(())
    }

    /// Refreshes the cache if a refresh is due; servers before 3.6 send no change events and need a full
    /// read. Returns early when a record is committed, and resumes the read on the next call.
    async fn refresh_if_due(&mut self, host: &H) -> Result<(), DriverError> {
        let Some(cache) = &mut self.cache else {
            return Ok(());
        };
        let now = host.now().elapsed;
        if !cache.is_busy() && now < self.refresh.next {
            return Ok(());
        }
        if !cache.is_busy() {
            self.refresh.last_started = now;
            cache.begin();
        }
        cache.read_until(host.wait_for_commit(self.written)).await;
        if cache.apply_changes(&mut self.pending)? {
            self.schedule_refresh(host).await;
        }
        Ok(())
    }

    /// Schedules the next read so that repeatedly slow reads take at most 5% of the time. A single slow read
    /// is ignored, because change events resume after it.
    async fn schedule_refresh(&mut self, host: &H) {
        self.voters = host.voters().await;
        let now = host.now().elapsed;
        let elapsed = now.saturating_sub(self.refresh.last_started);
        let before = std::mem::replace(&mut self.refresh.last_duration, elapsed);
        self.refresh.next = now + POLL_INTERVAL.max(20 * elapsed.min(before));
    }

    /// Claims ZooKeeper controller leadership.
    async fn claim_leadership(&mut self, host: &H) -> Result<(), DriverError> {
        let is_first = host.migration_state() == Some(ZkMigrationState::PreMigration);
        if is_first {
            // Brokers without a controller must not wait for the probe of an unresponsive broker.
            self.release_unused_claim(host).await?;
            if let Err(error) = check_brokers(host).await {
                self.refresh_from_zk(host).await?;
                return Err(error);
            }
        }
        let mut session = connect(host).await?;
        let (leader, still_leads) = (self.leader(host), leadership_check(host, self.epoch));
        let now = host.now();
        let claim = if is_first {
            session.claim(leader, now.wall, still_leads).await?
        } else {
            session.resume(leader, now.wall, still_leads).await?
        };
        self.phase = Phase::Claimed(Claimed {
            session,
            claim,
            started: now.elapsed,
            quiescence: None,
        });
        tracing::info!(event = event::ZK_LEADERSHIP_CLAIMED, epoch = %self.epoch, "Claimed ZooKeeper controller leadership");
        // Other clients could write until now.
        self.refresh_from_zk(host).await
    }

    fn leader(&self, host: &H) -> QuorumLeader {
        QuorumLeader {
            node: host.config().node_id,
            epoch: self.epoch,
        }
    }

    /// Releases ZooKeeper controller leadership and commits the rollback.
    async fn release(&mut self, host: &H) -> Result<(), DriverError> {
        if let Some(end) = self.written {
            host.wait_for_acks(end).await;
        }
        host.stop_propagating();
        // If the release fails, propagation restarts, and brokers may know everything committed so far.
        self.inherited = committed(host);
        let mut session = match self.phase.take_session() {
            Some(session) => session,
            None => connect(host).await?,
        };
        let (leader, still_leads) = (self.leader(host), leadership_check(host, self.epoch));
        match self.inherited.features.migration_state {
            // Before the copy, ZooKeeper has always been complete.
            Some(ZkMigrationState::PreMigration) => session.release(leader, true, still_leads).await?,
            _ => session.roll_back(leader, self.written, still_leads).await?,
        }
        session.close().await;
        tracing::info!(epoch = %self.epoch, "Released ZooKeeper controller leadership to the brokers");
        self.complete_rollback(host).await?;
        self.release_stale_claim(host, true).await
    }

    /// Commits the record that makes ZooKeeper the only source of truth.
    async fn complete_rollback(&self, host: &H) -> Result<(), DriverError> {
        host.execute(self.epoch, ControllerCommand::CompleteRollback)
            .await?;
        tracing::info!(event = event::ROLLED_BACK, epoch = %self.epoch, "Rolled back to ZooKeeper");
        Ok(())
    }

    /// Drops the cache or the claim if the error invalidated it, so that it is rebuilt.
    async fn handle_error(&mut self, error: &DriverError) {
        let (drop_cache, drop_claim) = match error {
            DriverError::Read(_) | DriverError::Write(WriteError::Mismatch { .. }) => (true, false),
            DriverError::Write(WriteError::Rejected { .. }) => (false, false),
            DriverError::Write(_) => (true, true),
            _ => (false, false),
        };
        if drop_cache && let Some(cache) = self.cache.take() {
            cache.close().await;
        }
        if drop_claim {
            drop(self.phase.take_session());
            self.written = None;
            if let Reconciliation::Pending(last_synced) = &mut self.reconciliation {
                last_synced.invalidate();
            }
        }
    }

    /// Closes the ZooKeeper sessions. The claim stays in ZooKeeper for the next leader to take over.
    pub(super) async fn close(&mut self, host: &H) {
        // Control requests may still be in flight even if the claim was lost.
        host.stop_propagating();
        if let Some(session) = self.phase.take_session() {
            session.close().await;
        }
        if let Some(cache) = self.cache.take() {
            cache.close().await;
            host.stop_tracking();
        }
    }
}

/// Checks that the brokers can reach this controller, and that they would accept its requests.
async fn check_brokers(host: &impl MigrationHost) -> Result<(), DriverError> {
    host.confirm_heartbeats().await?;
    Ok(host.probe_brokers().await?)
}

/// Opens a write session without a claim.
async fn connect<H: MigrationHost>(host: &H) -> Result<ControllerSession<H::Ensemble>, WriteError> {
    Ok(ControllerSession::new(host.connect().await?))
}

/// Returns a check that this node still leads `epoch`, to run right before a claim or release.
fn leadership_check<H: MigrationHost>(host: &H, epoch: Epoch) -> impl AsyncFn() -> bool {
    async move || {
        host.execute(epoch, ControllerCommand::ConfirmLeadership)
            .await
            .is_ok()
    }
}

/// Returns the backoff after a step that failed after `elapsed`.
fn retry_backoff(error: &DriverError, elapsed: Duration) -> Duration {
    if mutant!(StopsAfterErrors) {
        return Duration::from_hours(1000);
    }
    match error {
        // Not a failure: the write only has to be planned again.
        DriverError::Write(WriteError::Mismatch { .. }) => Duration::ZERO,
        // The time spent waiting for unreachable servers counts toward the backoff.
        DriverError::Read(_) | DriverError::Write(WriteError::Unreachable(_)) => {
            RETRY_BACKOFF.saturating_sub(elapsed)
        }
        _ => RETRY_BACKOFF,
    }
}
