//! Compares the live cluster with the baseline. The rule table defines every result and its effect.

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_migration::parity::{DataCheck, IgnoreList, IgnoreSubject, Notice};
use kraft_bridge_plan::restart::hanging_problem;
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::text::counted;

use super::baseline::Baseline;
use super::groups;
use super::hanging::OpenTransactions;
use super::live::{FetchError, Fetched, LiveCluster, get};
use super::partitions::PartitionCheck;

/// Effect of a rule on the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effect {
    /// The verdict is "different".
    Problem,
    /// The verdict is at best "inconclusive".
    Gap,
    /// The verdict is unchanged, and the report states the reason.
    Reason,
}

macro_rules! rules {
    ($( $rule:ident = $code:ident, $effect:ident, retry: $retry:literal; )*) => {
        /// A way in which the live cluster can differ from the baseline, most severe first.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub(super) enum Rule { $( $rule, )* }

        impl Rule {
            #[cfg(test)]
            const ALL: &[Rule] = &[$( Rule::$rule, )*];

            /// Returns the code, the effect, and whether waiting can help.
            const fn row(self) -> (Code, Effect, bool) {
                match self { $( Rule::$rule => (Code::$code, Effect::$effect, $retry), )* }
            }
        }
    };
}

rules! {
    RecordsLost = RecordsLost, Problem, retry: false;
    EndOffsetLower = RecordsLost, Problem, retry: true;
    NotMigrated = PartitionNotMigrated, Problem, retry: false;
    PartitionMissing = PartitionMissing, Problem, retry: true;
    RecordsDeleted = RecordsDeleted, Problem, retry: false;
    NoLeader = PartitionWithoutLeader, Problem, retry: true;
    GroupOffsetsMissing = GroupOffsetsMissing, Problem, retry: false;
    GroupOffsetsLower = GroupOffsetsLower, Problem, retry: false;
    Hanging = HangingTransaction, Problem, retry: true;
    NotReadable = RecordsNotReadable, Problem, retry: true;
    LeftIsr = ReplicaLeftIsr, Problem, retry: true;
    Unauthorized = NotAuthorized, Gap, retry: false;
    Unreadable = RequestFailed, Gap, retry: true;
    NotRecorded = OffsetsNotRecorded, Gap, retry: false;
    ReplicaNotRecorded = ReplicaNotRecorded, Gap, retry: false;
    RecordedLater = OffsetsRecordedLater, Gap, retry: false;
    RecordingOutdated = OffsetsOutdated, Gap, retry: false;
    TransactionAtShutdown = TransactionOutcomeNotChecked, Reason, retry: false;
    BrokerOffline = BrokerOffline, Reason, retry: false;
    StillOutOfSync = ReplicaOutOfSync, Reason, retry: true;
    Trimmed = LogStartAdvanced, Reason, retry: false;
}

/// A rule that applies to a partition or group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Observation {
    rule: Rule,
    problem: String,
}

impl Rule {
    /// Returns an observation of this rule.
    pub(super) fn with(self, problem: impl Into<String>) -> Observation {
        Observation {
            rule: self,
            problem: problem.into(),
        }
    }
}

impl Observation {
    /// Returns the gap for a value that the brokers did not return.
    pub(super) fn unreadable(consequence: &str, error: &FetchError) -> Observation {
        let rule = match error {
            FetchError::Code(
                ErrorCode::TopicAuthorizationFailed
                | ErrorCode::GroupAuthorizationFailed
                | ErrorCode::TransactionalIdAuthorizationFailed
                | ErrorCode::ClusterAuthorizationFailed,
            ) => Rule::Unauthorized,
            _ => Rule::Unreadable,
        };
        rule.with(format!("{consequence}: {error}"))
    }

    fn hanging(transactions: &Fetched<OpenTransactions>) -> Vec<Observation> {
        match transactions {
            Ok(open) => open
                .iter()
                .map(|&(producer, start)| Rule::Hanging.with(hanging_problem(producer, start)))
                .collect(),
            Err(error) => vec![Observation::unreadable("transactions were not checked", error)],
        }
    }

    fn finding(&self, path: String, is_ignored: bool) -> Finding {
        let mut finding = self.rule.row().0.at(path, &self.problem);
        if is_ignored {
            finding.severity = Severity::Info;
        }
        finding
    }
}

/// Result of one comparison.
#[derive(Debug, Default)]
pub(super) struct Comparison {
    pub(super) check: DataCheck,
    /// Partitions and groups that could not be checked.
    pub(super) gaps: Vec<Notice>,
    /// Stated reasons, which do not affect the verdict.
    pub(super) notices: Vec<Notice>,
    /// True if a later comparison may be cleaner without any action by the operator.
    pub(super) may_improve: bool,
    /// True if a problem or a gap is among the results that may improve.
    pub(super) verdict_may_improve: bool,
    /// The entries of all lists, most severe first.
    pub(super) findings: Vec<Finding>,
}

/// Names of the partitions or groups that each observation applies to, and whether `--ignore` matches them.
type Observations = BTreeMap<(Observation, Noun, bool), Vec<String>>;
/// Singular and plural.
type Noun = (&'static str, &'static str);
const PARTITIONS: Noun = ("partition", "partitions");

