//! `kraft-bridge finalize`

use clap::Args;
use kraft_bridge_protocol::rpc::MigrationAction;

use super::Outcome;
use super::migration_args::{ActionOutput, MigrationArgs};
use crate::output::Output;

/// Finalize an online migration. This cannot be undone.
///
/// Without --apply, nothing is changed: the command prints the status and either the blockers or the
/// confirmation token for --confirm. Finalizing is blocked while any broker runs in ZooKeeper mode or is
/// fenced, while ZooKeeper lags behind KRaft, and unless the active controller's full parity check has passed
/// within the last hour. If ZooKeeper is lost, restart the controllers without
/// zookeeper.metadata.migration.enable; then only the broker checks apply. After finalizing, rollback is
/// impossible and the controllers no longer connect to ZooKeeper.
///
/// Exit status: 0 if the migration is or can be finalized, 1 if there are blockers, 2 if the quorum could not
/// be queried.
#[derive(Debug, Args)]
#[command(mut_arg("apply", |apply| apply.requires("confirm")))]
pub(crate) struct Finalize {
    #[command(flatten)]
    migration: MigrationArgs,
    /// Confirmation token, printed by this command without --apply. It changes after each election.
    #[arg(long, value_name = "TOKEN", requires = "apply")]
    confirm: Option<String>,
}

impl Finalize {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let response = self.migration.send(MigrationAction::Finalize, self.confirm)?;
        ActionOutput::for_finalize(response).print(out)
    }
}
