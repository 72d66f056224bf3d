//! Compares the live cluster with the baseline. The rule table defines every result, its effect and its
//! remedy.

use std::collections::BTreeMap;

use kraft_bridge_migration::finding::Severity;
use kraft_bridge_migration::parity::{DataCheck, IgnoreList, IgnoreSubject, Notice};
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::text::counted;

use super::baseline::Baseline;
use super::groups;
use super::live::{FetchError, LiveCluster, get};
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
    ($( $rule:ident = $code:literal, $effect:ident, retry: $retry:literal, $action:literal; )*) => {
        /// A way in which the live cluster can differ from the baseline, most severe first.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub(super) enum Rule { $( $rule, )* }

        impl Rule {
            #[cfg(test)]
            const ALL: &[Rule] = &[$( Rule::$rule, )*];

            /// Returns the code, the effect, whether waiting can help, and the remedy.
            const fn row(self) -> (&'static str, Effect, bool, &'static str) {
                match self { $( Rule::$rule => ($code, Effect::$effect, $retry, $action), )* }
            }
        }
    };
}

rules! {
    RecordsLost = "records-lost", Problem, retry: false,
        "Stop all producers and brokers now, and delete nothing. If the log directories contain -stray \
         directories, run `kraft-bridge prepare-broker --from SOURCE --config server.properties --apply` on \
         each broker to restore them, and then with --check-offsets instead of --apply, before any broker \
         starts.";
    NotMigrated = "partition-not-migrated", Problem, retry: false,
        "Keep its -stray directories: they contain its messages. If the topic was deleted on purpose, add \
         `messages TOPIC-*` to --ignore.";
    PartitionMissing = "partition-missing", Problem, retry: true,
        "Unless the topic was deleted on purpose, keep its -stray directories: they contain its messages.";
    RecordsDeleted = "records-deleted", Problem, retry: false,
        "Search the leader's log for \"log start offset\". If a client sent DeleteRecords, as Kafka Streams \
         does, add `messages TOPIC-*` to --ignore.";
    NoLeader = "partition-without-leader", Problem, retry: true,
        "Start the brokers that were in its ISR, then verify again. An unclean election would lose messages.";
    GroupOffsetsMissing = "group-offsets-missing", Problem, retry: false,
        "Before the group restarts, set the offsets in the --offsets files with `kafka-consumer-groups.sh \
         --reset-offsets`. If it has expired or was deleted on purpose, add `groups NAME` to --ignore.";
    GroupOffsetsLower = "group-offsets-lower", Problem, retry: false,
        "The group will reprocess messages; the --offsets files contain its earlier offsets. If it was \
         reset on purpose, add `groups NAME` to --ignore.";
    NotReadable = "records-not-readable", Problem, retry: true,
        "Wait until the ISR has at least min.insync.replicas members that have caught up, then verify again.";
    LeftIsr = "replica-left-isr", Problem, retry: true,
        "Verify again in a minute. If the replica does not rejoin, search that broker's log for the \
         partition.";
    Unauthorized = "not-authorized", Gap, retry: false,
        "Grant the principal Describe on all topics and groups and DescribeConfigs on topics, or use a \
         super user.";
    Unreadable = "request-failed", Gap, retry: true,
        "Check that every broker is running and reachable at its advertised address, then verify again.";
    NotRecorded = "offsets-not-recorded", Gap, retry: false,
        "Add that broker's file from `kraft-bridge record-offsets`. It cannot be recorded after the broker \
         has run in KRaft mode.";
    ReplicaNotRecorded = "replica-not-recorded", Gap, retry: false,
        "A log directory was missing when the offsets were recorded; check log.dirs and that all disks are \
         mounted.";
    RecordedLater = "offsets-recorded-later", Gap, retry: false,
        "Pass the source and the --offsets files that were both created after the last shutdown in \
         ZooKeeper mode.";
    RecordingOutdated = "offsets-outdated", Gap, retry: false,
        "Pass the --offsets files that were recorded after the last shutdown in ZooKeeper mode.";
    BrokerOffline = "broker-offline", Reason, retry: false,
        "Start the broker, or reassign its replicas.";
    StillOutOfSync = "replica-out-of-sync", Reason, retry: true,
        "Verify again later. If the replica does not catch up, search that broker's log for the partition.";
    Trimmed = "log-start-advanced", Reason, retry: false,
        "No action is needed if the brokers' log.retention.* settings are the intended ones.";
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
            FetchError::Code(ErrorCode::TopicAuthorizationFailed | ErrorCode::GroupAuthorizationFailed) => {
                Rule::Unauthorized
            }
            _ => Rule::Unreadable,
        };
        rule.with(format!("{consequence}: {error}"))
    }

    fn notice(&self, path: String, is_ignored: bool) -> Notice {
        let (code, effect, _, action) = self.rule.row();
        Notice {
            severity: match effect {
                _ if is_ignored || self.rule == Rule::Trimmed => Severity::Info,
                Effect::Reason => Severity::Warning,
                Effect::Problem | Effect::Gap => Severity::Blocker,
            },
            path,
            code: code.to_owned(),
            problem: self.problem.clone(),
            action: action.to_owned(),
        }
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
        if (PartitionCheck {
            key,
            expected,
            live,
            now,
        })
        .run(&mut found)
        {
            check.partitions += 1;
            let offsets = expected
                .committed_end_offset
                .0
                .saturating_sub(expected.log_start_offset.0);
            check.offsets = check.offsets.saturating_add_signed(offsets.max(0));
        }
        let has = |rules: &[Rule]| u64::from(found.iter().any(|it| rules.contains(&it.rule)));
        check.partitions_trimmed += has(&[Rule::Trimmed]);
        check.partitions_under_replicated += has(&[Rule::BrokerOffline, Rule::LeftIsr, Rule::StillOutOfSync]);
        add(
            IgnoreSubject::Messages,
            PARTITIONS,
            &format!("{}-{}", key.0, key.1),
            found,
        );
    }
    for ((topic, partition), committed) in &baseline.not_migrated {
        let problem =
            format!("a broker served it up to offset {committed}, but --from has no assignment for it");
        add(
            IgnoreSubject::Messages,
            PARTITIONS,
            &format!("{topic}-{partition}"),
            vec![Rule::NotMigrated.with(problem)],
        );
    }
    for (name, expected) in &baseline.groups {
        let found = match get(&live.groups, name) {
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
            let (_, effect, is_transient, _) = observation.rule.row();
            comparison.may_improve |= is_transient && !is_ignored;
            let list = match effect {
                Effect::Reason => &mut comparison.notices,
                _ if is_ignored => &mut comparison.check.ignored,
                Effect::Problem => &mut comparison.check.problems,
                Effect::Gap => &mut comparison.gaps,
            };
            let groups = names.chunks(if effect == Effect::Problem { 1 } else { names.len() });
            list.extend(groups.map(|names| observation.notice(path(noun, names), is_ignored)));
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
    format!("{} ({shown}{more})", counted(names.len() as u64, one, many))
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
