//! Tests of previewed rollbacks.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_bridge_metadata::image::{BrokerRegistration, MetadataImage};
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch};

use super::{PreviewResult, Rollback, ZooKeeper};
use crate::testing::{ClusterPair, KraftOrigin, NOW, Znodes, differences, poll_once};

/// The znode version of partition 0 lags its partition epoch.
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

/// Returns the image after migrating these znodes.
fn image(znodes: &str) -> MetadataImage {
    ClusterPair::equal(&Znodes::parse(znodes), KraftOrigin::DualWrite)
        .replay()
        .image()
        .clone()
}

/// Previews a rollback of [`ZOOKEEPER`] with a log that ends at `end`.
fn preview(image: &MetadataImage, end: i64) -> PreviewResult {
    let rollback = Rollback {
        cluster_id: "Zm9vYmFyYmF6cXV4cXV1eA",
        allow_mass_delete: false,
        image,
        end: OffsetAndEpoch {
            epoch: Epoch(4),
            offset: Offset(end),
        },
        password_encoder: None,
        entropy: [7; 32],
        now: NOW,
    };
    poll_once(rollback.preview(&ZooKeeper::from(&Znodes::parse(ZOOKEEPER))))
}

#[test]
fn rollback_writes_missing_data_and_removes_marker() {
    let ahead = image(&ZOOKEEPER.replace("@57", "@77").replace("3600000", "5000"));
    let result = preview(&ahead, 720);
    assert!(result.blockers.is_empty(), "{:?}", result.blockers);
    assert_eq!(result.znodes.changed, ["/config/topics/orders"]);
    assert_eq!(result.znodes.deleted, ["/controller", "/migration"]);
    assert_eq!(
        result.znodes.rewritten,
        ["/brokers/topics/orders/partitions/0/state"]
    );
    assert!(
        result.cluster.migration.is_some(),
        "needed for the dual-write comparison rules"
    );
    assert_eq!(differences(&result.cluster, &ahead), []);
}

#[test]
fn rollback_blockers_are_reported() {
    let result = preview(&image(ZOOKEEPER), 600);
    assert!(
        result.blockers[0]
            .message
            .contains("this quorum's log ends earlier"),
        "{:?}",
        result.blockers
    );
    assert_eq!(result.znodes, super::ZnodeChanges::default());
}

#[test]
fn partition_without_live_isr_member_has_no_leader() {
    let image = image(ZOOKEEPER);
    assert_eq!(
        preview(&image, 720).without_leader,
        ["orders-0", "orders-1"],
        "only broker 1 is live"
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
        preview(&with_2, 720).without_leader,
        ["orders-1"],
        "broker 2 returns from KRaft mode"
    );
}
