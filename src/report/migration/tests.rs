//! The report shows only what the current attempt has established.

use kraft_bridge_diagnostics::Severity;
use kraft_bridge_plan::sequencer::{Ending, Failure, MilestoneKind};

use super::sample::{MIGRATED, PAUSED, ROLLED_BACK, evidence, notice};
use super::*;
use crate::report::sample::{HOSTILE, assert_fixture};
use crate::report::{ParsedReport, ReportDocument, embedded_json, page};

fn status(report: &MigrationReport, name: &str) -> Status {
    report
        .checks
        .iter()
        .find(|check| check.name == name)
        .unwrap()
        .status
}

#[test]
fn sample_matches_fixture_and_has_no_secrets() {
    let json = serde_json::to_string_pretty(&sample::report()).unwrap() + "\n";
    assert_fixture("migration.json", &json);
    assert!(!json.contains("hunter2") && !json.contains("num.partitions"));
    assert!(json.contains("StandardAuthorizer"));
}

#[test]
fn report_covers_the_runs_of_all_attempts() {
    let report = sample::report();
    let outages = report
        .outages
        .iter()
        .map(|it| (it.duration_ms, it.is_upper_bound));
    assert_eq!(
        outages.collect_vec(),
        [(Some(30_822), true), (Some(29_425), false)]
    );
    let accepted = report
        .accepted
        .iter()
        .map(|it| (it.is_lasting, it.findings.len()));
    assert_eq!(accepted.collect_vec(), [(true, 0), (false, 1)]);
    assert!(report.timeline.iter().any(|it| it.kind == MilestoneKind::Pause));
}

#[test]
fn check_without_a_record_is_not_checked() {
    let report = MigrationReport::new(evidence(MIGRATED), MIGRATED);
    assert_eq!(status(&report, "data"), Status::Passed);
    assert_eq!(status(&report, "client activity"), Status::NotChecked);
    assert_eq!(report.status(), Status::NotChecked);
}

#[test]
fn check_with_a_gap_has_not_passed() {
    let mut evidence = evidence(MIGRATED);
    let codes = [Code::ActivityChecked, Code::ActivityNotChecked];
    evidence
        .findings
        .extend(codes.map(|code| code.summary_at("clients").into()));
    assert_eq!(
        status(&MigrationReport::new(evidence, MIGRATED), "client activity"),
        Status::Partial
    );
}

#[test]
fn summary_lists_a_copy_that_was_not_checked() {
    let mut evidence = evidence(MIGRATED);
    evidence
        .findings
        .push(Code::CopyNotChecked.summary_at("/").into());
    let summary = MigrationReport::new(evidence, MIGRATED).to_string();
    assert!(summary.contains("Apache Kafka's copy"), "{summary}");
}

#[test]
fn results_from_before_a_rollback_are_omitted() {
    for time in [ROLLED_BACK, MIGRATED] {
        let Evidence { parity, data, .. } = evidence(PAUSED);
        let report = MigrationReport::new(
            Evidence {
                parity,
                data,
                ..evidence(time)
            },
            time,
        );
        assert!(report.checks.iter().all(|it| it.status == Status::NotChecked));
        assert!(report.parity.is_none() && report.data.is_none());
    }
}

#[test]
fn blocker_fails_its_check_until_a_run_makes_progress() {
    let mut evidence = evidence(PAUSED);
    let blocker = notice(Severity::Blocker, "group-stopped", "group/billing", "no commits");
    evidence.runs[0].end = Some(RunEnd::new(PAUSED, &Ending::Paused, vec![blocker]));
    evidence
        .runs
        .push(Run::new(Goal::Migrate, PAUSED, None, &[], &[]));
    assert!(runs::open_blockers(&evidence.runs, &sample::evidence(ROLLED_BACK).timeline).is_empty());

    let report = MigrationReport::new(evidence, PAUSED);
    assert_eq!(report.outcome, Outcome::Unfinished);
    assert_eq!(status(&report, "client activity"), Status::Failed);
    assert_eq!(report.outages[0].duration_ms, None);
}

#[test]
fn page_of_a_failure_is_escaped_and_omits_hook_output() {
    let mut evidence = evidence(PAUSED);
    let ending = Ending::Failed {
        step: HOSTILE.to_owned(),
        problem: Failure::Other("`hook` failed\n  PASSWORD=hunter2".to_owned()),
        can_roll_back: true,
        remedies: Vec::new(),
    };
    evidence.runs[0].end = Some(RunEnd::new(PAUSED, &ending, Vec::new()));
    let report = MigrationReport::new(evidence, PAUSED);
    let text = page(&ReportDocument::new(&report, None).unwrap()).unwrap();
    assert!(text.contains(r#"<header class="different">"#) && text.contains("may still be DOWN"));
    assert!(!text.contains("<img") && !text.contains("hunter2"));
    let parsed = ParsedReport::from_json(embedded_json(&text).unwrap()).unwrap();
    assert_eq!(page(&parsed.document()).unwrap(), text);
}

#[test]
fn each_application_check_passes_only_by_its_own_finding() {
    for (code, expected) in [
        ("clients-checked", 1),
        ("activity-checked", 1),
        ("zookeeper-sessions-checked", 1),
        ("zero-timeout-checked", 1),
        ("client-not-identified", 0),
    ] {
        let findings = vec![notice(Severity::Info, code, "cluster", "text")];
        let checks = checks::all(&Evidence {
            findings,
            ..evidence(MIGRATED)
        });
        assert_eq!(
            checks[2..]
                .iter()
                .filter(|it| it.status == Status::Passed)
                .count(),
            expected,
            "{code}"
        );
    }
}
