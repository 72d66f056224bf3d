//! What operators and their programs see of a migration: `status`, `/status`, `/metrics`, and the events that are logged.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::{DualWrite, Migrator, free_port, wait_for};
use serde_json::{Value, json};

use crate::ours::{OURS, ask, serve};

/// Controllers of ours that can be looked at.
pub(crate) const LOOKED_AT: Migrator = Migrator {
    program: Some((serve_openly, "serving")),
    ..OURS
};

/// Longest time until what is so is told.
const TOLD: Duration = Duration::from_mins(1);

/// A controller that logs JSON and answers HTTP.
pub(crate) fn serve_openly(config: &Path) -> Command {
    let address = format!("127.0.0.1:{}", free_port().unwrap());
    let mut command = serve(config);
    command.args(["--json", "--metrics", &address]);
    command
}

/// All three tell that ZooKeeper lacks nothing, which brokers run in which mode, and whether there is a way back.
pub(crate) fn dual_write_is_shown(cluster: &DualWrite, zookeeper_mode: &[i32], kraft_mode: &[i32]) {
    let standing = [
        ("state", json!("Migration")),
        ("brokersInZookeeperMode", json!(zookeeper_mode)),
        ("brokersInKraftMode", json!(kraft_mode)),
        ("zookeeperLag", json!(0)),
    ];
    let is_right = |told: &Value| {
        told["cleanSecondsAgo"].is_number() && standing.iter().all(|(key, value)| told[key] == *value)
    };
    let figures = [
        ("zkmigrationstate", 1),
        ("migratingzkbrokercount", zookeeper_mode.len()),
        ("zkwritebehindlag", 0),
    ];
    let figures = figures.map(|(name, value)| format!("_kafkacontroller_{name} {value}\n"));
    let shown = wait_for(TOLD, || {
        let (_, status) = ask(cluster, "status", &[]);
        let mut controllers = cluster.kraft.controllers.iter();
        let leader = controllers.find(|one| status["leaderId"] == one.id).unwrap();
        let page: Value = serde_json::from_str(&get(&leader.config_file, "/status")).unwrap();
        let metrics = get(&leader.config_file, "/metrics");
        let is_shown = is_right(&status["migration"])
            && is_right(&page["finalize"])
            && status["migration"]["canGoBack"] == kraft_mode.is_empty()
            && page["canGoBack"] == kraft_mode.is_empty()
            && figures.iter().all(|figure| metrics.contains(figure));
        is_shown
            .then_some(())
            .ok_or_else(|| format!("{status:#}\n{page:#}\n{metrics}"))
    });
    shown.unwrap();
}

/// Each of these was logged by one of the controllers since it was started last.
pub(crate) fn events_were_logged(cluster: &DualWrite, events: &[&str]) {
    let controllers = cluster.kraft.controllers.iter();
    let lines: Vec<Value> = controllers.flat_map(|one| logged(&one.config_file)).collect();
    for event in events {
        assert!(lines.iter().any(|line| line["event"] == *event), "no {event}");
    }
}

/// What the controller of this file has logged, but for a line that it is writing.
fn logged(config: &Path) -> Vec<Value> {
    let output = std::fs::read_to_string(config.with_extension("out")).unwrap();
    output.lines().flat_map(serde_json::from_str).collect()
}

/// What the controller of this file answers, without headers.
fn get(config: &Path, path: &str) -> String {
    let mut lines = logged(config).into_iter();
    let listening = lines.find(|line| line["message"] == "serves metrics").unwrap();
    let address = listening["address"].as_str().unwrap();
    let mut stream = TcpStream::connect(address).unwrap();
    let request = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer.split_once("\r\n\r\n").unwrap().1.to_owned()
}
