//! `kraft-bridge tool offsets`

use clap::Args;
use kraft_bridge_observe::source::Source;
use kraft_bridge_terminal::Output;

use super::Outcome;
use super::source::SourceArgs;
use crate::workflows::offsets::consumer_offsets;

/// Export the consumer offsets stored in ZooKeeper, as CSV.
///
/// These offsets (/consumers) belong to ZooKeeper-based consumers and are not migrated.
///
/// The output is CSV for `kafka-consumer-groups --reset-offsets --from-file`. With several groups, each line
/// starts with the group; pass one --group option per group to that tool. Offsets of deleted topics are
/// omitted, because the tool would otherwise reject the whole file.
#[derive(Debug, Args)]
pub(crate) struct Offsets {
    /// Print only this consumer group; can be repeated.
    #[arg(long, value_name = "GROUP")]
    group: Vec<String>,
    #[command(flatten)]
    source: SourceArgs,
}

impl Offsets {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let output = consumer_offsets(&Source::from(&self.source), &self.group, |text| out.warning(text))?;
        out.print(&output)?;
        Ok(Outcome::Done)
    }
}
