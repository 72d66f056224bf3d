//! Counts a stream of records by type and computes a digest of their bytes.

use std::collections::BTreeMap;

use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_migration::translate::encode;
use sha2::{Digest, Sha256};

/// Record counts and digest of a sequence of records.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecordTally {
    /// Number of records by record type name.
    pub(crate) kinds: BTreeMap<&'static str, u64>,
    digest: Sha256,
}

impl RecordTally {
    /// Counts and hashes `records` as encoded at `metadata_version`.
    pub(crate) fn from_records(
        records: impl Iterator<Item = MetadataRecord>,
        metadata_version: MetadataVersion,
    ) -> RecordTally {
        let mut tally = RecordTally::default();
        for record in records {
            tally.count(&record, &encode(metadata_version, &record));
        }
        tally
    }

    /// Adds a record and its encoded form.
    pub(crate) fn count(&mut self, record: &MetadataRecord, encoded: &[u8]) {
        *self.kinds.entry(record.name()).or_default() += 1;
        self.digest.update((encoded.len() as u64).to_be_bytes());
        self.digest.update(encoded);
    }

    /// Returns the total number of records.
    pub(crate) fn records(&self) -> u64 {
        self.kinds.values().sum()
    }

    /// Returns the hex SHA-256 over each record's length (8 bytes, big-endian) and bytes.
    pub(crate) fn digest(&self) -> String {
        hex::encode(self.digest.clone().finalize())
    }
}
