//! What the controller asks of an ensemble: as little as ZooKeeper's own protocol has for it.

use std::borrow::Cow;

use super::error::Found;
use crate::capture::CaptureError;
use crate::znode::Operation;

/// Payload and data version of a znode, if it is there.
pub type Payload = Option<(Vec<u8>, i32)>;

/// An ensemble that a controller writes to.
///
/// Requests are carried out in the order in which they were made, and so are they answered.
pub trait Ensemble {
    /// Reads znodes, from a server that knows all that was committed before; none of them is older than the one before it.
    fn read<const N: usize>(
        &self,
        paths: [&'static str; N],
    ) -> impl Future<Output = Result<[Payload; N], Unread>>;

    /// Which of these znodes are not there; nothing if no answer came.
    fn missing(&self, paths: &[&'static str]) -> impl Future<Output = Option<Vec<&'static str>>>;

    /// Sends a request before this returns, so that several are sent in order; what is returned waits for the answer.
    fn send(&self, writes: &[Write<'_>]) -> impl Future<Output = Outcome> + use<'_, Self>;

    /// Comes back after requests were lost, with a server that knows all that was committed until now.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] when none can be reached.
    fn recover(&mut self) -> impl Future<Output = Result<(), CaptureError>>;

    /// Ends the session, so that the servers need not wait for it to expire.
    fn close(self) -> impl Future<Output = ()>;
}

/// One of the writes that come in together or not at all, or what they rest on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Write<'a> {
    /// The znode is at this data version.
    Check(&'static str, i32),
    /// The znode is at this data version, and gets this payload.
    Replace(&'static str, i32, Cow<'a, [u8]>),
    /// As it was planned.
    Planned(Cow<'a, Operation>),
}

impl Write<'_> {
    /// The same, to keep.
    pub fn into_owned(self) -> Write<'static> {
        match self {
            Write::Check(path, version) => Write::Check(path, version),
            Write::Replace(path, version, data) => {
                Write::Replace(path, version, Cow::Owned(data.into_owned()))
            }
            Write::Planned(operation) => Write::Planned(Cow::Owned(operation.into_owned())),
        }
    }
}

/// Why znodes were not read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unread {
    /// Nobody who is logged in as we are may read this one.
    Denied(&'static str),
    /// No answer came.
    Lost(String),
}

/// What became of a request that writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It is in.
    Applied,
    /// It is not: one of its writes did not succeed.
    Refused(Refusal),
    /// It is not: it was not even tried.
    Untried(Refusal),
    /// No answer came: it may be in, or still come in.
    Lost(String),
}

/// Which write of a request did not succeed, and why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// Counted from 0.
    pub write: usize,
    /// Why.
    pub why: Why,
}

/// Why a write did not succeed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Why {
    /// Something else is there than it assumed.
    Found(Found),
    /// The ensemble does not take it. Says what to do.
    Refused(String),
}
