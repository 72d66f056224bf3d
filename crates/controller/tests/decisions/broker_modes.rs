//! Brokers that are restarted from ZooKeeper mode into KRaft mode during a migration.

use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ErrorCode, SupportedFeature};
use kraft_bridge_protocol::{LeaderEpoch, NodeId, Uuid};

use crate::fixture::{ControllerFixture, LEVEL, Permissions, registration, topic};
use crate::migration::{zk_registration, zk_topic};

#[test]
fn broker_mode_must_match_the_migration_state() {
    let rejected = Err(ErrorCode::BrokerIdNotRegistered);
    let mut disabled = ControllerFixture::new(LEVEL, &[]);
    assert_eq!(disabled.register(zk_registration(1, 1)), rejected);

    let mut fixture = ControllerFixture::pre_migration(&[1]);
    assert!(fixture.replica.brokers[&NodeId(1)].is_migrating_zk_broker);
    assert_eq!(
        fixture.register(registration(2, 1)),
        rejected,
        "KRaft brokers cannot register before the copy"
    );
    let mut other_level = zk_registration(2, 1);
    other_level.features = vec![SupportedFeature::new("metadata.version", LEVEL + 1, LEVEL + 1)];
    assert_eq!(fixture.register(other_level), Err(ErrorCode::UnsupportedVersion));
    let mut unreachable = zk_registration(2, 1);
    unreachable.listeners[0].name = "EXTERNAL".to_owned();
    assert_eq!(fixture.register(unreachable), Err(ErrorCode::InvalidRegistration));

    fixture.copy([]).unwrap();
    fixture.join(2);
    fixture.join_as(zk_registration(3, 1));
    fixture.unregister_broker(1);
    fixture.unregister_broker(3);
    fixture.finalize().unwrap();
    assert_eq!(
        fixture.register(zk_registration(1, 2)),
        rejected,
        "the migration is finalized"
    );
}

#[test]
fn only_kafka_3_9_can_have_an_older_protocol_version() {
    let (mut request, level) = (zk_registration(2, 1), MetadataVersion::ZOOKEEPER_BROKERS.0);
    request.features = vec![SupportedFeature::new("metadata.version", level, level)];
    let request = AnyRequest::BrokerRegistration(request);
    for (version, expected) in [(3, ErrorCode::UnsupportedVersion), (4, ErrorCode::None)] {
        let mut fixture = ControllerFixture::pre_migration(&[1]);
        let decision = fixture
            .controller
            .handle(fixture.time(), &Permissions::All, version, &request)
            .unwrap();
        assert!(
            matches!(decision.response, AnyResponse::BrokerRegistration(it) if it.error_code == expected)
        );
    }
}

#[test]
fn broker_reregisters_in_kraft_mode_and_assigns_directories() {
    let mut fixture = ControllerFixture::pre_migration(&[1, 2]);
    fixture.copy(zk_topic("t", &[1, 2], &[1, 2], Some(1))).unwrap();
    assert!(fixture.partition("t", 0).directories.is_empty());
    fixture.fence(1);
    fixture.join_as(registration(1, 2));
    assert!(!fixture.replica.brokers[&NodeId(1)].is_migrating_zk_broker);
    assert!(
        fixture.partition("t", 0).directories.is_empty(),
        "no directory is assigned yet"
    );
    let directory = registration(1, 2).log_dirs[0];
    fixture.assign(1, "t", 0, directory);
    assert_eq!(fixture.partition("t", 0).directories[..], [directory, Uuid::ZERO]);
}

#[test]
fn zk_broker_regains_leadership_after_disk_replacement() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    fixture.copy([]).unwrap();
    assert_eq!(fixture.create(topic("t", &[&[1]])), ErrorCode::None);
    fixture.fence(1);
    assert_eq!(fixture.partition("t", 0).leader, None);
    let mut on_new_disk = zk_registration(1, 2);
    on_new_disk.log_dirs = vec![Uuid::from_u128(77_777)];
    fixture.join_as(on_new_disk);
    assert_eq!(fixture.partition("t", 0).leader, Some(NodeId(1)));
}

#[test]
fn isr_shrink_bumps_leader_epoch_while_zk_brokers_remain() {
    let mut fixture = ControllerFixture::pre_migration(&[1, 2]);
    fixture.copy(zk_topic("t", &[1, 2], &[1, 2], Some(1))).unwrap();
    fixture.alter("t", 1, &[1], |_| {});
    assert_eq!(fixture.partition("t", 0).leader_epoch, LeaderEpoch(6));
    fixture.alter("t", 1, &[1, 2], |_| {});
    assert_eq!(fixture.partition("t", 0).leader_epoch, LeaderEpoch(6));

    for id in [2, 1] {
        fixture.fence(id);
        fixture.join_as(registration(id, 2));
    }
    let leader = fixture.partition("t", 0).leader.unwrap();
    fixture.alter("t", leader.0, &[1, 2], |_| {});
    let before = fixture.partition("t", 0).leader_epoch;
    fixture.alter("t", leader.0, &[leader.0], |_| {});
    assert_eq!(fixture.partition("t", 0).leader_epoch, before);
}
