//! The records of Kafka 4's groups in a cluster in ZooKeeper mode, which a revert by kraft-bridge 0.3.0 has left.
//!
//! Tombstones cannot remove them: Kafka 4 also fails to load one that follows the record of a classic group. They are
//! therefore removed from the segments of the stopped brokers, which only an offline migration does.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_files::atomic_file::{TEMPORARY_SUFFIX, sibling};
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::wire::{Reader, Wire};

use super::inspection::{LIVE_ATTEMPTS, for_each_batch, retry};
use super::schemas::{GroupRecord, key_string};
use super::upgraded::GroupTombstones;
use super::{Conversion, CoordinatorTopic, convert_segment, inspect_replica};
use crate::groups::GroupReplay;
use crate::readers::read_all;
use crate::records::{self, Record};
use crate::segments::SegmentFile;
use crate::{BrokerDirError, FileOps, LogDir, ReplicaKind, SegmentSamples};

/// The type of a snapshot in `__share_group_state`. Kafka writes no tombstones for the updates that follow one.
const SHARE_SNAPSHOT: i16 = 0;

/// The conversion that only removes records. It uses neither a time nor a retention.
const REMOVAL: Conversion = Conversion {
    release: ZkRelease::NEWEST,
    now: Timestamp(0),
    offsets_retention: Duration::ZERO,
    upgraded_groups: BTreeSet::new(),
};

/// The leftovers in one broker's log directories.
#[derive(Debug, Default)]
pub struct Leftovers {
    groups: Groups,
    /// The replicas with such records.
    replicas: Vec<Replica>,
    /// The findings about replicas that could not be read.
    unreadable: Vec<Finding>,
}

#[derive(Debug, Default)]
struct Groups {
    /// Those that have a record of Kafka 4 without a tombstone.
    live: BTreeSet<String>,
    /// Those whose offsets precede the tombstone of their classic group.
    upgraded: BTreeSet<String>,
}

#[derive(Debug)]
struct Replica {
    topic: CoordinatorTopic,
    path: PathBuf,
    segments: Vec<SegmentFile>,
}

impl Leftovers {
    /// Reads the coordinators' replicas in scanned directories, whose broker may be running. Skips those in which
    /// `samples` has no leftovers, and adds the others that have none.
    pub fn find(directories: &[LogDir], samples: &mut SegmentSamples) -> Leftovers {
        let mut unread = Vec::from_iter(directories.iter().flat_map(group_replicas));
        unread.retain(|replica| !samples.without_leftovers.contains(&replica.path));
        let Ok(results) = read_all(&unread, |replica| {
            let groups = retry(LIVE_ATTEMPTS, &replica.path, || {
                read_groups(replica.topic, &replica.path)
            });
            Ok::<_, Infallible>(groups)
        });
        let mut leftovers = Leftovers::default();
        for (replica, result) in unread.into_iter().zip(results) {
            match result {
                Ok(groups) if groups.live.is_empty() && groups.upgraded.is_empty() => {
                    samples.without_leftovers.insert(replica.path);
                }
                Ok(groups) => {
                    leftovers.groups.live.extend(groups.live);
                    leftovers.groups.upgraded.extend(groups.upgraded);
                    leftovers.replicas.push(replica);
                }
                Err(error) => {
                    let finding = Code::GroupLeftoversNotChecked.at_file(&replica.path, error.to_string());
                    leftovers.unreadable.push(finding);
                }
            }
        }
        leftovers
    }

    /// Returns the findings. The leftovers are blockers unless the migration `will_remove` them.
    pub fn findings(&self, will_remove: bool) -> Vec<Finding> {
        let code = if will_remove {
            Code::GroupLeftoversRemoved
        } else {
            Code::GroupLeftovers
        };
        let Groups { live, upgraded } = &self.groups;
        let groups = live.union(upgraded).map(|id| {
            let finding = code.summary_at(format!("group/{id}"));
            if will_remove || live.contains(id) {
                return finding;
            }
            finding.with_advice(
                "Kafka 4 would return none of the group's committed offsets",
                "let a consumer join the group once, or create a new plan with `--method offline`",
            )
        });
        groups.chain(self.unreadable.iter().cloned()).collect()
    }

