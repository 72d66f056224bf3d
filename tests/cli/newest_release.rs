//! Checks that the tests and the documents use `Release::NEWEST`, the default target.

use std::path::Path;
use std::process::Command;

use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST, NEWEST_RELEASE};
use kraft_bridge_metadata::release::Release;
use regex::Regex;

use crate::support::tree;

const MIGRATION: &str = include_str!("../../MIGRATION.md");
const MANUAL_STEPS: &str = include_str!("../../docs/guides/manual-migration.md");

#[test]
fn kafka_tests_run_against_the_newest_release() {
    assert_eq!(
        NEWEST_RELEASE,
        Release::NEWEST.name(),
        "update KAFKA_NEWEST in tests/harness/src/versions.rs"
    );
}

#[test]
fn versions_script_prints_the_newest_release_last() {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/harness/versions");
    let output = String::from_utf8(Command::new(script).output().unwrap().stdout).unwrap();
    let versions: Vec<&str> = output.lines().collect();

    assert!(versions.contains(&KAFKA_3_9), "{output}");
    assert_eq!(versions.last(), Some(&KAFKA_NEWEST));
}

#[test]
fn migration_guide_targets_the_newest_release() {
    let (release, version) = (Release::NEWEST.name(), Release::NEWEST.metadata_version());
    for text in [
        format!("The steps target Kafka {release}."),
        format!("no blockers for Kafka {release} (metadata.version {version})"),
    ] {
        assert!(
            MANUAL_STEPS.contains(&text),
            "docs/guides/manual-migration.md must contain {text:?}"
        );
    }
}

#[test]
fn upgrade_of_a_static_quorum_targets_the_newest_release() {
    let option = format!(
        "--feature metadata.version={}`",
        Release::NEWEST.metadata_version().0
    );
    assert!(
        include_str!("../../docs/guides/after-migration.md").contains(&option),
        "{option}"
    );
}

/// An example may also choose a release that still has ZooKeeper mode.
#[test]
fn documented_commands_target_the_newest_release() {
    let mut documents = tree(&Path::new(env!("CARGO_MANIFEST_DIR")).join("docs"));
    documents.insert("README.md".into(), include_bytes!("../../README.md").into());
    documents.insert("MIGRATION.md".into(), MIGRATION.into());
    let option = Regex::new(r"--release-version[ =](\d+\.\d+)").unwrap();
    for (path, bytes) in documents {
        for found in option.captures_iter(&String::from_utf8_lossy(&bytes)) {
            let release: Release = found[1].parse().unwrap();
            let is_current = release == Release::NEWEST || !release.is_at_least_4();
            assert!(is_current, "{} contains `{}`", path.display(), &found[0]);
        }
    }
}
