//! One controller's metadata log, replayed into a single file that can be copied to other hosts.

use std::fs;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_files::atomic_file::{self, FileError, TEMPORARY_SUFFIX, if_exists};
use kraft_bridge_files::user::act_as_owner;
use kraft_bridge_files::{DirLock, handle};
use kraft_bridge_log_dir::ListedVoters;
use kraft_bridge_metadata::image::{MetadataImage, Replay};
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_network::clock::wall;
use kraft_bridge_observe::metadata::{KraftReadError, ReplayedLog};
use kraft_bridge_protocol::batch::BatchError;
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch, Timestamp};
use kraft_bridge_raft::storage::batch_reader::ReadError;
use kraft_bridge_raft::storage::file_names::{META_PROPERTIES, parse_segment};
use kraft_bridge_raft::storage::log_dir::LogDir;
use serde::{Deserialize, Serialize};

const FORMAT_VERSION: u32 = 1;
/// The largest size of the decompressed records. Those of 4 million partitions have about 500 MB.
const RECORDS_BYTES_MAX: u64 = 2 << 30;
pub(super) const SUFFIX: &str = ".metadata.json";

/// The metadata at the end of one controller's log. It contains secrets.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct MetadataExport {
    version: u32,
    /// The cluster id in the controller's `meta.properties`.
    pub(crate) cluster_id: String,
    /// The controller whose log was read.
    pub controller: NodeId,
    /// The voters at the end of that log.
    pub(crate) voters: Vec<NodeId>,
    /// The log end offset (exclusive).
    end_offset: i64,
    /// The epoch of the last record.
    end_epoch: i32,
    /// The time of the export.
    pub(crate) time: Timestamp,
    /// The time of the last record; `None` if the log has only a snapshot.
    pub(super) last_record_time: Option<Timestamp>,
    /// True if the controller was running, so that its log may have grown since.
    pub is_live: bool,
    /// The records of a snapshot, each after its length as a big-endian `u32`; in gzip, then in base64.
    records: String,
}

/// Returns the path of a controller's export in `directory`.
pub fn export_file(directory: &Path, controller: NodeId) -> PathBuf {
    directory.join(format!("controller-{controller}{SUFFIX}"))
}

impl MetadataExport {
    /// Creates the export of a stopped controller that is the only voter.
    ///
    /// # Errors
    ///
    /// Fails if a record cannot be encoded at the image's metadata version.
    pub(crate) fn new(
        cluster_id: &str,
        controller: NodeId,
        image: &MetadataImage,
        end: OffsetAndEpoch,
        time: Timestamp,
    ) -> anyhow::Result<MetadataExport> {
        let mut records = GzEncoder::new(Vec::new(), Compression::fast());
        for record in image.encoded_records() {
            let record = record?;
            records.write_all(&[&u32::try_from(record.len())?.to_be_bytes(), record.as_slice()].concat())?;
        }
        Ok(MetadataExport {
            version: FORMAT_VERSION,
            cluster_id: cluster_id.to_owned(),
            controller,
            voters: vec![controller],
            end_offset: end.offset.0,
            end_epoch: end.epoch.0,
            time,
            last_record_time: None,
            is_live: false,
            records: STANDARD.encode(records.finish()?),
        })
    }

    /// Reads the metadata log of a stopped or running controller. Changes nothing.
    ///
    /// # Errors
    ///
    /// Fails if the node is not a controller, or if its log is missing, corrupt or another node's.
    pub fn read(config: &KafkaConfig) -> anyhow::Result<MetadataExport> {
        ensure!(
            config.roles.controller,
            "{} is not a controller's file; a broker's copy of the metadata log may lack committed records",
            config.properties.path().display()
        );
        let path = &config.metadata_log_dir;
        let _owner = act_as_owner(std::slice::from_ref(path))?;
        let was_running = DirLock::is_held(path)?;
        let directory = LogDir::open(path).context(
            "cannot read the metadata log; run this command on the controller's host, and after `revert-broker \
             --undo` if this node is reverted",
        )?;
        let identity = directory.identity.as_ref();
        let identity = identity.filter(|identity| identity.node_id == Some(config.node_id));
        let cluster_id = identity.and_then(|identity| identity.cluster_id.as_deref());
        let cluster_id = cluster_id.with_context(|| {
            format!(
                "{} is missing or does not belong to node {}; check log.dirs and metadata.log.dir",
                path.join(META_PROPERTIES).display(),
                config.node_id
            )
        })?;
        let (log, mut voters, last_record_time) = replay(path, &directory)?;
        if voters.is_empty() {
            voters.extend(config.quorum.voters.keys());
        }
        let export = MetadataExport::new(cluster_id, config.node_id, log.replay.image(), log.end, wall())?;
        Ok(MetadataExport {
            voters,
            last_record_time,
            is_live: was_running || DirLock::is_held(path)?,
            ..export
        })
    }

