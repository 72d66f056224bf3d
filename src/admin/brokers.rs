//! A blocking client for read-only requests to brokers, with one connection per broker.

use std::collections::BTreeMap;

use kraft_bridge_config::ClientConfig;
use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::{ClientConnection, ConnectionSettings, with_timeout};
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::Request;
use tokio::runtime::Runtime;

use super::QuorumError;

/// Connections to brokers, opened on first use. Must not be used inside an asynchronous runtime.
pub(crate) struct BrokerClient {
    connections: BTreeMap<Endpoint, ClientConnection>,
    settings: ConnectionSettings,
    runtime: &'static Runtime,
}

impl BrokerClient {
    /// Creates a client without connecting.
    ///
    /// # Errors
    ///
    /// [`QuorumError`] if a key store or trust store is invalid.
    pub(crate) fn new(config: &ClientConfig) -> Result<BrokerClient, QuorumError> {
        let mut settings = ConnectionSettings::new(config)?;
        settings.requires_controller = false;
        Ok(BrokerClient {
            connections: BTreeMap::new(),
            settings,
            runtime: super::runtime()?,
        })
    }

    /// Opens a connection and authenticates, within `request.timeout.ms`.
    ///
    /// # Errors
    ///
    /// [`ConnectionError`].
    pub(crate) fn connect(&mut self, broker: &Endpoint) -> Result<(), ConnectionError> {
        let open = ClientConnection::open(broker, &self.settings);
        let connection = self
            .runtime
            .block_on(with_timeout(self.settings.request_timeout, open))?;
        self.connections.insert(broker.clone(), connection);
        Ok(())
    }

    /// Sends a request and waits up to `request.timeout.ms` for the response.
    ///
    /// # Errors
    ///
    /// [`ConnectionError`]. The connection is closed, and the next request opens a new one.
    pub(crate) fn send<R: Request>(
        &mut self,
        broker: &Endpoint,
        request: &R,
    ) -> Result<R::Response, ConnectionError> {
        let open = self.connections.remove(broker);
        let exchange = async {
            let mut connection = match open.filter(|connection| !connection.is_expiring()) {
                Some(connection) => connection,
                None => ClientConnection::open(broker, &self.settings).await?,
            };
            Ok((connection.send(request).await?, connection))
        };
        let (response, connection) = self
            .runtime
            .block_on(with_timeout(self.settings.request_timeout, exchange))?;
        self.connections.insert(broker.clone(), connection);
        Ok(response)
    }
}
