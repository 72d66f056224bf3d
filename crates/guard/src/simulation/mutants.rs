//! Shows that the invariants can fail, by corrupting what the sequencer observes or requests.

use kraft_bridge_health::PartitionHealth;
use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::{
    Action, Effect, Ending, Goal, Group, Observation, Operation, Progress, Task,
};

use super::actions::Violation;
use super::cluster::Topic;
use super::driver::{Driver, Mutant};
use super::runs::METHODS;
use super::{CONTROLLERS, Scenario};

fn assert_detected(scenario: &Scenario, mutate: impl Fn(&mut Mutant), expected: &Violation) {
    let mut others = Vec::new();
    for seed in 0..20 {
        let mut driver = Driver::new(scenario, seed);
        mutate(&mut driver.mutant);
        match driver.complete(Goal::Migrate) {
            Err(violation) if violation == *expected => return,
            result => others.extend(result.err()),
        }
    }
    panic!("{expected:?} is not in {others:?}");
}

fn partitions(observation: &mut Observation) -> impl Iterator<Item = &mut PartitionHealth> {
    let health = observation.health.iter_mut();
    health.flat_map(|health| health.partitions.iter_mut().flatten())
}

#[test]
fn wrong_effects_violate_the_invariants() {
    let check = |method, expected, mutate: fn(Effect) -> Vec<Effect>| {
        let scenario = Scenario::standard(method);
        assert_detected(&scenario, |it| it.effects = Some(mutate), &expected);
    };
    for method in METHODS {
        check(method, Violation::MissingWarning, |effect| match effect {
            Effect::Report(Progress::Warning(_)) => vec![],
            other => vec![other],
        });
        check(method, Violation::Unconfirmed, |effect| match effect {
            Effect::Confirm(_) => vec![Effect::Confirm("Continue?".to_owned())],
            other => vec![other],
        });
        check(method, Violation::DoubleStart, |effect| match effect {
            Effect::Execute(Action::Start(_)) => vec![effect.clone(), effect],
            other => vec![other],
        });
        check(method, Violation::FalseSuccess, |effect| match effect {
            Effect::Confirm(_) => vec![Effect::Exit(Ending::RolledBack)],
            other => vec![other],
        });
    }
    check(
        Method::Offline,
        Violation::UnpreparedStart,
        |effect| match effect {
            Effect::Execute(Action::Run(Task::Prepare, nodes)) => {
                vec![Effect::Execute(Action::Run(Task::Prepare, nodes[1..].to_vec()))]
            }
            other => vec![other],
        },
    );
    check(
        Method::Offline,
        Violation::RunningProcess,
        |effect| match effect {
            Effect::Execute(Action::Stop(_)) => {
                vec![Effect::Execute(Action::Cluster(Operation::Capture)), effect]
            }
            other => vec![other],
        },
    );
    check(Method::Online, Violation::WrongPhase, |effect| match effect {
        Effect::Confirm(_) => vec![Effect::Execute(Action::Cluster(Operation::Rollback)), effect],
        other => vec![other],
    });
    check(Method::Online, Violation::LostMajority, |effect| match effect {
        Effect::Execute(Action::Stop(nodes)) if CONTROLLERS.contains(&nodes[0].0) => {
            let controllers = Group::Controllers.ids(&Scenario::standard(Method::Online).manifest);
            vec![Effect::Execute(Action::Stop(controllers))]
        }
        other => vec![other],
    });
}

#[test]
fn wrong_observations_violate_the_invariants() {
    let check = |scenario: &Scenario, expected, mutate: fn(&mut Observation)| {
        assert_detected(scenario, |it| it.observations = Some(mutate), &expected);
    };
    let online = Scenario::standard(Method::Online);
    check(&online, Violation::AvoidableOutage, |observation| {
        partitions(observation).for_each(|partition| partition.isr = partition.replicas.clone());
    });
    let tolerant = Scenario {
        topics: vec![Topic::new(&[1, 2, 3], 1)],
        ..online.clone()
    };
    check(&tolerant, Violation::OverlappingRestart, |observation| {
        partitions(observation).for_each(|partition| partition.isr = partition.replicas.clone());
    });
    check(&online, Violation::MissingParity, |observation| {
        observation
            .migration
            .iter_mut()
            .for_each(|state| state.parity_problem = None);
    });
    check(
        &Scenario::unclean(&CONTROLLERS, &[1, 2, 3]),
        Violation::UncleanElection,
        |observation| {
            partitions(observation).for_each(|partition| partition.allows_unclean_election = false);
        },
    );
}
