//! Committed offsets of consumer groups, replayed from a replica of `__consumer_offsets` as a coordinator
//! loads them.
//!
//! Source: KIP-98 for offsets in transactions; KIP-211 for expiry.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_protocol::wire::{Reader, Wire, WireError};
use kraft_bridge_protocol::{Offset, PartitionId, ProducerId, Timestamp};
use serde::{Deserialize, Serialize};

use super::GroupOffsets;
use super::coordinator::schemas::{GroupRecord, OffsetCommitValue, decode, key_string};
use super::records::{self, Record, RecordError};

/// Type of a transaction marker that commits.
const COMMIT: i16 = 1;

/// Group, topic and partition.
type Key = (String, String, PartitionId);
/// Commits by group, topic and partition.
type Commits = BTreeMap<String, BTreeMap<String, BTreeMap<PartitionId, Commit>>>;

/// A committed offset.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(into = "CommitFields", from = "CommitFields")]
pub(super) struct Commit {
    offset: Offset,
    /// Position in `__consumer_offsets`. The later commit wins, whichever transaction ends first.
    pub(super) written_at: Offset,
    /// Fixed expiry time, which only brokers with an inter-broker protocol before 2.1 write.
    pub(super) expires_at: Option<Timestamp>,
    pub(super) committed_at: Timestamp,
    /// Version of the record's value.
    pub(super) version: i16,
}

/// The stored form of a [`Commit`]. Millions can be read during an outage.
type CommitFields = (Offset, Offset, Option<Timestamp>, Timestamp, i16);

impl From<Commit> for CommitFields {
    fn from(it: Commit) -> CommitFields {
        (
            it.offset,
            it.written_at,
            it.expires_at,
            it.committed_at,
            it.version,
        )
    }
}

impl From<CommitFields> for Commit {
    fn from((offset, written_at, expires_at, committed_at, version): CommitFields) -> Commit {
        Commit {
            offset,
            written_at,
            expires_at,
            committed_at,
            version,
        }
    }
}

/// State of the replay of one partition.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct GroupReplay {
    committed: Commits,
    open_transactions: BTreeMap<ProducerId, Commits>,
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
            let key = (
                key_string(key)?,
                key_string(key)?,
                PartitionId::read(key, "partition")?,
            );
            self.apply_commit(key, record)?;
        }
        Ok(())
    }

    fn apply_commit(&mut self, (group, topic, partition): Key, record: Record<'_>) -> Result<(), WireError> {
        let Some(value) = record.value else {
            self.remove(&group, &topic, partition);
            return Ok(());
        };
        let (version, value) = decode::<OffsetCommitValue>(value)?;
        let commit = Commit {
            offset: value.offset,
            written_at: record.batch_offset,
            expires_at: Some(value.expire_timestamp).filter(|time| time.0 >= 0),
            committed_at: value.commit_timestamp,
            version,
        };
        let topics = self.commits_in(record.transaction).entry(group).or_default();
        topics.entry(topic).or_default().insert(partition, commit);
        Ok(())
    }

    fn remove(&mut self, group: &str, topic: &str, partition: PartitionId) {
        let Some(topics) = self.committed.get_mut(group) else {
            return;
        };
        if let Some(partitions) = topics.get_mut(topic)
            && partitions.remove(&partition).is_some()
            && partitions.is_empty()
        {
            topics.remove(topic);
        }
        if topics.is_empty() {
            self.committed.remove(group);
        }
    }

    fn commits_in(&mut self, transaction: Option<ProducerId>) -> &mut Commits {
        match transaction {
            Some(producer) => self.open_transactions.entry(producer).or_default(),
            None => &mut self.committed,
        }
    }

    fn end_transaction(&mut self, producer: ProducerId, is_committed: bool) {
        let pending = self.open_transactions.remove(&producer);
        for (group, topic, partition, &commit) in pending.iter().filter(|_| is_committed).flat_map(flatten) {
            let topics = self.committed.entry(group.clone()).or_default();
            let current = topics
                .entry(topic.clone())
                .or_default()
                .entry(partition)
                .or_insert(commit);
            if current.written_at < commit.written_at {
                *current = commit;
            }
        }
    }

    /// Returns each committed offset with its group, ordered by group.
    pub(super) fn commits(&self) -> impl Iterator<Item = (&str, &Commit)> {
        let commits = flatten(&self.committed).map(|(group, .., commit)| (group.as_str(), commit));
        commits.filter(|(_, commit)| commit.offset >= Offset(0))
    }

    /// Returns the earliest fixed expiry time of each group that has one.
    pub(super) fn expiring_groups(&self) -> BTreeMap<String, Timestamp> {
        let mut groups = BTreeMap::new();
        for (group, .., commit) in flatten(&self.committed) {
            if let Some(time) = commit.expires_at {
                let earliest = groups.entry(group.clone()).or_insert(time);
                *earliest = time.min(*earliest);
            }
        }
        groups
    }

    /// Returns the committed offsets by group. Open transactions and negative offsets, which mean none, are
    /// omitted.
    pub(super) fn finish(self) -> BTreeMap<String, GroupOffsets> {
        let mut groups: BTreeMap<String, GroupOffsets> = BTreeMap::new();
        for (group, topics) in self.committed {
            for (topic, commits) in topics {
                let offsets = commits.into_iter().map(|(partition, it)| (partition, it.offset));
                let offsets = BTreeMap::from_iter(offsets.filter(|(_, offset)| *offset >= Offset(0)));
                if !offsets.is_empty() {
                    groups.entry(group.clone()).or_default().insert(topic, offsets);
                }
            }
        }
        groups
    }
}

/// Returns the groups for which a batch of `__consumer_offsets` commits or deletes an offset.
///
/// # Errors
///
/// [`RecordError`] if the batch is malformed.
pub fn groups_with_offset_records(batch: &[u8]) -> Result<BTreeSet<String>, RecordError> {
    let mut groups = BTreeSet::new();
    records::for_each(batch, &mut |record| {
        let key = &mut Reader::new(record.key.unwrap_or_default());
        if !record.is_control && matches!(GroupRecord::read(key)?, GroupRecord::OffsetCommit) {
            groups.insert(key_string(key)?);
        }
        Ok(())
    })?;
    Ok(groups)
}

/// Returns each commit with its group, topic and partition.
fn flatten(commits: &Commits) -> impl Iterator<Item = (&String, &String, PartitionId, &Commit)> {
    let topics = commits
        .iter()
        .flat_map(|(group, topics)| topics.iter().map(move |it| (group, it)));
    topics.flat_map(|(group, (topic, all))| all.iter().map(move |(&id, commit)| (group, topic, id, commit)))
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
                    let value = [&[0, 3][..], &offset.to_be_bytes(), &[0; 14]].concat();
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
