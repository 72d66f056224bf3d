//! The sessions of a rollback on a live ensemble.

use super::Sessions;
use crate::capture::CaptureError;
use crate::zk::{ConnectOptions, EnsembleClient, ZkWatcher};

/// A live ensemble.
#[derive(Clone, Debug)]
pub struct LiveSessions {
    /// Its address, and the brokers' credentials.
    pub options: ConnectOptions,
    /// The brokers' `zookeeper.set.acl`.
    pub sets_acls: bool,
}

impl Sessions for LiveSessions {
    type Watcher = ZkWatcher;
    type Ensemble = EnsembleClient;

    async fn open_watcher(&self) -> Result<ZkWatcher, CaptureError> {
        ZkWatcher::open(self.options.clone()).await
    }

    async fn connect(&self) -> Result<EnsembleClient, CaptureError> {
        EnsembleClient::open(self.options.clone(), self.sets_acls).await
    }
}
