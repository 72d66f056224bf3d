//! The minimal set of ZooKeeper operations that the controller needs.

use std::borrow::Cow;

use super::error::{WriteError, ZnodeConflict};
use crate::capture::CaptureError;
use crate::znode::ZnodeOp;

/// A znode's data and data version, or `None` if it does not exist.
pub type VersionedData = Option<(Vec<u8>, i32)>;

/// An ensemble that a controller writes to.
///
/// Requests are executed and completed in the order in which they were sent.
pub trait Ensemble {
    /// Reads znodes after a sync. No result is older than the previous one.
    fn read<const N: usize>(
        &self,
        paths: [&'static str; N],
    ) -> impl Future<Output = Result<[VersionedData; N], ReadFailure>>;

    /// Returns those of `paths` that do not exist, or `None` if a response was lost.
    fn missing(&self, paths: &[&'static str]) -> impl Future<Output = Option<Vec<&'static str>>>;

    /// Sends the request before returning, so that requests stay in order. The future awaits the response.
    fn send(&self, writes: &[MultiOp<'_>]) -> impl Future<Output = MultiOutcome> + use<'_, Self>;

    /// Reconnects after lost requests, and syncs the server with everything committed so far.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if no server is reachable.
    fn recover(&mut self) -> impl Future<Output = Result<(), CaptureError>>;

    /// Checks that this session's znodes get the same ACLs as the brokers'. An ensemble without ACLs passes.
    ///
    /// # Errors
    ///
    /// [`WriteError::Rejected`] if they do not, and [`WriteError::Unreachable`].
    fn check_ownership(&mut self) -> impl Future<Output = Result<(), WriteError>> {
        async { Ok(()) }
    }

    /// Closes the session, so that the servers need not wait for it to expire.
    fn close(self) -> impl Future<Output = ()>;
}

/// A write or a version check in an atomic multi.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MultiOp<'a> {
    /// Checks that the znode has this data version.
    Check(&'static str, i32),
    /// Sets the znode's data if it has this data version.
    Replace(&'static str, i32, Cow<'a, [u8]>),
    /// An operation from a plan.
    Planned(Cow<'a, ZnodeOp>),
}

impl MultiOp<'_> {
    /// Converts any borrowed data to owned data.
    pub fn into_owned(self) -> MultiOp<'static> {
        match self {
            MultiOp::Check(path, version) => MultiOp::Check(path, version),
            MultiOp::Replace(path, version, data) => {
                MultiOp::Replace(path, version, Cow::Owned(data.into_owned()))
            }
            MultiOp::Planned(operation) => MultiOp::Planned(Cow::Owned(operation.into_owned())),
        }
    }
}

/// The reason that a read failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReadFailure {
    /// The session's principal may not read this znode.
    Denied(&'static str),
    /// No response was received.
    Lost(String),
}

/// The outcome of a multi.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MultiOutcome {
    /// Applied.
    Applied,
    /// Not applied: one of its operations failed.
    Failed(WriteFailure),
    /// Not applied: the request was rejected before execution.
    Rejected(WriteFailure),
    /// No response: it may have been applied, or may still be.
    Lost(String),
}

/// The failed operation of a multi, and the cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WriteFailure {
    /// Zero-based index of the operation.
    pub index: usize,
    /// The cause of the failure.
    pub cause: FailureCause,
}

/// The reason that an operation failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FailureCause {
    /// The tree differs from what the operation assumed.
    Conflict(ZnodeConflict),
    /// The ensemble rejects the operation. Contains the reason and the fix.
    Rejected(String),
}
