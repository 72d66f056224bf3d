//! Arguments for connecting to a live quorum.

use std::path::PathBuf;

use clap::Args;
use itertools::Itertools;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_plan::Plan;

use crate::admin::QuorumUri;

/// Address of a quorum and the client configuration for it.
#[derive(Debug, Args)]
pub(super) struct QuorumArgs {
    /// Controller listeners of some or all controllers, as kafka://host:9093,host2:9093.
    #[arg(value_name = "QUORUM")]
    pub(super) quorum: QuorumUri,
    /// Kafka client properties file, for a quorum that requires TLS or SASL.
    #[arg(long, value_name = "FILE")]
    pub(super) command_config: Option<PathBuf>,
}

impl QuorumArgs {
    /// Returns the arguments for a plan's controllers.
    ///
    /// # Errors
    ///
    /// Fails if the plan has an invalid address.
    pub(super) fn for_plan(plan: &Plan) -> anyhow::Result<QuorumArgs> {
        Ok(QuorumArgs {
            quorum: plan.quorum().parse()?,
            command_config: Some(plan.controller_client()),
        })
    }

    /// Loads the client configuration.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable or invalid.
    pub(super) fn config(&self) -> anyhow::Result<ClientConfig> {
        Ok(ClientConfig::load_or_default(self.command_config.as_deref())?)
    }

    /// Returns the options with which Kafka's tools connect to the same quorum.
    pub(super) fn kafka_tool_options(&self) -> String {
        let servers = format!("--bootstrap-controller {}", self.quorum.servers.iter().join(","));
        match &self.command_config {
            Some(file) => format!("{servers} --command-config {}", file.display()),
            None => servers,
        }
    }
}
