//! `kraft-bridge tool random-uuid`

use clap::Args;
use kraft_bridge_node::format::random_uuid;
use kraft_bridge_protocol::Uuid;
use kraft_bridge_terminal::Output;
use serde::Serialize;

use super::Outcome;

/// Print a random UUID for `format --cluster-id`.
#[derive(Debug, Args)]
pub(crate) struct RandomUuid {}

#[derive(Serialize, derive_more::Display)]
#[display("{uuid}\n")]
struct RandomUuidOutput {
    uuid: Uuid,
}

impl RandomUuid {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        out.print(&RandomUuidOutput { uuid: random_uuid()? })?;
        Ok(Outcome::Done)
    }
}
