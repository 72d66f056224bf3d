//! Clusters that were changed without the plan, and journals that do not fit it.

use kraft_bridge_health::{BrokerMode, Phase};
use kraft_bridge_plan::sequencer::{Ending, Goal, Launch, Rejection, Setup, position};
use kraft_bridge_plan::{Method, Program, Stage};
use kraft_bridge_protocol::NodeId;

use super::cluster::Session;
use super::driver::{Driver, Fault};
use super::runs::{METHODS, REVERT, migrated};
use super::{CONTROLLERS, Scenario};

/// Asserts that a run fails with `expected` before any action. Returns whether a rollback is possible.
fn assert_rejected(driver: &mut Driver, goal: Goal, expected: &str) -> bool {
    driver.effects.clear();
    let (problem, can_roll_back) = driver.fail(goal);
    assert!(problem.contains(expected), "{problem}");
    assert_eq!(driver.executed().next(), None);
    can_roll_back
}

#[test]
fn other_clusters_are_rejected() {
    let driver = Driver::standard(Method::Online);

    let mut other = driver.clone();
    other.mutant.observations = Some(|observation| observation.cluster_id = Some("cluster-b".to_owned()));
    assert_rejected(&mut other, Goal::Migrate, "the cluster id is cluster-b");

    let mut grown = driver.clone();
    let (mode, expires_at) = (BrokerMode::Zookeeper, None);
    grown
        .cluster
        .sessions
        .insert(NodeId(7), Session { mode, expires_at });
    assert_rejected(&mut grown, Goal::Migrate, "not in the plan (broker 7)");

    let mut migrating = Driver::paused(&Scenario::standard(Method::Online));
    migrating.journal.clear();
    migrating.cluster.manifest.method = Method::Offline;
    assert_rejected(&mut migrating, Goal::Migrate, "with another method");
}

#[test]
fn manual_finalization_can_only_be_completed() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Online));
    driver.cluster.phase = Phase::Finalized;
    assert_eq!(driver.run(Goal::RollBack), Err(Rejection::PastRollback));
    driver.assert_migrates();
}

#[test]
fn manual_rollback_can_only_be_completed() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Online));
    for node in [1, 2, 3].map(NodeId) {
        let (program, stage) = (Program::KafkaOld, Stage::Migration);
        driver.cluster.kill(node);
        driver.cluster.boot(Launch { node, program, stage });
    }
    driver.cluster.phase = Phase::RolledBack;
    driver.advance(60_000);
    assert!(assert_rejected(
        &mut driver,
        Goal::Migrate,
        "rolled back without this plan"
    ));
    assert_eq!(driver.finish(Goal::RollBack), Ending::RolledBack);
}

#[test]
fn broker_in_zookeeper_mode_invalidates_the_capture_permanently() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Offline));
    driver.cluster.boot(Setup::ORIGINAL.launch(NodeId(2)));
    driver.advance(60_000);
    assert!(assert_rejected(&mut driver, Goal::Migrate, "broker 2 ran again"));

    let mut stopped = driver.clone();
    stopped.cluster.kill(NodeId(2));
    assert!(matches!(
        stopped.run(Goal::Migrate),
        Err(Rejection::CaptureInvalid(_))
    ));

    assert_eq!(driver.finish(Goal::RollBack), Ending::RolledBack);
    driver.assert_migrates();
}

#[test]
fn broker_in_kraft_mode_rules_out_an_offline_rollback() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Offline));
    let (node, program, stage) = (NodeId(2), Program::KafkaNew, Stage::Final);
    driver.cluster.boot(Launch { node, program, stage });
    driver.advance(60_000);
    assert_eq!(driver.run(Goal::RollBack), Err(Rejection::PastRollback));
}

#[test]
fn journal_rules_out_goals() {
    let mut driver = Driver::paused(&Scenario::standard(Method::Offline));
    let mut rolling_back = driver.clone();
    rolling_back.faults.insert(driver.actions + 1, Fault::FailBefore);
    rolling_back.fail(Goal::RollBack);
    assert_eq!(
        rolling_back.run(Goal::Migrate),
        Err(Rejection::RollbackInProgress)
    );

    driver.finish(Goal::Migrate);
    assert_eq!(driver.run(Goal::RollBack), Err(Rejection::PastRollback));
}

#[test]
fn journal_must_fit_the_manifest() {
    let Driver { cluster, journal, .. } = Driver::paused(&Scenario::standard(Method::Offline));
    let line = |manifest, journal| match position(manifest, journal) {
        Err(Rejection::Journal { line, .. }) => Some(line),
        _ => None,
    };
    let online = Scenario::standard(Method::Online).manifest;
    let without_preflight = [&journal[..1], &journal[4..]].concat();
    assert_eq!(line(&cluster.manifest, &journal), None);
    assert_eq!(line(&online, &journal), Some(1));
    assert_eq!(line(&cluster.manifest, &journal[1..]), Some(1));
    assert_eq!(line(&cluster.manifest, &without_preflight), Some(4));
}

#[test]
fn broker_with_a_lost_replica_is_not_started_automatically() {
    let mut scenario = Scenario::standard(Method::Offline);
    scenario
        .manifest
        .accepted
        .push("replica-in-sync-missing@/data/orders-0".parse().unwrap());
    let rejection = Driver::new(&scenario, 1).run(Goal::Migrate);
    assert!(matches!(rejection, Err(Rejection::Unsupported(_))));
}

#[test]
fn rollback_without_a_journal_reverts_what_the_cluster_shows() {
    for scenario in METHODS.map(Scenario::standard) {
        assert_eq!(
            Driver::new(&scenario, 1).finish(Goal::RollBack),
            Ending::RolledBack
        );
        let mut driver = Driver::paused(&scenario);
        driver.journal.clear();
        assert_eq!(driver.finish(Goal::RollBack), Ending::RolledBack);
    }
}

#[test]
fn rollback_without_a_journal_first_starts_the_replica_that_stopped_last() {
    let mut driver = Driver::paused(&Scenario::unclean(&CONTROLLERS, &[1, 2, 3]));
    driver.journal.clear();
    assert_eq!(driver.finish(Goal::RollBack), Ending::RolledBack);
    assert!(driver.transcript().contains("start 1,"));
}

#[test]
fn reverted_brokers_are_not_restarted_with_an_outdated_quorum() {
    for keeps_journal in [false, true] {
        let mut driver = migrated(&Scenario::standard(Method::Online));
        driver.journal.retain(|_| keeps_journal);
        for node in [1, 2, 3].map(NodeId) {
            driver.cluster.kill(node);
            driver.cluster.boot(Setup::ORIGINAL.launch(node));
        }
        driver.advance(60_000);
        driver.mutant.observations = Some(|observation| observation.zookeeper_controller = Some(NodeId(1)));
        assert_rejected(&mut driver, Goal::Migrate, "the quorum's metadata is out of date");
    }
}

#[test]
fn complete_journal_is_no_proof_of_success() {
    let mut driver = migrated(&Scenario::standard(Method::Online));
    let journal = driver.journal.clone();
    driver.finish(REVERT);
    driver.journal = journal;
    assert_rejected(&mut driver, Goal::Migrate, "if the cluster was reverted");
}
