//! Rolling restarts of several brokers at a time.

use std::num::NonZeroUsize;
use std::time::Duration;

use itertools::{Itertools, iproduct};
use kraft_bridge_health::Parallel;
use kraft_bridge_plan::sequencer::testing::manifest;
use kraft_bridge_plan::sequencer::{Action, Effect, Ending, Goal, Observation, Progress};
use kraft_bridge_plan::{Method, Stage};
use kraft_bridge_protocol::NodeId;

use super::actions::Violation;
use super::change::Change;
use super::cluster::Topic;
use super::driver::{Driver, Fault};
use super::faults::assert_completes;
use super::runs::{GOALS, sample, seeds};
use super::{CONTROLLERS, Scenario};

/// Returns a run with `--parallel rack` on three racks, with rack-aware replicas except for `misplaced`.
fn racked(brokers: i32, misplaced: Option<Topic>, seed: u64) -> Driver {
    let topics = (0..brokers).map(|first| Topic::new(&[0, 1, 2].map(|next| (first + next) % brokers + 1), 2));
    let scenario = Scenario {
        manifest: manifest(Method::Online, brokers, &CONTROLLERS),
        topics: topics.chain(misplaced).collect(),
    };
    let mut driver = Driver::new(&scenario, seed);
    driver.cluster.racks = (1..=brokers)
        .map(|id| (NodeId(id), format!("rack-{}", (id - 1) % 3)))
        .collect();
    driver.cluster.zookeeper_controller = Some(NodeId(1));
    driver.cluster.manifest.upgrades_in_dual_write = seed.is_multiple_of(2);
    driver.pace.parallel = Parallel::Rack;
    driver
}

impl Driver {
    /// Returns the number of brokers in each round, for each step that has restarted any.
    fn rounds(&self) -> Vec<Vec<usize>> {
        let size = |effect: &Effect| match effect {
            Effect::Report(Progress::Restarted { brokers, .. }) => Some(brokers.len()),
            _ => None,
        };
        let steps = self
            .effects
            .split(|effect| matches!(effect, Effect::Report(Progress::Started { .. })));
        let steps = steps.map(|step| step.iter().filter_map(size).collect_vec());
        steps.filter(|rounds| !rounds.is_empty()).collect()
    }

    fn has_warned(&self, text: &str) -> bool {
        let mut effects = self.effects.iter();
        effects.any(|effect| matches!(effect, Effect::Report(Progress::Warning(it)) if it.contains(text)))
    }
}

#[test]
#[ignore = "slow: ./test simulation"]
fn ninety_brokers_take_6_rounds_instead_of_270() {
    for (parallel, is_direct, rounds) in [("rack", true, 6), ("10", true, 18), ("1", false, 270)] {
        let mut driver = racked(90, None, 1);
        driver.cluster.manifest.upgrades_in_dual_write = is_direct;
        driver.pace.parallel = parallel.parse().unwrap();
        driver.assert_migrates();
        assert_eq!(driver.rounds().concat().len(), rounds);
    }
}

#[test]
fn racks_restart_in_both_directions_with_the_controller_last() {
    let mut driver = racked(6, None, 1);
    driver.answer = false;
    assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
    assert!(
        driver
            .transcript()
            .contains("stop 2 5, start 2 5, stop 3 6, start 3 6, stop 1 4, start 1 4")
    );

    let mut dry = driver.dry();
    dry.effects.clear();
    assert_eq!(dry.finish(Goal::RollBack), Ending::Checked);
    assert!(dry.has_warned("in 3 batches: [1, 4], [2, 5], [3, 6]"));

    assert_eq!(driver.finish(Goal::RollBack), Ending::RolledBack);
    assert_eq!(driver.rounds(), [[2; 3]; 4]);
}

#[test]
fn brokers_without_a_rack_restart_alone_with_a_warning() {
    let mut driver = racked(6, None, 1);
    driver.cluster.racks.clear();
    driver.finish(Goal::Migrate);
    assert_eq!(driver.rounds()[0], [1; 6]);
    assert!(driver.has_warned("without broker.rack"));
}

#[test]
fn offline_plan_rejects_the_option() {
    let mut driver = Driver::standard(Method::Offline);
    driver.pace.parallel = Parallel::Rack;
    for goal in GOALS {
        assert!(
            driver
                .run(goal)
                .unwrap_err()
                .to_string()
                .contains("omit --parallel")
        );
    }
}

