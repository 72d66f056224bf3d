//! The value versions that each release reads, and the conversion of one record to them.

use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_protocol::wire::{Reader, Wire};

use super::schemas::{
    GroupMetadataValue, GroupRecord, OffsetCommitValue, TransactionLogValue, decode, encode, key_string,
};
use super::transaction_state::STATES;
use super::{Conversion, CoordinatorTopic};
use crate::records::{Record, RecordError};

/// The highest version of each value that a release reads.
#[derive(Clone, Copy, Debug)]
pub(super) struct Versions {
    pub(super) offset_commit: i16,
    pub(super) group_metadata: i16,
    transaction: i16,
}

impl Versions {
    pub(super) fn of(release: ZkRelease) -> Versions {
        let (offset_commit, group_metadata, transaction) = match release.line() {
            // KIP-915: flexible versions.
            _ if !release.needs_record_conversion() => (4, 4, 1),
            // KIP-345: static members.
            line if line >= (2, 3) => (3, 3, 0),
            // KIP-211: no expiry time, but the time of a group's last state change. KIP-320: leader epochs.
            line if line >= (2, 1) => (3, 2, 0),
            _ => (1, 1, 0),
        };
        Versions {
            offset_commit,
            group_metadata,
            transaction,
        }
    }
}

/// The result of converting a record.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Edit {
    Keep,
    Remove,
    /// The record gets this value.
    Replace(Vec<u8>),
}

/// Returns the change after which the release reads the record.
///
/// # Errors
///
/// [`RecordError`] if the record is malformed or has an unknown version.
pub(super) fn convert(
    topic: CoordinatorTopic,
    record: Record<'_>,
    conversion: &Conversion,
) -> Result<Edit, RecordError> {
    if record.is_control {
        return Ok(Edit::Keep);
    }
    let versions = Versions::of(conversion.release);
    let key = &mut Reader::new(record.key.unwrap_or_default());
    match topic {
        CoordinatorTopic::Offsets => match (GroupRecord::read(key)?, record.value) {
            (GroupRecord::OffsetCommit, Some(value)) => {
                offset_commit(value, versions.offset_commit, conversion)
            }
            (GroupRecord::ClassicGroup, Some(value)) => group_metadata(value, versions.group_metadata),
            (GroupRecord::ClassicGroup, None) if conversion.upgraded_groups.contains(&key_string(key)?) => {
                empty_group()
            }
            (GroupRecord::OffsetCommit | GroupRecord::ClassicGroup, None) => Ok(Edit::Keep),
            _ => Ok(Edit::Remove),
        },
        CoordinatorTopic::Transactions => match (i16::read(key, "record type")?, record.value) {
            (0, Some(value)) => transaction(value, versions.transaction),
            (0, None) => Ok(Edit::Keep),
            (other, _) => Err(RecordError::Unconvertible(format!("unknown record type {other}"))),
        },
        CoordinatorTopic::ShareState => Ok(Edit::Remove),
    }
}

fn offset_commit(value: &[u8], version_max: i16, conversion: &Conversion) -> Result<Edit, RecordError> {
    let (version, mut commit) = decode::<OffsetCommitValue>(value)?;
    if version <= version_max {
        return Ok(Edit::Keep);
    }
    // Only version 1 has this field. It applies even while the group is active, so an old commit gets a full
    // retention period in which the group can commit again.
    commit.expire_timestamp = conversion.retained_until(commit.commit_timestamp.max(conversion.now));
    commit.unknown_tags.clear();
    Ok(Edit::Replace(encode(&commit, version_max)?))
}

/// Keeps the members, because a group without members starts to expire. A static member becomes a dynamic one
/// before version 3, and the coordinator removes it when its session times out.
fn group_metadata(value: &[u8], version_max: i16) -> Result<Edit, RecordError> {
    let (version, mut group) = decode::<GroupMetadataValue>(value)?;
    if version <= version_max {
        return Ok(Edit::Keep);
    }
    group.unknown_tags.clear();
    for member in &mut group.members {
        member.unknown_tags.clear();
    }
    Ok(Edit::Replace(encode(&group, version_max)?))
}

/// Drops the tagged fields. `transaction_state` reports the transactions that depend on them.
/// Returns the record of a group that only stores offsets, in the version that every release reads.
fn empty_group() -> Result<Edit, RecordError> {
    let group = GroupMetadataValue {
        // A coordinator in ZooKeeper mode writes no tombstone when a group of generation 0 expires.
        generation: 1,
        ..GroupMetadataValue::default()
    };
    Ok(Edit::Replace(encode(&group, 0)?))
}

fn transaction(value: &[u8], version_max: i16) -> Result<Edit, RecordError> {
    let (version, mut transaction) = decode::<TransactionLogValue>(value)?;
    if !STATES.contains(&transaction.status) {
        return Err(RecordError::Unconvertible(format!(
            "unknown transaction state {}",
            transaction.status
        )));
    }
    if version <= version_max {
        return Ok(Edit::Keep);
    }
    transaction.unknown_tags.clear();
    for topic in transaction.partitions.iter_mut().flatten() {
        topic.unknown_tags.clear();
    }
    Ok(Edit::Replace(encode(&transaction, version_max)?))
}
