//! `kraft-bridge rollback`

use clap::Args;
use kraft_bridge_protocol::rpc::MigrationAction;

use super::Outcome;
use super::migration_args::{ActionOutput, MigrationArgs};
use crate::output::Output;

/// Roll an online migration back to ZooKeeper.
///
/// Without --apply, nothing is changed: the command reports whether rollback is possible, and what to do
/// first if it is not. With --apply, the controllers stop accepting changes, write any pending ones to
/// ZooKeeper and release ZooKeeper controller leadership to the brokers. This takes seconds; the command then
/// lists what to restart. If the active controller crashes, the next one resumes the rollback. Afterwards the
/// metadata log is marked as rolled back and cannot be reused.
///
/// Exit status: 0 if the migration is or can be rolled back, 1 if there are blockers, 2 if the quorum could
/// not be queried.
#[derive(Debug, Args)]
pub(crate) struct Rollback {
    #[command(flatten)]
    migration: MigrationArgs,
}

impl Rollback {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let response = self.migration.send(MigrationAction::Rollback, None)?;
        ActionOutput::for_rollback(response).print(out)
    }
}
