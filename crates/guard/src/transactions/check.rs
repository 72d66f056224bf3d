//! The check of the transactions before the brokers stop or start.

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::Severity;
use kraft_bridge_plan::restart::RestartPoint;

use super::judge::{self, RestartCheck, not_checked};
use super::read::{can_describe_transactions, hanging, read_logs, topology};
use crate::{Context, Verdict};

/// Reports the transactions that the stops or starts after `point` would damage, and orders the starts. An input that
/// cannot be read is a finding.
///
/// At [`RestartPoint::UndoStart`], the plan must have a current export of the controllers' logs.
pub fn check(context: &mut Context<'_>, point: RestartPoint) -> Verdict {
    let topology = match topology(context, point) {
        Ok(topology) => topology,
        Err(error) => return judge::unknown(context.expected, point, &error),
    };
    let mut findings = Vec::new();
    let logs = read_logs(context, point, &topology).unwrap_or_else(|error| {
        findings.push(not_checked(&error));
        BTreeMap::new()
    });
    let is_live = match point {
        RestartPoint::OfflineStop | RestartPoint::Rolling => can_describe_transactions(context.expected),
        RestartPoint::Rolled => true,
        RestartPoint::RevertStop => logs.values().any(|logs| logs.is_running),
        _ => false,
    };
    if is_live && topology.has_transactions() {
        match hanging(context.plan, point, &topology) {
            Ok(hanging) => findings.extend(hanging),
            Err(error) => findings.push(not_checked(&error).with_severity(Severity::Warning)),
        }
    }
    let check = RestartCheck {
        manifest: context.expected.manifest,
        release: topology.release,
        partitions: &topology.partitions,
        logs: &logs,
    };
    let mut assessment = check.assess(point);
    assessment.findings.extend(findings);
    judge::verdict(context.expected, point, assessment)
}