    /// Rewrites the segments of a stopped broker without the leftovers. The oldest comes first, so that an
    /// interruption never separates a record from its tombstone.
    ///
    /// # Errors
    ///
    /// Fails if a segment cannot be converted or replaced. Each segment is then complete, and has no outdated index.
    pub fn remove(&self, files: &mut dyn FileOps) -> Result<(), BrokerDirError> {
        for Replica {
            topic,
            path,
            segments,
        } in &self.replicas
        {
            let inspection = inspect_replica(*topic, path, &REMOVAL, false)?;
            let (changed, removal) = (
                inspection.converted,
                REMOVAL.with_upgraded_groups(&inspection.upgraded_groups),
            );
            for segment in segments
                .iter()
                .filter(|segment| changed.contains_key(&segment.path))
            {
                let copy = sibling(&segment.path, TEMPORARY_SUFFIX);
                files.write_like(&copy, &segment.path, &|out| {
                    convert_segment(*topic, &segment.path, &removal, out)
                })?;
                let indexes = segment.index_names()?.into_iter().map(|name| path.join(name));
                files.remove(&Vec::from_iter(indexes))?;
                files.rename(&copy, &segment.path)?;
            }
        }
        Ok(())
    }
}

/// Returns the replicas that can contain records of groups, including the copies that may replace them.
fn group_replicas(directory: &LogDir) -> impl Iterator<Item = Replica> {
    directory.replicas.iter().filter_map(|replica| {
        let topic = CoordinatorTopic::from_name(&replica.name.topic)?;
        let is_served = matches!(replica.name.kind, ReplicaKind::Current | ReplicaKind::Future);
        (is_served && topic != CoordinatorTopic::Transactions).then(|| Replica {
            topic,
            path: directory.path.join(&replica.directory),
            segments: replica.segments.files.clone(),
        })
    })
}

fn read_groups(topic: CoordinatorTopic, directory: &Path) -> Result<Groups, BrokerDirError> {
    let mut groups_by_key = BTreeMap::new();
    let (mut offsets, mut tombstones) = (GroupReplay::default(), GroupTombstones::default());
    for_each_batch(directory, |reader| {
        let mut apply = |record: Record<'_>| {
            let key = record.key.filter(|_| !record.is_control).unwrap_or_default();
            match (group_of_kafka_4(topic, key), record.value) {
                (Some(group), Some(_)) => drop(groups_by_key.insert(key.to_vec(), group)),
                (Some(_), None) => drop(groups_by_key.remove(key)),
                (None, _) if topic == CoordinatorTopic::Offsets => {
                    offsets.apply(record)?;
                    tombstones.apply(record)?;
                }
                (None, _) => {}
            }
            Ok(())
        };
        records::for_each(reader.batch(), &mut apply)
            .map_err(|error| BrokerDirError::Records(reader.location(), error))
    })?;
    Ok(Groups {
        live: groups_by_key.into_values().collect(),
        upgraded: tombstones.upgraded(&offsets),
    })
}

/// Returns the group id in a key; `None` unless only Kafka 4 uses its type of record.
fn group_of_kafka_4(topic: CoordinatorTopic, key: &[u8]) -> Option<String> {
    let key = &mut Reader::new(key);
    let is_new = match topic {
        CoordinatorTopic::Offsets => !matches!(
            GroupRecord::read(key).ok()?,
            GroupRecord::OffsetCommit | GroupRecord::ClassicGroup | GroupRecord::Unknown(_)
        ),
        CoordinatorTopic::ShareState => i16::read(key, "record type").ok()? == SHARE_SNAPSHOT,
        CoordinatorTopic::Transactions => false,
    };
    is_new.then(|| key_string(key).ok())?
}
