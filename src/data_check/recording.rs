//! The file that `record-offsets` writes for one broker.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use kraft_bridge_migration::parity::Recording;
use kraft_bridge_protocol::{LeaderEpoch, NodeId, Offset, PartitionId, Timestamp};
use kraft_bridge_raft::storage::atomic_file;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// Version of the file format.
pub(crate) const FORMAT_VERSION: u32 = 1;
/// Suffix of the file name.
const SUFFIX: &str = ".offsets.json";

/// Committed offsets of one consumer group, by topic and partition.
pub(crate) type GroupOffsets = BTreeMap<String, BTreeMap<PartitionId, Offset>>;

/// Offsets in the log directories of one stopped broker.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct BrokerOffsets {
    /// [`FORMAT_VERSION`].
    pub(crate) version: u32,
    /// `None` if `meta.properties` does not contain it.
    pub(crate) cluster_id: Option<String>,
    pub(crate) broker_id: NodeId,
    /// Time of the recording, RFC 3339.
    pub(crate) time: String,
    pub(crate) replicas: Vec<ReplicaOffsets>,
}

/// Offsets of one replica.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ReplicaOffsets {
    pub(crate) topic: String,
    pub(crate) partition: PartitionId,
    /// Id in `partition.metadata`; `None` if the file is missing or malformed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) topic_id: Option<String>,
    pub(crate) log_start_offset: Offset,
    /// Exclusive. It can lag on a follower and after an unclean shutdown, and exceeds the log end if segments
    /// are missing.
    pub(crate) high_watermark: Offset,
    /// Exclusive.
    pub(crate) log_end_offset: Offset,
    /// Last leader epoch in the replica's checkpoint; `None` if it has none.
    pub(crate) leader_epoch: Option<LeaderEpoch>,
    /// Timestamp of the first batch; `None` if the log is empty or starts in tiered storage.
    pub(crate) oldest_timestamp: Option<Timestamp>,
    /// Committed offsets by group; empty except in `__consumer_offsets`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) groups: BTreeMap<String, GroupOffsets>,
    /// Partitions of the ongoing and prepared transactions; empty except in `__transaction_state`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) pending_markers: BTreeSet<String>,
}

impl BrokerOffsets {
    /// Writes the file atomically into `directory`, which is created if necessary, and returns its path.
    ///
    /// # Errors
    ///
    /// Fails if the directory or the file cannot be written.
    pub(crate) fn write_into(&self, directory: &Path) -> anyhow::Result<PathBuf> {
        fs::create_dir_all(directory).with_context(|| format!("cannot create {}", directory.display()))?;
        let path = offsets_file(directory, self.broker_id);
        atomic_file::replace(&path, &serde_json::to_vec_pretty(self)?)?;
        Ok(path)
    }
}

/// Returns the path of a broker's file in `directory`.
pub(crate) fn offsets_file(directory: &Path, broker: NodeId) -> PathBuf {
    directory.join(format!("broker-{broker}{SUFFIX}"))
}

/// The files of all brokers.
#[derive(Debug, Default)]
pub(super) struct Recordings {
    pub(super) brokers: BTreeMap<NodeId, BrokerOffsets>,
    /// Identity of each file for the report, by broker id.
    pub(super) evidence: Vec<Recording>,
}

impl Recordings {
    /// Reads the given files, and the offsets files in the given directories.
    ///
    /// # Errors
    ///
    /// Fails if a file is invalid, a directory contains none, or two files belong to the same broker.
    pub(super) fn read(paths: &[PathBuf]) -> anyhow::Result<Recordings> {
        let mut recordings = Recordings::default();
        for path in paths {
            for file in files(path).with_context(|| path.display().to_string())? {
                recordings
                    .add(&file)
                    .with_context(|| file.display().to_string())?;
            }
        }
        recordings.evidence.sort_by_key(|recording| recording.broker_id);
        Ok(recordings)
    }

    fn add(&mut self, file: &Path) -> anyhow::Result<()> {
        let bytes = fs::read(file)?;
        let offsets: BrokerOffsets =
            serde_json::from_slice(&bytes).context("not a file written by `kraft-bridge record-offsets`")?;
        let (version, broker_id) = (offsets.version, offsets.broker_id);
        ensure!(
            version == FORMAT_VERSION,
            "unsupported format version {version}; use the release of kraft-bridge that wrote the file"
        );
        self.evidence.push(Recording {
            broker_id,
            time: offsets.time.clone(),
            digest: format!("{:x}", Sha256::digest(&bytes)),
        });
        let earlier = self.brokers.insert(broker_id, offsets);
        ensure!(
            earlier.is_none(),
            "duplicate file for broker {broker_id}; pass only the one that was recorded after the last \
             shutdown"
        );
        Ok(())
    }

    /// Fails if a file names another cluster.
    pub(super) fn check_cluster(&self, expected: Option<&str>) -> anyhow::Result<()> {
        for (broker_id, offsets) in &self.brokers {
            if let (Some(found), Some(expected)) = (offsets.cluster_id.as_deref(), expected)
                && found != expected
            {
                bail!(
                    "the offsets file of broker {broker_id} belongs to cluster {found}, but --from is \
                     cluster {expected}"
                );
            }
        }
        Ok(())
    }
}

fn files(path: &Path) -> anyhow::Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let entries = fs::read_dir(path)?.map(|entry| Ok(entry?.path()));
    let mut files = entries.collect::<anyhow::Result<Vec<_>>>()?;
    files.retain(|file| file.to_string_lossy().ends_with(SUFFIX));
    ensure!(
        !files.is_empty(),
        "the directory contains no *{SUFFIX}; copy the files from `kraft-bridge record-offsets` into it"
    );
    Ok(files)
}
