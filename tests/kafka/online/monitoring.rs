//! Checks how a migration is reported: `status`, `/status`, `/metrics` and log events.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::{DualWrite, Migrator, free_port, wait_for};
use serde_json::{Value, json};

use super::bridge::{BRIDGE, run_json};
use crate::serve;

/// kraft-bridge controllers with JSON logs and an HTTP endpoint.
pub(crate) const MONITORED: Migrator = Migrator {
    program: Some(serve_with_http),
    ..BRIDGE
};

/// Timeout for the status to reflect the expected state.
const STATUS_TIMEOUT: Duration = Duration::from_mins(1);

/// Returns the command for a controller that logs JSON and serves HTTP.
pub(crate) fn serve_with_http(config: &Path) -> Command {
    let address = format!("127.0.0.1:{}", free_port().unwrap());
    let mut command = serve(config);
    command.args(["--json", "--metrics", &address]);
    command
}

/// Waits until all three sources report no ZooKeeper lag, the brokers' modes, and whether rollback is
/// possible.
pub(crate) fn assert_dual_write_status(cluster: &DualWrite, zookeeper_mode: &[i32], kraft_mode: &[i32]) {
    let expected = [
        ("state", json!("Migration")),
        ("brokersInZookeeperMode", json!(zookeeper_mode)),
        ("brokersInKraftMode", json!(kraft_mode)),
        ("zookeeperLag", json!(0)),
    ];
    let is_expected = |actual: &Value| {
        actual["parityAgeSeconds"].is_number() && expected.iter().all(|(key, value)| actual[key] == *value)
    };
    let samples = [
        ("zkmigrationstate", 1),
        ("migratingzkbrokercount", zookeeper_mode.len()),
        ("zkwritebehindlag", 0),
    ];
    let samples = samples.map(|(name, value)| format!("_kafkacontroller_{name} {value}\n"));
    let own_samples = [
        "migration_phase{phase=\"dual-write\"} 1".to_owned(),
        "parity_established 1".to_owned(),
        format!("rollback_ready {}", u8::from(kraft_mode.is_empty())),
    ];
    let shown = wait_for(STATUS_TIMEOUT, || {
        let (_, status) = run_json(cluster, "status", &[]);
        let mut controllers = cluster.kraft.controllers.iter();
        let leader = controllers
            .find(|controller| status["leaderId"] == controller.id)
            .unwrap();
        let page: Value = serde_json::from_str(&get(&leader.config_file, "/status")).unwrap();
        let metrics = get(&leader.config_file, "/metrics");
        let is_shown = is_expected(&status["migration"])
            && status["phase"] == "dual-write"
            && status["brokers"].as_array().map(Vec::len) == Some(3)
            && is_expected(&page["finalize"])
            && status["migration"]["canRollBack"] == kraft_mode.is_empty()
            && page["canRollBack"] == kraft_mode.is_empty()
            && page["phase"] == "dual-write"
            && shows_brokers(&page, "migration", zookeeper_mode)
            && shows_brokers(&page, "kraft", kraft_mode)
            && metrics.contains(&format!(
                "_under_replicated_partitions {}\n",
                page["health"]["underReplicated"]
            ))
            && own_samples
                .iter()
                .all(|sample| metrics.contains(&format!("kraft_bridge_{sample}\n")))
            && samples.iter().all(|sample| metrics.contains(sample));
        is_shown
            .then_some(())
            .ok_or_else(|| format!("{status:#}\n{page:#}\n{metrics}"))
    });
    shown.unwrap();
}

/// Waits until the active controller's page shows these brokers from ZooKeeper.
pub(crate) fn assert_shadow_status(cluster: &DualWrite, zookeeper_mode: &[i32], migration_mode: &[i32]) {
    let shown = wait_for(STATUS_TIMEOUT, || {
        let controllers = cluster.kraft.controllers.iter();
        let pages: Vec<Value> = controllers
            .map(|controller| serde_json::from_str(&get(&controller.config_file, "/status")).unwrap())
            .collect();
        let is_expected = |page: &Value| {
            page["phase"] == "shadow"
                && shows_brokers(page, "zookeeper", zookeeper_mode)
                && shows_brokers(page, "migration", migration_mode)
                // The fixture has a throttled reassignment, whose two new replicas never catch up.
                && page["health"]["underReplicated"] == 2
                && page["health"]["restart"]["advice"] == "wait"
        };
        pages
            .iter()
            .any(is_expected)
            .then_some(())
            .ok_or_else(|| format!("{:#}", json!(pages)))
    });
    shown.unwrap();
}

/// Returns true if `/status` shows exactly these brokers in `mode`, each with its host and version.
fn shows_brokers(page: &Value, mode: &str, expected: &[i32]) -> bool {
    let brokers = page["health"]["brokers"].as_array().into_iter().flatten();
    let shown = brokers.filter(|broker| {
        let live = &broker["live"];
        live["mode"] == mode && broker["location"]["host"].is_string() && live["version"].is_string()
    });
    json!(shown.map(|broker| &broker["id"]).collect::<Vec<_>>()) == json!(expected)
}

/// Asserts that some controller has logged each of these events since its last start.
pub(crate) fn assert_events_logged(cluster: &DualWrite, events: &[&str]) {
    let controllers = cluster.kraft.controllers.iter();
    let lines: Vec<Value> = controllers
        .flat_map(|controller| logged(&controller.config_file))
        .collect();
    for event in events {
        assert!(
            lines.iter().any(|line| line["event"] == *event),
            "event {event} was not logged"
        );
    }
}

/// Parses a controller's JSON log, skipping an incomplete line.
fn logged(config: &Path) -> Vec<Value> {
    let output = std::fs::read_to_string(config.with_extension("out")).unwrap();
    output.lines().flat_map(serde_json::from_str).collect()
}

/// Sends an HTTP GET to a controller and returns the response body.
fn get(config: &Path, path: &str) -> String {
    let mut lines = logged(config).into_iter();
    let listening = lines.find(|line| line["message"] == "Serving metrics").unwrap();
    http_get(listening["address"].as_str().unwrap(), path)
}

/// Returns the body of the response.
pub(crate) fn http_get(address: &str, path: &str) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    let request = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response.split_once("\r\n\r\n").unwrap().1.to_owned()
}
