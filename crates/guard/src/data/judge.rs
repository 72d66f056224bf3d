//! Decides which differences in the brokers' data stop a run.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding, downgrade_blockers};
use kraft_bridge_migration::parity::{DataCheck, Notice, summary};
use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::{Goal, Harm, Next};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_terminal::plain_text;

use super::compare::Comparison;
use super::peers::Differences;
use super::{DataResult, Listing, ReplicaChanges, Restart};
use crate::{Expected, Origin, Verdict};

/// Judges the findings from before a stop. A blocker prevents the stop, in every direction.
pub(crate) fn recording(expected: Expected<'_>, mut findings: Vec<Finding>) -> Verdict {
    if expected.manifest.method == Method::Offline || matches!(expected.goal, Goal::Revert(_)) {
        // The data check follows before any other stop. It does not need offsets from running brokers, which
        // releases before 1.1 cannot return.
        findings.retain(|finding| finding.code != Code::DataNotChecked);
    }
    expected.verdict(Origin::Step, findings)
}

/// Stops the brokers with a loss that the other replicas would adopt, in every direction.
pub(crate) fn spreading(expected: Expected<'_>, losses: BTreeMap<NodeId, Vec<Finding>>) -> Verdict {
    halt_blocked(expected, losses, Harm::LostRecords)
}

/// Judges the differences between replicas, in every direction: the next stop could elect a damaged one.
pub(super) fn peers(expected: Expected<'_>, differences: Differences) -> Verdict {
    halt_blocked(expected, differences.exposed, Harm::DamagedReplica)
        .and(expected.verdict(Origin::Step, differences.findings))
}

/// Stops the brokers with a loss that would spread, or with damage that consumers would see.
pub(crate) fn damage(expected: Expected<'_>, changes: ReplicaChanges) -> Verdict {
    spreading(expected, changes.spreading).and(halt_blocked(
        expected,
        changes.differences.exposed,
        Harm::DamagedReplica,
    ))
}

fn halt_blocked(expected: Expected<'_>, losses: BTreeMap<NodeId, Vec<Finding>>, harm: Harm) -> Verdict {
    let (mut verdict, mut harmful) = (Verdict::default(), Vec::new());
    for (broker, findings) in losses {
        let own = expected.verdict(Origin::Step, findings);
        harmful.extend(own.is_blocked().then_some(broker));
        verdict = verdict.and(own);
    }
    verdict.halting(harmful, harm)
}

/// Judges the replicas of brokers that have caught up. `is_copy_expected` if the restart has moved them to other volumes.
pub(crate) fn comparison(
    expected: Expected<'_>,
    restart: &Restart<'_>,
    changes: ReplicaChanges,
    is_copy_expected: bool,
) -> Verdict {
    let unrecorded = restart
        .brokers
        .iter()
        .filter(|id| !restart.records.contains_key(id));
    let problem = "its replicas were not checked: they were not recorded before its stop";
    let gaps = unrecorded.map(|id| Code::DataNotChecked.at(format!("broker {id}"), problem));
    let mut findings = gaps.chain(changes.findings).collect_vec();
    if expected.is_revert() || is_copy_expected {
        // A revert and its undo replace the coordinators' segments, and the copy of a volume replaces all.
        findings.retain(|finding| finding.code != Code::ReplicaCopied);
    }
    if expected.goal != Goal::Migrate {
        // The next recording prevents the stop that would spread a loss.
        downgrade_blockers(&mut findings);
    }
    let mut verdict = spreading(expected, changes.spreading).and(recording(expected, findings));
    verdict.add(peers(expected, changes.differences));
    let restoration = changes.restoration;
    let is_needed = !restoration.log_starts.is_empty() || !restoration.leaders.is_empty();
    if is_needed && verdict.next == Next::Continue && !expected.is_dry_run {
        verdict.next = Next::Restore(restoration);
    }
    verdict
}

/// Judges the data check of the whole cluster. A rollback reports losses as warnings.
pub(super) fn cluster(expected: Expected<'_>, result: &DataResult) -> Verdict {
    let mut findings = findings(&result.check, &result.gaps, &result.notices);
    if is_rolled_back(expected) {
        downgrade_blockers(&mut findings);
    }
    expected.verdict(Origin::Step, findings)
}

/// Returns true once a rollback has changed the cluster.
pub(super) fn is_rolled_back(expected: Expected<'_>) -> bool {
    expected.position.goal == Goal::RollBack
}

/// Returns the losses that the data check finds `now` in the partitions with `earlier` ones. If it is incomplete,
/// returns its gaps and all earlier losses.
pub(super) fn remaining_losses(earlier: Vec<Finding>, now: Comparison, segments: &Listing) -> Vec<Finding> {
    let mut gaps = now.gaps;
    gaps.retain(|gap| gap.is(Code::RequestFailed) || gap.is(Code::NotAuthorized));
    gaps.extend(
        now.notices
            .into_iter()
            .filter(|notice| notice.is(Code::DataNotChecked)),
    );
    if !gaps.is_empty() || segments.brokers.is_empty() {
        return not_checked(&gaps).chain(earlier).collect();
    }
    // Clients may have deleted records in other partitions since that attempt.
    let damaged = BTreeSet::from_iter(earlier.iter().map(partition_of));
    let mut remaining = losses(&now.check);
    remaining.retain(|loss| damaged.contains(&partition_of(loss)));
    remaining
}

/// Returns the finding for a part of the data check that `error` has prevented.
pub(super) fn gap(consequence: &str, error: &anyhow::Error) -> Finding {
    Code::DataNotChecked.at("brokers", format!("{consequence}: {}", plain_text(error)))
}

