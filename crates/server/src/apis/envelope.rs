//! Envelope requests, in which a broker forwards a request on behalf of a client.
//!
//! Source: KIP-590.

use std::net::{IpAddr, SocketAddr};

use kraft_bridge_network::listener::RequestContext;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, Api, EnvelopeRequest, EnvelopeResponse, ErrorCode, ForwardedPrincipal,
    RequestHeader,
};
use kraft_bridge_protocol::wire::{Blob, Reader};

/// The contents of an envelope.
pub(super) struct ForwardedRequest {
    /// The original client, with the address that the broker saw.
    pub(super) context: RequestContext,
    /// The header of the inner request.
    pub(super) header: RequestHeader,
    /// The inner request.
    pub(super) request: AnyRequest,
}

/// Decodes an envelope from an authorized broker.
///
/// # Errors
///
/// Returns the error code for the envelope response.
pub(super) fn decode(
    broker: &RequestContext,
    envelope: &EnvelopeRequest,
) -> Result<ForwardedRequest, ErrorCode> {
    let (principal, is_authenticated) = principal(envelope)?;
    let mut reader = Reader::for_frame(&envelope.request_data.0);
    let header = RequestHeader::decode(&mut reader).map_err(|_| ErrorCode::InvalidRequest)?;
    let api = Api::from_key(header.api_key).ok_or(ErrorCode::InvalidRequest)?;
    if !api.is_forwardable {
        return Err(ErrorCode::InvalidRequest);
    }
    let versions = api.known.as_ref();
    if !versions.is_some_and(|versions| versions.contains(&header.api_version)) {
        return Err(ErrorCode::UnsupportedVersion);
    }
    let request = AnyRequest::decode(&header, &mut reader).map_err(|_| ErrorCode::InvalidRequest)?;
    let mut context = broker.clone();
    context.address = address(&envelope.client_host_address.0).ok_or(ErrorCode::InvalidRequest)?;
    context.principal = principal;
    context.is_authenticated = is_authenticated;
    context.is_forwarded = true;
    context.client_id.clone_from(&header.client_id);
    Ok(ForwardedRequest {
        context,
        header,
        request,
    })
}

/// Wraps a response in an envelope response, encoded as the original client expects it.
pub(super) fn wrap_response(header: &RequestHeader, response: &AnyResponse) -> EnvelopeResponse {
    match response.frame(header.api_version, header.correlation_id) {
        Ok(frame) => EnvelopeResponse {
            response_data: Some(Blob(frame[LENGTH_BYTES..].to_vec())),
            ..Default::default()
        },
        Err(error) => {
            tracing::error!(%error, ?header, "Failed to encode the response to a forwarded request");
            error_response(ErrorCode::UnknownServerError)
        }
    }
}

/// Builds the response to an envelope whose request was not handled.
pub(super) fn error_response(error_code: ErrorCode) -> EnvelopeResponse {
    EnvelopeResponse {
        error_code,
        ..Default::default()
    }
}

/// Size of a frame's length prefix, which envelopes omit.
const LENGTH_BYTES: usize = 4;

/// Returns the client's principal, and whether it authenticated without a delegation token.
fn principal(envelope: &EnvelopeRequest) -> Result<(String, bool), ErrorCode> {
    let data = envelope
        .request_principal
        .as_ref()
        .ok_or(ErrorCode::PrincipalDeserializationFailure)?;
    let principal = ForwardedPrincipal::decode_data(&data.0);
    let principal = principal.map_err(|error| {
        tracing::warn!(
            %error,
            "Rejected a forwarded request with an unknown principal format; check the broker's \
             principal.builder.class"
        );
        ErrorCode::PrincipalDeserializationFailure
    })?;
    let name = format!("{}:{}", principal.principal_type, principal.name);
    Ok((name, !principal.token_authenticated))
}

/// Parses the client address. The port is 0, since envelopes do not contain it.
fn address(bytes: &[u8]) -> Option<SocketAddr> {
    let ip: IpAddr = match bytes.len() {
        4 => <[u8; 4]>::try_from(bytes).ok()?.into(),
        16 => <[u8; 16]>::try_from(bytes).ok()?.into(),
        _ => return None,
    };
    Some(SocketAddr::new(ip, 0))
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::messages::Message;
    use kraft_bridge_protocol::rpc::{
        AddRaftVoterRequest, RemoveRaftVoterRequest, UnregisterBrokerRequest, UnregisterControllerRequest,
        VoteRequest,
    };

    use super::*;

    fn broker() -> RequestContext {
        RequestContext::for_test("User:broker", None)
    }

    /// Builds the envelope that a broker sends for `User:alice`.
    fn envelope(request: &AnyRequest) -> EnvelopeRequest {
        let principal = ForwardedPrincipal {
            principal_type: "User".to_owned(),
            name: "alice".to_owned(),
            ..Default::default()
        };
        // The data starts with its version.
        let mut data = vec![0, 0];
        principal.encode(0, &mut data).unwrap();
        let frame = request.frame(0, 7, Some("tool")).unwrap();
        EnvelopeRequest {
            request_data: Blob(frame[LENGTH_BYTES..].to_vec()),
            request_principal: Some(Blob(data)),
            client_host_address: Blob(vec![10, 0, 0, 1]),
            ..Default::default()
        }
    }

    #[test]
    fn quorum_admin_requests_can_be_forwarded() {
        for request in [
            AnyRequest::AddRaftVoter(AddRaftVoterRequest::default()),
            AnyRequest::RemoveRaftVoter(RemoveRaftVoterRequest::default()),
            AnyRequest::UnregisterBroker(UnregisterBrokerRequest::default()),
            AnyRequest::UnregisterController(UnregisterControllerRequest::default()),
        ] {
            let forwarded = decode(&broker(), &envelope(&request))
                .map(|forwarded| (forwarded.context.principal, forwarded.request));
            assert_eq!(forwarded, Ok(("User:alice".to_owned(), request)));
        }
    }

    #[test]
    fn inter_node_requests_cannot_be_forwarded() {
        let request = AnyRequest::Vote(VoteRequest::default());
        let forwarded = decode(&broker(), &envelope(&request)).map(|forwarded| forwarded.request);
        assert_eq!(forwarded, Err(ErrorCode::InvalidRequest));
    }
}
