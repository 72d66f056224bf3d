//! Records the changes of other ZooKeeper clients before a write reverts them.

use std::collections::BTreeMap;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::{Epoch, OffsetAndEpoch};

use super::write::WritePlan;
use crate::legacy::direct_writes::DirectWrite;
use crate::legacy::{DIRECT_WRITES, DirectWrites, LegacyCluster};
use crate::online::driver::event;
use crate::online::driver::host::MigrationHost;
use crate::online::dual_write::Overwritten;
use crate::translate::project::Projection;
use crate::znode::ZnodeOp;

/// The history of this leader's writes, which distinguishes them from those of other clients.
#[derive(Default)]
pub(super) struct DirectWriteTracker {
    /// The last image that was completely written, and its end.
    written: Option<(MetadataImage, OffsetAndEpoch)>,
    /// A later image of which ZooKeeper may have a part.
    attempted: Option<MetadataImage>,
    /// The changes that were counted, but are still in ZooKeeper because it has rejected a write.
    counted: BTreeMap<String, DirectWrite>,
    /// The changes that the current write counts.
    new: BTreeMap<String, DirectWrite>,
    /// The record with the current write, which becomes `record` unless that write fails.
    next: Option<DirectWrites>,
    /// The contents of the record; `None` if it does not exist.
    pub(super) record: Option<DirectWrites>,
}

impl DirectWriteTracker {
    /// Prepends the update of the record to a plan. `log_end` is the offset in `/migration`; `None` before the first write.
    pub(super) async fn prepare(
        &mut self,
        host: &impl MigrationHost,
        observed: &LegacyCluster,
        log_end: Option<OffsetAndEpoch>,
        planned: &mut WritePlan,
    ) {
        self.new.clear();
        self.next = match log_end {
            Some(log_end) => self.update(host, observed, log_end, planned).await,
            // The first write has the repairs of the copy, and removes the record of a migration that was rolled back.
            None => None,
        };
        let operation = match (&observed.direct_writes, &self.next) {
            (old, new) if old == new => return,
            (_, None) => ZnodeOp::delete(DIRECT_WRITES),
            (None, Some(record)) => ZnodeOp::create(DIRECT_WRITES, record.encode().into()),
            (Some(_), Some(record)) => ZnodeOp::set(DIRECT_WRITES, record.encode()),
        };
        planned.txns.insert(0, vec![operation]);
    }

    /// Logs the changes that were recorded by a write, even if ZooKeeper has rejected a part of it.
    pub(super) fn recorded(&mut self, epoch: Epoch) {
        for (entity, write) in &self.new {
            let command = write.command();
            tracing::warn!(event = event::DIRECT_WRITE, %epoch, entity, command, "Reverted a change that another client made in ZooKeeper");
        }
        self.counted.append(&mut self.new);
        self.record = self.next.take();
    }

    /// Notes that ZooKeeper has all of the image that ends at `end`, or otherwise any part of it.
    pub(super) fn finish(&mut self, image: MetadataImage, end: Option<OffsetAndEpoch>) {
        match end {
            Some(end) => {
                (self.written, self.attempted) = (Some((image, end)), None);
                self.counted.clear();
            }
            None => self.attempted = Some(image),
        }
    }

    async fn update(
        &mut self,
        host: &impl MigrationHost,
        observed: &LegacyCluster,
        log_end: OffsetAndEpoch,
        planned: &WritePlan,
    ) -> Option<DirectWrites> {
        // ZooKeeper may also have rejected the record.
        let record = if self.counted.is_empty() {
            &observed.direct_writes
        } else {
            &self.record
        }
        .clone();
        let overwritten = Overwritten::find(observed, &Projection::new(&planned.image), &planned.txns);
        if overwritten.is_empty() {
            return record;
        }
        if self.written.as_ref().is_none_or(|(_, end)| *end != log_end) {
            let image = host.image_at(log_end, (&planned.image, planned.end)).await;
            self.written = image.map(|image| (image, log_end));
        }
        let Some((written, _)) = &self.written else {
            tracing::info!(
                offset = %log_end.offset,
                "The log at ZooKeeper's offset is not available, so this write is not checked for the changes of other clients"
            );
            return record;
        };
        let direct = overwritten.direct_writes(self.attempted.iter().chain([written]));
        self.new.clone_from(&direct);
        self.new
            .retain(|entity, write| self.counted.get(entity) != Some(write));
        let mut record = record.unwrap_or_default();
        overwritten.resolve(&mut record, &direct);
        record.add(&self.new, host.now().wall);
        (record.total > 0).then_some(record)
    }
}
