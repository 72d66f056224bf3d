//! The transport of a connection: TCP, optional TLS, and size-prefixed frames.

use std::net::IpAddr;
use std::time::Duration;

use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_tunnel::{DialError, Route};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, BufReader};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;

use crate::error::ConnectionError;

/// Maximum size of a controller's response. A leader always sends at least one whole batch, which is at most 8 MiB.
pub(crate) const CONTROLLER_RESPONSE_BYTES_MAX: u32 = 32 * 1024 * 1024;
/// Maximum size of a broker's response, for which Kafka has no limit. The banners of HTTP and SSH decode to more.
pub(crate) const BROKER_RESPONSE_BYTES_MAX: u32 = 1024 * 1024 * 1024;
/// Read buffer size. Nearly all messages fit, and larger reads bypass the buffer.
const BUFFER_BYTES: usize = 2048;
/// Content type (alert) and major version with which a TLS server responds to plaintext.
const TLS_ALERT: [u8; 2] = [0x15, 0x03];

/// A plaintext or TLS stream.
pub(crate) type BoxedStream = Box<dyn Stream>;

/// A bidirectional async byte stream.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// Wraps a plaintext socket in a read buffer. TLS streams have a buffer of their own.
pub(crate) fn plaintext(socket: TcpStream) -> BoxedStream {
    Box::new(BufReader::with_capacity(BUFFER_BYTES, socket))
}

/// Opens a connection, with TLS if a connector is given. An `address` replaces the lookup of the server's host.
///
/// # Errors
///
/// [`ConnectionError`] if name resolution, the connect or the TLS handshake fails.
pub(super) async fn open_stream(
    server: &Endpoint,
    address: Option<IpAddr>,
    tls: Option<&TlsConnector>,
    limit: Duration,
    route: &Route,
) -> Result<BoxedStream, ConnectionError> {
    let host = address.map_or_else(|| server.host.clone(), |address| address.to_string());
    let socket = route
        .dial(&host, server.port, limit)
        .await
        .map_err(|error| match error {
            _ if error.is_timeout() => ConnectionError::Timeout(limit),
            DialError::Resolve(error) => ConnectionError::Resolve(error),
            DialError::Connect(error) => ConnectionError::Connect(error),
            DialError::Tunnel(_) => ConnectionError::Io(error.into()),
        })?;
    socket.set_nodelay(true)?;
    let Some(connector) = tls else {
        return Ok(plaintext(socket));
    };
    let name = ServerName::try_from(server.host.clone())
        .map_err(|error| ConnectionError::TlsName(error.to_string()))?;
    match connector.connect(name, socket).await {
        Ok(stream) => Ok(Box::new(stream)),
        Err(error) => Err(match ConnectionError::from(error) {
            ConnectionError::Closed => ConnectionError::ClosedInHandshake,
            other => other,
        }),
    }
}

/// Reads the payload of the next frame. The buffer grows with the received bytes, not with the size prefix.
///
/// # Errors
///
/// [`ConnectionError`] if the connection closes or the size prefix is invalid.
pub(super) async fn read_frame(
    stream: &mut (impl AsyncRead + Unpin),
    bytes_max: u32,
) -> Result<Vec<u8>, ConnectionError> {
    let mut prefix = [0; 4];
    stream.read_exact(&mut prefix).await?;
    if prefix[..2] == TLS_ALERT {
        return Err(ConnectionError::UnexpectedTls);
    }
    let size = i32::from_be_bytes(prefix);
    let length = u32::try_from(size)
        .ok()
        .filter(|length| *length <= bytes_max)
        .ok_or(ConnectionError::FrameSize(i64::from(size)))?;
    let mut payload = Vec::new();
    stream.take(u64::from(length)).read_to_end(&mut payload).await?;
    if payload.len() as u64 != u64::from(length) {
        return Err(ConnectionError::Closed);
    }
    Ok(payload)
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn read(bytes: &[u8]) -> Result<Vec<u8>, String> {
        read_frame(&mut &bytes[..], CONTROLLER_RESPONSE_BYTES_MAX)
            .await
            .map_err(|error| error.to_string())
    }

    #[tokio::test]
    async fn frame_is_delimited_by_size_prefix() {
        assert_eq!(read(&[0, 0, 0, 2, 7, 8, 9]).await.unwrap(), [7, 8]);
    }

    #[tokio::test]
    async fn invalid_frame_size_is_rejected() {
        for prefix in [*b"HTTP", [0xff; 4], [0x02, 0, 0, 1]] {
            let error = read(&prefix).await.unwrap_err();
            assert!(error.starts_with("sent an invalid frame size "), "{error}");
        }
    }

    #[tokio::test]
    async fn tls_alert_is_recognized() {
        let error = read(&[0x15, 0x03, 0x03, 0x00, 0x02, 0x02, 0x50])
            .await
            .unwrap_err();
        assert_eq!(
            error,
            "responded with TLS; set security.protocol to SSL or SASL_SSL"
        );
    }

    #[tokio::test]
    async fn truncated_frame_is_reported_as_closed() {
        for truncated in [&[0, 0][..], &[0, 0, 0, 2, 7]] {
            let error = read(truncated).await.unwrap_err();
            assert!(error.starts_with("closed the connection; "), "{error}");
        }
    }
}
