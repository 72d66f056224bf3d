//! Restores replicas that Kafka renamed to `-stray` because the broker started in KRaft mode without being
//! prepared.
//!
//! ```text
//! orders-3               empty, created by Kafka   ─▶  orders-3.<id>-delete   Kafka deletes it
//! orders-3.<id>-stray    all messages, no topic id ─▶  orders-3               with the topic id
//! ```
//!
//! The second rename is the last step, so an interrupted run finds the same stray again. The new cluster's
//! leader epochs are higher than the stray's, so its log is a valid prefix. Kafka has overwritten its high
//! watermark with 0; that matters only without leader epochs, where a follower truncates to it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::{Offset, PartitionId};
use kraft_bridge_raft::storage::file_names::{ASIDE_PREFIX, METADATA_PARTITION, PARTITION_METADATA};
use kraft_bridge_raft::storage::log_dir::partition_metadata;

use super::replicas::topic_id;
use super::{epochs, leftovers};
use crate::ExpectedState;
use crate::expected::{ExpectedTopic, ReplicaSync};
use crate::replica_name::{NAME_BYTES_MAX, ReplicaKind};
use crate::scan::{HIGH_WATERMARKS, LogDir, ReplicaDir};
use crate::step::{FileChange, FileStep};

/// A topic's name and a partition.
type TopicPartition<'a> = (&'a str, PartitionId);

/// A replica directory and the log directory that contains it.
#[derive(Clone, Copy)]
struct LocatedReplica<'a> {
    log_dir: &'a LogDir,
    replica: &'a ReplicaDir,
}

/// A stray that becomes the replica again.
struct Restoration<'a> {
    topic: &'a ExpectedTopic,
    stray: LocatedReplica<'a>,
    /// The empty replica that it replaces; `None` if there is none.
    empty: Option<LocatedReplica<'a>>,
}

/// The strays of one broker that are restored.
pub(super) struct Restorations<'a>(BTreeMap<TopicPartition<'a>, Restoration<'a>>);

impl<'a> Restorations<'a> {
    /// Decides which strays are restored, and reports them and the others.
    pub(super) fn new(
        expected: &'a ExpectedState,
        directories: &'a [LogDir],
        findings: &mut Vec<Finding>,
    ) -> Restorations<'a> {
        let current: BTreeMap<TopicPartition<'_>, LocatedReplica<'_>> =
            located(directories, ReplicaKind::Current)
                .map(|at| ((at.replica.name.topic.as_str(), at.replica.name.partition), at))
                .collect();
        let ran = directories.iter().any(has_run_in_kraft_mode);
        let mut candidates: BTreeMap<TopicPartition<'_>, Vec<LocatedReplica<'_>>> = BTreeMap::new();
        for stray in located(directories, ReplicaKind::Stray) {
            let partition = partition_of(expected, stray.replica)
                .filter(|key| is_same_topic(&expected.topics[key.0], stray, current.get(key), ran));
            match partition {
                Some(partition) => candidates.entry(partition).or_default().push(stray),
                None => findings.push(Code::StrayLeftOver.at_file(
                    &stray.path(),
                    "an earlier start in KRaft mode did not recognize this replica and renamed it",
                )),
            }
        }
        let mut restorations = BTreeMap::new();
        for (key, strays) in candidates {
            let empty = current.get(&key).copied();
            if let Some(stray) = choose(&strays, empty, findings) {
                let topic = &expected.topics[key.0];
                let restoration = Restoration { topic, stray, empty };
                restoration.report(key, findings);
                restorations.insert(key, restoration);
            }
        }
        Restorations(restorations)
    }

    /// Returns true if no stray is restored.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if a stray becomes the replica of this partition.
    pub(super) fn contains(&self, topic: &str, partition: PartitionId) -> bool {
        self.0.contains_key(&(topic, partition))
    }

    /// Returns the steps in one log directory.
    pub(super) fn steps(&self, directory: &LogDir) -> Vec<FileStep> {
        let is_here = |at: &LocatedReplica<'_>| at.log_dir.path == directory.path;
        let mut steps = Vec::new();
        let mut high_watermarks = BTreeMap::new();
        for (&(name, partition), restoration) in &self.0 {
            let stray = restoration.stray.replica;
            if let Some(empty) = restoration.empty.filter(is_here) {
                steps.push(FileStep {
                    file: empty.replica.directory.clone(),
                    change: FileChange::Discard {
                        to: deleted_name(&stray.directory),
                    },
                });
            }
            if !is_here(&restoration.stray) {
                continue;
            }
            if stray.metadata.is_none() {
                let file = format!("{}/{PARTITION_METADATA}", stray.directory);
                steps.push(FileStep::write(
                    file,
                    None,
                    partition_metadata(restoration.topic.id),
                ));
            }
            steps.extend(epochs::step(directory, stray));
            steps.extend(leftovers::untrimmed_indexes(directory, stray));
            if stray.segments.ends_in_old_format() {
                high_watermarks.insert(format!("{name} {partition}"), restoration.stray.end_offset());
            }
            steps.push(FileStep {
                file: stray.directory.clone(),
                change: FileChange::Restore {
                    to: format!("{name}-{partition}"),
                    end_offset: restoration.stray.end_offset().0,
                },
            });
        }
        steps.extend(raise_high_watermarks(directory, &high_watermarks));
        steps
    }
}

