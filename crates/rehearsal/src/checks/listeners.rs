//! Checks that each listener is open, with a TLS handshake and SASL authentication where there are credentials.

use std::collections::BTreeMap;
use std::path::Path;

use kraft_bridge_config::keys::{SASL_ENABLED_MECHANISMS, SSL_KEYSTORE_LOCATION};
use kraft_bridge_config::{ClientConfig, ClientTls, ConfigError, KafkaConfig, SaslCredentials};
use kraft_bridge_metadata::records::SecurityProtocol;
use kraft_bridge_network::ConnectionError;
use kraft_bridge_protocol::NodeId;
use tokio::net::TcpStream;

use super::{Cluster, node_list};
use crate::client::Connection;
use crate::report::{Check, Status};
use crate::sandbox::{LOOPBACK, SandboxNode, advertised_host};

pub(super) const NAME: &str = "listeners";

/// The status of a listener, and the words that follow its name.
type Outcome = (Status, String);

impl Cluster<'_> {
    /// Returns one check for each listener name and outcome.
    pub(super) async fn check_listeners(&self) -> anyhow::Result<Vec<Check>> {
        let (mut checks, mut groups) = (Vec::new(), BTreeMap::<_, Vec<NodeId>>::new());
        for node in self.nodes {
            let (id, config) = (node.planned.id(), node.planned.effective_config()?);
            for listener in config.listeners.listeners.iter().map(|listener| &listener.name) {
                match self.check_listener(node, &config, listener).await {
                    (Status::Failed, text) => {
                        checks.push(self.failure(NAME, node, format!("{listener} of node {id} {text}"))?);
                    }
                    outcome => groups.entry((listener.clone(), outcome)).or_default().push(id),
                }
            }
        }
        for ((listener, (status, text)), ids) in groups {
            let message = format!("{listener} of {} {text}", node_list(ids));
            checks.push(Check::new(NAME, status, message));
        }
        checks.extend(self.check_plan_clients().await?);
        Ok(checks)
    }

    async fn check_listener(&self, node: &SandboxNode<'_>, config: &KafkaConfig, listener: &str) -> Outcome {
        let port = self.sandbox.port(config.node_id, listener);
        if let Err(error) = TcpStream::connect((LOOPBACK, port)).await {
            return (Status::Failed, format!("is not open: {error}"));
        }
        let client = match client_for(config, listener) {
            Ok(client) => client,
            Err(error) => {
                return (
                    Status::NotChecked,
                    format!("is open, but its credentials are unusable here: {error}"),
                );
            }
        };
        let is_sasl = config.listeners.uses_sasl(listener);
        match self.handshake(node, listener, &client).await {
            Ok((Status::Passed, text)) if is_sasl && client.credentials.is_none() => (
                Status::NotChecked,
                format!("{text}, but the plan has no SASL credentials for it"),
            ),
            Ok(outcome) => outcome,
            // Clients can trust other CAs than the broker, and need not verify host names.
            Err(error) if is_tls_error(&error) && node_client(config, listener).is_none() => (
                Status::NotChecked,
                format!("is open, but with the broker's own stores it {error}"),
            ),
            Err(error) => failed(error),
        }
    }

    /// Checks the settings with which `apply` connects to the brokers and the controllers.
    async fn check_plan_clients(&self) -> anyhow::Result<Vec<Check>> {
        let mut targets: Vec<(_, &SandboxNode<'_>, String)> = Vec::new();
        if let Some(node) = self.brokers().next() {
            targets.push((
                self.plan.broker_client(),
                node,
                node.planned.config.inter_broker_listener()?.name,
            ));
        }
        if let Some(node) = self.controllers().next() {
            let listener = node.planned.config.listeners.controller_names[0].clone();
            targets.push((self.plan.controller_client(), node, listener));
        }
        let mut checks = Vec::new();
        for (file, node, listener) in targets {
            let client = ClientConfig::load(&file, &self.plan.view)?;
            let (status, text) = self
                .handshake(node, &listener, &client)
                .await
                .unwrap_or_else(failed);
            let name = Path::new(file.file_name().unwrap_or_default()).display();
            let message = format!("with {name}, {listener} of node {} {text}", node.planned.id());
            checks.push(Check::for_file(NAME, status, message, &file));
        }
        Ok(checks)
    }

    /// Connects to a listener, and verifies its certificate for the production host.
    async fn handshake(
        &self,
        node: &SandboxNode<'_>,
        listener: &str,
        client: &ClientConfig,
    ) -> anyhow::Result<Outcome> {
        let mut steps = Vec::new();
        let host = advertised_host(node.planned, listener);
        let port = self.sandbox.port(node.planned.id(), listener);
        steps.extend(client.tls.as_ref().map(|tls| {
            if tls.verify_host_name {
                "TLS for its host"
            } else {
                "TLS without host name verification"
            }
            .to_owned()
        }));
        match &client.credentials {
            Some(SaslCredentials::Password(login)) => {
                steps.push(format!("{} as {}", login.mechanism.name(), login.user))
            }
            Some(_) => {
                return Ok((
                    Status::NotChecked,
                    "is open, but authentication needs another system".to_owned(),
                ));
            }
            None => {}
        }
        let Err(error) = Connection::open(&host, port, client).await else {
            let steps = if steps.is_empty() {
                "connections".to_owned()
            } else {
                steps.join(" and ")
            };
            return Ok((Status::Passed, format!("accepts {steps}")));
        };
        let store = node.planned.effective_config()?.properties.for_listener(listener);
        let is_shared = store
            .get(SSL_KEYSTORE_LOCATION)
            .is_some_and(|path| self.sandbox.is_shared_store(path));
        let mut lenient = client.clone();
        match &mut lenient.tls {
            Some(tls) if is_shared && is_tls_error(&error) => tls.verify_host_name = false,
            _ => return Err(error),
        }
        Connection::open(&host, port, &lenient).await?;
        let text = "completes the handshake, but the key store at its path on this host is not for its host";
        Ok((Status::NotChecked, text.to_owned()))
    }
}

