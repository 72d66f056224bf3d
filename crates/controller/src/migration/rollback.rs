//! Rollback of a migration that is not finalized.
//!
//! ```text
//!  PRE_MIGRATION ─┐                    only broker liveness     ZooKeeper is in sync and
//!                 ├─ begin_rollback ─▶ changes are        ────▶ a ZooKeeper-mode broker  ─ complete_rollback ─▶ NONE
//!  MIGRATION ─────┘                    accepted                 is the controller                         (permanent)
//! ```
//!
//! The rollback is recorded in the log first, so the next active controller can resume it. Apache Kafka has
//! no such step: under KIP-866 the operator stops the controllers and deletes znodes manually.

use itertools::Itertools;
use kraft_bridge_metadata::image::Features;
use kraft_bridge_metadata::records::{ZkMigrationState, ZkMigrationStateRecord};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::batch::BatchBuilder;

use super::{Mode, brokers_in_mode, is_in_progress, state};
use crate::controller::Controller;
use crate::draft::Draft;

/// Error message for names that are rejected while [`Draft::can_roll_back`] is true.
pub(crate) const INVALID_ZNODE_NAME: &str = "This name cannot be stored in ZooKeeper, and the migration can still be rolled back. Retry after the \
     migration is finalized.";

/// Error from a rollback step. No state was changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RollbackError {
    /// The migration state does not allow a rollback.
    #[error("cannot roll back in migration state {}: no migration is in progress", .0.name())]
    State(ZkMigrationState),
    /// These brokers run in KRaft mode and would be left without a controller.
    #[error(
        "some brokers run in KRaft mode ({}); restart each in migration mode, or unregister it if it was \
         decommissioned",
        .0.iter().join(", ")
    )]
    KraftBrokers(Vec<NodeId>),
}

impl Controller {
    /// Starts the rollback; from then on, metadata is changed only in ZooKeeper. Returns no batches if it has
    /// already started.
    ///
    /// # Errors
    ///
    /// [`RollbackError`] if a rollback is not possible. No state is changed.
    pub fn begin_rollback(&mut self) -> Result<Vec<BatchBuilder>, RollbackError> {
        self.decide(begin_rollback)
    }

    /// Records that the rollback is complete: a ZooKeeper-mode broker is the controller again.
    ///
    /// # Errors
    ///
    /// [`RollbackError`] if no rollback is in progress.
    pub fn complete_rollback(&mut self) -> Result<Vec<BatchBuilder>, RollbackError> {
        self.decide(complete_rollback)
    }
}

fn begin_rollback(draft: &mut Draft<'_>) -> Result<(), RollbackError> {
    if draft.image.features.is_rolling_back() {
        return Ok(());
    }
    let (state, kraft_brokers) = (state(draft.image), brokers_in_mode(draft.image, Mode::Kraft));
    if !is_in_progress(draft.image) {
        return Err(RollbackError::State(state));
    }
    if !kraft_brokers.is_empty() {
        return Err(RollbackError::KraftBrokers(kraft_brokers));
    }
    draft.push(Features::rollback_record());
    Ok(())
}

fn complete_rollback(draft: &mut Draft<'_>) -> Result<(), RollbackError> {
    if !draft.image.features.is_rolling_back() {
        return Err(RollbackError::State(state(draft.image)));
    }
    draft.push(ZkMigrationStateRecord::new(ZkMigrationState::None));
    Ok(())
}
