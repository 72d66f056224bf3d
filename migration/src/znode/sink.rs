//! The consumer of a stream of znodes.

use super::Znode;

/// Receives what a [`Capture`] reads.
pub trait ZnodeSink {
    /// A znode, for the first time or anew after it changed (the later one counts).
    ///
    /// # Errors
    ///
    /// Only when the sink itself can't go on (a full disk, say); an odd payload is a finding, not an error.
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError>;

    /// A znode delivered earlier, and all below it, has been deleted since. What was below is told, too.
    ///
    /// # Errors
    ///
    /// As [`ZnodeSink::znode`].
    fn gone(&mut self, path: &str) -> Result<(), SinkError>;

    /// About so many znodes will come, as far as the source can know beforehand; for progress only.
    fn expect(&mut self, _znodes: u64) {}

    /// A znode exists but could not be read; `reason` says why and what the operator can do.
    ///
    /// # Errors
    ///
    /// As [`ZnodeSink::znode`].
    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError>;
}

/// The sink cannot take any more.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct SinkError(#[from] pub Box<dyn std::error::Error + Send + Sync>);
