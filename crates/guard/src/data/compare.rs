//! Compares the live cluster with the baseline. The rule table defines every result and its effect.

use std::collections::BTreeMap;

use crate::transactions::hanging_problem;
use kraft_bridge_diagnostics::{Code, Finding, Severity, accept};
use kraft_bridge_log_dir::OFFSETS_TOPIC;
use kraft_bridge_migration::parity::{DataCheck, IgnoreList, IgnoreSubject, Notice};
use kraft_bridge_migration::znode::rfc3339;
use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::text::counted;
use kraft_bridge_protocol::{NodeId, PartitionId, Timestamp};

use super::baseline::{Baseline, TopicPartition};
use super::groups;
use super::live::{FetchError, Fetched, LiveCluster};
use super::partitions::PartitionCheck;
use super::replicas::name;
use crate::transactions::OpenTransactions;

/// The fix for lost records, instead of the one for the unprepared brokers of an offline migration.
const ONLINE_LOSS_FIX: &str = "keep the partition's directories, including -stray ones, and search the \
    controllers' logs for an unclean election. If the topic was recreated, or the loss is known, accept this in \
    `apply`, or add `messages TOPIC-*` to --ignore";
/// The fix for records that were lost between a broker's stop and its start.
const RESTART_LOSS_FIX: &str = "stop the partition's producers, and keep its directories, including -stray ones. \
    Check the broker's disks and what runs at its start. Then stop it, restore the files, and run the command again. \
    If the loss is known, accept this finding";

const SPREAD_IMPACT: &str = "the other replicas delete these records too while this one leads, and Kafka can elect it \
    at any time";
const SPREAD_FIX: &str = "stop this broker now, unless the run has done so. While another replica leads, move the \
    partition's directory out of this broker's log directory. At its next start, the broker copies the partition";
const NO_PEER_FIX: &str = "no in-sync replica is known to be intact, so delete no log. Stop this broker, remove \
    .kafka_cleanshutdown from its log directory, and copy the partition's directory to a safe place. At its next start, \
    Kafka rebuilds the indexes, and TRUNCATES the log at a corrupt batch. To keep the replica as it is, accept this finding";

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
    LossSpreads = SegmentLost, Problem, retry: false;
    SegmentLost = SegmentLost, Problem, retry: false;
    PeerHasRecords = SegmentLost, Problem, retry: false;
    ReplicaDiffers = ReplicaDiffers, Problem, retry: false;
    NoIntactPeer = ReplicaDiffers, Problem, retry: false;
    ReplicaIncomplete = SegmentLost, Problem, retry: true;
    RemoteUnreadable = RemoteRecordsUnreadable, Problem, retry: true;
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
    NotInBaseline = DataNotChecked, Gap, retry: false;
    NotChecked = DataNotChecked, Reason, retry: false;
    RemoteNotReady = DataNotChecked, Reason, retry: true;
    LogStartLower = LogStartLower, Reason, retry: false;
    LogStartRestored = LogStartRestored, Reason, retry: false;
    Copied = ReplicaCopied, Reason, retry: false;
    Changed = DataChanged, Reason, retry: false;
    TransactionAtShutdown = TransactionOutcomeNotChecked, Reason, retry: false;
    BrokerOffline = BrokerOffline, Reason, retry: false;
    StillOutOfSync = ReplicaOutOfSync, Reason, retry: true;
    Trimmed = LogStartAdvanced, Reason, retry: false;
}

/// A rule that applies to a partition or group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Observation {
    pub(super) rule: Rule,
    problem: String,
    /// The affected replica, so that accepting it does not cover the other copies.
    replica: Option<String>,
}

impl Rule {
    /// Returns an observation of this rule.
    pub(super) fn with(self, problem: impl Into<String>) -> Observation {
        Observation {
            rule: self,
            problem: problem.into(),
            replica: None,
        }
    }

