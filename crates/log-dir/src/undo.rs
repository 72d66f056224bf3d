//! Undoes `--apply`: restores the journaled files byte for byte, then removes the journals.

use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file::{FileError, TEMPORARY_SUFFIX};
use kraft_bridge_raft::storage::file_names::METADATA_PARTITION;
use serde::Serialize;

use super::BrokerNode;
use super::apply::{FileOps, bytes};
use super::journal::FILE_NAME as JOURNAL;
use super::plan::{ran_in_kraft_mode, unused_metadata_log};
use super::scan::{JournalState, LogDir};
use super::step::{FileChange, FileContent};

/// The steps that restore one broker's log directories.
#[derive(Clone, Debug, Default, Serialize)]
pub struct UndoPlan {
    /// The log directories that have something to restore.
    pub directories: Vec<UndoDirectory>,
    /// Metadata logs written by `migrate`. Undo leaves them in place.
    pub kept: Vec<PathBuf>,
}

/// The steps that restore one log directory.
#[derive(Clone, Debug, Serialize)]
pub struct UndoDirectory {
    /// Path of the log directory.
    pub path: PathBuf,
    /// Steps in execution order. The journal is removed last.
    pub steps: Vec<UndoStep>,
}

/// One undo step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "action", rename_all = "kebab-case")]
pub enum UndoStep {
    /// Recreates a removed directory.
    CreateDirectory {
        /// Name of the directory.
        directory: String,
    },
    /// Removes the emptied metadata log of a start that reached no controller.
    RemoveDirectory {
        /// Name of the directory.
        directory: String,
    },
    /// Moves a file back to its original name.
    Rename {
        /// Current path, relative to the log directory.
        from: String,
        /// Path of the file, relative to the log directory.
        file: String,
    },
    /// Restores the original content of a file.
    Write {
        /// Path of the file, relative to the log directory.
        file: String,
        /// The original content.
        content: FileContent,
    },
    /// Removes a file that was created by `--apply`, or by a start that reached no controller.
    Remove {
        /// Path of the file, relative to the log directory.
        file: String,
    },
    /// Removes the journal.
    RemoveJournal {
        /// Path of the file, relative to the log directory.
        file: String,
    },
}

/// Reason why undo is impossible or unnecessary.
#[derive(Debug, thiserror::Error)]
pub enum UndoError {
    /// No log directory has a journal.
    #[error("nothing to undo: no log directory contains {JOURNAL}")]
    NoJournal,
    /// The broker was started in KRaft mode after it was prepared.
    #[error(
        "{}: cannot undo, because the broker has run in KRaft mode since it was prepared and the old \
         cluster would truncate the messages written since. Nothing was changed; continue with the migration",
        path.display()
    )]
    RanInKraftMode {
        /// The log directory.
        path: PathBuf,
    },
    /// A file was modified after it was prepared.
    #[error(
        "{}: was modified after --apply, for example by starting the broker, so it cannot be restored. \
         Nothing was changed; its original state is recorded in {JOURNAL} in the log directory",
        path.display()
    )]
    Modified {
        /// The file.
        path: PathBuf,
    },
}

impl UndoPlan {
    /// Computes the steps that restore the directories.
    ///
    /// # Errors
    ///
    /// [`UndoError`] if there is nothing to undo, or undo is unsafe.
    pub fn new(node: BrokerNode, directories: &[LogDir]) -> Result<UndoPlan, UndoError> {
        let mut undo = UndoPlan::default();
        for directory in directories {
            if ran_in_kraft_mode(directory, node) {
                return Err(UndoError::RanInKraftMode {
                    path: directory.path.clone(),
                });
            }
            if node.is_controller && directory.is_metadata && directory.metadata_partition.is_some() {
                undo.kept.push(directory.path.join(METADATA_PARTITION));
            }
            let steps = steps(node, directory)?;
            if !steps.is_empty() {
                undo.directories.push(UndoDirectory {
                    path: directory.path.clone(),
                    steps,
                });
            }
        }
        if undo.directories.is_empty() {
            return Err(UndoError::NoJournal);
        }
        Ok(undo)
    }

