use std::collections::BTreeSet;

use kraft_bridge_metadata::release::Release;

use super::{image, observed, options, plan_all, planned, text};
use crate::diff::Scope;
use crate::online::dual_write::{PlanOptions, TXN_OPERATIONS_MAX, plan};
use crate::testing::{KraftOrigin, Znodes, ZooKeeper};
use crate::translate::project::Projection;

/// All znodes of a topic with two partitions.
const ORDERS: &str = r#"
/brokers/topics/orders {"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[2,3],"1":[3,1]}}
/brokers/topics/orders/partitions/0/state @57 {"leader":2,"leader_epoch":9,"isr":[2,3]}
/brokers/topics/orders/partitions/1/state @3 {"leader":3,"leader_epoch":1,"isr":[3,1]}
/config/topics/orders {"version":1,"config":{"retention.ms":"3600000"}}
"#;

#[test]
fn equal_topic_is_not_written() {
    assert_eq!(planned(ORDERS, ORDERS), "");
}

#[test]
fn new_topic_has_configs_and_claimed_controller_epoch() {
    assert_eq!(
        planned("", ORDERS),
        r#"create /brokers/topics/orders {"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[2,3],"1":[3,1]},"adding_replicas":{},"removing_replicas":{}}
create /config/topics/orders {"config":{"retention.ms":"3600000"},"version":1}
create /brokers/topics/orders/partitions
create /brokers/topics/orders/partitions/0
create /brokers/topics/orders/partitions/0/state {"version":1,"controller_epoch":41,"leader":2,"leader_epoch":9,"isr":[2,3]}
create /brokers/topics/orders/partitions/1
create /brokers/topics/orders/partitions/1/state {"version":1,"controller_epoch":41,"leader":3,"leader_epoch":1,"isr":[3,1]}
"#
    );
}

#[test]
fn topic_without_configs_gets_empty_config_znode() {
    let bare = ORDERS.replace(r#""retention.ms":"3600000""#, "");
    let created = planned("", &bare);
    assert!(
        created.contains("\ncreate /config/topics/orders {\"config\":{},\"version\":1}\n"),
        "{created}"
    );
    let leftover = r#"/config/topics/orders {"version":1,"config":{"retention.ms":"5000"}}"#;
    let created = planned(leftover, &bare);
    assert!(
        created.contains("\nset /config/topics/orders {\"config\":{},\"version\":1}\n"),
        "{created}"
    );
}

#[test]
fn assignment_is_written_before_partition_states() {
    let grown = ORDERS.replace(
        r#""1":[3,1]}"#,
        r#""1":[4,3,1],"2":[1,2]},"adding_replicas":{"1":[4]}"#,
    ) + r#"/brokers/topics/orders/partitions/2/state {"leader":1,"leader_epoch":0,"isr":[1,2]}"#;
    assert_eq!(
        planned(ORDERS, &grown),
        r#"set /brokers/topics/orders {"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[2,3],"1":[4,3,1],"2":[1,2]},"adding_replicas":{"1":[4]},"removing_replicas":{}}
create /brokers/topics/orders/partitions/2
create /brokers/topics/orders/partitions/2/state {"version":1,"controller_epoch":41,"leader":1,"leader_epoch":0,"isr":[1,2]}
"#
    );
}

#[test]
fn leader_change_writes_only_the_state() {
    let elected = ORDERS.replace(
        r#"@57 {"leader":2,"leader_epoch":9,"isr":[2,3]}"#,
        r#"@58 {"leader":3,"leader_epoch":10,"isr":[3],"leader_recovery_state":1}"#,
    );
    assert_eq!(
        planned(ORDERS, &elected),
        r#"set /brokers/topics/orders/partitions/0/state {"version":1,"controller_epoch":41,"leader":3,"leader_epoch":10,"isr":[3],"leader_recovery_state":1}
"#
    );
}

#[test]
fn missing_state_is_created_with_its_ancestors() {
    let unfinished: String = ORDERS
        .lines()
        .filter(|line| !line.contains("/partitions/"))
        .map(|line| format!("{line}\n"))
        .collect();
    assert_eq!(
        planned(&unfinished, ORDERS),
        r#"create /brokers/topics/orders/partitions
create /brokers/topics/orders/partitions/0
create /brokers/topics/orders/partitions/0/state {"version":1,"controller_epoch":41,"leader":2,"leader_epoch":9,"isr":[2,3]}
create /brokers/topics/orders/partitions/1
create /brokers/topics/orders/partitions/1/state {"version":1,"controller_epoch":41,"leader":3,"leader_epoch":1,"isr":[3,1]}
"#
    );
}

#[test]
fn unknown_partition_is_deleted_state_first() {
    let stray = ORDERS.to_owned()
        + r#"/brokers/topics/orders/partitions/7/state {"leader":1,"leader_epoch":0,"isr":[1]}"#;
    assert_eq!(
        planned(&stray, ORDERS),
        "delete /brokers/topics/orders/partitions/7/state\ndelete /brokers/topics/orders/partitions/7\n"
    );
}

#[test]
fn topic_deletion_removes_subtree_configs_and_request() {
    let deleting = ORDERS.to_owned() + "/admin/delete_topics/orders\n/admin/delete_topics/long-gone";
    assert_eq!(
        planned(&deleting, ""),
        "delete /admin/delete_topics/long-gone

delete /brokers/topics/orders/partitions/1/state
delete /brokers/topics/orders/partitions/1
delete /brokers/topics/orders/partitions/0/state
delete /brokers/topics/orders/partitions/0
delete /brokers/topics/orders/partitions
delete /config/topics/orders
delete /admin/delete_topics/orders
delete /brokers/topics/orders
"
    );
}

#[test]
fn reassignment_request_is_deleted() {
    let request = r#"{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,2]}]}"#;
    let requested = format!("{ORDERS}/admin/reassign_partitions {request}");
    assert_eq!(planned(&requested, ORDERS), "delete /admin/reassign_partitions\n");
}

#[test]
fn recreated_topic_is_deleted_then_created() {
    let recreated = r#"
/brokers/topics/orders {"version":3,"topic_id":"AAECAwQFBgcICQoLDA0ODw","partitions":{"0":[1]}}
/brokers/topics/orders/partitions/0/state {"leader":1,"leader_epoch":0,"isr":[1]}
"#;
    assert_eq!(
        planned(ORDERS, recreated),
        r#"delete /brokers/topics/orders/partitions/1/state
delete /brokers/topics/orders/partitions/1
delete /brokers/topics/orders/partitions/0/state
delete /brokers/topics/orders/partitions/0
delete /brokers/topics/orders/partitions
delete /config/topics/orders
delete /brokers/topics/orders
create /brokers/topics/orders {"version":3,"topic_id":"AAECAwQFBgcICQoLDA0ODw","partitions":{"0":[1]},"adding_replicas":{},"removing_replicas":{}}
create /config/topics/orders {"config":{},"version":1}
create /brokers/topics/orders/partitions
create /brokers/topics/orders/partitions/0
create /brokers/topics/orders/partitions/0/state {"version":1,"controller_epoch":41,"leader":1,"leader_epoch":0,"isr":[1]}
"#
    );
}

#[test]
fn topic_without_id_gets_kraft_id_in_place() {
    let without = ORDERS.replace(r#""topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","#, "");
    let written = planned(&without, ORDERS);
    assert_eq!(written.lines().count(), 1, "{written}");
    assert!(
        written.starts_with(r#"set /brokers/topics/orders {"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg""#)
    );
}

#[test]
fn directories_and_elr_cause_no_writes() {
    let wanted = image(&Znodes::parse(ORDERS), KraftOrigin::Copied(Release::V4_3));
    let mut zookeeper = ZooKeeper::from(&Znodes::parse(ORDERS));
    zookeeper.put("/config/brokers", b"", 0);
    zookeeper.put("/config/changes", b"", 0);
    let leaderless = plan_all(&zookeeper, &wanted, &options());
    // There is no leader yet. ZooKeeper mode has no ELR, so eligible replicas are written as the ISR.
    assert!(
        text(&leaderless).contains(r#""leader":-1,"leader_epoch":9,"isr":[2,3]}"#),
        "{}",
        text(&leaderless)
    );
    leaderless
        .iter()
        .for_each(|txn| zookeeper.multi(&[], txn).unwrap());
    assert_eq!(text(&plan_all(&zookeeper, &wanted, &options())), "");
}

#[test]
fn state_is_rewritten_until_version_reaches_epoch() {
    let ahead = ORDERS.replace("@57", "@60").replace("@3 ", "@2 ");
    let wanted = image(&Znodes::parse(&ahead), KraftOrigin::DualWrite);
    let plan = |epoch_writes_max| {
        let options = PlanOptions {
            epoch_writes_max,
            ..options()
        };
        plan_all(&ZooKeeper::from(&Znodes::parse(ORDERS)), &wanted, &options)
            .concat()
            .len()
    };
    assert_eq!([plan(0), plan(2), plan(u32::MAX)], [0, 2, 3]);
}

#[test]
fn large_topic_is_split_in_parent_child_order() {
    let partitions = 1_200;
    let list: Vec<String> = (0..partitions).map(|id| format!(r#""{id}":[1]"#)).collect();
    let topic = format!(
        r#"/brokers/topics/wide {{"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{{{}}}}}"#,
        list.join(",")
    );
    let wide = image(&Znodes::parse(&topic), KraftOrigin::DualWrite);
    let mut zookeeper = ZooKeeper::default();
    for path in ["/brokers/topics", "/config/topics"] {
        zookeeper.put(path, b"", 0);
    }
    let empty = zookeeper.clone();
    let create = plan_all(&zookeeper, &wide, &options());
    assert_eq!(create.iter().map(Vec::len).collect::<Vec<_>>(), [999, 1_000, 404]);
    for txn in &create {
        zookeeper.multi(&[], txn).unwrap();
        // A plan after a crash contains only the remaining operations.
        let remaining = plan_all(&zookeeper, &wide, &options()).concat();
        assert!(
            remaining
                .iter()
                .all(|operation| operation.path().contains("/partitions/"))
        );
    }
    assert_eq!(observed(&zookeeper).topics["wide"].partitions.len(), partitions);

    let gone = image(&Znodes::default(), KraftOrigin::DualWrite);
    let delete = plan_all(&zookeeper, &gone, &options());
    assert!(delete.len() > 1 && delete.iter().all(|txn| txn.len() <= TXN_OPERATIONS_MAX));
    delete.iter().for_each(|txn| zookeeper.multi(&[], txn).unwrap());
    assert!(zookeeper.iter().eq(empty.iter()));
}

#[test]
fn only_scoped_topics_are_written() {
    let kraft = image(&Znodes::parse(ORDERS), KraftOrigin::DualWrite);
    let zookeeper = observed(&ZooKeeper::default());
    let scoped = |name: &str| {
        let scopes = BTreeSet::from([Scope::Topic(name.to_owned())]);
        plan(&zookeeper, &Projection::new(&kraft), &scopes, &options()).len()
    };
    assert_eq!([scoped("orders"), scoped("audit")], [1, 0]);
}
