//! Local sockets that lead into the tunnel, and that other users of the host cannot use.

use std::net::{Ipv4Addr, SocketAddr};
use std::{fs, io};

use rustix::process::geteuid;
use tokio::io::{AsyncRead, AsyncWrite, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, spawn_blocking};

use crate::background;

/// The kernel's table of IPv4 sockets.
const SOCKETS: &str = "/proc/net/tcp";
/// The only state in [`SOCKETS`] in which the owner is reliable: a closed socket is listed as root's.
const ESTABLISHED: &str = "01";

/// A loopback port for a library that opens its own sockets. Dropping it closes the port, but not its connections.
pub struct Forwarder {
    address: SocketAddr,
    task: JoinHandle<()>,
}

impl Forwarder {
    /// Forwards each connection of this user to a new stream from `open`.
    ///
    /// # Errors
    ///
    /// Fails if no port can be bound.
    pub fn start<F, S>(open: impl Fn() -> F + Send + 'static) -> io::Result<Forwarder>
    where
        F: Future<Output = io::Result<S>> + Send + 'static,
        S: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    {
        let _context = background::runtime()?.enter();
        let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        listener.set_nonblocking(true)?;
        let (address, listener) = (listener.local_addr()?, TcpListener::from_std(listener)?);
        let task = tokio::spawn(async move {
            loop {
                let forwarding = match listener.accept().await {
                    Ok((socket, _)) => forward(socket, open()),
                    Err(error) => {
                        return tracing::warn!(%error, "Failed to accept a connection to the tunnel");
                    }
                };
                tokio::spawn(async {
                    if let Err(error) = forwarding.await {
                        tracing::debug!(%error, "A forwarded connection failed");
                    }
                });
            }
        });
        Ok(Forwarder { address, task })
    }

    /// Returns the address to connect to.
    pub fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Forwarder {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Returns the blocking end and the async end of a new connection.
pub(crate) async fn pair() -> io::Result<(std::net::TcpStream, TcpStream)> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let address = listener.local_addr()?;
    let outer = TcpStream::connect(address).await?.into_std()?;
    outer.set_nonblocking(false)?;
    outer.set_nodelay(true)?;
    loop {
        let (inner, peer) = listener.accept().await?;
        if peer == outer.local_addr()? {
            inner.set_nodelay(true)?;
            return Ok((outer, inner));
        }
    }
}

async fn forward<S: AsyncRead + AsyncWrite + Unpin>(
    mut socket: TcpStream,
    opening: impl Future<Output = io::Result<S>>,
) -> io::Result<()> {
    let table = spawn_blocking(|| fs::read_to_string(SOCKETS)).await?;
    let table = table.inspect_err(|error| tracing::warn!(%error, "Failed to read {SOCKETS}"))?;
    if owner(&table, socket.peer_addr()?, socket.local_addr()?) != Some(geteuid().as_raw()) {
        return Err(io::Error::other("the client is not a process of this user"));
    }
    socket.set_nodelay(true)?;
    let mut stream = opening.await?;
    copy_bidirectional(&mut socket, &mut stream).await.map(drop)
}

/// Returns the uid of the socket that is connected from `client` to `server`.
fn owner(table: &str, client: SocketAddr, server: SocketAddr) -> Option<u32> {
    let encode = |address| match address {
        SocketAddr::V4(it) => Some(format!(
            "{:08X}:{:04X}",
            u32::from_ne_bytes(it.ip().octets()),
            it.port()
        )),
        SocketAddr::V6(_) => None,
    };
    let (client, server) = (encode(client)?, encode(server)?);
    table
        .lines()
        .find_map(|line| match Vec::from_iter(line.split_whitespace())[..] {
            [_, from, to, ESTABLISHED, _, _, _, uid, ..] if from == client && to == server => {
                uid.parse().ok()
            }
            _ => None,
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn owner_is_that_of_the_established_client_socket() {
        let table = "0: 0100007F:000A 0100007F:000B 01 0:0 0:0 0 1000 0 7\n\
                     1: 0100007F:000B 0100007F:000A 01 0:0 0:0 0 1001 0 8\n\
                     2: 0100007F:000C 0100007F:000A 05 0:0 0:0 0    0 0 0";
        let address = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let owners = [11, 12, 13].map(|port| owner(table, address(port), address(10)));
        assert_eq!(owners, [Some(1001), None, None]);
    }
}
