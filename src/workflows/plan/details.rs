//! The results of `plan` that are too long for the terminal, or that `apply` needs.

use std::collections::BTreeSet;
use std::fs;

use itertools::Itertools;
use kraft_bridge_diagnostics::Severity;
use kraft_bridge_files::atomic_file::{FileError, if_exists, replace_with_mode};
use kraft_bridge_files::private::FILE_MODE;
use kraft_bridge_plan::Plan;

use super::changes::Change;
use super::write::RUNBOOK;
use crate::workflows::plan_check::PlanReport;

/// The start of the runbook's last section.
const HEADING: &str = "\n## What changes\n";

/// Records the warnings that are printed, and ends the runbook with the `changes` and the paths on the hosts.
///
/// # Errors
///
/// Fails if the plan cannot be written.
pub(super) fn write(plan: &Plan, changes: &[Change], report: &PlanReport) -> anyhow::Result<()> {
    let warnings = report
        .findings
        .iter()
        .filter(|finding| finding.severity == Severity::Warning);
    let reported = BTreeSet::from_iter(warnings.map(|finding| (finding.code.name(), &finding.path)));
    replace_with_mode(
        &plan.reported(),
        &serde_json::to_vec_pretty(&reported)?,
        FILE_MODE,
    )?;

    let path = plan.path.join(RUNBOOK);
    // The operator may have moved it elsewhere.
    let Some(old) = if_exists(fs::read_to_string(&path)).map_err(FileError::at(&path, "read"))? else {
        return Ok(());
    };
    let mut text = old
        .split_once(HEADING)
        .map_or(&*old, |(steps, _)| steps)
        .to_owned()
        + HEADING;
    text += &changes.iter().map(Change::markdown).join("");
    if !report.hosts.is_empty() {
        text += &format!(
            "\n`apply` will write on the hosts:\n\n```text\n{}```\n",
            report.hosts
        );
    }
    Ok(replace_with_mode(&path, text.as_bytes(), FILE_MODE)?)
}
