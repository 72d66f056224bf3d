//! What comes of a request.

use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{AnyResponse, ErrorCode};
use kraft_bridge_protocol::wire::TEXT_BYTES_MAX;

/// What to append, and what to answer once it is committed.
#[derive(Debug, PartialEq)]
pub struct Decision {
    /// Each is appended as a whole, or not at all.
    pub batches: Vec<BatchBuilder>,
    /// The answer. It may rest on what was decided before and is not committed yet.
    pub answer: AnyResponse,
}

/// Why one thing of several that a request asks for is not done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Refusal {
    pub(crate) error: ErrorCode,
    pub(crate) message: Option<String>,
}

impl Refusal {
    /// Creates a rejection with an error message. The message can quote the request, so it is cut to fit into a response.
    pub(crate) fn new(error: ErrorCode, message: impl Into<String>) -> Refusal {
        let mut message: String = message.into();
        message.truncate(message.floor_char_boundary(TEXT_BYTES_MAX));
        Refusal {
            error,
            message: Some(message),
        }
    }
}

impl From<ErrorCode> for Refusal {
    fn from(error: ErrorCode) -> Refusal {
        Refusal { error, message: None }
    }
}
