use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::RegisterBrokerRecord;
use kraft_bridge_protocol::{NodeId, Timestamp};

use super::{options, plan_all, text};
use crate::online::dual_write::PlanOptions;
use crate::testing::ZooKeeper;
use crate::znode::{Stat, Znode, ZnodeSink};

const MINUTE_MS: i64 = 60_000;

#[test]
fn notifications_expire_after_15_minutes_without_zk_brokers() {
    let mut zookeeper = ZooKeeper::default();
    for (path, minute) in [
        ("/config/changes/config_change_0000000007", 4),
        ("/config/changes/config_change_0000000008", 6),
        ("/delegation_token/token_changes/token_change_0000000000", 1),
        ("/kafka-acl-changes/acl_changes_0000000000", 1),
        ("/kafka-acl-extended-changes/acl_changes_0000000000", 1),
    ] {
        zookeeper.put(path.rsplit_once('/').unwrap().0, b"", 0);
        let stat = Stat {
            ctime: minute * MINUTE_MS,
            ..Stat::default()
        };
        zookeeper
            .znode(&Znode {
                path,
                data: b"",
                stat,
            })
            .unwrap();
    }
    let options = PlanOptions {
        now: Timestamp(20 * MINUTE_MS),
        ..options()
    };
    let planned = |is_migrating_zk_broker| {
        let mut image = MetadataImage::default();
        let broker = RegisterBrokerRecord {
            broker_id: NodeId(1),
            is_migrating_zk_broker,
            ..Default::default()
        };
        image.replay(broker.into()).unwrap();
        text(&plan_all(&zookeeper, &image, &options))
    };
    assert_eq!(
        planned(false),
        "delete /config/changes/config_change_0000000007\n\n\
         delete /delegation_token/token_changes/token_change_0000000000\n\n\
         delete /kafka-acl-changes/acl_changes_0000000000\n\n\
         delete /kafka-acl-extended-changes/acl_changes_0000000000\n"
    );
    assert_eq!(planned(true), "");
}
