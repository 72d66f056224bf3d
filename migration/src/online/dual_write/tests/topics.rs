use std::collections::BTreeSet;

use kraft_bridge_metadata::release::Release;

use super::{image, observed, options, plan_all, planned, text};
use crate::diff::Scope;
use crate::online::dual_write::{PlanOptions, UNIT_OPERATIONS_MAX, plan};
use crate::testing::{Side, Znodes, ZooKeeper};
use crate::translate::project::Projection;

/// A topic of two partitions, with everything that belongs to it.
const ORDERS: &str = r#"
/brokers/topics/orders {"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[2,3],"1":[3,1]}}
/brokers/topics/orders/partitions/0/state @57 {"leader":2,"leader_epoch":9,"isr":[2,3]}
/brokers/topics/orders/partitions/1/state @3 {"leader":3,"leader_epoch":1,"isr":[3,1]}
/config/topics/orders {"version":1,"config":{"retention.ms":"3600000"}}
"#;

#[test]
fn what_is_the_same_is_not_written() {
    assert_eq!(planned(ORDERS, ORDERS), "");
}

#[test]
fn a_topic_is_created_whole_with_its_configs_and_the_claimed_controller_epoch() {
    // T-97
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
fn t76_t92_a_topic_without_configs_has_their_znode_too_and_takes_over_one_that_was_left() {
    let bare = ORDERS.replace(r#""retention.ms":"3600000""#, "");
    let created = planned("", &bare);
    assert!(
        created.contains("\ncreate /config/topics/orders {\"config\":{},\"version\":1}\n"),
        "{created}"
    );
    let left = r#"/config/topics/orders {"version":1,"config":{"retention.ms":"5000"}}"#;
    let created = planned(left, &bare);
    assert!(
        created.contains("\nset /config/topics/orders {\"config\":{},\"version\":1}\n"),
        "{created}"
    );
}

#[test]
fn t70_new_replicas_and_partitions_are_written_to_the_topic_before_their_states() {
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
fn t71_a_new_leader_is_written_to_the_state_alone() {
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
fn t94_f13_a_state_that_is_missing_below_a_topic_is_created_with_all_above_it() {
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
fn t95_a_partition_that_kraft_does_not_know_goes_with_its_state_first() {
    let stray = ORDERS.to_owned()
        + r#"/brokers/topics/orders/partitions/7/state {"leader":1,"leader_epoch":0,"isr":[1]}"#;
    assert_eq!(
        planned(&stray, ORDERS),
        "delete /brokers/topics/orders/partitions/7/state\ndelete /brokers/topics/orders/partitions/7\n"
    );
}

#[test]
fn t77_a_deleted_topic_goes_with_all_below_it_its_configs_and_the_request_to_delete_it() {
    let doomed = ORDERS.to_owned() + "/admin/delete_topics/orders\n/admin/delete_topics/long-gone";
    assert_eq!(
        planned(&doomed, ""),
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
fn t31_a_request_to_reassign_partitions_goes_lest_it_is_carried_out_again_after_going_back() {
    let request = r#"{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,2]}]}"#;
    let requested = format!("{ORDERS}/admin/reassign_partitions {request}");
    assert_eq!(planned(&requested, ORDERS), "delete /admin/reassign_partitions\n");
}

#[test]
fn t93_s8_a_topic_made_anew_under_the_same_name_is_deleted_first_then_created_whole() {
    let anew = r#"
/brokers/topics/orders {"version":3,"topic_id":"AAECAwQFBgcICQoLDA0ODw","partitions":{"0":[1]}}
/brokers/topics/orders/partitions/0/state {"leader":1,"leader_epoch":0,"isr":[1]}
"#;
    assert_eq!(
        planned(ORDERS, anew),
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
fn a_topic_without_an_id_gets_the_one_that_kraft_gave_it_and_stays() {
    let without = ORDERS.replace(r#""topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","#, "");
    let written = planned(&without, ORDERS);
    assert_eq!(written.lines().count(), 1, "{written}");
    assert!(
        written.starts_with(r#"set /brokers/topics/orders {"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg""#)
    );
}

#[test]
fn t96_directories_and_eligible_leaders_are_no_reason_to_write() {
    let wanted = image(&Znodes::parse(ORDERS), Side::Copied(Release::V4_3));
    let mut zookeeper = ZooKeeper::from(&Znodes::parse(ORDERS));
    zookeeper.put("/config/brokers", b"", 0);
    zookeeper.put("/config/changes", b"", 0);
    let unled = plan_all(&zookeeper, &wanted, &options());
    // Nobody leads yet, and whoever may lead is told as in sync: it is all that ZooKeeper mode knows.
    assert!(
        text(&unled).contains(r#""leader":-1,"leader_epoch":9,"isr":[2,3]}"#),
        "{}",
        text(&unled)
    );
    unled.iter().for_each(|unit| zookeeper.multi(&[], unit).unwrap());
    assert_eq!(text(&plan_all(&zookeeper, &wanted, &options())), "");
}

#[test]
fn t98_a_state_is_written_until_its_version_has_caught_up_with_the_partition_if_that_is_asked_for() {
    let ahead = ORDERS.replace("@57", "@60").replace("@3 ", "@2 ");
    let wanted = image(&Znodes::parse(&ahead), Side::DualWrite);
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
fn a_topic_too_large_for_one_unit_is_created_parents_first_and_deleted_children_first() {
    let partitions = 1_200;
    let list: Vec<String> = (0..partitions).map(|id| format!(r#""{id}":[1]"#)).collect();
    let topic = format!(
        r#"/brokers/topics/wide {{"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{{{}}}}}"#,
        list.join(",")
    );
    let wide = image(&Znodes::parse(&topic), Side::DualWrite);
    let mut zookeeper = ZooKeeper::default();
    for path in ["/brokers/topics", "/config/topics"] {
        zookeeper.put(path, b"", 0);
    }
    let empty = zookeeper.clone();
    let create = plan_all(&zookeeper, &wide, &options());
    assert_eq!(create.iter().map(Vec::len).collect::<Vec<_>>(), [999, 1_000, 404]);
    for unit in &create {
        zookeeper.multi(&[], unit).unwrap();
        // Whoever goes on after a crash does what is left.
        let left = plan_all(&zookeeper, &wide, &options()).concat();
        assert!(
            left.iter()
                .all(|operation| operation.path().contains("/partitions/"))
        );
    }
    assert_eq!(observed(&zookeeper).topics["wide"].partitions.len(), partitions);

    let gone = image(&Znodes::default(), Side::DualWrite);
    let delete = plan_all(&zookeeper, &gone, &options());
    assert!(delete.len() > 1 && delete.iter().all(|unit| unit.len() <= UNIT_OPERATIONS_MAX));
    delete.iter().for_each(|unit| zookeeper.multi(&[], unit).unwrap());
    assert!(zookeeper.iter().eq(empty.iter()));
}

#[test]
fn only_what_is_in_scope_is_written() {
    let kraft = image(&Znodes::parse(ORDERS), Side::DualWrite);
    let zookeeper = observed(&ZooKeeper::default());
    let scoped = |name: &str| {
        let scopes = BTreeSet::from([Scope::Topic(name.to_owned())]);
        plan(&zookeeper, &Projection::new(&kraft), &scopes, &options()).len()
    };
    assert_eq!([scoped("orders"), scoped("audit")], [1, 0]);
}
