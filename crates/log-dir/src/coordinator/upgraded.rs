//! Finds the groups whose offsets precede the tombstone of their classic group.
//!
//! Kafka 4 writes that tombstone when a group changes to the consumer or streams protocol. Without the records of the new
//! group, a coordinator of Kafka 4 replays it as a deletion, and returns none of the offsets. One in ZooKeeper mode
//! still returns them, so the loss would appear only in the next migration.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::wire::Reader;

use super::schemas::{GroupRecord, key_string};
use crate::groups::GroupReplay;
use crate::records::{Record, RecordError};

/// The position of each classic group's last record, if that is a tombstone.
#[derive(Debug, Default)]
pub(super) struct GroupTombstones(BTreeMap<String, Offset>);

impl GroupTombstones {
    /// Applies the next record of a partition of `__consumer_offsets`.
    pub(super) fn apply(&mut self, record: Record<'_>) -> Result<(), RecordError> {
        let key = &mut Reader::new(record.key.unwrap_or_default());
        if !record.is_control && matches!(GroupRecord::read(key)?, GroupRecord::ClassicGroup) {
            match record.value {
                Some(_) => self.0.remove(&key_string(key)?),
                None => self.0.insert(key_string(key)?, record.batch_offset),
            };
        }
        Ok(())
    }

    /// Returns the groups that have one of `offsets` from before their tombstone. A deletion leaves none.
    pub(super) fn upgraded(&self, offsets: &GroupReplay) -> BTreeSet<String> {
        let earlier = offsets.commits().filter(|(group, commit)| {
            self.0
                .get(*group)
                .is_some_and(|&tombstone| commit.written_at < tombstone)
        });
        earlier.map(|(group, _)| group.to_owned()).collect()
    }
}
