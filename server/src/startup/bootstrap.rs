//! Reads `bootstrap.checkpoint`: the records that the first leader writes to an empty log.
//!
//! Source: KIP-778; the behavior of Apache Kafka 3.9 and 4.3 controllers with and without the file.

use std::error::Error;
use std::io::ErrorKind;
use std::path::Path;

use kraft_bridge_metadata::image::{METADATA_VERSION, MetadataImage};
use kraft_bridge_metadata::records::{FeatureLevelRecord, MetadataRecord};
use kraft_bridge_metadata::release::{MetadataVersion, Release};
use kraft_bridge_raft::storage::batch_reader::{BatchFile, Entry, ReadError};
use kraft_bridge_raft::storage::file_names;

use crate::error::BootstrapError;

/// Reads the bootstrap records from a metadata log directory. Without the file, returns only the latest
/// metadata version, as Kafka 4.x does.
///
/// # Errors
///
/// [`BootstrapError`] if the file is unreadable or invalid.
pub(crate) fn read(dir: &Path) -> Result<Vec<MetadataRecord>, BootstrapError> {
    let path = dir.join(file_names::BOOTSTRAP_CHECKPOINT);
    let mut file = match BatchFile::open(&path) {
        Err(ReadError::Io { source, .. }) if source.kind() == ErrorKind::NotFound => {
            return Ok(vec![latest_metadata_version()]);
        }
        opened => opened?,
    };
    let invalid = |problem: String| BootstrapError::Invalid {
        path: path.clone(),
        problem,
    };
    let mut records = Vec::new();
    let mut image = MetadataImage::default();
    file.for_each_in_snapshot(|position, entry| {
        let Entry::Data(bytes) = entry else {
            return Ok(());
        };
        let invalid_at = |error: &dyn Error| invalid(format!("offset {}: {error}", position.offset));
        let (record, _) = MetadataRecord::decode(bytes).map_err(|error| invalid_at(&error))?;
        image.replay(record.clone()).map_err(|error| invalid_at(&error))?;
        let level = image.features.metadata_version();
        let level = level.unwrap_or(MetadataVersion::INITIAL);
        level.encode(&record).map_err(|error| invalid_at(&error))?;
        records.push(record);
        Ok::<_, BootstrapError>(())
    })?;
    match image.features.metadata_version() {
        Some(_) => Ok(records),
        None => Err(invalid(format!("{METADATA_VERSION} is not set"))),
    }
}

fn latest_metadata_version() -> MetadataRecord {
    FeatureLevelRecord::new(METADATA_VERSION, Release::NEWEST.metadata_version().0).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_file_yields_latest_metadata_version() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(read(dir.path()).unwrap(), [latest_metadata_version()]);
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
