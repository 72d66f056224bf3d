//! Executes the journals of a revert, skipping the changes that an interrupted run has made.

use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file::FileError;

use super::journal::FILE_NAME as JOURNAL;
use super::state::{DirectoryState, FileState, IN_PROGRESS, Stage, exists, reverted_identity};
use super::{RevertPlan, marker};
use crate::BrokerDirError;
use crate::apply::FileOps;
use crate::coordinator::{CoordinatorTopic, convert_segment};
use crate::replica_name::ReplicaName;

impl RevertPlan<'_> {
    /// Reverts the directories.
    ///
    /// # Errors
    ///
    /// Fails if a file operation fails, after which a new plan can finish or undo the revert. Fails before it
    /// writes if the files of an interrupted run were changed.
    pub fn apply(&self, files: &mut dyn FileOps) -> Result<(), BrokerDirError> {
        let mut remaining = Vec::new();
        for state in self.states.iter().filter(|state| state.stage != Stage::Reverted) {
            remaining.push((state, pending_files(state)?));
        }
        let untouched = || self.states.iter().filter(|state| state.stage == Stage::Untouched);
        for state in untouched() {
            let journal = serde_json::to_vec_pretty(&state.journal)?;
            files.replace(&[(state.scan.path.join(JOURNAL), journal)])?;
        }
        for state in untouched() {
            let content = state.kraft_identity().unwrap_or_default();
            files.write_like(&state.identity_backup(), &state.identity_path(), &|out| {
                Ok(out
                    .write_all(&content)
                    .map_err(FileError::at(&state.identity_backup(), "write"))?)
            })?;
            files.replace(&[(state.identity_path(), IN_PROGRESS.into())])?;
        }
        for (state, pending) in &remaining {
            self.change(state, pending, files)?;
        }
        for (state, _) in &remaining {
            let original = state.kraft_identity().unwrap_or_default();
            let identity = reverted_identity(self.revert, &state.scan.path, &original);
            files.replace(&[(state.identity_path(), identity)])?;
        }
        Ok(())
    }

    /// Sets the originals aside only once all converted segments are on disk. A temporary file is therefore
    /// complete if its original is aside.
    fn change(
        &self,
        state: &DirectoryState<'_>,
        pending: &[FileState],
        files: &mut dyn FileOps,
    ) -> Result<(), BrokerDirError> {
        let in_place = || pending.iter().filter(|file| file.is_in_place);
        let mut conversion = self.revert.conversion.clone();
        conversion.upgraded_groups.extend(
            state
                .journal
                .iter()
                .flat_map(|journal| journal.upgraded_groups.clone()),
        );
        for file in in_place().filter(|file| file.converted.is_some()) {
            let topic = coordinator_topic(&file.path)?;
            files.write_like(&file.temporary(), &file.path, &|out| {
                convert_segment(topic, &file.path, &conversion, out)
            })?;
        }
        let originals = in_place().map(|file| (file.path.clone(), file.aside.clone()));
        files.rename_all(&originals.collect::<Vec<_>>())?;
        let converted = pending.iter().filter(|file| file.converted.is_some());
        let converted: Vec<(PathBuf, PathBuf)> =
            converted.map(|it| (it.temporary(), it.path.clone())).collect();
        files.rename_all(&converted)?;
        for name in state.journal.iter().flat_map(|journal| journal.removed.keys()) {
            let path = state.scan.path.join(name);
            if path.is_dir() {
                files.remove_directory(&path)?;
            }
        }
        if state.scan.is_metadata {
            marker::write(&state.scan.path, files)?;
        }
        Ok(())
    }
}

/// Returns the files that are not in their final places yet.
fn pending_files(state: &DirectoryState<'_>) -> Result<Vec<FileState>, BrokerDirError> {
    let mut pending = Vec::new();
    for file in state.files()? {
        match (file.is_in_place, file.is_aside, file.converted.is_some()) {
            (false, true, false) | (true, true, true) => {}
            (true, false, _) => pending.push(file),
            (false, true, true) if exists(&file.temporary())? => pending.push(file),
            _ => return Err(file.unexpected()),
        }
    }
    Ok(pending)
}

fn coordinator_topic(segment: &Path) -> Result<CoordinatorTopic, BrokerDirError> {
    let replica = segment.parent().and_then(Path::file_name);
    let replica = replica.and_then(|name| ReplicaName::parse(name.to_str()?));
    let topic = replica.and_then(|replica| CoordinatorTopic::from_name(&replica.topic));
    topic.ok_or_else(|| BrokerDirError::CorruptJournal(JOURNAL, segment.to_owned()))
}
