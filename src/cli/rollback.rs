//! `kraft-bridge rollback`

use anyhow::bail;
use clap::Args;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::sequencer::Goal;
use kraft_bridge_protocol::rpc::{MigrationAction, MigrationPhase};
use kraft_bridge_terminal::Output;

use super::Outcome;
use super::apply::ExecutorArgs;
use super::migration_args::{ActionOutput, MigrationArgs};
use super::plan_args::AcceptArgs;
use super::source::SourceArgs;
use super::target::Target;
use crate::workflows::quorum::Quorum;
use crate::workflows::rollback::rehearse;

/// Roll a migration back to ZooKeeper.
///
/// With a PLAN, the command lists the steps that revert what `apply` has done, and rehearses the rollback of an
/// online migration. With --apply, it runs them, by default with the executor of the last run. This is possible
/// from any step before the confirmation, and resumes if it is interrupted. After the confirmation, use `revert`.
///
/// With a QUORUM, it returns the controller role of an online migration to the brokers. Without --apply, nothing is changed: the command reports whether rollback is possible, and what to do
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
    #[command(flatten)]
    accept: AcceptArgs,
    #[command(flatten)]
    executor: ExecutorArgs,
}

impl Rollback {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        match self.migration.target.resolve()? {
            Target::Quorum(quorum) => self.run_on_quorum(&quorum, out),
            Target::Plan(_) if self.source.is_some() => bail!("a plan names its own source; omit --from"),
            Target::Plan(plan) if self.migration.apply => {
                let plan = self.accept.add_to(plan, true)?;
                self.executor.resume(&plan, Goal::RollBack, false, out)
            }
            Target::Plan(plan) => {
                let plan = self.accept.add_to(plan, false)?;
                self.executor.preview(&plan, Goal::RollBack, &self.accept, out)
            }
        }
    }

    fn run_on_quorum(&self, quorum: &Quorum, out: &mut Output) -> anyhow::Result<Outcome> {
        self.executor.reject_for_quorum()?;
        self.accept.for_quorum(&[])?;
        let action = if self.migration.apply {
            MigrationAction::Rollback
        } else {
            MigrationAction::Describe
        };
        let response = quorum.send(action, None)?;
        let is_reversible = matches!(
            response.phase,
            MigrationPhase::PreMigration | MigrationPhase::Migration | MigrationPhase::RollingBack
        );
        if self.migration.apply || !is_reversible {
            return ActionOutput::for_rollback(response).print(out);
        }
        let Some(source) = &self.source else {
            let warning = "the rollback was not rehearsed; to run it on an in-memory copy of ZooKeeper, \
                 add --from with a broker's ZooKeeper-mode server.properties";
            return ActionOutput::for_rollback(response)
                .with_warning(warning)
                .print(out);
        };
        let output = rehearse(&Source::from(source), quorum, response)?;
        out.print(&output)?;
        Ok(Outcome::from_blockers(&output.status.assessment.blockers))
    }
}
