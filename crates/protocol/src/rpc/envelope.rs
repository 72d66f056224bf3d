//! Envelope: a client request that a broker forwards unchanged to the active controller.
//!
//! Source: KIP-590.

use super::ErrorCode;
use crate::messages::Message;
use crate::wire::{Blob, Reader, Wire, WireError};

crate::messages! {
    /// Wraps a forwarded request.
    ///
    /// Source: `EnvelopeRequest.json`, Kafka 4.3.
    EnvelopeRequest (key 58, versions 0..=0) -> EnvelopeResponse {
        /// The embedded request header and body, without the length prefix.
        request_data: Blob, since 0;
        /// The client principal, serialized by the broker's principal builder.
        request_principal: Option<Blob>, since 0;
        /// The client's IP address, as 4 or 16 bytes.
        client_host_address: Blob, since 0;
    }

    /// Wraps the response to a forwarded request.
    ///
    /// Source: `EnvelopeResponse.json`, Kafka 4.3.
    EnvelopeResponse (key 58, versions 0..=0) {
        /// The embedded response header and body, without the length prefix.
        response_data: Option<Blob>, since 0;
        /// The envelope's error code. Errors of the embedded request are in the embedded response.
        error_code: ErrorCode = ErrorCode::None, since 0;
    }
}

crate::messages! {
    /// The principal of a forwarded request. Kafka's default principal builder writes it after an int16
    /// version.
    ///
    /// Source: `DefaultPrincipalData.json`, Kafka 4.3.
    ForwardedPrincipal (versions 0..=0, flexible since 0) {
        /// The principal type, such as `User`.
        principal_type: String, since 0;
        /// The principal name.
        name: String, since 0;
        /// Whether the client authenticated with a delegation token.
        token_authenticated: bool, since 0;
    }
}

impl ForwardedPrincipal {
    /// Decodes the `request_principal` of an envelope.
    ///
    /// # Errors
    ///
    /// Returns [`WireError`] if a principal builder with a different format wrote the bytes.
    pub fn decode_data(bytes: &[u8]) -> Result<ForwardedPrincipal, WireError> {
        let mut reader = Reader::new(bytes);
        let version = i16::read(&mut reader, "version")?;
        let principal = ForwardedPrincipal::decode(version, &mut reader)?;
        reader.finish()?;
        Ok(principal)
    }
}
