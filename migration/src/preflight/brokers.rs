//! Broker checks: assigned brokers that are not registered, and the broker configuration.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_diagnostics::Code;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::{counted, short_list};

use super::findings::Findings;
use super::{BrokerFacts, Preflight};
use crate::legacy::collect_brokers;
use crate::legacy::paths::broker_config_path;
use crate::translate::target::Target;

pub(super) fn check(preflight: &Preflight<'_>, findings: &mut Findings) {
    let cluster = preflight.cluster;
    if !cluster.running_brokers().is_empty() {
        check_not_running(preflight, findings);
    }
    let topics = || preflight.topics().map(|(_, topic)| topic);
    let hosts = LazyCell::new(|| collect_brokers(topics(), |partition| partition.replicas));
    let is_known = |id: NodeId| cluster.brokers.contains_key(&id) || hosts.contains(&id);
    for (broker, configs) in &cluster.broker_configs {
        if let Some(id) = *broker
            && !configs.is_empty()
            && !is_known(id)
        {
            let problem =
                format!("broker {id} has dynamic configs, but hosts no replicas and is not running");
            findings.add(Code::OrphanedBrokerConfig, broker_config_path(*broker), problem);
        }
    }
    let Some(broker) = preflight.broker else { return };
    // ZooKeeper does not list the brokers that run in KRaft mode.
    let is_dual_write = cluster.controller.is_some_and(|it| it.kraft_epoch.is_some());
    if let Some(id) = broker.broker.filter(|id| !is_dual_write && !is_known(*id)) {
        let problem = format!("broker {id} hosts no replicas in this cluster and is not running");
        findings.add(Code::UnknownBroker, &broker.file, problem);
    }
    log_dirs(broker, preflight.target, findings);
}

/// The replicas that one broker hosts.
#[derive(Default)]
struct HostedReplicas<'a> {
    replicas: u64,
    /// Number of partitions for which it is the sole in-sync replica.
    sole_in_sync: u64,
    topics: BTreeSet<&'a str>,
}

/// Returns the replicas of each broker that is not registered.
fn replicas_of_unregistered<'a>(preflight: &'a Preflight<'_>) -> BTreeMap<NodeId, HostedReplicas<'a>> {
    let mut brokers: BTreeMap<NodeId, HostedReplicas<'a>> = BTreeMap::new();
    for (name, topic) in preflight.topics() {
        for (_, partition) in topic.partitions.scan() {
            let replicas = partition.replicas.iter();
            for id in replicas.filter(|id| !preflight.cluster.brokers.contains_key(id)) {
                let hosted = brokers.entry(*id).or_default();
                hosted.replicas += 1;
                hosted.sole_in_sync += u64::from(partition.sole_in_sync() == Some(*id));
                hosted.topics.insert(name);
            }
        }
    }
    brokers
}

/// Reports assigned brokers that are not running. Only the operator knows if they are down or removed.
fn check_not_running(preflight: &Preflight<'_>, findings: &mut Findings) {
    for (broker, hosted) in replicas_of_unregistered(preflight) {
        let problem = format!(
            "broker {broker} is not running; it hosts {} (topics: {}) and is the sole in-sync replica of {}",
            counted(hosted.replicas, "replica", "replicas"),
            short_list(&hosted.topics),
            counted(hosted.sole_in_sync, "partition", "partitions")
        );
        findings.add(Code::BrokerNotRunning, format!("/brokers/ids/{broker}"), problem);
    }
}

/// KRaft brokers cannot report a replica's log directory before metadata version 3.7-IV2 (KIP-858).
fn log_dirs(broker: &BrokerFacts, target: &Target, findings: &mut Findings) {
    if broker.log_dirs > 1 && target.metadata_version() < MetadataVersion::DIRECTORIES {
        let problem = format!(
            "log.dirs lists {} directories, but Kafka {} supports only one in KRaft mode",
            broker.log_dirs, target.release
        );
        findings.add(Code::MultipleLogDirs, &broker.file, problem);
    }
}
