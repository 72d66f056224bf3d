//! Formats a directory atomically.
//!
//! | target | method |
//! |---|---|
//! | absent or empty | the files are staged in the sibling `<target>.kraft-bridge-partial`, which is then renamed |
//! | a mount point, a link, in a read-only parent, or contains topic partitions | the files are staged in `.kraft-bridge-partial` inside it and moved one by one, `meta.properties` last, because Kafka rejects a directory without it |
//!
//! An interrupted attempt leaves either a staging directory, which the next attempt removes, or a complete
//! directory, which the next attempt skips if it has the expected content.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file::{
    FileError, copy_owner_recursive, if_exists, list_names, parent, rename, sibling, sync_directory,
    write_new,
};
use kraft_bridge_files::{handle, private, user};
use kraft_bridge_protocol::Uuid;

use super::{FormatError, NodeFormat};
use crate::storage::file_names::{BOOTSTRAP_CHECKPOINT, META_PROPERTIES, METADATA_PARTITION};
use crate::storage::meta_properties::MetaProperties;

const STAGING_NAME: &str = ".kraft-bridge-partial";
/// Temporary name of `meta.properties`. Its presence marks an unfinished attempt.
const STAGED_META_PROPERTIES: &str = "meta.properties.kraft-bridge-partial";

/// A directory that has been checked and can be formatted.
#[derive(Debug)]
pub(super) struct StagedDirectory {
    target: PathBuf,
    identity: MetaProperties,
    rename_directory: bool,
}

impl StagedDirectory {
    /// Checks the target and removes the partial output of an interrupted attempt. Returns `None` if the
    /// target is already formatted with the same identity.
    pub(super) fn prepare(
        node: &NodeFormat,
        target: &Path,
        directory_id: Uuid,
    ) -> Result<Option<StagedDirectory>, FormatError> {
        remove_all(&sibling(target, STAGING_NAME))?;
        let identity = MetaProperties::new(node.node_id, &node.cluster_id, directory_id);
        let entries = entries(target)?;
        if entries
            .iter()
            .any(|name| name == STAGING_NAME || name == STAGED_META_PROPERTIES)
        {
            for name in [
                METADATA_PARTITION,
                BOOTSTRAP_CHECKPOINT,
                STAGING_NAME,
                STAGED_META_PROPERTIES,
            ] {
                remove_all(&target.join(name))?;
            }
            return StagedDirectory::prepare(node, target, directory_id);
        }
        let is_metadata = target == node.metadata_log_dir;
        if !is_metadata
            && entries
                .iter()
                .all(|name| name == META_PROPERTIES || name == BOOTSTRAP_CHECKPOINT)
        {
            let existing = MetaProperties::read(target)?;
            if existing.as_ref() == Some(&identity) {
                return Ok(None);
            }
        }
        check_unoccupied(node, target, &entries, is_metadata)?;
        let rename_directory = entries.is_empty() && is_replaceable(target)?;
        Ok(Some(StagedDirectory {
            target: target.to_owned(),
            identity,
            rename_directory,
        }))
    }

    pub(super) fn path(&self) -> &Path {
        &self.target
    }

    /// Formats the directory. `fill` writes everything except `meta.properties`.
    pub(super) fn write(
        self,
        fill: impl FnOnce(&Path) -> Result<(), FormatError>,
    ) -> Result<(), FormatError> {
        let staging = if self.rename_directory {
            sibling(&self.target, STAGING_NAME)
        } else {
            self.target.join(STAGING_NAME)
        };
        let result = self.write_staged(&staging, fill);
        if result.is_err()
            && let Err(error) = remove_all(&staging)
        {
            tracing::warn!(%error, "Failed to remove staging directory; the next attempt will remove it");
        }
        result
    }

