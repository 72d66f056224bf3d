//! Records the offsets of a broker that was stopped in ZooKeeper mode.

use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::ensure;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::counted;
use kraft_bridge_raft::storage::file_names::METADATA_PARTITION;
use serde::Serialize;

use crate::broker_dir::LogDir;
use crate::data_check::BrokerOffsets;
use crate::output::Diagnostic;

/// The result of [`record_offsets`].
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct RecordOffsetsOutput {
    broker_id: NodeId,
    pub(crate) file: PathBuf,
    replicas: usize,
    groups: usize,
}

/// Writes the offsets file of the broker with the configuration file `config` into `directory`.
///
/// # Errors
///
/// Fails if the broker is running or has run in KRaft mode, or if a file cannot be read or written.
pub(crate) fn record_offsets(config: &Path, directory: &Path) -> anyhow::Result<RecordOffsetsOutput> {
    let offsets = BrokerOffsets::record(config, require_zookeeper_mode)?;
    Ok(RecordOffsetsOutput {
        broker_id: offsets.broker_id,
        file: offsets.write_into(directory)?,
        replicas: offsets.replicas.len(),
        groups: offsets.replicas.iter().map(|replica| replica.groups.len()).sum(),
    })
}

/// Fails if a log directory has changed since the ZooKeeper-mode broker stopped.
fn require_zookeeper_mode(directory: &LogDir) -> anyhow::Result<()> {
    let name = directory.path.display();
    let metadata_log = directory.metadata_partition.as_ref();
    ensure!(
        !metadata_log.is_some_and(|log| log.has_records),
        "{name} contains a used {METADATA_PARTITION}: this broker has run in KRaft mode, so its offsets at \
         the shutdown can no longer be recorded. If that was an earlier attempt that was rolled back, run \
         `kraft-bridge prepare-broker --apply` first"
    );
    Ok(())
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
