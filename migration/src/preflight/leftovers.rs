//! Checks for ZooKeeper state that has no KRaft equivalent or is unexpectedly missing.

use std::collections::BTreeSet;

use kraft_bridge_diagnostics::Code;
use kraft_bridge_protocol::text::{counted, short_list};

use super::Preflight;
use super::findings::Findings;
use crate::legacy::PendingReassignment;

pub(super) fn check(preflight: &Preflight<'_>, findings: &mut Findings) {
    reassignments(preflight, findings);
    elections(preflight, findings);
    consumer_offsets(preflight, findings);
    features(preflight, findings);
    producer_ids(preflight, findings);
}

fn reassignments(preflight: &Preflight<'_>, findings: &mut Findings) {
    let path = "/admin/reassign_partitions";
    let requests = preflight.cluster.pending_reassignments.iter();
    let (incomplete, requested): (Vec<_>, Vec<_>) =
        requests.partition(|request| is_partially_applied(preflight, request));
    let names = |requests: Vec<&PendingReassignment>| {
        let names = requests.iter();
        let names = names.map(|request| format!("{}-{}", request.topic, request.partition));
        short_list(names)
    };
    if !incomplete.is_empty() {
        let problem = format!(
            "a reassignment is incomplete; these partitions still have the replicas that it should \
             remove: {}",
            names(incomplete)
        );
        findings.add(Code::ReassignmentIncomplete, path, problem);
    }
    if !requested.is_empty() {
        let problem = format!("a reassignment request is pending for {}", names(requested));
        findings.add(Code::PendingReassignment, path, problem);
    }
}

/// Returns whether the partition has its target replicas plus others that only the request identifies. This
/// is how Kafka before 2.4 reassigns; later releases record the changes in the topic znode.
fn is_partially_applied(preflight: &Preflight<'_>, request: &PendingReassignment) -> bool {
    let topic = preflight.cluster.live_topic(&request.topic);
    let partition = topic.and_then(|topic| topic.partitions.get(&request.partition));
    partition.is_some_and(|partition| {
        let (current, target) = (&partition.replicas, &request.replicas);
        partition.reassignment.is_none()
            && target.iter().all(|id| current.contains(id))
            && current.iter().any(|id| !target.contains(id))
    })
}

fn elections(preflight: &Preflight<'_>, findings: &mut Findings) {
    let elections = &preflight.cluster.pending_elections;
    if !elections.is_empty() {
        let names = elections.iter().map(|(topic, id)| format!("{topic}-{id}"));
        let path = "/admin/preferred_replica_election";
        let problem = format!("a preferred leader election is pending for {}", short_list(names));
        findings.add(Code::PendingElection, path, problem);
    }
}

fn consumer_offsets(preflight: &Preflight<'_>, findings: &mut Findings) {
    let offsets = &preflight.cluster.consumer_offsets;
    if offsets.is_empty() {
        return;
    }
    let groups: BTreeSet<&str> = offsets.iter().map(|offset| offset.group.as_str()).collect();
    let problem = format!(
        "{} in {} ({}) will not be migrated",
        counted(
            offsets.len(),
            "ZooKeeper-based consumer offset",
            "ZooKeeper-based consumer offsets"
        ),
        counted(groups.len(), "group", "groups"),
        short_list(&groups)
    );
    findings.add(Code::ConsumerOffsets, "/consumers", problem);
}

fn features(preflight: &Preflight<'_>, findings: &mut Findings) {
    let features: Vec<&String> = preflight.cluster.features.keys().collect();
    if !features.is_empty() {
        let problem = format!("features finalized in ZooKeeper mode: {}", short_list(&features));
        findings.add(Code::FinalizedFeatures, "/feature", problem);
    }
}

/// A cluster that used transactions has allocated producer ids; restarting at 0 would reuse them.
fn producer_ids(preflight: &Preflight<'_>, findings: &mut Findings) {
    let (path, cluster) = ("/latest_producer_id_block", preflight.cluster);
    let used = cluster.topics.contains_key("__transaction_state");
    if used && cluster.producer_ids.is_none() && !findings.is_unknown(path) {
        findings.push(Code::NoProducerIds.summary_at(path));
    }
}
