//! What commands share that the controllers of a running migration are told to carry out.

use std::fmt;

use clap::Args;
use kraft_bridge_migration::online::status::Standing;
use kraft_bridge_protocol::rpc::{MigrationOrder, OnlineMigrationRequest, OnlineMigrationResponse};
use serde::Serialize;

use super::quorum::QuorumArgs;
use crate::admin::ask_migration;

/// Who is told, and whether it is meant.
#[derive(Debug, Args)]
pub(super) struct Order {
    #[command(flatten)]
    quorum: QuorumArgs,
    /// Do it; otherwise nothing is changed.
    #[arg(long)]
    apply: bool,
}

impl Order {
    /// Has the controller that leads carry out `order`, or only tell how the migration stands.
    ///
    /// # Errors
    ///
    /// When the controller that leads cannot be asked.
    pub(super) fn give(
        &self,
        order: MigrationOrder,
        confirmation: Option<String>,
    ) -> anyhow::Result<OnlineMigrationResponse> {
        let request = OnlineMigrationRequest {
            order: if self.apply { order } else { MigrationOrder::Tell },
            confirmation,
            ..Default::default()
        };
        Ok(ask_migration(
            &self.quorum.quorum,
            &self.quorum.config()?,
            &request,
        )?)
    }
}

/// Output of `finalize` and `rollback`.
#[derive(Serialize)]
pub(super) struct OrderOutput<'a> {
    /// Statement that the cluster is in the phase that the command leads to; `None` if it is not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) result: Option<&'static str>,
    #[serde(flatten)]
    pub(super) standing: &'a Standing,
}

impl fmt::Display for OrderOutput<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.standing.fmt(f)?;
        self.result.map_or(Ok(()), |result| writeln!(f, "{result}"))
    }
}