/// Returns the losses that another restart could spread.
pub(super) fn losses(check: &DataCheck) -> Vec<Finding> {
    let problems = check.problems.iter().filter_map(known);
    Vec::from_iter(
        problems.filter(|problem| [Code::SegmentLost, Code::RecordsDeleted].contains(&problem.code)),
    )
}

/// Returns the partition of a finding at `partition a-0` or `replica: a-0/1`.
fn partition_of(finding: &Finding) -> Option<&str> {
    finding.path.split([' ', '/']).nth(1)
}

/// Returns the findings that a run shows for a data check. A gap does not stop the run.
pub fn findings(check: &DataCheck, gaps: &[Notice], notices: &[Notice]) -> Vec<Finding> {
    let shown = [Code::DataNotChecked, Code::DataChanged, Code::LogStartLower];
    let notices = notices
        .iter()
        .filter(|notice| shown.iter().any(|&code| notice.is(code)));
    let listed = check
        .problems
        .iter()
        .chain(&check.ignored)
        .chain(notices)
        .filter_map(known);
    let passed = check
        .problems
        .is_empty()
        .then(|| Code::DataChecked.at("brokers", summary::scope(check)));
    listed.chain(not_checked(gaps)).chain(passed).collect()
}

fn not_checked(gaps: &[Notice]) -> impl Iterator<Item = Finding> {
    let gaps = gaps.iter().filter_map(known);
    gaps.map(|gap| Code::DataNotChecked.at(gap.path, gap.problem).with_fix(gap.fix))
}

fn known(notice: &Notice) -> Option<Finding> {
    Finding::try_from(notice.clone()).ok()
}

#[cfg(test)]
mod tests {
    use kraft_bridge_migration::revert::ZkRelease;

    use super::*;
    use crate::verdict::tests::Run;

    const REVERT: Goal = Goal::Revert(ZkRelease::NEWEST);

    fn finding(code: Code) -> Vec<Finding> {
        vec![code.at("partition a-0", "differs")]
    }

    fn compare(expected: Expected<'_>, code: Code, is_copy_expected: bool) -> Verdict {
        let restart = Restart {
            brokers: &[],
            listing: &Listing::default(),
            records: &BTreeMap::new(),
        };
        let changes = ReplicaChanges {
            findings: finding(code),
            ..ReplicaChanges::default()
        };
        comparison(expected, &restart, changes, is_copy_expected)
    }

    fn count(verdict: &Verdict) -> usize {
        verdict.findings.iter().map(|(_, findings)| findings.len()).sum()
    }

    #[test]
    fn loss_blocks_every_stop_but_ends_only_a_migration() {
        let run = Run::new(Method::Online);
        for goal in [Goal::Migrate, Goal::RollBack, REVERT, Goal::UndoRevert] {
            let recorded = recording(run.expected(goal), finding(Code::RecordsLost));
            let compared = compare(run.expected(goal), Code::RecordsLost, false);

            assert!(recorded.is_blocked(), "{goal:?}");
            assert_eq!(count(&compared), 1, "{goal:?}");
            assert_eq!(compared.is_blocked(), goal == Goal::Migrate, "{goal:?}");
        }
    }

    #[test]
    fn copy_is_reported_unless_it_is_expected() {
        let run = Run::new(Method::Online);
        let cases = [
            (Goal::Migrate, false),
            (Goal::RollBack, false),
            (REVERT, false),
            (Goal::Migrate, true),
        ];

        let verdicts =
            cases.map(|(goal, is_expected)| compare(run.expected(goal), Code::ReplicaCopied, is_expected));

        assert_eq!(verdicts.each_ref().map(count), [1, 1, 0, 0]);
    }

    #[test]
    fn gap_is_reported_unless_the_data_check_follows() {
        let [online, offline] = [Method::Online, Method::Offline].map(Run::new);
        let cases = [
            online.expected(Goal::Migrate),
            online.expected(REVERT),
            offline.expected(Goal::Migrate),
        ];

        let verdicts = cases.map(|expected| compare(expected, Code::DataNotChecked, false));

        assert_eq!(verdicts.each_ref().map(count), [1, 0, 0]);
    }

    #[test]
    fn gap_is_a_warning_and_a_loss_is_never_a_pass() {
        let gaps = [Code::NotAuthorized.at("group g", "denied").into()];
        let codes = |check: &DataCheck| {
            findings(check, &gaps, &[])
                .iter()
                .map(|finding| finding.code)
                .collect_vec()
        };
        let mut check = DataCheck::default();
        assert_eq!(codes(&check), [Code::DataNotChecked, Code::DataChecked]);

        check
            .problems
            .push(Code::RecordsLost.at("partition a-0", "lost").into());
        assert_eq!(codes(&check), [Code::RecordsLost, Code::DataNotChecked]);
    }

    #[test]
    fn loss_stays_known_when_its_replica_becomes_the_leader() {
        let follower = Code::SegmentLost.at_key("replica", "a-0/1", "lost");
        let leader = Code::RecordsDeleted.at("partition a-0", "lost");
        assert_eq!([&follower, &leader].map(partition_of), [Some("a-0"); 2]);
    }

    #[test]
    fn lower_log_start_is_shown_but_retention_is_not() {
        let notices =
            [Code::LogStartLower, Code::LogStartAdvanced].map(|code| code.at("partition a-0", "").into());
        let shown = findings(&DataCheck::default(), &[], &notices);
        assert_eq!(
            shown.iter().map(|finding| finding.code).collect_vec(),
            [Code::LogStartLower, Code::DataChecked]
        );
    }
}
