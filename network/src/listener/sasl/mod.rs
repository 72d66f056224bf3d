//! Server-side SASL authentication with a user name and password (KIP-43, KIP-152).
//!
//! ```text
//!  SaslHandshake v0 ─▶ mechanism ─▶ SASL messages in raw frames
//!  SaslHandshake v1 ─▶ mechanism ─▶ SASL messages in SaslAuthenticate
//! ```

mod salt;
mod scram;

use kraft_bridge_config::{SaslConfig, SaslMechanism};
use kraft_bridge_metadata::records::ScramMechanism;
use kraft_bridge_protocol::rpc::{ErrorCode, SaslHandshakeRequest, SaslHandshakeResponse};
pub(super) use scram::ProvisionalCredential;
use scram::ScramExchange;
use sha2::{Digest, Sha256};

use super::RequestHandler;
use super::request_context::ClientIdentity;

/// The state of one client's SASL exchange.
pub(super) struct SaslServer {
    mechanism: Option<SaslMechanism>,
    scram: Option<ScramExchange>,
    /// Whether SASL messages arrive in raw frames, without a request header.
    pub(super) uses_raw_frames: bool,
}

/// The outcome of processing a client's SASL message.
pub(super) enum SaslStep {
    /// Send this challenge and wait for the next message.
    Continue(Vec<u8>),
    /// Authentication succeeded. Send this final message.
    Done {
        message: Vec<u8>,
        identity: ClientIdentity,
    },
    /// Authentication failed, with the reason for the log.
    Failed(String),
}

impl SaslServer {
    pub(super) fn new() -> SaslServer {
        SaslServer {
            mechanism: None,
            scram: None,
            uses_raw_frames: false,
        }
    }

    /// Returns whether a mechanism has been negotiated.
    pub(super) fn has_mechanism(&self) -> bool {
        self.mechanism.is_some()
    }

    /// Returns the error message for the client, which is the same for every cause.
    pub(super) fn failure_message(&self) -> String {
        let name = self.mechanism.map_or("unknown", SaslMechanism::name);
        format!("Authentication failed with SASL mechanism {name}: invalid username or password")
    }

    /// Negotiates the mechanism.
    pub(super) fn handshake(
        &mut self,
        request: &SaslHandshakeRequest,
        version: i16,
        sasl: &SaslConfig,
    ) -> SaslHandshakeResponse {
        let mechanisms = sasl.mechanisms.iter();
        let mut response = SaslHandshakeResponse {
            mechanisms: mechanisms.clone().map(|known| known.name().to_owned()).collect(),
            ..Default::default()
        };
        self.mechanism = mechanisms
            .copied()
            .find(|known| known.name() == request.mechanism);
        self.uses_raw_frames = version == 0;
        if self.mechanism.is_none() {
            response.error_code = ErrorCode::UnsupportedSaslMechanism;
        }
        response
    }

    /// Processes a SASL message from the client.
    pub(super) fn step(
        &mut self,
        message: &[u8],
        sasl: &SaslConfig,
        handler: &impl RequestHandler,
    ) -> SaslStep {
        let hash = match self.mechanism {
            None => return SaslStep::Failed("no mechanism was negotiated".to_owned()),
            Some(SaslMechanism::Plain) => return plain(message, sasl),
            Some(SaslMechanism::ScramSha256) => ScramMechanism::Sha256,
            Some(SaslMechanism::ScramSha512) => ScramMechanism::Sha512,
        };
        let result = match self.scram.take() {
            Some(scram) => scram
                .finish(message)
                .map(|(message, identity)| SaslStep::Done { message, identity }),
            None => ScramExchange::begin(message, hash, handler).map(|(message, scram)| {
                self.scram = Some(scram);
                SaslStep::Continue(message)
            }),
        };
        result.unwrap_or_else(SaslStep::Failed)
    }
}

/// Verifies `[authzid] NUL user NUL password` (RFC 4616), comparing bytes as Kafka does.
fn plain(message: &[u8], sasl: &SaslConfig) -> SaslStep {
    let parts: Vec<&[u8]> = message.split(|byte| *byte == 0).collect();
    let [authzid, user, password] = parts[..] else {
        return SaslStep::Failed("malformed PLAIN message".to_owned());
    };
    let known = std::str::from_utf8(user)
        .ok()
        .and_then(|user| sasl.plain_users.get_key_value(user));
    match known {
        _ if !authzid.is_empty() && authzid != user => {
            SaslStep::Failed("the authorization ID does not match the user name".to_owned())
        }
        Some((user, secret)) if !password.is_empty() && passwords_match(secret.0.as_bytes(), password) => {
            SaslStep::Done {
                message: Vec::new(),
                identity: ClientIdentity::for_user(user),
            }
        }
        _ => SaslStep::Failed("invalid user name or password".to_owned()),
    }
}

/// Compares hashes, so that the timing does not reveal where the passwords differ.
fn passwords_match(password: &[u8], provided: &[u8]) -> bool {
    Sha256::digest(password) == Sha256::digest(provided)
}
