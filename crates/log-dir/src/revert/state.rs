//! The progress of a revert in each log directory.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_files::atomic_file::{FileError, TEMPORARY_SUFFIX, if_exists, sibling};
use kraft_bridge_raft::storage::file_names::{ASIDE_PREFIX, META_PROPERTIES};
use kraft_bridge_raft::storage::meta_properties::MetaProperties;
use serde::Serialize;
use sha2::{Digest, Sha256};

use super::BrokerRevert;
use super::journal::{FILE_NAME, RevertJournal};
use crate::coordinator::CoordinatorTopic;
use crate::replica_name::ReplicaKind;
use crate::scan::{LogDir, ReplicaDir, read};
use crate::step::FileContent;
use crate::{BrokerDirError, ScanError};

/// The content of `meta.properties` during a revert. Every release logs the value of a version that is not a
/// number.
pub(super) const IN_PROGRESS: &str =
    "version=kraft-bridge revert-broker is incomplete; run it again with --apply or --undo\n";

/// The progress of a revert in one log directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stage {
    /// Ready for KRaft mode. A journal is that of an earlier revert, or of one that changed nothing.
    Untouched,
    /// Unusable for every release.
    InProgress,
    /// Ready for ZooKeeper mode, or used in it since.
    Reverted,
}

/// A scanned log directory with its journal.
#[derive(Debug)]
pub(super) struct DirectoryState<'a> {
    pub(super) scan: &'a LogDir,
    pub(super) stage: Stage,
    /// The journal; `None` only in the stage [`Stage::Untouched`].
    pub(super) journal: Option<RevertJournal>,
}

/// The places of a file that the journal sets aside.
pub(super) struct FileState {
    pub(super) path: PathBuf,
    pub(super) aside: PathBuf,
    pub(super) is_in_place: bool,
    pub(super) is_aside: bool,
    /// The size in bytes of the segment that replaces the file; `None` if it is only set aside.
    pub(super) converted: Option<u64>,
}

