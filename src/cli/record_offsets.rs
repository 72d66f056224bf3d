//! `kraft-bridge record-offsets`

use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use clap::Args;
use kraft_bridge_config::{Properties, log_dirs};
use kraft_bridge_migration::znode::rfc3339;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::counted;
use kraft_bridge_raft::storage::DirLock;
use kraft_bridge_raft::storage::file_names::{META_PROPERTIES, METADATA_PARTITION};
use kraft_bridge_raft::storage::meta_properties::MetaProperties;
use serde::Serialize;

use super::Outcome;
use crate::broker_dir::{LogDir, replica_offsets};
use crate::clock;
use crate::data_check::{BrokerOffsets, FORMAT_VERSION};
use crate::output::{Diagnostic, Output};

/// Record a stopped broker's offsets for `verify --offsets`.
///
/// Records the end offset of each replica and the offsets of consumer groups, so that `verify` can show that
/// no messages were lost.
///
/// Run it on every broker's host after all brokers have stopped, and before any starts in KRaft mode. It does
/// not modify the log directories. Collect the files in one directory and pass that to `verify --offsets`.
#[derive(Debug, Args)]
pub(crate) struct RecordOffsets {
    /// The broker's server.properties, old or new; only log.dirs and, for Kafka 0.8.2, the broker id are used.
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Directory in which to write broker-ID.offsets.json. An earlier file of this broker is replaced.
    #[arg(long, value_name = "DIR")]
    output: PathBuf,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct RecordOffsetsOutput {
    broker_id: NodeId,
    file: PathBuf,
    replicas: usize,
    groups: usize,
}

impl RecordOffsets {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let properties = Properties::load(&self.config)?;
        let paths = log_dirs(&properties)?;
        let directories = paths.iter().map(|path| scan(path));
        let directories = directories
            .collect::<anyhow::Result<Vec<_>>>()
            .with_context(|| format!("{}: log.dirs", self.config.display()))?;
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
        out.print(&RecordOffsetsOutput {
            broker_id,
            file: offsets.write_into(&self.output)?,
            replicas: offsets.replicas.len(),
            groups: offsets.replicas.iter().map(|replica| replica.groups.len()).sum(),
        })?;
        Ok(Outcome::Done)
    }
}

/// Scans a log directory, which must be unchanged since the ZooKeeper-mode broker stopped.
fn scan(path: &Path) -> anyhow::Result<LogDir> {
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
    let metadata_log = directory.metadata_partition.as_ref();
    ensure!(
        !metadata_log.is_some_and(|log| log.has_records),
        "{name} contains a used {METADATA_PARTITION}: this broker has run in KRaft mode, so its offsets at \
         the shutdown can no longer be recorded. If that was an earlier attempt that was rolled back, run \
         `kraft-bridge prepare-broker --apply` first"
    );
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
        broker_id = configured("node.id")?.or(configured("broker.id")?);
    }
    let broker_id = broker_id.with_context(|| {
        format!(
            "no directory in log.dirs contains {META_PROPERTIES}; check log.dirs and that the disks are \
             mounted"
        )
    })?;
    Ok((broker_id, cluster_id))
}

impl fmt::Display for RecordOffsetsOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let headline = format!(
            "broker {}: recorded the offsets of {} and {} in {}",
            self.broker_id,
            counted(self.replicas, "replica", "replicas"),
            counted(self.groups, "consumer group", "consumer groups"),
            self.file.display()
        );
        write!(f, "{}", Diagnostic::ok(headline))
    }
}
