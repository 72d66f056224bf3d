//! Snapshots of the text output at 80 columns, in `fixtures/output`, and tests of color and wrapping.

use std::fs;
use std::path::Path;

use assert_cmd::Command;
use kraft_bridge_harness::assert_snapshot;
use tempfile::TempDir;

use crate::support::{capture, kraft_bridge};

/// Returns a directory with the capture of a real cluster and a broker's configuration file.
fn real_cluster() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let fixture = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/captures/kafka-2.8.2");
    for (extension, name) in [
        ("capture", "cluster.capture"),
        ("properties", "server.properties"),
    ] {
        fs::copy(
            format!("{}.{extension}", fixture.display()),
            dir.path().join(name),
        )
        .unwrap();
    }
    dir
}

/// Returns a directory with the capture of a cluster that has blockers.
fn blocked_cluster() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let topic = r#"{"version":1,"partitions":{"0":[1]}}"#;
    let state = r#"{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":3,"isr":[1]}"#;
    capture(
        dir.path(),
        &[
            ("/brokers/topics/audit", topic),
            ("/brokers/topics/audit/partitions/0/state", state),
            ("/brokers/topics/clicks", topic),
            (
                "/config/topics/audit",
                r#"{"version":1,"config":{"segment.bytes":"1024"}}"#,
            ),
            (
                "/config/topics/clicks",
                r#"{"version":1,"config":{"segment.bytes":"4096"}}"#,
            ),
            ("/config/users/alice", "{"),
            ("/consumers/billing/offsets/audit/0", "7"),
        ],
    );
    dir
}

/// Returns the command with these arguments, in `dir` and independent of the caller's terminal settings.
fn command(dir: &TempDir, arguments: &str) -> Command {
    let mut command = kraft_bridge();
    command
        .env_clear()
        .env("SOURCE_DATE_EPOCH", "1800000000")
        .current_dir(dir.path());
    command.args(arguments.split(' '));
    command
}

fn stdout(command: &mut Command, code: i32) -> String {
    String::from_utf8(command.assert().code(code).get_output().stdout.clone()).unwrap()
}

/// Runs a command at 80 columns and compares its output with the snapshot `name`.
fn assert_output(name: &str, dir: &TempDir, arguments: &str, code: i32) {
    let text = stdout(command(dir, arguments).env("COLUMNS", "80"), code);
    let text = text.replace(dir.path().canonicalize().unwrap().to_str().unwrap(), "/DIR");
    for line in text.lines().filter(|line| line.chars().count() > 80) {
        let is_unbreakable = line.contains('`') || line.split_whitespace().count() <= 2;
        assert!(is_unbreakable, "line is too long: {line}");
    }
    assert_snapshot(&format!("fixtures/output/{name}.txt"), &text);
}

#[test]
fn offline_migration_output_matches_snapshots() {
    let dir = real_cluster();
    let source = "--from cluster.capture --old-config server.properties";
    for (name, arguments) in [
        ("preflight", format!("preflight {source}")),
        (
            "migrate-dry-run",
            format!("migrate {source} --output kraft --dry-run"),
        ),
        ("migrate", format!("migrate {source} --output kraft")),
        ("verify", format!("verify {source} --target kraft")),
    ] {
        assert_output(name, &dir, &arguments, 0);
    }
}

#[test]
fn blocked_migration_output_matches_snapshots() {
    let dir = blocked_cluster();
    assert_output(
        "capture",
        &dir,
        "capture --from cluster.capture --output copy.capture",
        0,
    );
    assert_output("preflight-blocked", &dir, "preflight --from cluster.capture", 1);
    assert_output(
        "migrate-blocked",
        &dir,
        "migrate --from cluster.capture --output kraft",
        1,
    );
}

#[test]
fn pipe_gets_neither_color_nor_wrapping() {
    let text = stdout(
        &mut command(&blocked_cluster(), "preflight --from cluster.capture"),
        1,
    );

    assert!(!text.contains('\u{1b}'), "{text}");
    assert!(
        text.lines().any(|line| line.len() > 120 && !line.contains('`')),
        "{text}"
    );
}

#[test]
fn severities_are_colored_unless_no_color_is_set() {
    let dir = blocked_cluster();
    let mut preflight = command(&dir, "preflight --from cluster.capture");
    let plain = stdout(preflight.env("COLUMNS", "80"), 1);

    let colored = stdout(preflight.env("CLICOLOR_FORCE", "1"), 1);
    let disabled = stdout(preflight.env("NO_COLOR", "1"), 1);

    assert_snapshot(
        "fixtures/output/preflight-color.txt",
        &colored.replace('\u{1b}', "^["),
    );
    assert_eq!(disabled, plain);
}

#[test]
fn code_is_explained_outside_a_checkout() {
    let dir = tempfile::tempdir().unwrap();
    assert_output("explain", &dir, "explain cidr-acl", 0);
    let codes = |text: &str| -> Vec<String> {
        let json = stdout(&mut command(&dir, &format!("explain {text} --json")), 0);
        let rows: Vec<serde_json::Value> = serde_json::from_str(&json).unwrap();
        rows.iter()
            .map(|row| row["code"].as_str().unwrap().to_owned())
            .collect()
    };
    assert_eq!(codes("error[fenced-brokers]:"), ["fenced-brokers"]);
    assert_eq!(codes("cidr-acl@/kafka-acl"), ["cidr-acl"]);
    assert_eq!(codes("info[kraft-only]"), ["kraft-only"]);
    command(&dir, "explain error[quorum]").assert().code(2);
}
