//! A decision while it is made: each record changes the image at once, so that the next sees it.
//!
//! Nothing of it can be taken back: whoever pushes a record has checked before that all of them fit.

use std::iter::Sum;

use kraft_bridge_metadata::image::{MetadataImage, ReplayError};
use kraft_bridge_metadata::records::{MetadataRecord, MigrationState};
use kraft_bridge_metadata::release::{ELR_FEATURE, MetadataVersion};
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::messages::EncodeError;
use kraft_bridge_protocol::rpc::ErrorCode;

use crate::controller::TRANSACTIONS;
use crate::decision::Refusal;
use crate::delta_boundary::{self, DeltaKind};
use crate::settings::Settings;
use crate::tokens::TokenIds;

/// Most records of a batch, and so of what is done as a whole.
pub(crate) const BATCH_RECORDS_MAX: usize = 10_000;
/// Most bytes of a batch: the 8 MiB of Kafka and of the log, less a margin for the batch header and the last record's header.
const BATCH_BYTES_MAX: usize = kraft_bridge_protocol::batch::BATCH_BYTES_MAX - 1024;
/// More than all that a record holds besides texts and lists.
const RECORD_BYTES: usize = 64;

/// Why a record from elsewhere does not fit into the log.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unfit {
    /// It says more than the level of `metadata.version` can.
    #[error(transparent)]
    Level(#[from] EncodeError),
    /// It contradicts what the log says already.
    #[error(transparent)]
    Image(#[from] ReplayError),
}

/// Everything decided so far, committed or not.
pub(crate) struct Decided {
    pub(crate) image: MetadataImage,
    /// Of the tokens in it.
    pub(crate) token_ids: TokenIds,
    /// Offset of the next record, if nobody else has appended meanwhile.
    pub(crate) next_offset: Offset,
}

/// What is decided so far.
pub(crate) struct Draft<'a> {
    pub(crate) settings: &'a Settings,
    /// The image with everything decided so far.
    pub(crate) image: &'a mut MetadataImage,
    /// Of the tokens in it.
    pub(crate) token_ids: &'a mut TokenIds,
    /// Where the log ends without it.
    log_end: &'a mut Offset,
    next_offset: Offset,
    batches: Vec<BatchBuilder>,
    /// Bytes that the next batch is expected to take.
    room: usize,
    delta_kind: DeltaKind,
}

