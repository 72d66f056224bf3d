//! The online migration API: status, `kraft-bridge finalize` and `kraft-bridge rollback`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use kraft_bridge_diagnostics::{Blocker, BlockerCode};
use kraft_bridge_metadata::image::{BrokerRegistration, Features};
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_migration::online::driver;
use kraft_bridge_migration::online::driver::event;
use kraft_bridge_migration::online::status::MigrationStatus;
use kraft_bridge_migration::zk::{Outage, open_sessions};
use kraft_bridge_protocol::rpc::{
    ErrorCode, MigrationAction, MigrationPhase, OnlineMigrationRequest, OnlineMigrationResponse,
};
use kraft_bridge_protocol::wire::Blob;
use kraft_bridge_protocol::{NodeId, Offset, OffsetAndEpoch};
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

use super::confirmation;
use super::parity_monitor::ParityState;
use super::zero_timeouts::ZeroTimeouts;
use crate::controller::event_loop::{ControllerHandle, MigrationStep};
use crate::loader::SharedImage;
use crate::raft::RaftStatus;

/// Time to wait for ZooKeeper to catch up before finalizing or rolling back.
const SYNC_TIMEOUT: Duration = Duration::from_secs(10);
/// Time to wait for a new read of ZooKeeper before finalizing.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// This node's progress in the migration.
#[derive(Clone, Debug, Default)]
pub(crate) struct MigrationTaskProgress {
    pub(super) driver: driver::MigrationProgress,
    /// Brokers in ZooKeeper mode that have not acknowledged their control requests.
    pub(super) pending_ack: Vec<NodeId>,
    /// Results of the full parity checks.
    pub(super) parity: ParityState,
}

/// Handles OnlineMigration requests.
#[derive(Clone)]
pub(crate) struct MigrationApi {
    pub(crate) node_id: NodeId,
    pub(crate) cluster_id: String,
    pub(crate) image: SharedImage,
    pub(crate) status: watch::Receiver<RaftStatus>,
    pub(crate) controller: ControllerHandle,
    /// End of the replayed records.
    pub(crate) replayed: watch::Receiver<Option<OffsetAndEpoch>>,
    /// Progress from the migration task, or `None` if migration is not enabled on this node.
    pub(crate) progress: Option<watch::Receiver<MigrationTaskProgress>>,
    /// Connection failures of the migration's sessions. `progress` lacks them until the current step has
    /// timed out.
    pub(crate) outage: Outage,
    pub(crate) zero_timeouts: Arc<ZeroTimeouts>,
    /// True once `/metrics` has been fetched.
    pub(crate) is_scraped: Arc<AtomicBool>,
    /// Wakes the parity monitor.
    pub(crate) parity_request: Arc<Notify>,
}

impl MigrationApi {
    /// Performs the requested action. Returns the resulting migration status, with the state of this process.
    pub(crate) async fn handle(&self, request: &OnlineMigrationRequest) -> OnlineMigrationResponse {
        OnlineMigrationResponse {
            counting_since: self.zero_timeouts.since,
            zero_timeouts: self.zero_timeouts.clients(),
            zookeeper_sessions: open_sessions(),
            was_never_scraped: !self.is_scraped.load(Ordering::Relaxed),
            ..self.perform(request).await
        }
    }

    async fn perform(&self, request: &OnlineMigrationRequest) -> OnlineMigrationResponse {
        if self.status.borrow().leader_epoch(self.node_id).is_none() {
            return self.describe();
        }
        let result = match request.action {
            MigrationAction::Describe => Ok(()),
            MigrationAction::Finalize => self.finalize(request.confirmation_token.as_deref()).await,
            MigrationAction::Rollback => self.rollback().await,
        };
        let mut response = self.describe();
        if request.awaits_parity && response.parity_problem.is_some() {
            self.parity_request.notify_waiters();
        }
        if let Err(blocker) = result {
            response.error_code = ErrorCode::InvalidRequest;
            response.error_message = blocker.as_ref().map(Blocker::to_string);
            response.blockers.extend(blocker.map(Into::into));
        }
        response
    }