    /// Reads an export.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable, or is not an export in this build's format.
    pub(super) fn load(path: &Path) -> anyhow::Result<MetadataExport> {
        let content = fs::read(path).map_err(FileError::at(path, "read"))?;
        let export: MetadataExport = serde_json::from_slice(&content).with_context(|| invalid(path))?;
        ensure!(export.version == FORMAT_VERSION, invalid(path));
        Ok(export)
    }

    /// Fails unless this is the export of `controller` in the cluster with this id.
    ///
    /// # Errors
    ///
    /// Fails if the export names another controller or another cluster.
    pub fn require_origin(&self, controller: NodeId, cluster_id: &str) -> anyhow::Result<()> {
        ensure!(
            self.controller == controller && self.cluster_id == cluster_id,
            "controller {controller} of cluster {cluster_id} returned the export of controller {} of cluster {:?}; \
             check that the task runs on this node's host",
            self.controller,
            self.cluster_id
        );
        Ok(())
    }

    /// Writes the export into `directory`, replacing an earlier one of this controller. Returns its path.
    ///
    /// # Errors
    ///
    /// Fails if the directory or the file cannot be written.
    pub fn write_into(&self, directory: &Path) -> anyhow::Result<PathBuf> {
        fs::create_dir_all(directory).map_err(FileError::at(directory, "create"))?;
        let path = export_file(directory, self.controller);
        let temporary = atomic_file::sibling(&path, TEMPORARY_SUFFIX);
        if_exists(handle::remove_file(&temporary)).map_err(FileError::at(&temporary, "remove"))?;
        // Unlike `replace`, this creates a file that only its owner can read.
        atomic_file::write_new(&temporary, &serde_json::to_vec_pretty(self)?)?;
        atomic_file::rename(&temporary, &path)?;
        Ok(path)
    }

    /// Returns the end of the controller's log.
    pub fn end(&self) -> OffsetAndEpoch {
        OffsetAndEpoch {
            epoch: Epoch(self.end_epoch),
            offset: Offset(self.end_offset),
        }
    }

    /// Replays the records.
    ///
    /// # Errors
    ///
    /// Fails if they are corrupt or too large.
    pub(super) fn replay(&self) -> anyhow::Result<Replay> {
        let bytes = decompress(&STANDARD.decode(&self.records)?, RECORDS_BYTES_MAX)?;
        let (mut replay, mut rest) = (Replay::compact(), bytes.as_slice());
        while !rest.is_empty() {
            let record;
            (record, rest) = split_record(rest).context("the last record is truncated")?;
            replay.push(Offset(0), MetadataRecord::decode(record)?.0)?;
        }
        Ok(replay)
    }
}

/// Returns the message for an export that cannot be decoded.
pub(super) fn invalid(path: &Path) -> String {
    format!(
        "{} is not a valid export; create it again with `kraft-bridge step export-metadata`",
        path.display()
    )
}

/// Decompresses gzip data that expands to at most `bytes_max` bytes.
fn decompress(compressed: &[u8], bytes_max: u64) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut limited = GzDecoder::new(compressed).take(bytes_max + 1);
    limited.read_to_end(&mut bytes)?;
    ensure!(
        limited.limit() > 0,
        "its records exceed the limit of {bytes_max} bytes"
    );
    Ok(bytes)
}

fn split_record(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    rest.split_at_checked(usize::try_from(u32::from_be_bytes(*length)).ok()?)
}

/// Replays a log. Also returns the voters that it lists, and the time of its last record.
fn replay(
    path: &Path,
    directory: &LogDir,
) -> Result<(ReplayedLog, Vec<NodeId>, Option<Timestamp>), KraftReadError> {
    let mut log = ReplayedLog::new(path.display().to_string());
    let (mut voters, mut time) = (ListedVoters::default(), None);
    let read = directory.for_each(|location, entry| {
        voters.replay(&entry);
        time = Some(location.batch.header.timestamp);
        log.push(location, entry)
    });
    log.end = match read {
        // A controller acknowledges only complete batches, and truncates the rest when it starts.
        Err(KraftReadError::Read(error)) if is_torn_write(&error, directory) => {
            log.end.max(directory.snapshot_id())
        }
        end => end?,
    };
    let time = time.filter(|_| log.end > directory.snapshot_id());
    Ok((log, voters.ids(), time))
}

fn is_torn_write(error: &ReadError, directory: &LogDir) -> bool {
    let ReadError::Batch {
        path,
        error: BatchError::Truncated { .. },
        ..
    } = error
    else {
        return false;
    };
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    parse_segment(&name).is_some() && directory.files().last() == Some(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decompression_stops_at_the_limit() {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(&[0; 100]).unwrap();
        let compressed = encoder.finish().unwrap();

        assert_eq!(decompress(&compressed, 100).unwrap(), [0; 100]);
        assert!(decompress(&compressed, 99).is_err());
    }
}
