//! What a migration has the log take.

use kraft_bridge_controller::Controller;
use kraft_bridge_metadata::image::Excerpt;
use kraft_bridge_protocol::batch::BatchBuilder;

use super::error::NotMigrated;

/// A step of the migration that the active controller is asked for.
#[derive(Debug)]
pub enum Order {
    /// The log is to say what ZooKeeper holds in these parts, which does not count yet.
    CopyAhead(Excerpt),
    /// The same with the last parts, after which all of it counts.
    Copy(Excerpt),
    /// The log is to say that a cluster which goes back is ZooKeeper's alone.
    LetGo,
    /// Something is to be committed that says nothing: then nobody else was elected before it was asked for.
    Prove,
}

impl Order {
    /// Has a controller decide it; returns the records.
    ///
    /// # Errors
    ///
    /// [`NotMigrated::Refused`].
    pub fn give(&self, controller: &mut Controller) -> Result<Vec<BatchBuilder>, NotMigrated> {
        match self {
            Order::CopyAhead(excerpt) => controller.copy_ahead(excerpt).map_err(NotMigrated::refused),
            Order::Copy(excerpt) => controller.copy(excerpt).map_err(NotMigrated::refused),
            Order::LetGo => controller.let_go().map_err(NotMigrated::refused),
            Order::Prove => Ok(controller.say_nothing()),
        }
    }
}
