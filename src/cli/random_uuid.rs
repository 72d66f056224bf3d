//! `kraft-bridge random-uuid`

use std::fmt;

use clap::Args;
use kraft_bridge_network::random_bytes;
use kraft_bridge_protocol::Uuid;
use serde::Serialize;

use super::Outcome;
use crate::output::Output;

/// Print a random UUID for `format --cluster-id`.
#[derive(Debug, Args)]
pub(crate) struct RandomUuid {}

#[derive(Serialize)]
struct RandomUuidOutput {
    uuid: Uuid,
}

impl fmt::Display for RandomUuidOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.uuid)
    }
}

impl RandomUuid {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        out.print(&RandomUuidOutput { uuid: random_uuid()? })?;
        Ok(Outcome::Done)
    }
}

/// Generates a random UUID as Kafka does.
///
/// # Errors
///
/// Fails if the operating system provides no random bytes.
pub(crate) fn random_uuid() -> anyhow::Result<Uuid> {
    loop {
        // A leading dash would look like an option to Kafka's tools.
        if let Some(uuid) = Uuid::version_4(random_bytes()?).without_leading_dash() {
            return Ok(uuid);
        }
    }
}
