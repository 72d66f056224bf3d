//! Cluster checks: the cluster id, running brokers, the controller, and consistency of the capture.

use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_protocol::text::{counted, short_list};

use super::Preflight;
use super::findings::Findings;
use crate::legacy::LegacyCluster;
use crate::translate::ids;

const CLUSTER_ID: &str = "/cluster/id";

pub(super) fn check(preflight: &Preflight<'_>, findings: &mut Findings) {
    if let Some(finding) = missing_cluster_id(preflight.cluster)
        && !findings.is_unknown(CLUSTER_ID)
    {
        findings.push(finding);
    }
    running(preflight, findings);
    persistent(preflight.cluster, findings);
    consistent(preflight, findings);
    existing_migration(preflight, findings);
}

/// Reports a cluster without `/cluster/id`: either its derived id, or why it gets none.
pub fn missing_cluster_id(cluster: &LegacyCluster) -> Option<Finding> {
    if cluster.cluster_id.is_some() {
        return None;
    }
    if let Some(id) = ids::cluster_id(cluster) {
        let problem = format!("the cluster is older than Kafka 0.10.1 and has no id; it gets the id {id}");
        return Some(Code::ClusterIdDerived.at(CLUSTER_ID, problem));
    }
    let problem = match cluster.origin.newer_znodes.first() {
        Some(newer) => format!("the cluster has no id, although {newer} shows that it had one"),
        None => "the source has no cluster id, and no topics or no /controller_epoch".to_owned(),
    };
    Some(Code::NoClusterId.at(CLUSTER_ID, problem))
}

fn running(preflight: &Preflight<'_>, findings: &mut Findings) {
    let brokers = preflight.cluster.running_brokers();
    if !brokers.is_empty() {
        let problem = format!(
            "{} running: {}",
            counted(brokers.len(), "broker is", "brokers are"),
            short_list(&brokers)
        );
        findings.add(Code::BrokersRunning, "/brokers/ids", problem);
    } else if let Some(controller) = preflight.cluster.controller
        && controller.kraft_epoch.is_none()
        && !preflight.cluster.persistent_znodes.contains("/controller")
    {
        let problem = format!(
            "broker {} is still registered as the controller, although no broker is running",
            controller.node
        );
        findings.add(Code::ControllerElected, "/controller", problem);
    }
}

/// Reports znodes that should be ephemeral. Backup tools restore them as persistent, so they never expire.
pub(super) fn persistent(cluster: &LegacyCluster, findings: &mut Findings) {
    let kraft_epoch = cluster.controller.and_then(|controller| controller.kraft_epoch);
    for path in &cluster.persistent_znodes {
        if path != "/controller" {
            let problem = "this broker registration is a persistent znode, not an ephemeral one";
            findings.add(Code::PersistentRegistration, path, problem);
        } else if kraft_epoch.is_none() {
            let problem = "this is a persistent znode, not an ephemeral one";
            findings.add(Code::PersistentController, path, problem);
        }
    }
}

/// An inconsistent capture is expected while brokers run, and `brokers-running` already blocks then. Once
/// they are stopped nothing should change, so it is a blocker; reading again is cheap.
fn consistent(preflight: &Preflight<'_>, findings: &mut Findings) {
    let summary = preflight.summary;
    // `snapshot-without-logs` covers a snapshot that may be inconsistent.
    if summary.consistent_cut || summary.is_consistency_unknown() {
        return;
    }
    let problem = format!(
        "znodes changed during the read (zxid {} to {})",
        summary.first_zxid, summary.last_zxid
    );
    let severity = if preflight.cluster.running_brokers().is_empty() {
        Severity::Blocker
    } else {
        Severity::Warning
    };
    let finding = Code::CaptureNotConsistent.at(&summary.chroot, problem);
    findings.push(finding.with_severity(severity));
}

/// Prevents a second migration from stale ZooKeeper data when a quorum already has the metadata.
fn existing_migration(preflight: &Preflight<'_>, findings: &mut Findings) {
    let controller = preflight.cluster.controller;
    if let Some(epoch) = controller.and_then(|controller| controller.kraft_epoch) {
        let problem = format!("a KRaft controller (epoch {epoch}) is the active controller");
        findings.add(Code::MigrationInProgress, "/controller", problem);
    }
    let Some(migration) = preflight.cluster.migration else {
        return;
    };
    if let Some(finding) = preflight.cluster.abandoned_migration()
        && !findings.is_unknown("/controller")
    {
        findings.push(finding);
    } else if migration.is_claimed() {
        let problem = format!(
            "a KRaft quorum has taken over the metadata (written to ZooKeeper up to offset {})",
            migration.kraft_metadata_offset
        );
        findings.add(Code::MigrationInProgress, "/migration", problem);
    } else {
        findings.push(Code::MigrationEnabled.summary_at("/migration"));
    }
}
