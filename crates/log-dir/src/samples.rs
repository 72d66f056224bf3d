//! The batch headers at the start of every segment, and the groups in `__consumer_offsets`.
//!
//! Reading them takes one disk access per segment. An offline migration therefore does it while the broker still
//! runs, and during the outage reads only the files that have changed. No log end offset depends on a sample.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::ops::Not;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use kraft_bridge_files::atomic_file::{FileError, if_exists};
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::batch::Format;
use serde::{Deserialize, Serialize};

use super::commits::expiring_groups;
use super::group_log::GroupLog;
use super::readers::read_all;
use super::scan::{LogDir, ReplicaDir, entries, file_names};
use super::segments::{Fingerprint, SegmentFile, Segments, open, walk};
use super::{OFFSETS_TOPIC, ReplicaKind, ReplicaName};

/// Batches that start within this many bytes of the start of a segment are sampled.
const SAMPLE_BYTES: u64 = 64 * 1024;

/// The samples of a broker's segments. Each applies only to the unchanged file that it was read from.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct SegmentSamples {
    segments: BTreeMap<Fingerprint, Sample>,
    /// The replays of `__consumer_offsets`, by the name of the replica's directory.
    groups: BTreeMap<String, GroupLog>,
    /// The replicas that have no [`Leftovers`](crate::coordinator::Leftovers). A broker in ZooKeeper mode adds none.
    #[serde(default)]
    pub(super) without_leftovers: BTreeSet<PathBuf>,
}

/// Summary of the start of a segment.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Sample {
    /// Timestamp of the first batch, or else the file's modification time, which retention then uses. `None` if the
    /// segment is empty.
    pub(super) time: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Not::not")]
    has_old_format: bool,
    /// True if a batch in an old format has no timestamp.
    #[serde(default, skip_serializing_if = "Not::not")]
    has_untimed: bool,
}

impl SegmentSamples {
    /// Replays the replicas of `__consumer_offsets` in the directories of a running broker. One that the log cleaner
    /// changes meanwhile, or that is corrupt, is left to the read of the stopped broker.
    ///
    /// # Errors
    ///
    /// [`FileError`] if a directory cannot be listed.
    pub fn read_groups(&mut self, log_dirs: &[PathBuf]) -> Result<(), FileError> {
        let is_read = |it: ReplicaName| it.topic == OFFSETS_TOPIC && it.kind == ReplicaKind::Current;
        for directory in log_dirs.iter().filter(|it| it.exists()) {
            let mut names = entries(directory)?;
            names.retain(|(name, is_directory)| {
                *is_directory && ReplicaName::parse(name).is_some_and(is_read)
            });
            let logs = read_all(names, |(name, _)| {
                let path = directory.join(&name);
                let files = SegmentFile::list(&path, &file_names(&path)?);
                Ok(GroupLog::default().advance(&files).ok().map(|log| (name, log)))
            })?;
            self.groups.extend(logs.into_iter().flatten());
        }
        Ok(())
    }

    /// Returns the result of [`SegmentSamples::read_groups`] for a replica.
    pub(super) fn group_log(&self, replica: &ReplicaDir) -> Option<&GroupLog> {
        self.groups.get(&replica.directory)
    }

    /// Adds the old formats and the expiring groups to the replicas of scanned directories, and keeps the samples
    /// that it had to read.
    ///
    /// # Errors
    ///
    /// [`FileError`] if a segment exists and cannot be read.
    pub fn inspect(&mut self, directories: &mut [LogDir]) -> Result<(), FileError> {
        let replicas = Vec::from_iter(
            directories
                .iter_mut()
                .flat_map(|directory| &mut directory.replicas),
        );
        let added = read_all(replicas, |replica: &mut ReplicaDir| {
            if let Some(log) = self.group_log(replica) {
                replica.expiring_groups = log.replay.expiring_groups();
            } else if replica.name.topic == OFFSETS_TOPIC {
                replica.expiring_groups = expiring_groups(&replica.segments.files)?;
            }
            self.add_formats(&mut replica.segments)
        })?;
        self.segments.extend(added.into_iter().flatten());
        Ok(())
    }

