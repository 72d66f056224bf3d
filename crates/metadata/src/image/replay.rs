//! Replays a log or snapshot, including metadata transactions (KIP-868).

use kraft_bridge_protocol::{Offset, Uuid};

use super::{Acls, MetadataImage, ReplayError};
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
    /// True if the partitions of each topic are packed when the next topic is created.
    packs_topics: bool,
    newest_topic: Option<Uuid>,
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
    /// Creates a replay for an image that is compared or reported, but serves no requests. The image is the
    /// same, in a fraction of the memory: partitions are [packed](crate::partition_map), and the ACLs are
    /// indexed only on demand.
    pub fn compact() -> Replay {
        let image = MetadataImage {
            acls: Acls::without_index(),
            ..MetadataImage::default()
        };
        Replay {
            image,
            packs_topics: true,
            ..Replay::default()
        }
    }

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
                records.into_iter().try_for_each(|record| self.apply(record))?;
            }
            MetadataRecord::AbortTransaction(_) => drop(self.open.take().ok_or(ReplayError::NoTransaction)?),
            record => match &mut self.open {
                Some((_, records)) => records.push(record),
                None => self.apply(record)?,
            },
        }
        Ok(())
    }

    fn apply(&mut self, record: MetadataRecord) -> Result<(), ReplayError> {
        // The records of a topic's partitions follow its own, in a snapshot and in a log.
        if let MetadataRecord::Topic(topic) = &record
            && self.packs_topics
            && let Some(previous) = self.newest_topic.replace(topic.topic_id)
        {
            self.image.topics.pack(previous);
        }
        self.image.replay(record)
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
