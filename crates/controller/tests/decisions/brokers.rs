//! Registrations, heartbeats, fencing and shutdown.

use std::time::Duration;

use kraft_bridge_controller::{Controller, ControllerSettings, fast_heartbeat_response};
use kraft_bridge_metadata::records::{
    BrokerRegistrationChangeRecord, ControlledShutdownChange, NewLeader, PartitionChangeRecord,
};
use kraft_bridge_protocol::rpc::{
    AllocateProducerIdsRequest, AnyRequest, AnyResponse, BrokerHeartbeatRequest, BrokerRegistrationRequest,
    ErrorCode, UnregisterBrokerRequest,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId, Offset, PartitionId, ProducerId, Uuid};

use crate::fixture::{CLUSTER, ControllerFixture, LEVEL, NEWEST, nodes, registration, topic};

const SESSION_TIMEOUT: Duration = Duration::from_secs(9);

#[test]
fn broker_stays_fenced_until_it_replays_its_registration() {
    let mut fixture = ControllerFixture::new(LEVEL, &[]);
    let epoch = fixture.register(registration(1, 1)).unwrap();
    assert_eq!(
        epoch,
        BrokerEpoch(10),
        "the epoch is the offset of the registration"
    );
    let early = fixture.heartbeat(1, epoch, |request| {
        request.current_metadata_offset = Offset(epoch.0 - 1)
    });
    assert!(early.is_fenced && !early.is_caught_up);
    let waiting = fixture.heartbeat(1, epoch, |request| request.want_fence = true);
    assert!(waiting.is_fenced && waiting.is_caught_up);
    let ready = fixture.heartbeat(1, epoch, |_| {});
    assert!(!ready.is_fenced && ready.is_caught_up);
}

#[test]
fn invalid_registrations_are_rejected() {
    type Change = fn(&mut BrokerRegistrationRequest);
    let cases: [(Change, ErrorCode); 9] = [
        (
            |request| request.cluster_id.push('x'),
            ErrorCode::InconsistentClusterId,
        ),
        (
            |request| request.is_migrating_zk_broker = true,
            ErrorCode::BrokerIdNotRegistered,
        ),
        (|request| request.log_dirs.clear(), ErrorCode::InvalidRegistration),
        (
            |request| request.log_dirs = vec![Uuid::LOST],
            ErrorCode::InvalidRegistration,
        ),
        (
            |request| request.log_dirs = vec![request.log_dirs[0]; 2],
            ErrorCode::InvalidRegistration,
        ),
        (
            |request| request.log_dirs = registration(1, 1).log_dirs,
            ErrorCode::InvalidRegistration,
        ),
        (
            |request| request.listeners[0].security_protocol = 9,
            ErrorCode::InvalidRegistration,
        ),
        (|request| request.features.clear(), ErrorCode::InvalidRegistration),
        (
            |request| request.features[0].max_version = LEVEL - 1,
            ErrorCode::UnsupportedVersion,
        ),
    ];
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    for (change, error) in cases {
        let mut request = registration(2, 1);
        change(&mut request);
        assert_eq!(fixture.register(request), Err(error));
    }
}

/// The broker was killed during a slow shutdown and restarted.
#[test]
fn broker_in_controlled_shutdown_can_reregister_immediately() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2]);
    fixture.create(topic("t", &[&[1]]));
    let first = fixture.epoch(1);
    let stopping = fixture.heartbeat(1, first, |request| request.want_shut_down = true);
    assert!(
        !stopping.should_shut_down,
        "no other replica can become the leader"
    );
    assert!(fixture.register(registration(1, 2)).is_ok());
}

#[test]
fn new_incarnation_is_rejected_while_the_old_one_is_active() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    let first = fixture.epoch(1);
    assert_eq!(
        fixture.register(registration(1, 2)),
        Err(ErrorCode::DuplicateBrokerRegistration)
    );
    fixture.heartbeat(1, first, |request| request.want_fence = true);
    let second = fixture.register(registration(1, 2)).unwrap();
    assert!(second > first);
    assert_eq!(
        fixture.heartbeat(1, first, |_| {}).error_code,
        ErrorCode::StaleBrokerEpoch
    );
}

#[test]
fn same_incarnation_reregisters_and_stays_unfenced() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    let epoch = fixture.epoch(1);
    let mut again = registration(1, 1);
    again.log_dirs.push(Uuid::from_u128(77_777));
    assert_eq!(fixture.register(again), Ok(epoch));
    let broker = &fixture.replica.brokers[&NodeId(1)];
    assert!(!broker.fenced);
    assert_eq!(broker.log_dirs.len(), 2);
}

