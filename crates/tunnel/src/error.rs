//! The reasons that a connection cannot be opened.

use std::io::{self, ErrorKind};

/// The step at which a connection attempt failed.
#[derive(Debug, thiserror::Error)]
pub enum DialError {
    /// The host name could not be resolved.
    #[error(transparent)]
    Resolve(io::Error),
    /// No address accepted the connection.
    #[error(transparent)]
    Connect(io::Error),
    /// The tunnel failed, so nothing is known about the server. It has no error kind that could suggest otherwise.
    #[error("the tunnel to the container network failed: {0}")]
    Tunnel(String),
}

impl DialError {
    pub(crate) fn tunnel(reason: impl ToString) -> DialError {
        DialError::Tunnel(reason.to_string())
    }

    /// Returns true if the host responded that the port is closed.
    pub fn is_refused(&self) -> bool {
        matches!(self, DialError::Connect(error) if error.kind() == ErrorKind::ConnectionRefused)
    }

    /// Returns true if the host did not respond in time.
    pub fn is_timeout(&self) -> bool {
        matches!(self, DialError::Connect(error) if error.kind() == ErrorKind::TimedOut)
    }
}

impl From<DialError> for io::Error {
    fn from(error: DialError) -> io::Error {
        match error {
            DialError::Resolve(error) | DialError::Connect(error) => error,
            DialError::Tunnel(_) => io::Error::other(error),
        }
    }
}
