//! Arguments and output shared by `finalize` and `rollback`.

use clap::Args;
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_migration::online::status::MigrationStatus;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationResponse};
use kraft_bridge_terminal::{Output, Terminal};
use serde::Serialize;

use super::Outcome;
use super::target::TargetArgs;
use crate::workflows::assessment;

/// Arguments of a command that changes the phase of a migration.
#[derive(Debug, Args)]
pub(super) struct MigrationArgs {
    #[command(flatten)]
    pub(super) target: TargetArgs,
    /// Perform the operation. Without this flag, nothing is changed.
    #[arg(long)]
    pub(super) apply: bool,
}

/// Output of `finalize` and `rollback`.
#[derive(Serialize, derive_more::Display)]
#[display("{}", self.render(Terminal::stdout()))]
pub(super) struct ActionOutput {
    /// Success message if the cluster is in the command's target phase; otherwise `None`.
    #[serde(skip_serializing_if = "Option::is_none")]
    result: Option<&'static str>,
    #[serde(flatten)]
    status: MigrationStatus,
    /// Past participle of the operation, for text output.
    #[serde(skip)]
    participle: &'static str,
}

impl ActionOutput {
    /// Creates the output of `finalize`.
    pub(super) fn for_finalize(response: OnlineMigrationResponse) -> ActionOutput {
        let done = "the migration is finalized: KRaft is the only source of truth, and rollback is no longer \
             possible";
        ActionOutput {
            result: (response.phase == MigrationPhase::PostMigration).then_some(done),
            status: MigrationStatus::for_finalize(response),
            participle: "finalized",
        }
    }

    /// Creates the output of `rollback`.
    pub(super) fn for_rollback(response: OnlineMigrationResponse) -> ActionOutput {
        let done = "the migration is rolled back: ZooKeeper is the source of truth";
        let mut status = MigrationStatus::for_rollback(response);
        status.assessment.findings = std::mem::take(&mut status.direct_writes);
        ActionOutput {
            result: (status.state == MigrationPhase::RolledBack).then_some(done),
            status,
            participle: "rolled back",
        }
    }

    /// Adds the findings about applications.
    pub(super) fn with_findings(mut self, findings: Vec<Finding>) -> ActionOutput {
        self.status.assessment.set_findings(findings);
        if !self.status.assessment.blockers.is_empty() {
            self.status.confirmation_token = None;
        }
        self
    }

    /// Adds a warning.
    pub(super) fn with_warning(mut self, warning: &str) -> ActionOutput {
        self.status.assessment.warnings.push(warning.to_owned());
        self
    }

    /// Prints the output and returns the command's outcome.
    pub(super) fn print(&self, out: &mut Output) -> anyhow::Result<Outcome> {
        out.print(self)?;
        Ok(Outcome::from_blockers(&self.status.assessment.blockers))
    }

    fn render(&self, terminal: Terminal) -> String {
        let possible = format!("the migration can be {}; nothing was changed", self.participle);
        // The controller can still report a blocker after the operation has completed.
        let failure = match self.result {
            Some(done) => done.to_owned(),
            None => format!("the migration is not {}", self.participle),
        };
        let success = self.result.unwrap_or(&possible);
        terminal.fields(assessment::status_fields(&self.status))
            + &assessment::render(terminal, &self.status.assessment, success, &failure)
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::{NodeId, Offset};

    use super::*;

    fn response(phase: MigrationPhase, zookeeper: &[i32], kraft: &[i32]) -> OnlineMigrationResponse {
        let is_dual_write = phase == MigrationPhase::Migration;
        OnlineMigrationResponse {
            phase,
            committed_offset: Offset(420),
            zookeeper_offset: Offset(if is_dual_write { 419 } else { -1 }),
            zookeeper_brokers: zookeeper.iter().copied().map(NodeId).collect(),
            kraft_brokers: kraft.iter().copied().map(NodeId).collect(),
            parity_age_ms: 185_000,
            confirmation_token: Some("lusabi".to_owned()),
            migration_enabled: true,
            ..Default::default()
        }
    }

    fn unhealthy(zookeeper: &[i32], kraft: &[i32]) -> OnlineMigrationResponse {
        OnlineMigrationResponse {
            fenced_brokers: vec![NodeId(1)],
            brokers_pending_ack: vec![NodeId(zookeeper[0])],
            parity_problem: Some("the last full parity check reported 1 difference".to_owned()),
            ..response(MigrationPhase::Migration, zookeeper, kraft)
        }
    }

    #[test]
    fn finalize_output_matches_snapshot() {
        let cases = [
            ("blocked", unhealthy(&[2, 3], &[1])),
            ("ready", response(MigrationPhase::Migration, &[], &[1, 2, 3])),
            (
                "finalized",
                response(MigrationPhase::PostMigration, &[], &[1, 2, 3]),
            ),
        ];
        let cases = cases.map(|(title, response)| (title, ActionOutput::for_finalize(response)));
        assessment::assert_output("finalize", &cases, ActionOutput::render);
    }

    #[test]
    fn rollback_output_matches_snapshot() {
        let cases = [
            ("blocked", unhealthy(&[2, 3], &[1])),
            ("ready, with warnings", unhealthy(&[1, 2, 3], &[])),
            (
                "rolled back",
                response(MigrationPhase::RolledBack, &[1, 2, 3], &[]),
            ),
        ];
        let cases = cases.map(|(title, response)| (title, ActionOutput::for_rollback(response)));
        assessment::assert_output("rollback", &cases, ActionOutput::render);
    }
}
