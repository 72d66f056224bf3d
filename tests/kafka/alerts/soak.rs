//! Evaluates the rules on synthetic series. JSON is valid YAML, so the input files are written as JSON.

use std::fs;
use std::path::Path;
use std::process::Command;

use itertools::Itertools;
use kraft_bridge_plan::alert_rules;
use kraft_bridge_protocol::NodeId;
use serde_json::{Value, json};

/// Series of one hour, as a name with its extra labels and the values in `promtool`'s notation.
type Series = &'static [(&'static str, &'static str)];

/// A healthy, busy active controller. `K_` stands for the prefix of Kafka's controller metrics.
const HEALTHY: Series = &[
    ("up{}", "1x60"),
    ("K_activecontrollercount{}", "1x60"),
    ("K_offlinepartitionscount{}", "0x60"),
    ("K_fencedbrokercount{}", "0x60"),
    ("K_metadataerrorcount{}", "0x60"),
    ("K_zkwritebehindlag{}", "3x60"),
    ("kafka_server_raftmetrics_high_watermark{}", "0+120x60"),
    ("kraft_bridge_migration_phase{phase=\"shadow\",}", "0x60"),
    ("kraft_bridge_parity_established{}", "1x60"),
    (
        "kraft_bridge_rollback_blockers{code=\"kraft-mode-brokers\",}",
        "1x60",
    ),
    ("kraft_bridge_under_replicated_partitions{}", "0x60"),
];

/// Changes to [`HEALTHY`], and the only alert that fires after 30 minutes.
#[rustfmt::skip]
const CASES: &[(Series, Option<&str>)] = &[
    (&[], None),
    (&[("up{}", "0x60")], Some("KafkaControllerDown")),
    (&[("K_activecontrollercount{}", "0x60")], Some("KafkaNoActiveController")),
    (&[("K_activecontrollercount{}", "1 stale")], Some("KafkaNoActiveController")),
    (&[("K_offlinepartitionscount{}", "2x60")], Some("KafkaOfflinePartitions")),
    (&[("K_offlinepartitionscount{}", "2x60"), ("kraft_bridge_migration_phase{phase=\"shadow\",}", "1x60")], None),
    (&[("K_fencedbrokercount{}", "1x60")], Some("KafkaBrokerFenced")),
    (&[("K_metadataerrorcount{}", "1x60")], Some("KafkaMetadataErrors")),
    (&[("K_zkwritebehindlag{}", "0+120x60")], Some("KraftBridgeDualWriteLagging")),
    (&[("kraft_bridge_shadow_copy_current{}", "0x60")], Some("KraftBridgeShadowCopyPaused")),
    (&[("kraft_bridge_parity_established{}", "0x60")], Some("KraftBridgeParityNotEstablished")),
    (&[("kraft_bridge_direct_writes_unresolved{}", "1x60")], Some("KraftBridgeDirectWrite")),
    (&[("kraft_bridge_rollback_blockers{code=\"zookeeper-unreachable\",}", "1x60")], Some("KraftBridgeRollbackBlocked")),
    // A restart of five minutes.
    (&[("kraft_bridge_under_replicated_partitions{}", "0x25 9x35")], None),
    (&[("kraft_bridge_under_replicated_partitions{}", "9x60")], Some("KraftBridgeUnderReplicatedPartitions")),
    (&[("kraft_bridge_under_min_isr_partitions{}", "1x60")], Some("KraftBridgeUnderMinIsrPartitions")),
    (&[("kafka_server_replicamanager_underreplicatedpartitions{}", "9x60")], Some("KafkaUnderReplicatedPartitions")),
    (&[("kafka_server_replicamanager_underminisrpartitioncount{}", "1x60")], Some("KafkaUnderMinIsrPartitions")),
];

fn rules(method: &str, keeps_controllers: bool) -> String {
    let manifest = json!({
        "format": 1, "clusterId": "c", "method": method, "release": "4.4", "sourceRelease": "3.9",
        "upgrade": "none", "keepsControllers": keeps_controllers, "hasDynamicQuorum": false, "accepted": [],
        "nodes": [
            {"id": 1, "host": "b1", "form": "properties", "broker": "b1:9092"},
            {"id": 3000, "host": "::1", "form": "properties", "controller": "[::1]:9093"},
        ],
    });
    let ports = [1, 3000].map(|id| (NodeId(id), 9404));
    alert_rules(
        &serde_json::from_value(manifest).unwrap(),
        &ports.into(),
        &Default::default(),
    )
}