#[test]
fn limit_counts_brokers_and_the_estimate_counts_rounds() {
    let mut driver = racked(6, None, 1);
    (driver.pace.limit, driver.pace.interval) = (NonZeroUsize::new(3), Duration::from_secs(200));
    assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
    assert_eq!(driver.rounds(), [[2, 1]]);
    let first = driver.effects.iter().find_map(|effect| match effect {
        Effect::Report(Progress::Restarted {
            remaining,
            elapsed_ms,
            estimated_ms,
            ..
        }) => Some((*remaining, estimated_ms / (elapsed_ms + 200_000))),
        _ => None,
    });
    let (brokers, rounds) = first.unwrap();
    assert_eq!(usize::try_from(rounds), Ok(brokers / 2));
}

#[test]
fn rack_that_is_down_returns_together_with_or_without_the_option() {
    for (goal, parallel) in iproduct!(GOALS, [Parallel::Rack, Parallel::default()]) {
        let mut driver = racked(6, None, 1);
        driver.kill_before = Some(
            |effect| matches!(effect, Effect::Execute(Action::Start(launches)) if launches[0].node == NodeId(2)),
        );
        assert_eq!(driver.run(Goal::Migrate), Ok(None));
        driver.effects.clear();
        driver.pace.parallel = parallel;
        assert!(matches!(
            driver.finish(goal),
            Ending::Migrated { .. } | Ending::RolledBack
        ));
        assert_eq!(driver.rounds()[0][0], 2, "{}", driver.transcript());
    }
}

#[test]
fn log_recovery_of_one_broker_does_not_delay_its_batch() {
    let mut driver = racked(6, None, 1);
    driver.cluster.recovery_ms.insert(NodeId(2), 3_600_000);
    driver.cluster.broken = Some((NodeId(5), Stage::Migration));
    driver.fail(Goal::Migrate);
    driver.cluster.broken = None;
    assert!(
        driver
            .fail(Goal::Migrate)
            .0
            .contains("node 2 may still be starting, and")
    );
    assert!(driver.cluster.is_serving(NodeId(5)));
}

#[test]
fn restart_of_racks_survives_every_fault() {
    // The first 20 actions include two rolling restarts.
    for (index, fault, recovery) in sample(iproduct!(0..20, Fault::ALL, GOALS)) {
        let mut driver = racked(6, None, 1);
        driver.faults.insert(index, fault);
        assert_completes(driver, recovery, "a fault");
    }
}

#[test]
fn batches_follow_the_assignment_while_brokers_fail() {
    let failures = [
        Change::BrokerDies {
            is_decommissioned: false,
        },
        Change::NodeCrashes,
        Change::Throttle,
    ];
    for seed in seeds(10) {
        let mut rng = fastrand::Rng::with_seed(seed);
        let misplaced = Topic::new(&rng.choose_multiple(1..=9, 3), rng.usize(1..=2));
        let mut driver = racked(9, Some(misplaced), seed);
        driver.pace.parallel = rng.choice(["rack", "2", "9"]).unwrap().parse().unwrap();
        driver.changes = (0..2)
            .map(|_| (rng.usize(..30), rng.choice(failures).unwrap()))
            .collect();
        driver.faults.insert(rng.usize(..30), Fault::FailPartly);
        driver.run(Goal::Migrate).unwrap();
        driver.faults.clear();
        if let Err(error) = driver.operate(rng.choice(GOALS).unwrap()) {
            panic!("seed {seed}: {error}");
        }
    }
}

/// Assumes that no rack has two replicas of a partition.
fn trust_rack_labels(observation: &mut Observation) {
    let Some(health) = &mut observation.health else {
        return;
    };
    for partition in health.partitions.iter_mut().flatten() {
        let rack = |id: &NodeId| health.brokers.get(id).map(|broker| &broker.rack);
        partition.replicas = partition.replicas.iter().copied().unique_by(rack).collect();
    }
}

#[test]
fn mutant_that_trusts_rack_labels_violates_the_batch_rule() {
    let mut driver = racked(6, Some(Topic::new(&[2, 5, 3], 1)), 1);
    assert!(driver.clone().complete(Goal::Migrate).is_ok());
    driver.mutant.observations = Some(trust_rack_labels);
    assert_eq!(driver.complete(Goal::Migrate), Err(Violation::SharedPartition));
}
