//! The committed metadata log, and each controller's replayed prefix of it.

use std::collections::BTreeSet;
use std::rc::Rc;

use kraft_bridge_controller::is_delta_boundary;
use kraft_bridge_metadata::image::{MetadataImage, Replay};
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_migration::diff::Scope;
use kraft_bridge_protocol::{Offset, OffsetAndEpoch};

use crate::batches::{StoredBatch, StoredRecord};
use crate::replica::metadata_of;

/// Records that were committed together.
pub(super) struct Batch {
    pub(super) records: Vec<MetadataRecord>,
    /// The end offset and epoch of the batch.
    pub(super) end: OffsetAndEpoch,
    /// The image after the batch.
    pub(super) image: MetadataImage,
    touched: BTreeSet<Scope>,
}

/// The committed log.
#[derive(Default)]
pub(super) struct Log {
    pub(super) batches: Vec<Rc<Batch>>,
    /// The state after all batches.
    pub(super) replay: Replay,
}

impl Log {
    /// Returns the end of the log, or `None` if nothing is committed.
    pub(super) fn end(&self) -> Option<OffsetAndEpoch> {
        self.batches.last().map(|batch| batch.end)
    }

    /// Returns the image at `end`, if a batch ends there.
    pub(super) fn image_at(&self, end: OffsetAndEpoch) -> Option<&MetadataImage> {
        image_at(&self.batches, end)
    }

    /// Appends the next committed batch.
    pub(super) fn commit(&mut self, batch: &StoredBatch) {
        let (mut records, mut touched) = (Vec::new(), BTreeSet::new());
        for (stored, offset) in batch.records.iter().zip(batch.base.0..) {
            let StoredRecord::Data(payload) = stored else {
                continue;
            };
            let bytes = metadata_of(payload).expect("only controllers append");
            let (record, _) = MetadataRecord::decode(bytes).expect("a controller encoded this record");
            if !is_delta_boundary(&record, Offset(offset), &self.replay) {
                Scope::add_change(&record, self.replay.image(), &mut touched);
            }
            let pushed = self.replay.push(Offset(offset), record.clone());
            pushed.expect("committed records replay cleanly");
            records.push(record);
        }
        self.batches.push(Rc::new(Batch {
            records,
            end: OffsetAndEpoch {
                epoch: batch.epoch,
                offset: batch.end,
            },
            image: self.replay.image().clone(),
            touched,
        }));
    }
}

/// The prefix of the log that one controller has replayed.
#[derive(Default)]
pub(super) struct Replica {
    batches: Vec<Rc<Batch>>,
    pub(super) touched: Option<BTreeSet<Scope>>,
}

impl Replica {
    pub(super) fn last(&self) -> Option<&Batch> {
        self.batches.last().map(Rc::as_ref)
    }

    pub(super) fn end(&self) -> Option<OffsetAndEpoch> {
        self.last().map(|batch| batch.end)
    }

    /// See [`Log::image_at`].
    pub(super) fn image_at(&self, end: OffsetAndEpoch) -> Option<&MetadataImage> {
        image_at(&self.batches, end)
    }

    /// Replays the log up to `end`.
    pub(super) fn replay_to(&mut self, log: &Log, end: Offset) {
        let unread = log.batches[self.batches.len()..].iter();
        for batch in unread.take_while(|batch| batch.end.offset <= end) {
            if let Some(touched) = &mut self.touched {
                touched.extend(batch.touched.iter().cloned());
            }
            self.batches.push(Rc::clone(batch));
        }
    }
}

fn image_at(batches: &[Rc<Batch>], end: OffsetAndEpoch) -> Option<&MetadataImage> {
    let index = batches.binary_search_by_key(&end, |batch| batch.end).ok()?;
    Some(&batches[index].image)
}
