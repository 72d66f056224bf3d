//! Cluster checks: the cluster id, running brokers, the controller, and consistency of the capture.

use super::Preflight;
use super::findings::{Findings, short_list};
use crate::legacy::LegacyCluster;

pub(super) fn check(preflight: &Preflight<'_>, findings: &mut Findings) {
    cluster_id(preflight, findings);
    running(preflight, findings);
    persistent(preflight.cluster, findings);
    consistent(preflight, findings);
    existing_migration(preflight, findings);
}

/// Each broker's `meta.properties` contains the cluster id, and the controller's id must match it.
fn cluster_id(preflight: &Preflight<'_>, findings: &mut Findings) {
    let path = "/cluster/id";
    if preflight.cluster.cluster_id.is_none() && !findings.is_unknown(path) {
        findings.blocker(
            "no-cluster-id",
            path,
            "the cluster has no id".to_owned(),
            "check that the chroot is correct. Kafka 0.10.1 and later create the cluster id when a broker \
             starts",
        );
    }
}

fn running(preflight: &Preflight<'_>, findings: &mut Findings) {
    let brokers = preflight.cluster.running_brokers();
    if !brokers.is_empty() {
        findings.blocker(
            "brokers-running",
            "/brokers/ids",
            format!("brokers are running: {}", short_list(&brokers)),
            "changes made from now on would be lost; stop all brokers, then read the source again. If they \
             are already stopped, the source is out of date",
        );
    } else if let Some(controller) = preflight.cluster.controller
        && controller.kraft_epoch.is_none()
        && !preflight.cluster.persistent_znodes.contains("/controller")
    {
        findings.warning(
            "controller-elected",
            "/controller",
            format!(
                "broker {} is still registered as the controller, although no broker is running",
                controller.node
            ),
            "verify that all brokers have stopped; the znodes of a killed broker disappear when its session \
             expires",
        );
    }
}

/// Reports znodes that should be ephemeral. Backup tools restore them as persistent, so they never expire.
pub(super) fn persistent(cluster: &LegacyCluster, findings: &mut Findings) {
    for path in &cluster.persistent_znodes {
        if path != "/controller" {
            findings.blocker(
                "persistent-registration",
                path,
                "this broker registration is a persistent znode, not an ephemeral one: no session owns it, \
                 so it never expires"
                    .to_owned(),
                "it was probably restored from a backup. Check that the broker is stopped and that the \
                 brokers last used this ensemble, then delete the znode with zookeeper-shell.sh or pass \
                 --accept persistent-registration",
            );
        } else if cluster
            .controller
            .is_none_or(|controller| controller.kraft_epoch.is_none())
        {
            findings.warning(
                "persistent-controller",
                path,
                "this is a persistent znode, not an ephemeral one: while it exists, ZooKeeper-mode brokers \
                 cannot elect a controller"
                    .to_owned(),
                "not migrated; delete it with zookeeper-shell.sh before you start a broker in ZooKeeper mode",
            );
        }
    }
}

/// An inconsistent capture is expected while brokers run, and `brokers-running` already blocks then. Once
/// they are stopped nothing should change, so it is a blocker; reading again is cheap.
fn consistent(preflight: &Preflight<'_>, findings: &mut Findings) {
    let summary = preflight.summary;
    if summary.consistent_cut {
        return;
    }
    let (code, path) = ("capture-not-consistent", summary.chroot.as_str());
    let problem = format!(
        "znodes changed during the read (zxid {} to {}), so the capture is not a consistent point-in-time \
         state",
        summary.first_zxid, summary.last_zxid
    );
    if preflight.cluster.running_brokers().is_empty() {
        let action = "no broker is running, so another client is writing to Kafka's znodes; stop it and read the \
             source again";
        findings.blocker(code, path, problem, action);
    } else {
        findings.warning(
            code,
            path,
            problem,
            "read the source again after the brokers are stopped",
        );
    }
}

/// Prevents a second migration from stale ZooKeeper data when a quorum already has the metadata.
fn existing_migration(preflight: &Preflight<'_>, findings: &mut Findings) {
    const CODE: &str = "kafka-migration-under-way";
    const ACTION: &str = "an online migration has already started. If it is finalized, ZooKeeper is out of date and nothing \
         is left to migrate; otherwise finalize it or roll it back. To see its state, run `kraft-bridge \
         status`, or read the ZkMigrationState metric of Apache Kafka controllers";
    if let Some(epoch) = preflight
        .cluster
        .controller
        .and_then(|controller| controller.kraft_epoch)
    {
        findings.blocker(
            CODE,
            "/controller",
            format!("a KRaft controller (epoch {epoch}) is the active controller"),
            ACTION,
        );
    }
    let Some(migration) = preflight.cluster.migration else {
        return;
    };
    if migration.kraft_metadata_offset > 0 || migration.kraft_controller.is_some() {
        findings.blocker(
            CODE,
            "/migration",
            format!(
                "a KRaft quorum has taken over the metadata (written to ZooKeeper up to offset {})",
                migration.kraft_metadata_offset
            ),
            ACTION,
        );
    } else {
        findings.info(
            "kafka-migration-prepared",
            "/migration",
            "an online migration was enabled, but has not started".to_owned(),
            "not migrated; remove zookeeper.metadata.migration.enable from the new configuration files",
        );
    }
}
