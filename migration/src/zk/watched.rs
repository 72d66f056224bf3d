//! A blocking wrapper around a session that follows a live ensemble.

use std::collections::BTreeSet;

use tokio::runtime::Runtime;

use super::live::runtime;
use super::options::ConnectOptions;
use super::watcher::ZkWatcher;
use crate::capture::{CaptureError, CaptureSummary};
use crate::znode::ZnodeSink;

/// A blocking client that follows an ensemble's changes.
pub struct WatchedEnsemble {
    runtime: Runtime,
    watcher: ZkWatcher,
}

impl WatchedEnsemble {
    /// Opens a session. Must not be called from an async runtime, because it creates its own.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if no server is reachable or authentication fails.
    pub fn open(options: ConnectOptions) -> Result<WatchedEnsemble, CaptureError> {
        let runtime = runtime(&options)?;
        let watcher = runtime.block_on(ZkWatcher::open(options))?;
        Ok(WatchedEnsemble { runtime, watcher })
    }

    /// See [`ZkWatcher::read`].
    ///
    /// # Errors
    ///
    /// Same as [`ZkWatcher::read`].
    pub fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError> {
        self.runtime.block_on(self.watcher.read(sink))
    }

    /// See [`ZkWatcher::catch_up`].
    ///
    /// # Errors
    ///
    /// Same as [`ZkWatcher::catch_up`].
    pub fn catch_up(
        &mut self,
        reread: &BTreeSet<String>,
        sink: &mut dyn ZnodeSink,
    ) -> Result<CaptureSummary, CaptureError> {
        self.runtime.block_on(self.watcher.catch_up(reread, sink))
    }

    /// Closes the session, so that the servers need not wait for it to expire.
    pub fn close(self) {
        self.runtime.block_on(self.watcher.close());
    }
}
