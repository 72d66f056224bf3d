//! Connections and lookups in the network of this process.

#![expect(
    clippy::disallowed_methods,
    reason = "all other modules connect through this one"
)]

use std::io::{self, ErrorKind};
use std::net::{SocketAddr, ToSocketAddrs};
use std::time::Duration;

use rustix::io::Errno;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

use crate::{DialError, Target};

pub(crate) async fn resolve(target: &Target) -> Result<Vec<SocketAddr>, DialError> {
    Ok(lookup_host(target).await.map_err(DialError::Resolve)?.collect())
}

pub(crate) fn resolve_blocking(target: &Target) -> Result<Vec<SocketAddr>, DialError> {
    Ok(target.to_socket_addrs().map_err(DialError::Resolve)?.collect())
}

pub(crate) async fn dial(target: &Target, limit: Duration) -> Result<TcpStream, DialError> {
    let addresses = resolve(target).await?;
    connect(&addresses, limit).await
}

pub(crate) fn dial_blocking(target: &Target, limit: Duration) -> Result<std::net::TcpStream, DialError> {
    let mut failures = Vec::new();
    for address in resolve_blocking(target)? {
        match std::net::TcpStream::connect_timeout(&address, limit) {
            Ok(socket) => return Ok(socket),
            Err(error) => failures.push(error),
        }
    }
    Err(most_significant(failures))
}

/// Tries each address in turn, with an equal share of `limit`, so that an unreachable one (often IPv6) does
/// not use up the whole timeout.
pub(crate) async fn connect(addresses: &[SocketAddr], limit: Duration) -> Result<TcpStream, DialError> {
    let share = limit / u32::try_from(addresses.len().max(1)).unwrap_or(u32::MAX);
    let mut failures = Vec::new();
    for address in addresses {
        let failure = match timeout(share, TcpStream::connect(address)).await {
            // A socket can connect to itself if a closed local port is in the ephemeral range.
            Ok(Ok(socket)) if socket.local_addr().is_ok_and(|local| local == *address) => {
                Errno::CONNREFUSED.into()
            }
            Ok(Ok(socket)) => return Ok(socket),
            Ok(Err(error)) => error,
            Err(elapsed) => elapsed.into(),
        };
        failures.push(failure);
    }
    Err(most_significant(failures))
}

/// A timeout outranks a refusal, because the server may be listening on the address that did not respond.
fn most_significant(failures: Vec<io::Error>) -> DialError {
    let failure = failures.into_iter().max_by_key(|error| match error.kind() {
        ErrorKind::TimedOut => 2,
        ErrorKind::ConnectionRefused => 1,
        _ => 0,
    });
    DialError::Connect(failure.unwrap_or_else(|| Errno::ADDRNOTAVAIL.into()))
}
