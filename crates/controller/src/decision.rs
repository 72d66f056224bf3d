//! The result of handling a request.

use kraft_bridge_protocol::batch::BatchBuilder;
pub(crate) use kraft_bridge_protocol::rpc::ApiError;
use kraft_bridge_protocol::rpc::{AnyResponse, ErrorCode};

/// Records to append, and the response to send once they are committed.
#[derive(Debug, PartialEq)]
pub struct Decision {
    /// Record batches. Each is appended atomically.
    pub batches: Vec<BatchBuilder>,
    /// The response. It may depend on earlier records that are not committed yet.
    pub response: AnyResponse,
}

/// Creates an `INVALID_REQUEST` error.
pub(crate) fn invalid_request(message: impl Into<String>) -> ApiError {
    ApiError::new(ErrorCode::InvalidRequest, message)
}

/// Creates an `INVALID_CONFIG` error.
pub(crate) fn invalid_config(message: impl Into<String>) -> ApiError {
    ApiError::new(ErrorCode::InvalidConfig, message)
}