    /// Returns whether a broker may have replicas in ZooKeeper. True if this node has not read the
    /// assignments.
    pub(crate) fn may_have_replicas(&self, broker: NodeId) -> bool {
        self.progress.as_ref().is_none_or(|progress| {
            let assigned = &progress.borrow().driver.assigned_brokers;
            assigned
                .as_ref()
                .is_none_or(|assigned| assigned.contains(&broker))
        })
    }

    /// Finalizes the migration if there are no blockers and the confirmation token matches. A node without
    /// migration enabled skips the ZooKeeper checks: it leads only if no broker needs ZooKeeper, which may be
    /// permanently gone.
    ///
    /// # Errors
    ///
    /// Returns the blocker, or `None` if the status already contains it.
    async fn finalize(&self, token: Option<&str>) -> Result<(), Option<Blocker>> {
        if self.phase() == MigrationPhase::PostMigration {
            return Ok(());
        }
        if let Some(progress) = &self.progress
            && self.phase() == MigrationPhase::Migration
        {
            wait_for_read(progress).await;
            self.wait_for_sync(progress).await?;
        }
        let status = MigrationStatus::for_finalize(self.describe());
        if !status.assessment.blockers.is_empty() {
            return Err(None);
        }
        if status.confirmation_token.as_deref() != token {
            let message = "invalid or expired confirmation token";
            return Err(Some(Blocker::new(BlockerCode::InvalidConfirmation, message)));
        }
        let end_offset = self.controller.migrate(MigrationStep::Finalize).await;
        let end_offset = end_offset.map_err(|error| Blocker::new(BlockerCode::RequestRejected, error))?;
        tracing::info!(event = event::FINALIZED, offset = %end_offset, "Finalized the migration");
        let mut replayed = self.replayed.clone();
        let is_replayed = replayed.wait_for(|end| end.is_some_and(|end| end.offset >= end_offset));
        // The record is committed even if replaying it times out.
        drop(timeout(SYNC_TIMEOUT, is_replayed).await);
        Ok(())
    }

    /// Waits until ZooKeeper has everything that is replayed so far.
    pub(super) async fn wait_for_sync(
        &self,
        progress: &watch::Receiver<MigrationTaskProgress>,
    ) -> Result<(), Blocker> {
        let end = self.image.read().end;
        wait_for_sync(progress, end).await
    }

    /// Returns the end offset that this leader has written to ZooKeeper, or `None` if it wrote nothing or
    /// dual write is over.
    pub(crate) fn zookeeper_offset(&self) -> Option<Offset> {
        let written = self.progress.as_ref()?.borrow().driver.written?;
        is_dual_write(self.phase()).then_some(written.offset)
    }

    /// Returns the current migration phase.
    pub(crate) fn phase(&self) -> MigrationPhase {
        phase(&self.image.read().replay.image().features)
    }