impl<'a> Draft<'a> {
    /// A draft upon what is decided, whose records go to the end of the log; that moves on once the draft is finished.
    pub(crate) fn new(settings: &'a Settings, decided: &'a mut Decided) -> Draft<'a> {
        Draft {
            settings,
            image: &mut decided.image,
            token_ids: &mut decided.token_ids,
            next_offset: decided.next_offset,
            log_end: &mut decided.next_offset,
            batches: Vec::new(),
            room: 0,
            delta_kind: DeltaKind::default(),
        }
    }

    /// Makes room for records that are to be written as a whole, or refuses them if they are too many for that.
    pub(crate) fn make_room(&mut self, records: impl Iterator<Item = Size>) -> Result<(), Refusal> {
        let size: Size = records.sum();
        size.check()?;
        self.room = size.bytes;
        Ok(())
    }

    /// Checks that the request has not used up its records, for APIs that apply the first entries of an oversized request.
    ///
    /// The error code is the one that Kafka returns for the remaining entries.
    pub(crate) fn check_record_limit(&self) -> Result<(), Refusal> {
        let pushed = usize::try_from(self.next_offset.0 - self.log_end.0);
        if pushed.is_ok_and(|pushed| pushed < BATCH_RECORDS_MAX) {
            return Ok(());
        }
        Err(Refusal::new(
            ErrorCode::UnknownServerError,
            format!("One request can make {BATCH_RECORDS_MAX} changes; send this one in another request."),
        ))
    }

    /// Decides upon a record.
    pub(crate) fn push(&mut self, record: impl Into<MetadataRecord>) {
        let taken = self.take(record.into());
        taken.expect("it was decided upon this image, at its level");
    }

    /// Takes a record in that was not made for this image.
    pub(crate) fn take(&mut self, record: MetadataRecord) -> Result<(), Unfit> {
        let encoded = self.level().encode(&record)?;
        if self.delta_kind.advance(&record) && self.level() >= TRANSACTIONS {
            self.push_delta_boundary()?;
        }
        self.token_ids.take_in(self.settings, &record);
        self.image.replay(record)?;
        self.batch(encoded.len()).push(None, &encoded);
        self.next_offset.0 += 1;
        Ok(())
    }

    /// Appends a delta boundary as a batch of its own, and starts the next batch.
    fn push_delta_boundary(&mut self) -> Result<(), EncodeError> {
        let mut boundary = BatchBuilder::with_capacity(RECORD_BYTES);
        for record in delta_boundary::records() {
            boundary.push(None, &self.level().encode(&record)?);
            self.next_offset.0 += 1;
        }
        self.batches
            .extend([boundary, BatchBuilder::with_capacity(self.room)]);
        Ok(())
    }

    /// The batch that a record of this length goes into: what must be written as a whole is no more than one.
    fn batch(&mut self, length: usize) -> &mut BatchBuilder {
        let is_full = |batch: &BatchBuilder| {
            batch.count() == BATCH_RECORDS_MAX || batch.length() + length > BATCH_BYTES_MAX
        };
        if self.batches.last().is_none_or(is_full) {
            let room = self.batches.last().map_or(self.room, BatchBuilder::length);
            self.batches.push(BatchBuilder::with_capacity(room));
        }
        self.batches.last_mut().expect("there is one by now")
    }

    /// Level that records are written at.
    pub(crate) fn level(&self) -> MetadataVersion {
        self.image.level()
    }

    /// Returns true if the cluster tracks eligible leader replicas (KIP-966).
    pub(crate) fn is_elr_enabled(&self) -> bool {
        self.image.features.levels.contains_key(ELR_FEATURE)
    }

    /// Whether the cluster may go back to ZooKeeper, and would lose what that cannot hold.
    pub(crate) fn may_go_back(&self) -> bool {
        self.image.features.migration_state == Some(MigrationState::Migration)
    }

    /// Offset that the next record gets.
    pub(crate) fn next_offset(&self) -> Offset {
        self.next_offset
    }

    /// What was decided.
    pub(crate) fn finish(self) -> Vec<BatchBuilder> {
        *self.log_end = self.next_offset;
        self.batches
    }
}

/// What is to be written as a whole.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Size {
    /// Records.
    pub(crate) records: usize,
    /// Their bytes, roughly.
    pub(crate) bytes: usize,
}

impl Size {
    /// One record of at most so many bytes.
    pub(crate) fn record(bytes: usize) -> Size {
        Size {
            records: 1,
            bytes: bytes + RECORD_BYTES,
        }
    }

    /// Whether it fits into one batch.
    fn check(self) -> Result<(), Refusal> {
        if self.records <= BATCH_RECORDS_MAX && self.bytes <= BATCH_BYTES_MAX {
            return Ok(());
        }
        Err(Refusal::new(
            ErrorCode::PolicyViolation,
            format!(
                "Unable to perform excessively large batch operation. It needs {} records and up to {} bytes, but the limit is \
                 {BATCH_RECORDS_MAX} records and {BATCH_BYTES_MAX} bytes; split it into smaller requests.",
                self.records, self.bytes
            ),
        ))
    }
}

impl Sum for Size {
    fn sum<I: Iterator<Item = Size>>(sizes: I) -> Size {
        sizes.fold(Size::default(), |all, size| Size {
            records: all.records.saturating_add(size.records),
            bytes: all.bytes.saturating_add(size.bytes),
        })
    }
}
