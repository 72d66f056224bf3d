//! Snapshots of what an operator sees at 80 columns: errors for bad input, and the output of small commands.

use std::fs;
use std::path::Path;

use kraft_bridge_harness::assert_snapshot;
use regex::Regex;

use crate::support::{kraft_bridge, names};

const CONTROLLER: &str = "process.roles=controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n\
    listeners=CONTROLLER://localhost:9093\ncontroller.quorum.voters=1@localhost:9093\nlog.dirs=data\n";

/// Creates a directory with a link to the fixtures, a valid `controller.properties` and some invalid files.
fn directory() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures");
    std::os::unix::fs::symlink(fixtures, dir.path().join("fixtures")).unwrap();
    for (name, text) in [
        ("controller.properties", CONTROLLER),
        ("empty.properties", ""),
        ("garbage.txt", "garbage\n"),
        ("zk.properties", "broker.id=1\nzookeeper.connect=/kafka\n"),
        ("client.properties", "security.protocol=TLS\n"),
        (
            "sasl.properties",
            "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n",
        ),
    ] {
        fs::write(dir.path().join(name), text).unwrap();
    }
    dir
}

/// Runs a command in `dir` and returns it with its output and exit status, without paths and random ids.
fn transcript(dir: &Path, arguments: &str) -> String {
    let mut command = kraft_bridge();
    command.current_dir(dir).env_clear().env("COLUMNS", "80");
    let output = command.args(arguments.split(' ')).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let text = text.replace(&format!("{}/", dir.display()), "");
    let text = Regex::new(r"directory\.id \S{22}")
        .unwrap()
        .replace_all(&text, "directory.id ID");
    format!("$ kraft-bridge {arguments}\n{text}[{}]\n\n", output.status)
}

fn transcripts(commands: &[&str]) -> String {
    let dir = directory();
    commands
        .iter()
        .map(|arguments| transcript(dir.path(), arguments))
        .collect()
}

#[test]
fn bad_arguments_and_files_print_one_error() {
    let text = transcripts(&[
        "prefligth",
        "preflight",
        "preflight --from zk1:2181",
        "preflight --from zk://",
        "preflight --from garbage.txt",
        "preflight --from fixtures/records",
        "preflight --from empty.properties",
        "preflight --from zk.properties",
        "preflight --from fixtures/zookeeper/3.9.4 --old-config missing.properties",
        "preflight --from fixtures/zookeeper/3.9.4 --release-version 2.8",
        "preflight --from zk://zk1:2181 --zookeeper-jaas missing.conf",
        "preflight --from zk://zk1:2181 --zookeeper-jaas garbage.txt",
        "capture --from fixtures/zookeeper/3.9.4 --output garbage.txt",
        "capture --from fixtures/zookeeper/3.9.4 --output new --encrypt-with missing.txt",
        "migrate --from fixtures/zookeeper/3.9.4 --config missing.properties",
        "migrate --from fixtures/zookeeper/3.9.4 --config empty.properties",
        "verify --from fixtures/zookeeper/3.9.4 --target missing",
        "verify --from fixtures/zookeeper/3.9.4 --target controller.properties",
        "verify --from fixtures/zookeeper/3.9.4 --target data --ignore missing.txt",
        "verify --from fixtures/zookeeper/3.9.4 --target data --ignore garbage.txt",
        "verify --from fixtures/zookeeper/3.9.4 --target data --json --sign missing.pem",
        "verify --from fixtures/zookeeper/3.9.4 --target data --settle soon",
        "verify-report missing.json",
        "verify-report garbage.txt",
        "verify-report garbage.txt --key garbage.txt",
        "prepare-broker --config controller.properties",
        "record-offsets --config controller.properties --output offsets",
        "dump missing.log",
        "dump garbage.txt",
        "format --config controller.properties",
        "format --config controller.properties --cluster-id id --standalone",
        "serve --config missing.properties",
        "serve --config controller.properties",
        "status localhost",
        "status kafka://c1:9093 --command-config missing.properties",
        "status kafka://c1:9093 --command-config client.properties",
        "status kafka://c1:9093 --command-config sasl.properties",
        "man garbage.txt/man1",
    ]);
    let count = |part| text.matches(part).count();
    assert_eq!(count("\nerror: "), count("$ kraft-bridge"), "{text}");
    assert_eq!(count("[exit status: 2]"), count("$ kraft-bridge"), "{text}");
    assert_snapshot("fixtures/output/errors.txt", &text);
}

