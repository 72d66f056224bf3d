//! The driver's host outside of a controller: a log without other writers, and a live or in-memory ZooKeeper.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{ZkMigrationState, ZkMigrationStateRecord};
use kraft_bridge_protocol::{Epoch, NodeId, Now, OffsetAndEpoch, Timestamp};

use super::sessions::{MemoryReader, MemoryWriter, SharedZooKeeper};
use crate::capture::{CaptureError, IncrementalCapture};
use crate::diff::Scope;
use crate::online::control_requests::{ClaimedImage, ProbeError};
use crate::online::driver::{ControllerCommand, DriverConfig, MigrationHost, MigrationStepError};
use crate::zk::Ensemble;

/// A ZooKeeper that a rollback can run on.
pub trait Sessions {
    /// A session that reads.
    type Watcher: IncrementalCapture;
    /// A session that writes.
    type Ensemble: Ensemble;

    /// See [`MigrationHost::open_watcher`].
    fn open_watcher(&self) -> impl Future<Output = Result<Self::Watcher, CaptureError>>;
    /// See [`MigrationHost::connect`].
    fn connect(&self) -> impl Future<Output = Result<Self::Ensemble, CaptureError>>;
}

impl Sessions for SharedZooKeeper {
    type Watcher = MemoryReader;
    type Ensemble = MemoryWriter;

    async fn open_watcher(&self) -> Result<MemoryReader, CaptureError> {
        Ok(MemoryReader::new(Rc::clone(self)))
    }

    async fn connect(&self) -> Result<MemoryWriter, CaptureError> {
        Ok(MemoryWriter(Rc::clone(self)))
    }
}

/// A single-node quorum that is always the leader.
pub(super) struct LocalHost<S> {
    pub(super) config: DriverConfig,
    pub(super) zookeeper: S,
    pub(super) log: Rc<RefCell<MetadataImage>>,
    /// The log end offset and epoch.
    pub(super) end: OffsetAndEpoch,
    pub(super) now: Timestamp,
    pub(super) entropy: [u8; 32],
}

impl<S: Sessions> MigrationHost for LocalHost<S> {
    type Watcher = S::Watcher;
    type Ensemble = S::Ensemble;

    fn config(&self) -> &DriverConfig {
        &self.config
    }

    async fn open_watcher(&self) -> Result<S::Watcher, CaptureError> {
        self.zookeeper.open_watcher().await
    }

    async fn connect(&self) -> Result<S::Ensemble, CaptureError> {
        self.zookeeper.connect().await
    }

    fn with_image<T>(&self, f: impl FnOnce(&MetadataImage, OffsetAndEpoch) -> T) -> Option<T> {
        Some(f(&self.log.borrow(), self.end))
    }

    async fn image_at(
        &self,
        _: OffsetAndEpoch,
        _: (&MetadataImage, OffsetAndEpoch),
    ) -> Option<MetadataImage> {
        None
    }

    fn committed(&self, _: &mut BTreeSet<Scope>) -> Option<(MetadataImage, OffsetAndEpoch)> {
        self.with_image(|image, end| (image.clone(), end))
    }

    async fn wait_for_commit(&self, _: Option<OffsetAndEpoch>) {
        std::future::pending().await
    }

    fn stop_tracking(&self) {}

    async fn execute(&self, _: Epoch, command: ControllerCommand) -> Result<(), MigrationStepError> {
        let none = ZkMigrationStateRecord {
            zk_migration_state: ZkMigrationState::None,
            ..Default::default()
        };
        match command {
            ControllerCommand::CopyAhead(_) | ControllerCommand::Copy(_) => {
                Err(MigrationStepError::rejected("the cluster is rolling back"))
            }
            ControllerCommand::CompleteRollback => self
                .log
                .borrow_mut()
                .replay(none.into())
                .map_err(MigrationStepError::rejected),
            ControllerCommand::ConfirmLeadership => Ok(()),
        }
    }

    async fn voters(&self) -> Vec<NodeId> {
        vec![self.config.node_id]
    }

    fn now(&self) -> Now {
        Now {
            elapsed: Duration::ZERO,
            wall: self.now,
        }
    }

    fn entropy(&self) -> io::Result<[u8; 32]> {
        Ok(self.entropy)
    }

    async fn probe_brokers(&self) -> Result<(), ProbeError> {
        Ok(())
    }

    fn propagate(&self, _: ClaimedImage) {}

    async fn wait_for_acks(&self, _: OffsetAndEpoch) {}

    fn stop_propagating(&self) {}
}
