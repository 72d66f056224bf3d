//! Connections to the nodes of a rehearsal.

use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::anyhow;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_network::client::ConnectionSettings;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::Request;

/// Timeout for a connection or a response. The JVMs are cold and share one host.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A connection to a port on 127.0.0.1.
pub(super) struct Connection(kraft_bridge_admin::Connection);

impl Connection {
    /// Connects and authenticates. `host` is only the name that the server's certificate must contain.
    ///
    /// # Errors
    ///
    /// Fails with a `ConnectionError`, or if a store is invalid.
    pub(super) async fn open(host: &str, port: u16, config: &ClientConfig) -> anyhow::Result<Connection> {
        let mut settings = ConnectionSettings::new(config)?;
        settings.request_timeout = TIMEOUT;
        settings.requires_controller = false;
        settings.address = Some(Ipv4Addr::LOCALHOST.into());
        let server = Endpoint {
            host: host.to_owned(),
            port,
        };
        let mut connection = kraft_bridge_admin::Connection::new(&server, &settings);
        connection.connect().await?;
        Ok(Connection(connection))
    }

    /// Sends a request and waits for the response.
    pub(super) async fn send<R: Request>(&mut self, request: &R) -> anyhow::Result<R::Response> {
        let response = self.0.send(request).await;
        response.map_err(|error| anyhow!("{} failed: the node {error}", R::NAME))
    }
}
