//! Journals of other builds.

use std::fs;
use std::path::Path;

use itertools::Itertools;
use kraft_bridge_plan::sequencer::{Ending, Entry, Goal, Options, Sequencer, Timeline, position};
use kraft_bridge_plan::{Manifest, Method, Plan};
use serde_json::{Value, json};

use super::Scenario;
use super::driver::Driver;
use super::runs::{METHODS, REVERT, migrated};

/// Returns a journal as a build without the steps that contain one of `ids` would have written it.
fn without(journal: &[Entry], ids: &[&str]) -> Vec<Entry> {
    let is_kept = |value: &Value| !ids.iter().any(|id| value.to_string().contains(id));
    let edit = |entry: &Entry| {
        let mut entry = json!(entry);
        if let Some(Value::Array(steps)) = entry.get_mut("steps") {
            steps.retain(is_kept);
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

/// Asserts that the interrupted run can continue, and that the cluster can return to its previous mode.
fn assert_usable(manifest: &Manifest, journal: &[Entry]) {
    let at = position(manifest, journal).unwrap();
    let has_steps = |goal| !remaining(manifest, journal, goal).is_empty();
    assert_eq!(has_steps(at.goal), at.next.is_some(), "{at:?}");
    match at.revert {
        Some(revert) => assert!(revert.is_past_undo || has_steps(Goal::UndoRevert), "{at:?}"),
        None if at.is_past_rollback => assert!(has_steps(REVERT), "{at:?}"),
        None if at.next.is_none() => assert!(has_steps(Goal::Migrate), "{at:?}"),
        None => assert!(has_steps(Goal::RollBack) || at.down.is_empty(), "{at:?}"),
    }
}

#[test]
fn journals_of_releases_resume_and_reverse_after_any_entry() {
    let fixtures = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../fixtures"));
    let released = fs::read_dir(fixtures.join("journals"))
        .unwrap()
        .map(|entry| entry.unwrap().path());
    for directory in released.chain([fixtures.join("reports/migration")]) {
        let manifest = Plan::load(&directory).unwrap().manifest;
        let text = fs::read_to_string(directory.join("journal.jsonl")).unwrap();
        let journal: Vec<Entry> = text.lines().map(serde_json::from_str).try_collect().unwrap();

        for length in 0..=journal.len() {
            println!("{}: {length} entries", directory.display());
            assert_usable(&manifest, &journal[..length]);
        }
        assert_eq!(position(&manifest, &journal).unwrap().next, None);
    }
}

/// No journal of a release has a revert.
#[test]
fn timeline_of_a_revert_has_a_second_outage_and_a_data_check() {
    let mut driver = migrated(&Scenario::standard(Method::Offline));
    driver.finish(REVERT);

    let timeline = Timeline::new(&driver.cluster.manifest, &driver.journal).unwrap();

    let have_ended = timeline.outages.iter().map(|outage| outage.duration_ms.is_some());
    assert_eq!(have_ended.collect_vec(), [true, true]);
    assert!(timeline.revert_verified.is_some());
}

#[test]
fn run_of_a_build_with_fewer_checks_resumes_with_all_checks() {
    for method in METHODS {
        let mut driver = migrated(&Scenario::standard(method));
        let migration = driver.journal.len();
        driver.finish(REVERT);
        let (manifest, journal) = (&driver.cluster.manifest, &driver.journal);
        for length in 0..journal.len() {
            let goal = if length < migration { Goal::Migrate } else { REVERT };
            let old = without(&journal[..length], &["recheck", "check-transactions"]);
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
    driver.journal = without(&driver.journal, &["capture"]);

    driver.assert_migrates();
    assert!(driver.transcript().starts_with("VerifyMetadata"));
    assert!(matches!(driver.finish(REVERT), Ending::Reverted { .. }));
}

#[test]
fn run_that_prepared_all_nodes_together_is_resumed() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Offline));
    let text = json!(driver.journal).to_string();
    let text = text.replace(r#"["prepare","voters"]"#, r#"["prepare","all"]"#);
    driver.journal = serde_json::from_str(&text).unwrap();

    driver.assert_migrates();
    assert!(driver.transcript().starts_with("VerifyMetadata"));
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
