//! Detects whether a port accepts connections, and whether a node responds there. A proxy does only the former.
//!
//! The connection stays open for a few seconds, because its closing shows that the node has stopped. One
//! connection per observation would fill a booting broker's accept queue, and some releases log each of them.

use std::io::ErrorKind;
use std::time::Duration;

use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::{ClientConnection, ConnectionSettings, with_timeout};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_tunnel::Route;
use tokio::time::{Instant, timeout};

use super::attempt::{Attempt, Failure};

/// Age at which a connection is replaced, because a host that lost power does not close it. Shorter than a
/// controller's authentication timeout.
const CONNECTION_AGE_MAX: Duration = Duration::from_secs(4);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// A proxy can hold a connection although its node was down when it was opened.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// A listener of a node.
pub(super) struct Port {
    pub(super) node: NodeId,
    pub(super) endpoint: Endpoint,
    connection: Option<Connection>,
    /// Yields `None` if the connection is refused.
    attempt: Attempt<Option<Connection>>,
    settings: ConnectionSettings,
    request: Attempt<()>,
    /// The time for which the result of a new request is awaited.
    wait: Duration,
    /// True once a node has responded, which shows that the client's settings fit the listener.
    has_responded: bool,
}

struct Connection {
    stream: std::net::TcpStream,
    opened: Instant,
    /// True if the node has responded since then.
    is_confirmed: bool,
}

impl Port {
    pub(super) fn new(node: NodeId, endpoint: Endpoint, settings: ConnectionSettings) -> Port {
        Port {
            node,
            endpoint,
            connection: None,
            attempt: Attempt::default(),
            settings,
            request: Attempt::default(),
            wait: Duration::ZERO,
            has_responded: false,
        }
    }

    /// Starts to connect, unless a recent connection is still open.
    pub(super) fn start(&mut self, wait: Duration) {
        // A slow response or connection must not make a running node appear stopped.
        self.wait = if self.is_confirmed() {
            CONNECT_TIMEOUT
        } else {
            wait
        };
        let wait = match self.connection.take() {
            Some(connection) if connection.is_current() => return self.connection = Some(connection),
            Some(_) => CONNECT_TIMEOUT,
            None => wait,
        };
        self.attempt
            .start(wait, connect(self.endpoint.clone(), self.settings.route.clone()));
    }

    /// Returns whether the port accepts connections. Call [`Port::start`] first.
    ///
    /// # Errors
    ///
    /// The reason if the host neither accepts nor refuses the connection.
    pub(super) async fn is_open(&mut self) -> Result<bool, String> {
        if self.connection.is_none() {
            let result = self.attempt.result().await;
            self.connection = result.map_err(|reason| reason.unwrap_or("no response yet".to_owned()))?;
        }
        if !self.is_connected() {
            // Its result would be out of date when the port opens again.
            self.request = Attempt::default();
        }
        Ok(self.is_connected())
    }

    /// Returns true if the last call of [`Port::is_open`] has found the port open.
    pub(super) fn is_connected(&self) -> bool {
        self.connection.is_some()
    }

    /// Starts a request, unless the node has responded recently. `is_registered` is true if it has a znode.
    pub(super) fn start_request(&mut self, is_registered: bool) {
        if !self.is_confirmed() {
            let (endpoint, settings) = (self.endpoint.clone(), self.settings.clone());
            let is_permanent = is_registered && !self.has_responded;
            self.request.start(self.wait, async move {
                ping(&endpoint, &settings).await.map_err(|error| Failure {
                    is_permanent,
                    ..error.into()
                })
            });
        }
    }

    /// Returns the result of [`Port::start_request`]. A znode suffices for a listener that has never accepted this client.
    pub(super) async fn responds(&mut self, is_registered: bool) -> bool {
        if let Some(connection) = &mut self.connection
            && self.request.result().await.is_ok()
        {
            (connection.is_confirmed, self.has_responded) = (true, true);
        }
        self.is_confirmed() || is_registered && !self.has_responded
    }

    fn is_confirmed(&self) -> bool {
        self.connection.as_ref().is_some_and(|it| it.is_confirmed)
    }
}

impl Connection {
    fn is_current(&self) -> bool {
        let is_idle = |error: std::io::Error| error.kind() == ErrorKind::WouldBlock;
        self.opened.elapsed() < CONNECTION_AGE_MAX && self.stream.peek(&mut [0]).is_err_and(is_idle)
    }
}

/// Fails unless a server responds to a request. The rejection of a certificate is a response too.
pub(super) async fn ping(endpoint: &Endpoint, settings: &ConnectionSettings) -> Result<(), ConnectionError> {
    match with_timeout(RESPONSE_TIMEOUT, ClientConnection::ping(endpoint, settings)).await {
        Err(ConnectionError::Tls(_) | ConnectionError::TlsName(_) | ConnectionError::UnexpectedTls) => Ok(()),
        result => result,
    }
}

async fn connect(endpoint: Endpoint, route: Route) -> Result<Option<Connection>, Failure> {
    let connecting = async {
        let stream = route.dial(&endpoint.host, endpoint.port, CONNECT_TIMEOUT).await?;
        let (stream, opened) = (stream.into_std()?, Instant::now());
        Ok(Connection {
            stream,
            opened,
            is_confirmed: false,
        })
    };
    let result = timeout(CONNECT_TIMEOUT, connecting).await;
    match result.unwrap_or_else(|elapsed| Err(std::io::Error::from(elapsed))) {
        Ok(connection) => Ok(Some(connection)),
        Err(error) if error.kind() == ErrorKind::ConnectionRefused => Ok(None),
        Err(error) => Err(Failure {
            reason: error.to_string(),
            is_permanent: false,
        }),
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use kraft_bridge_config::{ClientConfig, View};

    use super::*;

    fn port(listener: &TcpListener) -> Port {
        let endpoint = listener.local_addr().unwrap().to_string().parse().unwrap();
        let config = ClientConfig::load_or_default(None, &View::LOCAL).unwrap();
        Port::new(NodeId(1), endpoint, ConnectionSettings::new(&config).unwrap())
    }

    #[tokio::test]
    async fn held_connection_is_no_response() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut port = port(&listener);
        port.start(Duration::from_secs(1));
        assert_eq!(port.is_open().await, Ok(true));
        port.start_request(false);
        assert!(!port.responds(false).await);
    }

    #[tokio::test]
    async fn port_is_open_until_its_listener_closes() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut port = port(&listener);
        let mut probe = async || {
            port.start(CONNECT_TIMEOUT);
            port.is_open().await
        };
        assert_eq!(probe().await, Ok(true));
        drop(listener);
        while probe().await != Ok(false) {
            tokio::task::yield_now().await;
        }
    }
}
