//! The migration report: the record of all runs of a plan. `docs/reference/migration-report.md` describes it.

mod checks;
mod runs;
#[cfg(test)]
pub(super) mod sample;
mod settings;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::fmt;

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Notice};
use kraft_bridge_guard::data::DataResult;
use kraft_bridge_migration::parity::{DataCheck, ParityReport, SCHEMA_VERSION};
use kraft_bridge_migration::znode::rfc3339;
use kraft_bridge_plan::sequencer::{Goal, Milestone, Outage, Position, Timeline};
use kraft_bridge_plan::{Manifest, Method};
use kraft_bridge_protocol::text::{Escaped, short_list};
use kraft_bridge_protocol::{NodeId, Timestamp};
use kraft_bridge_terminal::Diagnostic;
use serde::{Deserialize, Serialize};

pub(super) use self::checks::{Check, Status};
pub(super) use self::runs::{Accepted, Outcome};
pub(crate) use self::runs::{Run, RunEnd};
pub(crate) use self::settings::NodeSettings;
pub(super) use self::settings::SettingChange;

const NEVER_CHECKED: [&str; 4] = [
    "The contents of records: their keys, values and checksums are not compared.",
    "Applications that were idle or not connected during the checks.",
    "Errors, latency and results inside the applications.",
    "Monitoring, alerts and other tools outside the cluster.",
];

/// The inputs of a report.
pub(crate) struct Evidence {
    pub(crate) manifest: Manifest,
    pub(crate) timeline: Timeline,
    pub(crate) position: Position,
    /// The runs, oldest first.
    pub(crate) runs: Vec<Run>,
    pub(crate) settings: Vec<NodeSettings>,
    /// The latest findings of the position's goal.
    pub(crate) findings: Vec<Notice>,
    /// The last comparison of any attempt, and when it was saved.
    pub(crate) parity: Option<(Timestamp, ParityReport)>,
    /// The last data check of any attempt.
    pub(crate) data: Option<DataResult>,
}

/// The report. `docs/reference/parity-report.schema.json` describes its fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename = "migration", rename_all = "camelCase")]
pub(crate) struct MigrationReport {
    schema_version: u32,
    pub(super) tool_version: String,
    pub(super) time: Timestamp,
    pub(super) outcome: Outcome,
    pub(super) headline: String,
    pub(super) problem: Option<String>,
    pub(super) progress: String,
    pub(super) cluster_id: String,
    pub(super) method: Method,
    pub(super) source_release: String,
    pub(super) target_release: String,
    pub(super) brokers: Vec<NodeId>,
    pub(super) controllers: Vec<NodeId>,
    pub(super) checks: Vec<Check>,
    pub(super) outages: Vec<Outage>,
    pub(super) timeline: Vec<Milestone>,
    pub(super) settings: Vec<SettingChange>,
    pub(super) accepted: Vec<Accepted>,
    pub(super) applications: Vec<Notice>,
    pub(super) findings: Vec<Notice>,
    pub(super) not_checked: Vec<Notice>,
    pub(super) never_checked: Vec<String>,
    pub(super) parity: Option<ParityReport>,
    pub(super) data: Option<DataCheck>,
}

impl Evidence {
    /// Drops the results of an attempt that was rolled back or reverted, or that the journal does not have.
    fn drop_outdated(&mut self) {
        let began = self
            .timeline
            .attempt_began
            .filter(|_| self.position.goal == Goal::Migrate);
        self.parity
            .take_if(|(time, _)| began.is_none_or(|began| *time < began));
        let rollbacks = self
            .runs
            .iter()
            .rev()
            .take_while(|run| run.goal == Goal::RollBack);
        let began = began.or(rollbacks.map(|run| run.began).min());
        self.data
            .take_if(|data| began.is_none_or(|began| data.time < began));
    }

