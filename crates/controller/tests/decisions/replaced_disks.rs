//! Brokers that restart without the disk that held a partition's last in-sync replica.

use std::time::Duration;

use kraft_bridge_metadata::records::LeaderRecovery;
use kraft_bridge_protocol::rpc::BrokerRegistrationRequest;
use kraft_bridge_protocol::{BrokerEpoch, NodeId, Uuid};

use crate::fixture::{ControllerFixture, LEVEL, configured, nodes, registration, topic};

const NEW_DISK: Uuid = Uuid::from_u128(5_000_000);
const FAILING_DISK: Uuid = Uuid::from_u128(5_000_001);
const OTHER_DISK: Uuid = Uuid::from_u128(5_000_002);

/// Creates a partition on brokers 1 and 2, then fences broker 1 while it is the sole ISR member.
fn leaderless(mut fixture: ControllerFixture) -> ControllerFixture {
    fixture.create(topic("t", &[&[1, 2]]));
    fixture.alter("t", 1, &[1], |_| {});
    fixture.fence(1);
    assert_eq!(fixture.partition("t", 0).leader, None);
    fixture
}

/// Returns a new incarnation of broker 1 whose only disk was replaced.
fn on_new_disk() -> BrokerRegistrationRequest {
    BrokerRegistrationRequest {
        log_dirs: vec![NEW_DISK],
        previous_broker_epoch: BrokerEpoch(-1),
        ..registration(1, 2)
    }
}

/// Fails the one of broker 1's two disks that holds its leader replica. The broker then shuts down cleanly
/// and restarts with only the other disk.
fn lose_disk_of_leader(fixture: &mut ControllerFixture, isr: &[i32]) {
    lead_on_failing_disk(fixture, isr);
    let epoch = fixture.epoch(1);
    fixture.heartbeat(1, epoch, |request| request.offline_log_dirs = vec![FAILING_DISK]);
    restart_without_disk(fixture);
}

fn lead_on_failing_disk(fixture: &mut ControllerFixture, isr: &[i32]) {
    fixture.join_as(BrokerRegistrationRequest {
        log_dirs: vec![FAILING_DISK, OTHER_DISK],
        ..registration(1, 1)
    });
    let min_isr = isr.len().to_string();
    fixture.create(configured(
        topic("t", &[&[1, 2]]),
        "min.insync.replicas",
        &min_isr,
    ));
    fixture.assign(1, "t", 0, FAILING_DISK);
    fixture.alter("t", 1, isr, |_| {});
}

/// Restarts broker 1 cleanly, with the failed disk removed from its configuration.
fn restart_without_disk(fixture: &mut ControllerFixture) {
    let previous_broker_epoch = fixture.epoch(1);
    let stop = fixture.heartbeat(1, previous_broker_epoch, |request| request.want_shut_down = true);
    assert!(stop.should_shut_down);
    fixture.join_as(BrokerRegistrationRequest {
        log_dirs: vec![OTHER_DISK],
        previous_broker_epoch,
        ..registration(1, 3)
    });
}

fn leader(fixture: &ControllerFixture) -> Option<i32> {
    fixture.partition("t", 0).leader.map(|id| id.0)
}

#[test]
fn lagging_replica_is_elected_instead_of_an_empty_one() {
    let without_elr = |brokers: &[i32]| ControllerFixture::new(LEVEL, brokers);
    for new_fixture in [
        &without_elr,
        &ControllerFixture::with_elr as &dyn Fn(&[i32]) -> ControllerFixture,
    ] {
        for is_unfenced in [false, true] {
            let mut fixture = leaderless(new_fixture(&[1, 2]));
            fixture.register(on_new_disk()).unwrap();
            if is_unfenced {
                fixture.unfence(1);
            }
            assert_eq!(leader(&fixture), None);
            fixture.assign(1, "t", 0, NEW_DISK);
            let partition = fixture.partition("t", 0);
            assert_eq!(
                (partition.leader, &*partition.isr, partition.recovery),
                (Some(NodeId(2)), &*nodes(&[2]), LeaderRecovery::Recovering)
            );
            assert_eq!(partition.directories[0], NEW_DISK);
        }
    }
}

#[test]
fn empty_replica_is_elected_if_no_other_is_alive() {
    let mut fixture = leaderless(ControllerFixture::new(LEVEL, &[1, 2]));
    fixture.fence(2);
    fixture.join_as(on_new_disk());
    fixture.assign(1, "t", 0, NEW_DISK);
    assert_eq!(leader(&fixture), Some(1));
}

