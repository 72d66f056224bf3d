//! Replays a log or snapshot, including metadata transactions (KIP-868).

use kraft_bridge_protocol::Offset;

use super::{MetadataImage, ReplayError};
use crate::records::MetadataRecord;

/// An image and the open transaction, if any, at its end.
///
/// The records of an open transaction are buffered. They are applied when it ends and discarded if it is
/// aborted.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Replay {
    image: MetadataImage,
    open: Option<(OpenTransaction, Vec<MetadataRecord>)>,
    records: u64,
}

/// A transaction that has begun but not ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenTransaction {
    /// Offset of its `BeginTransactionRecord`.
    pub begin_offset: Offset,
    /// The name in its `BeginTransactionRecord`.
    pub name: String,
}

impl Replay {
    /// Applies the record at `offset`.
    ///
    /// # Errors
    ///
    /// [`ReplayError`] if the record conflicts with earlier ones. Records in a transaction are checked when
    /// it ends.
    pub fn push(&mut self, offset: Offset, record: MetadataRecord) -> Result<(), ReplayError> {
        self.records += 1;
        match record {
            MetadataRecord::BeginTransaction(begin) => {
                if self.open.is_some() {
                    return Err(ReplayError::NestedTransaction);
                }
                let name = begin.name.unwrap_or_default();
                self.open = Some((
                    OpenTransaction {
                        begin_offset: offset,
                        name,
                    },
                    Vec::new(),
                ));
            }
            MetadataRecord::EndTransaction(_) => {
                let (_, records) = self.open.take().ok_or(ReplayError::NoTransaction)?;
                records
                    .into_iter()
                    .try_for_each(|record| self.image.replay(record))?;
            }
            MetadataRecord::AbortTransaction(_) => drop(self.open.take().ok_or(ReplayError::NoTransaction)?),
            record => match &mut self.open {
                Some((_, records)) => records.push(record),
                None => self.image.replay(record)?,
            },
        }
        Ok(())
    }

    /// Returns the image, excluding the records of an open transaction.
    pub fn image(&self) -> &MetadataImage {
        &self.image
    }

    /// Returns the open transaction, if any.
    pub fn open_transaction(&self) -> Option<&OpenTransaction> {
        self.open.as_ref().map(|(transaction, _)| transaction)
    }

    /// Returns the number of records replayed, including transaction markers.
    pub fn records(&self) -> u64 {
        self.records
    }
}
