//! Shared helpers for running `verify` and parsing its reports.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use kraft_bridge_harness::DualWrite;
use serde_json::Value;

/// The report's `relation` during dual write.
pub(crate) const DUAL_WRITE: &str = "dual-write";

/// Returns the `zk://…` URI of the cluster.
pub(crate) fn ensemble(cluster: &DualWrite) -> String {
    format!("zk://{}", cluster.legacy.connect())
}

/// Returns the `kafka://…` URI of the controllers.
pub(crate) fn quorum(cluster: &DualWrite) -> String {
    format!("kafka://{}", cluster.kraft.controller_addresses())
}

/// Returns a broker's configuration file, needed mainly for the password encoder secret.
pub(crate) fn old_config(cluster: &DualWrite) -> PathBuf {
    cluster.old_config(&cluster.legacy.brokers.members[0])
}

/// Builds a command with `--json`, and with the credentials for the controllers if they require any.
pub(crate) fn admin_command(cluster: &DualWrite, name: &str) -> Command {
    let brokers = &cluster.legacy.brokers;
    let mut command = Command::new(crate::PROGRAM);
    command.args([name, "--json"]);
    command.env("KAFKA_OPTS", brokers.security.jvm_arguments.join(" "));
    if brokers.security.controller_protocol != "PLAINTEXT" {
        command.arg("--command-config").arg(brokers.client_file("admin"));
    }
    command
}

/// Returns the option with which a command authenticates to ZooKeeper, if the brokers do.
pub(crate) fn zookeeper_jaas(cluster: &DualWrite) -> Option<String> {
    let brokers = &cluster.legacy.brokers;
    let option = format!("--zookeeper-jaas={}", brokers.jaas_file().display());
    brokers.zk_sasl.then_some(option)
}

/// Builds a `verify --json` command for these two sides.
pub(crate) fn verify(cluster: &DualWrite, from: &str, target: &str) -> Command {
    verify_with_settle("2s", cluster, from, target)
}

/// Like [`verify`], but reports only differences that persist for `settle`.
pub(crate) fn verify_with_settle(settle: &str, cluster: &DualWrite, from: &str, target: &str) -> Command {
    let mut command = admin_command(cluster, "verify");
    command.args(["--settle", settle, "--from", from, "--target", target]);
    if !Path::new(from).exists() {
        command.arg("--old-config").arg(old_config(cluster));
    }
    command.args(zookeeper_jaas(cluster));
    command
}

/// Asserts that `verify` finds ZooKeeper and the live quorum of a populated cluster equal.
pub(crate) fn assert_verify_equal(cluster: &DualWrite, relation: &str) {
    let report = equal_report(cluster, relation);
    assert!(report["totals"]["partitions"]["zookeeper"].as_u64() >= Some(200));
}

/// Runs `verify` once against ZooKeeper and the live quorum, asserts that they are equal, and returns the report.
pub(crate) fn equal_report(cluster: &DualWrite, relation: &str) -> Value {
    let output = verify(cluster, &ensemble(cluster), &quorum(cluster))
        .output()
        .unwrap();
    let report = report(&output);
    assert_eq!(report["verdict"], "equal", "{report:#}");
    assert_eq!(report["relation"], relation);
    assert_eq!(output.status.code(), Some(0));
    report
}

/// Parses the JSON output of a command.
pub(crate) fn report(output: &Output) -> Value {
    let stderr = String::from_utf8_lossy(&output.stderr);
    serde_json::from_slice(&output.stdout).unwrap_or_else(|error| panic!("{error}: {stderr}"))
}