impl Restoration<'_> {
    /// Reports the restoration. The new cluster counted the empty replicas as in sync, so any of them may be
    /// elected.
    fn report(&self, (name, partition): TopicPartition<'_>, findings: &mut Vec<Finding>) {
        let path = self.stray.path();
        epochs::check_source(self.topic, self.stray.replica, &path, findings);
        let problem = format!(
            "the broker started in KRaft mode without prepare-broker, and Kafka moved {name}-{partition} \
             aside with log end offset {}",
            self.stray.end_offset()
        );
        let sync_state = match self.topic.replicas[&partition].sync {
            ReplicaSync::Sole => {
                let finding = Code::StrayRestored.at(path.display().to_string(), problem);
                return findings
                    .push(finding.with_advice("--apply restores it, with the broker stopped", ""));
            }
            ReplicaSync::InSync => "was in sync",
            ReplicaSync::OutOfSync => "was NOT in sync",
        };
        findings.push(Code::StrayRestored.at_file(
            &path,
            format!("{problem}; this replica {sync_state} when the old cluster stopped"),
        ));
    }
}

impl LocatedReplica<'_> {
    fn path(&self) -> PathBuf {
        self.log_dir.path.join(&self.replica.directory)
    }

    fn end_offset(&self) -> Offset {
        self.replica.segments.end_offset.unwrap_or(Offset(0))
    }

    /// Returns true if an earlier `--apply` wrote the replica's topic id.
    fn was_prepared(&self) -> bool {
        let file = format!("{}/{PARTITION_METADATA}", self.replica.directory);
        let state = self.log_dir.journal.as_ref();
        state.is_some_and(|state| state.journal.changes.contains_key(&file))
    }
}

/// Returns true if the directory has a metadata log, set aside or not, or if a restoration has begun.
fn has_run_in_kraft_mode(directory: &LogDir) -> bool {
    let set_aside = format!("{ASIDE_PREFIX}{METADATA_PARTITION}");
    directory.metadata_partition.is_some()
        || directory.files.iter().any(|file| file.starts_with(&set_aside))
        || directory.is_restoring()
}

fn located(directories: &[LogDir], kind: ReplicaKind) -> impl Iterator<Item = LocatedReplica<'_>> {
    directories
        .iter()
        .flat_map(|log_dir| {
            log_dir
                .replicas
                .iter()
                .map(move |replica| LocatedReplica { log_dir, replica })
        })
        .filter(move |at| at.replica.name.kind == kind)
}

