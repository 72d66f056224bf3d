//! Server-side SASL authentication (KIP-43, KIP-152). Each mechanism is a module that implements
//! [`Exchange`].
//!
//! ```text
//!  SaslHandshake v0 ─▶ mechanism ─▶ SASL messages in raw frames
//!  SaslHandshake v1 ─▶ mechanism ─▶ SASL messages in SaslAuthenticate
//! ```

#[cfg(feature = "kerberos")]
mod gssapi;
mod oauth;
mod plain;
mod salt;
mod scram;

use std::pin::Pin;
use std::sync::Arc;

use kraft_bridge_config::{SaslConfig, SaslMechanism};
use kraft_bridge_metadata::records::ScramMechanism;
use kraft_bridge_protocol::rpc::{ErrorCode, SaslHandshakeRequest, SaslHandshakeResponse};
use oauth::OAuthBearer;
use plain::Plain;
pub(super) use scram::ProvisionalCredential;
use scram::Scram;

use super::RequestHandler;
use super::request_context::ClientIdentity;
use crate::oauth::TokenValidator;

/// The server side of one mechanism, for one connection. `H` is the request handler, which looks up the
/// credentials that are stored in the metadata log.
trait Exchange<H>: Send {
    /// Processes the client's next message. An error is the reason for the log; the client never sees it.
    fn step(&mut self, message: &[u8], sasl: &SaslConfig, handler: &H) -> Result<SaslStep, String>;
}

/// Starts an exchange. Returns `None` if the listener is not set up for the mechanism.
fn start<H: RequestHandler>(
    mechanism: SaslMechanism,
    tokens: Option<&Arc<TokenValidator>>,
) -> Option<Box<dyn Exchange<H>>> {
    Some(match mechanism {
        SaslMechanism::Plain => Box::new(Plain),
        SaslMechanism::ScramSha256 => Box::new(Scram::new(ScramMechanism::Sha256)),
        SaslMechanism::ScramSha512 => Box::new(Scram::new(ScramMechanism::Sha512)),
        #[cfg(feature = "kerberos")]
        SaslMechanism::Gssapi => Box::<kraft_bridge_kerberos::Acceptor>::default(),
        #[cfg(not(feature = "kerberos"))]
        SaslMechanism::Gssapi => return None,
        SaslMechanism::OAuthBearer => Box::new(OAuthBearer::new(Arc::clone(tokens?))),
    })
}

/// The state of one client's SASL authentication.
pub(super) struct SaslServer<H> {
    negotiated: Option<(SaslMechanism, Box<dyn Exchange<H>>)>,
    /// Whether SASL messages arrive in raw frames, without a request header.
    pub(super) uses_raw_frames: bool,
    /// The reason for the log, if the authentication has failed but the client has yet to send a message.
    pub(super) rejection: Option<String>,
}

/// The outcome of a SASL message, unless it ends the exchange with a failure.
pub(super) enum SaslStep {
    /// Send this challenge and wait for the next message.
    Continue(Vec<u8>),
    /// Send this challenge, and fail at the next message. `problem` is the reason for the log.
    Reject { challenge: Vec<u8>, problem: String },
    /// Process the same message again once this future has completed.
    Retry(Pin<Box<dyn Future<Output = ()> + Send>>),
    /// Authentication succeeded. Send this final message.
    Done {
        message: Vec<u8>,
        identity: ClientIdentity,
    },
}

impl<H: RequestHandler> SaslServer<H> {
    pub(super) fn new() -> SaslServer<H> {
        SaslServer {
            negotiated: None,
            uses_raw_frames: false,
            rejection: None,
        }
    }

    /// Returns the negotiated mechanism, if any.
    pub(super) fn mechanism(&self) -> Option<SaslMechanism> {
        self.negotiated.as_ref().map(|(mechanism, _)| *mechanism)
    }

    /// Returns the error message for the client, which is the same for every cause.
    pub(super) fn failure_message(&self) -> String {
        match &self.negotiated {
            Some((mechanism, _)) => {
                let (name, reason) = (mechanism.name(), mechanism.failure_reason());
                format!("Authentication failed with SASL mechanism {name}: {reason}")
            }
            None => "Authentication failed: no SASL mechanism was negotiated".to_owned(),
        }
    }

    /// Negotiates the mechanism.
    pub(super) fn handshake(
        &mut self,
        request: &SaslHandshakeRequest,
        version: i16,
        sasl: &SaslConfig,
        tokens: Option<&Arc<TokenValidator>>,
    ) -> SaslHandshakeResponse {
        let mechanisms = sasl.mechanisms.iter();
        let mut response = SaslHandshakeResponse {
            mechanisms: mechanisms.clone().map(|known| known.name().to_owned()).collect(),
            ..Default::default()
        };
        self.negotiated = mechanisms
            .copied()
            .find(|known| known.name() == request.mechanism)
            .and_then(|mechanism| Some((mechanism, start(mechanism, tokens)?)));
        self.uses_raw_frames = version == 0;
        if self.negotiated.is_none() {
            response.error_code = ErrorCode::UnsupportedSaslMechanism;
        }
        response
    }

    /// Processes a SASL message from the client. An error is the reason for the log.
    pub(super) fn step(
        &mut self,
        message: &[u8],
        sasl: &SaslConfig,
        handler: &H,
    ) -> Result<SaslStep, String> {
        if let Some(problem) = self.rejection.take() {
            return Err(problem);
        }
        match &mut self.negotiated {
            Some((_, exchange)) => exchange.step(message, sasl, handler),
            None => Err("no mechanism was negotiated".to_owned()),
        }
    }
}