/// Compares every partition and group of `baseline`. `now` is the wall-clock time, for retention.
pub(super) fn compare(
    baseline: &Baseline,
    live: &LiveCluster,
    ignore: &IgnoreList,
    now: Timestamp,
) -> Comparison {
    let mut check = DataCheck::default();
    let mut all = Observations::new();
    let mut add = |subject: IgnoreSubject, noun: Noun, name: &str, found: Vec<Observation>| {
        for observation in found {
            let key = (observation, noun, ignore.matches(subject, name));
            all.entry(key).or_default().push(name.to_owned());
        }
    };
    for (key, expected) in &baseline.partitions {
        let mut found = Vec::new();
        let partition = PartitionCheck {
            key,
            expected,
            live,
            is_revert: baseline.is_revert,
            now,
        };
        if partition.run(&mut found) {
            check.partitions += 1;
            let (start, end) = (expected.log_start_offset.0, expected.committed_end_offset.0);
            check.offsets = check
                .offsets
                .saturating_add_signed(end.saturating_sub(start).max(0));
        }
        let has = |rules: &[Rule]| u64::from(found.iter().any(|it| rules.contains(&it.rule)));
        check.partitions_trimmed += has(&[Rule::Trimmed]);
        check.partitions_under_replicated += has(&[Rule::BrokerOffline, Rule::LeftIsr, Rule::StillOutOfSync]);
        let name = format!("{}-{}", key.0, key.1);
        if !baseline.is_revert && baseline.pending_markers.contains(&name) {
            found.push(Rule::TransactionAtShutdown.with("a transaction was in progress at shutdown"));
        }
        add(IgnoreSubject::Messages, PARTITIONS, &name, found);
    }
    for ((topic, partition), hanging) in &live.hanging {
        add(
            IgnoreSubject::Messages,
            PARTITIONS,
            &format!("{topic}-{partition}"),
            Observation::hanging(hanging),
        );
    }
    for ((topic, partition), committed) in &baseline.not_migrated {
        let problem =
            format!("a broker served it up to offset {committed}, but --from has no assignment for it");
        let (name, found) = (format!("{topic}-{partition}"), Rule::NotMigrated.with(problem));
        add(IgnoreSubject::Messages, PARTITIONS, &name, vec![found]);
    }
    for (name, expected) in &baseline.groups {
        // If the coordinator is unknown, that is the reason why the group's offsets were not requested.
        let coordinator = get(&live.partitions, &expected.coordinator);
        let found = match get(&live.groups, name).map_err(|error| coordinator.err().unwrap_or(error)) {
            Err(error) => vec![Observation::unreadable(
                "committed offsets were not checked",
                &error,
            )],
            Ok(offsets) => {
                check.groups += 1;
                check.group_offsets += expected.offsets.values().map(|it| it.len() as u64).sum::<u64>();
                groups::compare(&expected.offsets, offsets)
            }
        };
        add(IgnoreSubject::Groups, ("group", "groups"), name, found);
    }
    Comparison::new(check, all)
}

impl Comparison {
    /// Sorts the observations into the report's lists. Problems get one entry per name; the others are
    /// grouped.
    fn new(check: DataCheck, observations: Observations) -> Comparison {
        let mut comparison = Comparison {
            check,
            ..Comparison::default()
        };
        for ((observation, noun, is_ignored), names) in observations {
            let (_, effect, is_transient) = observation.rule.row();
            comparison.may_improve |= is_transient && !is_ignored;
            comparison.verdict_may_improve |= is_transient && !is_ignored && effect != Effect::Reason;
            let list = match effect {
                Effect::Reason => &mut comparison.notices,
                _ if is_ignored => &mut comparison.check.ignored,
                Effect::Problem => &mut comparison.check.problems,
                Effect::Gap => &mut comparison.gaps,
            };
            let groups = names.chunks(if effect == Effect::Problem { 1 } else { names.len() });
            for finding in groups.map(|names| observation.finding(path(noun, names), is_ignored)) {
                list.push(finding.clone().into());
                comparison.findings.push(finding);
            }
        }
        comparison
    }
}

/// Returns `partition a-0`, or `9 partitions (a-0, a-1, a-2, …)`.
fn path((one, many): Noun, names: &[String]) -> String {
    const SHOWN: usize = 3;
    if let [name] = names {
        return format!("{one} {name}");
    }
    let shown = names[..names.len().min(SHOWN)].join(", ");
    let more = if names.len() > SHOWN { ", …" } else { "" };
    format!("{} ({shown}{more})", counted(names.len(), one, many))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documentation_lists_every_rule_with_its_effect() {
        let document = include_str!("../../docs/parity-report.md");
        for (code, effect, ..) in Rule::ALL.iter().map(|rule| rule.row()) {
            let list = match effect {
                Effect::Problem => "data.problems",
                Effect::Gap => "notCompared",
                Effect::Reason => "notices",
            };
            assert!(document.contains(&format!("| `{code}` | `{list}` |")), "{code}");
        }
    }
}
