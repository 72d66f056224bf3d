//! Tests of the rules that are not about partition leadership.

use kraft_bridge_metadata::records::{
    AccessControlEntryRecord, AclOperation, AclPermission, ConfigRecord, ConfigResource,
    DelegationTokenRecord, FeatureLevelRecord, MetadataRecord, PatternType, RegisterBrokerRecord,
    ResourceType,
};
use kraft_bridge_protocol::{NodeId, ProducerId, Uuid};

use super::{TO_3_9, TO_4_3, cluster, cluster_with, reported, reported_after};
use crate::diff::Difference;
use crate::parity::{CompareOptions, Verdict};
use crate::testing::{ClusterPair, KraftOrigin, NOW, Znodes};

fn remove_config(records: &mut Vec<MetadataRecord>, key: &str) {
    records.retain(|record| !matches!(record, MetadataRecord::Config(config) if config.name == key));
}

fn config(resource_type: ConfigResource, resource_name: &str, name: &str) -> MetadataRecord {
    ConfigRecord {
        resource_type,
        resource_name: resource_name.to_owned(),
        name: name.to_owned(),
        value: Some("1".to_owned()),
        ..Default::default()
    }
    .into()
}

#[test]
fn removed_config_is_explained_only_from_4_0() {
    let znodes = cluster_with(
        "/config/topics/orders",
        r#"{"version":1,"config":{"message.format.version":"2.8","retention.ms":"5"}}"#,
    );
    let (key, entity) = ("message.format.version", "orders: message.format.version");
    let newer = ClusterPair::equal(&znodes, TO_4_3);
    assert_eq!(
        reported(&newer.compare(), entity),
        ["missing-in-kraft config-dropped"]
    );
    let other = reported_after(&newer, entity, |records| {
        records.push(config(ConfigResource::Topic, "orders", key));
    });
    assert_eq!(other, ["value !"]);
    let older = ClusterPair::equal(&znodes, TO_3_9);
    assert_eq!(
        reported_after(&older, entity, |records| remove_config(records, key)),
        ["missing-in-kraft !"]
    );
    let unrelated = reported_after(&newer, "orders: retention.ms", |records| {
        remove_config(records, "retention.ms")
    });
    assert_eq!(unrelated, ["missing-in-kraft !"]);
}

#[test]
fn orphaned_configs_are_not_migrated_and_unexpected_in_kraft() {
    let znodes = cluster_with(
        "/config/topics/gone",
        r#"{"version":1,"config":{"retention.ms":"5"}}"#,
    );
    let pair = ClusterPair::equal(&znodes, TO_3_9);
    let entity = "gone: retention.ms";
    assert_eq!(
        reported(&pair.compare(), entity),
        ["missing-in-kraft config-without-topic"]
    );
    let kept = |topic: &'static str, key: &'static str| {
        reported_after(&pair, &format!("{topic}: {key}"), |records| {
            records.push(config(ConfigResource::Topic, topic, key));
        })
    };
    assert_eq!(kept("gone", "retention.ms"), ["value !"]);
    assert_eq!(kept("never", "retention.ms"), ["only-in-kraft !"]);
    assert_eq!(kept("doomed", "retention.ms"), ["only-in-kraft !"]);
}

#[test]
fn kraft_config_without_topic_adds_a_notice() {
    let has_notice = |pair: &ClusterPair| {
        let notices = pair.compare().notices;
        notices.iter().any(|notice| notice.code == "config-without-topic")
    };
    let mut pair = ClusterPair::equal(&cluster(), TO_3_9);
    assert!(!has_notice(&pair));

    pair.records
        .push(config(ConfigResource::Topic, "gone", "retention.ms"));
    assert!(has_notice(&pair));
}

#[test]
fn per_broker_min_isr_is_dropped_only_with_elr() {
    let znodes = cluster_with(
        "/config/brokers/2",
        r#"{"version":1,"config":{"min.insync.replicas":"2","max.connections":"9"}}"#,
    );
    let entity = "broker 2: min.insync.replicas";
    let newer = ClusterPair::equal(&znodes, TO_4_3);
    assert_eq!(
        reported(&newer.compare(), entity),
        ["missing-in-kraft min-insync-replicas"]
    );
    let older = ClusterPair::equal(&znodes, TO_3_9);
    let lost = reported_after(&older, entity, |records| {
        records.retain(
            |record| !matches!(record, MetadataRecord::Config(config) if config.resource_name == "2"),
        );
    });
    assert_eq!(lost, ["missing-in-kraft !"]);
    let unrelated = reported_after(&newer, "broker 2: max.connections", |records| {
        records.retain(
            |record| !matches!(record, MetadataRecord::Config(config) if config.resource_name == "2"),
        );
    });
    assert_eq!(unrelated, ["missing-in-kraft !"]);
}