#[test]
fn plain_heartbeat_takes_the_fast_path() {
    let fixture = ControllerFixture::new(NEWEST, &[1, 2]);
    let request = BrokerHeartbeatRequest {
        broker_id: NodeId(1),
        broker_epoch: fixture.epoch(1),
        current_metadata_offset: fixture.end,
        ..Default::default()
    };
    let failed = fixture.replica.brokers[&NodeId(1)].log_dirs.clone();
    let is_unchanged = |change: &dyn Fn(&mut BrokerHeartbeatRequest)| {
        let mut request = request.clone();
        change(&mut request);
        fast_heartbeat_response(&fixture.replica, &request).is_some()
    };
    assert!(is_unchanged(&|_| {}));
    assert!(!is_unchanged(&|request| request.broker_epoch = fixture.epoch(2)));
    assert!(!is_unchanged(&|request| request.want_fence = true));
    assert!(!is_unchanged(&|request| request.want_shut_down = true));
    assert!(!is_unchanged(&|request| request.offline_log_dirs = failed.clone()));
    assert!(!is_unchanged(
        &|request| request.cordoned_log_dirs = Some(failed.clone())
    ));
}

#[test]
fn expired_broker_is_fenced_and_loses_its_leaderships() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2]);
    fixture.create(topic("t", &[&[1, 2]]));
    fixture.create(topic("alone", &[&[1]]));
    fixture.wait(SESSION_TIMEOUT / 2);
    let epoch = fixture.epoch(2);
    fixture.heartbeat(2, epoch, |_| {});
    fixture.wait(SESSION_TIMEOUT / 2);
    assert!(fixture.replica.brokers[&NodeId(1)].fenced && !fixture.replica.brokers[&NodeId(2)].fenced);
    let shared = fixture.partition("t", 0);
    assert_eq!((shared.leader, &*shared.isr), (Some(NodeId(2)), &*nodes(&[2])));
    let alone = fixture.partition("alone", 0);
    assert_eq!(
        (alone.leader, &*alone.isr),
        (None, &*nodes(&[1])),
        "the last ISR member is kept"
    );

    let epoch = fixture.epoch(1);
    fixture.heartbeat(1, epoch, |_| {});
    assert_eq!(fixture.partition("alone", 0).leader, Some(NodeId(1)));
}

#[test]
fn controlled_shutdown_waits_for_other_brokers_to_catch_up() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2]);
    fixture.create(topic("t", &[&[1, 2]]));
    let (first, second) = (fixture.epoch(1), fixture.epoch(2));
    fixture.heartbeat(2, second, |_| {});
    let before = fixture.end;
    let started = fixture.heartbeat(1, first, |request| request.want_shut_down = true);
    assert!(!started.should_shut_down && !started.is_fenced);
    assert_eq!(fixture.partition("t", 0).leader, Some(NodeId(2)));
    assert!(fixture.replica.brokers[&NodeId(1)].in_controlled_shutdown);

    fixture.heartbeat(2, second, |request| request.current_metadata_offset = before);
    assert!(
        !fixture
            .heartbeat(1, first, |request| request.want_shut_down = true)
            .should_shut_down
    );
    fixture.heartbeat(2, second, |_| {});
    let done = fixture.heartbeat(1, first, |request| request.want_shut_down = true);
    assert!(done.should_shut_down && done.is_fenced);
}

/// Only the first of several batches was committed.
#[test]
fn new_controller_completes_an_interrupted_shutdown() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2]);
    fixture.create(topic("t", &[&[1, 2]]));
    fixture.create(topic("late", &[&[1, 2]]));
    let first = fixture.epoch(1);
    let stopping = BrokerRegistrationChangeRecord {
        broker_id: NodeId(1),
        broker_epoch: first,
        in_controlled_shutdown: ControlledShutdownChange::Begin,
        ..Default::default()
    };
    let leaderless = PartitionChangeRecord {
        topic_id: fixture.id("late"),
        partition_id: PartitionId(0),
        isr: Some(nodes(&[2]).into_iter().collect()),
        leader: NewLeader::Changed(None),
        ..Default::default()
    };
    fixture.replica.replay(stopping.into()).unwrap();
    fixture.replica.replay(leaderless.into()).unwrap();
    let settings = ControllerSettings {
        balance_interval: Some(SESSION_TIMEOUT / 3),
        ..ControllerSettings::new(NodeId(3001), CLUSTER)
    };
    let mut fixture = ControllerFixture {
        controller: Controller::new(settings, fixture.replica.clone(), fixture.end, fixture.now, 7),
        ..fixture
    };

    fixture.heartbeat(1, first, |request| request.want_shut_down = true);
    assert_eq!(fixture.partition("t", 0).leader, Some(NodeId(2)));
    assert_eq!(fixture.partition("late", 0).leader, None);
    fixture.wait(SESSION_TIMEOUT / 2);
    assert_eq!(fixture.partition("late", 0).leader, Some(NodeId(2)));
}

