//! A live ensemble that stays open, for who waits for every answer.

use std::collections::BTreeSet;

use tokio::runtime::Runtime;

use super::follow::Follower;
use super::live::runtime;
use super::options::ConnectOptions;
use crate::capture::{CaptureError, Summary};
use crate::znode::ZnodeSink;

/// An ensemble whose changes are followed.
pub struct FollowedEnsemble {
    runtime: Runtime,
    follower: Follower,
}

impl FollowedEnsemble {
    /// Opens a session. Must not be called from within an asynchronous runtime: it has its own.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] when no server can be reached, or none lets us in.
    pub fn open(options: ConnectOptions) -> Result<FollowedEnsemble, CaptureError> {
        let runtime = runtime(&options)?;
        let follower = runtime.block_on(Follower::open(options))?;
        Ok(FollowedEnsemble { runtime, follower })
    }

    /// See [`Follower::read`].
    ///
    /// # Errors
    ///
    /// As there.
    pub fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<Summary, CaptureError> {
        self.runtime.block_on(self.follower.read(sink))
    }

    /// See [`Follower::catch_up`].
    ///
    /// # Errors
    ///
    /// As there.
    pub fn catch_up(
        &mut self,
        again: &BTreeSet<String>,
        sink: &mut dyn ZnodeSink,
    ) -> Result<Summary, CaptureError> {
        self.runtime.block_on(self.follower.catch_up(again, sink))
    }

    /// Ends the session, so that the servers need not wait for it to expire.
    pub fn close(self) {
        self.runtime.block_on(self.follower.close());
    }
}
