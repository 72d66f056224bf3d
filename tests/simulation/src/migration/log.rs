//! The metadata log as the quorum has committed it, and what each controller knows of it.

use std::collections::BTreeSet;
use std::rc::Rc;

use kraft_bridge_controller::is_delta_boundary;
use kraft_bridge_metadata::image::{MetadataImage, Replay};
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_migration::diff::Scope;
use kraft_bridge_protocol::{Offset, OffsetAndEpoch};

use crate::batches::{Stored, StoredBatch};
use crate::replica::metadata_of;

/// Records that were committed together.
pub(super) struct Batch {
    pub(super) records: Vec<MetadataRecord>,
    /// Behind the last of them.
    pub(super) end: OffsetAndEpoch,
    /// What the log says up to there.
    pub(super) image: MetadataImage,
    touched: BTreeSet<Scope>,
}

/// The log.
#[derive(Default)]
pub(super) struct Log {
    pub(super) batches: Vec<Rc<Batch>>,
    /// All of it.
    pub(super) replay: Replay,
}

impl Log {
    /// Nothing before anything is committed.
    pub(super) fn end(&self) -> Option<OffsetAndEpoch> {
        self.batches.last().map(|batch| batch.end)
    }

    /// What the log says up to there, if a commit ends there.
    pub(super) fn image_at(&self, end: OffsetAndEpoch) -> Option<&MetadataImage> {
        image_at(&self.batches, end)
    }

    /// Takes the next that the quorum has committed.
    pub(super) fn commit(&mut self, batch: &StoredBatch) {
        let (mut records, mut touched) = (Vec::new(), BTreeSet::new());
        for (stored, offset) in batch.records.iter().zip(batch.base.0..) {
            let Stored::Data(payload) = stored else { continue };
            let bytes = metadata_of(payload).expect("only controllers append");
            let (record, _) = MetadataRecord::decode(bytes).expect("a controller wrote it");
            if !is_delta_boundary(&record, Offset(offset), &self.replay) {
                Scope::add_change(&record, self.replay.image(), &mut touched);
            }
            let pushed = self.replay.push(Offset(offset), record.clone());
            pushed.expect("a controller decides what goes with its log");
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

/// As much of the log as one controller has replayed.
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

    /// As [`Log::image_at`].
    pub(super) fn image_at(&self, end: OffsetAndEpoch) -> Option<&MetadataImage> {
        image_at(&self.batches, end)
    }

    /// Reads on up to there.
    pub(super) fn read_on(&mut self, log: &Log, end: Offset) {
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
    let at = batches.binary_search_by_key(&end, |batch| batch.end).ok()?;
    Some(&batches[at].image)
}
