//! Whether a plan still describes the cluster.

use std::fs;

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_health::{PartitionHealth, StaticConfig};
use kraft_bridge_migration::legacy::{LegacyCluster, collect_brokers};
use kraft_bridge_migration::translate::ids;

use super::controllers::known_brokers;
use crate::{Manifest, Method, Node, Plan};

/// If `is_started` is true, `apply` may have stopped brokers and replaced their files.
pub(super) fn findings(plan: &Plan, cluster: &LegacyCluster, is_started: bool) -> Vec<Finding> {
    let manifest = &plan.manifest;
    if let Some(id) = ids::cluster_id(cluster).filter(|id| *id != manifest.cluster_id) {
        let problem = format!(
            "the plan is for cluster {}, but this is cluster {id}",
            manifest.cluster_id
        );
        return vec![Code::PlanForOtherCluster.at("/cluster/id", problem)];
    }
    let mut findings = missing_brokers(manifest, cluster);
    let known = known_brokers(cluster);
    for node in manifest.brokers() {
        let (id, path) = (node.id, format!("/brokers/ids/{}", node.id));
        if let Some((registered, planned)) = cluster.brokers.get(&id).zip(node.broker.as_ref()) {
            let mut endpoints = registered.endpoints.values();
            if !endpoints.any(|endpoint| endpoint.address() == *planned) {
                findings.push(
                    Code::PlanOutOfDate.at(path, format!("broker {id} no longer advertises {planned}")),
                );
            }
        } else if !is_started
            && !cluster.brokers.is_empty()
            && (manifest.method == Method::Online || !known.contains(&id))
        {
            findings.push(
                Code::PlanOutOfDate.at(path, format!("broker {id} is in the plan, but is not running")),
            );
        }
        if !is_started {
            findings.extend(changed_original(plan, node));
        }
    }
    if manifest.method == Method::Online {
        findings.extend(leftover_throttles(cluster));
    }
    findings
}

/// Reports the topics whose replicas would catch up slowly after each restart.
fn leftover_throttles(cluster: &LegacyCluster) -> Vec<Finding> {
    // The health takes a pass over all partitions.
    let mut keys = cluster.topic_configs.values().flat_map(|configs| configs.keys());
    if !keys.any(|key| key.ends_with(".throttled.replicas")) {
        return Vec::new();
    }
    let partitions = cluster
        .health(StaticConfig::default())
        .partitions
        .unwrap_or_default();
    let topics = partitions
        .iter()
        .into_group_map_by(|partition| partition.name.rsplit_once('-').map(|(topic, _)| topic));
    let finding = |(topic, partitions): (Option<&str>, Vec<&PartitionHealth>)| {
        let rate = partitions
            .iter()
            .filter_map(|partition| partition.throttle)
            .min()?;
        let problem =
            format!("replication is throttled to {rate} bytes/s, but no reassignment is in progress");
        let is_leftover = !partitions.iter().any(|partition| partition.is_reassigning);
        is_leftover.then_some(Code::ThrottleLeftOver.at_key("topic", topic?, problem))
    };
    topics.into_iter().filter_map(finding).collect()
}

/// Reports the brokers that are registered or have replicas, but are not in the plan.
fn missing_brokers(manifest: &Manifest, cluster: &LegacyCluster) -> Vec<Finding> {
    let topics = cluster.live_topics().map(|(_, topic)| topic);
    let mut ids = collect_brokers(topics, |partition| partition.replicas);
    ids.retain(|id| !manifest.removed_brokers.contains(id));
    ids.extend(cluster.brokers.keys());
    ids.retain(|id| manifest.brokers().all(|node| node.id != *id));
    let finding = |id| {
        let state = cluster.brokers.get(&id).map_or("has replicas", |_| "is running");
        let problem = format!("broker {id} {state}, but no --broker-config belongs to it");
        Code::BrokerConfigMissing.at(format!("/brokers/ids/{id}"), problem)
    };
    ids.into_iter().map(finding).collect()
}

/// Compares the plan's copy with the file that it was made from, if that can be read on this host.
fn changed_original(plan: &Plan, node: &Node) -> Option<Finding> {
    let (path, copy) = (node.original.as_ref()?, plan.given(node.id));
    let is_changed = fs::read(path).ok()? != fs::read(&copy).ok()?;
    let problem = format!(
        "the file of broker {} differs from its copy, {}",
        node.id,
        copy.display()
    );
    is_changed.then(|| Code::PlanOutOfDate.at(path.display().to_string(), problem))
}
