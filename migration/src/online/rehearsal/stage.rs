//! What the driver finds around it on a rehearsal: a log that nobody else appends to, and copies of ZooKeeper.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{MigrationState, ZkMigrationStateRecord};
use kraft_bridge_protocol::{Epoch, NodeId, Now, OffsetAndEpoch, Timestamp};

use super::sessions::{Reader, Shared, Writer};
use crate::capture::CaptureError;
use crate::diff::Scope;
use crate::online::control_requests::{ClaimedImage, Unheeded};
use crate::online::driver::{Host, NotMigrated, Order, Terms};

/// A node that leads alone.
pub(super) struct Stage {
    pub(super) terms: Terms,
    pub(super) zookeeper: Shared,
    pub(super) log: Rc<RefCell<MetadataImage>>,
    /// Where the log ends.
    pub(super) end: OffsetAndEpoch,
    pub(super) now: Timestamp,
    pub(super) entropy: [u8; 32],
}

impl Host for Stage {
    type Follower = Reader;
    type Ensemble = Writer;

    fn terms(&self) -> &Terms {
        &self.terms
    }

    async fn follow(&self) -> Result<Reader, CaptureError> {
        Ok(Reader::new(Rc::clone(&self.zookeeper)))
    }

    async fn connect(&self) -> Result<Writer, CaptureError> {
        Ok(Writer(Rc::clone(&self.zookeeper)))
    }

    fn look<T>(&self, at: impl FnOnce(&MetadataImage, OffsetAndEpoch) -> T) -> Option<T> {
        Some(at(&self.log.borrow(), self.end))
    }

    async fn recall(&self, _: OffsetAndEpoch, _: (&MetadataImage, OffsetAndEpoch)) -> Option<MetadataImage> {
        None
    }

    fn committed(&self, _: &mut BTreeSet<Scope>) -> Option<(MetadataImage, OffsetAndEpoch)> {
        self.look(|image, end| (image.clone(), end))
    }

    async fn news(&self, _: Option<OffsetAndEpoch>) {
        std::future::pending().await
    }

    fn forget_touched(&self) {}

    async fn order(&self, _: Epoch, order: Order) -> Result<(), NotMigrated> {
        let none = ZkMigrationStateRecord {
            zk_migration_state: MigrationState::None,
            ..Default::default()
        };
        match order {
            Order::CopyAhead(_) | Order::Copy(_) => Err(NotMigrated::refused("the cluster goes back")),
            Order::LetGo => self
                .log
                .borrow_mut()
                .replay(none.into())
                .map_err(NotMigrated::refused),
            Order::Prove => Ok(()),
        }
    }

    async fn voters(&self) -> Vec<NodeId> {
        vec![self.terms.own]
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

    async fn try_brokers(&self) -> Result<(), Unheeded> {
        Ok(())
    }

    fn tell(&self, _: ClaimedImage) {}

    async fn hear_out(&self, _: OffsetAndEpoch) {}

    fn rest(&self) {}
}
