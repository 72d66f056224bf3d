//! Connections that are reopened when necessary, and the runtime behind the blocking calls.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use kraft_bridge_config::ClientConfig;
use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::{ClientConnection, ConnectionSettings, with_timeout};
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::Request;
use tokio::runtime::{Builder, Runtime};

use super::QuorumError;

/// Returns the runtime that all admin calls share. It runs on the calling thread, only during `block_on`.
///
/// # Errors
///
/// [`QuorumError::Runtime`] if it cannot be created, for example because no file descriptor is left.
pub fn runtime() -> Result<&'static Runtime, QuorumError> {
    static RUNTIME: OnceLock<Runtime> = OnceLock::new();
    if let Some(runtime) = RUNTIME.get() {
        return Ok(runtime);
    }
    let runtime = Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(QuorumError::Runtime)?;
    Ok(RUNTIME.get_or_init(|| runtime))
}

/// A connection to one server. It is opened on first use, after a failure, and before its SASL session expires.
pub struct Connection {
    pub(super) server: Endpoint,
    settings: ConnectionSettings,
    open: Option<ClientConnection>,
}

impl Connection {
    /// Creates a connection without opening it.
    pub fn new(server: &Endpoint, settings: &ConnectionSettings) -> Connection {
        Connection {
            server: server.clone(),
            settings: settings.clone(),
            open: None,
        }
    }

    /// Connects and authenticates, unless the connection is usable.
    ///
    /// # Errors
    ///
    /// [`ConnectionError`].
    pub async fn connect(&mut self) -> Result<(), ConnectionError> {
        self.open = Some(self.take().await?);
        Ok(())
    }

    /// Sends a request and waits up to `request.timeout.ms` for the response.
    ///
    /// # Errors
    ///
    /// [`ConnectionError`]. The connection is closed, and the request is not repeated.
    pub async fn send<R: Request>(&mut self, request: &R) -> Result<R::Response, ConnectionError> {
        let mut connection = self.take().await?;
        let response = with_timeout(self.settings.request_timeout, connection.send(request)).await?;
        self.open = Some(connection);
        Ok(response)
    }

    async fn take(&mut self) -> Result<ClientConnection, ConnectionError> {
        if let Some(connection) = self.open.take().filter(|open| !open.is_expiring()) {
            return Ok(connection);
        }
        let limit = self.settings.setup_timeout(self.settings.request_timeout);
        with_timeout(limit, ClientConnection::open(&self.server, &self.settings)).await
    }
}

/// Connections to brokers, opened on first use. Must not be used inside an asynchronous runtime.
pub struct BrokerClient {
    connections: BTreeMap<Endpoint, Connection>,
    settings: ConnectionSettings,
    runtime: &'static Runtime,
}

impl BrokerClient {
    /// Creates a client without connecting.
    ///
    /// # Errors
    ///
    /// [`QuorumError`] if a key store or trust store is invalid.
    pub fn new(config: &ClientConfig) -> Result<BrokerClient, QuorumError> {
        let mut settings = ConnectionSettings::new(config)?;
        settings.requires_controller = false;
        Ok(BrokerClient {
            connections: BTreeMap::new(),
            settings,
            runtime: runtime()?,
        })
    }

    /// Blocks on [`Connection::connect`].
    ///
    /// # Errors
    ///
    /// [`ConnectionError`].
    pub fn connect(&mut self, broker: &Endpoint) -> Result<(), ConnectionError> {
        self.runtime.block_on(self.connection(broker).connect())
    }

    /// Blocks on [`Connection::send`].
    ///
    /// # Errors
    ///
    /// [`ConnectionError`].
    pub fn send<R: Request>(
        &mut self,
        broker: &Endpoint,
        request: &R,
    ) -> Result<R::Response, ConnectionError> {
        self.runtime.block_on(self.connection(broker).send(request))
    }

    fn connection(&mut self, broker: &Endpoint) -> &mut Connection {
        let entry = self.connections.entry(broker.clone());
        entry.or_insert_with(|| Connection::new(broker, &self.settings))
    }
}
