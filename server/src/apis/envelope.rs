//! Envelopes: a client's request that a broker hands on, in the client's name.
//!
//! Source: KIP-590.

use std::net::{IpAddr, SocketAddr};

use kraft_bridge_network::listener::Caller;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, Api, EnvelopeRequest, EnvelopeResponse, ErrorCode, ForwardedPrincipal,
    RequestHeader,
};
use kraft_bridge_protocol::wire::{Blob, Reader};

/// APIs that brokers hand on, as far as they are served here.
const FORWARDED: [&str; 20] = [
    "CreateTopics",
    "DeleteTopics",
    "CreatePartitions",
    "AlterPartitionReassignments",
    "ListPartitionReassignments",
    "ElectLeaders",
    "IncrementalAlterConfigs",
    "AlterConfigs",
    "AlterClientQuotas",
    "AlterUserScramCredentials",
    "CreateAcls",
    "DeleteAcls",
    "CreateDelegationToken",
    "RenewDelegationToken",
    "ExpireDelegationToken",
    "DescribeQuorum",
    "UpdateFeatures",
    "UnregisterBroker",
    "AddRaftVoter",
    "RemoveRaftVoter",
];

/// What was in an envelope.
pub(super) struct Opened {
    /// The client, with the address that its broker saw.
    pub(super) caller: Caller,
    /// Header of its request.
    pub(super) header: RequestHeader,
    /// Its request.
    pub(super) request: AnyRequest,
}

/// Opens an envelope that a broker may send.
///
/// # Errors
///
/// The error that the envelope is answered with.
pub(super) fn open(broker: &Caller, envelope: &EnvelopeRequest) -> Result<Opened, ErrorCode> {
    let (principal, is_authenticated) = principal(envelope)?;
    let mut reader = Reader::of_frame(&envelope.request_data.0);
    let header = RequestHeader::decode(&mut reader).map_err(|_| ErrorCode::InvalidRequest)?;
    let api = Api::of(header.api_key).ok_or(ErrorCode::InvalidRequest)?;
    if !FORWARDED.contains(&api.name) {
        return Err(ErrorCode::InvalidRequest);
    }
    let is_known = api
        .versions()
        .is_some_and(|versions| (versions.min_version..=versions.max_version).contains(&header.api_version));
    if !is_known {
        return Err(ErrorCode::UnsupportedVersion);
    }
    let request = AnyRequest::decode(&header, &mut reader).map_err(|_| ErrorCode::InvalidRequest)?;
    let mut caller = broker.clone();
    caller.address = address(&envelope.client_host_address.0).ok_or(ErrorCode::InvalidRequest)?;
    caller.principal = principal;
    caller.is_authenticated = is_authenticated;
    caller.is_forwarded = true;
    caller.client_id.clone_from(&header.client_id);
    Ok(Opened {
        caller,
        header,
        request,
    })
}

/// The answer to an envelope: the inner one as its client reads it.
pub(super) fn seal(header: &RequestHeader, answer: &AnyResponse) -> EnvelopeResponse {
    match answer.frame(header.api_version, header.correlation_id) {
        Ok(frame) => EnvelopeResponse {
            response_data: Some(Blob(frame[LENGTH_BYTES..].to_vec())),
            ..Default::default()
        },
        Err(error) => {
            tracing::error!(%error, ?header, "an answer cannot be written");
            failed(ErrorCode::UnknownServerError)
        }
    }
}

/// The answer to an envelope whose request was not handled.
pub(super) fn failed(error_code: ErrorCode) -> EnvelopeResponse {
    EnvelopeResponse {
        error_code,
        ..Default::default()
    }
}

/// A frame's length, which an envelope does without.
const LENGTH_BYTES: usize = 4;

/// The client's principal, and whether it has shown who it is by other means than a token.
fn principal(envelope: &EnvelopeRequest) -> Result<(String, bool), ErrorCode> {
    let data = envelope
        .request_principal
        .as_ref()
        .ok_or(ErrorCode::PrincipalDeserializationFailure)?;
    let principal = ForwardedPrincipal::decode_data(&data.0);
    let principal = principal.map_err(|error| {
        tracing::warn!(
            %error,
            "a broker names a client in a form of its own (principal.builder.class): nothing is done that it asks for"
        );
        ErrorCode::PrincipalDeserializationFailure
    })?;
    let name = format!("{}:{}", principal.principal_type, principal.name);
    Ok((name, !principal.token_authenticated))
}

/// Without a port, which an envelope does not tell.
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
    use std::ops::RangeInclusive;

    use kraft_bridge_network::listener::Rights;
    use kraft_bridge_protocol::messages::Message;
    use kraft_bridge_protocol::rpc::{
        APIS, AddRaftVoterRequest, RemoveRaftVoterRequest, UnregisterBrokerRequest, VoteRequest,
    };

    use super::*;

    fn broker() -> Caller {
        Caller::at_controller("User:broker", Rights::Unlimited)
    }

    /// What a broker sends for `User:alice`.
    fn envelope(request: &AnyRequest) -> EnvelopeRequest {
        let principal = ForwardedPrincipal {
            principal_type: "User".to_owned(),
            name: "alice".to_owned(),
            ..Default::default()
        };
        // Behind its version.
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
    fn tools_change_the_quorum_by_way_of_brokers() {
        for request in [
            AnyRequest::AddRaftVoter(AddRaftVoterRequest::default()),
            AnyRequest::RemoveRaftVoter(RemoveRaftVoterRequest::default()),
            AnyRequest::UnregisterBroker(UnregisterBrokerRequest::default()),
        ] {
            let opened =
                open(&broker(), &envelope(&request)).map(|opened| (opened.caller.principal, opened.request));
            assert_eq!(opened, Ok(("User:alice".to_owned(), request)));
        }
    }

    /// A broker offers its clients only what its controller reads, too.
    #[test]
    fn clients_of_any_age_are_heard_that_brokers_know() {
        let first =
            |versions: &Option<RangeInclusive<i16>>| versions.as_ref().map(|versions| *versions.start());
        for api in APIS.iter().filter(|api| FORWARDED.contains(&api.name)) {
            assert_eq!(first(&api.known), first(&api.kafka_3_9), "{}", api.name);
        }
    }

    #[test]
    fn what_is_between_nodes_alone_is_handed_on_for_nobody() {
        let request = AnyRequest::Vote(VoteRequest::default());
        let opened = open(&broker(), &envelope(&request)).map(|opened| opened.request);
        assert_eq!(opened, Err(ErrorCode::InvalidRequest));
    }
}
