//! Framing: a length prefix, a header, and a request or response body.

use bytes::Bytes;

use super::{Api, ApiVersionsRequest, Request};
use crate::messages::{EncodeError, Message, read_tags};
use crate::wire::{Reader, Wire, WireError, WireFormat};

/// The format of a header's fields, excluding its tagged section.
const NOT_FLEXIBLE: WireFormat = WireFormat {
    version: 0,
    flexible: false,
};
/// Initial buffer capacity in bytes, enough for most frames.
const INITIAL_FRAME_CAPACITY: usize = 2048;
/// An empty tagged section.
const NO_TAGS: u8 = 0;

/// A request header: version 1, or version 2 for flexible requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestHeader {
    /// The API key.
    pub api_key: i16,
    /// Version of the request and its response.
    pub api_version: i16,
    /// The correlation id, echoed in the response.
    pub correlation_id: i32,
    /// The client id, used for logging and quotas.
    pub client_id: Option<String>,
}

impl RequestHeader {
    /// Decodes the header at the start of a frame's content, leaving the reader at the body. Create the
    /// reader with [`Reader::for_frame`].
    ///
    /// # Errors
    ///
    /// Returns [`WireError`] if the header is malformed or the API is not in [`APIS`](super::APIS).
    pub fn decode(reader: &mut Reader<'_>) -> Result<RequestHeader, WireError> {
        let header = RequestHeader {
            api_key: i16::read(reader, "api_key")?,
            api_version: i16::read(reader, "api_version")?,
            correlation_id: i32::read(reader, "correlation_id")?,
            client_id: Wire::read_in(NOT_FLEXIBLE, reader, "client_id")?,
        };
        let Some(api) = Api::from_key(header.api_key) else {
            return Err(reader.out_of_range("api_key", header.api_key));
        };
        if header.api_version >= api.flexible_since {
            read_tags(reader, |_, _| Ok(false))?;
        }
        Ok(header)
    }
}

/// Encodes a request as a complete frame.
///
/// # Errors
///
/// Returns [`EncodeError`] if the version does not have a field that is set, or the frame exceeds 2 GiB.
pub fn request_frame<R: Request>(
    request: &R,
    version: i16,
    correlation_id: i32,
    client_id: Option<&str>,
) -> Result<Vec<u8>, EncodeError> {
    frame(|out| {
        i16::try_from(R::KEY).expect("API keys fit in an i16").write(out);
        version.write(out);
        correlation_id.write(out);
        client_id.map(str::to_owned).write_in(NOT_FLEXIBLE, out)?;
        if R::form(version).flexible {
            out.push(NO_TAGS);
        }
        request.encode(version, out)
    })
}

/// Encodes a response as a complete frame, at the request's version.
///
/// # Errors
///
/// See [`request_frame`].
pub fn response_frame<R: Request>(
    response: &R::Response,
    version: i16,
    correlation_id: i32,
) -> Result<Vec<u8>, EncodeError> {
    frame(|out| {
        correlation_id.write(out);
        if has_flexible_response_header::<R>(version) {
            out.push(NO_TAGS);
        }
        response.encode(version, out)
    })
}

/// ApiVersions responses always use header version 0, since the client does not know the server's versions
/// yet.
fn has_flexible_response_header<R: Request>(version: i16) -> bool {
    R::form(version).flexible && R::KEY != ApiVersionsRequest::KEY
}

fn frame(content: impl FnOnce(&mut Vec<u8>) -> Result<(), EncodeError>) -> Result<Vec<u8>, EncodeError> {
    let mut out = Vec::with_capacity(INITIAL_FRAME_CAPACITY);
    out.extend([0; 4]);
    content(&mut out)?;
    let length = out.len() - 4;
    let prefix = i32::try_from(length).map_err(|_| EncodeError::TooLong { length })?;
    out[..4].copy_from_slice(&prefix.to_be_bytes());
    Ok(out)
}

/// An error decoding a response.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ResponseError {
    /// The correlation id does not match the request.
    #[error("response has correlation id {found}, expected {expected}")]
    Correlation {
        /// The id in the request.
        expected: i32,
        /// The id in the response.
        found: i32,
    },
    /// The response is malformed.
    #[error("malformed response {0}")]
    Wire(#[from] WireError),
}

/// Decodes a frame's content as the response to the request with this version and correlation id.
///
/// # Errors
///
/// Returns [`ResponseError`] if the response is malformed or has a different correlation id.
pub fn decode_response<R: Request>(
    bytes: &Bytes,
    version: i16,
    correlation_id: i32,
) -> Result<R::Response, ResponseError> {
    let mut reader = Reader::for_response(bytes);
    let found = i32::read(&mut reader, "correlation_id")?;
    if found != correlation_id {
        return Err(ResponseError::Correlation {
            expected: correlation_id,
            found,
        });
    }
    if has_flexible_response_header::<R>(version) {
        read_tags(&mut reader, |_, _| Ok(false))?;
    }
    let response = R::Response::decode(version, &mut reader)?;
    reader.finish()?;
    Ok(response)
}
