//! Records the offsets in a stopped broker's log directories.

use std::path::Path;

use kraft_bridge_config::keys::{BROKER_ID, NODE_ID};
use kraft_bridge_config::{Properties, View, log_dirs};
use kraft_bridge_files::DirLock;
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_files::user::act_as_owner;
use kraft_bridge_migration::znode::rfc3339;
use kraft_bridge_protocol::{NodeId, Timestamp};
use kraft_bridge_raft::storage::file_names::META_PROPERTIES;
use kraft_bridge_raft::storage::meta_properties::MetaProperties;

use super::offsets::replica_offsets;
use super::readers::read_all;
use super::{BrokerDirError, BrokerOffsets, LogDir, OFFSETS_VERSION, SegmentSamples};

impl BrokerOffsets {
    /// Reads the log directories of the broker with the configuration file `config`.
    ///
    /// # Errors
    ///
    /// Fails if the broker is running, a directory cannot be read, or `check` rejects a directory.
    pub fn record(
        config: &Path,
        time: Timestamp,
        check: fn(&LogDir) -> Result<(), BrokerDirError>,
    ) -> Result<BrokerOffsets, BrokerDirError> {
        let properties = Properties::load(config, &View::LOCAL)?;
        let paths = log_dirs(&properties)?;
        let _owner = act_as_owner(&paths).map_err(FileError::at(config, "access its log directories"))?;
        let directories = paths.iter().map(|path| scan(path, check));
        let directories = directories
            .collect::<Result<Vec<_>, _>>()
            .map_err(|error| BrokerDirError::Configured(config.to_owned(), Box::new(error)))?;
        let (broker_id, cluster_id) = identity(&directories, &properties)?;
        BrokerOffsets::read(
            broker_id,
            cluster_id,
            time,
            &directories,
            &SegmentSamples::default(),
        )
    }

    /// Reads the offsets in the scanned directories of a stopped broker.
    ///
    /// # Errors
    ///
    /// [`BrokerDirError`] names the file that cannot be read or decoded.
    pub fn read(
        broker_id: NodeId,
        cluster_id: Option<String>,
        time: Timestamp,
        directories: &[LogDir],
        samples: &SegmentSamples,
    ) -> Result<BrokerOffsets, BrokerDirError> {
        let replicas = read_all(directories, |directory| replica_offsets(directory, samples))?;
        Ok(BrokerOffsets {
            version: OFFSETS_VERSION,
            cluster_id,
            broker_id,
            time: rfc3339(time),
            replicas: replicas.into_iter().flatten().collect(),
        })
    }
}

/// Checks that a log directory has not changed since the ZooKeeper-mode broker stopped.
///
/// # Errors
///
/// [`BrokerDirError::RanInKraftMode`] if its metadata log has records.
pub fn require_zookeeper_mode(directory: &LogDir) -> Result<(), BrokerDirError> {
    match &directory.metadata_partition {
        Some(log) if log.has_records => Err(BrokerDirError::RanInKraftMode(directory.path.clone())),
        _ => Ok(()),
    }
}

fn scan(path: &Path, check: fn(&LogDir) -> Result<(), BrokerDirError>) -> Result<LogDir, BrokerDirError> {
    if DirLock::is_held(path)? {
        return Err(BrokerDirError::Locked(path.to_owned()));
    }
    let mut directory = LogDir {
        path: path.to_owned(),
        ..LogDir::default()
    };
    directory.scan()?;
    check(&directory)?;
    Ok(directory)
}

/// Returns the broker id and cluster id in `meta.properties`. Brokers before 2.4 do not store the cluster id.
/// Kafka 0.8.2 writes no such file, so the broker id of its replicas comes from the configuration.
fn identity(directories: &[LogDir], config: &Properties) -> Result<(NodeId, Option<String>), BrokerDirError> {
    let (mut broker_id, mut cluster_id) = (None, None);
    for directory in directories {
        let Some(content) = &directory.meta_properties else {
            continue;
        };
        let file = || directory.path.join(META_PROPERTIES);
        let identity =
            MetaProperties::decode(content).map_err(|error| BrokerDirError::Identity(file(), error))?;
        let id = identity
            .node_id
            .ok_or_else(|| BrokerDirError::MissingId(file()))?;
        let first = *broker_id.get_or_insert(id);
        if first != id {
            return Err(BrokerDirError::ConflictingIds(file(), id, first));
        }
        cluster_id = cluster_id.or(identity.cluster_id);
    }
    if broker_id.is_none() && directories.iter().any(|directory| !directory.replicas.is_empty()) {
        let configured = |key| config.parsed::<NodeId>(key, "a number");
        broker_id = configured(NODE_ID)?.or(configured(BROKER_ID)?);
    }
    Ok((broker_id.ok_or(BrokerDirError::Unidentified)?, cluster_id))
}