/// A lower value would acknowledge messages that only one replica has.
#[test]
fn min_isr_must_not_decrease() {
    let znodes = r#"/config/brokers/2 {"version":1,"config":{"min.insync.replicas":"2"}}"#;
    let pair = ClusterPair::equal(&Znodes::parse(znodes), TO_4_3);
    let entity = "cluster-wide default: min.insync.replicas";
    for (static_value, expected) in [
        (None, "only-in-kraft min-insync-replicas"),
        (Some(1), "only-in-kraft min-insync-replicas"),
        (Some(3), "only-in-kraft !"),
    ] {
        let options = CompareOptions {
            min_insync_replicas: static_value,
            ..ClusterPair::options()
        };
        assert_eq!(reported(&pair.compare_with(&options), entity), [expected]);
    }
}

#[test]
fn cluster_wide_min_isr_must_equal_previous_maximum() {
    let znodes = [
        r#"/config/brokers/2 {"version":1,"config":{"min.insync.replicas":"2"}}"#,
        r#"/config/brokers/<default> {"version":1,"config":{"min.insync.replicas":"1"}}"#,
    ];
    let pair = ClusterPair::equal(&Znodes::parse(&znodes.join("\n")), TO_4_3);
    let entity = "cluster-wide default: min.insync.replicas";
    assert_eq!(reported(&pair.compare(), entity), ["value min-insync-replicas"]);
    for value in ["1", "3"] {
        let another = reported_after(&pair, entity, |records| {
            for record in records {
                if let MetadataRecord::Config(config) = record {
                    config.value = Some(value.to_owned());
                }
            }
        });
        let expected = if value == "1" { vec![] } else { vec!["value !"] };
        assert_eq!(another, expected, "{value}");
    }
}

#[test]
fn noncanonical_broker_id_does_not_match_broker() {
    let pair = ClusterPair::equal(&cluster(), TO_3_9);
    let renamed = reported_after(&pair, "broker 1: max.connections", |records| {
        for record in records {
            if let MetadataRecord::Config(config) = record
                && config.resource_name == "1"
            {
                config.resource_name = "01".to_owned();
            }
        }
    });
    assert_eq!(renamed, ["missing-in-kraft !"]);
}

#[test]
fn missing_token_is_explained_only_after_expiry() {
    let token = |expiry: i64| {
        format!(
            r#"{{"version":3,"owner":"User%3Aalice","tokenRequester":"User%3Aalice","renewers":[],"tokenId":"old","issueTimestamp":1,"maxTimestamp":1800000000000,"expiryTimestamp":{expiry}}}"#
        )
    };
    let lost = |expiry| {
        let pair = ClusterPair::equal(
            &cluster_with("/delegation_token/tokens/old", &token(expiry)),
            TO_3_9,
        );
        reported_after(&pair, "old", |records| {
            records.retain(
                |record| !matches!(record, MetadataRecord::DelegationToken(token) if token.token_id == "old"),
            );
        })
    };
    assert_eq!(lost(NOW.0 - 1), ["missing-in-kraft token-expired"]);
    assert_eq!(lost(NOW.0), ["missing-in-kraft !"]);
    let pair = ClusterPair::equal(
        &cluster_with("/delegation_token/tokens/old", &token(NOW.0 - 1)),
        TO_3_9,
    );
    let after = |change: fn(&mut DelegationTokenRecord)| {
        reported_after(&pair, "old", |records| {
            for record in records {
                if let MetadataRecord::DelegationToken(token) = record {
                    change(token);
                }
            }
        })
    };
    assert_eq!(
        after(|token| token.owner = "User:mallory".to_owned()),
        ["owner !"]
    );
    let renewed = after(|token| token.expiration_timestamp = token.max_timestamp);
    assert_eq!(renewed, ["expiry timestamp token-renewed"]);
    let too_late = after(|token| token.expiration_timestamp.0 = token.max_timestamp.0 + 1);
    assert_eq!(too_late, ["expiry timestamp !"]);
}

#[test]
fn producer_ids_may_advance_only_in_kraft() {
    let next = |side, next| {
        reported_after(
            &ClusterPair::equal(&cluster(), side),
            "next producer id",
            |records| {
                for record in records {
                    if let MetadataRecord::ProducerIds(record) = record {
                        record.next_producer_id = ProducerId(next);
                    }
                }
            },
        )
    };
    assert_eq!(next(TO_3_9, 19_000), ["next id producer-ids-advanced"]);
    assert_eq!(next(TO_3_9, 17_000), ["next id !"]);
    assert_eq!(next(KraftOrigin::DualWrite, 19_000), ["next id !"]);
    // The block that Kafka stores in ZooKeeper starts at KRaft's next id.
    assert_eq!(
        next(KraftOrigin::DualWrite, 17_000),
        ["next id producer-ids-ahead"]
    );
    assert_eq!(next(KraftOrigin::DualWrite, 16_000), ["next id !"]);
}

