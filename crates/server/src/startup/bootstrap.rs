//! Reads the bootstrap records, which the first leader writes to an empty log.
//!
//! | precedence | source | written by |
//! |---|---|---|
//! | 1 | the data records of the snapshot at offset 0 | `kafka-storage format` from 4.4 on |
//! | 2 | `bootstrap.checkpoint` | older releases, and kraft-bridge |
//! | 3 | only the latest metadata version | |
//!
//! Source: KIP-778, KIP-1170; the behavior of Apache Kafka 3.9 and 4.4 controllers.

use std::error::Error;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use kraft_bridge_metadata::image::{METADATA_VERSION, MetadataImage, check_feature_level};
use kraft_bridge_metadata::records::{FeatureLevelRecord, MetadataRecord};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::OffsetAndEpoch;
use kraft_bridge_raft::storage::batch_reader::{BatchFile, Entry, ReadError};
use kraft_bridge_raft::storage::file_names;

use crate::error::BootstrapError;

/// The bootstrap records and their source.
#[derive(Debug, PartialEq)]
pub(crate) struct Bootstrap {
    pub(crate) records: Vec<MetadataRecord>,
    /// The file that contains the records, or `None` if the directory has none.
    pub(crate) file: Option<PathBuf>,
}

/// Reads the bootstrap records from a metadata log directory.
///
/// # Errors
///
/// [`BootstrapError`] if a file is unreadable or invalid, or sets an unsupported feature level.
pub(crate) fn read(dir: &Path) -> Result<Bootstrap, BootstrapError> {
    let snapshot = dir
        .join(file_names::METADATA_PARTITION)
        .join(file_names::snapshot(OffsetAndEpoch::default()));
    let checkpoint = dir.join(file_names::BOOTSTRAP_CHECKPOINT);
    let (records, path) = match read_records(&snapshot)? {
        Some(records) if !records.is_empty() => (Some(records), snapshot),
        _ => (read_records(&checkpoint)?, checkpoint),
    };
    let Some(records) = records else {
        return Ok(Bootstrap {
            records: vec![latest_metadata_version()],
            file: None,
        });
    };
    if !records.iter().any(sets_metadata_version) {
        let problem = format!("{METADATA_VERSION} is not set");
        return Err(BootstrapError::Invalid { path, problem });
    }
    Ok(Bootstrap {
        records,
        file: Some(path),
    })
}

/// Returns the data records of a file in snapshot format, or `None` if it does not exist.
fn read_records(path: &Path) -> Result<Option<Vec<MetadataRecord>>, BootstrapError> {
    let mut file = match BatchFile::open(path) {
        Err(ReadError::Io(error)) if error.source.kind() == ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    let mut records = Vec::new();
    let mut image = MetadataImage::default();
    file.for_each_in_snapshot(|position, entry| {
        let Entry::Data(bytes) = entry else {
            return Ok(());
        };
        let invalid = |error: &dyn Error| BootstrapError::Invalid {
            path: path.to_owned(),
            problem: format!("offset {}: {error}", position.offset),
        };
        let (record, _) = MetadataRecord::decode(bytes).map_err(|error| invalid(&error))?;
        check_feature_level(&record).map_err(|error| BootstrapError::Unsupported {
            path: path.to_owned(),
            error,
        })?;
        image.replay(record.clone()).map_err(|error| invalid(&error))?;
        let encoded = image.metadata_version().encode(&record);
        encoded.map_err(|error| invalid(&error))?;
        records.push(record);
        Ok::<_, BootstrapError>(())
    })?;
    Ok(Some(records))
}

fn sets_metadata_version(record: &MetadataRecord) -> bool {
    matches!(record, MetadataRecord::FeatureLevel(record)
        if record.name == METADATA_VERSION && record.feature_level > 0)
}

fn latest_metadata_version() -> MetadataRecord {
    FeatureLevelRecord::new(METADATA_VERSION, Release::NEWEST.metadata_version().0).into()
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::{Epoch, Timestamp};
    use kraft_bridge_raft::storage::snapshot_writer::{SnapshotMetadata, SnapshotWriter};

    use super::*;

    const SNAPSHOT: &str = "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint";

    /// Writes a file in snapshot format that sets these metadata versions.
    fn write(path: &Path, levels: &[i16]) -> Bootstrap {
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        let header = SnapshotMetadata {
            epoch: Epoch(0),
            timestamp: Timestamp(0),
            last_contained_log_timestamp: Timestamp(0),
            voters: None,
        };
        let mut writer = SnapshotWriter::new(std::fs::File::create(path).unwrap(), header).unwrap();
        let to_record = |level: &i16| FeatureLevelRecord::new(METADATA_VERSION, *level).into();
        let records: Vec<MetadataRecord> = levels.iter().map(to_record).collect();
        for record in &records {
            writer
                .push(&Release::NEWEST.metadata_version().encode(record).unwrap())
                .unwrap();
        }
        writer.finish().unwrap();
        let file = Some(path.to_owned());
        Bootstrap { records, file }
    }

    #[test]
    fn snapshot_takes_precedence_only_if_it_has_data_records() {
        let dir = tempfile::tempdir().unwrap();
        let checkpoint = write(&dir.path().join(file_names::BOOTSTRAP_CHECKPOINT), &[21]);
        assert_eq!(read(dir.path()).unwrap(), checkpoint);
        write(&dir.path().join(SNAPSHOT), &[]);
        assert_eq!(read(dir.path()).unwrap(), checkpoint);
        let snapshot = write(&dir.path().join(SNAPSHOT), &[25]);
        assert_eq!(read(dir.path()).unwrap(), snapshot);
    }

    #[test]
    fn missing_or_unsupported_metadata_version_is_rejected() {
        let next = Release::NEWEST.metadata_version().0 + 1;
        for name in [SNAPSHOT, file_names::BOOTSTRAP_CHECKPOINT] {
            for (level, expected) in [(0, "is not set"), (next, "unsupported feature level")] {
                let dir = tempfile::tempdir().unwrap();
                write(&dir.path().join(name), &[level]);
                let error = read(dir.path()).unwrap_err().to_string();
                assert!(error.contains(name) && error.contains(expected), "{error}");
            }
        }
    }

    #[test]
    fn missing_file_yields_latest_metadata_version() {
        let dir = tempfile::tempdir().unwrap();
        let Bootstrap { records, file } = read(dir.path()).unwrap();
        assert_eq!((records, file), (vec![latest_metadata_version()], None));
    }

    #[test]
    fn corrupt_file_error_names_the_file() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(
            dir.path().join(file_names::BOOTSTRAP_CHECKPOINT),
            "not a checkpoint",
        )
        .unwrap();
        let error = read(dir.path()).unwrap_err().to_string();
        assert!(error.contains("bootstrap.checkpoint"), "{error}");
    }
}
