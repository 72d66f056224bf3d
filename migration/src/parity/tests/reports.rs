//! Tests of whole reports: determinism, unreadable data and ignored differences.

use std::path::Path;

use kraft_bridge_diagnostics::Code;
use kraft_bridge_metadata::image::METADATA_VERSION;
use kraft_bridge_metadata::records::{FeatureRangeRecord, RegisterBrokerRecord};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::NodeId;
use proptest::prelude::*;

use super::catalogue::cluster;
use super::equal_pairs::any_side;
use crate::diff::Kind;
use crate::parity::{CompareOptions, IgnoreList, Verdict};
use crate::testing::{ClusterPair, KraftOrigin, Znodes, any_legacy_cluster};

const SIDE: KraftOrigin = KraftOrigin::Copied(Release::V3_9);

fn ignoring(text: &str) -> CompareOptions {
    CompareOptions {
        ignore: IgnoreList::decode(Path::new("known"), text).unwrap(),
        ..ClusterPair::options()
    }
}

/// Returns a pair whose KRaft side is missing a topic config and an in-sync replica.
fn pair() -> ClusterPair {
    let mut kraft = cluster();
    kraft.set(
        "/config/topics/orders",
        r#"{"version":1,"config":{"cleanup.policy":"compact"}}"#,
        3,
    );
    kraft.set(
        "/brokers/topics/orders/partitions/1/state",
        r#"{"version":1,"leader":3,"leader_epoch":4,"isr":[3]}"#,
        12,
    );
    ClusterPair::new(&cluster(), &kraft, SIDE)
}

fn unreadable(pair: &mut ClusterPair, path: &str) {
    pair.findings.push(Code::Unreadable.at(path, "access denied"));
}

proptest! {
    #[test]
    fn report_is_deterministic(
        (observed, wanted) in (any_legacy_cluster(), any_legacy_cluster()),
        side in any_side(),
    ) {
        let json = || serde_json::to_vec(&ClusterPair::new(&observed, &wanted, side).compare()).unwrap();
        prop_assert_eq!(json(), json());
    }

    #[test]
    fn unreadable_root_is_inconclusive(
        (observed, wanted) in (any_legacy_cluster(), any_legacy_cluster()),
        side in any_side(),
    ) {
        let mut pair = ClusterPair::new(&observed, &wanted, side);
        unreadable(&mut pair, "/");
        let report = pair.compare();
        prop_assert_eq!(&report.differences, &[]);
        prop_assert_eq!(report.verdict, Verdict::Inconclusive);
    }
}

#[test]
fn unreadable_subtree_excludes_only_its_descendants() {
    let mut pair = pair();
    unreadable(&mut pair, "/brokers/topics/orders");
    let report = pair.compare();
    let entities: Vec<&str> = report.differences.iter().map(|it| it.entity.as_str()).collect();
    assert_eq!(entities, ["orders: retention.ms"]);
    assert_eq!(report.verdict, Verdict::Different);
    unreadable(&mut pair, "/config/topics/orders");
    let report = pair.compare();
    assert_eq!(report.differences, []);
    assert_eq!(report.verdict, Verdict::Inconclusive);
    assert_eq!(report.not_compared.len(), 2);
}

#[test]
fn topic_with_unreadable_deletion_marker_is_not_compared() {
    let mut zookeeper = cluster();
    zookeeper.0.remove("/admin/delete_topics/doomed");
    for path in ["/admin/delete_topics", "/admin/delete_topics/doomed"] {
        let mut pair = ClusterPair::new(&zookeeper, &cluster(), SIDE);
        assert_eq!(pair.compare().differences.len(), 1);
        unreadable(&mut pair, path);
        assert_eq!(pair.compare().verdict, Verdict::Inconclusive, "{path}");
    }
}

#[test]
fn sibling_with_same_prefix_as_unreadable_path_is_compared() {
    let mut pair = pair();
    unreadable(&mut pair, "/brokers/topics/ord");
    assert_eq!(pair.compare().differences.len(), 2);
}

#[test]
fn redacted_credential_is_skipped_but_quota_is_compared() {
    let mut zookeeper = cluster();
    let alice =
        r#"{"version":1,"config":{"request_percentage":"13","SCRAM-SHA-512":"[left out of this capture]"}}"#;
    zookeeper.set("/config/users/alice", alice, 4);
    let report = ClusterPair::new(&zookeeper, &cluster(), SIDE).compare();
    let entities: Vec<&str> = report.differences.iter().map(|it| it.entity.as_str()).collect();
    assert_eq!(entities, ["user alice: request_percentage"]);
    zookeeper.set("/config/users/alice", alice.replace("13", "12.5"), 4);
    let report = ClusterPair::new(&zookeeper, &cluster(), SIDE).compare();
    assert_eq!(report.verdict, Verdict::Inconclusive);
}

#[test]
fn malformed_payload_does_not_cause_differences() {
    for path in [
        "/kafka-acl/Topic/orders",
        "/config/users/alice",
        "/brokers/topics/payments",
        "/delegation_token/tokens/T0kenA",
    ] {
        let mut zookeeper = cluster();
        zookeeper.set(path, "{", 1);
        let report = ClusterPair::new(&zookeeper, &cluster(), SIDE).compare();
        assert_eq!(report.differences, [], "{path}");
        assert_eq!(report.verdict, Verdict::Inconclusive, "{path}");
    }
}

#[test]
fn empty_zookeeper_is_inconclusive() {
    for wanted in [
        Znodes::default(),
        Znodes::parse("/cluster/id {\"version\":\"1\",\"id\":\"other\"}"),
    ] {
        let report = ClusterPair::new(&Znodes::default(), &wanted, SIDE).compare();
        assert_eq!(report.verdict, Verdict::Inconclusive);
        let codes: Vec<&str> = report
            .not_compared
            .iter()
            .map(|notice| notice.code.as_str())
            .collect();
        assert_eq!(codes, ["nothing-compared"]);
    }
}

