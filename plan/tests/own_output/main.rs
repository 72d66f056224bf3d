//! The checks of a plan find no blocker in the files that were generated for a working cluster.
//!
//! `tests/kafka/plan/own_output.rs` has Kafka validate the same inputs and outputs.

#![cfg(test)]

mod random;

use std::collections::BTreeSet;

use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::finding::Severity;
use kraft_bridge_plan::check;

use self::random::RandomPlan;

const SOURCES: [&str; 7] = [
    "0.10.2.2", "0.11.0.3", "1.1.1", "2.8.2", "3.4.1", "3.6.2", "3.9.2",
];

#[test]
fn generated_files_have_no_blockers() {
    let seeds = std::env::var("PLAN_SEEDS").map_or(64, |seeds| seeds.parse().unwrap());
    let mut failures = Vec::new();
    for seed in 0..seeds {
        let directory = tempfile::tempdir().unwrap();
        match RandomPlan::write(directory.path(), seed, &SOURCES, &Release::ALL) {
            Ok(RandomPlan {
                plan,
                cluster,
                mut findings,
                source,
            }) => {
                findings.extend(check::plan(&plan, &cluster, &BTreeSet::new()));
                findings.retain(|finding| finding.severity == Severity::Blocker);
                failures.extend(
                    findings
                        .iter()
                        .map(|finding| format!("seed {seed}, from {source}: {finding}")),
                );
            }
            Err(error) => failures.push(format!("seed {seed}: {error}")),
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
