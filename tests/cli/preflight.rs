//! Tests the output and exit codes of `preflight`.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::support::{PROGRAM, capture, data_directory, kraft_bridge, run_with_closed_stdout};

/// Returns a password encoded by Kafka: the secret, the plaintext and the encoded value.
fn encoded_password() -> [&'static str; 3] {
    let line = include_str!("../../fixtures/passwords/kafka-3.9.2.tsv")
        .lines()
        .next();
    line.unwrap().split('\t').collect::<Vec<_>>().try_into().unwrap()
}

/// Runs `preflight` on a source with extra arguments. Returns the exit code and stdout.
fn preflight(from: &Path, arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = kraft_bridge();
    command.arg("preflight").arg("--from").arg(from).args(arguments);
    let output = command.output().unwrap();
    let error = String::from_utf8(output.stderr).unwrap();
    assert_eq!(error, "");
    (output.status.code(), String::from_utf8(output.stdout).unwrap())
}

#[test]
fn closed_stdout_preserves_the_exit_code() {
    let mut command = std::process::Command::new(PROGRAM);
    command.arg("preflight").arg("--from").arg(data_directory());
    let output = run_with_closed_stdout(&mut command);
    assert_eq!((output.status.code(), output.stderr), (Some(1), Vec::new()));
}

#[test]
fn json_lists_all_findings_and_required_brokers() {
    let (code, text) = preflight(&data_directory(), &["--json"]);
    let json: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(code, Some(1));
    assert_eq!(json["blockers"], 1);
    assert_eq!(json["requiredBrokers"][0]["broker"], 2);
    assert_eq!(json["requiredBrokers"][0]["partitions"], 8);
    assert_eq!(json["totals"]["topics"], 11);
    let without_id = json["findings"].as_array().unwrap().iter();
    let without_id = without_id.filter(|finding| finding["code"] == "topic-without-id");
    assert_eq!(without_id.count(), 10);
}

#[test]
fn many_topics_without_id_are_summarized() {
    let dir = tempfile::tempdir().unwrap();
    let paths: Vec<String> = (0..10_000)
        .map(|topic| format!("/brokers/topics/topic-{topic}"))
        .collect();
    let znodes: Vec<(&str, &str)> = paths
        .iter()
        .map(|path| (path.as_str(), r#"{"version":1,"partitions":{"0":[1]}}"#))
        .collect();
    let file = capture(dir.path(), &znodes);

    let (code, text) = preflight(&file, &["--release-version", "3.9"]);

    assert_eq!(code, Some(0));
    assert!(text.lines().count() < 35, "{text}");
    assert!(
        text.contains("and 9,995 more") && text.contains("use --json to list all 10,000 findings"),
        "{text}"
    );
    assert!(
        text.contains("\nok: no blockers for Kafka 3.9 (metadata.version 3.9-IV0)\n")
            && text.ends_with("run `kraft-bridge migrate`\n"),
        "{text}"
    );
}

#[test]
fn running_brokers_alone_are_not_a_blocker() {
    let dir = tempfile::tempdir().unwrap();
    let broker = r#"{"version":1,"host":"h","port":9092,"jmx_port":-1,"timestamp":"1"}"#;
    let file = capture(dir.path(), &[("/brokers/ids/1", broker)]);
    let (code, text) = preflight(&file, &[]);
    assert_eq!(code, Some(0));
    assert!(!text.contains("error["), "{text}");
    assert!(
        text.ends_with("for the offline or the online migration\n"),
        "{text}"
    );
}

#[test]
fn accepted_blocker_exits_0_and_is_named_in_the_last_line() {
    let (code, text) = preflight(
        &data_directory(),
        &["--accept", "undecodable@/brokers/topics/topic-9"],
    );
    assert_eq!(code, Some(0));
    assert!(!text.contains("error["), "{text}");
    assert!(text.contains("not migrated:    1 topic, "), "{text}");
    assert!(text.ends_with("migration with the same --accept\n"), "{text}");
}

#[test]
fn unknown_code_is_an_error_in_every_command() {
    for command in ["preflight", "migrate", "prepare-broker"] {
        let assert = kraft_bridge()
            .args([command, "--accept", "brokers-runing"])
            .assert()
            .code(2);
        let error = String::from_utf8_lossy(&assert.get_output().stderr);
        assert!(
            error.contains(r#"unknown blocker code "brokers-runing""#),
            "{error}"
        );
        assert!(error.contains("brokers-running, "), "{error}");
    }
}

#[test]
fn old_config_decrypts_passwords_without_printing_them() {
    let dir = tempfile::tempdir().unwrap();
    let [secret, plaintext, encoded] = encoded_password();
    let configs = format!(r#"{{"version":1,"config":{{"ssl.key.password":"{encoded}"}}}}"#);
    let file = capture(dir.path(), &[("/config/brokers/<default>", &configs)]);
    let (code, text) = preflight(&file, &[]);
    assert_eq!(code, Some(1));
    assert!(text.contains("[password-encoder-secret-missing]"), "{text}");

    let old = dir.path().join("old.properties");
    fs::write(
        &old,
        format!("zookeeper.connect=z1\npassword.encoder.secret={secret}\n"),
    )
    .unwrap();
    let (code, text) = preflight(&file, &["--old-config", old.to_str().unwrap()]);

    assert_eq!(code, Some(0));
    assert!(text.contains("[password-in-plaintext]"), "{text}");
    assert!(!text.contains(plaintext) && !text.contains(secret), "{text}");
}

#[test]
fn snapshot_file_is_reported_also_through_a_capture() {
    let dir = tempfile::tempdir().unwrap();
    let (download, capture) = (dir.path().join("backup"), dir.path().join("cluster.capture"));
    std::fs::copy(data_directory().join("version-2/snapshot.52"), &download).unwrap();
    let mut command = kraft_bridge();
    command
        .args(["capture", "--from"])
        .arg(&download)
        .arg("--output")
        .arg(&capture);
    command.assert().success();
    for source in [download, capture] {
        let output = kraft_bridge()
            .args(["preflight", "--from"])
            .arg(source)
            .output()
            .unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        let finding = text.lines().find(|line| line.contains("[snapshot-without-logs]"));
        assert!(
            finding.is_some_and(|line| line.contains("zxid 0x5") && line.contains("age: ")),
            "{text}"
        );
    }
}
