//! Lists the files of one log directory that a revert sets aside or converts.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_files::atomic_file::{FileError, if_exists};
use kraft_bridge_raft::storage::file_names::{BOOTSTRAP_CHECKPOINT, METADATA_PARTITION, PARTITION_METADATA};

use super::BrokerRevert;
use super::journal::{RevertJournal, RevertRun, VERSION};
use super::replicas::SortedReplicas;
use super::state::{fingerprint, reverted_identity};
use crate::coordinator::Inspection;
use crate::journal::aside_name;
use crate::scan::{LogDir, REMOTE_INDEX_CACHE, entries};
use crate::segments::SegmentFile;
use crate::{BrokerDirError, JOURNAL as PREPARE_JOURNAL};

/// The journal of one directory while it is computed.
pub(super) struct Changes<'a> {
    directory: &'a LogDir,
    journal: RevertJournal,
    /// The names at the top level, including those that the journal adds.
    taken: BTreeSet<String>,
}

impl<'a> Changes<'a> {
    /// Computes the journal of a directory, and adds a blocker for files that cannot be moved.
    pub(super) fn journal(
        revert: &BrokerRevert<'_>,
        run: &RevertRun,
        (directory, replicas): &(&'a LogDir, SortedReplicas<'a>),
        inspection: &Inspection,
        findings: &mut Vec<Finding>,
    ) -> Result<RevertJournal, BrokerDirError> {
        let original = directory.meta_properties.as_deref().unwrap_or_default();
        let identity = reverted_identity(revert, &directory.path, original);
        let mut changes = Changes {
            directory,
            taken: directory.files.clone(),
            journal: RevertJournal {
                version: VERSION,
                run: run.clone(),
                meta_properties: original.into(),
                fingerprint: fingerprint(directory, &identity, replicas.kept.iter().copied()),
                set_aside: BTreeMap::new(),
                converted: BTreeMap::new(),
                upgraded_groups: inspection.upgraded_groups.clone(),
                removed: BTreeMap::new(),
            },
        };
        let release = revert.release;
        // With the journal of the first migration, a second one could not be undone.
        for file in [BOOTSTRAP_CHECKPOINT, PREPARE_JOURNAL] {
            if directory.files.contains(file) {
                changes.set_aside(file.to_owned());
            }
        }
        let unassigned = replicas
            .unassigned
            .iter()
            .map(|replica| replica.directory.as_str());
        let cache = release.is_before(3, 6).then_some(REMOTE_INDEX_CACHE);
        for name in unassigned.chain([METADATA_PARTITION]).chain(cache) {
            findings.extend(changes.remove_directory(name)?);
        }
        for replica in &replicas.kept {
            let count = changes.journal.set_aside.len();
            if !release.has_topic_ids() && replica.metadata.is_some() {
                changes.set_aside(format!("{}/{PARTITION_METADATA}", replica.directory));
            }
            for segment in &replica.segments.files {
                if let Some(&size) = inspection.converted.get(&segment.path) {
                    changes.convert(&replica.directory, segment, size)?;
                }
            }
            if changes.journal.set_aside.len() > count {
                findings.extend(check_device(&directory.path, &replica.directory)?);
            }
        }
        Ok(changes.journal)
    }

    fn set_aside(&mut self, file: String) {
        if !self.journal.set_aside.contains_key(&file) {
            let aside = aside_name(&format!("revert/{file}"), |name| self.taken.contains(name));
            self.taken.insert(aside.clone());
            self.journal.set_aside.insert(file, aside);
        }
    }

    /// Sets the files of a subdirectory aside and removes it, if it exists.
    fn remove_directory(&mut self, name: &str) -> Result<Option<Finding>, FileError> {
        let path = self.directory.path.join(name);
        let metadata = if_exists(path.symlink_metadata()).map_err(FileError::at(&path, "stat"))?;
        // A regular file is the marker of an earlier revert.
        let Some(metadata) = metadata.filter(|it| !it.is_file()) else {
            return Ok(None);
        };
        let blocker = |problem| Ok(Some(Code::RevertDirectoryNotMovable.at_file(&path, problem)));
        if !metadata.is_dir() {
            return blocker("the directory is a symbolic link");
        }
        for (file, is_directory) in entries(&path)? {
            if is_directory {
                return blocker("the directory contains a subdirectory, which Kafka never creates");
            }
            self.set_aside(format!("{name}/{file}"));
        }
        self.journal.removed.insert(name.to_owned(), (&metadata).into());
        check_device(&self.directory.path, name)
    }

    /// Adds a segment that will have `size` bytes. It may be a `.swap` file that the broker would put in place.
    fn convert(&mut self, replica: &str, segment: &SegmentFile, size: u64) -> Result<(), FileError> {
        let name = segment.path.file_name().unwrap_or_default().to_string_lossy();
        self.journal.converted.insert(format!("{replica}/{name}"), size);
        self.set_aside(format!("{replica}/{name}"));
        for index in segment.index_names()? {
            self.set_aside(format!("{replica}/{index}"));
        }
        Ok(())
    }
}

/// Returns a blocker if files cannot be renamed from the subdirectory `name` to the log directory.
fn check_device(log_dir: &Path, name: &str) -> Result<Option<Finding>, FileError> {
    let device = |path: &Path| {
        let metadata = if_exists(fs::metadata(path)).map_err(FileError::at(path, "stat"))?;
        Ok(metadata.map(|metadata| metadata.dev()))
    };
    let path = log_dir.join(name);
    let expected = device(log_dir)?;
    let is_elsewhere = device(&path)?.is_some_and(|found| Some(found) != expected);
    let problem = "the directory is on another file system than its log directory";
    Ok(is_elsewhere.then(|| Code::RevertDirectoryNotMovable.at_file(&path, problem)))
}
