//! Journals of other builds.

use std::fs;
use std::path::Path;

use itertools::{Itertools, iproduct};
use serde_json::{Value, json};

use super::Scenario;
use super::driver::Driver;
use super::runs::{METHODS, REVERT, migrated};
use crate::sequencer::{Ending, Entry, Goal, Options, Sequencer, position};
use crate::{Manifest, Method};

/// Returns a journal as a build without the steps that contain one of `ids` would have written it.
fn without(journal: &[Entry], ids: &[&str], records_steps: bool) -> Vec<Entry> {
    let is_kept = |value: &Value| !ids.iter().any(|id| value.to_string().contains(id));
    let edit = |entry: &Entry| {
        let mut entry = json!(entry);
        match entry.get_mut("steps") {
            Some(Value::Array(steps)) if records_steps => steps.retain(is_kept),
            Some(steps) => *steps = Value::Null,
            None => {}
        }
        entry
    };
    let mut was_kept = true;
    let kept = journal.iter().map(edit).filter(|entry| {
        was_kept = is_kept(entry) && (was_kept || entry["event"] != "succeeded");
        was_kept
    });
    kept.map(|entry| serde_json::from_str(&entry.to_string()).unwrap())
        .collect()
}

fn remaining(manifest: &Manifest, journal: &[Entry], goal: Goal) -> Vec<String> {
    Sequencer::new(manifest, journal, goal, Options::default())
        .unwrap()
        .planned()
}

#[test]
fn real_journals_of_earlier_builds_allow_a_revert() {
    let fixtures = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../fixtures/journals"));
    for directory in fs::read_dir(fixtures).unwrap() {
        let directory = directory.unwrap().path();
        let read = |name| fs::read_to_string(directory.join(name)).unwrap();
        let manifest: Manifest = serde_json::from_str(&read("plan.json")).unwrap();
        let journal: Vec<Entry> = read("journal.jsonl")
            .lines()
            .map(serde_json::from_str)
            .try_collect()
            .unwrap();

        let end = position(&manifest, &journal).unwrap();

        assert!(end.is_past_rollback, "{directory:?}");
        match end.revert {
            Some(revert) => assert!(revert.is_past_undo && end.next.is_none(), "{directory:?}"),
            None => assert!(!remaining(&manifest, &journal, REVERT).is_empty()),
        }
    }
}

#[test]
fn run_of_a_build_with_fewer_checks_resumes_with_all_checks() {
    for (method, records_steps) in iproduct!(METHODS, [true, false]) {
        let mut driver = migrated(&Scenario::standard(method));
        let migration = driver.journal.len();
        driver.finish(REVERT);
        let (manifest, journal) = (&driver.cluster.manifest, &driver.journal);
        for length in 0..journal.len() {
            let goal = if length < migration { Goal::Migrate } else { REVERT };
            let old = without(
                &journal[..length],
                &["recheck", "check-transactions"],
                records_steps,
            );
            if goal == REVERT || position(manifest, &old).unwrap().next.is_some() {
                let expected = remaining(manifest, &journal[..length], goal);
                assert_eq!(remaining(manifest, &old, goal), expected, "{method}, {length}");
            }
        }
    }
}

#[test]
fn run_that_has_made_other_changes_keeps_its_steps() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Offline));
    driver.journal = without(&driver.journal, &["capture"], true);

    driver.assert_migrates();
    assert!(driver.transcript().starts_with("VerifyMetadata"));
    assert!(matches!(driver.finish(REVERT), Ending::Reverted { .. }));
}

#[test]
fn run_that_prepared_all_nodes_together_is_resumed() {
    let driver = Driver::paused(&Scenario::standard(Method::Offline));
    let text = json!(driver.journal).to_string();
    let text = text.replace(r#"["prepare","voters"]"#, r#"["prepare","all"]"#);
    let journal: Vec<Entry> = serde_json::from_str(&text).unwrap();
    for records_steps in [true, false] {
        let mut driver = Driver::paused(&Scenario::standard(Method::Offline));
        driver.journal = without(&journal, &[], records_steps);

        driver.assert_migrates();
        assert!(driver.transcript().starts_with("VerifyMetadata"));
    }
}

#[test]
fn newer_format_is_rejected() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Offline));
    let mut header = json!(driver.journal[0]);
    header["format"] = json!(99);
    driver.journal[0] = serde_json::from_str(&header.to_string()).unwrap();

    let rejection = driver.run(Goal::Migrate).unwrap_err().to_string();

    assert!(rejection.contains("requires a newer kraft-bridge"), "{rejection}");
}
