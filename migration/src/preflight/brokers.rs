//! Broker checks: assigned brokers that are not registered, and the broker configuration.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::{counted, short_list};

use super::Preflight;
use super::findings::Findings;
use crate::finding::Code;

pub(super) fn check(preflight: &Preflight<'_>, findings: &mut Findings) {
    let hosted = hosted_replicas(preflight);
    if !preflight.cluster.running_brokers().is_empty() {
        check_not_running(preflight, &hosted, findings);
    }
    check_unused_configs(preflight, &hosted, findings);
    check_file_matches_cluster(preflight, &hosted, findings);
    log_dirs(preflight, findings);
    protocol(preflight, findings);
}

/// The replicas that one broker hosts.
#[derive(Default)]
struct HostedReplicas<'a> {
    replicas: u64,
    /// Number of partitions for which it is the sole in-sync replica.
    sole_in_sync: u64,
    topics: BTreeSet<&'a str>,
}

fn hosted_replicas<'a>(preflight: &'a Preflight<'_>) -> BTreeMap<NodeId, HostedReplicas<'a>> {
    let mut brokers: BTreeMap<NodeId, HostedReplicas<'a>> = BTreeMap::new();
    for (name, topic) in preflight.topics() {
        for partition in topic.partitions.values() {
            for replica in &partition.replicas {
                let hosted = brokers.entry(*replica).or_default();
                hosted.replicas += 1;
                hosted.topics.insert(name);
            }
            if let Some(sole_in_sync) = partition.sole_in_sync() {
                brokers.entry(sole_in_sync).or_default().sole_in_sync += 1;
            }
        }
    }
    brokers
}

/// Reports assigned brokers that are not running. Only the operator knows if they are down or removed.
fn check_not_running(
    preflight: &Preflight<'_>,
    hosted: &BTreeMap<NodeId, HostedReplicas<'_>>,
    findings: &mut Findings,
) {
    for (broker, hosted) in hosted {
        if preflight.cluster.brokers.contains_key(broker) {
            continue;
        }
        findings.add(Code::BrokerNotRunning, format!("/brokers/ids/{broker}"), format!("broker {broker} is not running; it hosts {} (topics: {}) and is the sole in-sync replica of {}", counted(hosted.replicas, "replica", "replicas"), short_list(&hosted.topics), counted(hosted.sole_in_sync, "partition", "partitions")));
    }
}

fn check_unused_configs(
    preflight: &Preflight<'_>,
    hosted: &BTreeMap<NodeId, HostedReplicas<'_>>,
    findings: &mut Findings,
) {
    for (broker, configs) in &preflight.cluster.broker_configs {
        let Some(broker) = broker else { continue };
        if !configs.is_empty()
            && !hosted.contains_key(broker)
            && !preflight.cluster.brokers.contains_key(broker)
        {
            findings.add(
                Code::OrphanedBrokerConfig,
                format!("/config/brokers/{broker}"),
                format!("broker {broker} has dynamic configs, but hosts no replicas and is not running"),
            );
        }
    }
}

/// A configuration file from another cluster would supply the wrong secret, ACL store and settings.
fn check_file_matches_cluster(
    preflight: &Preflight<'_>,
    hosted: &BTreeMap<NodeId, HostedReplicas<'_>>,
    findings: &mut Findings,
) {
    let Some((file, id)) = preflight
        .broker
        .and_then(|broker| Some((&broker.file, broker.broker?)))
    else {
        return;
    };
    if !hosted.contains_key(&id) && !preflight.cluster.brokers.contains_key(&id) {
        findings.add(
            Code::UnknownBroker,
            file,
            format!("broker {id} hosts no replicas in this cluster and is not running"),
        );
    }
}

/// KRaft brokers cannot report a replica's log directory before metadata version 3.7-IV2 (KIP-858).
fn log_dirs(preflight: &Preflight<'_>, findings: &mut Findings) {
    let Some(broker) = preflight.broker else { return };
    if broker.log_dirs > 1 && preflight.target.metadata_version() < MetadataVersion::DIRECTORIES {
        findings.add(
            Code::MultipleLogDirs,
            &broker.file,
            format!(
                "log.dirs lists {} directories, but Kafka {} supports only one in KRaft mode",
                broker.log_dirs, preflight.target.release
            ),
        );
    }
}

fn protocol(preflight: &Preflight<'_>, findings: &mut Findings) {
    let Some(broker) = preflight.broker else { return };
    let Some(version) = &broker.inter_broker_protocol_version else {
        return;
    };
    let old = ["0.7", "0.8", "0.9", "0.10"];
    if old
        .iter()
        .any(|line| version == line || version.starts_with(&format!("{line}.")))
    {
        findings.add(
            Code::ProtocolBefore011,
            &broker.file,
            format!("inter.broker.protocol.version is {version}"),
        );
    }
}
