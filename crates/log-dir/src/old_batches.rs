//! Searches every batch header of a replica for an old message format, while the broker runs.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::batch::Format;

use super::scan::file_names;
use super::segments::{Fingerprint, SegmentFile, open, walk};

/// Passes over a replica until it counts as unreadable. Each reads only the files that have changed.
const PASSES_MAX: usize = 20;

/// Returns true if the replica with the directory `name` has a batch that is older than v2. The broker can move it
/// between its `log_dirs`.
///
/// # Errors
///
/// [`FileError`] if a segment cannot be read, or if segments are replaced during every pass.
pub(super) fn has_old_batch(log_dirs: &[PathBuf], name: &str) -> Result<bool, FileError> {
    let list = || {
        let mut files = Vec::new();
        for path in log_dirs.iter().map(|directory| directory.join(name)) {
            files.extend(
                SegmentFile::list(&path, &file_names(&path)?)
                    .into_iter()
                    .map(|file| file.path),
            );
        }
        Ok(files)
    };
    search(list)?.ok_or_else(|| {
        let cause = io::Error::other("the broker keeps replacing them; run the command again");
        FileError::at(Path::new(name), "read all segments")(cause)
    })
}

/// Repeats its pass while segments disappear, because the log cleaner merges them into one that was already read.
fn search(mut list: impl FnMut() -> Result<Vec<PathBuf>, FileError>) -> Result<Option<bool>, FileError> {
    let mut searched = BTreeSet::new();
    for _ in 0..PASSES_MAX {
        let (files, mut is_complete) = (list()?, true);
        for path in &files {
            match search_segment(path, &mut searched).map_err(FileError::at(path, "read"))? {
                Some(true) => return Ok(Some(true)),
                Some(false) => {}
                None => is_complete = false,
            }
        }
        // A listing can miss a file that is being renamed.
        if is_complete && list()?.starts_with(&files) {
            return Ok(Some(false));
        }
    }
    Ok(None)
}

/// Returns whether a segment has an old batch; `None` if it no longer exists.
fn search_segment(path: &Path, searched: &mut BTreeSet<Fingerprint>) -> io::Result<Option<bool>> {
    let Some(file) = open(path)? else {
        return Ok(None);
    };
    let mut is_found = false;
    if searched.insert(Fingerprint::new(&file.metadata()?)) {
        walk(&file, 0, u64::MAX, |header| {
            is_found |= header.format < Format::V2
        })?;
    }
    Ok(Some(is_found))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{batch, write_segment};

    #[test]
    fn batch_that_the_cleaner_moves_to_a_searched_segment_is_found() {
        let dir = tempfile::tempdir().unwrap();
        let first = write_segment(dir.path(), 0, &batch(2, 0));
        let mut before = Some(vec![first, dir.path().join("merged.log")]);
        let after = || vec![write_segment(dir.path(), 0, &[batch(2, 0), batch(1, 1)].concat())];

        assert_eq!(
            search(|| Ok(before.take().unwrap_or_else(after))).unwrap(),
            Some(true)
        );
    }

    #[test]
    fn replica_whose_segments_keep_disappearing_does_not_pass() {
        let dir = tempfile::tempdir().unwrap();

        assert_eq!(search(|| Ok(vec![dir.path().join("merged.log")])).unwrap(), None);
    }
}
