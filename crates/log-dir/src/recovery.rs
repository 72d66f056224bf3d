//! Finds the log directories that claim a clean shutdown although a failed start has left logs open.
//!
//! Kafka preallocates the indexes of an active segment when it loads a log, and trims them when it closes the log. If
//! the load of one log fails in ZooKeeper mode, others are never closed, but the directory has `.kafka_cleanshutdown`
//! afterwards. The next start reads the last entry of such a time index, and takes 0 for the segment's largest
//! timestamp. Retention then deletes the segment. Without the marker, Kafka rebuilds the indexes.
//!
//! Source: `findings/failed-load-marks-clean-shutdown.sh`.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;

use kraft_bridge_files::atomic_file::{FileError, if_exists, remove_all};
use kraft_bridge_raft::storage::file_names::METADATA_PARTITION;

use super::BrokerDirError;
use super::offsets::checkpoint;
use super::replica_name::{ReplicaKind, ReplicaName};
use super::scan::{CLEAN_SHUTDOWN, RECOVERY_POINTS, entries, file_names};

/// The size of a timestamp and a relative offset.
const TIME_INDEX_ENTRY_BYTES: usize = 12;

/// Returns true if a log `directory` has the marker of a clean shutdown.
pub fn is_marked_clean(directory: &Path) -> bool {
    directory.join(CLEAN_SHUTDOWN).exists()
}

/// Returns a replica that was not closed, if the log `directory` of a stopped broker is marked as cleanly shut down.
///
/// # Errors
///
/// Fails if the directory, its checkpoint or an index cannot be read.
pub fn find_unclosed(directory: &Path) -> Result<Option<String>, BrokerDirError> {
    if !is_marked_clean(directory) {
        return Ok(None);
    }
    // A shutdown checkpoints the logs that it has closed. Older releases keep the earlier marker and checkpoint instead.
    let closed = checkpoint(&directory.join(RECOVERY_POINTS))?;
    for (name, _) in entries(directory)?
        .into_iter()
        .filter(|(_, is_directory)| *is_directory)
    {
        let replica = ReplicaName::parse(&name).filter(|replica| replica.kind == ReplicaKind::Current);
        let Some(replica) = replica.filter(|_| name != METADATA_PARTITION) else {
            continue;
        };
        if !closed.contains_key(&(replica.topic, replica.partition))
            || has_preallocated_index(&directory.join(&name))?
        {
            return Ok(Some(name));
        }
    }
    Ok(None)
}

/// Makes Kafka recover the logs in `directory` at its next start.
///
/// # Errors
///
/// Fails if the marker cannot be removed.
pub fn force_recovery(directory: &Path) -> Result<(), FileError> {
    remove_all(&[directory.join(CLEAN_SHUTDOWN)])
}

/// Returns true if the time index of a replica's active segment ends with an unused entry.
fn has_preallocated_index(replica: &Path) -> Result<bool, FileError> {
    let names = file_names(replica)?;
    let Some(name) = names.iter().rfind(|name| name.ends_with(".timeindex")) else {
        return Ok(false);
    };
    let path = replica.join(name);
    let ends_unused = File::open(&path).and_then(|file| {
        let mut entry = [0; TIME_INDEX_ENTRY_BYTES];
        match file.metadata()?.len().saturating_sub(entry.len() as u64) {
            // Only the first entry can be valid with timestamp 0.
            0 => Ok(false),
            position => {
                (file.read_exact_at(&mut entry, position)).map(|()| entry == [0; TIME_INDEX_ENTRY_BYTES])
            }
        }
    });
    Ok(if_exists(ends_unused).map_err(FileError::at(&path, "read"))? == Some(true))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// Returns the result for a directory with the replica `a-0`, and a metadata log.
    fn unclosed(has_marker: bool, checkpoint: &str, time_index: &[u8]) -> Option<String> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path();
        fs::create_dir(path.join("__cluster_metadata-0")).unwrap();
        fs::create_dir(path.join("a-0")).unwrap();
        fs::write(path.join(format!("a-0/{:020}.timeindex", 7)), time_index).unwrap();
        fs::write(path.join(RECOVERY_POINTS), checkpoint).unwrap();
        if has_marker {
            fs::write(path.join(CLEAN_SHUTDOWN), "").unwrap();
        }
        find_unclosed(path).unwrap()
    }

    #[test]
    fn marker_is_wrong_if_a_log_is_missing_from_the_checkpoint_or_untrimmed() {
        let (listed, preallocated) = ("0\n1\na 0 9\n", [[1; 12], [0; 12]].concat());

        assert_eq!(unclosed(true, "0\n0\n", &[1; 12]).as_deref(), Some("a-0"));
        assert_eq!(unclosed(true, listed, &preallocated).as_deref(), Some("a-0"));
        assert_eq!(unclosed(false, listed, &preallocated), None);
        for trimmed in [&[][..], &[0; 12], &[1; 24]] {
            assert_eq!(unclosed(true, listed, trimmed), None);
        }
    }
}
