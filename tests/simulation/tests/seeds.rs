//! The seeds of a regular test run: enough to hit each kind of fault often, plus all regression seeds.

use kraft_bridge_simulation::command::{Seeds, Summary};
use kraft_bridge_simulation::regression;
use kraft_bridge_simulation::run::run;
use kraft_bridge_simulation::scenario::SimulationKind;

/// Number of worker threads.
const JOBS: usize = 2;

/// Runs the first `seeds` seeds and asserts that none has a violation.
fn run_seeds(kind: SimulationKind, seeds: u64) -> Summary {
    let seeds = Seeds {
        kind,
        seeds: 0..seeds,
        jobs: JOBS,
    };
    let mut violations = Vec::new();
    let summary = seeds.run(|outcome| violations.push(outcome.to_string()));
    assert!(violations.is_empty(), "{}", violations.join("\n"));
    summary
}

/// A sample of the three slow tests below, for plain `cargo test`.
#[test]
fn first_seeds_are_safe_and_converge() {
    run_seeds(SimulationKind::Quorum, 20);
    run_seeds(SimulationKind::Cluster, 3);
    run_seeds(SimulationKind::Migration, 10);
}

#[test]
#[ignore = "slow: ./test simulation"]
fn quorum_seeds_are_safe_and_converge() {
    let summary = run_seeds(SimulationKind::Quorum, 2000);
    let counts = [
        ("elections", summary.elections),
        ("crashes", summary.crashes),
        ("truncations", summary.truncations),
        ("logs replaced by a snapshot", summary.resets),
        ("appends acknowledged", summary.acknowledged),
        ("voter changes", summary.voter_changes),
    ];
    for (name, count) in counts {
        assert!(count > 2000, "too few {name}: {summary}");
    }
}

#[test]
#[ignore = "slow: ./test simulation"]
fn cluster_seeds_are_safe_and_converge() {
    let summary = run_seeds(SimulationKind::Cluster, 300);
    let counts = [
        ("elections", summary.elections),
        ("metadata records", summary.metadata_records / 50),
        ("records acknowledged to producers", summary.produced / 200),
    ];
    for (name, count) in counts {
        assert!(count > 1000, "too few {name}: {summary}");
    }
}

#[test]
#[ignore = "slow: ./test simulation"]
fn migration_seeds_are_safe_and_converge() {
    let summary = run_seeds(SimulationKind::Migration, 1000);
    let counts = [
        ("elections", summary.elections),
        ("crashes", summary.crashes),
        ("metadata records", summary.metadata_records / 20),
        ("ZooKeeper writes", summary.zk_writes / 5),
    ];
    for (name, count) in counts {
        assert!(count > 2000, "too few {name}: {summary}");
    }
}

#[test]
fn regression_seeds_are_safe() {
    for seed in regression::seeds() {
        let outcome = run(SimulationKind::Quorum, seed, false);
        assert!(outcome.violation.is_none(), "{outcome}");
    }
}

#[test]
fn same_seed_gives_same_history() {
    for seed in [3, 14, 159] {
        let [first, second] = [
            run(SimulationKind::Quorum, seed, false),
            run(SimulationKind::Quorum, seed, true),
        ];
        assert_eq!(first.digest, second.digest, "seed {seed}");
        assert_eq!(first.events, second.events, "seed {seed}");
        assert!(!second.lines.is_empty());
    }
    for kind in [SimulationKind::Cluster, SimulationKind::Migration] {
        let [first, second] = [run(kind, 3, false), run(kind, 3, true)];
        assert_eq!((first.digest, first.events), (second.digest, second.events));
    }
    assert_ne!(
        run(SimulationKind::Quorum, 3, false).digest,
        run(SimulationKind::Quorum, 14, false).digest
    );
}
