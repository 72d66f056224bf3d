//! Executes a plan: writes the journal, then performs the steps.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::mem::discriminant;
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file::{FileError, if_exists};
use kraft_bridge_files::handle::{self, OFlags};
use kraft_bridge_files::{atomic_file, private};
use serde::{Deserialize, Serialize};

use super::BrokerDirError;
use super::journal::FILE_NAME as JOURNAL;
use super::plan::PreparePlan;
use super::revert::marker;
use super::scan::LogDir;
use super::step::{FileChange, FileContent, FileStep};

/// File operations on a log directory. They are durable on return, and atomic per file.
pub trait FileOps {
    /// Creates or replaces files.
    fn replace(&mut self, files: &[(PathBuf, Vec<u8>)]) -> Result<(), FileError>;
    /// Renames a file within a log directory.
    fn rename(&mut self, from: &Path, to: &Path) -> Result<(), FileError>;
    /// Renames files within a log directory. After a crash, any of the renames may have happened.
    fn rename_all(&mut self, renames: &[(PathBuf, PathBuf)]) -> Result<(), FileError> {
        renames.iter().try_for_each(|(from, to)| self.rename(from, to))
    }
    /// Removes files.
    fn remove(&mut self, paths: &[PathBuf]) -> Result<(), FileError>;
    /// Creates a directory.
    fn create_directory(&mut self, path: &Path) -> Result<(), FileError>;
    /// Removes an empty directory.
    fn remove_directory(&mut self, path: &Path) -> Result<(), FileError>;
    /// Sets the owner and the mode of a directory.
    fn set_access(&mut self, path: &Path, access: Access) -> Result<(), FileError>;
    /// Creates or replaces a file with the owner, mode and modification time of `original`. Unlike the other
    /// operations, it can leave a partial file.
    fn write_like(&mut self, path: &Path, original: &Path, fill: Fill<'_>) -> Result<(), BrokerDirError>;
}

/// A function that streams the content of a file.
pub type Fill<'a> = &'a dyn Fn(&mut dyn Write) -> Result<(), BrokerDirError>;

/// The owner and the mode of a file or directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Access {
    uid: u32,
    gid: u32,
    mode: u32,
}

impl From<&fs::Metadata> for Access {
    fn from(metadata: &fs::Metadata) -> Access {
        Access {
            uid: metadata.uid(),
            gid: metadata.gid(),
            mode: metadata.mode() & 0o7777,
        }
    }
}

impl Access {
    /// Applies the owner, if this process is permitted to, and the mode. Then syncs the file.
    fn apply(self, file: &File) -> io::Result<()> {
        match fchown(file, Some(self.uid), Some(self.gid)) {
            // Only the superuser can change the owner of a file.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {}
            result => result?,
        }
        file.set_permissions(fs::Permissions::from_mode(self.mode))?;
        file.sync_all()
    }
}

/// [`FileOps`] on the real file system.
#[derive(Debug)]
pub struct Disk;

impl FileOps for Disk {
    fn replace(&mut self, files: &[(PathBuf, Vec<u8>)]) -> Result<(), FileError> {
        atomic_file::replace_all(files)
    }

    fn rename(&mut self, from: &Path, to: &Path) -> Result<(), FileError> {
        atomic_file::rename(from, to)?;
        atomic_file::sync_parent(from)
    }

    /// Syncs after the last rename, so that thousands of renames share one commit of the file system's
    /// journal.
    fn rename_all(&mut self, renames: &[(PathBuf, PathBuf)]) -> Result<(), FileError> {
        for (from, to) in renames {
            handle::rename(from, to).map_err(FileError::at(from, "rename"))?;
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
        handle::remove_dir(path).map_err(FileError::at(path, "remove"))?;
        atomic_file::sync_parent(path)
    }

    fn set_access(&mut self, path: &Path, access: Access) -> Result<(), FileError> {
        let applied = handle::open_with(path, OFlags::DIRECTORY, 0).and_then(|it| access.apply(&it));
        applied.map_err(FileError::at(path, "set the owner and the mode"))
    }

    fn write_like(&mut self, path: &Path, original: &Path, fill: Fill<'_>) -> Result<(), BrokerDirError> {
        let metadata = handle::open(original).and_then(|file| file.metadata());
        let original = metadata.map_err(FileError::at(original, "stat"))?;
        if_exists(handle::remove_file(path)).map_err(FileError::at(path, "remove"))?;
        let file = private::create_file(path)?;
        let mut out = BufWriter::new(&file);
        fill(&mut out)?;
        let mut finish = || {
            out.flush()?;
            file.set_modified(original.modified()?)?;
            // The new content must not inherit a set-user-id bit.
            let mode = original.mode() & 0o777;
            Access {
                mode,
                ..Access::from(&original)
            }
            .apply(&file)
        };
        finish().map_err(FileError::at(path, "write"))?;
        Ok(atomic_file::sync_parent(path)?)
    }
}

/// Applies `plan` to the directories that it was computed for.
///
/// # Errors
///
/// [`FileError`] if a file operation fails. The journals cover the completed steps, so a new plan can finish
/// or undo them.
pub fn apply(plan: &PreparePlan, directories: &[LogDir], files: &mut dyn FileOps) -> Result<(), FileError> {
    if plan.is_empty() {
        return Ok(());
    }
    // Every directory gets a journal, so one without a journal is known to be unmodified.
    for (directory, planned) in directories.iter().zip(&plan.directories) {
        let before = directory.journal.as_ref().map(|journaled| &journaled.journal);
        let mut journal = before.cloned().unwrap_or_default();
        journal.record(&planned.steps);
        journal.ran_in_kraft_mode |= plan.ran_in_kraft_mode;
        if plan.restores_strays {
            journal.restored_after_epoch = Some(directory.broker_epoch());
        }
        if before != Some(&journal) {
            files.replace(&[(directory.path.join(JOURNAL), journal.encode())])?;
        }
        marker::remove(&directory.path, files)?;
    }
    // A stray and the empty replica that it replaces can be in different log directories.
    for restoring in [false, true] {
        for planned in &plan.directories {
            let steps = planned.steps.iter();
            let steps: Vec<&FileStep> = steps
                .filter(|step| matches!(step.change, FileChange::Restore { .. }) == restoring)
                .collect();
            for steps in steps.chunk_by(|a, b| discriminant(&a.change) == discriminant(&b.change)) {
                execute(&planned.path, steps, files)?;
            }
        }
    }
    Ok(())
}

/// Executes steps that are all of the same kind.
fn execute(log_dir: &Path, steps: &[&FileStep], files: &mut dyn FileOps) -> Result<(), FileError> {
    let (mut contents, mut renames) = (Vec::new(), Vec::new());
    for step in steps {
        let path = log_dir.join(&step.file);
        match &step.change {
            FileChange::Write { after, .. } => contents.push((path, bytes(after))),
            FileChange::SetAside { to } | FileChange::Discard { to } | FileChange::Restore { to, .. } => {
                renames.push((path, log_dir.join(to)));
            }
            FileChange::RemoveDirectory => files.remove_directory(&path)?,
        }
    }
    files.replace(&contents)?;
    files.rename_all(&renames)
}

/// Decodes content that was produced by a plan or validated when its journal was read.
pub(super) fn bytes(content: &FileContent) -> Vec<u8> {
    content
        .bytes()
        .expect("content comes from a plan or a validated journal")
}
