//! `kraft-bridge step record-offsets`

use std::path::PathBuf;

use clap::Args;
use kraft_bridge_node::record_offsets::record_offsets;
use kraft_bridge_terminal::Output;

use super::Outcome;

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

impl RecordOffsets {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        out.print(&record_offsets(&self.config, &self.output)?)?;
        Ok(Outcome::Done)
    }
}
