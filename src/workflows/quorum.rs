//! Requests to a live quorum.

use std::path::PathBuf;

use itertools::Itertools;
use kraft_bridge_admin::{QuorumUri, send_migration_request};
use kraft_bridge_config::ClientConfig;
use kraft_bridge_plan::Plan;
use kraft_bridge_protocol::rpc::{MigrationAction, OnlineMigrationRequest, OnlineMigrationResponse};

/// Address of a quorum and the client configuration for it.
#[derive(Debug)]
pub(crate) struct Quorum {
    pub(crate) uri: QuorumUri,
    /// A Kafka client properties file; `None` for plaintext.
    pub(crate) command_config: Option<PathBuf>,
}

impl Quorum {
    /// Returns a plan's controllers.
    ///
    /// # Errors
    ///
    /// Fails if the plan has an invalid address.
    pub(crate) fn for_plan(plan: &Plan) -> anyhow::Result<Quorum> {
        Ok(Quorum {
            uri: plan.quorum().parse()?,
            command_config: Some(plan.controller_client()),
        })
    }

    /// Loads the client configuration.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable or invalid.
    pub(crate) fn config(&self) -> anyhow::Result<ClientConfig> {
        Ok(ClientConfig::load_or_default(self.command_config.as_deref())?)
    }

    /// Sends `action` to the active controller.
    ///
    /// # Errors
    ///
    /// Fails if the request fails.
    pub(crate) fn send(
        &self,
        action: MigrationAction,
        confirmation_token: Option<String>,
    ) -> anyhow::Result<OnlineMigrationResponse> {
        let request = OnlineMigrationRequest {
            action,
            confirmation_token,
            ..Default::default()
        };
        Ok(send_migration_request(&self.uri, &self.config()?, &request)?)
    }

    /// Returns the options with which Kafka's tools connect to the same quorum.
    pub(crate) fn kafka_tool_options(&self) -> String {
        let servers = format!("--bootstrap-controller {}", self.uri.servers.iter().join(","));
        match &self.command_config {
            Some(file) => format!("{servers} --command-config {}", file.display()),
            None => servers,
        }
    }
}
