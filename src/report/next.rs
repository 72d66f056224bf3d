//! The next step for each difference, and for the whole report.
//!
//! The advice depends on the cluster's state. `migrate` can be repeated only until the first broker has run
//! in KRaft mode. During dual write, the controller applies changes from Kafka's tools to both ZooKeeper and
//! KRaft.

use kraft_bridge_diagnostics::Code;
use kraft_bridge_migration::diff::{CIDR_DECISION, Difference, DifferenceKind, Kind, Relation};
use kraft_bridge_migration::parity::{DataCheck, IgnoreList, KraftProgress, Notice, ParityReport, Verdict};
use kraft_bridge_protocol::text::{Escaped, counted};

/// The impact of a difference of one kind, and the Kafka tool that fixes it.
struct Consequence {
    impact: &'static str,
    tool: &'static str,
    /// True if brokers that start with this difference lose data or fail to start.
    stops_brokers: bool,
}

const fn consequence(kind: Kind) -> Consequence {
    let (impact, tool, stops_brokers) = match kind {
        Kind::ClusterId => (
            "these are different clusters",
            "the correct source and target",
            true,
        ),
        Kind::Topics => ("brokers treat the topic's data as stray", "kafka-topics", true),
        Kind::Partitions => (
            "replicas would be dropped or follow the wrong leader",
            "kafka-reassign-partitions or kafka-leader-election",
            true,
        ),
        Kind::TopicConfigs => (
            "the topic would have different retention or storage settings",
            "kafka-configs --entity-type topics",
            false,
        ),
        Kind::BrokerConfigs => (
            "brokers would run with different settings",
            "kafka-configs --entity-type brokers",
            false,
        ),
        Kind::Quotas => ("clients would be throttled differently", "kafka-configs", false),
        Kind::Scram => (
            "the user could not authenticate, or would have a different password",
            "kafka-configs --entity-type users",
            false,
        ),
        Kind::Acls => ("a principal may gain or lose access", "kafka-acls", false),
        Kind::AclDecisions => (
            "a principal gains or loses access",
            "kafka-acls, on the two listed entries",
            false,
        ),
        Kind::Tokens => (
            "the token would be rejected, or would have a different expiry time",
            "kafka-delegation-tokens",
            false,
        ),
        Kind::ProducerIds => (
            "two producers could get the same id, which drops messages as duplicates",
            "a repeated migration (no tool sets the next producer id)",
            true,
        ),
        Kind::Features => (
            "the nodes would use a different feature level",
            "kafka-features",
            false,
        ),
        Kind::Brokers => (
            "a broker would be unregistered, or not fenced",
            "a restart of the broker",
            false,
        ),
        Kind::OtherConfigs => (
            "clients or groups would run with different settings",
            "kafka-configs",
            false,
        ),
    };
    Consequence {
        impact,
        tool,
        stops_brokers,
    }
}

/// Returns the advice for one difference of `report`.
pub(super) fn step(report: &ParityReport, kind: Kind, change: DifferenceKind) -> String {
    if kind == Kind::ClusterId {
        return "These are different clusters: specify a source and a target of the same cluster.".to_owned();
    }
    let is_by_range = |difference: &Difference| difference.field.as_deref() == Some(CIDR_DECISION);
    if kind == Kind::AclDecisions && report.differences.iter().any(is_by_range) {
        return format!(
            "ACLs with a CIDR range never matched in ZooKeeper mode, and Kafka 4.4 enforces them. If that is \
             intended, add the line `{}` to the file for --ignore. Otherwise remove them with kafka-acls; \
             `kraft-bridge preflight` prints the commands.",
            IgnoreList::cidr_line()
        );
    }
    let Consequence { impact, tool, .. } = consequence(kind);
    match (report.relation, report.kraft.progress) {
        (Relation::Shadow, _) => {
            "The copy in KRaft is not in sync, and ZooKeeper is still the source of truth. \
                                  `kraft-bridge finalize` shows what blocks the controllers."
                .to_owned()
        }
        (Relation::DualWrite, _) => format!(
            "Do not finalize the migration: {impact}. Repeat the change with {tool}, which updates both \
             ZooKeeper and KRaft, and verify again."
        ),
        (Relation::Copied, KraftProgress::BrokersStarted) => after_brokers_started(kind, change),
        (Relation::Copied, progress) => before_brokers_start(kind, progress),
    }
}

