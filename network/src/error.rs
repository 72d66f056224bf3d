//! What can go wrong between a client and a quorum. Each says what to do, and none a password.

use std::io;
use std::time::Duration;

use kraft_bridge_protocol::messages::EncodeError;
use kraft_bridge_protocol::rpc::{ErrorCode, ResponseError};
use tokio_rustls::rustls;

use crate::tls::explain;

/// Why one server could not be asked. Follows the server's name.
#[derive(Debug, thiserror::Error)]
pub enum ConnectionError {
    #[error("can't be looked up ({0})")]
    Name(#[source] io::Error),
    #[error("takes no connections ({0})")]
    Connect(#[source] io::Error),
    #[error("gave no answer within {} ms (request.timeout.ms)", .0.as_millis())]
    Timeout(Duration),
    #[error("was not connected to within {} ms", .0.as_millis())]
    NotOpened(Duration),
    #[error("hung up: is security.protocol that of this listener, and is the server well?")]
    HungUp,
    #[error("can't be talked to any more ({0})")]
    Broken(#[source] io::Error),
    #[error("hung up in the TLS handshake: does this listener speak TLS at all?")]
    HungUpInHandshake,
    #[error("answers in TLS: set security.protocol to SSL or SASL_SSL")]
    SpeaksTls,
    #[error("can't be named in TLS: {0}")]
    TlsName(String),
    #[error("and we can't agree on TLS: {}", explain(.0))]
    Tls(rustls::Error),
    #[error(
        "announces {0} bytes at once, which no controller does: is this a listener of Kafka, and without TLS?"
    )]
    Length(i64),
    #[error("can't be understood: {0}")]
    Response(#[from] ResponseError),
    #[error("can't be asked: {0}")]
    Request(#[from] EncodeError),
    #[error("answers {0} when asked for its versions")]
    Versions(ErrorCode),
    /// The server can't be asked this at all, or not without losing what may not be lost.
    #[error(
        "speaks {api} in versions {theirs}, of which none {}",
        .lacks.map_or_else(|| "is known here".to_owned(), |field| format!("can say {field}"))
    )]
    NoCommonVersion {
        /// The request.
        api: &'static str,
        /// Versions of it that the server speaks.
        theirs: String,
        /// The field that is set and that none of them has; `None` if no version is known here.
        lacks: Option<&'static str>,
    },
    #[error("sends what nobody asked for: is this a listener of Kafka?")]
    Unasked,
    #[error("serves no checkpoints: name a listener of a controller, not of a broker")]
    NoController,
    #[error("takes no login by {wanted}, but by {offered}: set sasl.mechanism accordingly")]
    Mechanism { wanted: &'static str, offered: String },
    #[error("refuses the login of {user:?}: {problem}")]
    LoginRefused { user: String, problem: String },
    #[error("can't be logged in to: {0}")]
    Login(String),
}

impl ConnectionError {
    /// Whether the server has seen nothing of the request, so that the connection is as good as before.
    pub(super) fn was_not_sent(&self) -> bool {
        matches!(self, Self::NoCommonVersion { .. } | Self::Request(_))
    }

    /// Whether the other side ended a connection that stood: it has gone, or does not want us.
    pub(super) fn is_loss(&self) -> bool {
        matches!(self, Self::HungUp | Self::Broken(_))
    }

    /// Returns true if a retry with the same configuration would fail again.
    pub fn is_permanent(&self) -> bool {
        use ConnectionError as E;
        match self {
            E::HungUpInHandshake
            | E::SpeaksTls
            | E::TlsName(_)
            | E::Tls(_)
            | E::Length(_)
            | E::Unasked
            | E::Versions(_)
            | E::NoCommonVersion { .. }
            | E::NoController
            | E::Mechanism { .. }
            | E::LoginRefused { .. }
            | E::Login(_)
            | E::Request(_) => true,
            E::Name(_)
            | E::Connect(_)
            | E::Timeout(_)
            | E::NotOpened(_)
            | E::HungUp
            | E::Broken(_)
            | E::Response(_) => false,
        }
    }
}

impl From<io::Error> for ConnectionError {
    /// What a failed read or write means on a connection that stands.
    fn from(error: io::Error) -> ConnectionError {
        let tls = error
            .get_ref()
            .and_then(|inner| inner.downcast_ref::<rustls::Error>());
        match (tls, error.kind()) {
            (Some(tls), _) => ConnectionError::Tls(tls.clone()),
            (
                None,
                io::ErrorKind::UnexpectedEof
                | io::ErrorKind::ConnectionReset
                | io::ErrorKind::ConnectionAborted
                | io::ErrorKind::BrokenPipe,
            ) => ConnectionError::HungUp,
            _ => ConnectionError::Broken(error),
        }
    }
}
