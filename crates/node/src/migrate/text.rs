//! The text output of `migrate`.

use std::fmt;

use kraft_bridge_migration::online::status::format_ids;
use kraft_bridge_observe::source::summary_text;
use kraft_bridge_protocol::text::{counted, grouped};
use kraft_bridge_terminal::{Column, Diagnostic, FindingsText, Level, Terminal};

use super::{MigrateOutput, RecordSummary};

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
