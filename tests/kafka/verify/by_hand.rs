//! Direct changes to ZooKeeper, which Kafka does not detect.

use kraft_bridge_harness::churn::{STALE_QUOTA_CLIENT, set_and_remove_quota};
use kraft_bridge_harness::{DualWrite, Znodes};
use serde_json::Value;

use super::support::{ensemble, quorum, verify};
use super::watching::VerifyWatch;

/// An edit of a znode and the difference that it causes.
struct ZnodeEdit {
    path: &'static str,
    text: fn(&str) -> String,
    difference: [&'static str; 3],
}

const EDITS: &[ZnodeEdit] = &[
    ZnodeEdit {
        path: "/brokers/topics/orders/partitions/3/state",
        text: |text| {
            let mut state: Value = serde_json::from_str(text).unwrap();
            state["leader_epoch"] = (state["leader_epoch"].as_i64().unwrap() + 7).into();
            state.to_string()
        },
        difference: ["partitions", "orders-3", "leader epoch"],
    },
    ZnodeEdit {
        path: "/config/topics/ledger",
        text: |_| r#"{"version":1,"config":{}}"#.to_owned(),
        difference: ["topic-configs", "ledger: min.insync.replicas", ""],
    },
    ZnodeEdit {
        path: "/kafka-acl/Topic/orders",
        text: |text| {
            let entry =
                r#"{"principal":"User:mallory","permissionType":"Allow","host":"*","operation":"Read"}"#;
            text.replace(r#""acls":["#, &format!(r#""acls":[{entry},"#))
        },
        difference: [
            "acls",
            "ALLOW User:mallory Read from * on Topic:LITERAL:orders",
            "",
        ],
    },
    ZnodeEdit {
        path: "/config/users/ops%40example.com",
        text: |_| r#"{"version":1,"config":{}}"#.to_owned(),
        difference: ["scram", "ops@example.com: SCRAM-SHA-512", ""],
    },
];

/// Applies the edits one by one. Each must be reported after one pass, with the earlier ones, until undone.
pub(crate) fn assert_edits_are_reported(cluster: &DualWrite) {
    let znodes = cluster.legacy.znodes();
    let mut watch = VerifyWatch::start(&mut verify(cluster, &ensemble(cluster), &quorum(cluster)));
    assert_eq!(watch.end_of_pass()["verdict"], "equal");
    let mut expected: Vec<[&str; 3]> = Vec::new();
    let mut before = Vec::new();
    for change in EDITS {
        before.push((change.path, alter(&znodes, change)));
        expected.push(change.difference);
        expected.sort_unstable();

        let pass = watch.next_full_pass();

        assert_eq!(pass["verdict"], "different", "{pass}");
        assert_eq!(without_decisions(&watch.report), expected, "{:#}", watch.report);
    }
    let decision = "User:mallory may Read Topic:orders from ";
    let decisions = differences(&watch.report);
    assert!(
        decisions
            .iter()
            .any(|[_, entity, _]| entity.starts_with(decision)),
        "{decisions:?}"
    );

    for (path, text) in before {
        znodes.set(path, &text).unwrap();
    }
    let pass = watch.next_full_pass();
    assert_eq!(pass["verdict"], "equal", "{pass}\n{:#}", watch.report);
}

/// An undecodable znode makes the result inconclusive, and the report names it.
pub(crate) fn assert_undecodable_znode_is_inconclusive(cluster: &DualWrite) {
    let znodes = cluster.legacy.znodes();
    let mut watch = VerifyWatch::start(&mut verify(cluster, &ensemble(cluster), &quorum(cluster)));
    assert_eq!(watch.end_of_pass()["verdict"], "equal");
    let path = "/config/topics/ledger";
    let text = znodes.get(path).unwrap();
    znodes.set(path, "{").unwrap();

    let pass = watch.next_full_pass();

    assert_eq!(pass["verdict"], "inconclusive", "{pass}");
    assert_eq!(differences(&watch.report), [] as [[&str; 3]; 0]);
    assert_eq!(watch.report["notCompared"][0]["path"], path);

    znodes.set(path, &text).unwrap();
    assert_eq!(watch.next_full_pass()["verdict"], "equal");
}

/// Kafka's dual write leaves a client's last removed quota in ZooKeeper. It is reported until it is deleted.
pub(crate) fn assert_stale_quota_is_reported(cluster: &DualWrite) {
    let mut watch = VerifyWatch::start(&mut verify(cluster, &ensemble(cluster), &quorum(cluster)));
    assert_eq!(watch.end_of_pass()["verdict"], "equal");
    set_and_remove_quota(&cluster.legacy.brokers).unwrap();
    cluster.wait_until_synced().unwrap();

    let pass = watch.next_full_pass();

    assert_eq!(pass["verdict"], "different", "{pass}");
    let entity = format!("client-id {STALE_QUOTA_CLIENT}: producer_byte_rate");
    assert_eq!(differences(&watch.report), [["quotas", &entity, ""]]);
    assert_eq!(watch.report["differences"][0]["type"], "missing-in-kraft");
    assert_eq!(watch.report["differences"][0]["zookeeper"], "1024");
    let path = format!("/config/clients/{STALE_QUOTA_CLIENT}");
    assert_eq!(watch.report["differences"][0]["path"], path);

    cluster.legacy.znodes().delete(&path).unwrap();
    assert_eq!(watch.next_full_pass()["verdict"], "equal");
}

/// Edits a znode and returns its previous data.
fn alter(znodes: &Znodes, change: &ZnodeEdit) -> String {
    let before = znodes.get(change.path).unwrap();
    let after = (change.text)(&before);
    assert_ne!(after, before, "{}", change.path);
    znodes.set(change.path, &after).unwrap();
    before
}

/// Returns the differences without the ACL decisions, which follow from the ACL entries.
fn without_decisions(report: &Value) -> Vec<[String; 3]> {
    let mut differences = differences(report);
    differences.retain(|[kind, ..]| kind != "acl-decisions");
    differences
}

/// Returns the sorted kind, entity and field of each difference. The field is empty for a missing entity.
fn differences(report: &Value) -> Vec<[String; 3]> {
    let word = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let mut differences: Vec<_> = report["differences"]
        .as_array()
        .unwrap()
        .iter()
        .map(|difference| ["kind", "entity", "field"].map(|key| word(&difference[key])))
        .collect();
    differences.sort();
    differences
}
