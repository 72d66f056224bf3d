//! Sends ZooKeeper's four-letter commands.

use std::io::{self, ErrorKind, Read, Write};
use std::net::SocketAddr;
use std::time::Duration;

use tokio_rustls::rustls::StreamOwned;

use super::{ConnectOptions, tls};

/// Timeout of the connection and of each read.
const TIMEOUT: Duration = Duration::from_secs(3);
/// Size at which a response is cut off.
const RESPONSE_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Returns the response of the server at `address`, whose certificate must be valid for `host`.
///
/// # Errors
///
/// Fails if the connection fails, or if the server does not allow the command.
pub(super) fn send(
    address: SocketAddr,
    host: &str,
    options: &ConnectOptions,
    command: &str,
) -> io::Result<String> {
    let ConnectOptions { route, tls, .. } = options;
    let socket = route.dial_blocking(&address.ip().to_string(), address.port(), TIMEOUT)?;
    socket.set_read_timeout(Some(TIMEOUT))?;
    let response = match tls {
        Some(tls) => {
            let connection = tls::connection(tls, host).map_err(io::Error::other)?;
            exchange(StreamOwned::new(connection, socket), command)?
        }
        None => exchange(socket, command)?,
    };
    if response.starts_with(&format!("{command} is not executed")) {
        return Err(io::Error::other(format!(
            "`{command}` is not in 4lw.commands.whitelist"
        )));
    }
    Ok(response)
}

fn exchange(mut stream: impl Read + Write, command: &str) -> io::Result<String> {
    stream.write_all(command.as_bytes())?;
    let mut response = Vec::new();
    match stream.take(RESPONSE_BYTES_MAX).read_to_end(&mut response) {
        // A server need not shut TLS down before it closes the connection.
        Err(error) if error.kind() != ErrorKind::UnexpectedEof => Err(error),
        _ => Ok(String::from_utf8_lossy(&response).into_owned()),
    }
}