#[test]
fn replica_moved_during_a_clean_shutdown_is_elected() {
    // Without ELR, a new controller cannot infer the clean shutdown from the log.
    for (fixture, fails_over) in [
        (ControllerFixture::new(LEVEL, &[1, 2]), false),
        (ControllerFixture::with_elr(&[1, 2]), false),
        (ControllerFixture::with_elr(&[1, 2]), true),
    ] {
        let mut fixture = leaderless(fixture);
        let previous_broker_epoch = fixture.epoch(1);
        fixture.join_as(BrokerRegistrationRequest {
            previous_broker_epoch,
            ..on_new_disk()
        });
        if fails_over {
            fixture = fixture.fail_over();
        }
        fixture.assign(1, "t", 0, NEW_DISK);
        assert_eq!(leader(&fixture), Some(1));
    }
}

/// The broker may shut down again before it has reported its new directory assignments.
#[test]
fn moved_replica_is_elected_after_two_clean_shutdowns() {
    let mut fixture = leaderless(ControllerFixture::new(LEVEL, &[1, 2]));
    for _ in 0..2 {
        let previous_broker_epoch = fixture.epoch(1);
        fixture.heartbeat(1, previous_broker_epoch, |request| request.want_shut_down = true);
        fixture.join_as(BrokerRegistrationRequest {
            previous_broker_epoch,
            incarnation_id: Uuid::from_u128(previous_broker_epoch.0.unsigned_abs().into()),
            ..on_new_disk()
        });
    }
    fixture.assign(1, "t", 0, NEW_DISK);
    assert_eq!(leader(&fixture), Some(1));
}

#[test]
fn recreated_replica_is_not_elected_after_a_clean_shutdown() {
    for mut fixture in [
        ControllerFixture::new(LEVEL, &[2]),
        ControllerFixture::with_elr(&[2]),
    ] {
        lose_disk_of_leader(&mut fixture, &[1]);
        assert_eq!(leader(&fixture), None);
        fixture.assign(1, "t", 0, OTHER_DISK);
        assert_eq!(leader(&fixture), Some(2));
    }
}

/// The broker starts without the disk, then restarts with the disk removed from its configuration.
#[test]
fn recreated_replica_is_not_elected_if_disk_failed_at_startup() {
    for mut fixture in [
        ControllerFixture::new(LEVEL, &[2]),
        ControllerFixture::with_elr(&[2]),
    ] {
        lead_on_failing_disk(&mut fixture, &[1]);
        fixture.fence(1);
        fixture.join_as(BrokerRegistrationRequest {
            log_dirs: vec![OTHER_DISK],
            previous_broker_epoch: BrokerEpoch(-1),
            ..registration(1, 2)
        });
        restart_without_disk(&mut fixture);
        assert_eq!(leader(&fixture), None);
        fixture.assign(1, "t", 0, OTHER_DISK);
        assert_eq!(leader(&fixture), Some(2));
    }
}

/// A disk repair can span controller failovers.
#[test]
fn recreated_replica_is_not_elected_after_a_failover() {
    for mut fixture in [
        ControllerFixture::new(LEVEL, &[2]),
        ControllerFixture::with_elr(&[2]),
    ] {
        lead_on_failing_disk(&mut fixture, &[1]);
        let epoch = fixture.epoch(1);
        fixture.heartbeat(1, epoch, |request| request.offline_log_dirs = vec![FAILING_DISK]);
        let mut fixture = fixture.fail_over();
        restart_without_disk(&mut fixture);
        let mut fixture = fixture.fail_over();
        fixture.assign(1, "t", 0, OTHER_DISK);
        assert_eq!(leader(&fixture), Some(2));
    }
}

/// A broker reports its directory assignments after log recovery, which may outlast its session.
#[test]
fn recreated_replica_is_not_elected_after_session_expiry() {
    let mut fixture = leaderless(ControllerFixture::new(LEVEL, &[1, 2]));
    fixture.register(on_new_disk()).unwrap();
    fixture.wait(Duration::from_secs(10));
    fixture.unfence(2);
    fixture.unfence(1);
    fixture.assign(1, "t", 0, NEW_DISK);
    assert_eq!(leader(&fixture), Some(2));
}

#[test]
fn recreated_replica_is_not_in_the_elr_until_it_catches_up() {
    let mut fixture = ControllerFixture::with_elr(&[2]);
    lose_disk_of_leader(&mut fixture, &[1, 2]);
    fixture.assign(1, "t", 0, OTHER_DISK);
    fixture.fence(2);
    assert_eq!(leader(&fixture), None);
    assert_eq!(fixture.partition("t", 0).eligible_leader_replicas(), nodes(&[2]));
}

#[test]
fn unmounted_disk_does_not_trigger_an_unclean_election() {
    let mut fixture = leaderless(ControllerFixture::new(LEVEL, &[1, 2]));
    fixture.join_as(on_new_disk());
    assert_eq!(leader(&fixture), None);
    fixture.fence(1);
    fixture.join_as(registration(1, 3));
    assert_eq!(leader(&fixture), Some(1));
}
