//! Tests of the records that a small cluster translates to.

use kraft_bridge_metadata::records::{ConfigResource, PartitionRecord};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::{NodeId, NodeIds};

use super::*;
use crate::legacy::Decoder;
use crate::znode::{Stat, Znode, ZnodeSink};

const ZNODES: &[(&str, &str)] = &[
    (
        "/brokers/topics/orders",
        r#"{"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[4,2,3,1]},
            "adding_replicas":{"0":[4]},"removing_replicas":{"0":[1]}}"#,
    ),
    (
        "/brokers/topics/orders/partitions/0/state",
        r#"{"version":1,"leader":2,"leader_epoch":9,"controller_epoch":31,"isr":[2,3]}"#,
    ),
    (
        "/brokers/topics/doomed",
        r#"{"version":1,"partitions":{"0":[9]}}"#,
    ),
    ("/admin/delete_topics/doomed", ""),
    (
        "/config/topics/orders",
        r#"{"config":{"retention.ms":"3600000","message.format.version":"2.8"}}"#,
    ),
    ("/config/topics/gone", r#"{"config":{"retention.ms":"1"}}"#),
    (
        "/config/brokers/2",
        r#"{"config":{"min.insync.replicas":"2","log.cleaner.threads":"2"}}"#,
    ),
    // Left behind by a removed broker.
    ("/config/brokers/7", r#"{"version":1,"config":{}}"#),
    (
        "/config/users/%3Cdefault%3E",
        r#"{"config":{"request_percentage":"50"}}"#,
    ),
    (
        "/config/users/<default>",
        r#"{"config":{"producer_byte_rate":"2048"}}"#,
    ),
    (
        "/latest_producer_id_block",
        r#"{"version":1,"broker":4,"block_start":"17000","block_end":"17999"}"#,
    ),
];

fn records(release: Release) -> Vec<MetadataRecord> {
    records_from(ZNODES, release)
}

fn decode_cluster(znodes: &[(&str, &str)]) -> LegacyCluster {
    let mut decoder = Decoder::new();
    for (path, data) in znodes {
        let stat = Stat {
            version: 57,
            ..Stat::default()
        };
        decoder
            .znode(&Znode {
                path,
                data: data.as_bytes(),
                stat,
            })
            .unwrap();
    }
    let (cluster, findings) = decoder.finish();
    assert_eq!(findings, []);
    cluster
}

fn records_from(znodes: &[(&str, &str)], release: Release) -> Vec<MetadataRecord> {
    let cluster = decode_cluster(znodes);
    let target = Target {
        release,
        min_insync_replicas: Some(3),
    };
    let translation = Translation::new(&cluster, "cluster", &target);
    assert_eq!(
        translation.encoded_records().count(),
        translation.records().count()
    );
    translation.records().collect()
}

fn partitions_from(znodes: &[(&str, &str)], release: Release) -> Vec<PartitionRecord> {
    let partitions = records_from(znodes, release).into_iter();
    let partitions = partitions.filter_map(|record| match record {
        MetadataRecord::Partition(partition) => Some(partition),
        _ => None,
    });
    partitions.collect()
}

/// Returns the only partition of the only migrated topic.
fn partition(release: Release) -> PartitionRecord {
    let mut partitions = partitions_from(ZNODES, release);
    assert_eq!(partitions.len(), 1);
    partitions.remove(0)
}

fn nodes(ids: &[i32]) -> NodeIds {
    ids.iter().copied().map(NodeId).collect()
}

fn configs(release: Release) -> Vec<(ConfigResource, String, String, String)> {
    let records = records(release).into_iter();
    let configs = records.filter_map(|record| match record {
        MetadataRecord::Config(config) => Some((
            config.resource_type,
            config.resource_name,
            config.name,
            config.value.unwrap(),
        )),
        _ => None,
    });
    configs.collect()
}

fn config(
    resource: ConfigResource,
    resource_name: &str,
    name: &str,
    value: &str,
) -> (ConfigResource, String, String, String) {
    (
        resource,
        resource_name.to_owned(),
        name.to_owned(),
        value.to_owned(),
    )
}

#[test]
fn partition_keeps_isr_and_has_no_leader_for_3_9() {
    let partition = partition(Release::V3_9);
    assert_eq!(partition.replicas, nodes(&[4, 2, 3, 1]));
    assert_eq!(
        (&partition.adding_replicas, &partition.removing_replicas),
        (&nodes(&[4]), &nodes(&[1]))
    );
    assert_eq!((&partition.isr, partition.leader), (&nodes(&[2, 3]), None));
    assert_eq!((partition.leader_epoch.0, partition.partition_epoch.0), (9, 57));
    assert_eq!(partition.eligible_leader_replicas, None);
}

#[test]
fn online_translation_keeps_leaders_and_omits_registrations() {
    let without_state = ("/brokers/topics/new", r#"{"version":1,"partitions":{"0":[3,1]}}"#);
    let cluster = decode_cluster(&[ZNODES, &[without_state]].concat());
    let target = Target {
        release: Release::V3_9,
        min_insync_replicas: None,
    };
    let records: Vec<_> = Translation::for_live_cluster(&cluster, "cluster", &target)
        .content()
        .collect();
    let leaders = records.iter().filter_map(|record| match record {
        MetadataRecord::Partition(partition) => Some((partition.leader, partition.isr.clone())),
        _ => None,
    });
    assert!(leaders.eq([
        (Some(NodeId(3)), nodes(&[3, 1])),
        (Some(NodeId(2)), nodes(&[2, 3])),
    ]));
    assert!(!records.iter().any(|record| matches!(
        record,
        MetadataRecord::RegisterBroker(_)
            | MetadataRecord::FeatureLevel(_)
            | MetadataRecord::ZkMigrationState(_)
    )));
}

#[test]
fn isr_becomes_elr_for_4_x() {
    for release in [Release::V4_0, Release::V4_3] {
        let partition = partition(release);
        assert_eq!(partition.isr, nodes(&[]));
        assert_eq!(partition.eligible_leader_replicas, Some(nodes(&[2, 3])));
    }
}

#[test]
fn last_known_elr_is_an_in_sync_replica_for_4_x() {
    let last_known = |state: &str| {
        let znodes = [
            ("/brokers/topics/t", r#"{"version":1,"partitions":{"0":[1,2,3]}}"#),
            ("/brokers/topics/t/partitions/0/state", state),
        ];
        partitions_from(&znodes, Release::V4_3)[0].last_known_elr.clone()
    };
    assert_eq!(
        last_known(r#"{"leader":3,"leader_epoch":3,"isr":[2,3]}"#),
        Some(nodes(&[3]))
    );
    assert_eq!(
        last_known(r#"{"leader":-1,"leader_epoch":3,"isr":[2,3]}"#),
        Some(nodes(&[2]))
    );
    assert_eq!(
        last_known(r#"{"leader":1,"leader_epoch":3,"isr":[2]}"#),
        Some(nodes(&[2]))
    );
    assert_eq!(last_known(r#"{"leader":-1,"leader_epoch":3,"isr":[]}"#), None);
    assert_eq!(partition(Release::V3_9).last_known_elr, None);
}

#[test]
fn only_in_sync_brokers_get_placeholder_for_4_x() {
    let registered: Vec<_> = records(Release::V4_3)
        .into_iter()
        .filter_map(|record| match record {
            MetadataRecord::RegisterBroker(broker) => {
                Some((broker.broker_id.0, broker.broker_epoch.0, broker.fenced))
            }
            _ => None,
        })
        .collect();
    assert_eq!(registered, [(2, -1, true), (3, -1, true)]);
    assert!(
        !records(Release::V3_9)
            .iter()
            .any(|record| matches!(record, MetadataRecord::RegisterBroker(_)))
    );
}

#[test]
fn min_isr_is_cluster_wide_and_removed_configs_dropped_for_4_x() {
    use ConfigResource::{Broker, Topic};
    assert_eq!(
        configs(Release::V4_3),
        [
            config(Topic, "orders", "retention.ms", "3600000"),
            config(Broker, "", "min.insync.replicas", "3"),
            config(Broker, "2", "log.cleaner.threads", "2"),
        ]
    );
    assert_eq!(
        configs(Release::V3_9),
        [
            config(Topic, "orders", "message.format.version", "2.8"),
            config(Topic, "orders", "retention.ms", "3600000"),
            config(Broker, "2", "log.cleaner.threads", "2"),
            config(Broker, "2", "min.insync.replicas", "2"),
        ]
    );
}

#[test]
fn topic_without_replicas_is_omitted_with_its_configs() {
    let state = r#"{"leader":1,"leader_epoch":3,"isr":[1]}"#;
    let unassigned = [
        ("/brokers/topics/bare", r#"{"version":1,"partitions":{}}"#),
        ("/config/topics/bare", r#"{"config":{"retention.ms":"1"}}"#),
        ("/brokers/topics/states/partitions/0/state", state),
    ];
    let translated = records_from(&[ZNODES, &unassigned].concat(), Release::V4_3);
    assert_eq!(translated, records(Release::V4_3));
}

#[test]
fn producer_ids_continue_after_last_block() {
    let next = records(Release::V4_3)
        .into_iter()
        .find_map(|record| match record {
            MetadataRecord::ProducerIds(ids) => Some(ids.next_producer_id.0),
            _ => None,
        });
    assert_eq!(next, Some(18000));
}

#[test]
fn default_entity_differs_from_user_named_default() {
    let entities: Vec<_> = records(Release::V4_3)
        .into_iter()
        .filter_map(|record| match record {
            MetadataRecord::ClientQuota(quota) => Some((quota.entity[0].entity_name.clone(), quota.key)),
            _ => None,
        })
        .collect();
    let expected = [
        (None, "producer_byte_rate"),
        (Some("<default>"), "request_percentage"),
    ]
    .map(|(name, key)| (name.map(str::to_owned), key.to_owned()));
    assert_eq!(entities, expected);
}

#[test]
fn translation_is_deterministic() {
    assert_eq!(records(Release::V4_3), records(Release::V4_3));
}

#[test]
fn topic_pending_deletion_is_omitted() {
    for record in records(Release::V4_3) {
        assert!(!format!("{record:?}").contains("doomed"), "{record:?}");
    }
}

#[test]
fn stateless_partition_has_full_isr_and_epoch_0() {
    let znodes = [("/brokers/topics/t", r#"{"version":1,"partitions":{"0":[2,1]}}"#)];
    let partition = &partitions_from(&znodes, Release::V3_9)[0];
    assert_eq!((&partition.isr, partition.leader), (&nodes(&[2, 1]), None));
    assert_eq!((partition.leader_epoch.0, partition.partition_epoch.0), (0, 0));
}

#[test]
fn unassigned_state_and_non_replica_in_isr_are_omitted() {
    let znodes = [
        ("/brokers/topics/t", r#"{"version":1,"partitions":{"0":[2,1]}}"#),
        (
            "/brokers/topics/t/partitions/0/state",
            r#"{"leader":2,"leader_epoch":3,"isr":[2,9]}"#,
        ),
        (
            "/brokers/topics/t/partitions/1/state",
            r#"{"leader":2,"leader_epoch":3,"isr":[2]}"#,
        ),
    ];
    let partitions = partitions_from(&znodes, Release::V3_9);
    assert_eq!(partitions.len(), 1);
    assert_eq!(partitions[0].isr, nodes(&[2]));
}

#[test]
fn record_version_matches_metadata_version() {
    for (release, version) in [(Release::V3_6, 0), (Release::V3_9, 1), (Release::V4_3, 2)] {
        let record = MetadataRecord::from(partition(release));
        let bytes = encode(release.metadata_version(), &record);
        // Frame version, key, record version.
        assert_eq!(bytes[..3], [1, 3, version], "{release}");
    }
}

#[test]
fn every_replica_has_placeholder_directory() {
    for (release, directories) in [(Release::V3_6, 0), (Release::V3_9, 4), (Release::V4_3, 4)] {
        let actual = partition(release).directories;
        assert_eq!(
            actual,
            vec![kraft_bridge_protocol::Uuid::ZERO; directories],
            "{release}"
        );
    }
}

#[test]
fn recovery_state_is_preserved() {
    use kraft_bridge_metadata::records::LeaderRecovery::{Recovered, Recovering};
    for (state, expected) in [
        (r#"{"leader":1,"leader_epoch":3,"isr":[1]}"#, Recovered),
        (
            r#"{"leader":1,"leader_epoch":3,"isr":[1],"leader_recovery_state":1}"#,
            Recovering,
        ),
    ] {
        let znodes = [
            ("/brokers/topics/t", r#"{"version":1,"partitions":{"0":[1]}}"#),
            ("/brokers/topics/t/partitions/0/state", state),
        ];
        let partition = &partitions_from(&znodes, Release::V4_3)[0];
        assert_eq!(partition.leader_recovery_state, expected);
    }
}

#[test]
fn every_acl_entry_gets_a_unique_id() {
    let acls = r#"{"version":1,"acls":[
        {"principal":"User:alice","permissionType":"Allow","operation":"Read","host":"*"},
        {"principal":"User:alice","permissionType":"Allow","operation":"Write","host":"*"},
        {"principal":"User:bob","permissionType":"Deny","operation":"Read","host":"10.0.0.1"}]}"#;
    let znodes = [
        ("/kafka-acl/Topic/a", acls),
        ("/kafka-acl/Group/a", acls),
        ("/kafka-acl-extended/prefixed/Topic/a", acls),
    ];
    let records = records_from(&znodes, Release::V4_3);
    let ids: std::collections::BTreeSet<_> = records
        .iter()
        .filter_map(|record| match record {
            MetadataRecord::AccessControlEntry(acl) => Some(acl.id),
            _ => None,
        })
        .collect();
    assert_eq!(ids.len(), 9);
}

#[test]
fn user_keeps_quotas_and_credential_keys() {
    let user = r#"{"config":{"producer_byte_rate":"5","SCRAM-SHA-256":
        "salt=c2FsdA==,stored_key=c3RvcmVk,server_key=c2VydmVy,iterations=4096"}}"#;
    let records = records_from(&[("/config/users/al%20ice", user)], Release::V3_9);
    let credential = records.iter().find_map(|record| match record {
        MetadataRecord::UserScramCredential(credential) => Some(credential),
        _ => None,
    });
    let credential = credential.unwrap();
    assert_eq!(
        (credential.name.as_str(), credential.iterations),
        ("al ice", 4096)
    );
    assert_eq!(credential.salt.0, b"salt");
    assert_eq!(
        (&credential.stored_key.0[..], &credential.server_key.0[..]),
        (&b"stored"[..], &b"server"[..])
    );
    let quotas = |record: &&MetadataRecord| matches!(record, MetadataRecord::ClientQuota(_));
    assert_eq!(records.iter().filter(quotas).count(), 1);
}
