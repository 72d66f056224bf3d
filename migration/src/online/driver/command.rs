//! Commands that the migration driver sends to the active controller.

use kraft_bridge_controller::Controller;
use kraft_bridge_metadata::image::PartialImage;
use kraft_bridge_protocol::batch::BatchBuilder;

use super::error::MigrationStepError;

/// A migration step for the active controller to commit.
#[derive(Debug)]
pub enum ControllerCommand {
    /// Copies these parts from ZooKeeper into the log. ZooKeeper stays the source of truth.
    CopyAhead(PartialImage),
    /// Copies the last parts and makes KRaft the source of truth.
    Copy(PartialImage),
    /// Records that the rollback is complete and ZooKeeper is the only source of truth.
    CompleteRollback,
    /// Commits a no-op record, which proves that no other leader was elected before the command.
    ConfirmLeadership,
}

impl ControllerCommand {
    /// Applies the command to the controller and returns the records to append.
    ///
    /// # Errors
    ///
    /// [`MigrationStepError::Rejected`] if the controller rejects the command.
    pub fn apply(&self, controller: &mut Controller) -> Result<Vec<BatchBuilder>, MigrationStepError> {
        match self {
            ControllerCommand::CopyAhead(chunk) => {
                controller.copy_ahead(chunk).map_err(MigrationStepError::rejected)
            }
            ControllerCommand::Copy(chunk) => controller.copy(chunk).map_err(MigrationStepError::rejected),
            ControllerCommand::CompleteRollback => controller
                .complete_rollback()
                .map_err(MigrationStepError::rejected),
            ControllerCommand::ConfirmLeadership => Ok(controller.write_no_op()),
        }
    }
}
