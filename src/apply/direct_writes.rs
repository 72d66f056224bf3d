//! The changes that tools have made in ZooKeeper during dual write.
//!
//! A kraft-bridge controller reverts and records them. Apache Kafka's controllers ignore them until the next election, so
//! the run finds them by a comparison. It keeps a capture of each that it reports, because the controller overwrites a
//! znode after an election, and with any other change of that znode.

use std::path::PathBuf;

use kraft_bridge_diagnostics::{Code, Finding, Severity, accept, count_blockers};
use kraft_bridge_files::atomic_file::{FileError, if_exists, list_names};
use kraft_bridge_files::private::create_directory;
use kraft_bridge_migration::diff::Difference;
use kraft_bridge_migration::parity::ParityReport;
use kraft_bridge_network::clock::wall;
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::sequencer::{Goal, Observation};

use super::apache::compare_capture;
use super::operations::{capture, verify_inputs};
use super::{Driver, files, plain_text};

/// The name under which the run keeps these findings.
pub(super) const CHECK: &str = "direct writes";

impl Driver<'_> {
    /// Prints each change that the controller has reverted as soon as an observation has it.
    pub(super) fn report_direct_writes(&mut self, seen: &Observation) {
        let Some(migration) = &seen.migration else {
            return;
        };
        // Only a controller that writes to ZooKeeper has read the record.
        let has_record =
            self.plan.manifest.controller_behavior().maintains_parity && migration.zookeeper_lag.is_some();
        // In the dry run of a migration, the check before the finalization reports them.
        if !has_record || self.is_dry_run && self.goal == Goal::Migrate {
            return;
        }
        self.console
            .findings
            .replace(CHECK, migration.direct_writes.clone());
        if !migration.direct_writes.is_empty() && !self.is_dry_run {
            self.console.print_new_findings();
        }
    }

    /// Reports the changes that the restart of an Apache Kafka controller would discard.
    ///
    /// # Errors
    ///
    /// Fails if the comparison fails in a migration. It must not block a rollback.
    pub(super) fn check_direct_writes(&mut self) -> anyhow::Result<()> {
        let report =
            verify_inputs(self.plan, false).and_then(|(source, options)| crate::verify(&source, &options));
        match (report, self.goal) {
            (report, Goal::Migrate) => {
                let findings = before_restart(self.plan, &report?)?;
                self.console.findings.replace(CHECK, findings);
            }
            (Ok(report), _) => self.console.findings.replace(CHECK, before_rollback(&report)),
            (Err(error), _) => self.warn(Some(format!(
                "ZooKeeper was not checked for direct writes: {}",
                plain_text(&error)
            ))),
        }
        Ok(())
    }
}

/// Returns the blockers for the restart of an Apache Kafka controller in a migration, or warnings if they are accepted.
///
/// # Errors
///
/// Fails if the captures of the changes cannot be read or written.
pub(super) fn before_restart(plan: &Plan, report: &ParityReport) -> anyhow::Result<Vec<Finding>> {
    let mut changes = unresolved(plan)?;
    let new = Vec::from_iter(
        from_tools(report)
            .filter(|change| !changes.contains(change))
            .cloned(),
    );
    changes.extend(new.clone());
    let mut findings = Vec::from_iter(changes.iter().map(finding));
    accept(&mut findings, &plan.manifest.accepted);
    if count_blockers(&findings) == 0 {
        forget(plan)?;
    } else if !new.is_empty() {
        remember(plan, &new)?;
    }
    findings.extend(report.differences.iter().filter_map(topic_without_id));
    Ok(findings)
}

/// Removes the captures of the changes that were reported.
pub(super) fn forget(plan: &Plan) -> Result<(), FileError> {
    files::recreate(&directory(plan))
}

fn directory(plan: &Plan) -> PathBuf {
    plan.state().join("direct-writes")
}

fn remember(plan: &Plan, changes: &[Difference]) -> anyhow::Result<()> {
    let directory = directory(plan);
    if !directory.exists() {
        create_directory(&directory)?;
    }
    let file = directory.join(wall().0.to_string());
    capture(plan, &file.with_extension("capture"))?;
    files::write_json(&file.with_extension("json"), &changes)
}

/// Returns the reported changes whose entities have not changed in KRaft since, whatever ZooKeeper has now.
fn unresolved(plan: &Plan) -> anyhow::Result<Vec<Difference>> {
    let (directory, mut all) = (directory(plan), Vec::new());
    let names = if_exists(list_names(&directory)).map_err(FileError::at(&directory, "list"))?;
    for name in names.iter().flatten().filter(|name| name.ends_with(".json")) {
        let file = directory.join(name);
        let mut changes: Vec<Difference> = files::read_json(&file)?.unwrap_or_default();
        let current = compare_capture(plan, &file.with_extension("capture"))?.differences;
        // A credential that was set again has another salt, and so still differs.
        changes.retain(|change| current.contains(change) && !change.has_only_secrets());
        all.append(&mut changes);
    }
    Ok(all)
}

/// Returns a warning for each change that the brokers have applied, and that the rollback overwrites.
pub(super) fn before_rollback(report: &ParityReport) -> Vec<Finding> {
    let warning = |finding: Finding| {
        finding.with_severity(Severity::Warning).with_advice(
            "the rollback writes KRaft's value to ZooKeeper",
            "if a tool has made this change in ZooKeeper, repeat it after the rollback",
        )
    };
    from_tools(report).map(finding).map(warning).collect()
}

/// Returns the differences that a tool can have made in ZooKeeper.
fn from_tools(report: &ParityReport) -> impl Iterator<Item = &Difference> {
    report
        .differences
        .iter()
        .filter(|difference| difference.can_be_from_tool())
}

fn finding(difference: &Difference) -> Finding {
    Code::DirectWrite.at(&difference.path, difference.to_string())
}

/// Reports a topic znode that an Apache Kafka controller cannot overwrite.
fn topic_without_id(difference: &Difference) -> Option<Finding> {
    let Difference {
        path, entity, kraft, ..
    } = difference.lacks_topic_id().then_some(difference)?;
    let fix = match kraft {
        Some(id) => format!("add \"topic_id\":\"{id}\" to the JSON of the znode"),
        None => format!(
            "in zookeeper-shell.sh, run `deleteall {path}` and `delete /config/topics/{entity}`. If you need the topic, \
             then create it through the Admin API"
        ),
    };
    let finding = Code::WriterStuck.at(
        path,
        format!("a tool has written topic {entity} without a topic id"),
    );
    Some(finding.with_advice(
        "after its next election, the active controller stops writing to ZooKeeper",
        fix,
    ))
}
