//! Listener errors and the reasons for closing a connection.

use std::io;
use std::time::Duration;

use kraft_bridge_protocol::messages::EncodeError;
use kraft_bridge_protocol::wire::WireError;
use tokio_rustls::rustls::{self, CertificateError};

use crate::error::is_closed_by_peer;
use crate::oauth::EndpointError;
use crate::tls::{TlsError, describe_tls_error, tls_error};

/// An error opening a listener.
#[derive(Debug, thiserror::Error)]
pub enum ListenerError {
    /// The address is in use or not local.
    #[error("listener {listener}: failed to bind {address}: {source}")]
    Bind {
        /// Name of the listener.
        listener: String,
        /// The configured address.
        address: String,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// A key store or trust store is invalid.
    #[error("listener {listener}: {source}")]
    Store {
        /// Name of the listener.
        listener: String,
        /// The store's error.
        source: TlsError,
    },
    /// The keys for validating OAUTHBEARER tokens cannot be loaded.
    #[error("listener {listener}: failed to load the token signing keys: {source}")]
    SigningKeys {
        /// Name of the listener.
        listener: String,
        /// The endpoint's error.
        source: EndpointError,
    },
}

/// The reason a connection was closed, logged together with the client's address.
#[derive(Debug, thiserror::Error)]
pub(super) enum CloseReason {
    #[error("the client disconnected")]
    Disconnected,
    #[error("idle for {} ms (connections.max.idle.ms)", .0.as_millis())]
    Idle(Duration),
    #[error("I/O error: {0}")]
    Io(#[source] io::Error),
    #[error("the client disconnected in the middle of a request")]
    TruncatedRequest,
    #[error("authentication did not complete within {} ms", .0.as_millis())]
    AuthTimeout(Duration),
    #[error(
        "evicted before authenticating because the connection limit was reached (max.connections, \
         max.connections.per.ip)"
    )]
    Evicted,
    #[error("timed out after {} ms reading a request", .0.as_millis())]
    ReadTimeout(Duration),
    #[error("timed out after {} ms writing a response", .0.as_millis())]
    WriteTimeout(Duration),
    #[error("the client uses TLS, but this listener does not; check the client's security.protocol")]
    UnexpectedTls,
    #[error(
        "invalid request size of {size} bytes (limit: {limit}); check that this is a Kafka client whose \
         security.protocol matches the listener"
    )]
    FrameSize { size: i64, limit: u32 },
    #[error("TLS negotiation failed: {}", explain(.0))]
    Tls(#[source] rustls::Error),
    #[error("failed to parse the subject of the client certificate: {0}")]
    InvalidSubject(x509_cert::der::Error),
    #[error("no rule in ssl.principal.mapping.rules matches the certificate subject {0}")]
    UnmappedSubject(String),
    #[error("malformed request: {0}")]
    Malformed(#[from] WireError),
    #[error("unsupported request: {api} version {version}")]
    UnsupportedApi { api: &'static str, version: i16 },
    #[error("unexpected {api} request before authentication")]
    NotAuthenticated { api: &'static str },
    #[error("SASL authentication failed: {0}")]
    AuthFailed(String),
    #[error(
        "the client did not re-authenticate before its SASL session expired (connections.max.reauth.ms, or the \
         lifetime of its token)"
    )]
    SessionExpired,
    #[error("the client's token has expired")]
    TokenExpired,
    #[error("the password or token that the client used during this node's startup is no longer valid")]
    CredentialRevoked,
    #[error(
        "{principal} sent a request before this node loaded the ACLs, when only super users are served; add \
         the principals of all controllers to super.users"
    )]
    AclsNotLoaded { principal: String },
    #[error("failed to encode the response: {0}")]
    Encode(#[from] EncodeError),
}

/// Formats a server-side TLS error with the configuration key to check.
fn explain(error: &rustls::Error) -> String {
    use rustls::Error as E;
    let hint = match error {
        E::InvalidMessage(_) => {
            "; the client may not be using TLS, so set its security.protocol to SSL or SASL_SSL"
        }
        E::NoCertificatesPresented => {
            "; ssl.client.auth is required, so set ssl.keystore.location on the client"
        }
        E::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature) => {
            "; the client certificate is not signed by a CA in this listener's ssl.truststore.location"
        }
        E::AlertReceived(_) => {
            "; check that the client trusts this node's certificate and connects to a host name in it"
        }
        _ => "",
    };
    describe_tls_error(error) + hint
}

impl CloseReason {
    /// Returns whether this is a normal way for a connection to end.
    pub(super) fn is_normal(&self) -> bool {
        matches!(self, CloseReason::Disconnected | CloseReason::Idle(_))
    }
}

impl From<io::Error> for CloseReason {
    fn from(error: io::Error) -> CloseReason {
        match tls_error(&error) {
            Some(tls) => CloseReason::Tls(tls),
            None if is_closed_by_peer(&error) => CloseReason::Disconnected,
            None => CloseReason::Io(error),
        }
    }
}
