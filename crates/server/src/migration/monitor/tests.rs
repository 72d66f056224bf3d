//! Tests that a broker is shown as safe to restart only on current and complete data.

use kraft_bridge_diagnostics::{Blocker, BlockerCode};
use kraft_bridge_health::{BrokerMode, LiveBroker, PartitionHealth};

use super::*;

const EPOCH: Epoch = Epoch(3);

/// Returns three brokers in `mode` and one partition with `min.insync.replicas=2`.
fn cluster(mode: BrokerMode, replicas: &[i32], isr: &[i32]) -> ClusterHealth {
    let ids = |ids: &[i32]| ids.iter().copied().map(NodeId).collect();
    let broker = LiveBroker {
        host: "host".to_owned(),
        rack: None,
        mode,
        version: None,
    };
    ClusterHealth {
        brokers: [1, 2, 3].map(|id| (NodeId(id), broker.clone())).into(),
        partitions: Some(vec![PartitionHealth {
            name: "orders-0".to_owned(),
            replicas: ids(replicas),
            isr: ids(isr),
            leader: Some(NodeId(1)),
            min_isr: 2,
            allows_unclean_election: false,
            ..PartitionHealth::default()
        }]),
    }
}

fn healthy(phase: Phase) -> Option<HealthSummary> {
    HealthSummary::new(
        &cluster(BrokerMode::Zookeeper, &[1, 2, 3], &[1, 2, 3]),
        phase,
        None,
    )
}

fn origin(phase: MigrationPhase) -> Origin {
    Origin {
        epoch: EPOCH,
        phase,
        read_at: Duration::ZERO,
    }
}

fn status(phase: MigrationPhase) -> OnlineMigrationResponse {
    OnlineMigrationResponse {
        phase,
        is_shadowing: phase == MigrationPhase::PreMigration,
        live_zookeeper_brokers: [1, 2, 3].map(NodeId).into(),
        ..Default::default()
    }
}

#[test]
fn advice_depends_on_replicas_and_modes() {
    let broker = NodeId(1);
    let partitions = "1 partition (orders-0)".to_owned();
    let reason = "broker 2 has 0 of 1 replicas in sync".to_owned();
    let all = &[1, 2, 3][..];
    for (mode, replicas, isr, expected, counts) in [
        (
            BrokerMode::Migration,
            all,
            all,
            RestartAdvice::Safe { broker },
            (0, 0),
        ),
        (
            BrokerMode::Migration,
            &[1, 2],
            &[1, 2],
            RestartAdvice::Disruptive { broker, partitions },
            (0, 0),
        ),
        (
            BrokerMode::Migration,
            all,
            &[1],
            RestartAdvice::Wait { reason },
            (1, 1),
        ),
        (BrokerMode::Kraft, all, all, RestartAdvice::Complete, (0, 0)),
    ] {
        let summary = HealthSummary::new(&cluster(mode, replicas, isr), Phase::DualWrite, None).unwrap();
        assert_eq!(summary.restart, expected);
        assert_eq!(
            (
                summary.partitions.under_replicated,
                summary.partitions.under_min_isr
            ),
            counts
        );
    }
}

#[test]
fn old_sample_is_never_safe() {
    let reason = |age| {
        reason_to_wait(
            &healthy(Phase::Shadow).unwrap(),
            age,
            &status(MigrationPhase::PreMigration),
        )
    };
    assert_eq!(reason(AGE_MAX), None);
    assert_eq!(
        reason(Duration::from_secs(21)).unwrap(),
        "the replicas were last read 21 s ago"
    );
}

#[test]
fn healthy_sample_is_not_safe_if_the_status_has_a_problem() {
    use MigrationPhase::{Migration, PreMigration};
    type Change = fn(&mut OnlineMigrationResponse);
    let cases: [(MigrationPhase, Change, &str); 6] = [
        (PreMigration, |it| it.is_shadowing = false, "is paused"),
        (
            PreMigration,
            |it| it.live_zookeeper_brokers.truncate(2),
            "broker 3 is down",
        ),
        (
            Migration,
            |it| it.fenced_brokers.push(NodeId(2)),
            "broker 2 is down",
        ),
        (
            Migration,
            |it| it.brokers_pending_ack.push(NodeId(2)),
            "not acknowledged",
        ),
        (Migration, |it| it.parity_problem = Some(String::new()), "parity"),
        (
            Migration,
            |it| {
                it.blockers
                    .push(Blocker::new(BlockerCode::ZookeeperUnreachable, "").into())
            },
            "is blocked",
        ),
    ];
    for (phase, change, expected) in cases {
        let (summary, mut status) = (healthy(Phase::DualWrite).unwrap(), status(phase));
        assert_eq!(reason_to_wait(&summary, Duration::ZERO, &status), None);
        change(&mut status);
        let reason = reason_to_wait(&summary, Duration::ZERO, &status).unwrap();
        assert!(reason.contains(expected), "{reason}");
    }
}

#[test]
fn sample_of_another_epoch_or_phase_is_not_shown() {
    let monitor = HealthMonitor::new(Clock::start(), StaticConfig::default());
    monitor.state.lock().due = Some(Duration::ZERO);
    monitor.sample_if_due(origin(MigrationPhase::PreMigration), || healthy(Phase::Shadow));
    let shadow = status(MigrationPhase::PreMigration);
    assert!(monitor.view(EPOCH, &shadow).is_some());
    assert!(monitor.view(Epoch(4), &shadow).is_none());
    assert!(monitor.view(EPOCH, &status(MigrationPhase::RolledBack)).is_none());
}

#[test]
fn no_sample_is_taken_before_it_is_due() {
    let monitor = HealthMonitor::new(Clock::start(), StaticConfig::default());
    for due in [None, Some(Duration::MAX)] {
        monitor.state.lock().due = due;
        monitor.sample_if_due(origin(MigrationPhase::Migration), || panic!("sampled at {due:?}"));
    }
}

#[test]
fn stopped_leader_keeps_its_location_and_its_partition_is_offline() {
    let monitor = HealthMonitor::new(Clock::start(), StaticConfig::default());
    let sample = |health: &ClusterHealth, location: Option<&Location>| {
        monitor.state.lock().due = Some(Duration::ZERO);
        monitor.sample_if_due(origin(MigrationPhase::PreMigration), || {
            Some(HealthSummary::new(health, Phase::Shadow, None)?.with_locations(|_| location.cloned()))
        });
        monitor
            .view(EPOCH, &status(MigrationPhase::PreMigration))
            .unwrap()
            .summary
    };
    let location = Location {
        host: "b1".to_owned(),
        rack: Some("east".to_owned()),
    };
    let mut health = cluster(BrokerMode::Zookeeper, &[1], &[1]);
    assert_eq!(sample(&health, Some(&location)).offline, 0);

    health.brokers.remove(&NodeId(1));
    let summary = sample(&health, None);

    assert_eq!(summary.offline, 1);
    assert_eq!(summary.location(NodeId(1)), Some(location));
}
