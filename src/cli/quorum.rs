//! Which quorum that runs a command asks.

use std::path::PathBuf;

use clap::Args;
use kraft_bridge_config::ClientConfig;

use crate::admin::QuorumUri;

/// Where the quorum is, and how its controllers let us in.
#[derive(Debug, Args)]
pub(super) struct QuorumArgs {
    /// Listeners of the controllers: kafka://host:9093,host2:9093.
    #[arg(value_name = "QUORUM")]
    pub(super) quorum: QuorumUri,
    /// Kafka's client properties, for a quorum that wants TLS or a login.
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
}

impl QuorumArgs {
    /// The client properties.
    ///
    /// # Errors
    ///
    /// When the file can't be used.
    pub(super) fn config(&self) -> anyhow::Result<ClientConfig> {
        Ok(ClientConfig::load_or_default(self.command_config.as_deref())?)
    }
}
