//! The consumer of a stream of znodes.

use super::Znode;

/// Receiver of the znodes that a [`crate::capture::Capture`] reads.
pub trait ZnodeSink {
    /// Handles a new or changed znode. A later delivery replaces an earlier one.
    ///
    /// # Errors
    ///
    /// Only if the sink itself fails, for example on a full disk. A malformed payload is a finding, not an
    /// error.
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError>;

    /// Handles the deletion of a previously delivered znode and its subtree. Descendants are reported too.
    ///
    /// # Errors
    ///
    /// Same as [`ZnodeSink::znode`].
    fn deleted(&mut self, path: &str) -> Result<(), SinkError>;

    /// Receives an estimate of the number of znodes. Used only for progress reporting.
    fn size_hint(&mut self, _znodes: u64) {}

    /// Handles a znode that exists but could not be read. `reason` gives the cause and the remedy.
    ///
    /// # Errors
    ///
    /// Same as [`ZnodeSink::znode`].
    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError>;
}

/// A fatal error in a [`ZnodeSink`].
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct SinkError(#[from] pub Box<dyn std::error::Error + Send + Sync>);
