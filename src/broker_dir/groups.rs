//! Committed offsets of consumer groups, replayed from a replica of `__consumer_offsets` as a coordinator
//! loads them.
//!
//! ```text
//!  key     version 0 or 1, group, topic, partition     other versions are not offset commits
//!  value   version, offset, …                          null deletes the offset
//!          version 1 continues: metadata, commit time, expiry time
//! ```
//!
//! Source: `OffsetCommitKey.json`, `OffsetCommitValue.json`; KIP-98 for offsets in transactions; KIP-211 for
//! expiry.

use std::collections::BTreeMap;

use kraft_bridge_protocol::wire::{Reader, Wire, WireError};
use kraft_bridge_protocol::{Offset, PartitionId, ProducerId, Timestamp};

use super::records::{Record, RecordError, nullable_bytes};
use crate::data_check::GroupOffsets;

/// Type of a transaction marker that commits.
const COMMIT: i16 = 1;

/// Group, topic and partition.
type Key = (String, String, PartitionId);

#[derive(Clone, Copy, Debug)]
struct Commit {
    offset: Offset,
    /// Position in `__consumer_offsets`. The later commit wins, whichever transaction ends first.
    written_at: Offset,
    /// Fixed expiry time, which only brokers with an inter-broker protocol before 2.1 write.
    expires_at: Option<Timestamp>,
}

/// State of the replay of one partition.
#[derive(Debug, Default)]
pub(super) struct GroupReplay {
    committed: BTreeMap<Key, Commit>,
    open_transactions: BTreeMap<ProducerId, BTreeMap<Key, Commit>>,
}

impl GroupReplay {
    /// Applies the next record of the partition.
    ///
    /// # Errors
    ///
    /// [`RecordError`] if its key or value is malformed.
    pub(super) fn apply(&mut self, record: Record<'_>) -> Result<(), RecordError> {
        let key = &mut Reader::new(record.key.unwrap_or_default());
        let version = i16::read(key, "key version")?;
        if let (true, Some(producer)) = (record.is_control, record.transaction) {
            self.end_transaction(producer, i16::read(key, "marker type")? == COMMIT);
        } else if !record.is_control && matches!(version, 0 | 1) {
            let key = (string(key)?, string(key)?, PartitionId::read(key, "partition")?);
            self.apply_commit(key, record)?;
        }
        Ok(())
    }

    fn apply_commit(&mut self, key: Key, record: Record<'_>) -> Result<(), WireError> {
        let Some(value) = record.value else {
            self.committed.remove(&key);
            return Ok(());
        };
        let value = &mut Reader::new(value);
        let version = i16::read(value, "value version")?;
        let commit = Commit {
            offset: Offset::read(value, "offset")?,
            written_at: record.batch_offset,
            expires_at: if version == 1 { expiry(value)? } else { None },
        };
        let commits = match record.transaction {
            Some(producer) => self.open_transactions.entry(producer).or_default(),
            None => &mut self.committed,
        };
        commits.insert(key, commit);
        Ok(())
    }

    fn end_transaction(&mut self, producer: ProducerId, is_committed: bool) {
        let pending = self.open_transactions.remove(&producer);
        for (key, commit) in pending.filter(|_| is_committed).unwrap_or_default() {
            let current = self.committed.entry(key).or_insert(commit);
            if current.written_at < commit.written_at {
                *current = commit;
            }
        }
    }

    /// Returns the earliest fixed expiry time of each group that has one.
    pub(super) fn expiring_groups(self) -> BTreeMap<String, Timestamp> {
        let mut groups = BTreeMap::new();
        for ((group, ..), commit) in self.committed {
            if let Some(time) = commit.expires_at {
                let earliest = groups.entry(group).or_insert(time);
                *earliest = time.min(*earliest);
            }
        }
        groups
    }

    /// Returns the committed offsets by group. Open transactions and negative offsets, which mean none, are
    /// omitted.
    pub(super) fn finish(self) -> BTreeMap<String, GroupOffsets> {
        let mut groups: BTreeMap<String, GroupOffsets> = BTreeMap::new();
        for ((group, topic, partition), commit) in self.committed {
            if commit.offset >= Offset(0) {
                let topics = groups.entry(group).or_default();
                topics.entry(topic).or_default().insert(partition, commit.offset);
            }
        }
        groups
    }
}

/// Reads the fields that follow the offset in version 1 of the value.
fn expiry(value: &mut Reader<'_>) -> Result<Option<Timestamp>, WireError> {
    let _metadata = string(value)?;
    let _commit_time = Timestamp::read(value, "commit time")?;
    let time = Timestamp::read(value, "expiry time")?;
    Ok((time.0 >= 0).then_some(time))
}

fn string(reader: &mut Reader<'_>) -> Result<String, WireError> {
    let length = i16::read(reader, "string length")?;
    let bytes = nullable_bytes(reader, length.into())?;
    Ok(String::from_utf8_lossy(bytes.unwrap_or_default()).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A record for group `g` and partition `t-0`.
    enum Event {
        Commit(Option<i64>, i64),
        Tombstone,
        Marker(i64, u8),
        GroupMetadata,
    }

    fn replay(events: &[Event]) -> Option<i64> {
        let mut replay = GroupReplay::default();
        for (at, event) in (0..).zip(events) {
            let commit_key = vec![0, 1, 0, 1, b'g', 0, 1, b't', 0, 0, 0, 0];
            let (producer, key, value) = match *event {
                Event::Commit(producer, offset) => {
                    let value = [&[0, 3][..], &offset.to_be_bytes()].concat();
                    (producer, commit_key, Some(value))
                }
                Event::Tombstone => (None, commit_key, None),
                Event::Marker(producer, kind) => (Some(producer), vec![0, 0, 0, kind], Some(vec![])),
                Event::GroupMetadata => (None, vec![0, 2, 0, 1, b'g'], Some(vec![0, 3])),
            };
            let record = Record {
                batch_offset: Offset(at),
                transaction: producer.map(ProducerId),
                is_control: matches!(event, Event::Marker(..)),
                key: Some(&key),
                value: value.as_deref(),
            };
            replay.apply(record).unwrap();
        }
        let groups = replay.finish();
        groups.get("g").map(|topics| topics["t"][&PartitionId(0)].0)
    }

    #[test]
    fn last_commit_wins_until_a_tombstone() {
        use Event::*;
        assert_eq!(
            replay(&[Commit(None, 9), GroupMetadata, Commit(None, 5)]),
            Some(5)
        );
        assert_eq!(replay(&[Commit(None, 9), Tombstone]), None);
        assert_eq!(replay(&[Commit(None, -1)]), None);
    }

    #[test]
    fn transactional_commit_applies_only_after_commit_marker() {
        use Event::*;
        assert_eq!(replay(&[Commit(None, 1), Commit(Some(7), 2)]), Some(1));
        assert_eq!(replay(&[Commit(Some(7), 2), Marker(7, 0), Marker(7, 1)]), None);
        assert_eq!(replay(&[Commit(Some(7), 2), Marker(8, 1)]), None);
        assert_eq!(
            replay(&[Commit(None, 1), Commit(Some(7), 2), Marker(7, 1)]),
            Some(2)
        );
        assert_eq!(
            replay(&[Commit(Some(7), 2), Commit(None, 3), Marker(7, 1)]),
            Some(3)
        );
    }
}
