//! `kraft-bridge rollback`

mod output;
mod rehearsal;

use clap::Args;
use kraft_bridge_protocol::rpc::{MigrationAction, MigrationPhase};

use self::output::RehearsalOutput;
use self::rehearsal::simulate_rollback;
use super::Outcome;
use super::migration_args::{ActionOutput, MigrationArgs};
use super::source::SourceArgs;
use crate::Source;
use crate::output::Output;

/// Roll an online migration back to ZooKeeper.
///
/// Without --apply, nothing is changed: the command reports whether rollback is possible, and what to do
/// first if it is not. With --from, it also rehearses the rollback: the controllers' code rolls back an
/// in-memory copy of ZooKeeper, which is then compared with the metadata log. This shows the znodes that would
/// change, the partitions that would have no leader, and the order in which to restart the brokers.
///
/// With --apply, the controllers stop accepting changes, write any pending ones to
/// ZooKeeper and release ZooKeeper controller leadership to the brokers. This takes seconds; the command then
/// lists what to restart. If the active controller crashes, the next one resumes the rollback. Afterwards the
/// metadata log is marked as rolled back and cannot be reused.
///
/// Exit status: 0 if the migration is or can be rolled back, 1 if there are blockers, 2 if the quorum or
/// ZooKeeper could not be read.
#[derive(Debug, Args)]
#[command(mut_arg("from", |from| from.required(false).conflicts_with("apply")))]
#[command(mut_group("SourceArgs", |source| source.requires("from")))]
pub(crate) struct Rollback {
    #[command(flatten)]
    migration: MigrationArgs,
    #[command(flatten)]
    source: Option<SourceArgs>,
}

impl Rollback {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let response = self.migration.send(MigrationAction::Rollback, None)?;
        let is_reversible = matches!(
            response.phase,
            MigrationPhase::PreMigration | MigrationPhase::Migration | MigrationPhase::RollingBack
        );
        if self.migration.apply || !is_reversible {
            return ActionOutput::for_rollback(response).print(out);
        }
        let Some(source) = &self.source else {
            let warning = "the rollback was not rehearsed; to run it on an in-memory copy of ZooKeeper, add \
                 --from with a broker's ZooKeeper-mode server.properties";
            return ActionOutput::for_rollback(response)
                .with_warning(warning)
                .print(out);
        };
        let simulation = simulate_rollback(&Source::from(source), &self.migration.quorum)?;
        let output = RehearsalOutput::new(response, simulation);
        out.print(&output)?;
        Ok(Outcome::from_blockers(&output.status.assessment.blockers))
    }
}
