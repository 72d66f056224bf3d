//! Outgoing TCP connections and name lookups: direct, or through a relay in a container network.
//!
//! ```text
//!  caller ─loopback socket─▶ route ─HTTP/2 on stdin and stdout of `docker exec`─▶ relay ─TCP─▶ server
//! ```
//!
//! A caller gets an ordinary socket in both cases, so TLS and SASL are end to end.

mod background;
mod direct;
mod error;
mod loopback;
mod relay;
mod route;
mod session;
#[cfg(test)]
mod tests;
mod wire;

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

pub use self::error::DialError;
pub use self::loopback::Forwarder;
pub use self::relay::relay;
use self::route::Route;

/// A host and a port. An IPv6 address has no brackets.
pub type Target = (String, u16);

static ROUTE: Mutex<Option<Arc<Route>>> = Mutex::new(None);

/// Sends all further connections and lookups of this process through a tunnel, and closes any earlier tunnel.
///
/// `open` returns a command that runs [`relay()`]. It is called on first use and after a relay has failed, and may
/// block for a limited time. A target that is a key of `aliases` is replaced by its value.
pub fn route_through(
    open: impl Fn() -> io::Result<Command> + Send + Sync + 'static,
    aliases: BTreeMap<Target, Target>,
) {
    let earlier = ROUTE.lock().replace(Route::new(Arc::new(open), aliases));
    // Its `open` may own a container, whose removal must not hold the lock.
    drop(earlier);
}

/// Returns true after [`route_through`].
pub fn is_routed() -> bool {
    route().is_some()
}

fn route() -> Option<Arc<Route>> {
    ROUTE.lock().clone()
}

/// Blocks until a relay responds, starting one if necessary. Does nothing without a route.
///
/// # Errors
///
/// Fails if no relay can be started.
pub fn ensure_open() -> io::Result<()> {
    route().map_or(Ok(()), |route| Ok(background::block_on(route.check())?))
}

/// The async form of [`ensure_open`].
///
/// # Errors
///
/// Fails if no relay can be started.
pub async fn opened() -> io::Result<()> {
    match route() {
        Some(route) => Ok(background::run(route.check()).await?),
        None => Ok(()),
    }
}

/// Connects to the first address of `host` that accepts. The addresses share `limit`, which covers neither the
/// lookup nor the start of a relay.
///
/// # Errors
///
/// [`DialError`] with the step that failed.
pub async fn dial(host: &str, port: u16, limit: Duration) -> Result<tokio::net::TcpStream, DialError> {
    let target = (host.to_owned(), port);
    let Some(route) = route() else {
        return direct::dial(&target, limit).await;
    };
    let socket = background::run(route.dial(target, limit)).await?;
    socket.set_nonblocking(true).map_err(DialError::tunnel)?;
    socket.try_into().map_err(DialError::tunnel)
}

/// The blocking form of [`dial`]. Without a route, each address has the whole `limit`.
///
/// # Errors
///
/// [`DialError`] with the step that failed.
pub fn dial_blocking(host: &str, port: u16, limit: Duration) -> Result<TcpStream, DialError> {
    let target = (host.to_owned(), port);
    match route() {
        Some(route) => background::block_on(route.dial(target, limit)),
        None => direct::dial_blocking(&target, limit),
    }
}

/// Returns the addresses that [`dial`] would try.
///
/// # Errors
///
/// [`DialError::Resolve`] or [`DialError::Tunnel`].
pub fn resolve_blocking(host: &str, port: u16) -> Result<Vec<SocketAddr>, DialError> {
    let target = (host.to_owned(), port);
    match route() {
        Some(route) => background::block_on(route.resolve(target)),
        None => direct::resolve_blocking(&target),
    }
}