    /// Returns an observation of this rule for the replica of `partition` on `broker`.
    pub(super) fn on_replica(self, broker: NodeId, partition: &str, problem: &str) -> Observation {
        Observation {
            replica: Some(format!("{partition}/{broker}")),
            ..self.with(format!("broker {broker}: {problem}"))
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

    pub(super) fn with_rule(self, rule: Rule) -> Observation {
        Observation { rule, ..self }
    }

    /// Returns true for a loss or damage, as opposed to a gap or a reason.
    pub(super) fn is_problem(&self) -> bool {
        self.rule.row().1 == Effect::Problem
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

    pub(super) fn finding(&self, path: String, is_ignored: bool) -> Finding {
        let mut finding = match &self.replica {
            Some(replica) => self.rule.row().0.at_key("replica", replica, &self.problem),
            None => self.rule.row().0.at(path, &self.problem),
        };
        finding = match self.rule {
            Rule::LossSpreads => finding.with_advice(SPREAD_IMPACT, SPREAD_FIX),
            Rule::PeerHasRecords => finding.with_fix(Code::ReplicaDiffers.info().fix),
            Rule::NoIntactPeer => finding.with_fix(NO_PEER_FIX),
            _ => finding,
        };
        if is_ignored {
            finding.severity = Severity::Info;
        }
        finding
    }
}

/// Result of one comparison.
#[derive(Debug, Default)]
pub struct Comparison {
    /// The counts and the problems.
    pub check: DataCheck,
    /// Partitions and groups that could not be checked.
    pub gaps: Vec<Notice>,
    /// Stated reasons, which do not affect the verdict.
    pub notices: Vec<Notice>,
    /// True if a later comparison may be cleaner without any action by the operator.
    pub(super) may_improve: bool,
    /// True if a problem or a gap is among the results that may improve.
    pub(super) verdict_may_improve: bool,
    /// True if a fetch from tiered storage is among them.
    pub(super) awaits_remote: bool,
    /// The entries of all lists, most severe first.
    pub(super) findings: Vec<Finding>,
}

/// Names of the partitions or groups that each observation applies to, and whether `--ignore` matches them.
type Observations = BTreeMap<(Observation, Noun, bool), Vec<String>>;
/// Singular and plural.
type Noun = (&'static str, &'static str);
const TOPICS: Noun = ("topic", "topics");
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
    let deleted = baseline.deleted_topics(live);
    for (key, expected) in &baseline.partitions {
        if !deleted.contains(key.0.as_str()) {
            let name = name(key);
            let partition = PartitionCheck {
                key,
                expected,
                live,
                baseline,
                now,
            };
            add(
                IgnoreSubject::Messages,
                PARTITIONS,
                &name,
                partition.observe(&name, &mut check),
            );
        } else if key.1 == PartitionId(0) {
            check.changed += 1;
            add(
                IgnoreSubject::Messages,
                TOPICS,
                &key.0,
                vec![Rule::Changed.with("deleted since the recording")],
            );
        }
    }
    for ((topic, partition), hanging) in live
        .hanging
        .iter()
        .filter(|(key, _)| !deleted.contains(key.0.as_str()))
    {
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
    for (name, found) in groups::check_all(baseline, live, &deleted, now, &mut check) {
        add(IgnoreSubject::Groups, ("group", "groups"), name, found);
    }
    if let Some(online) = &baseline.online {
        check.recorded_at = Some(rfc3339(online.time));
        let gap = online
            .groups_gap
            .iter()
            .map(|error| Rule::NotInBaseline.with(format!("not all groups were recorded: {error}")));
        add(IgnoreSubject::Groups, TOPICS, OFFSETS_TOPIC, gap.collect());
    }
    check.listed_at = (check.replicas > 0).then(|| baseline.listings.latest.time.clone());
    Comparison::new(check, all, baseline)
}

/// Returns the findings for the observations of a restart. A gap is a warning.
pub(super) fn restart_findings(
    found: impl IntoIterator<Item = (TopicPartition, Observation)>,
) -> Vec<Finding> {
    let mut all = Observations::new();
    for (key, mut observation) in found {
        if observation.rule.row().1 == Effect::Gap {
            observation.rule = Rule::NotChecked;
        }
        all.entry((observation, PARTITIONS, false))
            .or_default()
            .push(name(&key));
    }
    let findings = Comparison::new(DataCheck::default(), all, &Baseline::default()).findings;
    let with_fix = |finding: Finding| match finding.code {
        Code::RecordsLost | Code::RecordsDeleted => finding.with_fix(RESTART_LOSS_FIX),
        _ => finding,
    };
    findings.into_iter().map(with_fix).collect()
}

impl Comparison {
    /// Sorts the observations into the report's lists. Problems get one entry per name; the others are
    /// grouped.
    fn new(check: DataCheck, observations: Observations, baseline: &Baseline) -> Comparison {
        let mut comparison = Comparison {
            check,
            ..Comparison::default()
        };
        for ((observation, noun, is_ignored), names) in observations {
            let (_, effect, is_transient) = observation.rule.row();
            for names in names.chunks(if effect == Effect::Problem { 1 } else { names.len() }) {
                let mut finding = observation.finding(path(noun, names), is_ignored);
                if baseline.online.is_some() && finding.code == Code::RecordsLost {
                    finding = finding.with_fix(ONLINE_LOSS_FIX);
                }
                let severity = finding.severity;
                accept(std::slice::from_mut(&mut finding), &baseline.accepted);
                let is_ignored = is_ignored || finding.severity != severity;
                let may_improve = is_transient && !is_ignored;
                comparison.may_improve |= may_improve;
                comparison.verdict_may_improve |= may_improve && effect != Effect::Reason;
                comparison.awaits_remote |=
                    may_improve && matches!(observation.rule, Rule::RemoteUnreadable | Rule::RemoteNotReady);
                let list = match effect {
                    Effect::Reason => &mut comparison.notices,
                    _ if is_ignored => &mut comparison.check.ignored,
                    Effect::Problem => &mut comparison.check.problems,
                    Effect::Gap => &mut comparison.gaps,
                };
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
        let document = include_str!("../../../../docs/reference/parity-report.md");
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
