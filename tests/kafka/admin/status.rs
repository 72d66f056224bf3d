//! Compares `status` with `kafka-metadata-quorum describe`.

use std::collections::BTreeMap;
use std::path::Path;

use assert_cmd::Command;
use kraft_bridge_harness::{Call, Properties, Tool, Tools, Voters};
use serde_json::Value;

use super::controllers::Controllers;
use super::dump::PROGRAM;

const BROKER: i32 = 11;

/// Returns the JSON output of `status`, or its stderr if it fails.
pub(crate) fn status(quorum: &str, command_config: Option<&Path>) -> Result<Value, String> {
    let mut command = Command::new(PROGRAM);
    command.args(["--json", "status", quorum]);
    if let Some(file) = command_config {
        command.arg("--command-config").arg(file);
    }
    let output = command.output().unwrap();
    match output.status.code() {
        Some(0) => Ok(serde_json::from_slice(&output.stdout).unwrap()),
        Some(2) => Err(String::from_utf8(output.stderr).unwrap()),
        other => panic!("{quorum}: exit status {other:?}"),
    }
}

/// Output of Kafka's tool: the `--status` fields by name, and the `--replication` rows by node.
struct KafkaStatus {
    status: BTreeMap<String, String>,
    replicas: BTreeMap<i64, Vec<String>>,
}

impl KafkaStatus {
    fn query(version: &str, controller: &str) -> KafkaStatus {
        let call = |flag| {
            let arguments = format!("--bootstrap-controller {controller} describe {flag}");
            Call::new(Tool::MetadataQuorum, &arguments)
        };
        let outputs = Tools::new(version)
            .unwrap()
            .run(&[call("--status"), call("--replication")])
            .unwrap();
        let fields = outputs[0].lines().filter_map(|line| line.split_once(':'));
        let rows = outputs[1].lines().skip(1).filter(|line| !line.trim().is_empty());
        KafkaStatus {
            status: fields
                .map(|(name, value)| (name.to_owned(), value.trim().to_owned()))
                .collect(),
            replicas: rows
                .map(|row| {
                    let cells: Vec<String> = row.split_whitespace().map(str::to_owned).collect();
                    (cells[0].parse().unwrap(), cells)
                })
                .collect(),
        }
    }

    fn number(&self, name: &str) -> i64 {
        self.status[name].parse().unwrap()
    }
}

/// Returns the voters and observers in a `status` output, by node id.
fn members(status: &Value) -> BTreeMap<i64, &Value> {
    ["voters", "observers"]
        .into_iter()
        .flat_map(|list| status[list].as_array().unwrap())
        .map(|member| (member["nodeId"].as_i64().unwrap(), member))
        .collect()
}

/// Compares `status` with Kafka's tool while a broker is an observer.
pub(crate) fn assert_matches_kafka_tool(
    controllers: &Controllers,
    version: &str,
    release: &str,
    voters: Voters,
) {
    let _broker = controllers.start_broker(BROKER, version, release);
    let uri = controllers.uri();
    let before = status(&uri, None).unwrap();
    let kafka = KafkaStatus::query(version, &controllers.addresses().join(","));
    let after = status(&uri, None).unwrap();
    assert_summary_matches(&before, &kafka, &after);
    assert_members_match(&before, &kafka, &after, voters);

    for address in controllers.addresses() {
        let via_one = status(&format!("kafka://{address}"), None).unwrap();
        assert_eq!(
            via_one["leaderId"], before["leaderId"],
            "every controller must lead to the same leader"
        );
    }
    assert_text_lists_members(&uri);
}

fn assert_summary_matches(before: &Value, kafka: &KafkaStatus, after: &Value) {
    assert_eq!(before["clusterId"], kafka.status["ClusterId"].as_str());
    assert_eq!(before["leaderId"], kafka.number("LeaderId"));
    assert_eq!(before["leaderEpoch"], kafka.number("LeaderEpoch"));
    let watermark = |status: &Value| status["highWatermark"].as_i64().unwrap();
    let range = watermark(before)..=watermark(after);
    assert!(range.contains(&kafka.number("HighWatermark")), "{range:?}");
    for report in [before, after] {
        assert!(report["maxFollowerLag"].as_i64().unwrap() >= 0, "{report}");
        let lag_ms = report["maxFollowerLagTimeMs"].as_i64().unwrap();
        assert!((0..10_000).contains(&lag_ms), "{report}");
    }
}

fn assert_members_match(before: &Value, kafka: &KafkaStatus, after: &Value, voters: Voters) {
    let (before, after) = (members(before), members(after));
    assert_eq!(
        before.keys().collect::<Vec<_>>(),
        kafka.replicas.keys().collect::<Vec<_>>()
    );
    for (id, cells) in &kafka.replicas {
        let [_, directory, end, _, last_fetch, last_caught_up, role] = &cells[..] else {
            panic!("expected seven columns: {cells:?}");
        };
        let (before, after) = (before[id], after[id]);
        let no_directory = "AAAAAAAAAAAAAAAAAAAAAA";
        assert_eq!(
            before["directoryId"].as_str().unwrap_or(no_directory),
            directory,
            "{before}"
        );
        assert_eq!(before["role"], role.to_lowercase(), "{before}");
        for (name, text) in [
            ("logEndOffset", end),
            ("lastFetchTimestamp", last_fetch),
            ("lastCaughtUpTimestamp", last_caught_up),
        ] {
            let range = before[name].as_i64().unwrap()..=after[name].as_i64().unwrap();
            assert!(
                range.contains(&text.parse().unwrap()),
                "{id} {name}: {text} {range:?}"
            );
        }
        let endpoint = &before["endpoints"][0];
        let is_controller = *role != "Observer";
        assert_eq!(endpoint["port"].is_i64(), is_controller, "{before}");
        let listener = (voters == Voters::Dynamic && is_controller).then_some("CONTROLLER");
        if let Some(listener) = listener {
            assert_eq!(endpoint["listener"], listener, "{before}");
            assert!(kafka.status["CurrentVoters"].contains(directory.as_str()));
        }
    }
}

fn assert_text_lists_members(uri: &str) {
    let output = Command::new(PROGRAM).args(["status", uri]).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    for (role, expected) in [("leader ", 1), ("follower ", 2), ("observer ", 1)] {
        let lines = text
            .split("\n\n")
            .nth(1)
            .unwrap()
            .lines()
            .filter(|line| line.contains(role));
        assert_eq!(lines.count(), expected, "{text}");
    }
    assert!(text.contains("\nNODE  ROLE "), "{text}");
}

pub(crate) fn assert_status_fails_without_leader(controllers: &Controllers) {
    let file = controllers.dir.path().join("client.properties");
    Properties::new()
        .with("default.api.timeout.ms", 2_000)
        .write(&file)
        .unwrap();
    let error = status(&controllers.uri(), Some(&file)).unwrap_err();
    assert!(error.contains("no quorum leader found at 127.0.0.1:"), "{error}");
    for address in controllers.addresses() {
        assert!(error.contains(&format!("{address} ")), "{error}");
    }
    assert!(
        error.contains("is not the leader") && error.contains("is not accepting connections"),
        "{error}"
    );
}