#[test]
fn kraft_only_metadata_is_explained() {
    let pair = ClusterPair::equal(&cluster(), TO_3_9);
    let metrics = reported_after(&pair, "client-metrics probe: interval.ms", |records| {
        records.push(config(ConfigResource::ClientMetrics, "probe", "interval.ms"));
    });
    assert_eq!(metrics, ["only-in-kraft kraft-only"]);
    let feature = reported_after(&pair, "group.version", |records| {
        records.push(
            FeatureLevelRecord {
                name: "group.version".to_owned(),
                feature_level: 1,
                ..Default::default()
            }
            .into(),
        );
    });
    assert_eq!(feature, ["only-in-kraft kraft-only"]);
    let topic = reported_after(&pair, "orders: flush.ms", |records| {
        records.push(config(ConfigResource::Topic, "orders", "flush.ms"));
    });
    assert_eq!(topic, ["only-in-kraft !"]);
}

#[test]
fn registrations_may_differ_except_for_unfenced_zk_brokers() {
    assert_eq!(
        reported(&ClusterPair::equal(&cluster(), TO_3_9).compare(), "broker 1"),
        ["missing-in-kraft broker-registration"]
    );
    let registered = |migrating, fenced| {
        reported_after(
            &ClusterPair::equal(&cluster(), KraftOrigin::DualWrite),
            "broker 9",
            move |records| {
                records.push(
                    RegisterBrokerRecord {
                        broker_id: NodeId(9),
                        is_migrating_zk_broker: migrating,
                        fenced,
                        ..Default::default()
                    }
                    .into(),
                );
            },
        )
    };
    assert_eq!(registered(false, false), ["only-in-kraft broker-registration"]);
    assert_eq!(registered(true, true), ["only-in-kraft broker-registration"]);
    assert_eq!(registered(true, false), ["only-in-kraft !"]);
}

#[test]
fn only_the_derived_topic_id_is_explained() {
    let pair = ClusterPair::equal(&cluster(), TO_3_9);
    assert_eq!(reported(&pair.compare(), "audit"), ["id derived-topic-id"]);
    let other = reported_after(&pair, "audit", |records| {
        let mut derived = Uuid::ZERO;
        for record in records {
            match record {
                MetadataRecord::Topic(topic) if topic.name == "audit" => {
                    derived = std::mem::replace(&mut topic.topic_id, Uuid([9; 16]));
                }
                MetadataRecord::Partition(record) if record.topic_id == derived => {
                    record.topic_id = Uuid([9; 16]);
                }
                _ => {}
            }
        }
    });
    assert_eq!(other, ["id !"]);
}

#[test]
fn stray_state_is_explained_but_empty_assignment_is_not() {
    let stray = cluster_with(
        "/brokers/topics/orders/partitions/9/state",
        r#"{"version":1,"leader":1,"leader_epoch":9,"isr":[1]}"#,
    );
    let report = ClusterPair::equal(&stray, TO_3_9).compare();
    assert_eq!(reported(&report, "orders-9"), ["missing-in-kraft no-assignment"]);
    let unassigned = cluster_with(
        "/brokers/topics/half",
        r#"{"version":1,"partitions":{"0":[],"1":[1]}}"#,
    );
    let report = ClusterPair::equal(&unassigned, TO_3_9).compare();
    assert_eq!(reported(&report, "half-0"), ["missing-in-kraft !"]);
}

#[test]
fn topic_without_replicas_is_not_migrated() {
    let bare = cluster_with("/brokers/topics/bare", r#"{"version":1,"partitions":{}}"#);
    let report = ClusterPair::equal(&bare, TO_3_9).compare();
    assert_eq!(reported(&report, "bare"), ["missing-in-kraft no-assignment"]);
    assert_eq!(report.verdict, Verdict::Equal);
}

#[test]
fn topic_pending_deletion_is_not_migrated() {
    let report = ClusterPair::equal(&cluster(), TO_3_9).compare();
    assert_eq!(reported(&report, "doomed"), ["missing-in-kraft pending-deletion"]);
    assert_eq!(report.verdict, Verdict::Equal);
}

#[test]
fn unrepresentable_acl_is_explained_only_without_zk_brokers() {
    let mut pair = ClusterPair::equal(&cluster(), KraftOrigin::DualWrite);
    let acl = AccessControlEntryRecord {
        resource_type: ResourceType::Group,
        resource_name: "team/app".to_owned(),
        pattern_type: PatternType::Literal,
        principal: "User:alice".to_owned(),
        host: "*".to_owned(),
        operation: AclOperation::Read,
        permission_type: AclPermission::Deny,
        ..Default::default()
    };
    pair.records.push(acl.into());
    let contains_rule = |differences: &[Difference]| {
        let mut rules = differences.iter().map(|difference| difference.rule.as_deref());
        rules.any(|rule| rule == Some("not-representable"))
    };
    let report = pair.compare();
    assert_eq!(report.verdict, Verdict::Different);
    assert!(contains_rule(&report.differences), "{:?}", report.differences);

    for record in &mut pair.records {
        if let MetadataRecord::RegisterBroker(broker) = record {
            broker.is_migrating_zk_broker = false;
        }
    }
    let report = pair.compare();
    assert_eq!(report.verdict, Verdict::Equal, "{:?}", report.differences);
    assert!(contains_rule(&report.explained));
}
