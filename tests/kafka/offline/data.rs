//! The data check of `verify` against real brokers.

use std::path::PathBuf;

use kraft_bridge_harness::fill::GROUP;
use kraft_bridge_harness::{KraftCluster, StoppedCluster};
use serde_json::Value;

use super::migration::{kraft_bridge, source};

fn directory(stopped: &StoppedCluster) -> PathBuf {
    stopped.brokers.dir.join("offsets")
}

/// Runs `record-offsets` for every stopped broker.
pub(crate) fn record_offsets(stopped: &StoppedCluster, cluster: &KraftCluster) {
    for broker in &stopped.brokers.members {
        let config = format!("--config={}", cluster.config_file(broker).display());
        kraft_bridge([
            "record-offsets",
            &config,
            &format!("--output={}", directory(stopped).display()),
        ]);
    }
}

/// Runs `verify` with the data check as `user`, and returns the exit status and the report.
pub(crate) fn verify(stopped: &StoppedCluster, cluster: &KraftCluster, user: &str) -> (Option<i32>, Value) {
    let output = assert_cmd::Command::new(crate::PROGRAM)
        .args(["verify", "--json", "--settle=1s"])
        .args(source(stopped))
        .arg(format!("--target=kafka://{}", cluster.controller_addresses()))
        .args(["--bootstrap-server", &stopped.brokers.bootstrap_servers()])
        .arg("--broker-command-config")
        .arg(stopped.brokers.client_file(user))
        .arg("--offsets")
        .arg(directory(stopped))
        .output()
        .unwrap();
    let report = serde_json::from_slice(&output.stdout);
    (
        output.status.code(),
        report.unwrap_or_else(|_| panic!("{output:?}")),
    )
}

/// Asserts that the data check passes with the cluster's real counts, and is inconclusive without
/// permissions.
pub(crate) fn assert_data_is_complete(stopped: &StoppedCluster, cluster: &KraftCluster) {
    let (status, report) = verify(stopped, cluster, "admin");
    let data = &report["data"];
    assert_eq!(status, Some(0), "{data:#} {:#}", report["notCompared"]);
    assert_eq!(report["kraft"]["progress"], "brokers-started");
    assert!(data["partitions"].as_u64() >= Some(200), "{data:#}");
    assert!(
        data["offsets"].as_u64() >= Some(12 * 400 + 42 * 4 * 10),
        "{data:#}"
    );
    assert_eq!((&data["groups"], &data["groupOffsets"]), (&1.into(), &12.into()));

    let recordings = std::fs::read_dir(directory(stopped)).unwrap().map(|file| {
        let content = std::fs::read(file.unwrap().path()).unwrap();
        serde_json::from_slice::<Value>(&content).unwrap()["replicas"].take()
    });
    let replicas: Vec<Value> = recordings
        .flat_map(|entry| entry.as_array().unwrap().clone())
        .collect();
    let orders: Vec<&Value> = replicas
        .iter()
        .filter(|entry| entry["topic"] == "orders")
        .collect();
    assert_eq!(orders.len(), 36);
    assert!(
        orders
            .iter()
            .all(|entry| entry["logStartOffset"] == 0 && entry["logEndOffset"] == 400),
        "{orders:?}"
    );
    assert!(
        replicas
            .iter()
            .any(|entry| entry["groups"][GROUP]["orders"]["11"] == 200)
    );

    let (status, report) = verify(stopped, cluster, "alice");
    assert_eq!(
        (status, &report["notCompared"][0]["code"]),
        (Some(2), &"not-authorized".into())
    );
}