    /// Returns the migration status, or `NOT_CONTROLLER` if this node is not the leader.
    pub(crate) fn describe(&self) -> OnlineMigrationResponse {
        let Some(epoch) = self.status.borrow().leader_epoch(self.node_id) else {
            return OnlineMigrationResponse {
                error_code: ErrorCode::NotController,
                ..Default::default()
            };
        };
        let migration_enabled = self.progress.is_some();
        let progress = self.progress.as_ref().map(|progress| progress.borrow().clone());
        let progress = progress.unwrap_or_default();
        let loaded = self.image.read();
        let image = loaded.replay.image();
        let phase = phase(&image.features);
        let brokers = |predicate: fn(&BrokerRegistration) -> bool| {
            let brokers = image.brokers.values().filter(|broker| predicate(broker));
            brokers.map(|broker| broker.broker_id).collect()
        };
        let end = |end: Option<OffsetAndEpoch>| end.map_or(Offset(-1), |end| end.offset);
        let needs_zookeeper = phase == MigrationPhase::PreMigration || is_dual_write(phase);
        let is_disconnected = needs_zookeeper && self.outage.is_ongoing();
        let message = "the active controller has no connection to ZooKeeper";
        let disconnected = is_disconnected.then(|| Blocker::new(BlockerCode::ZookeeperUnreachable, message));
        let direct_writes = progress
            .driver
            .direct_writes
            .as_ref()
            .map_or(0, |record| record.total);
        let blockers = disconnected.into_iter().chain(progress.driver.blockers);
        OnlineMigrationResponse {
            phase,
            committed_offset: end(loaded.end),
            zookeeper_offset: end(progress.driver.written.filter(|_| is_dual_write(phase))),
            zookeeper_brokers: brokers(|broker| broker.is_migrating_zk_broker),
            brokers_pending_ack: progress.pending_ack,
            kraft_brokers: brokers(|broker| !broker.is_migrating_zk_broker),
            fenced_brokers: brokers(|broker| broker.fenced),
            blockers: blockers.map(Into::into).collect(),
            parity_age_ms: progress.parity.age().map_or(-1, millis),
            parity_problem: progress
                .parity
                .blocker()
                .filter(|_| phase == MigrationPhase::Migration && migration_enabled),
            confirmation_token: Some(confirmation::token(&self.cluster_id, epoch, direct_writes)),
            migration_enabled,
            is_shadowing: progress.driver.is_shadowing && !is_disconnected,
            live_zookeeper_brokers: progress.driver.live_brokers,
            assigned_brokers: progress.driver.assigned_brokers.into_iter().flatten().collect(),
            direct_writes: progress
                .driver
                .direct_writes
                .map(|record| Blob(record.encode().into()))
                .unwrap_or_default(),
            ..Default::default()
        }
    }
}

/// Returns whether committed records are written to ZooKeeper in this phase. In any other phase ZooKeeper has
/// no lag.
fn is_dual_write(phase: MigrationPhase) -> bool {
    matches!(phase, MigrationPhase::Migration | MigrationPhase::RollingBack)
}

fn millis(age: Duration) -> i64 {
    i64::try_from(age.as_millis()).unwrap_or(i64::MAX)
}

/// Waits until ZooKeeper is in sync up to `end`. The in-sync flag alone is not enough: it stays set while a
/// write hangs during an outage.
async fn wait_for_sync(
    progress: &watch::Receiver<MigrationTaskProgress>,
    end: Option<OffsetAndEpoch>,
) -> Result<(), Blocker> {
    let mut progress = progress.clone();
    let is_synced =
        |progress: &MigrationTaskProgress| progress.driver.is_in_sync && progress.driver.written >= end;
    match timeout(SYNC_TIMEOUT, progress.wait_for(is_synced)).await {
        Ok(Ok(_)) => Ok(()),
        _ => Err(Blocker::new(
            BlockerCode::ZookeeperLagging,
            format!("ZooKeeper did not catch up with the log within {SYNC_TIMEOUT:?}"),
        )),
    }
}

/// Waits until the driver has found the direct writes up to now. A large tree on ZooKeeper 3.5 is read too rarely for that,
/// so a timeout is no error.
async fn wait_for_read(progress: &watch::Receiver<MigrationTaskProgress>) {
    let mut progress = progress.clone();
    let reads = async {
        // The first read may have begun earlier.
        for _ in 0..2 {
            let last = progress.borrow().driver.checked_at?;
            let is_newer = |progress: &MigrationTaskProgress| progress.driver.checked_at != Some(last);
            progress.wait_for(is_newer).await.ok()?;
        }
        Some(())
    };
    if timeout(READ_TIMEOUT, reads).await.is_err() {
        tracing::warn!(
            "Finalizing without a new read of ZooKeeper; `kraft-bridge verify` reports any late change"
        );
    }
}

