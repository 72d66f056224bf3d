//! The file with which `revert-metadata` records the tree that it wrote.
//!
//! `revert-broker` cannot read ZooKeeper. Without this file, it could prepare a broker for another export or
//! release than the tree's, and topics or committed offsets would be missing.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use kraft_bridge_files::atomic_file::{self, FileError, if_exists};
use kraft_bridge_migration::revert::ZkRelease;

use crate::revert::CommittedMetadata;

/// Returns the path of the receipt in a directory of exports.
pub fn receipt_file(exports: &Path) -> PathBuf {
    exports.join("zookeeper.written")
}

impl CommittedMetadata {
    /// Fails unless this metadata was written to ZooKeeper for `release`.
    ///
    /// # Errors
    ///
    /// Fails if the receipt is missing, or names another export or release.
    pub(crate) fn require_receipt(&self, release: ZkRelease) -> anyhow::Result<()> {
        let (path, expected) = (self.receipt_file(), self.receipt(release));
        let found = if_exists(fs::read_to_string(&path)).map_err(FileError::at(&path, "read"))?;
        let found = found.with_context(|| {
            format!(
                "{} is missing; run `kraft-bridge step revert-metadata --apply` with these exports first, and copy \
                 the file that it writes to every broker",
                path.display()
            )
        })?;
        ensure!(
            found.trim() == expected,
            "{}: ZooKeeper was written with {}, but this command has {expected}; use the same --to and exports, \
             or run `kraft-bridge step revert-metadata --apply` again and copy that file to every broker",
            path.display(),
            found.trim()
        );
        Ok(())
    }

    /// Records that ZooKeeper has this metadata, in the format of `release`.
    pub fn write_receipt(&self, release: ZkRelease) -> Result<(), FileError> {
        atomic_file::replace(&self.receipt_file(), (self.receipt(release) + "\n").as_bytes())
    }

    /// Removes that record, before ZooKeeper changes.
    pub fn remove_receipt(&self) -> Result<(), FileError> {
        let path = self.receipt_file();
        if_exists(fs::remove_file(&path)).map_err(FileError::at(&path, "remove"))?;
        atomic_file::sync_parent(&path)
    }

    fn receipt_file(&self) -> PathBuf {
        receipt_file(self.path.parent().unwrap_or(&self.path))
    }

    fn receipt(&self, release: ZkRelease) -> String {
        let (cluster, offset, epoch) = (&self.cluster_id, self.end.offset, self.end.epoch);
        format!("cluster {cluster} at offset {offset} in epoch {epoch} for Kafka {release}")
    }
}
