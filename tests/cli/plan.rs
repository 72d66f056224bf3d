//! `plan` on a capture of a real, secured cluster.

use std::fs;
use std::path::{Path, PathBuf};

use assert_cmd::Command;
use serde_json::Value;

use crate::support::{assert_private, kraft_bridge, names, tree};

pub(crate) const CAPTURE: &str = "fixtures/captures/kafka-2.8.2.capture";
const JAAS: &str = "KafkaServer { org.apache.kafka.common.security.scram.ScramLoginModule required \
                    username=\"broker\" password=\"made-up-password\"; };";

/// Writes the file of one of the capture's three brokers.
fn broker(dir: &Path, id: u8, host: &str) -> PathBuf {
    let text = fs::read_to_string("fixtures/captures/kafka-2.8.2.properties").unwrap();
    let text = text
        .replace("broker.id=1", &format!("broker.id={id}"))
        .replace("127.0.0.1:38281", &format!("{host}:9092"))
        .replace("127.0.0.1:46589", &format!("{host}:9094"));
    let file = dir.join(format!("{id}.properties"));
    // By default, each attempt to read ZooKeeper would take 18 seconds.
    fs::write(&file, text + "zookeeper.connection.timeout.ms=300\n").unwrap();
    file
}

/// Returns a command that writes a plan for these brokers to `dir/plan`.
pub(crate) fn plan(dir: &Path, method: &str, brokers: &[u8]) -> Command {
    let hosts = [
        "b1.invalid",
        "b2.invalid",
        "b3.invalid",
        "c1.invalid",
        "c2.invalid",
    ];
    plan_on(dir, method, brokers, hosts)
}

/// Like [`plan`], with the hosts of the three brokers, and two for the controllers.
pub(crate) fn plan_on(dir: &Path, method: &str, brokers: &[u8], hosts: [&str; 5]) -> Command {
    let [.., first, second] = hosts;
    fs::write(dir.join("jaas.conf"), JAAS).unwrap();
    let mut command = kraft_bridge();
    command
        .args([
            "plan",
            "--from",
            CAPTURE,
            "--source-release",
            "2.8",
            "--method",
            method,
        ])
        .args([
            "--controller",
            &format!("3000@{first}:9093,3001@{first}:9094"),
            "--controller",
            &format!("3002@{second}:9093"),
        ])
        .arg("--broker-config")
        .args(
            brokers
                .iter()
                .map(|id| broker(dir, *id, hosts[usize::from(*id) - 1])),
        )
        .arg("--controller-log-dir")
        .arg(dir.join("controllers/{id}"))
        .arg("--zookeeper-jaas")
        .arg(dir.join("jaas.conf"))
        .arg("--output")
        .arg(dir.join("plan"));
    command
}

fn stdout(command: &mut Command, code: i32) -> String {
    String::from_utf8(command.assert().code(code).get_output().stdout.clone()).unwrap()
}

#[test]
fn offline_plan_is_private_and_migrate_accepts_its_files() {
    let dir = tempfile::tempdir().unwrap();
    let plan_dir = dir.path().join("plan");

    stdout(&mut plan(dir.path(), "offline", &[1, 2, 3]), 0);

    assert_private(&plan_dir);
    let expected = ".gitignore alerts.yml broker-client.properties controller-client.properties nodes plan.json reported.json runbook.md warnings.json";
    assert_eq!(names(&plan_dir).join(" "), expected);
    assert_eq!(
        names(&plan_dir.join("nodes/1")),
        [".given", "original.properties", "server.properties"]
    );
    let mut migrate = kraft_bridge();
    migrate.args(["migrate", "--dry-run", "--from", CAPTURE, "--old-config"]);
    migrate.arg(plan_dir.join("nodes/1/original.properties"));
    for id in 3000..=3002 {
        migrate
            .arg("--config")
            .arg(plan_dir.join(format!("nodes/{id}/server.properties")));
    }
    migrate.assert().success();
}

