//! Tests of the record of the changes that other clients make in ZooKeeper.

use super::*;
use crate::legacy::{DIRECT_WRITES, DirectWrites};
use crate::znode::ZnodeOp;

const ORDERS: &str = "/config/topics/orders";
const RETENTION: &[u8] = br#"{"version":1,"config":{"retention.ms":"-1"}}"#;

/// Runs the driver until it has seen and written everything. Returns the record that it reports.
fn settle(cluster: &TestCluster, driver: &mut MigrationDriver<Node>, epoch: i32) -> DirectWrites {
    let mut record = None;
    for _ in 0..10 {
        cluster.elapsed.update(|elapsed| elapsed + 2 * POLL_INTERVAL);
        record = poll_once(driver.advance(Some(Epoch(epoch)))).direct_writes;
    }
    record.unwrap_or_default()
}

fn commands(record: &DirectWrites) -> Vec<String> {
    let command = |fix: &str| {
        fix.rsplit('`')
            .nth(1)
            .unwrap()
            .replace(" --bootstrap-server BROKER", "")
    };
    record
        .findings()
        .iter()
        .map(|finding| command(&finding.fix))
        .collect()
}

#[test]
fn each_reverted_change_has_the_command_that_repeats_it() {
    let scram = "salt=c2FsdA==,stored_key=c3RvcmVk,server_key=c2VydmVy,iterations=8192";
    let writes = format!(
        r#"
/admin/delete_topics/a.b
/admin/reassign_partitions {{"version":1,"partitions":[{{"topic":"orders","partition":0,"replicas":[1,2]}}]}}
/brokers/topics/grown {{"version":3,"topic_id":"000000000000000000010A","partitions":{{"0":[2],"1":[2]}}}}
/brokers/topics/new {{"version":1,"partitions":{{"0":[2,3],"1":[3,2]}}}}
/config/brokers/<default> {{"version":1,"config":{{"plugin.token":"hunter2"}}}}
/config/topics/new {{"version":1,"config":{{"retention.ms":"5"}}}}
/config/topics/orders {{"version":1,"config":{{"cleanup.policy":"compact,delete"}}}}
/config/users/alice {{"version":1,"config":{{"SCRAM-SHA-256":"{scram}","producer_byte_rate":"1024"}}}}
/kafka-acl/Topic/orders {{"version":1,"acls":[{{"principal":"User:eve","permissionType":"Deny","operation":"Read","host":"*"}}]}}
"#
    );
    let (cluster, mut driver) = in_sync(&["a.b", "grown"].map(str::to_owned));
    for line in writes.trim().lines() {
        let (path, data) = line.split_once(' ').unwrap_or((line, ""));
        cluster.zookeeper.borrow_mut().put(path, data.as_bytes(), 0);
    }

    let record = settle(&cluster, &mut driver, 5);

    kraft_bridge_harness::assert_snapshot(
        "fixtures/output/direct-writes.txt",
        &(commands(&record).join("\n") + "\n"),
    );
    assert_eq!(record.total, 10);
    let stored = cluster.text(DIRECT_WRITES).unwrap();
    assert!(
        !stored.contains("hunter2") && !stored.contains("c3RvcmVk"),
        "{stored}"
    );
    assert_eq!(cluster.text("/admin/reassign_partitions"), None);
}

#[test]
fn record_survives_a_failover_until_the_log_has_the_change() {
    let (cluster, mut driver) = in_sync(&["other".to_owned()]);
    cluster.zookeeper.borrow_mut().put(ORDERS, RETENTION, 0);
    let record = settle(&cluster, &mut driver, 5);
    assert_eq!((record.total, record.unresolved()), (1, 1));

    cluster.set_retention("other", "-1");
    assert_eq!(settle(&cluster, &mut driver, 6), record);

    cluster.set_retention("orders", "-1");
    let record = settle(&cluster, &mut driver, 6);
    assert_eq!((record.total, record.unresolved()), (1, 0));
}

#[test]
fn new_leader_tells_a_direct_write_from_the_lag_of_zookeeper() {
    let (cluster, mut driver) = in_sync(&["deleted", "changed"].map(str::to_owned));
    cluster.zookeeper.borrow_mut().put(ORDERS, RETENTION, 0);
    cluster.delete("deleted");
    cluster.set_retention("changed", "5");
    cluster.create("created");

    let record = settle(&cluster, &mut driver, 6);

    let paths = Vec::from_iter(record.findings().into_iter().map(|finding| finding.path));
    assert_eq!(paths, [ORDERS]);
}

#[test]
fn change_that_the_controller_has_not_read_is_not_overwritten_silently() {
    let (cluster, mut driver) = in_sync(&[]);
    for round in 1..=2 {
        let configs = cluster
            .text(ORDERS)
            .unwrap()
            .replace(r#""retention"#, r#""segment.ms":"7","retention"#);
        cluster
            .zookeeper
            .borrow_mut()
            .multi(&[], &[ZnodeOp::set(ORDERS, configs)])
            .unwrap();
        cluster.set_retention("orders", &round.to_string());

        // The next step writes, without a read before it.
        poll_once(driver.advance(Some(Epoch(5))));

        let record = settle(&cluster, &mut driver, 5);
        assert_eq!(record.total, round);
        assert!(commands(&record)[0].contains("segment.ms=7"));
    }
}

#[test]
fn partial_writes_are_no_direct_writes_and_count_none_twice() {
    for locked in [ORDERS, DIRECT_WRITES] {
        let (cluster, mut driver) = in_sync(&["a".to_owned()]);
        cluster.locked.set(Some(locked));
        cluster.zookeeper.borrow_mut().put(ORDERS, RETENTION, 0);
        for retention in ["1", "2", "1"] {
            cluster.set_retention("a", retention);
            settle(&cluster, &mut driver, 5);
        }
        cluster.create("brief");
        settle(&cluster, &mut driver, 5);
        cluster.delete("brief");
        cluster.locked.set(None);
        settle(&cluster, &mut driver, 5);

        let record = settle(&cluster, &mut driver, 6);
        assert_eq!((record.total, record.unresolved()), (1, 1), "{locked}");
    }
}

#[test]
fn topic_that_a_client_creates_with_other_settings_does_not_resolve_the_change() {
    for (partitions, unresolved) in [(r#""0":[2]"#, 0), (r#""0":[2],"1":[2]"#, 1)] {
        let (cluster, mut driver) = in_sync(&[]);
        let topic = format!(r#"{{"version":1,"partitions":{{{partitions}}}}}"#);
        cluster
            .zookeeper
            .borrow_mut()
            .put("/brokers/topics/new", topic.as_bytes(), 0);
        assert_eq!(settle(&cluster, &mut driver, 5).unresolved(), 1);

        cluster.create("new");

        assert_eq!(settle(&cluster, &mut driver, 5).unresolved(), unresolved);
    }
}

#[test]
fn takeover_removes_the_record_of_an_earlier_migration() {
    let cluster = TestCluster::new(NEW_TOPIC, ready(), usize::MAX);
    let stale = ZnodeOp::create(
        DIRECT_WRITES,
        br#"{"total":1,"omitted":1,"unresolved":{}}"#.into(),
    );
    cluster.zookeeper.borrow_mut().multi(&[], &[stale]).unwrap();

    cluster.run_leader(5);

    assert_eq!(cluster.text(DIRECT_WRITES), None);
}
