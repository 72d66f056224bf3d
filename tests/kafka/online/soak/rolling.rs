//! Rolling restarts of the brokers.

use kraft_bridge_harness::{Brokers, KraftCluster, Tool, release, witness};

/// Waits, like an operator before the next restart, until all replicas are in sync except the throttled ones.
pub(crate) fn wait_for_replicas(brokers: &Brokers) {
    try_wait_for_replicas(brokers).unwrap();
}

/// Like [`wait_for_replicas`], but returns the error after a timeout.
pub(crate) fn try_wait_for_replicas(brokers: &Brokers) -> anyhow::Result<()> {
    let command = format!("await {} 120 isr moving-0 moving-1", brokers.members.len());
    witness(brokers, "admin", &command).map(drop)
}

/// Upgrades the brokers one by one, then the feature levels.
pub(crate) fn upgrade(cluster: &mut KraftCluster, version: &str) {
    version.clone_into(&mut cluster.version);
    for index in 0..cluster.brokers.members.len() {
        cluster.restart_broker(index).unwrap();
        wait_for_replicas(&cluster.brokers);
    }
    let connection = cluster.brokers.connection();
    let upgrade = format!("{connection} upgrade --release-version {}", release(version));
    let tools = cluster.brokers.tools_of(version).unwrap();
    let output = tools.call(Tool::Features, &upgrade).unwrap();
    assert!(output.contains("metadata.version was upgraded"), "{output}");
}
