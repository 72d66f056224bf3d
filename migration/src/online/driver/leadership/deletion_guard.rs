//! The deletion guard limits how much a new leader may delete from ZooKeeper without an operator override.
//!
//! A new leader does not know which deletions its predecessor had accepted. But `/migration` records the
//! last offset written to ZooKeeper, and the image at that offset can be rebuilt: anything in that image and
//! not in the current one was deleted on request. The log of a different cluster never contained it. Before
//! the first write to ZooKeeper, the leader that made the copy uses the copied image instead.

use std::sync::Arc;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::OffsetAndEpoch;

use crate::online::driver::host::MigrationHost;
use crate::online::dual_write::DeletionGuard;

/// Limit for deletions in the first writes after a claim that the log does not explain.
pub(super) const DELETION_GUARD: DeletionGuard = DeletionGuard {
    percent_max: 10,
    always_allowed: 10,
};

/// Whether ZooKeeper has been fully reconciled with the log in this epoch.
pub(super) enum Reconciliation {
    /// The guard applies. The image shows what the log deleted since the last write to ZooKeeper.
    Pending(Box<LastSyncedImage>),
    /// All further deletions come from this leader's log.
    Done,
}

/// The image at the last offset that was written to ZooKeeper.
#[derive(Default)]
pub(super) struct LastSyncedImage {
    /// The image that this leader copied from ZooKeeper.
    copied: Option<Arc<MetadataImage>>,
    /// Cached, because rebuilding the image can take as long as starting a node.
    replayed: Option<Option<MetadataImage>>,
}

impl LastSyncedImage {
    /// Uses the image that was just copied from ZooKeeper.
    pub(super) fn from_copy(copied: Arc<MetadataImage>) -> LastSyncedImage {
        LastSyncedImage {
            copied: Some(copied),
            replayed: None,
        }
    }

    /// Drops the cached image, because another leader may have advanced `/migration`.
    pub(super) fn invalidate(&mut self) {
        self.replayed = None;
    }

    /// Returns the image, or `None` if the log is no longer retained, or if another leader made the copy and
    /// ZooKeeper has not been written since.
    pub(super) async fn load<H: MigrationHost>(
        &mut self,
        host: &H,
        log_end: Option<OffsetAndEpoch>,
        current: (&MetadataImage, OffsetAndEpoch),
    ) -> Option<&MetadataImage> {
        let Some(log_end) = log_end else {
            return self.copied.as_deref();
        };
        if self.replayed.is_none() {
            self.replayed = Some(host.image_at(log_end, current).await);
        }
        self.replayed.as_ref()?.as_ref()
    }
}
