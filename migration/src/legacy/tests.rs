//! Round-trip tests for the znode encoders and decoders.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::paths::{
    acl_path, broker_config_path, quota_path, state_path, token_path, topic_config_path, topic_path,
    user_path,
};
use super::*;
use crate::testing::{Znodes, any_legacy_cluster};

/// Encodes every znode that dual write can write.
fn encode(cluster: &LegacyCluster) -> Znodes {
    let mut znodes = BTreeMap::new();
    for (name, topic) in &cluster.topics {
        znodes.insert(topic_path(name), (topics::encode_topic(topic), 0));
        for (id, partition) in &topic.partitions {
            if let Some(state) = &partition.state {
                let payload = topics::encode_state(state, 31);
                znodes.insert(state_path(name, *id), (payload, state.partition_epoch.0));
            }
        }
    }
    for (topic, configs) in &cluster.topic_configs {
        znodes.insert(topic_config_path(topic), (configs::encode(configs), 0));
    }
    for (broker, configs) in &cluster.broker_configs {
        znodes.insert(broker_config_path(*broker), (configs::encode(configs), 0));
    }
    let mut clients: BTreeMap<String, ConfigMap> = BTreeMap::new();
    for (entity, quotas) in &cluster.quotas {
        clients.insert(quota_path(entity), quotas::encode(quotas));
    }
    for ((user, mechanism), credential) in &cluster.scram {
        let configs = clients
            .entry(user_path(&QuotaName::Named(user.clone())))
            .or_default();
        configs.insert(scram::key(*mechanism).to_owned(), scram::encode(credential));
    }
    znodes.extend(
        clients
            .into_iter()
            .map(|(path, configs)| (path, (configs::encode(&configs), 0))),
    );
    for (pattern, entries) in &cluster.acls {
        znodes.insert(acl_path(pattern), (acls::encode(entries), 0));
    }
    for (id, token) in &cluster.tokens {
        znodes.insert(token_path(id), (tokens::encode(id, token, false), 0));
    }
    if let Some(block) = &cluster.producer_ids {
        znodes.insert(
            "/latest_producer_id_block".to_owned(),
            (producer_ids::encode(block), 0),
        );
    }
    let text = |(data, version)| (String::from_utf8(data).unwrap(), version);
    Znodes(
        znodes
            .into_iter()
            .map(|(path, znode)| (path, text(znode)))
            .collect(),
    )
}

proptest! {
    #[test]
    fn encoding_round_trips(znodes in any_legacy_cluster()) {
        let (mut cluster, _) = znodes.decode();
        let (decoded, findings) = encode(&cluster).decode();
        let written = ["odd", "undecodable", "config-value-not-text", "duplicate-acl", "unknown-quota"];
        prop_assert!(findings.iter().all(|finding| !written.contains(&finding.code.name())), "{findings:?}");
        // Dual write never writes these.
        cluster.cluster_id = None;
        cluster.controller_epoch = None;
        cluster.origin.clone_from(&decoded.origin);
        cluster.brokers.clear();
        cluster.persistent_znodes.clear();
        cluster.pending_deletions.clear();
        cluster.aliases.clone_from(&decoded.aliases);
        prop_assert_eq!(decoded, cluster);
    }

    #[test]
    fn encoded_quotas_are_parsable_by_java(integer in 0..=1_u64 << 53, fractional in 0.0..1e9, small in 0.0..1e-5) {
        let written = |key, value: f64| quotas::encode_value(key, value);
        let integer = integer.to_string();
        prop_assert_eq!(written("producer_byte_rate", integer.parse().unwrap()), integer);
        for value in [fractional, small] {
            let text = written("request_percentage", value);
            prop_assert!(text.contains('.') && !text.contains('e'), "{text}");
            prop_assert_eq!(text.parse::<f64>().unwrap(), value);
        }
    }
}

/// Apache Kafka controllers would otherwise fail on every partition change (KAFKA-20532).
#[test]
fn configs_parsed_by_controllers_are_trimmed() {
    let mut znodes = Znodes::default();
    let configs = r#"{"version":1,"config":{"min.insync.replicas":" 2","x":" 2"}}"#;
    znodes.set("/config/topics/t", configs, 0);
    znodes.set("/config/brokers/<default>", configs, 0);
    let (cluster, _) = znodes.decode();
    for configs in [&cluster.topic_configs["t"], &cluster.broker_configs[&None]] {
        assert_eq!((&*configs["min.insync.replicas"], &*configs["x"]), ("2", " 2"));
    }
}

#[test]
fn integer_quota_with_fraction_is_rounded() {
    assert_eq!(quotas::encode_value("producer_byte_rate", 1024.6), "1025");
    assert_eq!(
        quotas::encode_value("consumer_byte_rate", 1e300),
        i64::MAX.to_string()
    );
    assert_eq!(quotas::encode_value("controller_mutation_rate", 1024.0), "1024.0");
}
