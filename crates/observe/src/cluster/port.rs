//! Detects whether a port accepts connections.
//!
//! The connection stays open for a few seconds, because its closing shows that the node has stopped. One
//! connection per observation would fill a booting broker's accept queue, and some releases log each of them.

use std::io::ErrorKind;
use std::time::Duration;

use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_tunnel::Route;
use tokio::time::{Instant, timeout};

use super::attempt::{Attempt, Failure};

/// Age at which a connection is replaced, because a host that lost power does not close it. Shorter than a
/// controller's authentication timeout.
const CONNECTION_AGE_MAX: Duration = Duration::from_secs(4);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// A listener of a node.
pub(super) struct Port {
    pub(super) node: NodeId,
    pub(super) endpoint: Endpoint,
    route: Route,
    connection: Option<Connection>,
    /// Yields `None` if the connection is refused.
    attempt: Attempt<Option<Connection>>,
}

struct Connection {
    stream: std::net::TcpStream,
    opened: Instant,
}

impl Port {
    pub(super) fn new(node: NodeId, endpoint: Endpoint, route: Route) -> Port {
        Port {
            node,
            endpoint,
            route,
            connection: None,
            attempt: Attempt::default(),
        }
    }

    /// Starts to connect, unless a recent connection is still open.
    pub(super) fn start(&mut self, wait: Duration) {
        // A slow connection must not make a running node appear stopped.
        let wait = match self.connection.take() {
            Some(connection) if connection.is_current() => return self.connection = Some(connection),
            Some(_) => CONNECT_TIMEOUT,
            None => wait,
        };
        self.attempt
            .start(wait, connect(self.endpoint.clone(), self.route.clone()));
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
        Ok(self.connection.is_some())
    }
}

impl Connection {
    fn is_current(&self) -> bool {
        let is_idle = |error: std::io::Error| error.kind() == ErrorKind::WouldBlock;
        self.opened.elapsed() < CONNECTION_AGE_MAX && self.stream.peek(&mut [0]).is_err_and(is_idle)
    }
}

async fn connect(endpoint: Endpoint, route: Route) -> Result<Option<Connection>, Failure> {
    let connecting = async {
        let stream = route.dial(&endpoint.host, endpoint.port, CONNECT_TIMEOUT).await?;
        let (stream, opened) = (stream.into_std()?, Instant::now());
        Ok(Connection { stream, opened })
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

    use super::*;

    #[tokio::test]
    async fn port_is_open_until_its_listener_closes() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let endpoint = listener.local_addr().unwrap().to_string().parse().unwrap();
        let mut port = Port::new(NodeId(1), endpoint, Route::DIRECT);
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
