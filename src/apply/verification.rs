//! The comparison of ZooKeeper and KRaft in a run, and what remains of it if `PLAN/state` was lost.

use anyhow::{bail, ensure};
use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, count_blockers};
use kraft_bridge_guard::data;
use kraft_bridge_migration::diff::Kind;
use kraft_bridge_migration::parity::{KraftProgress, ParityReport, Totals, Verdict};
use kraft_bridge_migration::translate::ids;
use kraft_bridge_observe::journal;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::sequencer::position;
use kraft_bridge_plan::{Method, Plan};

use super::operations::verify_inputs;
use super::{Findings, direct_writes, files, plain_text, record};
use crate::report::{ReportDocument, write_page};

/// The reason why differences prove nothing if [`is_outdated`] is true.
pub(crate) const OUTDATED: &str = "the migrated metadata was not checked: the capture is missing, and ZooKeeper \
                                   does not have the changes since the brokers started in KRaft mode";

/// The report of differences that the restart of an Apache Kafka controller may repair.
#[derive(Debug, derive_more::Display)]
pub(super) struct Diverged(String);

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
    if let Some(check) = &report.data {
        // An outdated comparison passes despite its gaps.
        let gaps: &[_] = if is_outdated(plan, &report) {
            &report.not_compared
        } else {
            &[]
        };
        findings.add(None, data::findings(check, gaps, &report.notices));
    }
    if !plan.manifest.controller_behavior().maintains_parity {
        require_no_divergence(plan, &report, findings)?;
    }
    match report.verdict {
        Verdict::Equal => Ok(None),
        _ if is_outdated(plan, &report) => {
            let problem = format!("{OUTDATED}; {page} lists the differences");
            findings.add(None, [Code::StateMissing.at_file(&plan.capture(), problem)]);
            Ok(None)
        }
        _ if has_only_later_changes(plan, &report) && has_loss(&report) => {
            bail!("the data check found the problems above; the full report is {page}")
        }
        verdict if !has_only_later_changes(plan, &report) || has_gaps(plan, &report) => {
            bail!("the verdict is {verdict}; the full report is {page}\n{document}")
        }
        _ if report.not_compared.is_empty() => Ok(Some(format!(
            "metadata was created, changed or deleted after the brokers started; check the list in {page}"
        ))),
        _ => Ok(Some(format!(
            "some partitions were not checked, because brokers were removed from the plan; {page} lists them"
        ))),
    }
}

/// Fails if ZooKeeper differs from the log of Apache Kafka's controllers, or if they have overwritten a reported change.
fn require_no_divergence(plan: &Plan, report: &ParityReport, findings: &mut Findings) -> anyhow::Result<()> {
    // The restart of the controller would discard the change of a tool, so it needs the operator's consent.
    let changes = direct_writes::before_restart(plan, report)?;
    let (is_blocked, page) = (count_blockers(&changes) > 0, files::report(plan));
    if !changes.is_empty() || !report.differences.is_empty() {
        findings.replace(direct_writes::CHECK, changes);
    }
    ensure!(
        !is_blocked,
        "KRaft lacks changes that were made in ZooKeeper; the full report is {}",
        page.display()
    );
    ensure!(
        report.differences.is_empty(),
        Diverged(format!(
            "ZooKeeper differs from the metadata log:\n{}\nthe full report is {}",
            report.differences.iter().take(10).join("\n"),
            page.display()
        ))
    );
    Ok(())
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

/// Returns what the plan adds to the error of a comparison that could not be made.
pub(crate) fn failure_context(plan: &Plan) -> Option<String> {
    if has_lost_capture(plan) {
        return Some(
            "nothing was checked: the capture is missing, and the comparison with ZooKeeper failed"
                .to_owned(),
        );
    }
    // An invalid journal has already ended the command.
    let at = position(&plan.manifest, &journal::read(plan).ok()?).ok()?;
    let page = record::page(plan);
    (plan.manifest.method == Method::Online && at.is_past_rollback && page.exists()).then(|| {
        format!(
            "the migration is finalized, so Kafka no longer needs ZooKeeper, and {} has the results of its checks. \
             They could not be repeated",
            page.display()
        )
    })
}

/// Returns true if an offline migration is compared with ZooKeeper instead of its capture.
fn has_lost_capture(plan: &Plan) -> bool {
    plan.manifest.method == Method::Offline && !plan.capture().exists()
}

/// Returns true if the report's differences may be changes from an unknown time in KRaft mode.
pub(crate) fn is_outdated(plan: &Plan, report: &ParityReport) -> bool {
    report.verdict != Verdict::Equal
        && has_lost_capture(plan)
        && has_outage_ended(plan, report)
        && !has_loss(report)
}

/// Returns true if the brokers of an offline migration have started.
fn has_outage_ended(plan: &Plan, report: &ParityReport) -> bool {
    plan.manifest.method == Method::Offline && report.kraft.progress == KraftProgress::BrokersStarted
}

fn has_loss(report: &ParityReport) -> bool {
    report.data.as_ref().is_some_and(|data| !data.problems.is_empty())
}

/// Returns true if anything was not compared, apart from the offsets that removed brokers have not recorded.
fn has_gaps(plan: &Plan, report: &ParityReport) -> bool {
    let mut gaps = report.not_compared.iter();
    gaps.any(|gap| plan.manifest.removed_brokers.is_empty() || !gap.is(Code::OffsetsNotRecorded))
}

/// Returns true if the running cluster explains the differences in the metadata. Each controller's log was compared
/// with the capture when it was written, and clients reconnect at once.
fn has_only_later_changes(plan: &Plan, report: &ParityReport) -> bool {
    let mut totals = report.totals.iter();
    has_outage_ended(plan, report) && totals.all(|(&kind, totals)| can_be_from_clients(kind, totals))
}

/// Returns true if requests can have caused these differences. The lack of most topics indicates another log.
fn can_be_from_clients(kind: Kind, totals: &Totals) -> bool {
    let changed = totals.missing_in_kraft + totals.different;
    match kind {
        Kind::ClusterId | Kind::ProducerIds | Kind::Features | Kind::Brokers => changed == 0,
        Kind::Topics => 2 * changed <= totals.zookeeper,
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_explain_a_few_missing_topics_but_no_other_log() {
        for (kind, missing_in_kraft, expected) in [
            (Kind::Topics, 5, true),
            (Kind::Topics, 6, false),
            (Kind::Quotas, 10, true),
            (Kind::ProducerIds, 1, false),
        ] {
            let totals = Totals {
                zookeeper: 10,
                missing_in_kraft,
                ..Totals::default()
            };
            assert_eq!(can_be_from_clients(kind, &totals), expected, "{kind}");
        }
    }
}
