//! The comparison of ZooKeeper and KRaft in a run, and what remains of it if `PLAN/state` was lost.

use anyhow::{bail, ensure};
use kraft_bridge_diagnostics::Code;
use kraft_bridge_migration::diff::Kind;
use kraft_bridge_migration::parity::{KraftProgress, ParityReport, Verdict};
use kraft_bridge_migration::translate::ids;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::{Method, Plan};

use super::operations::verify_inputs;
use super::{Findings, data, files, plain_text, record};
use crate::report::{ReportDocument, write_page};

/// The reason why differences prove nothing if [`is_outdated`] is true.
pub(crate) const OUTDATED: &str = "the migrated metadata was not checked: the capture is missing, and ZooKeeper \
                                   does not have the changes since the brokers started in KRaft mode";

/// Compares the metadata, and with `with_data` the messages and offsets. Returns a warning, if there is one.
///
/// # Errors
///
/// Fails if there are differences that the running cluster does not explain.
pub(super) fn verify(
    plan: &Plan,
    with_data: bool,
    findings: &mut Findings,
) -> anyhow::Result<Option<String>> {
    let (source, options) = verify_inputs(plan, with_data)?;
    if with_data && options.data_check.is_none() {
        let problem = "the messages and group offsets were not checked: the recorded offsets are missing";
        findings.add(None, [Code::StateMissing.at_file(&files::offsets(plan), problem)]);
    }
    // Before the point of no return, `check_capture` has already failed in this case.
    if has_lost_capture(plan)
        && let Err(error) = require_cluster(plan, &source)
    {
        let problem = format!(
            "nothing was compared: the capture is missing, and ZooKeeper cannot replace it: {}",
            plain_text(&error)
        );
        findings.add(None, [Code::StateMissing.at_file(&plan.capture(), problem)]);
        return Ok(None);
    }
    let report = crate::verify(&source, &options)?;
    let (document, page) = (ReportDocument::new(&report, None)?, files::report(plan));
    write_page(&page, &document)?;
    record::save_parity(plan, &report)?;
    let page = page.display();
    // The error below shows the problems.
    if let Some(check) = report.data.as_ref().filter(|check| check.problems.is_empty()) {
        // An outdated comparison passes despite its gaps.
        let gaps: &[_] = if is_outdated(plan, &report) {
            &report.not_compared
        } else {
            &[]
        };
        findings.add(None, data::findings(check, gaps, &report.notices));
    }
    match report.verdict {
        Verdict::Equal => Ok(None),
        _ if has_only_additions(plan, &report) => Ok(Some(format!(
            "nothing is missing, but metadata was created after the brokers started; {page} lists it"
        ))),
        _ if follows_removal(plan, &report) => Ok(Some(format!(
            "some partitions were not checked, because brokers were removed from the plan; {page} lists them"
        ))),
        _ if is_outdated(plan, &report) => {
            let problem = format!("{OUTDATED}; {page} lists the differences");
            findings.add(None, [Code::StateMissing.at_file(&plan.capture(), problem)]);
            Ok(None)
        }
        verdict => bail!("the verdict is {verdict}; the full report is {page}\n{document}"),
    }
}

/// Fails unless `source` can be read and still has the plan's cluster, which `cleanup` deletes.
pub(super) fn require_cluster(plan: &Plan, source: &Source) -> anyhow::Result<()> {
    let expected = &plan.manifest.cluster_id;
    let found = ids::cluster_id(&source.read()?.cluster);
    ensure!(
        found.as_ref() == Some(expected),
        "it does not contain cluster {expected}"
    );
    Ok(())
}

/// Returns true if an offline migration is compared with ZooKeeper instead of its capture.
pub(crate) fn has_lost_capture(plan: &Plan) -> bool {
    plan.manifest.method == Method::Offline && !plan.capture().exists()
}

/// Returns true if the report's differences may be changes from an unknown time in KRaft mode.
pub(crate) fn is_outdated(plan: &Plan, report: &ParityReport) -> bool {
    report.verdict != Verdict::Equal && has_lost_capture(plan) && runs_without_loss(plan, report)
}

/// Returns true if the brokers of an offline migration have started, and no data check has found a problem.
fn runs_without_loss(plan: &Plan, report: &ParityReport) -> bool {
    plan.manifest.method == Method::Offline
        && report.kraft.progress == KraftProgress::BrokersStarted
        && report.data.as_ref().is_none_or(|data| data.problems.is_empty())
}

/// Returns true if running brokers explain all differences: clients reconnect at once, and may create topics.
fn has_only_additions(plan: &Plan, report: &ParityReport) -> bool {
    runs_without_loss(plan, report)
        && report
            .totals
            .values()
            .all(|totals| totals.unexplained() == totals.only_in_kraft)
        && report.not_compared.is_empty()
}

/// Returns true if removed brokers explain all but additions: their replicas have moved, and they may have recorded
/// no offsets.
fn follows_removal(plan: &Plan, report: &ParityReport) -> bool {
    let mut totals = report.totals.iter();
    !plan.manifest.removed_brokers.is_empty()
        && runs_without_loss(plan, report)
        && totals
            .all(|(kind, it)| it.missing_in_kraft == 0 && (it.different == 0 || *kind == Kind::Partitions))
        && report
            .not_compared
            .iter()
            .all(|gap| gap.is(Code::OffsetsNotRecorded))
}
