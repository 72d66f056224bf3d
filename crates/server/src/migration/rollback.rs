//! Handles the rollback request from `kraft-bridge rollback --apply`.
//!
//! ```text
//!  ZooKeeper is in sync ─▶ the log records the rollback, and metadata changes are rejected
//!   ─▶ earlier commits are written to ZooKeeper ─▶ controller leadership is released ─▶ the log records completion
//! ```
//!
//! Once the rollback is in the log, any active controller continues it automatically.

use std::time::Duration;

use kraft_bridge_diagnostics::{Blocker, BlockerCode};
use kraft_bridge_migration::online::status::MigrationStatus;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationResponse};
use tokio::time::timeout;

use super::api::{MigrationApi, MigrationTaskProgress};
use crate::controller::event_loop::MigrationStep;

/// Time that the request waits for controller leadership to be released. The rollback continues afterwards.
const ROLLBACK_TIMEOUT: Duration = Duration::from_secs(15);

impl MigrationApi {
    /// Starts a rollback and waits for it to complete.
    ///
    /// # Errors
    ///
    /// Same as [`MigrationApi::finalize`].
    pub(super) async fn rollback(&self) -> Result<(), Option<Blocker>> {
        if self.phase() == MigrationPhase::RolledBack {
            return Ok(());
        }
        let Some(progress) = &self.progress else {
            return Err(None);
        };
        // In particular, if ZooKeeper may have lost its data, this log is the only copy of the metadata.
        if progress.borrow().driver.unsafe_state.is_some() {
            return Err(None);
        }
        if self.phase() == MigrationPhase::Migration {
            self.wait_for_sync(progress).await?;
            // The controller checks for KRaft-mode brokers itself, since it also sees registrations in
            // progress.
            let response = OnlineMigrationResponse {
                kraft_brokers: Vec::new(),
                ..self.describe()
            };
            let status = MigrationStatus::for_rollback(response);
            if !status.assessment.blockers.is_empty() {
                return Err(None);
            }
        }
        let result = self.controller.migrate(MigrationStep::Rollback).await;
        // Brokers in KRaft mode are already a blocker in the status.
        let rejected = |error| Blocker::new(BlockerCode::RequestRejected, error);
        result.map_err(|error| self.describe().kraft_brokers.is_empty().then(|| rejected(error)))?;
        let mut progress = progress.clone();
        let is_rolled_back = |_: &MigrationTaskProgress| self.phase() == MigrationPhase::RolledBack;
        if let Ok(Ok(_)) = timeout(ROLLBACK_TIMEOUT, progress.wait_for(is_rolled_back)).await {
            return Ok(());
        }
        let message =
            format!("the rollback has started, but ZooKeeper has not caught up after {ROLLBACK_TIMEOUT:?}");
        Err(Some(Blocker::new(BlockerCode::RollbackInProgress, message)))
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::records::{ZkMigrationState, ZkMigrationStateRecord};
    use kraft_bridge_migration::online::driver;
    use kraft_bridge_migration::online::driver::MigrationStepError;
    use kraft_bridge_protocol::rpc::{MigrationAction, OnlineMigrationRequest};
    use kraft_bridge_protocol::{NodeId, Offset};
    use tokio::sync::watch;

    use super::*;
    use crate::testing::{status, test_apis};

    /// Returns the blockers for a rollback on a leader that is in sync. Its controller has stopped, so
    /// reaching it yields an error.
    async fn rollback_blockers(pending_ack: Vec<NodeId>) -> Vec<Blocker> {
        let mut leader_status = status(Some(NodeId(1)));
        leader_status.leader.epoch_start = Some(Offset(0));
        leader_status.high_watermark = Offset(1);
        let mut api = test_apis(watch::channel(leader_status).1).0.migration;
        let copied = ZkMigrationStateRecord {
            zk_migration_state: ZkMigrationState::Migration,
            ..Default::default()
        };
        api.image.write().replay.push(Offset(0), copied.into()).unwrap();
        let driver_progress = driver::MigrationProgress {
            is_in_sync: true,
            ..Default::default()
        };
        let (_driver, progress) = watch::channel(MigrationTaskProgress {
            driver: driver_progress,
            pending_ack,
            ..Default::default()
        });
        api.progress = Some(progress);
        let request = OnlineMigrationRequest {
            action: MigrationAction::Rollback,
            ..Default::default()
        };
        MigrationStatus::for_rollback(api.handle(&request).await)
            .assessment
            .blockers
    }

    #[tokio::test]
    async fn rollback_waits_for_all_broker_acks() {
        let blockers = rollback_blockers(vec![NodeId(3)]).await;
        assert_eq!(blockers.len(), 1);
        assert_eq!(
            (blockers[0].code, &blockers[0].brokers[..]),
            (BlockerCode::BrokersPendingAck, &[NodeId(3)][..])
        );
        assert_eq!(
            rollback_blockers(Vec::new()).await,
            [Blocker::new(
                BlockerCode::RequestRejected,
                MigrationStepError::NotController
            )]
        );
    }
}
