//! The driver's host in a preview: a log without other writers, and an in-memory ZooKeeper.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{ZkMigrationState, ZkMigrationStateRecord};
use kraft_bridge_protocol::{Epoch, NodeId, Now, OffsetAndEpoch, Timestamp};

use super::sessions::{MemoryReader, MemoryWriter, SharedZooKeeper};
use crate::capture::CaptureError;
use crate::diff::Scope;
use crate::online::control_requests::{ClaimedImage, ProbeError};
use crate::online::driver::{ControllerCommand, DriverConfig, MigrationHost, MigrationStepError};

/// A single-node quorum that is always the leader.
pub(super) struct PreviewHost {
    pub(super) config: DriverConfig,
    pub(super) zookeeper: SharedZooKeeper,
    pub(super) log: Rc<RefCell<MetadataImage>>,
    /// The log end offset and epoch.
    pub(super) end: OffsetAndEpoch,
    pub(super) now: Timestamp,
    pub(super) entropy: [u8; 32],
}

impl MigrationHost for PreviewHost {
    type Watcher = MemoryReader;
    type Ensemble = MemoryWriter;

    fn config(&self) -> &DriverConfig {
        &self.config
    }

    async fn open_watcher(&self) -> Result<MemoryReader, CaptureError> {
        Ok(MemoryReader::new(Rc::clone(&self.zookeeper)))
    }

    async fn connect(&self) -> Result<MemoryWriter, CaptureError> {
        Ok(MemoryWriter(Rc::clone(&self.zookeeper)))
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
