//! `kraft-bridge migrate`

use std::path::PathBuf;

use clap::Args;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_node::migrate::{Destination, MigrateOptions, migrate};
use kraft_bridge_observe::source::Source;
use kraft_bridge_terminal::Output;

use super::Outcome;
use super::source::SourceArgs;
use crate::Acceptance;

/// Convert a stopped cluster's metadata to KRaft.
///
/// Runs the preflight checks, writes the metadata to the log directories of the new controllers, then reads
/// it back and compares it with the source. ZooKeeper is not modified. Unmodified Apache Kafka controllers
/// start from these directories. Run `prepare-broker` on each broker before starting it in KRaft mode.
///
/// Exit status: 0 on success, 1 if there are blockers and nothing was written, 2 on error.
#[derive(Debug, Args)]
pub(crate) struct Migrate {
    /// Configuration file that a controller will be started with; repeat for each controller.
    #[arg(
        long,
        value_name = "FILE",
        required_unless_present = "output",
        conflicts_with = "output"
    )]
    config: Vec<PathBuf>,
    /// Configuration file of a controller that is migrated on another host, for a quorum without
    /// controller.quorum.voters; repeat for each.
    #[arg(long, value_name = "FILE", conflicts_with = "output")]
    other_voter: Vec<PathBuf>,
    /// Instead of using --config, create this directory with a single controller's data and
    /// controller.properties.
    #[arg(long, value_name = "DIR")]
    output: Option<PathBuf>,
    /// Oldest Kafka release that will run in the new cluster; cannot be lowered later.
    #[arg(long, value_name = "RELEASE", default_value_t = Release::NEWEST)]
    release_version: Release,
    /// Treat blockers with this code (shown in brackets) as warnings, everywhere or at one znode; can be
    /// repeated.
    #[arg(long, value_name = "CODE[@ZNODE]")]
    accept: Vec<Acceptance>,
    /// Run all checks but write nothing.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    source: SourceArgs,
}

impl Migrate {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let destination = self
            .output
            .map_or(Destination::Controllers(self.config), Destination::Directory);
        let options = MigrateOptions {
            release: self.release_version,
            accepted: self.accept,
            dry_run: self.dry_run,
            other_voters: self.other_voter,
        };
        let output = migrate(&Source::from(&self.source), &destination, &options)?;
        out.report_unmatched(&options.accepted, &output.findings);
        out.print(&output)?;
        Ok(Outcome::from_success(output.blockers == 0))
    }
}