#[test]
fn configuration_errors_name_the_file_and_the_key() {
    let dir = directory();
    transcript(
        dir.path(),
        "format --config controller.properties --cluster-id id",
    );
    let tls = "listener.security.protocol.map=CONTROLLER:SSL\n";
    let mut snapshot = String::new();
    for (more, line) in [
        ("", "node.id=one"),
        ("", "process.roles=controler"),
        ("", "listeners=localhost:9093"),
        ("", "listener.security.protocol.map=OTHER:SSL"),
        ("", "controller.quorum.voters=localhost:9093"),
        ("", "controller.quorum.fetch.timeout.ms=2s"),
        ("", "delete.topic.enable=yes"),
        ("", "max.connections=0"),
        (
            "",
            "authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
        ),
        ("", "create.topic.policy.class.name=com.example.Policy"),
        ("zookeeper.metadata.migration.enable=true\n", "zookeeper.connect="),
        (tls, "ssl.keystore.location="),
        (tls, "ssl.keystore.location=missing.p12"),
        (tls, "ssl.keystore.location=garbage.txt"),
    ] {
        fs::write(
            dir.path().join("bad.properties"),
            format!("{CONTROLLER}{more}{line}\n"),
        )
        .unwrap();
        snapshot += &format!(
            "# {line}\n{}",
            transcript(dir.path(), "serve --config bad.properties")
        );
    }
    assert_snapshot("fixtures/output/configuration_errors.txt", &snapshot);
    for case in snapshot.split("# ").skip(1) {
        let (key, text) = case.split_once('=').unwrap();
        assert!(
            text.contains("error: bad.properties:") && text.contains(key),
            "{case}"
        );
    }
}

#[test]
fn small_commands_match_their_snapshot() {
    let text = transcripts(&[
        "format --config controller.properties --cluster-id id --release-version 3.9",
        "format --config controller.properties --cluster-id id --release-version 3.9",
        "offsets --from fixtures/captures/kafka-0.11.0.3.capture",
        "verify-report fixtures/reports/small.json",
        "verify-report fixtures/reports/small.signed.json",
    ]);
    assert_snapshot("fixtures/output/small_commands.txt", &text);
}

#[test]
fn help_and_errors_are_colored_unless_no_color_is_set() {
    for arguments in [&["--help"][..], &["dump", "missing.log"]] {
        let is_colored = |variables: &[&str]| {
            let mut command = kraft_bridge();
            command.env_clear().envs(variables.iter().map(|name| (name, "1")));
            let output = command.args(arguments).output().unwrap();
            [output.stdout, output.stderr].concat().contains(&0x1b)
        };
        assert!(!is_colored(&[]));
        assert!(is_colored(&["CLICOLOR_FORCE"]));
        assert!(!is_colored(&["CLICOLOR_FORCE", "NO_COLOR"]));
    }
}

#[test]
fn completion_scripts_contain_commands_and_options() {
    for shell in ["bash", "zsh", "fish"] {
        let done = kraft_bridge().args(["completions", shell]).assert().success();
        let script = String::from_utf8_lossy(&done.get_output().stdout);
        assert!(
            script.contains("prepare-broker") && script.contains("encrypt-with"),
            "{shell}"
        );
    }
}

#[test]
fn man_writes_a_page_with_examples_per_command() {
    let dir = tempfile::tempdir().unwrap();
    let pages = dir.path().join("man1");
    kraft_bridge().arg("man").arg(&pages).assert().success();

    assert!(names(&pages).contains(&"kraft-bridge.1".to_owned()));
    assert!(names(&pages).contains(&"kraft-bridge-step-capture.1".to_owned()));
    let page = fs::read_to_string(pages.join("kraft-bridge-migrate.1")).unwrap();
    assert!(
        page.contains(".SH EXAMPLES") && page.contains(r"\-\-dry\-run"),
        "{page}"
    );
}
