//! Kafka's `KafkaConfig` accepts the files of random brokers, and every file that is generated from them.

#[path = "../../../crates/plan/tests/own_output/random/mod.rs"]
#[expect(dead_code, reason = "the fast tier checks the findings")]
mod random;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use itertools::Itertools;
use kraft_bridge_config::{Properties, View};
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_node::kafka::validation::Validation;
use kraft_bridge_plan::{Form, Stage};
use kraft_bridge_protocol::properties::escape;

use self::random::RandomPlan;
use super::validation::validate;

#[test]
fn kafka_accepts_generated_files() {
    check(64, &["1.1.1", "2.8.2", KAFKA_3_9], &[KAFKA_3_9, KAFKA_NEWEST]);
}

mod soak {
    use super::*;

    #[test]
    #[ignore = "installs every target release"]
    fn every_release_accepts_generated_files() {
        let targets = [
            "3.6.2",
            "3.7.2",
            "3.8.1",
            KAFKA_3_9,
            "4.0.2",
            "4.1.1",
            "4.2.0",
            "4.3.1",
            KAFKA_NEWEST,
        ];
        check(300, &["0.11.0.3", "1.1.1", "2.8.2", "3.6.2", KAFKA_3_9], &targets);
    }
}

/// Sorts the files of `seeds` plans into a directory for each Kafka version that reads them, and validates those.
fn check(seeds: u64, sources: &[&'static str], targets: &[&str]) {
    let directory = tempfile::tempdir().unwrap();
    let release = |version: &&str| version.rsplit_once('.').unwrap().0.parse::<Release>().unwrap();
    let releases = targets.iter().map(release).collect_vec();
    let mut versions = BTreeSet::new();
    for seed in 0..seeds {
        let random =
            RandomPlan::write(&directory.path().join(seed.to_string()), seed, sources, &releases).unwrap();
        let manifest = &random.plan.manifest;
        let target = *targets
            .iter()
            .find(|version| release(version) == manifest.release)
            .unwrap();
        for node in &manifest.nodes {
            for stage in manifest.stages(node) {
                let version = match stage {
                    Stage::Original => random.source,
                    Stage::Final => target,
                    // Only kraft-bridge reads the file of a migrating controller.
                    _ if node.broker.is_none() => continue,
                    _ if manifest.broker_program(stage) == kraft_bridge_plan::Program::KafkaBridge => {
                        KAFKA_3_9
                    }
                    _ => random.source,
                };
                let files = directory.path().join(version);
                if versions.insert(version) {
                    fs::create_dir(&files).unwrap();
                }
                let content = as_properties(&random.plan.config(node, stage), node.form);
                fs::write(
                    files.join(format!("seed-{seed}-node-{}-{stage:?}", node.id)),
                    content,
                )
                .unwrap();
            }
        }
    }
    let rejected = versions
        .into_iter()
        .flat_map(|version| rejections(version, &directory.path().join(version)))
        .join("\n");
    assert!(rejected.is_empty(), "{rejected}");
}

fn as_properties(path: &Path, form: Form) -> String {
    if form == Form::Properties {
        return fs::read_to_string(path).unwrap();
    }
    let file = Properties::load(path, &View::LOCAL).unwrap();
    file.with_prefix("")
        .map(|(key, value)| format!("{key}={}", escape(value)))
        .join("\n")
}

/// Validates all files in `directory` in one JVM, with the program that `apply` runs on the nodes.
fn rejections(version: &str, directory: &Path) -> Vec<String> {
    let paths = fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect_vec();
    let files = paths.iter().map(|path| fs::read(path).unwrap()).collect_vec();
    let results = validate(version, &files.iter().map(Vec::as_slice).collect_vec());
    let failed = paths
        .iter()
        .zip(results)
        .filter(|(_, result)| *result != Validation::Accepted);
    failed
        .map(|(path, result)| format!("Kafka {version}: {}: {result:?}", path.display()))
        .collect()
}
