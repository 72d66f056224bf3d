//! Undoes a complete or interrupted revert: restores every name and byte, then removes the journals.

use std::path::PathBuf;

use kraft_bridge_diagnostics::Finding;
use kraft_bridge_files::atomic_file::{FileError, TEMPORARY_SUFFIX, sibling};
use kraft_bridge_raft::storage::file_names::METADATA_PARTITION;

use super::journal::FILE_NAME as JOURNAL;
use super::marker;
use super::state::{self, DirectoryState, FileState, IN_PROGRESS, Stage, exists};
use crate::apply::FileOps;
use crate::{BrokerDirError, LogDir};

/// The return of one broker's log directories to KRaft mode.
pub struct RevertUndo<'a> {
    /// The directories, the metadata log directory first.
    states: Vec<DirectoryState<'a>>,
    /// The reasons that the revert cannot be undone.
    pub blockers: Vec<Finding>,
}

impl<'a> RevertUndo<'a> {
    /// Checks whether the revert of scanned directories can be undone.
    ///
    /// # Errors
    ///
    /// Fails if a journal cannot be read.
    pub fn new(directories: &'a [LogDir]) -> Result<RevertUndo<'a>, BrokerDirError> {
        let states = DirectoryState::read_all(directories)?;
        let mut blockers = state::check_stopped(directories);
        blockers.extend(state::check_complete(&states));
        blockers.extend(states.iter().filter_map(DirectoryState::check_not_used));
        Ok(RevertUndo { states, blockers })
    }

    /// Restores the directories, and returns those that the revert had changed.
    ///
    /// # Errors
    ///
    /// Fails if a file operation fails, after which it can be repeated. Fails before it writes if a backup is
    /// missing, or if another file has taken its place.
    pub fn apply(&self, files: &mut dyn FileOps) -> Result<Vec<PathBuf>, BrokerDirError> {
        let mut started = Vec::new();
        for state in self.states.iter().filter(|state| state.stage != Stage::Untouched) {
            started.push((state, restorable_files(state)?));
        }
        for (state, _) in started.iter().filter(|(state, _)| state.stage == Stage::Reverted) {
            files.replace(&[(state.identity_path(), IN_PROGRESS.into())])?;
        }
        for (state, journaled) in &started {
            restore(state, journaled, files)?;
        }
        for (state, _) in started.iter().rev() {
            files.rename(&state.identity_backup(), &state.identity_path())?;
        }
        for state in &self.states {
            let journal = state.scan.path.join(JOURNAL);
            let replaced = [
                state.identity_path(),
                journal.clone(),
                state.scan.path.join(METADATA_PARTITION),
            ];
            let temporaries = replaced.iter().map(|path| sibling(path, TEMPORARY_SUFFIX));
            remove_existing(temporaries.chain([state.identity_backup(), journal]), files)?;
        }
        Ok(started.iter().map(|(state, _)| state.scan.path.clone()).collect())
    }
}

/// Returns the files of the journal, if the original of each still exists.
fn restorable_files(state: &DirectoryState<'_>) -> Result<Vec<FileState>, BrokerDirError> {
    let backup = state.identity_backup();
    if !exists(&backup)? {
        return Err(BrokerDirError::BackupsRemoved(backup));
    }
    let files = state.files()?;
    let is_restorable = |file: &&FileState| match (file.is_in_place, file.is_aside) {
        (true, true) => file.converted.is_some(),
        (true, false) => state.stage == Stage::InProgress,
        (false, is_aside) => is_aside,
    };
    match files.iter().find(|file| !is_restorable(file)) {
        Some(file) => Err(file.unexpected()),
        None => Ok(files),
    }
}

/// Removes the converted segments first, because creating a directory needs free space.
fn restore(
    state: &DirectoryState<'_>,
    journaled: &[FileState],
    files: &mut dyn FileOps,
) -> Result<(), FileError> {
    let renames = |is_converted: bool| -> Vec<(PathBuf, PathBuf)> {
        let aside = journaled
            .iter()
            .filter(|it| it.is_aside && it.converted.is_some() == is_converted);
        aside
            .map(|file| (file.aside.clone(), file.path.clone()))
            .collect()
    };
    marker::remove(&state.scan.path, files)?;
    files.rename_all(&renames(true))?;
    let converted = journaled.iter().filter(|file| file.converted.is_some());
    remove_existing(converted.map(FileState::temporary), files)?;
    for (name, access) in state.journal.iter().flat_map(|journal| &journal.removed) {
        let path = state.scan.path.join(name);
        if !exists(&path)? {
            files.create_directory(&path)?;
        }
        files.set_access(&path, *access)?;
    }
    files.rename_all(&renames(false))
}

fn remove_existing(paths: impl Iterator<Item = PathBuf>, files: &mut dyn FileOps) -> Result<(), FileError> {
    let mut existing = Vec::new();
    for path in paths {
        if exists(&path)? {
            existing.push(path);
        }
    }
    files.remove(&existing)
}
