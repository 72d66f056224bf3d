//! Making a plan come true, step by step, with the journal first.

use std::collections::BTreeSet;
use std::fs;
use std::mem::discriminant;
use std::path::{Path, PathBuf};

use kraft_bridge_raft::storage::atomic_file::FileError;
use kraft_bridge_raft::storage::{atomic_file, private};

use super::journal::FILE_NAME as JOURNAL;
use super::plan::Plan;
use super::scan::LogDir;
use super::step::{Change, Content, Step};

/// The file operations that change a directory: durable when they return, and whole for each file if they fail.
pub(crate) trait Files {
    /// Writes files, whether they exist or not.
    fn replace(&mut self, files: &[(PathBuf, Vec<u8>)]) -> Result<(), FileError>;
    /// Renames a file within a log directory.
    fn rename(&mut self, from: &Path, to: &Path) -> Result<(), FileError>;
    /// Renames files within a log directory. After a crash, any of the renames may have happened.
    fn rename_all(&mut self, renames: &[(PathBuf, PathBuf)]) -> Result<(), FileError> {
        renames.iter().try_for_each(|(from, to)| self.rename(from, to))
    }
    /// Removes files.
    fn remove(&mut self, paths: &[PathBuf]) -> Result<(), FileError>;
    /// Makes a directory.
    fn create_directory(&mut self, path: &Path) -> Result<(), FileError>;
    /// Removes an empty directory.
    fn remove_directory(&mut self, path: &Path) -> Result<(), FileError>;
}

/// The real disk.
#[derive(Debug)]
pub(crate) struct Disk;

impl Files for Disk {
    fn replace(&mut self, files: &[(PathBuf, Vec<u8>)]) -> Result<(), FileError> {
        atomic_file::replace_all(files)
    }

    fn rename(&mut self, from: &Path, to: &Path) -> Result<(), FileError> {
        atomic_file::rename(from, to)?;
        atomic_file::sync_parent(from)
    }

    /// Syncs after the last rename, so that thousands of renames share one commit of the file system's journal.
    fn rename_all(&mut self, renames: &[(PathBuf, PathBuf)]) -> Result<(), FileError> {
        for (from, to) in renames {
            fs::rename(from, to).map_err(FileError::at(from, "rename"))?;
        }
        let paths = renames.iter().flat_map(|(from, to)| [from, to]);
        let parents: BTreeSet<&Path> = paths.filter_map(|path| path.parent()).collect();
        parents.into_iter().try_for_each(atomic_file::sync_directory)
    }

    fn remove(&mut self, paths: &[PathBuf]) -> Result<(), FileError> {
        atomic_file::remove_all(paths)
    }

    fn create_directory(&mut self, path: &Path) -> Result<(), FileError> {
        private::create_directory(path)?;
        private::give_to_parent_owner(path)?;
        atomic_file::sync_parent(path)
    }

    fn remove_directory(&mut self, path: &Path) -> Result<(), FileError> {
        fs::remove_dir(path).map_err(FileError::at(path, "remove"))?;
        atomic_file::sync_parent(path)
    }
}

/// Makes the plan come true in the directories that it was made for.
///
/// # Errors
///
/// [`FileError`]: what was done so far is in the journals, so it can be completed by a new plan, or undone.
pub(crate) fn apply(plan: &Plan, directories: &[LogDir], files: &mut dyn Files) -> Result<(), FileError> {
    if plan.is_empty() {
        return Ok(());
    }
    // Every directory gets one, so that one without is known to be as ZooKeeper mode left it.
    for (directory, planned) in directories.iter().zip(&plan.directories) {
        let before = directory.journal.as_ref().map(|journaled| &journaled.journal);
        let mut journal = before.cloned().unwrap_or_default();
        journal.note(&planned.steps);
        journal.ran_in_kraft_mode |= plan.ran_in_kraft_mode;
        if plan.restores_strays {
            journal.restored_after_epoch = Some(directory.broker_epoch());
        }
        if before != Some(&journal) {
            files.replace(&[(directory.path.join(JOURNAL), journal.encode())])?;
        }
    }
    // A stray and the empty replica that it replaces can be in different log directories.
    for restoring in [false, true] {
        for planned in &plan.directories {
            let steps = planned.steps.iter();
            let steps: Vec<&Step> = steps
                .filter(|step| matches!(step.change, Change::Restore { .. }) == restoring)
                .collect();
            for steps in steps.chunk_by(|a, b| discriminant(&a.change) == discriminant(&b.change)) {
                make(&planned.path, steps, files)?;
            }
        }
    }
    Ok(())
}

/// Makes steps of one kind.
fn make(log_dir: &Path, steps: &[&Step], files: &mut dyn Files) -> Result<(), FileError> {
    let (mut contents, mut renames) = (Vec::new(), Vec::new());
    for step in steps {
        let path = log_dir.join(&step.file);
        match &step.change {
            Change::Write { after, .. } => contents.push((path, bytes(after))),
            Change::SetAside { to } | Change::Discard { to } | Change::Restore { to, .. } => {
                renames.push((path, log_dir.join(to)));
            }
            Change::RemoveDirectory => files.remove_directory(&path)?,
        }
    }
    files.replace(&contents)?;
    files.rename_all(&renames)
}

/// Content that a plan made, or that was checked when its journal was read.
pub(super) fn bytes(content: &Content) -> Vec<u8> {
    content.bytes().expect("made by us or checked")
}