/// Derives the migration phase from the image's features.
pub(super) fn phase(features: &Features) -> MigrationPhase {
    match features.migration_state.unwrap_or(ZkMigrationState::None) {
        _ if features.is_rolled_back() => MigrationPhase::RolledBack,
        _ if features.is_rolling_back() => MigrationPhase::RollingBack,
        ZkMigrationState::None => MigrationPhase::None,
        ZkMigrationState::PreMigration => MigrationPhase::PreMigration,
        ZkMigrationState::Migration => MigrationPhase::Migration,
        ZkMigrationState::PostMigration => MigrationPhase::PostMigration,
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::records::ZkMigrationStateRecord;
    use kraft_bridge_migration::zk::{ConnectOptions, ZkWatcher};
    use kraft_bridge_protocol::Epoch;

    use super::*;
    use crate::testing::{status, test_apis};

    fn at(offset: i64) -> Option<OffsetAndEpoch> {
        Some(OffsetAndEpoch {
            epoch: Epoch(3),
            offset: Offset(offset),
        })
    }

    fn in_sync(offset: i64) -> MigrationTaskProgress {
        MigrationTaskProgress {
            driver: driver::MigrationProgress {
                written: at(offset),
                is_in_sync: true,
                ..Default::default()
            },
            ..Default::default()
        }
    }

    /// Returns the API of an active controller that has written ZooKeeper up to offset 419.
    fn active() -> MigrationApi {
        let mut leader_status = status(Some(NodeId(1)));
        leader_status.leader.epoch_start = Some(Offset(0));
        leader_status.high_watermark = Offset(1);
        let mut api = test_apis(watch::channel(leader_status).1).0.migration;
        api.progress = Some(watch::channel(in_sync(419)).1);
        api
    }

    fn enter(api: &MigrationApi, state: ZkMigrationState) {
        let record = ZkMigrationStateRecord {
            zk_migration_state: state,
            ..Default::default()
        };
        let mut loaded = api.image.write();
        loaded.replay.push(Offset(0), record.into()).unwrap();
    }

    #[tokio::test]
    async fn failing_zookeeper_connection_blocks_both_previews() {
        let api = active();
        let is_blocked = || {
            [MigrationStatus::for_finalize, MigrationStatus::for_rollback].map(|preview| {
                preview(api.describe())
                    .assessment
                    .blockers
                    .iter()
                    .any(|blocker| blocker.code == BlockerCode::ZookeeperUnreachable)
            })
        };
        let connecting = tokio::spawn(ZkWatcher::open(ConnectOptions {
            outage: api.outage.clone(),
            ..ConnectOptions::plain("127.0.0.1:1".parse().unwrap(), Default::default())
        }));
        while !api.outage.is_ongoing() {
            assert!(!connecting.is_finished(), "the failure was not recorded");
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        for (state, expected) in [
            (ZkMigrationState::PreMigration, true),
            (ZkMigrationState::PostMigration, false),
            (ZkMigrationState::Migration, true),
        ] {
            enter(&api, state);
            assert_eq!(is_blocked(), [expected; 2], "{state:?}");
        }
        connecting.abort();
        assert!(connecting.await.is_err());
        assert_eq!(is_blocked(), [false; 2]);
    }

    #[tokio::test]
    async fn zookeeper_has_no_lag_after_finalization() {
        let api = active();
        for (state, written) in [
            (ZkMigrationState::Migration, Some(Offset(419))),
            (ZkMigrationState::PostMigration, None),
        ] {
            enter(&api, state);
            assert_eq!(api.zookeeper_offset(), written);
            assert_eq!(api.describe().zookeeper_offset, written.unwrap_or(Offset(-1)));
        }
    }

    #[tokio::test]
    async fn stale_in_sync_flag_does_not_end_the_wait() {
        let (progress_tx, progress_rx) = watch::channel(in_sync(419));
        let mut waiting = Box::pin(wait_for_sync(&progress_rx, at(420)));
        let result = timeout(Duration::from_millis(50), &mut waiting).await;
        assert!(result.is_err(), "{result:?}");
        progress_tx.send_replace(in_sync(420));
        assert_eq!(waiting.await, Ok(()));
    }
}
