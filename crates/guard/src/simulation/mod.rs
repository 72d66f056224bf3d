//! Runs the sequencer and the guards' rules for a restart against a model of a cluster, with a seeded RNG and a virtual clock.
//!
//! `cluster` is the model, `actions` applies actions to it and checks the invariants, and `driver` plays
//! `apply` and its operator, and injects the faults. `revert` adds the model of a revert, and `change`
//! that of a cluster that changes. `guards` turns the model into the inputs of the rules.
//! `runs` has the functions that the tests share.

mod actions;
mod apache;
mod change;
mod changes;
mod claim;
mod cluster;
mod driver;
mod dry_runs;
mod effects;
mod faults;
mod guards;
mod hand_over;
mod journals;
mod mismatches;
mod mutants;
mod pace;
mod parallel;
mod preconditions;
mod procedures;
mod processes;
mod programs;
mod restarts;
mod revert;
mod reverts;
mod runs;
mod upgrades;

use kraft_bridge_plan::sequencer::testing::manifest;
use kraft_bridge_plan::{ControllerKind, Manifest, Method};

use self::cluster::Topic;

const CONTROLLERS: [i32; 3] = [3000, 3001, 3002];

/// A plan and the topics of its cluster.
#[derive(Clone, Debug)]
struct Scenario {
    manifest: Manifest,
    topics: Vec<Topic>,
}

impl Scenario {
    /// Returns three brokers and three controllers, with partitions that do and do not tolerate a restart.
    fn standard(method: Method) -> Scenario {
        Scenario {
            manifest: manifest(method, 3, &CONTROLLERS),
            topics: vec![
                Topic::new(&[1, 2, 3], 2),
                Topic::new(&[2, 3], 1),
                Topic::new(&[3, 1], 2),
                Topic::new(&[2], 1),
            ],
        }
    }

    /// Returns an offline migration with unclean leader election for a partition on `replicas`.
    fn unclean(controllers: &[i32], replicas: &[i32]) -> Scenario {
        let mut scenario = Scenario::standard(Method::Offline);
        scenario.manifest = manifest(Method::Offline, 3, controllers);
        scenario.topics.push(Topic {
            allows_unclean_election: true,
            ..Topic::new(replicas, 1)
        });
        scenario
    }

    /// Returns an online migration in which brokers 1 and 2 share a partition, and brokers 3 and 4 another.
    fn two_pairs() -> Scenario {
        Scenario {
            manifest: manifest(Method::Online, 4, &CONTROLLERS[..1]),
            topics: vec![Topic::new(&[1, 2], 1), Topic::new(&[3, 4], 2)],
        }
    }

    /// Returns a random cluster that has a safe order.
    fn random(rng: &mut fastrand::Rng) -> Scenario {
        let method = if rng.bool() {
            Method::Offline
        } else {
            Method::Online
        };
        let brokers = rng.i32(1..=4);
        let combined = if method == Method::Offline {
            rng.i32(-3..=brokers.min(3)).max(0)
        } else {
            0
        };
        let dedicated = &CONTROLLERS[..rng.usize(usize::from(combined == 0)..=3)];
        let controllers: Vec<i32> = (1..=combined).chain(dedicated.iter().copied()).collect();
        let mut manifest = manifest(method, brokers, &controllers);
        upgrades::randomize(&mut manifest, rng);
        manifest.keeps_controllers = combined == 0 && rng.bool();
        if method == Method::Online && !manifest.keeps_controllers && rng.u8(..3) > 0 {
            manifest.controller_kind = ControllerKind::Apache;
        }
        let topic = |_| {
            let mut replicas: Vec<i32> = (1..=brokers).collect();
            rng.shuffle(&mut replicas);
            replicas.truncate(rng.usize(1..=3));
            let has_safe_order = replicas.iter().filter(|&&id| id <= combined).count() <= 1;
            Topic {
                allows_unclean_election: has_safe_order && rng.u8(..6) == 0,
                ..Topic::new(&replicas, rng.usize(1..=2))
            }
        };
        // A warning names at most five partitions.
        let topics = (0..5).map(topic).collect();
        Scenario { manifest, topics }
    }
}