    /// Returns the findings of checks that could not run, and all others, most severe first.
    fn notices(&self) -> (Vec<Notice>, Vec<Notice>) {
        let parity = self.parity.iter().map(|(_, it)| (&it.not_compared, &it.notices));
        let results = parity.chain(self.data.iter().map(|it| (&it.gaps, &it.notices)));
        let gaps = results.clone().flat_map(|(gaps, _)| gaps).sorted().collect_vec();
        let all = results
            .flat_map(|(_, notices)| notices)
            .chain(gaps.iter().copied())
            .chain(&self.findings);
        // The data check has its own result, which may be newer than the comparison.
        all.filter(|it| !it.is(Code::MessagesNotChecked))
            .sorted_by_key(|it| (Reverse(it.severity), *it))
            .dedup()
            .cloned()
            .partition(|it| checks::is_inconclusive(it) || gaps.binary_search(&it).is_ok())
    }

    fn progress(&self) -> String {
        let Position {
            goal,
            next,
            finished,
            total,
            down,
            ..
        } = &self.position;
        let Some(next) = next else {
            return format!("All steps of the {} are finished.", goal.noun());
        };
        let mut text = format!(
            "The {} is at step {} of {total}: {next}.",
            goal.noun(),
            finished + 1
        );
        if !down.is_empty() {
            text += &format!(" Nodes that are not ready: {}.", short_list(down));
        }
        if self.position.is_finalize_in_doubt || self.position.is_start_in_doubt {
            text += " The point of no return may have been passed.";
        }
        text
    }
}

impl MigrationReport {
    /// Creates the report as of `time`.
    pub(crate) fn new(mut evidence: Evidence, time: Timestamp) -> MigrationReport {
        evidence.drop_outdated();
        evidence
            .findings
            .extend_from_slice(runs::open_blockers(&evidence.runs, &evidence.timeline));
        let (manifest, run) = (&evidence.manifest, evidence.runs.last());
        let end = run.and_then(|run| run.end.as_ref());
        let outcome = end.map_or(Outcome::Unfinished, |end| end.outcome);
        let (not_checked, findings) = evidence.notices();
        let (applications, findings) = findings.into_iter().partition(checks::is_about_applications);
        let bound = if manifest.is_source_release_exact {
            ""
        } else {
            " (detected)"
        };
        MigrationReport {
            schema_version: SCHEMA_VERSION,
            tool_version: env!("CARGO_PKG_VERSION").to_owned(),
            time,
            outcome,
            headline: outcome.headline(run.map_or(evidence.position.goal, |run| run.goal)),
            problem: end.and_then(|end| end.problem.clone()),
            progress: evidence.progress(),
            cluster_id: manifest.cluster_id.clone(),
            method: manifest.method,
            source_release: format!("{}{bound}", manifest.source_release),
            target_release: manifest.release.to_string(),
            brokers: manifest.brokers().map(|node| node.id).collect(),
            controllers: manifest.controllers().map(|node| node.id).collect(),
            checks: checks::all(&evidence),
            outages: evidence.timeline.outages,
            timeline: runs::with_endings(evidence.timeline.milestones, &evidence.runs),
            settings: settings::changes(&evidence.settings),
            accepted: runs::accepted(&evidence.runs),
            applications,
            findings,
            not_checked,
            never_checked: NEVER_CHECKED.map(str::to_owned).into(),
            parity: evidence.parity.map(|(_, report)| report),
            data: evidence.data.map(|data| data.check),
        }
    }

    /// Returns the overall result, which has passed only if the migration is complete and every check has passed.
    pub(super) fn status(&self) -> Status {
        let outcome = match self.outcome {
            Outcome::Migrated => Status::Passed,
            Outcome::Failed => Status::Failed,
            _ => Status::Review,
        };
        self.checks
            .iter()
            .map(|check| check.status)
            .fold(outcome, Status::max)
    }
}

impl fmt::Display for MigrationReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let headline = Escaped(&self.headline);
        let diagnostic = match self.status() {
            Status::Passed => Diagnostic::ok(headline),
            Status::Partial | Status::NotChecked | Status::Review => Diagnostic::warning(headline),
            Status::Failed => Diagnostic::error(headline),
        };
        let diagnostic = diagnostic
            .line("cluster", Escaped(&self.cluster_id))
            .line("written", rfc3339(self.time));
        write!(f, "{}", self.with_checks(diagnostic))
    }
}
