//! What a migration waits for.

use std::collections::BTreeSet;

use kraft_bridge_controller::{Waiting, readiness};
use kraft_bridge_metadata::image::BACK_TO_ZOOKEEPER;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{AnyRequest, ControllerRegistrationRequest, SupportedFeature};

use crate::bed::{Bed, LEVEL, nodes};
use crate::migration::in_zookeeper_mode;

impl Bed {
    fn register_controller(&mut self, id: i32, zk_migration_ready: bool) {
        let ours = vec![SupportedFeature::new(BACK_TO_ZOOKEEPER, 0, 1)];
        self.register_controller_with(id, zk_migration_ready, ours);
    }

    fn register_controller_with(
        &mut self,
        id: i32,
        zk_migration_ready: bool,
        features: Vec<SupportedFeature>,
    ) {
        self.ask(AnyRequest::ControllerRegistration(
            ControllerRegistrationRequest {
                controller_id: NodeId(id),
                zk_migration_ready,
                features,
                ..Default::default()
            },
        ));
    }

    /// With the controllers 3000 and 3001.
    fn waits_for(&self, zookeeper: &[i32], assigned: &[i32]) -> Vec<Waiting> {
        let set = |ids| -> BTreeSet<NodeId> { nodes(ids).into_iter().collect() };
        let voters = nodes(&[3000, 3001]);
        let ready = readiness(&self.replica, &set(zookeeper), &set(assigned), &voters);
        ready.err().unwrap_or_default()
    }
}

#[test]
fn a_migration_waits_for_every_controller_and_every_broker_and_says_for_which() {
    let mut bed = Bed::awaiting(&[1]);
    bed.register_controller(3001, false);
    bed.register(in_zookeeper_mode(2, 1)).unwrap();
    assert_eq!(
        bed.waits_for(&[1, 2, 3], &[1, 9]),
        [
            Waiting::ControllerMissing(NodeId(3000)),
            Waiting::ControllerNotReady(NodeId(3001)),
            Waiting::BrokerFenced(NodeId(2)),
            Waiting::BrokerNotMigrating {
                broker: NodeId(3),
                level: MetadataVersion(LEVEL)
            },
            Waiting::ReplicasOfAbsent(NodeId(9)),
        ]
    );

    bed.register_controller(3000, true);
    bed.register_controller(3001, true);
    bed.unfence(2);
    bed.join_as(in_zookeeper_mode(3, 1));
    assert_eq!(bed.waits_for(&[1, 2, 3], &[1]), []);
    assert_eq!(bed.waits_for(&[], &[]), [Waiting::NoBrokers]);
}

#[test]
fn a_voter_that_is_ready_for_kafkas_own_migration_is_in_the_way() {
    let mut bed = Bed::awaiting(&[1]);
    bed.register_controller(3000, true);
    bed.register_controller_with(3001, true, Vec::new());
    assert_eq!(
        bed.waits_for(&[1], &[1]),
        [Waiting::ControllerOfKafka(NodeId(3001))]
    );
}

/// A broker that has the id of a voter would fetch in its name.
#[test]
fn controllers_and_brokers_need_ids_of_their_own() {
    let bed = Bed::awaiting(&[1, 3000]);
    let waiting = Waiting::ControllerHasIdOfBroker(NodeId(3000));
    assert!(bed.waits_for(&[1, 3000], &[]).contains(&waiting));
    assert!(bed.waits_for(&[1], &[3000]).contains(&waiting));
    assert!(!bed.waits_for(&[1], &[1]).contains(&waiting));
}