impl<'a> DirectoryState<'a> {
    /// Reads the state of scanned directories. Returns the metadata log directory first.
    pub(super) fn read_all(directories: &'a [LogDir]) -> Result<Vec<DirectoryState<'a>>, BrokerDirError> {
        let states = directories.iter().map(DirectoryState::read);
        let mut states = states.collect::<Result<Vec<_>, _>>()?;
        // An online migration keeps version 0, so only the new metadata log shows that it has followed a revert.
        let mut logs = directories.iter().filter_map(|it| it.metadata_partition.as_ref());
        if logs.any(|log| log.has_records) && states.iter().all(|it| it.stage != Stage::InProgress) {
            states.iter_mut().for_each(|it| it.stage = Stage::Untouched);
        }
        states.sort_by_key(|state| !state.scan.is_metadata);
        Ok(states)
    }

    fn read(scan: &'a LogDir) -> Result<DirectoryState<'a>, BrokerDirError> {
        let path = scan.path.join(FILE_NAME);
        let journal = read(&path)?.map(|content| RevertJournal::decode(&content));
        let journal = journal.transpose().map_err(|error| ScanError::Journal {
            path: path.clone(),
            error,
        })?;
        let current = scan.meta_properties.as_deref().unwrap_or_default();
        let is_version_1 = MetaProperties::decode(current).is_ok_and(|identity| identity.version == 1);
        let stage = match (&journal, current == IN_PROGRESS.as_bytes()) {
            (Some(_), true) => Stage::InProgress,
            (None, true) => return Err(BrokerDirError::MissingJournal(path)),
            (Some(journal), _) if !is_version_1 && journal.meta_properties != FileContent::from(current) => {
                Stage::Reverted
            }
            _ => Stage::Untouched,
        };
        Ok(DirectoryState { scan, stage, journal })
    }

    /// Returns the journal if the revert has changed the directory.
    pub(super) fn started(&self) -> Option<&RevertJournal> {
        self.journal.as_ref().filter(|_| self.stage != Stage::Untouched)
    }

    /// Returns the content of `meta.properties` before the revert; `None` if there was no such file.
    pub(super) fn kraft_identity(&self) -> Option<Vec<u8>> {
        match self.started() {
            Some(journal) => journal.meta_properties.bytes(),
            None => self.scan.meta_properties.clone(),
        }
    }

    /// Returns the path of `meta.properties`.
    pub(super) fn identity_path(&self) -> PathBuf {
        self.scan.path.join(META_PROPERTIES)
    }

    /// Returns the path of the copy of `meta.properties`, with which `--undo` needs no free space.
    pub(super) fn identity_backup(&self) -> PathBuf {
        self.scan
            .path
            .join(format!("{ASIDE_PREFIX}revert.{META_PROPERTIES}"))
    }

    /// Returns the places of all files that the journal sets aside.
    pub(super) fn files(&self) -> Result<Vec<FileState>, FileError> {
        let mut files = Vec::new();
        if let Some(journal) = &self.journal {
            for (file, aside) in &journal.set_aside {
                let (path, aside) = (self.scan.path.join(file), self.scan.path.join(aside));
                files.push(FileState {
                    is_in_place: exists(&path)?,
                    is_aside: exists(&aside)?,
                    converted: journal.converted.get(file).copied(),
                    path,
                    aside,
                });
            }
        }
        Ok(files)
    }

    /// Returns a blocker if a broker has started on the reverted directory.
    pub(super) fn check_not_used(&self) -> Option<Finding> {
        let journal = self.journal.as_ref().filter(|_| self.stage == Stage::Reverted)?;
        let identity = self.scan.meta_properties.as_deref().unwrap_or_default();
        (journal.fingerprint != fingerprint(self.scan, identity, self.scan.replicas.iter())).then(|| {
            let problem = "the broker has run in ZooKeeper mode since the directory was reverted";
            Code::RevertNotInKraftMode.at_file(&self.scan.path, problem)
        })
    }
}

impl FileState {
    /// Returns the path under which the converted segment is written.
    pub(super) fn temporary(&self) -> PathBuf {
        sibling(&self.path, TEMPORARY_SUFFIX)
    }

    /// Returns the error for a file that is in neither place, or in both although it is not converted.
    pub(super) fn unexpected(&self) -> BrokerDirError {
        if self.is_in_place && self.is_aside {
            BrokerDirError::Recreated(self.path.clone())
        } else {
            BrokerDirError::MissingBackup(self.path.clone(), self.aside.clone())
        }
    }
}

/// Returns true if a revert has changed the scanned directories, and the broker has not run in ZooKeeper mode since.
///
/// # Errors
///
/// Fails if the journal of the revert cannot be read.
pub fn is_unfinished(directories: &[LogDir]) -> Result<bool, BrokerDirError> {
    let states = DirectoryState::read_all(directories)?;
    let has = |stage| states.iter().any(|state| state.stage == stage);
    let is_used = states.iter().any(|state| state.check_not_used().is_some());
    Ok(has(Stage::InProgress) || (has(Stage::Reverted) && !is_used))
}

/// Returns true if a revert has changed the directories, and the broker has not followed a quorum since.
///
/// # Errors
///
/// Same as [`is_unfinished`].
pub fn is_reverted(directories: &[LogDir]) -> Result<bool, BrokerDirError> {
    let states = DirectoryState::read_all(directories)?;
    let has = |stage| states.iter().any(|state| state.stage == stage);
    let has_log = directories
        .iter()
        .any(|directory| directory.metadata_partition.is_some());
    Ok(has(Stage::InProgress) || (has(Stage::Reverted) && !has_log))
}

/// Returns a blocker for each directory of a started revert that is absent or has no journal of it.
pub(super) fn check_complete(states: &[DirectoryState<'_>]) -> Vec<Finding> {
    let Some(RevertJournal { run, .. }) = states.iter().find_map(DirectoryState::started) else {
        return Vec::new();
    };
    let is_present = |path: &PathBuf| {
        let state = states.iter().find(|state| state.scan.path == *path);
        state.is_some_and(|state| state.journal.as_ref().is_some_and(|it| it.run == *run))
    };
    let absent = run.directories.iter().filter(|path| !is_present(path));
    let absent = absent.map(|path| {
        (
            path,
            "the earlier --apply included this directory, but its journal was not found",
        )
    });
    let added = states.iter().map(|state| state.scan);
    let added = added.filter(|scan| scan.meta_properties.is_some() && !run.directories.contains(&scan.path));
    let added = added.map(|scan| (&scan.path, "the earlier --apply did not include this directory"));
    let blocker = |(path, problem): (&PathBuf, &str)| Code::RevertOtherRun.at_file(path, problem);
    absent.chain(added).map(blocker).collect()
}

/// Returns a blocker for each directory that a running broker has locked.
pub(super) fn check_stopped(directories: &[LogDir]) -> Vec<Finding> {
    let locked = directories.iter().filter(|directory| directory.in_use);
    locked
        .map(|directory| Code::BrokerRunning.summary_at(directory.path.display().to_string()))
        .collect()
}

/// Returns the content of `meta.properties` in ZooKeeper mode. The comment makes it differ from the `original`,
/// even if an earlier revert wrote that.
pub(super) fn reverted_identity(revert: &BrokerRevert<'_>, directory: &Path, original: &[u8]) -> Vec<u8> {
    // With an empty metadata log, a broker in KRaft mode can treat its replicas as strays. That mode rejects a
    // directory without a cluster id. From Kafka 2.4, ZooKeeper mode adds the id, except in a separate metadata log
    // directory.
    let is_separate = !revert.log_dirs.iter().any(|path| path == directory);
    let identity = MetaProperties {
        version: 0,
        node_id: Some(revert.node.id),
        cluster_id: is_separate.then(|| revert.cluster_id.to_owned()),
        directory_id: None,
    };
    let digest = hex::encode(Sha256::digest(original));
    format!(
        "#Written by kraft-bridge revert-broker in place of SHA-256 {digest}\n{}",
        identity.encode()
    )
    .into()
}

/// Returns a digest of the state that a broker changes when it starts or appends, and that a revert does not.
pub(super) fn fingerprint<'a>(
    directory: &LogDir,
    identity: &[u8],
    replicas: impl Iterator<Item = &'a ReplicaDir>,
) -> String {
    let mut digest = Sha256::new_with_prefix(identity);
    for file in [&directory.clean_shutdown, &directory.high_watermarks] {
        digest.update([u8::from(file.is_some())]);
        digest.update(file.as_deref().unwrap_or_default());
    }
    for replica in replicas.filter(|replica| replica.name.kind == ReplicaKind::Current) {
        let epoch = replica.last_leader_epoch.filter(|_| replica.has_leader_epochs);
        // A conversion can drop a torn batch at the end of the log.
        let is_converted = CoordinatorTopic::from_name(&replica.name.topic).is_some();
        let end = replica.segments.end_offset.filter(|_| !is_converted);
        let (epoch, end) = (epoch.map_or(-1, |it| it.0), end.map_or(-1, |it| it.0));
        digest.update(format!("\n{} {epoch} {end}", replica.directory));
    }
    hex::encode(digest.finalize())
}

/// Returns true if the path exists, even as a dangling symbolic link.
pub(super) fn exists(path: &Path) -> Result<bool, FileError> {
    match if_exists(path.symlink_metadata()) {
        // The marker has replaced the directory.
        Err(error) if error.kind() == ErrorKind::NotADirectory => Ok(false),
        result => Ok(result.map_err(FileError::at(path, "stat"))?.is_some()),
    }
}