    /// Adds the old formats to the summary of a replica, and returns the new samples.
    pub(super) fn add_formats(
        &self,
        segments: &mut Segments,
    ) -> Result<Vec<(Fingerprint, Sample)>, FileError> {
        let mut added = Vec::new();
        for file in &segments.files {
            let (sample, fingerprint) = self.get(&file.path)?;
            segments.has_old_format |= sample.has_old_format;
            segments.has_untimed |= sample.has_untimed || (sample.has_old_format && file.lacks_time_index);
            added.extend(fingerprint.map(|fingerprint| (fingerprint, sample)));
        }
        Ok(added)
    }

    /// Returns the sample of a segment, and a fingerprint if it is new and can be kept. A deleted segment is empty.
    pub(super) fn get(&self, path: &Path) -> Result<(Sample, Option<Fingerprint>), FileError> {
        let metadata = if_exists(fs::metadata(path)).map_err(FileError::at(path, "stat"))?;
        if let Some(known) = metadata.and_then(|metadata| self.segments.get(&Fingerprint::new(&metadata))) {
            return Ok((*known, None));
        }
        let sample = open(path).and_then(|file| file.as_ref().map(read).transpose());
        Ok(sample.map_err(FileError::at(path, "read"))?.unwrap_or_default())
    }
}

fn read(file: &File) -> io::Result<(Sample, Option<Fingerprint>)> {
    // Taken first, so that a concurrent write invalidates the sample.
    let metadata = file.metadata()?;
    let modified = metadata.modified()?.duration_since(UNIX_EPOCH).ok();
    let modified = modified
        .and_then(|time| time.as_millis().try_into().ok())
        .map(Timestamp);
    let (mut sample, mut end) = (Sample::default(), 0);
    walk(file, 0, SAMPLE_BYTES, |header| {
        let is_old = header.format < Format::V2;
        sample.time = sample.time.or(header.timestamp).or(modified);
        sample.has_old_format |= is_old;
        sample.has_untimed |= is_old && header.timestamp.is_none();
        end += header.size;
    })?;
    // A write into preallocated space keeps the size, and within one clock tick also the times.
    let is_complete = end >= metadata.len().min(SAMPLE_BYTES);
    Ok((sample, is_complete.then(|| Fingerprint::new(&metadata))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{batch, scanned, write_segment};

    #[test]
    fn only_changed_segments_are_read_again() {
        let dir = tempfile::tempdir().unwrap();
        let closed = write_segment(dir.path(), 0, &batch(1, 0));
        write_segment(dir.path(), 1, &batch(2, 1));
        let mut samples = SegmentSamples::default();
        samples.inspect(&mut [scanned(dir.path())]).unwrap();
        let samples: SegmentSamples =
            serde_json::from_str(&serde_json::to_string(&samples).unwrap()).unwrap();
        let inspect = || {
            let mut segments = scanned(dir.path()).replicas.remove(0).segments;
            (
                samples.add_formats(&mut segments).unwrap().len(),
                segments.has_old_format,
            )
        };
        assert_eq!(inspect(), (0, true));

        // The log cleaner keeps the name and the modification time.
        let modified = closed.metadata().unwrap().modified().unwrap();
        let cleaned = write_segment(dir.path(), 9, &batch(2, 0));
        File::open(&cleaned).unwrap().set_modified(modified).unwrap();
        fs::rename(cleaned, closed).unwrap();

        assert_eq!(inspect(), (1, false));
    }

    #[test]
    fn sample_of_a_preallocated_segment_is_not_kept() {
        let dir = tempfile::tempdir().unwrap();
        let path = write_segment(dir.path(), 0, &[batch(2, 0), vec![0; 100]].concat());

        assert_eq!(SegmentSamples::default().get(&path).unwrap().1, None);
    }
}
