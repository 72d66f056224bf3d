//! Records the offsets of a broker that was stopped in ZooKeeper mode.

use std::fmt;
use std::path::{Path, PathBuf};

use kraft_bridge_log_dir::{BrokerOffsets, require_zookeeper_mode};
use kraft_bridge_observe::report_time;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::counted;
use kraft_bridge_terminal::Diagnostic;
use serde::Serialize;

/// The result of [`record_offsets`].
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RecordOffsetsOutput {
    broker_id: NodeId,
    file: PathBuf,
    replicas: usize,
    groups: usize,
}

/// Writes the offsets file of the broker with the configuration file `config` into `directory`.
///
/// # Errors
///
/// Fails if the broker is running or has run in KRaft mode, or if a file cannot be read or written.
pub fn record_offsets(config: &Path, directory: &Path) -> anyhow::Result<RecordOffsetsOutput> {
    let offsets = BrokerOffsets::record(config, report_time()?, require_zookeeper_mode)?;
    Ok(RecordOffsetsOutput {
        broker_id: offsets.broker_id,
        file: offsets.write_into(directory)?,
        replicas: offsets.replicas.len(),
        groups: offsets.replicas.iter().map(|replica| replica.groups.len()).sum(),
    })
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