#[test]
fn broker_without_leaderships_shuts_down_immediately() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    let epoch = fixture.epoch(1);
    assert!(
        fixture
            .heartbeat(1, epoch, |request| request.want_shut_down = true)
            .should_shut_down
    );
}

#[test]
fn replicas_in_a_failed_directory_leave_the_isr() {
    let mut fixture = ControllerFixture::new(LEVEL, &[2]);
    let mut initial = registration(1, 1);
    let bad = Uuid::from_u128(500);
    initial.log_dirs.push(bad);
    let epoch = fixture.register(initial).unwrap();
    fixture.heartbeat(1, epoch, |_| {});
    fixture.create(topic("t", &[&[1, 2]]));
    fixture.assign(1, "t", 0, bad);

    let reply = fixture.heartbeat(1, epoch, |request| request.offline_log_dirs = vec![bad]);

    assert!(!reply.is_fenced);
    assert_eq!(
        fixture.replica.brokers[&NodeId(1)].log_dirs,
        registration(1, 1).log_dirs
    );
    let partition = fixture.partition("t", 0);
    assert_eq!(
        (partition.leader, &*partition.isr),
        (Some(NodeId(2)), &*nodes(&[2]))
    );
}

#[test]
fn unregistered_broker_is_removed_from_every_isr() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2]);
    fixture.create(topic("t", &[&[1, 2]]));
    let request = UnregisterBrokerRequest {
        broker_id: NodeId(1),
        ..Default::default()
    };
    let error = |reply| match reply {
        AnyResponse::UnregisterBroker(response) => response.error_code,
        reply => panic!("{reply:?}"),
    };
    let epoch = fixture.epoch(1);
    assert_eq!(
        error(fixture.send(AnyRequest::UnregisterBroker(request.clone()))),
        ErrorCode::None
    );
    assert_eq!(&*fixture.partition("t", 0).isr, &*nodes(&[2]));
    assert_eq!(
        fixture.heartbeat(1, epoch, |_| {}).error_code,
        ErrorCode::StaleBrokerEpoch
    );
    assert_eq!(
        error(fixture.send(AnyRequest::UnregisterBroker(request))),
        ErrorCode::BrokerIdNotRegistered
    );
}

#[test]
fn producer_ids_are_allocated_in_blocks_of_1000() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    let mut block = |broker_epoch| {
        let request = AllocateProducerIdsRequest {
            broker_id: NodeId(1),
            broker_epoch,
            ..Default::default()
        };
        match fixture.send(AnyRequest::AllocateProducerIds(request)) {
            AnyResponse::AllocateProducerIds(response) => (response.error_code, response.producer_id_start),
            reply => panic!("{reply:?}"),
        }
    };
    let epoch = BrokerEpoch(10);
    assert_eq!(block(epoch), (ErrorCode::None, ProducerId(0)));
    assert_eq!(block(epoch), (ErrorCode::None, ProducerId(1000)));
    assert_eq!(block(BrokerEpoch(9)).0, ErrorCode::StaleBrokerEpoch);
}

#[test]
fn idle_controller_writes_no_op_records() {
    let mut fixture = ControllerFixture::new(LEVEL, &[]);
    let before = fixture.end;
    fixture.wait(Duration::from_secs(5));
    assert_eq!(fixture.end.0 - before.0, 10);
}

#[test]
fn fencing_works_at_the_oldest_metadata_versions() {
    let mut fixture = ControllerFixture::new(5, &[1, 2]);
    fixture.create(topic("t", &[&[1, 2]]));
    fixture.fence(1);
    assert!(fixture.replica.brokers[&NodeId(1)].fenced);
    assert_eq!(fixture.partition("t", 0).leader, Some(NodeId(2)));
    fixture.unfence(1);
    assert!(!fixture.replica.brokers[&NodeId(1)].fenced);
}
