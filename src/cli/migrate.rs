//! `kraft-bridge migrate`

use std::fmt;
use std::path::PathBuf;

use clap::Args;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::NodeId;

use super::Outcome;
use super::capture::SummaryText;
use super::findings::FindingsText;
use super::source::SourceArgs;
use crate::output::Output;
use crate::{
    Acceptance, Destination, MigrateOptions, MigrateOutput, RecordSummary, Source, WrittenController,
};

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
        };
        let output = crate::migrate(&Source::from(&self.source), &destination, &options)?;
        out.print(&output)?;
        Ok(Outcome::from_success(output.blockers == 0))
    }
}

impl fmt::Display for MigrateOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", SummaryText(&self.source))?;
        write!(f, "{}", FindingsText(&self.findings))?;
        let Some(RecordSummary {
            cluster_id,
            records,
            digest,
            voters,
        }) = &self.records
        else {
            return writeln!(
                f,
                "{} blockers; nothing was written. Fix them, or override them with --accept CODE",
                self.blockers
            );
        };
        let total: u64 = records.values().sum();
        writeln!(
            f,
            "cluster {cluster_id} for Kafka {} (metadata.version {}): {total} records, digest {digest}",
            self.release, self.metadata_version
        )?;
        for (kind, count) in records {
            writeln!(f, "{count:>10}  {kind}")?;
        }
        let voters: Vec<String> = voters.iter().map(NodeId::to_string).collect();
        writeln!(f, "voters: {}", voters.join(", "))?;
        if self.dry_run {
            return writeln!(f, "dry run: nothing was written");
        }
        for WrittenController {
            node_id,
            config,
            checkpoint,
            verified,
        } in &self.controllers
        {
            writeln!(
                f,
                "controller {node_id}: wrote {}, read it back and verified it ({verified} entities \
                 compared); start it with {}",
                checkpoint.display(),
                config.display()
            )?;
        }
        writeln!(
            f,
            "next: run record-offsets and prepare-broker on each broker; then start all controllers, and \
             only then the brokers"
        )
    }
}
