//! `kraft-bridge record-offsets`

use std::fmt;
use std::path::PathBuf;

use anyhow::ensure;
use clap::Args;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::counted;
use kraft_bridge_raft::storage::file_names::METADATA_PARTITION;
use serde::Serialize;

use super::Outcome;
use crate::broker_dir::LogDir;
use crate::data_check::BrokerOffsets;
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
        let offsets = BrokerOffsets::record(&self.config, require_zookeeper_mode)?;
        out.print(&RecordOffsetsOutput {
            broker_id: offsets.broker_id,
            file: offsets.write_into(&self.output)?,
            replicas: offsets.replicas.len(),
            groups: offsets.replicas.iter().map(|replica| replica.groups.len()).sum(),
        })?;
        Ok(Outcome::Done)
    }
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
