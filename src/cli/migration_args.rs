//! Arguments and output shared by `finalize` and `rollback`.

use std::fmt;

use clap::Args;
use kraft_bridge_migration::online::status::MigrationStatus;
use kraft_bridge_protocol::rpc::{MigrationAction, OnlineMigrationRequest, OnlineMigrationResponse};
use serde::Serialize;

use super::quorum::QuorumArgs;
use crate::admin::send_migration_request;

/// Arguments of a command that changes the phase of an online migration.
#[derive(Debug, Args)]
pub(super) struct MigrationArgs {
    #[command(flatten)]
    quorum: QuorumArgs,
    /// Perform the operation. Without this flag, nothing is changed.
    #[arg(long)]
    apply: bool,
}

impl MigrationArgs {
    /// Sends `action` to the active controller, or only requests the status without `--apply`.
    ///
    /// # Errors
    ///
    /// Fails if the request to the active controller fails.
    pub(super) fn send(
        &self,
        action: MigrationAction,
        confirmation: Option<String>,
    ) -> anyhow::Result<OnlineMigrationResponse> {
        let request = OnlineMigrationRequest {
            action: if self.apply {
                action
            } else {
                MigrationAction::Describe
            },
            confirmation_token: confirmation,
            ..Default::default()
        };
        Ok(send_migration_request(
            &self.quorum.quorum,
            &self.quorum.config()?,
            &request,
        )?)
    }
}

/// Output of `finalize` and `rollback`.
#[derive(Serialize)]
pub(super) struct ActionOutput<'a> {
    /// Success message if the cluster is in the command's target phase; otherwise `None`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) result: Option<&'static str>,
    #[serde(flatten)]
    pub(super) standing: &'a MigrationStatus,
}

impl fmt::Display for ActionOutput<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.standing.fmt(f)?;
        self.result.map_or(Ok(()), |result| writeln!(f, "{result}"))
    }
}
