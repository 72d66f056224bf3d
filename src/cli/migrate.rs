//! `kraft-bridge migrate`

use std::fmt;
use std::path::PathBuf;

use clap::Args;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::online::status::format_ids;
use kraft_bridge_protocol::text::{counted, grouped};

use super::Outcome;
use super::source::SourceArgs;
use crate::output::{Column, Diagnostic, FindingsText, Level, Output, Terminal};
use crate::workflows::capture::summary_text;
use crate::{Acceptance, Destination, MigrateOptions, MigrateOutput, RecordSummary, Source};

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
        let output = crate::migrate(&Source::from(&self.source), &destination, &options)?;
        out.print(&output)?;
        Ok(Outcome::from_success(output.blockers == 0))
    }
}

impl fmt::Display for MigrateOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let terminal = Terminal::stdout();
        writeln!(f, "{}", terminal.paragraph(&summary_text(&self.source)))?;
        write!(f, "{}", FindingsText::new(&self.findings))?;
        let Some(RecordSummary {
            cluster_id,
            records,
            digest,
            voters,
        }) = &self.records
        else {
            let blockers = counted(self.blockers, "blocker", "blockers");
            let conclusion = Diagnostic::error(format!("{blockers}; nothing was written"));
            let next = "fix the errors above, then run migrate again";
            return conclusion.line("next", next).fmt(f);
        };
        let rows = records
            .iter()
            .map(|(kind, count)| [grouped(*count), (*kind).to_owned()]);
        let columns = [Column::Right("RECORDS"), Column::Left("TYPE")];
        writeln!(f, "{}", terminal.table(columns, rows))?;
        let (release, version) = (self.release, self.metadata_version);
        let fields = [
            ("cluster id:", cluster_id),
            (
                "release:",
                &format!("Kafka {release} (metadata.version {version})"),
            ),
            ("voters:", &format_ids(voters)),
            ("digest:", digest),
        ];
        writeln!(f, "{}", terminal.fields(fields))?;
        for controller in &self.controllers {
            let verified = counted(controller.verified, "entity matches", "entities match");
            let written = Diagnostic::new(Level::Info, format!("read back; {verified} the source"))
                .title(format!("controller {}", controller.node_id))
                .line("snapshot", controller.checkpoint.display())
                .line("config", controller.config.display());
            writeln!(f, "{written}")?;
        }
        let total = counted(records.values().sum::<u64>(), "record", "records");
        let controllers = counted(self.controllers.len(), "controller", "controllers");
        let (headline, next) = if self.dry_run {
            (
                format!("dry run with {total}; nothing was written"),
                "run migrate without --dry-run",
            )
        } else {
            (
                format!("wrote and verified {total} for {controllers}"),
                "run record-offsets and prepare-broker on each broker; then start all controllers, and only \
             then the brokers",
            )
        };
        write!(f, "{}", Diagnostic::ok(headline).line("next", next))
    }
}
