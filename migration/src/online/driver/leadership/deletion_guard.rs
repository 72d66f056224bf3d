//! The brake: how much a leader that has taken over may delete from ZooKeeper without a person's consent.
//!
//! It has not heard what the leader before was asked for. But `/migration` tells up to where ZooKeeper has the log, and what the log
//! said there can be replayed once more: what it held then and holds no more, it was asked to delete. A log that is not this
//! cluster's has never held it. Before ZooKeeper is written for the first time, whoever has made the copy knows what it was.

use std::sync::Arc;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::OffsetAndEpoch;

use crate::online::driver::host::Host;
use crate::online::dual_write::Brake;

/// What the first writes after a claim may delete that nobody has asked for, as far as the log tells.
pub(super) const BRAKE: Brake = Brake {
    percent_max: 10,
    always: 10,
};

/// What the log said where ZooKeeper has it up to.
#[derive(Default)]
pub(super) struct Agreed {
    /// What this leader has copied from ZooKeeper.
    copied: Option<Arc<MetadataImage>>,
    /// Asked for once, since that may take as long as a node takes to start.
    recalled: Option<Option<MetadataImage>>,
}

impl Agreed {
    /// ZooKeeper holds this, and the log has just taken it.
    pub(super) fn by_copy(copied: Arc<MetadataImage>) -> Agreed {
        Agreed {
            copied: Some(copied),
            recalled: None,
        }
    }

    /// Others may have written to ZooKeeper, and `/migration` tell of more.
    pub(super) fn doubt(&mut self) {
        self.recalled = None;
    }

    /// Nothing if too little of the log is kept, or another leader has made the copy and ZooKeeper was not written since.
    pub(super) async fn recall<H: Host>(
        &mut self,
        host: &H,
        log_end: Option<OffsetAndEpoch>,
        now: (&MetadataImage, OffsetAndEpoch),
    ) -> Option<&MetadataImage> {
        let Some(log_end) = log_end else {
            return self.copied.as_deref();
        };
        if self.recalled.is_none() {
            self.recalled = Some(host.recall(log_end, now).await);
        }
        self.recalled.as_ref()?.as_ref()
    }
}