    /// Restores the directories.
    ///
    /// # Errors
    ///
    /// [`FileError`] if a file operation fails. The journals remain, so undo can be retried.
    pub fn apply(&self, files: &mut dyn FileOps) -> Result<(), FileError> {
        for directory in &self.directories {
            let both_remove = |a: &UndoStep, b: &UndoStep| a.removed().is_some() && b.removed().is_some();
            for steps in directory.steps.chunk_by(both_remove) {
                execute(&directory.path, steps, files)?;
            }
        }
        Ok(())
    }
}

impl UndoStep {
    /// Returns the file if this step is a `Remove`.
    fn removed(&self) -> Option<&str> {
        match self {
            UndoStep::Remove { file } => Some(file),
            _ => None,
        }
    }
}

/// Executes one step, or a run of `Remove` steps.
fn execute(log_dir: &Path, steps: &[UndoStep], files: &mut dyn FileOps) -> Result<(), FileError> {
    let Some(first) = steps.first() else {
        return Ok(());
    };
    match first {
        UndoStep::CreateDirectory { directory } => files.create_directory(&log_dir.join(directory)),
        UndoStep::RemoveDirectory { directory } => files.remove_directory(&log_dir.join(directory)),
        UndoStep::Rename { from, file } => files.rename(&log_dir.join(from), &log_dir.join(file)),
        UndoStep::Write { file, content } => files.replace(&[(log_dir.join(file), bytes(content))]),
        UndoStep::Remove { .. } => {
            let removed = steps.iter().filter_map(UndoStep::removed);
            files.remove(&removed.map(|file| log_dir.join(file)).collect::<Vec<_>>())
        }
        UndoStep::RemoveJournal { file } => files.remove(&[log_dir.join(file)]),
    }
}

fn steps(node: BrokerNode, directory: &LogDir) -> Result<Vec<UndoStep>, UndoError> {
    let mut steps = Vec::new();
    if let Some(mut state) = directory.journal.clone() {
        if let Some(log) = unused_metadata_log(directory, node) {
            for name in &log.files {
                let file = format!("{METADATA_PARTITION}/{name}");
                state.in_place.remove(&file);
                steps.push(UndoStep::Remove { file });
            }
            // Otherwise the files of an earlier log return to the directory.
            if !state.journal.changes.contains_key(METADATA_PARTITION) {
                let directory = METADATA_PARTITION.to_owned();
                steps.push(UndoStep::RemoveDirectory { directory });
            }
        }
        let temporaries = state.temporaries.iter().cloned();
        steps.extend(temporaries.map(|file| UndoStep::Remove { file }));
        // The journal is sorted, so a directory comes before its files.
        for (file, change) in &state.journal.changes {
            steps.extend(restore(directory, &state, file, change)?);
        }
    }
    for file in [format!("{JOURNAL}{TEMPORARY_SUFFIX}"), JOURNAL.to_owned()] {
        if directory.files.contains(&file) {
            steps.push(UndoStep::RemoveJournal { file });
        }
    }
    Ok(steps)
}

/// Returns the step that reverts `change`, or `None` if it was never made or is already reverted.
fn restore(
    directory: &LogDir,
    state: &JournalState,
    file: &str,
    change: &FileChange,
) -> Result<Option<UndoStep>, UndoError> {
    let modified = || UndoError::Modified {
        path: directory.path.join(file),
    };
    match change {
        FileChange::RemoveDirectory => {
            Ok(directory
                .metadata_partition
                .is_none()
                .then(|| UndoStep::CreateDirectory {
                    directory: file.to_owned(),
                }))
        }
        FileChange::SetAside { to } => match (state.in_place.contains(file), directory.files.contains(to)) {
            (false, true) => Ok(Some(UndoStep::Rename {
                from: to.clone(),
                file: file.to_owned(),
            })),
            (true, false) => Ok(None),
            (true, true) | (false, false) => Err(modified()),
        },
        FileChange::Discard { .. } | FileChange::Restore { .. } => Err(UndoError::RanInKraftMode {
            path: directory.path.clone(),
        }),
        FileChange::Write { before, after } => {
            let current = state
                .current
                .get(file)
                .map(|current| FileContent::from(current.as_slice()));
            if current == *before {
                return Ok(None);
            }
            if current.as_ref() != Some(after) {
                return Err(modified());
            }
            let file = file.to_owned();
            Ok(Some(match before.clone() {
                Some(content) => UndoStep::Write { file, content },
                None => UndoStep::Remove { file },
            }))
        }
    }
}
