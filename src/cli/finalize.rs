//! `kraft-bridge finalize`

use anyhow::{bail, ensure};
use clap::Args;
use kraft_bridge_diagnostics::{Code, accept, count_blockers};
use kraft_bridge_migration::online::status::direct_writes;
use kraft_bridge_plan::sequencer::Goal;
use kraft_bridge_protocol::rpc::{MigrationAction, MigrationPhase};
use kraft_bridge_terminal::Output;

use super::Outcome;
use super::apply::ExecutorArgs;
use super::migration_args::{ActionOutput, MigrationArgs};
use super::plan_args::AcceptArgs;
use super::target::Target;
use crate::apply::Preview;
use crate::apply::readiness::unfinished_steps;
use crate::workflows::zero_timeouts;

/// Finalize a migration, which rules out a rollback.
///
/// With a PLAN that `apply` has paused at the last point of rollback, the command repeats the checks and lists the
/// remaining steps. With --apply, it asks for confirmation and runs them.
///
/// With a QUORUM, it finalizes an online migration. Without --apply, nothing is changed: the command prints the status and either the blockers or the
/// confirmation token for --confirm. Finalizing is blocked while any broker runs in ZooKeeper mode or is
/// fenced, while ZooKeeper lags behind KRaft, and unless the active controller's full parity check has passed
/// within the last hour. If ZooKeeper is lost, restart the controllers without
/// zookeeper.metadata.migration.enable; then only the broker checks apply. After finalizing, rollback is
/// impossible and the controllers no longer connect to ZooKeeper; only `revert`, which stops all nodes,
/// returns to it.
///
/// Topic requests with timeout 0, which Apache Kafka controllers would not perform, are a blocker unless you pass
/// `--accept zero-timeout-request` or the plan keeps kraft-bridge controllers. So is a change that a tool
/// has made in ZooKeeper during dual write, until you repeat it through the Admin API or pass `--accept direct-write`.
///
/// Exit status: 0 if the migration is or can be finalized, 1 if there are blockers, 2 if the quorum could not
/// be queried.
#[derive(Debug, Args)]
pub(crate) struct Finalize {
    #[command(flatten)]
    migration: MigrationArgs,
    /// For a QUORUM: the confirmation token, printed by this command without --apply. It changes after each
    /// election, and after a direct write to ZooKeeper.
    #[arg(long, value_name = "TOKEN", requires = "apply")]
    confirm: Option<String>,
    /// For a PLAN: do not ask for confirmation.
    #[arg(long, requires = "apply", conflicts_with = "confirm")]
    yes: bool,
    #[command(flatten)]
    accept: AcceptArgs,
    #[command(flatten)]
    executor: ExecutorArgs,
}

impl Finalize {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let apply = self.migration.apply;
        match self.migration.target.resolve()? {
            Target::Quorum(quorum) => {
                self.executor.reject_for_quorum()?;
                let accepted = self
                    .accept
                    .for_quorum(&[Code::ZeroTimeoutRequest, Code::DirectWrite])?;
                ensure!(
                    !apply || self.confirm.is_some(),
                    "--apply requires --confirm <TOKEN>; run the command without --apply to get the token"
                );
                let mut response = quorum.send(MigrationAction::Describe, None)?;
                let mut findings = match response.phase {
                    MigrationPhase::Migration => zero_timeouts::findings(&quorum.reports()?),
                    _ => Vec::new(),
                };
                findings.extend(direct_writes(&response).findings());
                accept(&mut findings, accepted);
                if apply && count_blockers(&findings) == 0 {
                    response = quorum.send(MigrationAction::Finalize, self.confirm)?;
                    // The controller reads ZooKeeper once more, and rejects the token if it finds another change.
                    findings.retain(|finding| finding.code != Code::DirectWrite);
                    findings.extend(direct_writes(&response).findings());
                    accept(&mut findings, accepted);
                }
                ActionOutput::for_finalize(response)
                    .with_findings(findings)
                    .print(out)
            }
            Target::Plan(_) if self.confirm.is_some() => bail!("a plan takes no --confirm; use --yes"),
            Target::Plan(plan) => match unfinished_steps(&plan)? {
                None if apply => {
                    let plan = self.accept.add_to(plan, true)?;
                    self.executor.resume(&plan, Goal::Migrate, self.yes, out)
                }
                None => {
                    let plan = self.accept.add_to(plan, false)?;
                    self.executor.preview(&plan, Goal::Migrate, &self.accept, out)
                }
                Some(problem) => Preview::blocked(problem).print(out),
            },
        }
    }
}
