//! The releases that the brokers pass through, and those that a rollback returns to.

use itertools::{Itertools, iproduct};
use kraft_bridge_diagnostics::Code;
use kraft_bridge_health::Phase;
use kraft_bridge_plan::restart::RestartPoint;
use kraft_bridge_plan::sequencer::{Action, Check, Effect, Ending, Goal, Operation, Progress};
use kraft_bridge_plan::{Manifest, Method, Program, Stage, Upgrade};
use kraft_bridge_protocol::NodeId;

use super::Scenario;
use super::driver::Driver;
use super::runs::sample;

const UPGRADES: [Upgrade; 4] = [
    Upgrade::None,
    Upgrade::Reversible,
    Upgrade::Permanent,
    Upgrade::Separate,
];

/// Gives an online migration a random source release and order.
pub(super) fn randomize(manifest: &mut Manifest, rng: &mut fastrand::Rng) {
    if manifest.method == Method::Online {
        set_upgrade(manifest, rng.choice(UPGRADES).unwrap());
        (manifest.raises_protocol, manifest.upgrades_in_dual_write) = (rng.bool(), rng.bool());
    }
}

fn set_upgrade(manifest: &mut Manifest, upgrade: Upgrade) {
    let source = match upgrade {
        Upgrade::None => "3.9",
        Upgrade::Reversible | Upgrade::Permanent => "3.4",
        Upgrade::Separate => "2.8",
    };
    (manifest.upgrade, manifest.source_release) = (upgrade, source.to_owned());
}

fn direct(upgrade: Upgrade) -> Scenario {
    let mut scenario = Scenario::standard(Method::Online);
    set_upgrade(&mut scenario.manifest, upgrade);
    scenario.manifest.upgrades_in_dual_write = true;
    scenario
}

/// Returns the stages that broker 1 was started with.
fn stages(driver: &Driver) -> Vec<Stage> {
    let launches = driver.effects.iter().flat_map(|effect| match effect {
        Effect::Execute(Action::Start(launches)) => launches.as_slice(),
        _ => &[],
    });
    launches
        .filter(|launch| launch.node == NodeId(1))
        .map(|launch| launch.stage)
        .collect()
}

#[test]
fn all_restarts_of_brokers_precede_the_confirmation() {
    for upgrade in UPGRADES {
        let mut driver = Driver::new(&direct(upgrade), 1);
        let expected =
            &[Stage::Upgrade, Stage::Migration, Stage::Final][usize::from(upgrade != Upgrade::Separate)..];
        for answer in [false, true] {
            driver.answer = answer;
            assert_eq!(
                matches!(driver.finish(Goal::Migrate), Ending::Migrated { .. }),
                answer
            );
            assert_eq!(stages(&driver), expected);
        }
    }
}

#[test]
fn broker_that_already_runs_3_9_is_not_upgraded() {
    let mut scenario = direct(Upgrade::Separate);
    // The model then reports the newest release that the old program can be.
    scenario.manifest.is_source_release_exact = false;
    let mut driver = Driver::new(&scenario, 1);
    driver.finish(Goal::Migrate);
    assert_eq!(stages(&driver), [Stage::Migration, Stage::Final]);
}

#[test]
fn rollback_after_a_failed_start_returns_to_the_oldest_safe_release() {
    let (old, bridge) = (Program::KafkaOld, Program::KafkaBridge);
    let cases = [
        (Upgrade::Separate, 2, Stage::Upgrade, old),
        (Upgrade::Separate, 3000, Stage::Migration, old),
        (Upgrade::Separate, 2, Stage::Migration, bridge),
        (Upgrade::Separate, 2, Stage::Kraft, bridge),
        (Upgrade::Permanent, 2, Stage::Migration, old),
        (Upgrade::Permanent, 2, Stage::Final, bridge),
        (Upgrade::Reversible, 2, Stage::Final, old),
        (Upgrade::None, 2, Stage::Final, old),
    ];
    for ((upgrade, node, stage, expected), seed) in iproduct!(cases, 0..5) {
        let mut scenario = direct(upgrade);
        scenario.manifest.upgrades_in_dual_write = stage != Stage::Kraft;
        let mut driver = Driver::new(&scenario, seed);
        driver.cluster.broken = Some((NodeId(node), stage));
        let (problem, can_roll_back) = driver.fail(Goal::Migrate);
        assert!(problem.starts_with("timed out") && can_roll_back, "{problem}");

        assert_eq!(driver.finish(Goal::RollBack), Ending::RolledBack);

        let programs = driver
            .cluster
            .processes
            .values()
            .map(|process| process.launch.program);
        assert_eq!(
            programs.dedup().collect_vec(),
            [expected],
            "{upgrade:?} {stage:?}"
        );
    }
}