/// Returns the settings with which the rehearsal connects to a listener. If nodes do not connect to it, these are the
/// broker's own stores and SCRAM user.
pub(super) fn client_for(config: &KafkaConfig, listener: &str) -> Result<ClientConfig, ConfigError> {
    if let Some(client) = node_client(config, listener) {
        return client;
    }
    let file = config.properties.for_listener(listener);
    let enabled = file.get(SASL_ENABLED_MECHANISMS).unwrap_or_default();
    // Unlike other credentials, those of SCRAM are valid on every listener.
    let credentials = config
        .broker_client()
        .ok()
        .and_then(|(_, client)| client.credentials);
    let credentials = credentials.filter(|credentials| {
        let mechanism = credentials.mechanism();
        config.listeners.uses_sasl(listener) && mechanism.is_scram() && enabled.contains(mechanism.name())
    });
    let is_tls = matches!(
        config.listeners.security[listener],
        SecurityProtocol::Ssl | SecurityProtocol::SaslSsl
    );
    Ok(ClientConfig {
        tls: is_tls.then(|| ClientTls::decode(&file)).transpose()?,
        credentials,
        ..ClientConfig::default()
    })
}

/// Returns the settings with which a node connects to a listener; `None` if it never does.
fn node_client(config: &KafkaConfig, listener: &str) -> Option<Result<ClientConfig, ConfigError>> {
    if config.listeners.controller_names[0] == listener {
        return Some(config.quorum_client());
    }
    let is_inter_broker = config
        .inter_broker_listener()
        .is_ok_and(|found| found.name == listener);
    is_inter_broker.then(|| config.broker_client().map(|(_, client)| client))
}

fn failed(error: anyhow::Error) -> Outcome {
    match error.downcast_ref::<ConnectionError>() {
        Some(error) => (Status::Failed, error.to_string()),
        None => (
            Status::NotChecked,
            format!("is open, but kraft-bridge cannot connect: {error}"),
        ),
    }
}

fn is_tls_error(error: &anyhow::Error) -> bool {
    matches!(
        error.downcast_ref(),
        Some(ConnectionError::Tls(_) | ConnectionError::ClosedInHandshake)
    )
}
