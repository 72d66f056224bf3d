//! SaslHandshake and SaslAuthenticate: SASL mechanism negotiation and authentication.

use super::ErrorCode;
use crate::wire::Blob;

crate::messages! {
    /// Selects the SASL mechanism.
    ///
    /// Source: `SaslHandshakeRequest.json`, Kafka 4.3. Its versions are frozen for old clients (KAFKA-9577).
    SaslHandshakeRequest (key 17, versions 0..=1, flexible since never) -> SaslHandshakeResponse {
        /// The mechanism.
        mechanism: String, since 0;
    }

    /// The result of selecting a mechanism.
    ///
    /// Source: `SaslHandshakeResponse.json`, Kafka 4.3.
    SaslHandshakeResponse (key 17, versions 0..=1, flexible since never) {
        /// `UNSUPPORTED_SASL_MECHANISM` if the mechanism is not enabled.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The mechanisms enabled on the server.
        mechanisms: Vec<String>, since 0;
    }

    /// Carries one SASL message from the client.
    ///
    /// Source: `SaslAuthenticateRequest.json`, Kafka 4.3.
    SaslAuthenticateRequest (key 36, versions 0..=2, flexible since 2) -> SaslAuthenticateResponse {
        /// The mechanism-specific SASL message.
        auth_bytes: Blob, since 0;
    }

    /// Carries one SASL message from the server, or an error.
    ///
    /// Source: `SaslAuthenticateResponse.json`, Kafka 4.3.
    SaslAuthenticateResponse (key 36, versions 0..=2, flexible since 2) {
        /// `SASL_AUTHENTICATION_FAILED` if authentication failed.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
        /// The mechanism-specific SASL message.
        auth_bytes: Blob, since 0;
        /// Milliseconds until the client must re-authenticate, or 0 for no limit.
        session_lifetime_ms: i64, since 1;
    }
}
