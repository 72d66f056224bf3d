//! Keeps the results that the journal lacks, and writes the migration report from both.

use std::path::PathBuf;

use kraft_bridge_diagnostics::{Finding, Notice};
use kraft_bridge_guard::Store;
use kraft_bridge_guard::data::DataResult;
use kraft_bridge_migration::parity::ParityReport;
use kraft_bridge_network::clock::wall;
use kraft_bridge_observe::journal;
use kraft_bridge_plan::document::Document;
use kraft_bridge_plan::sequencer::{Ending, Goal, Launch, Timeline, position};
use kraft_bridge_plan::{Plan, Stage};
use kraft_bridge_protocol::Timestamp;

use super::{Findings, failure, files};
use crate::report::migration::{Evidence, MigrationReport, NodeSettings, Run, RunEnd};
use crate::report::{ReportDocument, write_json, write_page};

const PARITY: &str = "last-parity.json";

/// Returns the page of the migration report. Its JSON is beside it.
pub(super) fn page(plan: &Plan) -> PathBuf {
    plan.state().join("migration-report.html")
}

/// Keeps a comparison of the metadata, with its data check if it has one.
///
/// # Errors
///
/// Fails if the plan cannot be written.
pub(super) fn save_parity(plan: &Plan, report: &ParityReport) -> anyhow::Result<()> {
    if let Some(data) = &report.data {
        Store::new(plan).data_result().write(&DataResult {
            time: wall(),
            check: data.clone(),
            gaps: report.not_compared.clone(),
            notices: report.notices.clone(),
        })?;
    }
    files::write_json(&plan.state().join(PARITY), &(wall(), report))
}

/// The recorder of one run.
#[derive(Clone, Copy)]
pub(super) struct Recorder {
    goal: Goal,
    began: Timestamp,
}

impl Recorder {
    /// Marks the report as unfinished, so that a run that is killed leaves no earlier outcome behind.
    pub(super) fn begin(plan: &Plan, goal: Goal) -> Recorder {
        let recorder = Recorder { goal, began: wall() };
        // The report must never block a run. `end` returns the error if it lasts.
        drop(recorder.write(plan, None, &[]));
        recorder
    }

    /// Records the ending, and writes the report.
    ///
    /// # Errors
    ///
    /// Fails if the plan cannot be read or written.
    pub(super) fn end(
        self,
        plan: &Plan,
        ending: &Ending,
        findings: &Findings,
    ) -> anyhow::Result<MigrationReport> {
        findings.save()?;
        let end = RunEnd::new(
            wall(),
            ending,
            findings.step_blockers().into_iter().map(Notice::from).collect(),
        );
        self.write(plan, Some(end), &findings.seen())
    }

    /// Records an error of the command, which matters more to the operator than a failure to do so.
    pub(super) fn abort(self, plan: &Plan, error: &anyhow::Error, findings: &Findings) {
        let ending = Ending::Failed {
            step: findings.step().to_owned(),
            problem: failure(error),
            can_roll_back: false,
            remedies: Vec::new(),
        };
        drop(self.end(plan, &ending, findings));
    }

    fn write(
        self,
        plan: &Plan,
        end: Option<RunEnd>,
        findings: &[Finding],
    ) -> anyhow::Result<MigrationReport> {
        let (page, json) = (page(plan), page(plan).with_extension("json"));
        // After an error, no report is better than an outdated one.
        files::remove(&page)?;
        files::remove(&json)?;
        let path = plan.runs();
        let mut runs: Vec<Run> = files::read_json(&path)?.unwrap_or_default();
        runs.pop_if(|run| run.began == self.began);
        runs.push(Run::new(
            self.goal,
            self.began,
            end,
            &plan.manifest.accepted,
            findings,
        ));
        files::write_json(&path, &runs)?;

        let report = MigrationReport::new(evidence(plan, runs)?, wall());
        let document = ReportDocument::new(&report, None)?;
        write_json(&json, &document)?;
        write_page(&page, &document)?;
        Ok(report)
    }
}

fn evidence(plan: &Plan, runs: Vec<Run>) -> anyhow::Result<Evidence> {
    let entries = journal::read(plan)?;
    let timeline = Timeline::new(&plan.manifest, &entries)?;
    let position = position(&plan.manifest, &entries)?;
    if position.goal == Goal::RollBack {
        // The next attempt may end before its first step drops these findings.
        files::remove(&files::findings(plan, Goal::Migrate))?;
    }
    let findings = Findings::load(&files::findings(plan, position.goal))?.seen();
    Ok(Evidence {
        manifest: plan.manifest.clone(),
        settings: settings(plan, &timeline.launches)?,
        findings: findings.into_iter().map(Notice::from).collect(),
        parity: files::read_json(&plan.state().join(PARITY))?,
        data: Store::new(plan).data_result().read()?,
        timeline,
        position,
        runs,
    })
}

fn settings(plan: &Plan, launches: &[Launch]) -> anyhow::Result<Vec<NodeSettings>> {
    let nodes = launches
        .iter()
        .filter_map(|it| Some((plan.manifest.node(it.node)?, it.stage)));
    let settings = nodes.map(|(node, stage)| {
        let load = |stage| Document::load(&plan.config(node, stage));
        let before = node.broker.as_ref().map(|_| load(Stage::Original)).transpose()?;
        Ok(NodeSettings {
            node: node.id,
            before,
            after: load(stage)?,
        })
    });
    settings.collect()
}
