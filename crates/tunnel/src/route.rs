//! The path of a cluster's connections and name lookups.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, TcpStream, UdpSocket};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use crate::client::Client;
use crate::{DialError, Target, background, direct};

const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// This host's network, or a tunnel. Clones share the tunnel.
#[derive(Clone, Default, derive_more::Debug)]
#[debug("{}", if self.is_direct() { "direct" } else { "tunnel" })]
pub struct Route(Option<Arc<Client>>);

impl Route {
    /// This host's network.
    pub const DIRECT: Route = Route(None);

    /// Creates a tunnel. A target that is a key of `aliases` is replaced by its value.
    ///
    /// `open` returns a command that runs [`relay()`](crate::relay()). It is called on first use and after a relay has
    /// failed, and may block for a limited time.
    pub fn tunnel(
        open: impl FnMut() -> io::Result<Command> + Send + 'static,
        aliases: BTreeMap<Target, Target>,
    ) -> Route {
        Route(Some(Client::new(Some(Box::new(open)), aliases)))
    }

    /// Returns a route on which every connection fails.
    pub fn closed() -> Route {
        Route(Some(Client::new(None, BTreeMap::new())))
    }

    /// Drops a tunnel's `open` and all that it owns, even if the route has clones. No relay starts afterwards.
    pub fn close(&self) {
        if let Some(client) = &self.0 {
            *client.open.lock() = None;
        }
    }

    /// Returns true if a library may open its own sockets.
    pub fn is_direct(&self) -> bool {
        self.0.is_none()
    }

    /// Returns true if `host` is this host. A container is not, even if it advertises an address of this host.
    pub fn is_local(&self, host: &str) -> bool {
        self.is_direct() && UdpSocket::bind((host, 0)).is_ok()
    }

    /// Waits until a tunnel's relay responds, starting one if necessary.
    ///
    /// # Errors
    ///
    /// Fails if no relay can be started.
    pub async fn opened(&self) -> Result<(), DialError> {
        match self.0.clone() {
            Some(client) => background::run(client.check()).await,
            None => Ok(()),
        }
    }

    /// Connects to the first address of `host` that accepts. The addresses share `limit`, which covers neither the
    /// lookup nor the start of a relay.
    ///
    /// # Errors
    ///
    /// [`DialError`] with the step that failed.
    pub async fn dial(
        &self,
        host: &str,
        port: u16,
        limit: Duration,
    ) -> Result<tokio::net::TcpStream, DialError> {
        let target = (host.to_owned(), port);
        let Some(client) = self.0.clone() else {
            return direct::dial(&target, limit).await;
        };
        let socket = background::run(client.dial(target, limit)).await?;
        socket.set_nonblocking(true).map_err(DialError::tunnel)?;
        socket.try_into().map_err(DialError::tunnel)
    }

    /// The blocking form of [`Route::dial`]. Without a tunnel, each address has the whole `limit`.
    ///
    /// # Errors
    ///
    /// [`DialError`] with the step that failed.
    pub fn dial_blocking(&self, host: &str, port: u16, limit: Duration) -> Result<TcpStream, DialError> {
        let target = (host.to_owned(), port);
        match self.0.clone() {
            Some(client) => background::block_on(client.dial(target, limit)),
            None => direct::dial_blocking(&target, limit),
        }
    }

    /// Returns the addresses that [`Route::dial`] would try.
    ///
    /// # Errors
    ///
    /// [`DialError::Resolve`] or [`DialError::Tunnel`].
    pub fn resolve_blocking(&self, host: &str, port: u16) -> Result<Vec<SocketAddr>, DialError> {
        let target = (host.to_owned(), port);
        match self.0.clone() {
            Some(client) => background::block_on(client.resolve(target)),
            None => direct::resolve_blocking(&target),
        }
    }

    /// Returns whether a port accepts connections; `None` if its host does not respond, or the tunnel fails.
    pub fn probe(&self, host: &str, port: u16) -> Option<bool> {
        match self.dial_blocking(host, port, PROBE_TIMEOUT) {
            Ok(_) => Some(true),
            Err(error @ DialError::Tunnel(_)) => {
                tracing::warn!(host, port, %error, "Failed to check a port");
                let first = &self.0.as_ref()?.failed_probe;
                first.get_or_init(|| format!("cannot check {host}:{port}: {error}"));
                None
            }
            Err(error) => error.is_refused().then_some(false),
        }
    }

    /// Fails if a running node may have been taken for a stopped one, because the tunnel failed during a probe.
    ///
    /// # Errors
    ///
    /// The first such failure.
    pub fn require_reliable_probes(&self) -> io::Result<()> {
        match self.0.as_ref().and_then(|client| client.failed_probe.get()) {
            Some(failure) => Err(io::Error::other(format!("{failure}; run the command again"))),
            None => Ok(()),
        }
    }
}
