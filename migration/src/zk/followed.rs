//! A blocking wrapper around a session that follows a live ensemble.

use std::collections::BTreeSet;

use tokio::runtime::Runtime;

use super::follow::ZkFollower;
use super::live::runtime;
use super::options::ConnectOptions;
use crate::capture::{CaptureError, CaptureSummary};
use crate::znode::ZnodeSink;

/// A blocking client that follows an ensemble's changes.
pub struct FollowedEnsemble {
    runtime: Runtime,
    follower: ZkFollower,
}

impl FollowedEnsemble {
    /// Opens a session. Must not be called from an async runtime, because it creates its own.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if no server is reachable or authentication fails.
    pub fn open(options: ConnectOptions) -> Result<FollowedEnsemble, CaptureError> {
        let runtime = runtime(&options)?;
        let follower = runtime.block_on(ZkFollower::open(options))?;
        Ok(FollowedEnsemble { runtime, follower })
    }

    /// See [`ZkFollower::read`].
    ///
    /// # Errors
    ///
    /// Same as [`ZkFollower::read`].
    pub fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError> {
        self.runtime.block_on(self.follower.read(sink))
    }

    /// See [`ZkFollower::catch_up`].
    ///
    /// # Errors
    ///
    /// Same as [`ZkFollower::catch_up`].
    pub fn catch_up(
        &mut self,
        reread: &BTreeSet<String>,
        sink: &mut dyn ZnodeSink,
    ) -> Result<CaptureSummary, CaptureError> {
        self.runtime.block_on(self.follower.catch_up(reread, sink))
    }

    /// Closes the session, so that the servers need not wait for it to expire.
    pub fn close(self) {
        self.runtime.block_on(self.follower.close());
    }
}