    fn write_staged(
        &self,
        staging: &Path,
        fill: impl FnOnce(&Path) -> Result<(), FormatError>,
    ) -> Result<(), FormatError> {
        private::create_directory(staging)?;
        fill(staging)?;
        write_new(&staging.join(META_PROPERTIES), self.identity.encode().as_bytes())?;
        copy_owner_recursive(staging, &self.target)?;
        sync_tree(staging)?;
        if self.rename_directory {
            return Ok(rename(staging, &self.target)?);
        }
        // Keep a broker's existing meta.properties: only `prepare-broker` changes it.
        let staged_identity = self.target.join(STAGED_META_PROPERTIES);
        rename(&staging.join(META_PROPERTIES), &staged_identity)?;
        for name in [METADATA_PARTITION, BOOTSTRAP_CHECKPOINT] {
            if staging.join(name).exists() {
                if self.target.join(name).is_file() {
                    remove_all(&self.target.join(name))?;
                }
                rename(&staging.join(name), &self.target.join(name))?;
            }
        }
        handle::remove_dir(staging).map_err(FileError::at(staging, "remove"))?;
        let identity = self.target.join(META_PROPERTIES);
        if identity.exists() {
            handle::remove_file(&staged_identity).map_err(FileError::at(&staged_identity, "remove"))?;
            return Ok(sync_directory(&self.target)?);
        }
        Ok(rename(&staged_identity, &identity)?)
    }
}

fn check_unoccupied(
    node: &NodeFormat,
    target: &Path,
    entries: &[String],
    is_metadata: bool,
) -> Result<(), FormatError> {
    let occupied = |problem| FormatError::Occupied {
        path: target.to_owned(),
        problem,
    };
    if !node.allow_topic_data {
        let foreign = entries.iter().find(|name| !super::is_ignored_entry(name));
        return match foreign {
            None => Ok(()),
            Some(name) => Err(occupied(format!(
                "directory is not empty (it contains {name}); move it or choose another directory. If \
                 brokers have run with a metadata log in it, keep it: it is the cluster's metadata"
            ))),
        };
    }
    // A regular file of this name is the marker that a revert leaves.
    let is_log = |name: &&String| *name == METADATA_PARTITION && !target.join(name).is_file();
    if is_metadata && let Some(name) = entries.iter().find(is_log) {
        return Err(occupied(format!(
            "directory contains {name} from an earlier attempt; move it away. If brokers have run with it, \
             keep it and do not migrate again: it is the cluster's metadata"
        )));
    }
    let Some(identity) = MetaProperties::read(target)? else {
        return Ok(());
    };
    let same_cluster = identity
        .cluster_id
        .as_ref()
        .is_none_or(|cluster_id| *cluster_id == node.cluster_id);
    if identity.node_id != Some(node.node_id) || !same_cluster {
        return Err(occupied(
            "directory belongs to another node or cluster according to its meta.properties".to_owned(),
        ));
    }
    Ok(())
}

/// Returns the sorted names in a directory, or an empty list if it does not exist.
fn entries(directory: &Path) -> Result<Vec<String>, FormatError> {
    let names = if_exists(list_names(directory)).map_err(FileError::at(directory, "list"))?;
    Ok(names.unwrap_or_default())
}

/// Returns true if a directory is absent, or if a sibling can be renamed over it.
fn is_replaceable(directory: &Path) -> Result<bool, FormatError> {
    let device = |path: &Path| {
        let device = fs::metadata(path).map(|metadata| metadata.dev());
        if_exists(device).map_err(FileError::at(path, "stat"))
    };
    let Some(directory_device) = device(directory)? else {
        return Ok(true);
    };
    let parent = parent(directory);
    Ok(device(parent)? == Some(directory_device) && !directory.is_symlink() && user::is_writable(parent))
}

fn remove_all(path: &Path) -> Result<(), FormatError> {
    if_exists(handle::remove_tree(path)).map_err(FileError::at(path, "remove"))?;
    Ok(())
}

/// Syncs a directory and its subdirectories. The files are already synced.
fn sync_tree(directory: &Path) -> Result<(), FormatError> {
    for name in entries(directory)? {
        let path = directory.join(name);
        if path.is_dir() {
            sync_tree(&path)?;
        }
    }
    Ok(sync_directory(directory)?)
}
