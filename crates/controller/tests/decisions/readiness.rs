//! Preconditions for starting a migration.

use std::collections::BTreeSet;

use kraft_bridge_controller::{ReadinessError, check_readiness};
use kraft_bridge_metadata::image::ROLLBACK_FEATURE;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    AnyRequest, BrokerHeartbeatRequest, ControllerRegistrationRequest, SupportedFeature,
};

use crate::fixture::{ControllerFixture, LEVEL, nodes};
use crate::migration::zk_registration;

impl ControllerFixture {
    fn register_controller(&mut self, id: i32, zk_migration_ready: bool) {
        let features = vec![SupportedFeature::new(ROLLBACK_FEATURE, 0, 1)];
        self.register_controller_with(id, zk_migration_ready, features);
    }

    fn register_controller_with(
        &mut self,
        id: i32,
        zk_migration_ready: bool,
        features: Vec<SupportedFeature>,
    ) {
        self.send(AnyRequest::ControllerRegistration(
            ControllerRegistrationRequest {
                controller_id: NodeId(id),
                zk_migration_ready,
                features,
                ..Default::default()
            },
        ));
    }

    /// Returns the unmet preconditions, with controllers 3000 and 3001 as voters.
    fn waits_for(&self, zookeeper: &[i32], assigned: &[i32]) -> Vec<ReadinessError> {
        let set = |ids| -> BTreeSet<NodeId> { nodes(ids).into_iter().collect() };
        let voters = nodes(&[3000, 3001]);
        let ready = check_readiness(&self.replica, &set(zookeeper), &set(assigned), &voters);
        ready.err().unwrap_or_default()
    }
}

#[test]
fn readiness_reports_every_unready_controller_and_broker() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    fixture.register_controller(3001, false);
    fixture.register(zk_registration(2, 1)).unwrap();
    assert_eq!(
        fixture.waits_for(&[1, 2, 3], &[1, 9]),
        [
            ReadinessError::ControllerMissing(NodeId(3000)),
            ReadinessError::ControllerNotReady(NodeId(3001)),
            ReadinessError::BrokerFenced(NodeId(2)),
            ReadinessError::BrokerNotMigrating {
                broker: NodeId(3),
                level: MetadataVersion(LEVEL)
            },
            ReadinessError::BrokerMissing(NodeId(9)),
        ]
    );

    fixture.register_controller(3000, true);
    fixture.register_controller(3001, true);
    fixture.unfence(2);
    fixture.join_as(zk_registration(3, 1));
    assert_eq!(fixture.waits_for(&[1, 2, 3], &[1]), []);
    assert_eq!(fixture.waits_for(&[], &[]), [ReadinessError::NoBrokers]);
}

#[test]
fn apache_kafka_voter_blocks_the_migration() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    fixture.register_controller(3000, true);
    fixture.register_controller_with(3001, true, Vec::new());
    assert_eq!(
        fixture.waits_for(&[1], &[1]),
        [ReadinessError::ControllerIncompatible(NodeId(3001))]
    );
}

/// A broker with a voter's id would fetch as that voter.
#[test]
fn controller_with_a_broker_id_blocks_the_migration() {
    let fixture = ControllerFixture::pre_migration(&[1, 3000]);
    let conflict = ReadinessError::NodeIdConflict(NodeId(3000));
    assert!(fixture.waits_for(&[1, 3000], &[]).contains(&conflict));
    assert!(fixture.waits_for(&[1], &[3000]).contains(&conflict));
    assert!(!fixture.waits_for(&[1], &[1]).contains(&conflict));
}

#[test]
fn new_controller_waits_for_its_own_heartbeats() {
    let fixture = ControllerFixture::new(LEVEL, &[1, 2]);
    assert_eq!(fixture.controller.check_heartbeats(), Ok(()));

    let mut fixture = fixture.fail_over();
    for (broker, silent) in [(1, "(1, 2)"), (2, "(2)")] {
        let error = fixture.controller.check_heartbeats().unwrap_err().to_string();
        assert!(error.contains(silent), "{error}");
        fixture.send(AnyRequest::BrokerHeartbeat(BrokerHeartbeatRequest {
            broker_id: NodeId(broker),
            broker_epoch: fixture.epoch(broker),
            ..Default::default()
        }));
    }
    assert_eq!(fixture.controller.check_heartbeats(), Ok(()));
}
