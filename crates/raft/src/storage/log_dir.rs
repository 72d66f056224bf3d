//! Reads a metadata log directory as a node does at startup: the latest snapshot, then the records after it.
//!
//! ```text
//! <dir>/meta.properties
//! <dir>/__cluster_metadata-0/<end offset>-<epoch>.checkpoint     only the latest is read
//! <dir>/__cluster_metadata-0/<base offset>.log                   read from the snapshot's end offset
//! ```
//!
//! Access is read-only. The directory does not record whether the last records were committed.

use std::fs;
use std::path::{Path, PathBuf};

use kraft_bridge_files::PathError;
use kraft_bridge_protocol::{Offset, OffsetAndEpoch, Uuid};

use super::batch_reader::{BatchFile, Entry, ReadError, RecordLocation};
use super::file_names;
use super::meta_properties::{MetaProperties, ReadIdentityError};

/// An error from opening a metadata log directory.
#[derive(Debug, thiserror::Error)]
pub enum LogDirError {
    /// The directory could not be listed.
    #[error(transparent)]
    Io(#[from] PathError),
    /// The directory contains neither a snapshot nor a segment.
    #[error("{}: no metadata log found (no snapshot and no segment)", path.display())]
    Empty {
        /// The directory.
        path: PathBuf,
    },
    /// An existing `meta.properties` is unreadable or malformed.
    #[error(transparent)]
    Identity(#[from] ReadIdentityError),
}

/// The files of a metadata log directory.
#[derive(Clone, Debug)]
pub struct LogDir {
    snapshot: Option<(OffsetAndEpoch, PathBuf)>,
    /// Sorted by base offset.
    segments: Vec<(Offset, PathBuf)>,
    /// Contents of `meta.properties`, or `None` if the file does not exist.
    pub identity: Option<MetaProperties>,
}

impl LogDir {
    /// Lists the directory: `metadata.log.dir`, or `__cluster_metadata-0` inside it.
    ///
    /// # Errors
    ///
    /// [`LogDirError`].
    pub fn open(path: &Path) -> Result<LogDir, LogDirError> {
        let partition = path.join(file_names::METADATA_PARTITION);
        let (root, partition) = if partition.is_dir() {
            (Some(path), partition)
        } else {
            (path.parent(), path.to_owned())
        };
        let identity = root.map(MetaProperties::read).transpose()?.flatten();
        let mut log = LogDir {
            snapshot: None,
            segments: Vec::new(),
            identity,
        };
        let io = PathError::at(&partition);
        for entry in fs::read_dir(&partition).map_err(io)? {
            log.add(entry.map_err(io)?.path());
        }
        log.segments.sort();
        if log.snapshot.is_none() && log.segments.is_empty() {
            return Err(LogDirError::Empty {
                path: path.to_owned(),
            });
        }
        Ok(log)
    }

    fn add(&mut self, path: PathBuf) {
        let Some(name) = path.file_name().and_then(|name| name.to_str()) else {
            return;
        };
        if let Some(base) = file_names::parse_segment(name) {
            self.segments.push((base, path));
        } else if let Some(id) = file_names::parse_snapshot(name)
            && self.snapshot.as_ref().is_none_or(|(latest, _)| *latest < id)
        {
            self.snapshot = Some((id, path));
        }
    }

    /// Returns the end offset and the epoch of the latest snapshot; zero if there is none.
    pub fn snapshot_id(&self) -> OffsetAndEpoch {
        self.snapshot.as_ref().map(|(id, _)| *id).unwrap_or_default()
    }

    /// Returns the files that [`LogDir::for_each`] reads, in order.
    pub fn files(&self) -> impl Iterator<Item = &Path> {
        let end = self.snapshot_id().offset;
        let snapshot = self.snapshot.iter().map(|(_, path)| path);
        snapshot
            .chain(self.segments_from(end).iter().map(|(_, path)| path))
            .map(PathBuf::as_path)
    }

    /// Calls `each` for every record of the latest snapshot and of the log after it, in order. Returns the
    /// log end offset and the last epoch.
    ///
    /// # Errors
    ///
    /// [`ReadError`] if a file is corrupt or truncated or the log has a gap, and any error returned by
    /// `each`.
    pub fn for_each<E: From<ReadError>>(
        &self,
        mut each: impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
    ) -> Result<OffsetAndEpoch, E> {
        let mut end = OffsetAndEpoch::default();
        if let Some((id, path)) = &self.snapshot {
            for_each_state_record(path, *id, &mut each)?;
            end = *id;
        }
        for (_, path) in self.segments_from(end.offset) {
            BatchFile::open(path)?.for_each::<E>(|location, entry| {
                if location.offset < end.offset {
                    return Ok(());
                }
                if location.offset > end.offset {
                    let problem =
                        "records are missing before this position: a segment was removed or truncated";
                    return Err(ReadError::Structure {
                        path: path.clone(),
                        position: location.position,
                        problem,
                    }
                    .into());
                }
                end = OffsetAndEpoch {
                    epoch: location.epoch,
                    offset: Offset(end.offset.0 + 1),
                };
                each(location, entry)
            })?;
        }
        Ok(end)
    }

    /// Returns the segments that may contain records at or after `offset`.
    fn segments_from(&self, offset: Offset) -> &[(Offset, PathBuf)] {
        let first = self
            .segments
            .partition_point(|(base, _)| *base <= offset)
            .saturating_sub(1);
        &self.segments[first..]
    }
}

/// Calls `each` for the records of the snapshot `id` that are part of the log's state. The data records of
/// the snapshot at offset 0 are not: they are bootstrap records, which the first leader appends (KIP-1170).
///
/// # Errors
///
/// As for [`BatchFile::for_each_in_snapshot`].
pub fn for_each_state_record<E: From<ReadError>>(
    path: &Path,
    id: OffsetAndEpoch,
    mut each: impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
) -> Result<(), E> {
    BatchFile::open(path)?.for_each_in_snapshot(|location, entry| match entry {
        Entry::Data(_) if id.offset == Offset(0) => Ok(()),
        entry => each(location, entry),
    })
}

/// Returns the content of `partition.metadata` for a topic.
pub fn partition_metadata(topic_id: Uuid) -> String {
    format!("version: 0\ntopic_id: {topic_id}")
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
    use kraft_bridge_protocol::{Epoch, Timestamp};

    use super::*;
    use crate::storage::snapshot_writer::{SnapshotMetadata, SnapshotWriter};

    /// Creates a log directory that contains `files`.
    fn directory(files: &[(String, Vec<u8>)]) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        let partition = root.path().join(file_names::METADATA_PARTITION);
        fs::create_dir(&partition).unwrap();
        for (name, bytes) in files {
            fs::write(partition.join(name), bytes).unwrap();
        }
        root
    }

    /// Builds a segment of one batch in which each record's value is its offset as text.
    fn segment(offsets: std::ops::Range<i64>, epoch: i32) -> (String, Vec<u8>) {
        let base_offset = Offset(offsets.start);
        let mut batch = BatchBuilder::default();
        offsets.for_each(|offset| batch.push(None, offset.to_string().as_bytes()));
        let timestamp = Timestamp(0);
        let header = BatchHeader {
            base_offset,
            epoch: Epoch(epoch),
            timestamp,
            control: false,
        };
        (file_names::segment(base_offset), batch.finish(header))
    }

    fn snapshot(end: i64, epoch: i32, value: &str) -> (String, Vec<u8>) {
        let header = SnapshotMetadata {
            epoch: Epoch(epoch),
            timestamp: Timestamp(0),
            last_contained_log_timestamp: Timestamp(0),
            voters: None,
        };
        let mut writer = SnapshotWriter::new(Vec::new(), header).unwrap();
        writer.push(value.as_bytes()).unwrap();
        let (_, bytes) = writer.finish().unwrap();
        (
            file_names::snapshot(OffsetAndEpoch {
                offset: Offset(end),
                epoch: Epoch(epoch),
            }),
            bytes,
        )
    }

    fn read(files: &[(String, Vec<u8>)]) -> Result<(Vec<String>, OffsetAndEpoch), ReadError> {
        let root = directory(files);
        let log = LogDir::open(root.path()).unwrap();
        let mut values = Vec::new();
        let end = log.for_each(|_, entry| {
            if let Entry::Data(value) = entry {
                values.push(String::from_utf8(value.to_vec()).unwrap());
            }
            Ok::<(), ReadError>(())
        })?;
        Ok((values, end))
    }

    fn end(offset: i64, epoch: i32) -> OffsetAndEpoch {
        OffsetAndEpoch {
            offset: Offset(offset),
            epoch: Epoch(epoch),
        }
    }

    #[test]
    fn latest_snapshot_replaces_records_before_its_end_offset() {
        let files = [
            snapshot(2, 1, "old"),
            snapshot(4, 2, "new"),
            segment(0..3, 1),
            segment(3..6, 2),
            segment(6..7, 3),
        ];
        let (values, log_end) = read(&files).unwrap();
        assert_eq!((values.join(" "), log_end), ("new 4 5 6".to_owned(), end(7, 3)));
    }

    #[test]
    fn reads_log_with_only_segments_or_only_a_snapshot() {
        assert_eq!(read(&[segment(0..2, 1)]).unwrap().1, end(2, 1));
        assert_eq!(
            read(&[snapshot(9, 4, "all")]).unwrap(),
            (vec!["all".to_owned()], end(9, 4))
        );
    }

    #[test]
    fn bootstrap_records_are_not_state() {
        let bootstrap = snapshot(0, 0, "bootstrap");
        assert_eq!(
            read(std::slice::from_ref(&bootstrap)).unwrap(),
            (Vec::new(), end(0, 0))
        );
        assert_eq!(read(&[bootstrap, segment(0..2, 1)]).unwrap().0, ["0", "1"]);
    }

    #[test]
    fn gap_error_names_the_following_segment() {
        for files in [
            vec![segment(0..2, 1), segment(3..4, 1)],
            vec![segment(3..4, 1)],
            vec![snapshot(2, 1, "old"), segment(3..4, 1)],
        ] {
            let error = read(&files).unwrap_err().to_string();
            assert!(
                error.contains("00000000000000000003.log") && error.contains("missing"),
                "{error}"
            );
        }
    }

    #[test]
    fn truncated_segment_is_an_error() {
        let (name, mut bytes) = segment(0..2, 1);
        bytes.pop();
        assert!(matches!(read(&[(name, bytes)]), Err(ReadError::Batch { .. })));
    }

    #[test]
    fn directory_without_log_is_rejected() {
        let root = directory(&[("quorum-state".to_owned(), b"{}".to_vec())]);
        assert!(matches!(
            LogDir::open(root.path()),
            Err(LogDirError::Empty { .. })
        ));
    }
}