/// Writes `text` to a file in `dir`, and asserts that a `promtool` command accepts it.
fn promtool(dir: &Path, command: [&str; 2], name: &str, text: &str) {
    fs::write(dir.join(name), text).unwrap();
    let output = Command::new("promtool")
        .args(command)
        .arg(name)
        .current_dir(dir)
        .output();
    let output = output.expect("promtool is not installed; run `apt-get install prometheus`");
    let printed = [output.stdout, output.stderr].concat();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&printed));
}

#[test]
#[ignore = "needs promtool"]
fn rules_and_scrape_configuration_are_valid() {
    let dir = tempfile::tempdir().unwrap();
    for (method, keeps_controllers) in ["offline", "online"].into_iter().cartesian_product([false, true]) {
        let rules = rules(method, keeps_controllers);
        promtool(dir.path(), ["check", "rules"], "alerts.yml", &rules);
        let comment = rules.lines().skip_while(|line| *line != "# scrape_configs:");
        let config = comment.map_while(|line| line.strip_prefix("# ")).join("\n");
        assert!(config.contains("[::1]:9404"), "{rules}");
        promtool(dir.path(), ["check", "config"], "prometheus.yml", &config);
    }
}

fn test_case(changes: Series, alert: Option<&str>) -> Value {
    let series = changes.iter().chain(HEALTHY).unique_by(|(name, _)| name);
    let series = series.map(|(name, values)| {
        let role = if name.contains("replicamanager") {
            "brokers"
        } else {
            "controllers"
        };
        let name = name.replace("K_", "kafka_controller_kafkacontroller_");
        let name = name.replace('}', &format!(r#"job="kafka-{role}-c",instance="a"}}"#));
        json!({"series": name, "values": values})
    });
    let firing = alert.map(|name| json!({"labels": format!(r#"{{alertname="{name}"}}"#), "value": 1}));
    json!({
        "interval": "1m",
        "input_series": series.collect::<Vec<_>>(),
        "promql_expr_test": [{
            "expr": r#"count by (alertname) (ALERTS{alertstate="firing"})"#,
            "eval_time": "30m",
            "exp_samples": firing.as_slice(),
        }],
    })
}

#[test]
#[ignore = "needs promtool"]
fn each_alert_fires_only_on_its_condition() {
    let dir = tempfile::tempdir().unwrap();
    let rules = rules("online", false);
    for name in rules
        .lines()
        .filter_map(|line| line.trim().strip_prefix("- alert: "))
    {
        assert!(
            CASES.iter().any(|(_, alert)| *alert == Some(name)),
            "{name} has no case"
        );
    }
    fs::write(dir.path().join("alerts.yml"), rules).unwrap();
    let cases: Vec<Value> = CASES
        .iter()
        .map(|(changes, alert)| test_case(changes, *alert))
        .collect();
    let tests = json!({"rule_files": ["alerts.yml"], "tests": cases});
    promtool(dir.path(), ["test", "rules"], "tests.yml", &tests.to_string());
}

#[test]
#[ignore = "needs promtool"]
fn dashboard_queries_are_valid() {
    let dashboard: Value =
        serde_json::from_str(include_str!("../../../packaging/grafana-dashboard.json")).unwrap();
    let panels = dashboard["panels"].as_array().unwrap().iter();
    let targets = panels.flat_map(|panel| panel["targets"].as_array().unwrap());
    let rules: Vec<Value> = targets
        .enumerate()
        .map(|(index, target)| json!({"record": format!("query{index}"), "expr": target["expr"]}))
        .collect();
    assert!(!rules.is_empty());
    let file = json!({"groups": [{"name": "dashboard", "rules": rules}]});
    promtool(
        tempfile::tempdir().unwrap().path(),
        ["check", "rules"],
        "queries.yml",
        &file.to_string(),
    );
}
