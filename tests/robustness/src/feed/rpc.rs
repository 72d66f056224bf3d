//! Entry points for quorum requests and responses, and for the observer that handles fetch responses.

use std::time::Duration;

use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, Api, RequestHeader};
use kraft_bridge_protocol::wire::{Reader, WireError};
use kraft_bridge_raft::observer::{Observer, ObserverError, ObserverOptions};
use kraft_bridge_raft::storage::batch_reader::Entry;

use super::{ENCODED_BYTES_MAX, Outcome, check_wire_error};

/// Size of a frame's length prefix.
const FRAME_LENGTH_BYTES: usize = 4;

/// Decodes a request of any version, with its header, and checks that it round-trips.
///
/// # Errors
///
/// Returns the decoder's error message.
pub fn request(bytes: &[u8]) -> Outcome {
    let (header, request) = decode_request(bytes).map_err(check_wire_error)?;
    if bytes.len() > ENCODED_BYTES_MAX {
        return Ok(());
    }
    let encode = |request: &AnyRequest| {
        let client_id = header.client_id.as_deref();
        request
            .frame(header.api_version, header.correlation_id, client_id)
            .unwrap()
    };
    let frame = encode(&request);
    let (decoded_header, decoded) = decode_request(&frame[FRAME_LENGTH_BYTES..]).unwrap();
    assert_eq!(decoded_header, header);
    match request {
        // Compare bytes, because a quota may be NaN.
        AnyRequest::AlterClientQuotas(_) => assert_eq!(encode(&decoded), frame),
        _ => assert_eq!(decoded, request),
    }
    Ok(())
}

fn decode_request(content: &[u8]) -> Result<(RequestHeader, AnyRequest), WireError> {
    let mut reader = Reader::for_frame(content);
    let header = RequestHeader::decode(&mut reader)?;
    let request = AnyRequest::decode(&header, &mut reader)?;
    Ok((header, request))
}

/// Decodes a response and checks that it round-trips. The input is the API key, the version (one byte each)
/// and the body. Fetch and FetchSnapshot responses are also passed to an observer.
///
/// # Errors
///
/// Returns the decoder's or the observer's error message.
pub fn response(bytes: &[u8]) -> Outcome {
    let [api_key, version, body @ ..] = bytes else {
        return Err("missing API key and version".to_owned());
    };
    let (api_key, version) = (i16::from(*api_key), i16::from(*version));
    let response = AnyResponse::decode(api_key, version, &mut Reader::new(body)).map_err(check_wire_error)?;
    if body.len() <= ENCODED_BYTES_MAX {
        let frame = response.frame(version, 0).unwrap();
        let body = &frame[FRAME_LENGTH_BYTES + response_header_bytes(api_key, version)..];
        let decoded = AnyResponse::decode(api_key, version, &mut Reader::new(body)).unwrap();
        assert_eq!(decoded, response);
    }
    observe(&response)
}

/// Returns the size of a response header without tagged fields. ApiVersions never has a tag section.
pub(crate) fn response_header_bytes(api_key: i16, version: i16) -> usize {
    let api = Api::from_key(api_key).unwrap();
    if version >= api.flexible_since && api.name != "ApiVersions" {
        5
    } else {
        4
    }
}

fn observe(response: &AnyResponse) -> Outcome {
    let server = Endpoint {
        host: "c1".to_owned(),
        port: 9093,
    };
    let mut observer = Observer::new(ObserverOptions {
        servers: vec![server.clone()],
        cluster_id: None,
        timeout: Duration::from_secs(1),
    });
    let now = Duration::ZERO;
    let each = |_, _: Entry<'_>| Ok::<_, ObserverError>(());
    let result = match response {
        AnyResponse::Fetch(response) => observer.handle_fetch_response(now, &server, response, each),
        AnyResponse::FetchSnapshot(response) => {
            observer.handle_snapshot_response(now, &server, response, each)
        }
        _ => Ok(()),
    };
    match result.and_then(|()| observer.next(now).map(|_| ())) {
        Err(error @ (ObserverError::Read(_) | ObserverError::InvalidResponse { .. })) => {
            let text = error.to_string();
            assert!(text.contains("c1:9093"), "{text:?} does not name the server");
            Err(text)
        }
        // An error response is a valid response.
        Ok(()) | Err(_) => Ok(()),
    }
}