#[test]
fn summary_matches_report() {
    let mut partial = ClusterPair::equal(&cluster(), SIDE);
    unreadable(&mut partial, "/config/topics/orders");
    let equal = ClusterPair::equal(&cluster(), SIDE);
    let empty = ClusterPair::equal(&Znodes::default(), SIDE);
    let pairs = [
        (equal, Verdict::Equal),
        (pair(), Verdict::Different),
        (partial, Verdict::Inconclusive),
        (empty, Verdict::Inconclusive),
    ];
    for (pair, verdict) in pairs {
        let (options, report) = (ClusterPair::options(), pair.compare_with(&ClusterPair::options()));
        let summary = pair.summarize(&options);
        assert_eq!((report.verdict, summary.verdict), (verdict, verdict));
        assert_eq!(report.not_compared, summary.not_compared);
    }
}

#[test]
fn log_behind_zookeeper_is_reported() {
    let mut pair = ClusterPair::equal(&cluster(), KraftOrigin::DualWrite);
    let is_behind = |pair: &ClusterPair| {
        let report = pair.compare();
        assert_eq!(report.verdict, Verdict::Equal);
        report.notices.iter().any(|notice| notice.code == "log-behind")
    };
    assert!(!is_behind(&pair));
    pair.end_offset.0 -= 1;
    assert!(is_behind(&pair));
}

#[test]
fn migration_unknown_to_zookeeper_is_reported_as_rolled_back() {
    let mut pair = ClusterPair::equal(&cluster(), KraftOrigin::DualWrite);
    pair.cluster.migration = None;
    let report = pair.compare();
    let notice = report
        .notices
        .iter()
        .find(|notice| notice.code == "migration-rolled-back");
    let notice = notice.unwrap();
    assert!(
        notice.problem.ends_with("or the migration was rolled back"),
        "{}",
        notice.problem
    );
    assert!(notice.action.ends_with("remove it"), "{}", notice.action);
}

#[test]
fn ignored_differences_are_listed_with_matching_line() {
    let text = "# known since May\ntopic-configs orders: *\n\npartitions orders-?, isr\n";
    let report = pair().compare_with(&ignoring(text));
    assert_eq!(report.verdict, Verdict::Equal);
    let lines: Vec<_> = report.ignored.iter().map(|it| it.rule.clone().unwrap()).collect();
    assert_eq!(lines.len(), 2);
    assert!(lines.contains(&"topic-configs orders: *".to_owned()));
    assert!(lines.contains(&"partitions orders-?, isr".to_owned()));
    assert_eq!(report.totals[&Kind::Partitions].ignored, 1);
}

#[test]
fn non_matching_patterns_ignore_nothing() {
    let text = "topics orders*\npartitions payments-*\npartitions orders-1, leader\n";
    let report = pair().compare_with(&ignoring(text));
    assert_eq!(report.differences.len(), 2);
    assert_eq!(report.ignored, []);
}

#[test]
fn excluded_kinds_are_listed_and_not_counted() {
    let options = CompareOptions {
        kinds: [Kind::TopicConfigs].into(),
        ..ClusterPair::options()
    };
    let report = pair().compare_with(&options);
    assert_eq!(report.differences.len(), 1);
    assert_eq!(report.totals.keys().collect::<Vec<_>>(), [&Kind::TopicConfigs]);
    assert_eq!(report.excluded.len(), Kind::ALL.len() - 1);
}

#[test]
fn differing_secret_is_redacted_and_not_digested() {
    let mut kraft = cluster();
    let configs = r#"{"version":1,"config":{"max.connections":"500","listener.name.tls.ssl.keystore.password":"hunter22"}}"#;
    kraft.set("/config/brokers/1", configs, 2);
    let equal = ClusterPair::equal(&cluster(), SIDE).compare();
    let report = ClusterPair::new(&cluster(), &kraft, SIDE).compare();
    assert_eq!(report.differences.len(), 1);
    assert_eq!(report.kraft.digest, equal.kraft.digest);
    let json = serde_json::to_string(&report).unwrap();
    assert!(!json.contains("hunter22") && !json.contains("changeit"));
}

#[test]
fn unconfirmed_difference_is_inconclusive() {
    let report = pair().compare_unconfirmed();

    assert_eq!(report.verdict, Verdict::Inconclusive);
    assert!(
        report
            .not_compared
            .iter()
            .any(|notice| notice.is(Code::NotSettled))
    );
}

#[test]
fn one_upgraded_broker_makes_a_cidr_acl_a_difference() {
    let acl = r#"{"principal":"User:a","permissionType":"Allow","operation":"Write","host":"::1/128"}"#;
    let mut znodes = Znodes::default();
    znodes.set(
        "/kafka-acl/Topic/t",
        format!(r#"{{"version":1,"acls":[{acl}]}}"#),
        0,
    );
    let mut pair = ClusterPair::equal(&znodes, SIDE);
    let verdicts = [(1, Release::V4_3), (2, Release::V4_4)].map(|(id, release)| {
        let broker = RegisterBrokerRecord {
            broker_id: NodeId(id),
            features: vec![FeatureRangeRecord {
                name: METADATA_VERSION.to_owned(),
                max_supported_version: release.metadata_version().0,
                ..Default::default()
            }],
            ..Default::default()
        };
        pair.records.push(broker.into());
        pair.compare_with(&ClusterPair::options()).verdict
    });
    assert_eq!(verdicts, [Verdict::Equal, Verdict::Different]);
}
