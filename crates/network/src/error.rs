//! Client errors. Each message suggests a fix, and none contains a password.

use std::io;
use std::time::Duration;

use kraft_bridge_protocol::messages::EncodeError;
use kraft_bridge_protocol::rpc::{ErrorCode, ResponseError};
use tokio_rustls::rustls;

use crate::oauth::EndpointError;
use crate::tls::{explain, tls_error};

/// An error on the connection to one server. The message continues a sentence that starts with the server's
/// address.
#[derive(Debug, thiserror::Error)]
pub enum ConnectionError {
    /// The host name could not be resolved.
    #[error("could not be resolved ({0})")]
    Resolve(#[source] io::Error),
    /// The TCP connection failed.
    #[error("is not accepting connections ({0})")]
    Connect(#[source] io::Error),
    /// No response arrived within the request timeout.
    #[error("did not respond within {} ms (request.timeout.ms)", .0.as_millis())]
    Timeout(Duration),
    /// The connection was not established in time.
    #[error("did not complete connection setup within {} ms", .0.as_millis())]
    SetupTimeout(Duration),
    /// The server closed the connection.
    #[error(
        "closed the connection; check that the server is healthy and security.protocol matches the listener"
    )]
    Closed,
    /// A read or write failed.
    #[error("is no longer reachable ({0})")]
    Io(#[source] io::Error),
    /// The server closed the connection during the TLS handshake.
    #[error("closed the connection during the TLS handshake; check that the listener uses TLS")]
    ClosedInHandshake,
    /// The server responded with TLS on a plaintext connection.
    #[error("responded with TLS; set security.protocol to SSL or SASL_SSL")]
    UnexpectedTls,
    /// The host is not a valid TLS server name.
    #[error("is not a valid TLS server name: {0}")]
    TlsName(String),
    /// The TLS handshake failed.
    #[error("failed TLS negotiation: {}", explain(.0))]
    Tls(rustls::Error),
    /// The response announces an implausible size, in bytes.
    #[error("sent an invalid frame size of {0} bytes; check that this is a Kafka listener without TLS")]
    FrameSize(i64),
    /// The response could not be decoded.
    #[error("sent a malformed response: {0}")]
    Response(#[from] ResponseError),
    /// The request could not be encoded.
    #[error("did not receive the request, because encoding it failed: {0}")]
    Request(#[from] EncodeError),
    /// ApiVersions returned an error.
    #[error("responded to ApiVersions with {0}")]
    Versions(ErrorCode),
    /// The server supports no version of the API that can express the request.
    #[error(
        "supports {api} versions {server_versions}, none of which {}",
        .missing_field.map_or_else(|| "is supported by kraft-bridge".to_owned(), |field| format!("has the field {field}"))
    )]
    NoCommonVersion {
        /// Name of the API.
        api: &'static str,
        /// The server's version range.
        server_versions: String,
        /// The field that is set but missing from those versions, or `None` if there is no common version.
        missing_field: Option<&'static str>,
    },
    /// The server sent data without a pending request.
    #[error("sent unsolicited data; check that this is a Kafka listener")]
    UnsolicitedData,
    /// The server does not implement the controller's APIs.
    #[error("does not support FetchSnapshot; specify a controller listener, not a broker listener")]
    NotAController,
    /// The listener does not enable the SASL mechanism.
    #[error(
        "does not support SASL mechanism {requested} (enabled: {enabled}); set sasl.mechanism to one of these"
    )]
    UnsupportedMechanism {
        /// The client's `sasl.mechanism`.
        requested: &'static str,
        /// The listener's mechanisms, separated by commas.
        enabled: String,
    },
    /// The server rejected the credentials.
    #[error("rejected authentication as {user:?}: {problem}")]
    AuthenticationFailed {
        /// The user name that was sent.
        user: String,
        /// The server's error message.
        problem: String,
    },
    /// The client has no Kerberos ticket for the server, or the server did not prove its identity.
    #[error("is not accessible with Kerberos: {0}")]
    Kerberos(String),
    /// The client has no valid OAUTHBEARER token.
    #[error("requires a token, but none is available: {0}")]
    Token(#[from] EndpointError),
    /// The SASL exchange is malformed.
    #[error("failed SASL authentication: {0}")]
    Sasl(String),
}

impl ConnectionError {
    /// Returns whether nothing was sent, in which case the connection is still usable.
    pub fn was_not_sent(&self) -> bool {
        matches!(self, Self::NoCommonVersion { .. } | Self::Request(_))
    }

    /// Returns whether the client has no usable Kerberos ticket or OAUTHBEARER token.
    pub fn lacks_credentials(&self) -> bool {
        matches!(self, Self::Kerberos(_) | Self::Token(_))
    }

    /// Returns whether an established connection was closed by the peer or the network.
    pub(super) fn is_disconnect(&self) -> bool {
        matches!(self, Self::Closed | Self::Io(_))
    }

    /// Returns true if a retry with the same configuration would fail again.
    pub fn is_permanent(&self) -> bool {
        use ConnectionError as E;
        match self {
            E::ClosedInHandshake
            | E::UnexpectedTls
            | E::TlsName(_)
            | E::Tls(_)
            | E::FrameSize(_)
            | E::UnsolicitedData
            | E::Versions(_)
            | E::NoCommonVersion { .. }
            | E::NotAController
            | E::UnsupportedMechanism { .. }
            | E::AuthenticationFailed { .. }
            | E::Kerberos(_)
            | E::Sasl(_)
            | E::Request(_) => true,
            E::Resolve(_)
            | E::Connect(_)
            | E::Timeout(_)
            | E::SetupTimeout(_)
            | E::Closed
            | E::Io(_)
            | E::Response(_) => false,
            E::Token(error) => error.is_permanent,
        }
    }
}

impl From<io::Error> for ConnectionError {
    /// Classifies a read or write error on an established connection.
    fn from(error: io::Error) -> ConnectionError {
        match tls_error(&error) {
            Some(tls) => ConnectionError::Tls(tls),
            None if is_closed_by_peer(&error) => ConnectionError::Closed,
            None => ConnectionError::Io(error),
        }
    }
}

/// Returns whether a read or write failed because the peer closed the connection.
pub(crate) fn is_closed_by_peer(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    [UnexpectedEof, ConnectionReset, ConnectionAborted, BrokenPipe].contains(&error.kind())
}
