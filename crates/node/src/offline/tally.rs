//! Counts a stream of records by type and computes a digest of their bytes.

use std::collections::BTreeMap;

use sha2::{Digest, Sha256};

/// Record counts and digest of a sequence of records.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecordTally {
    /// Number of records by record type name.
    pub(crate) kinds: BTreeMap<&'static str, u64>,
    digest: Sha256,
}

impl RecordTally {
    /// Adds an encoded record of the type `kind`.
    pub(crate) fn count(&mut self, kind: &'static str, encoded: &[u8]) {
        *self.kinds.entry(kind).or_default() += 1;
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