/// Returns the partition of this broker that a stray is named after. Kafka shortens a topic name that does
/// not fit.
fn partition_of<'a>(expected: &'a ExpectedState, stray: &ReplicaDir) -> Option<TopicPartition<'a>> {
    let (prefix, partition) = (&stray.name.topic, stray.name.partition);
    let may_be_shortened = stray.directory.len() == NAME_BYTES_MAX;
    let mut topics = expected
        .topics
        .range(prefix.clone()..)
        .take_while(|(name, _)| *name == prefix || (may_be_shortened && name.starts_with(prefix)))
        .filter(|(_, topic)| topic.replicas.contains_key(&partition));
    let (name, _) = topics.next()?;
    topics.next().is_none().then_some((name, partition))
}

/// Returns true if the stray and the `current` replica belong to the migrated topic, not to another one of
/// its name.
///
/// `ran` is true if the directories show that the broker has run in KRaft mode.
fn is_same_topic(
    topic: &ExpectedTopic,
    stray: LocatedReplica<'_>,
    current: Option<&LocatedReplica<'_>>,
    ran: bool,
) -> bool {
    let has_id = |at: &LocatedReplica<'_>| Some(topic_id(at.replica.metadata.as_ref()?) == Ok(topic.id));
    // A replica that was prepared existed in ZooKeeper mode, so a stray beside it is older than the
    // migration.
    let is_created_by_kraft = match current {
        Some(current) => has_id(current).unwrap_or(ran) && !current.was_prepared(),
        None => ran,
    };
    is_created_by_kraft && has_id(&stray) != Some(false) && stray.replica.segments.end_offset.is_some()
}

/// Returns the stray of one partition that can be restored, and adds a warning for each with records that
/// cannot.
fn choose<'a>(
    strays: &[LocatedReplica<'a>],
    current: Option<LocatedReplica<'_>>,
    findings: &mut Vec<Finding>,
) -> Option<LocatedReplica<'a>> {
    let written: Vec<&LocatedReplica<'a>> = strays
        .iter()
        .filter(|stray| stray.replica.segments.was_written)
        .collect();
    let reason = match (current, &written[..]) {
        (Some(current), _) if current.replica.segments.was_written => {
            format!(
                "the new replica has records, up to offset {}",
                current.end_offset()
            )
        }
        (_, []) => return strays.first().copied(),
        (_, [only]) => return Some(**only),
        _ => "the partition has several stray directories with records; the one with the newest segment \
             files was served last"
            .to_owned(),
    };
    for stray in written {
        let problem = format!(
            "these messages (log end offset {}) cannot be restored: {reason}",
            stray.end_offset()
        );
        findings.push(Code::StrayNotRestored.at_file(&stray.path(), problem));
    }
    None
}

/// Returns a `-delete` name that is as unique and as long as the stray's.
fn deleted_name(stray: &str) -> String {
    let mut stem = stray.trim_end_matches("-stray").to_owned();
    if stray.len() == NAME_BYTES_MAX {
        stem.pop();
    }
    format!("{stem}-delete")
}

/// Returns the step that sets these high watermarks, keyed by `topic partition`, unless they are set already.
///
/// The file has its version, the number of entries, and then one `topic partition offset` per line.
fn raise_high_watermarks(directory: &LogDir, raised: &BTreeMap<String, Offset>) -> Option<FileStep> {
    let before = directory.high_watermarks.as_deref();
    let text = String::from_utf8_lossy(before.unwrap_or_default());
    let old: BTreeSet<String> = text.lines().skip(2).map(|entry| format!("{entry}\n")).collect();
    let kept = old.iter().filter(|entry| {
        let partition = entry.rsplit_once(' ');
        partition.is_some_and(|(partition, _)| !raised.contains_key(partition))
    });
    let added = raised
        .iter()
        .map(|(partition, offset)| format!("{partition} {offset}\n"));
    let new: BTreeSet<String> = kept.cloned().chain(added).collect();
    (!raised.is_empty() && new != old).then(|| {
        let content = format!(
            "0\n{}\n{}",
            new.len(),
            new.iter().map(String::as_str).collect::<String>()
        );
        FileStep::write(HIGH_WATERMARKS, before, content)
    })
}
