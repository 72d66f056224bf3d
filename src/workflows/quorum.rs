//! Requests to a live quorum.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use itertools::Itertools;
use kraft_bridge_admin::{QuorumUri, describe_controller, describe_quorum, send_to_leader};
use kraft_bridge_config::{ClientConfig, View};
use kraft_bridge_observe::cluster::once::is_open;
use kraft_bridge_plan::Plan;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{MigrationAction, OnlineMigrationRequest, OnlineMigrationResponse};
use kraft_bridge_protocol::text::shell_quoted;

/// Each controller's own status, or the reason why it is unknown.
pub(crate) type ControllerReports = BTreeMap<NodeId, Result<OnlineMigrationResponse, String>>;

/// Address of a quorum and the client configuration for it.
#[derive(Clone, Debug)]
pub(crate) struct Quorum {
    pub(crate) uri: QuorumUri,
    /// A Kafka client properties file; `None` for plaintext.
    pub(crate) command_config: Option<PathBuf>,
    /// The view in which that file and the addresses apply.
    pub(crate) view: View,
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
            view: plan.view.clone(),
        })
    }

    /// Loads the client configuration.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable or invalid.
    pub(crate) fn config(&self) -> anyhow::Result<ClientConfig> {
        Ok(ClientConfig::load_or_default(
            self.command_config.as_deref(),
            &self.view,
        )?)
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
        let config = self.config()?;
        let status = describe_quorum(&self.uri, &config)?;
        Ok(send_to_leader(&status, &self.uri, &config, &request)?)
    }

    /// Queries every voter.
    ///
    /// # Errors
    ///
    /// Fails if the voters cannot be listed.
    pub(crate) fn reports(&self) -> anyhow::Result<ControllerReports> {
        let voters = describe_quorum(&self.uri, &self.config()?)?.voters;
        let reports = voters.iter().map(|voter| {
            let server = voter
                .addresses()
                .next()
                .ok_or_else(|| "the quorum does not report its endpoint".to_owned());
            (
                voter.node_id,
                server.and_then(|server| report(&server, self.command_config.as_deref(), &self.view)),
            )
        });
        Ok(reports.collect())
    }

    /// Returns the options with which Kafka's tools connect to the same quorum.
    pub(crate) fn kafka_tool_options(&self) -> String {
        let servers = format!(
            "--bootstrap-controller {}",
            shell_quoted(&self.uri.servers.iter().join(","))
        );
        match &self.command_config {
            Some(file) => format!(
                "{servers} --command-config {}",
                shell_quoted(&file.to_string_lossy())
            ),
            None => servers,
        }
    }
}

/// Queries every controller of a plan, whether or not there is a leader.
pub(crate) fn reports_of_plan(plan: &Plan) -> ControllerReports {
    let voters = plan.manifest.voters().into_iter();
    voters
        .map(|(id, server)| (id, report(&server, Some(&plan.controller_client()), &plan.view)))
        .collect()
}

fn report(
    server: &Endpoint,
    command_config: Option<&Path>,
    view: &View,
) -> Result<OnlineMigrationResponse, String> {
    // A lost host would otherwise take the whole request timeout.
    if !is_open(server, &view.route) {
        return Err(format!("{server} does not accept connections"));
    }
    let config = ClientConfig::load_or_default(command_config, view).map_err(|error| error.to_string())?;
    describe_controller(server, &config)
}
