//! The checks of a plan find no blocker in the files that were generated for a working cluster.
//!
//! `tests/kafka/plan/own_output.rs` has Kafka validate the same inputs and outputs.

#![cfg(test)]

mod random;

use std::collections::BTreeSet;

use kraft_bridge_config::Properties;
use kraft_bridge_diagnostics::{Finding, Severity};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_plan::check::{self, RunningNode};
use kraft_bridge_plan::sequencer::Launch;
use kraft_bridge_plan::{Plan, Program, RunningConfig, Stage};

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
                findings.extend(check::plan(&plan, &cluster, &BTreeSet::new(), false));
                findings.extend(restart_findings(&plan));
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

/// Compares each file of a node with each other one, as the restarts of a migration, rollback or revert do.
fn restart_findings(plan: &Plan) -> Vec<Finding> {
    let (manifest, mut findings) = (&plan.manifest, Vec::new());
    for node in &manifest.nodes {
        let stages = manifest.stages(node).into_iter().map(|stage| {
            let program = match stage {
                Stage::Final => Program::KafkaNew,
                _ if node.broker.is_none() => manifest.controller_program(stage),
                _ => manifest.broker_program(stage),
            };
            let path = plan.config(node, stage);
            let file = Properties::decode(&path, &std::fs::read(&path).unwrap()).unwrap();
            (
                Launch {
                    node: node.id,
                    program,
                    stage,
                },
                file,
            )
        });
        let stages: Vec<_> = stages.collect();
        for ((running, file), (next, next_file)) in itertools::iproduct!(&stages, &stages) {
            let is_possible = match (running.stage, next.stage) {
                // A revert to an older release shortens the default retention of offsets.
                (_, Stage::Original) if next.program.newest_release(manifest) < (2, 0) => false,
                (Stage::Upgrade | Stage::Final, Stage::Original) | (Stage::Kraft, Stage::Migration) => true,
                (Stage::Final, Stage::Migration | Stage::Rollback) => node.broker.is_some(),
                (_, Stage::Original) => !manifest.raises_protocol,
                (from, to) => from < to,
            };
            if is_possible {
                let (config, release) = (
                    RunningConfig::from_file(file),
                    next.program.newest_release(manifest),
                );
                findings
                    .extend(RunningNode::new(manifest, *running, &config).compare(next_file, release, None));
            }
        }
    }
    findings
}
