//! The result of handling a request.

use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{AnyResponse, ErrorCode};
use kraft_bridge_protocol::wire::STRING_BYTES_MAX;

/// Records to append, and the response to send once they are committed.
#[derive(Debug, PartialEq)]
pub struct Decision {
    /// Record batches. Each is appended atomically.
    pub batches: Vec<BatchBuilder>,
    /// The response. It may depend on earlier records that are not committed yet.
    pub response: AnyResponse,
}

/// Error code and message for a request or for one of its entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ApiError {
    pub(crate) code: ErrorCode,
    pub(crate) message: Option<String>,
}

impl ApiError {
    /// Creates an error with a message. The message may quote the request, so it is truncated to fit in a
    /// response.
    pub(crate) fn new(code: ErrorCode, message: impl Into<String>) -> ApiError {
        let mut message: String = message.into();
        message.truncate(message.floor_char_boundary(STRING_BYTES_MAX));
        ApiError {
            code,
            message: Some(message),
        }
    }
}

impl From<ErrorCode> for ApiError {
    fn from(code: ErrorCode) -> ApiError {
        ApiError { code, message: None }
    }
}

/// Creates an `INVALID_REQUEST` error.
pub(crate) fn invalid_request(message: impl Into<String>) -> ApiError {
    ApiError::new(ErrorCode::InvalidRequest, message)
}

/// Creates an `INVALID_CONFIG` error.
pub(crate) fn invalid_config(message: impl Into<String>) -> ApiError {
    ApiError::new(ErrorCode::InvalidConfig, message)
}
