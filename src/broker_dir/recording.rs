//! Records the offsets in a stopped broker's log directories.

use std::path::Path;

use anyhow::{Context, ensure};
use kraft_bridge_config::keys::{BROKER_ID, NODE_ID};
use kraft_bridge_config::{Properties, log_dirs};
use kraft_bridge_migration::znode::rfc3339;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_raft::storage::DirLock;
use kraft_bridge_raft::storage::file_names::META_PROPERTIES;
use kraft_bridge_raft::storage::meta_properties::MetaProperties;

use super::LogDir;
use super::offsets::replica_offsets;
use crate::clock;
use crate::data_check::{BrokerOffsets, FORMAT_VERSION};

impl BrokerOffsets {
    /// Reads the log directories of the broker with the configuration file `config`.
    ///
    /// # Errors
    ///
    /// Fails if the broker is running, a directory cannot be read, or `check` rejects a directory.
    pub(crate) fn record(
        config: &Path,
        check: fn(&LogDir) -> anyhow::Result<()>,
    ) -> anyhow::Result<BrokerOffsets> {
        let properties = Properties::load(config)?;
        let paths = log_dirs(&properties)?;
        let directories = paths.iter().map(|path| scan(path, check));
        let directories = directories
            .collect::<anyhow::Result<Vec<_>>>()
            .with_context(|| format!("{}: log.dirs", config.display()))?;
        let (broker_id, cluster_id) = identity(&directories, &properties)?;
        let mut offsets = BrokerOffsets {
            version: FORMAT_VERSION,
            cluster_id,
            broker_id,
            time: rfc3339(clock::report_time()?),
            replicas: Vec::new(),
        };
        for directory in &directories {
            offsets.replicas.extend(replica_offsets(directory)?);
        }
        Ok(offsets)
    }
}

fn scan(path: &Path, check: fn(&LogDir) -> anyhow::Result<()>) -> anyhow::Result<LogDir> {
    let name = path.display();
    ensure!(
        !DirLock::is_held(path)?,
        "{name} is locked by a running broker; stop all brokers first"
    );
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
fn identity(directories: &[LogDir], config: &Properties) -> anyhow::Result<(NodeId, Option<String>)> {
    let (mut broker_id, mut cluster_id) = (None, None);
    for directory in directories {
        let Some(content) = &directory.meta_properties else {
            continue;
        };
        let file = directory.path.join(META_PROPERTIES).display().to_string();
        let identity = MetaProperties::decode(content).with_context(|| file.clone())?;
        let id = identity
            .node_id
            .with_context(|| format!("{file}: broker.id is missing"))?;
        let first = *broker_id.get_or_insert(id);
        ensure!(
            first == id,
            "{file} belongs to broker {id}, but another directory in log.dirs belongs to broker {first}"
        );
        cluster_id = cluster_id.or(identity.cluster_id);
    }
    if broker_id.is_none() && directories.iter().any(|directory| !directory.replicas.is_empty()) {
        let configured = |key| config.parsed::<NodeId>(key, "a number");
        broker_id = configured(NODE_ID)?.or(configured(BROKER_ID)?);
    }
    let broker_id = broker_id.with_context(|| {
        format!(
            "no directory in log.dirs contains {META_PROPERTIES}; check log.dirs and that the disks are \
             mounted"
        )
    })?;
    Ok((broker_id, cluster_id))
}
