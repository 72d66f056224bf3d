//! Reads a cluster with Kafka's 3.9 clients, which work with every release from 1.1 to 4.4.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use kraft_bridge_harness::hooked::{BrokerConfig, has_quota_api};
use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::{HookedCluster, Tools};

/// Names of each broker's log directories.
pub(super) const DISKS: [&str; 2] = ["a", "b"];

/// The output of each description of a cluster, by name.
pub(super) type Description = BTreeMap<&'static str, String>;

/// Describes the records, offsets and metadata. `version` is the Kafka version that the brokers run.
pub(super) fn describe(cluster: &HookedCluster, version: &str) -> Description {
    let clients = &cluster.clients;
    let uncommitted = clients
        .settings("admin")
        .with("isolation.level", "read_uncommitted");
    uncommitted.write(&clients.file("uncommitted")).unwrap();
    let groups = "offsets billing classic modern transactional";
    let mut calls = BTreeMap::from([
        ("read_committed", clients.witness("admin", "contents")),
        ("read_uncommitted", clients.witness("uncommitted", "contents")),
        ("offsets", clients.workload("admin", groups)),
        ("topics", clients.workload("admin", "topics")),
        ("acls", clients.workload("admin", "acls")),
    ]);
    if has_quota_api(version) {
        calls.insert("quotas", clients.workload("admin", "quotas"));
    }
    let (names, calls): (Vec<_>, Vec<_>) = calls.into_iter().unzip();
    let outputs = Tools::new(WITNESS).unwrap().run(&calls).unwrap();
    names.into_iter().zip(outputs).collect()
}

/// Asserts that a description shows the workload, so that comparisons with it are meaningful.
pub(super) fn assert_has_workload(description: &Description) {
    for (name, expected) in [
        ("read_committed", "payments-0: 11 records"),
        ("read_uncommitted", "payments-0: 25 records"),
        ("read_committed", "recreated-0: 5 records"),
        ("read_committed", "events-0: 5 records"),
        ("offsets", "billing orders-5 110\n"),
        ("offsets", "classic fresh-0 45\n"),
        ("offsets", "modern fresh-1 20\n"),
        ("offsets", "transactional payments-0 1\n"),
        ("topics", "fresh 2 [retention.ms=86400000]"),
        ("acls", "User:carol"),
        ("quotas", "consumer_byte_rate=2097152"),
    ] {
        let output = &description[name];
        assert!(output.contains(expected), "{name} lacks {expected:?}:\n{output}");
    }
}

/// Asserts that the parts that both descriptions have are equal.
pub(super) fn assert_same(before: &Description, after: &Description) {
    for (name, output) in after {
        if let Some(expected) = before.get(name) {
            assert!(output == expected, "{name} was:\n{expected}and is:\n{output}");
        }
    }
}

/// Asserts that the users, the token, the ACLs and the passwords from KRaft mode are in effect. Writes records.
pub(super) fn assert_security(cluster: &HookedCluster) {
    let clients = &cluster.clients;
    let mut checks = vec![
        (clients.witness("carol", "write events"), "allowed".to_owned()),
        (clients.witness("carol", "write audit"), "denied".to_owned()),
        (clients.witness("alice", "write events"), "denied".to_owned()),
        (clients.witness("token", "write audit"), "allowed".to_owned()),
        (clients.witness("token", "write orders"), "denied".to_owned()),
        (clients.workload("mallory", "authenticate"), "rejected".to_owned()),
    ];
    for broker in &cluster.brokers {
        let name = format!("tls-{}", broker.id);
        let address = format!("{}:{}", broker.host, broker.external_port);
        let settings = clients.settings("alice").with("bootstrap.servers", address);
        settings.write(&clients.file(&name)).unwrap();
        checks.push((clients.workload(&name, "authenticate"), "accepted".to_owned()));
    }
    let (calls, expected): (Vec<_>, Vec<_>) = checks.into_iter().unzip();
    let outputs = Tools::new(WITNESS).unwrap().run(&calls).unwrap();
    for ((call, output), expected) in calls.iter().zip(outputs).zip(expected) {
        assert_eq!(output.trim(), expected, "{call:?}");
    }
}

/// Asserts that the open transaction can be aborted, that groups resume as classic groups, and that the
/// reassignment has ended. Writes records and offsets.
pub(super) fn assert_work_continues(cluster: &HookedCluster) {
    let clients = &cluster.clients;
    let calls = [
        clients.witness("admin", "transactions payments 2"),
        clients.witness("admin", "resume modern fresh"),
        clients.witness("admin", "remaining transactional payments"),
        clients.workload("admin", "replicas moving"),
    ];
    let outputs = Tools::new(WITNESS).unwrap().run(&calls).unwrap();
    assert!(
        outputs[1].contains("fresh-1: 25 records, offsets 20 to 44"),
        "{outputs:?}"
    );
    // After the group's offset: 10 committed records, 3 that the open transaction hid, and 2 new ones.
    assert!(outputs[2].contains("payments-0: 15 records"), "{outputs:?}");
    // Releases before 2.4 cannot resume a reassignment, so the partition keeps all replicas.
    let replicas = if cluster.options.version < "2.4" {
        "1\n2"
    } else {
        "2"
    };
    assert_eq!(outputs[3].trim(), replicas);
}

/// Asserts that no broker has truncated a log, and that the killed broker's replicas are those of the leader.
pub(super) fn assert_logs_are_intact(cluster: &HookedCluster) {
    for id in cluster.broker_ids() {
        let output = cluster.hook.output(id).unwrap();
        for text in ["Truncating to offset", "Error loading", "does not match"] {
            assert_eq!(
                output.lines().find(|line| line.contains(text)),
                None,
                "broker {id}"
            );
        }
    }
    let [leader, killed] = [&cluster.brokers[0], &cluster.brokers[1]];
    for replica in ["recreated-0", "fresh-0", "fresh-1", "payments-0"] {
        let [expected, found] = [leader, killed].map(|broker| {
            let directory = replica_directory(broker, replica).unwrap();
            fs::read(directory.join(format!("{:020}.log", 0))).unwrap()
        });
        assert!(found == expected, "the replicas of {replica} differ");
    }
    assert_eq!(replica_directory(killed, "deleted-0"), None);
}

fn replica_directory(broker: &BrokerConfig, replica: &str) -> Option<PathBuf> {
    let candidates = DISKS.map(|disk| broker.log_dir.join(disk).join(replica));
    candidates.into_iter().find(|path| path.exists())
}

/// Asserts that the znodes have the ACLs that brokers with `zookeeper.set.acl` give them.
pub(super) fn assert_znode_acls(cluster: &HookedCluster) {
    const PRIVATE: &str = "sasl:kafka:cdrwa";
    const READABLE: &str = "sasl:kafka:cdrwa world:anyone:r";
    let token = cluster
        .znodes
        .children("/kafka/delegation_token/tokens")
        .unwrap()
        .concat();
    let expected = [
        ("brokers/topics/fresh", READABLE),
        ("brokers/topics/fresh/partitions/0/state", READABLE),
        ("cluster/id", READABLE),
        ("config/topics/fresh", READABLE),
        ("kafka-acl/Topic/audit", READABLE),
        ("config/brokers/1", PRIVATE),
        ("config/users/carol", PRIVATE),
        (&format!("delegation_token/tokens/{token}"), PRIVATE),
    ];
    let paths = expected.map(|(path, _)| format!("/kafka/{path}"));
    let found = cluster.znodes.acls(&paths).unwrap();
    assert_eq!(found, expected.map(|(_, acl)| acl), "{paths:?}");
}