fn before_brokers_start(kind: Kind, progress: KraftProgress) -> String {
    let Consequence {
        impact,
        tool,
        stops_brokers,
    } = consequence(kind);
    let repeat = match progress {
        // The files can be an old copy of a cluster that is already live.
        KraftProgress::NotStarted => {
            "If no broker has run in KRaft mode, run migrate again into empty directories"
        }
        _ => "Stop the controllers, and run migrate again into empty directories",
    };
    if stops_brokers {
        format!("Do not start brokers on this metadata: {impact}. {repeat}.")
    } else {
        format!("If this is not fixed, {impact}. {repeat}, or fix it later with {tool}.")
    }
}

fn after_brokers_started(kind: Kind, change: DifferenceKind) -> String {
    let Consequence { impact, tool, .. } = consequence(kind);
    let fix = match (kind, change) {
        (Kind::Topics | Kind::Partitions, DifferenceKind::MissingInKraft) => {
            "keep the topic's -stray directories on every broker: they contain its messages".to_owned()
        }
        (Kind::ProducerIds, _) => format!("{impact}; no tool can raise the next producer id"),
        (_, DifferenceKind::OnlyInKraft) => {
            format!("check who created it, and remove it with {tool} only if it is unused")
        }
        _ => format!("{impact}: fix it with {tool}"),
    };
    format!(
        "If this was changed on purpose after the migration, add it to --ignore. Otherwise {fix}. Brokers \
         have run in KRaft mode, so repeating the migration would lose data."
    )
}

/// Advice if the initial copy has not been made yet, so that differences are meaningless.
const NOT_COPIED: &str = "KRaft is not the source of truth yet. In an online migration, `kraft-bridge finalize` shows what the \
     controllers are waiting for; verify again afterwards. Otherwise this log is unusable: run migrate into \
     an empty directory.";

/// Advice for the log of a migration that was rolled back.
const ROLLED_BACK: &str = "The migration was rolled back, and ZooKeeper is the source of truth again: do not start any node on \
     this log.";

/// Advice for metadata that ZooKeeper cannot store.
const NOT_REPRESENTABLE: &str = "Brokers in ZooKeeper mode do not enforce what only KRaft can store: remove it, and add it again once \
     all brokers run in KRaft mode.";

/// Returns the advice for the first problem that the report shows, or else for the cluster's state.
pub(super) fn next(report: &ParityReport) -> String {
    let has = |notices: &[Notice], code| notices.iter().any(|notice| notice.is(code));
    let first = report.differences.first();
    if let Some(problem) = report.data.as_ref().and_then(|data| data.problems.first()) {
        return format!("{}: {}", Escaped(&problem.path), remedy(problem));
    }
    if first.is_none_or(|first| first.kind != Kind::ClusterId) {
        if has(&report.not_compared, Code::MigrationNotStarted) {
            return NOT_COPIED.to_owned();
        }
        if has(&report.notices, Code::MigrationRolledBack) {
            return ROLLED_BACK.to_owned();
        }
    }
    match (report.verdict, first, report.not_compared.first()) {
        (Verdict::Different, Some(first), _) => for_difference(report, first),
        (Verdict::Inconclusive, _, Some(gap)) => {
            let gaps = counted(report.not_compared.len(), "item was", "items were");
            format!(
                "{gaps} not compared, so the result is inconclusive; {}",
                remedy(gap)
            )
        }
        (Verdict::Equal, ..) => for_equal(report).to_owned(),
        _ => "Verify again: the report contains no details.".to_owned(),
    }
}