#[test]
fn runbook_has_one_diff_per_distinct_file_and_no_secret() {
    let dir = tempfile::tempdir().unwrap();

    let summary = stdout(&mut plan(dir.path(), "online", &[1, 2, 3]), 0);

    assert!(!summary.contains("compared with"), "{summary}");
    let text = summary + &fs::read_to_string(dir.path().join("plan/runbook.md")).unwrap();
    for expected in [
        "open c1.invalid:9093, c1.invalid:9094, c2.invalid:9093 to all nodes",
        "Kafka 4.4 needs Java 17",
        "online, from Kafka 2.8 to 4.4, after an upgrade to 3.9",
        "9 broker restarts and 3 controller restarts",
        "http://127.0.0.1:9405/ on c1.invalid",
        "broker 1: server.properties, compared with original.properties (likewise for 3)\n",
        // Only broker 2 has this dynamic config.
        "broker 2: server.properties, compared with original.properties\n",
        "\n+log.cleaner.threads=2\n",
        "controller 3000: server.properties (likewise for 3001, 3002)\n",
        "\n-password.encoder.secret=[redacted]\n",
    ] {
        assert!(text.contains(expected), "{expected} is not in\n{text}");
    }
    let client = fs::read_to_string(dir.path().join("plan/controller-client.properties")).unwrap();
    let password = client.rsplit('"').nth(1).unwrap();
    for secret in ["made-up", "keystore-password", password] {
        assert!(!text.contains(secret), "{secret} is in\n{text}");
    }
}

#[test]
fn plan_with_a_blocker_is_written_and_not_overwritten() {
    let dir = tempfile::tempdir().unwrap();

    let output = stdout(plan(dir.path(), "offline", &[1, 2]).arg("--json"), 1);

    let output: Value = serde_json::from_str(&output).unwrap();
    let findings = output["findings"].as_array().unwrap().iter();
    let blockers = findings.filter(|finding| finding["severity"] == "blocker");
    let blockers: Vec<_> = blockers
        .map(|finding| [&finding["code"], &finding["path"]])
        .collect();
    assert_eq!(blockers, [["broker-config-missing", "/brokers/ids/3"]]);
    let written = tree(&dir.path().join("plan"));
    assert!(written.contains_key(Path::new("plan.json")));
    stdout(&mut plan(dir.path(), "offline", &[1, 2, 3]), 2);
    assert_eq!(tree(&dir.path().join("plan")), written);
}

#[test]
fn blockers_follow_the_table_and_the_warnings() {
    let dir = tempfile::tempdir().unwrap();

    let text = stdout(&mut plan(dir.path(), "offline", &[1, 2]), 1);

    let positions =
        ["\ngenerated files ", "\ninfo[", "\nwarning[", "\nerror["].map(|start| text.rfind(start));
    assert!(positions[0].is_some() && positions.is_sorted(), "{text}");
}

#[test]
fn reporter_is_removed_as_the_fix_describes() {
    let dir = tempfile::tempdir().unwrap();
    let mut command = plan(dir.path(), "online", &[1, 2, 3]);
    for id in 1..=3 {
        let file = dir.path().join(format!("{id}.properties"));
        let lines = "metric.reporters=a.Reporter\nreporter.topic=metrics\n";
        fs::write(&file, fs::read_to_string(&file).unwrap() + lines).unwrap();
    }
    assert!(stdout(&mut command, 0).contains("[class-not-checked]"));

    let nodes = dir.path().join("plan/nodes");
    for (name, _) in tree(&nodes) {
        if name.extension().is_some() && !name.ends_with("original.properties") {
            let text = fs::read_to_string(nodes.join(&name)).unwrap();
            fs::write(
                nodes.join(name),
                text.replace("a.Reporter,", "").replace("a.Reporter", ""),
            )
            .unwrap();
        }
    }
    let mut refresh = kraft_bridge();
    refresh.args([
        "plan",
        "--from",
        CAPTURE,
        "--accept",
        "setting-changed@metric.reporters",
        "--refresh",
    ]);

    assert!(!stdout(refresh.arg(dir.path().join("plan")), 0).contains("[class-not-checked]"));
}

#[test]
fn failed_plan_leaves_nothing_behind() {
    let dir = tempfile::tempdir().unwrap();

    stdout(
        plan(dir.path(), "online", &[1]).args(["--controller", "1@b1.invalid:9093"]),
        2,
    );

    assert_eq!(names(dir.path()), ["1.properties", "jaas.conf"]);
}

#[test]
fn environment_file_is_a_source() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("kafka");
    fs::write(&file, "export KAFKA_BROKER_ID=1\n").unwrap();

    let assert = kraft_bridge()
        .args(["preflight", "--from"])
        .arg(file)
        .assert()
        .code(2);

    let error = String::from_utf8_lossy(&assert.get_output().stderr);
    assert!(error.contains("zookeeper.connect is missing"), "{error}");
}