#[test]
fn rollback_keeps_a_raised_protocol_version() {
    let mut scenario = direct(Upgrade::None);
    scenario.manifest.raises_protocol = true;
    let mut driver = Driver::paused(&scenario);
    assert_eq!(driver.finish(Goal::RollBack), Ending::RolledBack);
    assert_eq!(stages(&driver), [Stage::Migration, Stage::Rollback]);
}

#[test]
fn topic_configs_are_checked_before_the_first_start_of_the_target_release() {
    let mut driver = Driver::new(&direct(Upgrade::None), 1);
    for with_batches in [false, true] {
        driver.failing_check = Some(Check::TopicConfigs { with_batches });
        assert!(driver.fail(Goal::Migrate).0.starts_with("TopicConfigs"));
    }
    assert!(
        driver
            .cluster
            .processes
            .values()
            .all(|process| process.launch.stage == Stage::Migration)
    );

    assert_eq!(driver.clone().finish(Goal::RollBack), Ending::RolledBack);
    driver.failing_check = None;
    driver.assert_migrates();
}

#[test]
fn rollback_from_the_target_release_checks_the_transactions() {
    let mut driver = Driver::paused(&direct(Upgrade::None));
    driver.guards.transactions.exposed_at = Some(RestartPoint::Rolling);
    driver.assert_blocks(Goal::RollBack, Code::TransactionInProgress);
    driver.guards.transactions.exposed_at = None;
    driver.assert_migrates();
    assert_eq!(stages(&driver), []);
}

#[test]
fn order_can_change_during_dual_write() {
    let mut driver = Driver::new(&direct(Upgrade::None), 1);
    driver.kill_before = Some(|effect| *effect == Effect::Execute(Action::Cluster(Operation::CheckTarget)));
    assert_eq!(driver.run(Goal::Migrate), Ok(None));

    driver.cluster.manifest.upgrades_in_dual_write = false;

    driver.assert_migrates();
    assert_eq!(stages(&driver), [Stage::Migration, Stage::Kraft, Stage::Final]);
}

#[test]
fn stalled_leader_is_restarted_even_if_the_run_is_killed() {
    let scenario = direct(Upgrade::None);
    let is_repair = |it: &Effect| matches!(it, Effect::Report(Progress::Warning(text)) if text.contains("restarting it now"));
    for (base, goal, phase) in [
        (Driver::new(&scenario, 1), Goal::Migrate, Phase::DualWrite),
        (Driver::paused(&scenario), Goal::RollBack, Phase::RolledBack),
    ] {
        let mut repairs = 0;
        for leader in [1, 2, 3].map(NodeId) {
            let mut stalled = base.clone();
            stalled.cluster.stalled = Some((leader, phase));
            let mut whole = stalled.clone();
            whole.assert_reaches(goal);
            let Some(index) = whole
                .effects
                .iter()
                .positions(is_repair)
                .at_most_one()
                .ok()
                .unwrap()
            else {
                continue;
            };
            repairs += 1;
            for kill in sample(index..whole.effects.len().min(index + 30)) {
                let mut driver = stalled.clone();
                driver.kills = vec![kill];
                assert_eq!(driver.run(goal), Ok(None));
                driver.assert_reaches(goal);
            }
        }
        assert!(repairs > 0);
    }
}

#[test]
fn stalled_leader_is_not_stopped_for_an_unclean_election() {
    let mut scenario = direct(Upgrade::None);
    scenario
        .topics
        .iter_mut()
        .for_each(|it| it.allows_unclean_election = true);
    let endings = [1, 2, 3].map(|leader| {
        let mut driver = Driver::paused(&scenario);
        driver.cluster.stalled = Some((NodeId(leader), Phase::RolledBack));
        let ending = driver.run(Goal::RollBack);
        assert_eq!(driver.cluster.violation, None);
        format!("{ending:?}")
    });
    assert!(
        endings.concat().contains("unclean.leader.election.enable=false"),
        "{endings:?}"
    );
}