/// Returns the fix of a notice, or its whole action if it has none.
fn remedy(notice: &Notice) -> Escaped<'_> {
    match notice.advice() {
        (action, "") | (_, action) => Escaped(action),
    }
}

fn for_difference(report: &ParityReport, first: &Difference) -> String {
    if first.rule.is_some() {
        return NOT_REPRESENTABLE.to_owned();
    }
    let step = step(report, first.kind, first.change);
    let can_wait =
        report.relation == Relation::Copied && report.kraft.progress != KraftProgress::BrokersStarted;
    let mut differences = report.differences.iter();
    match differences.find(|it| consequence(it.kind).stops_brokers) {
        Some(later) if can_wait && !consequence(first.kind).stops_brokers => format!(
            "{step} Do not start brokers on this metadata: {} differ as well.",
            later.kind.title()
        ),
        _ => step,
    }
}

fn for_equal(report: &ParityReport) -> &'static str {
    let was_online = report
        .zookeeper
        .migration
        .is_some_and(|znode| znode.log_end().is_some());
    match (report.relation, report.kraft.progress, &report.data) {
        _ if !report.excluded.is_empty() => "Verify without --only before the next step of the migration.",
        (Relation::Shadow, ..) => {
            "The copy equals ZooKeeper now, but verify does not check that the controllers keep it in sync. \
             `apply` does. In a manual migration, `kraft-bridge preflight --target` must exit with 0 before any \
             broker is restarted in migration mode. Start no broker in KRaft mode."
        }
        (Relation::DualWrite, ..) if report.notices.iter().any(|notice| notice.is(Code::DirectWrite)) => {
            "The controller has reverted changes that tools made in ZooKeeper; the warnings list them. Repeat them \
             through the Admin API, or accept their loss when you finalize."
        }
        (Relation::DualWrite, ..) => {
            "The migration may be finalized once every broker runs in KRaft mode; verify again right before."
        }
        (
            _,
            _,
            Some(DataCheck {
                partitions_under_replicated: 1..,
                ..
            }),
        ) => "Not every ISR is full; the warnings state why. Verify again when all brokers have caught up.",
        (_, _, Some(_)) => "Keep this report as evidence.",
        _ if was_online => "The online migration is finalized. Keep this report as evidence.",
        (_, KraftProgress::NotStarted, _) => {
            "If the cluster has not started yet, run record-offsets and prepare-broker on every broker, \
             then start the controllers."
        }
        (_, KraftProgress::ControllersStarted, _) => {
            "No broker has registered yet. Start each broker once record-offsets and prepare-broker have \
             run on it."
        }
        (_, KraftProgress::BrokersStarted, _) => {
            "Check the messages: verify again with --offsets (the files from record-offsets) and \
             --bootstrap-server."
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::sample;

    const DIFFERENCE_KINDS: [DifferenceKind; 3] = [
        DifferenceKind::MissingInKraft,
        DifferenceKind::Different,
        DifferenceKind::OnlyInKraft,
    ];

    fn in_state(mut report: ParityReport, relation: Relation, progress: KraftProgress) -> ParityReport {
        (report.relation, report.kraft.progress) = (relation, progress);
        report
    }

    /// A report with metadata differences, before any node has started.
    fn different() -> ParityReport {
        let report = in_state(sample::small(), Relation::Copied, KraftProgress::NotStarted);
        ParityReport { data: None, ..report }
    }

    #[test]
    fn every_difference_has_a_step_that_is_a_sentence() {
        for relation in [Relation::Copied, Relation::Shadow, Relation::DualWrite] {
            for progress in [KraftProgress::NotStarted, KraftProgress::BrokersStarted] {
                let report = in_state(sample::empty(), relation, progress);
                for step in Kind::ALL
                    .iter()
                    .flat_map(|&kind| DIFFERENCE_KINDS.map(|change| step(&report, kind, change)))
                {
                    assert!(
                        step.ends_with('.') && step.starts_with(char::is_uppercase),
                        "{step}"
                    );
                }
            }
        }
    }

    #[test]
    fn missing_topic_blocks_broker_start_and_finalize() {
        let step = |relation| {
            let report = in_state(sample::empty(), relation, KraftProgress::ControllersStarted);
            step(&report, Kind::Topics, DifferenceKind::MissingInKraft)
        };
        assert!(step(Relation::Copied).starts_with("Do not start brokers"));
        assert!(step(Relation::Copied).contains("Stop the controllers"));
        assert!(step(Relation::DualWrite).starts_with("Do not finalize"));
    }

    #[test]
    fn migrate_is_never_advised_after_brokers_started() {
        let report = in_state(sample::empty(), Relation::Copied, KraftProgress::BrokersStarted);
        for step in Kind::ALL
            .iter()
            .flat_map(|&kind| DIFFERENCE_KINDS.map(|change| step(&report, kind, change)))
        {
            assert!(
                !step.contains("migrate again") && !step.contains("start brokers"),
                "{step}"
            );
        }
    }

    #[test]
    fn equal_report_advises_the_next_step_of_its_state() {
        for (progress, expected) in [
            (KraftProgress::NotStarted, "then start the controllers"),
            (KraftProgress::ControllersStarted, "Start each broker"),
            (KraftProgress::BrokersStarted, "Check the messages"),
        ] {
            let next = next(&in_state(sample::empty(), Relation::Copied, progress));
            assert!(next.contains(expected), "{next}");
        }
        let mut partial = sample::empty();
        partial.excluded = vec![Kind::Acls];
        assert!(next(&partial).starts_with("Verify without --only"));
    }

    #[test]
    fn equal_shadow_copy_requires_preflight_before_restarts() {
        let next = next(&in_state(
            sample::empty(),
            Relation::Shadow,
            KraftProgress::ControllersStarted,
        ));
        assert!(
            next.contains("`kraft-bridge preflight --target` must exit with 0 before"),
            "{next}"
        );
        assert!(
            !next.contains("is in sync") && !next.contains("may be restarted"),
            "{next}"
        );
    }

    #[test]
    fn advice_follows_the_first_difference_shown() {
        let mut report = different();
        assert!(next(&report).starts_with("Do not start brokers on this metadata"));

        report.differences[0].kind = Kind::Acls;
        let advice = next(&report);
        assert!(
            advice.contains("kafka-acls") && advice.contains("Do not start brokers"),
            "{advice}"
        );

        report.differences[0].kind = Kind::ClusterId;
        assert!(next(&report).starts_with("These are different clusters"));
    }

    #[test]
    fn data_problem_precedes_metadata_differences() {
        assert!(next(&sample::small()).starts_with("partition orders-0: stop all producers"));
    }

    #[test]
    fn inconclusive_report_advises_on_its_first_gap() {
        let mut report = different();
        report.verdict = Verdict::Inconclusive;
        report.differences.clear();
        let next = next(&report);
        assert!(
            next.starts_with("1 item was not compared") && next.ends_with("verify again"),
            "{next}"
        );
    }

    #[test]
    fn unrepresentable_entry_advises_removal() {
        let mut report = different();
        report.differences[0].rule = Some("not-representable".to_owned());
        assert_eq!(next(&report), NOT_REPRESENTABLE);
    }

    #[test]
    fn rolled_back_log_advises_not_to_start() {
        for mut report in [sample::empty(), different()] {
            report.notices = sample::small().not_compared;
            report.notices[0].code = "migration-rolled-back".to_owned();
            assert_eq!(next(&report), ROLLED_BACK);
        }
    }

    #[test]
    fn log_before_its_copy_points_to_finalize() {
        let mut report = different();
        report.not_compared[0].code = "migration-not-started".to_owned();
        assert_eq!(next(&report), NOT_COPIED);
    }
}
