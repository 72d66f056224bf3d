//! Ways back that are gone on a copy.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_bridge_metadata::image::{BrokerRegistration, MetadataImage};
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch};

use super::{Rehearsal, Rehearsed, ZooKeeper};
use crate::testing::{NOW, Pair, Side, Znodes, at_once, differences};

/// Written less often than partition 0 has changed.
const ZOOKEEPER: &str = r#"
/brokers/ids/1 {"version":5,"host":"b1","port":9092,"jmx_port":-1,"timestamp":"1","endpoints":["PLAINTEXT://b1:9092"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"}}
/brokers/topics/orders {"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[2,3],"1":[3,1]}}
/brokers/topics/orders/partitions/0/state @57 {"version":1,"controller_epoch":7,"leader":2,"leader_epoch":9,"isr":[2,3]}
/brokers/topics/orders/partitions/1/state @3 {"version":1,"controller_epoch":7,"leader":3,"leader_epoch":1,"isr":[3]}
/cluster/id {"version":"1","id":"Zm9vYmFyYmF6cXV4cXV1eA"}
/config/topics/orders {"version":1,"config":{"retention.ms":"3600000"}}
/controller {"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":4}
/controller_epoch @7 7
/migration @9 {"version":0,"kraft_controller_id":3000,"kraft_controller_epoch":4,"kraft_metadata_offset":700,"kraft_metadata_epoch":4}
"#;

/// The log, as if it had been copied from these znodes.
fn image(znodes: &str) -> MetadataImage {
    Pair::equal(&Znodes::parse(znodes), Side::DualWrite)
        .replay()
        .image()
        .clone()
}

/// Goes back from [`ZOOKEEPER`] and this log, which ends there.
fn rehearse(image: &MetadataImage, end: i64) -> Rehearsed {
    let rehearsal = Rehearsal {
        cluster_id: "Zm9vYmFyYmF6cXV4cXV1eA",
        zookeeper: &ZooKeeper::from(&Znodes::parse(ZOOKEEPER)),
        image,
        end: OffsetAndEpoch {
            epoch: Epoch(4),
            offset: Offset(end),
        },
        password_encoder: None,
        entropy: [7; 32],
        now: NOW,
    };
    at_once(rehearsal.go_back())
}

#[test]
fn the_copy_gets_what_zookeeper_lacks_and_forgets_the_migration() {
    let ahead = image(&ZOOKEEPER.replace("@57", "@77").replace("3600000", "5000"));
    let done = rehearse(&ahead, 720);
    assert!(done.obstacles.is_empty(), "{:?}", done.obstacles);
    assert_eq!(done.znodes.changed, ["/config/topics/orders"]);
    assert_eq!(done.znodes.deleted, ["/controller", "/migration"]);
    assert_eq!(done.znodes.renewed, ["/brokers/topics/orders/partitions/0/state"]);
    assert!(
        done.cluster.migration.is_some(),
        "or it is not compared as in dual write"
    );
    assert_eq!(differences(&done.cluster, &ahead), []);
}

#[test]
fn what_keeps_the_controllers_from_going_back_is_told() {
    let done = rehearse(&image(ZOOKEEPER), 600);
    assert!(
        done.obstacles[0].contains("this quorum's log ends before"),
        "{:?}",
        done.obstacles
    );
    assert_eq!(done.znodes, super::Changes::default());
}

#[test]
fn a_partition_has_no_leader_if_none_that_is_in_sync_runs() {
    let image = image(ZOOKEEPER);
    assert_eq!(
        rehearse(&image, 720).without_leader,
        ["orders-0", "orders-1"],
        "1 runs alone"
    );
    let with_2 = MetadataImage {
        brokers: Arc::new(BTreeMap::from([(
            NodeId(2),
            BrokerRegistration {
                broker_id: NodeId(2),
                fenced: false,
                ..Default::default()
            },
        )])),
        ..image
    };
    assert_eq!(
        rehearse(&with_2, 720).without_leader,
        ["orders-1"],
        "2 comes back from KRaft mode"
    );
}
