//! The output of `plan`.

use std::fmt;
use std::path::PathBuf;

use itertools::Itertools;
use kraft_bridge_plan::Manifest;
use kraft_bridge_protocol::text::{counted, shell_quoted};
use serde::Serialize;

use super::changes::Change;
use crate::output::{Diagnostic, Terminal};
use crate::workflows::plan_check::PlanReport;

/// A plan that was written. Serializes as `kraft-bridge plan --json`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Summary {
    /// Absolute path of the plan directory.
    pub(super) path: PathBuf,
    pub(super) manifest: Manifest,
    pub(super) changes: Vec<Change>,
    #[serde(flatten)]
    pub(crate) report: PlanReport,
}

impl Summary {
    fn fields(&self) -> Vec<(&'static str, String)> {
        let manifest = &self.manifest;
        let (from, to) = (&manifest.source_release, manifest.release);
        let upgrade = if manifest.upgrades_brokers {
            ", after an upgrade to 3.9"
        } else {
            ""
        };
        let program = if manifest.keeps_controllers {
            "kraft-bridge"
        } else {
            "Apache Kafka"
        };
        let quorum = if manifest.has_dynamic_quorum {
            "dynamic"
        } else {
            "static"
        };
        let controllers = manifest.controllers().map(|node| node.id).join(", ");
        vec![
            ("cluster:", manifest.cluster_id.clone()),
            (
                "migration:",
                format!("{}, from Kafka {from} to {to}{upgrade}", manifest.method),
            ),
            ("brokers:", manifest.brokers().map(|node| node.id).join(", ")),
            (
                "controllers:",
                format!("{controllers} ({program}, {quorum} quorum)"),
            ),
        ]
    }

    fn conclusion(&self) -> Diagnostic {
        let path = shell_quoted(&self.path.display().to_string());
        match self.report.blockers {
            0 => Diagnostic::ok(format!("wrote the plan to {path}; it contains secrets"))
                .line("next", format!("`kraft-bridge rehearse {path} --kafka-home DIR`"))
                .line("next", format!("`kraft-bridge apply {path}`")),
            blockers => {
                let blockers = counted(blockers, "blocker", "blockers");
                Diagnostic::error(format!("wrote the plan to {path}, but it has {blockers}")).line(
                    "next",
                    format!(
                        "create a new plan, or edit this one's files and run `kraft-bridge preflight {path}`"
                    ),
                )
            }
        }
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", Terminal::stdout().fields(self.fields()))?;
        for change in &self.changes {
            writeln!(f, "{change}")?;
        }
        write!(f, "{}{}", self.report, self.conclusion())
    }
}
