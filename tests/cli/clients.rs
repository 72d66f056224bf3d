//! The check of the clients, with metrics and request logs that real brokers wrote.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::Path;
use std::{fs, thread};

use assert_cmd::Command;
use itertools::{Itertools, iproduct};
use kraft_bridge_guard::clients::{FAILURES, REMOVED, Sign};

use crate::plan::{CAPTURE, plan};
use crate::support::kraft_bridge;

const RELEASES: [&str; 2] = ["2.8.2", "3.9.2"];
const FORMATS: [&str; 5] = [
    "exporter.txt",
    "exporter-rules.txt",
    "jolokia.json",
    "jmxtool-original.txt",
    "jmxtool-properties.txt",
];
const WORKING: &str = "3.9.2/working/exporter.txt";
const FAILING: &str = "2.8.2/failing/exporter.txt";

/// Saves a fixture as the metrics of all brokers, and returns the option that reads them.
fn saved(dir: &Path, fixture: &str) -> String {
    for id in 1..=3 {
        fs::copy(
            format!("fixtures/clients/{fixture}"),
            dir.join(format!("{id}.txt")),
        )
        .unwrap();
    }
    format!("--broker-metrics={}/{{id}}.txt", dir.display())
}

fn create(dir: &Path) -> Command {
    plan(dir, "offline", &[1, 2, 3])
}

fn on_plan(dir: &Path, arguments: &str) -> Command {
    let mut command = kraft_bridge();
    command
        .args(arguments.split(' '))
        .arg(dir.join("plan"))
        .args(["--from", CAPTURE]);
    command
}

#[track_caller]
fn expect(command: &mut Command, code: i32, expected: &[&str]) -> String {
    let output = command.assert().code(code).get_output().clone();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    for part in expected {
        assert!(text.contains(part), "{part:?} is missing:\n{text}");
    }
    text
}

#[test]
fn every_format_separates_working_and_failing_clients() {
    let failing = [
        "rejects OffsetCommit v1",
        "rejects Produce v2",
        "rejects Fetch v3",
        "sarama",
        "logger=WARN",
    ];
    let cases = [
        ("working", 0, &["[clients-checked]"][..]),
        ("failing", 1, &failing),
    ];
    for (release, format, (clients, code, expected)) in iproduct!(RELEASES, FORMATS, cases) {
        let dir = tempfile::tempdir().unwrap();
        let metrics = saved(dir.path(), &format!("{release}/{clients}/{format}"));
        expect(create(dir.path()).arg(metrics), code, expected);
    }
}

#[test]
fn request_log_names_clients_but_completes_no_check() {
    for release in RELEASES {
        let dir = tempfile::tempdir().unwrap();
        let log = format!("--request-log=fixtures/clients/{release}/failing/requests.log");
        expect(
            create(dir.path()).arg(log),
            1,
            &["at 127.0.0.1 as User:", "clients: not checked"],
        );
    }
}

#[test]
fn kafka_3_9_rejects_no_version() {
    let dir = tempfile::tempdir().unwrap();
    create(dir.path())
        .args([&saved(dir.path(), FAILING), "--release-version=3.9"])
        .assert()
        .success();
}

#[test]
fn blockers_outlive_the_counters_until_each_is_accepted() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    expect(create(dir).arg(saved(dir, WORKING)), 0, &["uptime"]);
    saved(dir, FAILING);
    expect(&mut on_plan(dir, "preflight"), 1, &["still rising"]);
    saved(dir, WORKING);
    let accepting = "preflight --accept request-version-removed@Fetch-v3";
    expect(
        &mut on_plan(dir, accepting),
        1,
        &["warning[request-version-removed]", "@OffsetCommit-v1"],
    );
    on_plan(dir, "plan --accept request-version-removed --refresh")
        .assert()
        .success();
}

#[test]
fn lost_source_is_an_error_until_it_is_removed_or_a_broker_restarts() {
    for has_restarted in [false, true] {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path();
        create(dir).arg(saved(dir, WORKING)).assert().success();
        fs::remove_file(dir.join("2.txt")).unwrap();
        expect(&mut on_plan(dir, "preflight"), 2, &["2.txt", "`none`"]);
        if has_restarted {
            fs::create_dir_all(dir.join("plan/state")).unwrap();
            fs::copy(
                dir.join("1.properties"),
                dir.join("plan/state/node-1.started-with"),
            )
            .unwrap();
        } else {
            on_plan(dir, "plan --broker-metrics none --refresh")
                .assert()
                .success();
        }
        expect(&mut on_plan(dir, "preflight"), 0, &["clients: not checked"]);
    }
}

#[test]
fn unusable_source_writes_no_plan_and_prints_no_password() {
    let dir = tempfile::tempdir().unwrap();
    for (option, expected) in [
        (
            "--broker-metrics=http://a:hunter2@127.0.0.1:1/{id}",
            "http://[redacted]@127.0.0.1:1/1",
        ),
        ("--broker-metrics=metrics.txt", "ID=SOURCE"),
        ("--broker-metrics=7=metrics.txt", "no broker 7"),
        ("--broker-metrics=1=rustfmt.toml", "not output of"),
        ("--broker-metrics=jmx://{host}:9999", "--kafka-home"),
        ("--request-log=rustfmt.toml", "Completed request"),
    ] {
        let text = expect(create(dir.path()).arg(option), 2, &[expected]);
        assert!(!text.contains("hunter2") && !dir.path().join("plan").exists());
    }
}

#[test]
fn url_with_credentials_checks_only_its_broker() {
    let (dir, listener) = (
        tempfile::tempdir().unwrap(),
        TcpListener::bind("127.0.0.1:0").unwrap(),
    );
    let option = format!(
        "--broker-metrics=1=http://a:b@{}/metrics",
        listener.local_addr().unwrap()
    );
    let server = thread::spawn(move || {
        let mut stream = listener.accept().unwrap().0;
        let head = BufReader::new(&stream)
            .lines()
            .map(Result::unwrap)
            .take_while(|line| !line.is_empty())
            .join("\n");
        let body = fs::read_to_string(format!("fixtures/clients/{WORKING}")).unwrap();
        write!(
            stream,
            "HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        )
        .unwrap();
        head
    });
    expect(
        create(dir.path()).arg(option),
        0,
        &["brokers 2, 3 were not checked"],
    );
    assert!(server.join().unwrap().contains("Basic YTpi"));
}

fn evidence(sign: Sign) -> String {
    match sign {
        Sign::Sends(sent) => sent
            .iter()
            .map(|(request, version)| format!("{request} v{version}"))
            .join(", "),
        Sign::LibrdkafkaBefore(_) => "software version, from librdkafka 1.4 on".into(),
        Sign::ScramLibrdkafkaBefore(_) => "software version on a listener with SCRAM".into(),
        Sign::TopicPrefix(prefix) => format!("topics named `{prefix}*`"),
        Sign::AlterConfigs => "any AlterConfigs request".into(),
        Sign::ReadsOffsets => "`BytesOutPerSec` of `__consumer_offsets`".into(),
        Sign::ZeroTimeout => "a request log at DEBUG".into(),
        Sign::ClientId(id) => format!("client id `{id}` in a request log at DEBUG"),
        Sign::None => "none".into(),
    }
}

#[test]
fn clients_page_is_current() {
    let removed = REMOVED
        .iter()
        .map(|it| {
            format!(
                "| {} | {} | {} |",
                it.request,
                (0..it.lowest).join(", "),
                it.since
            )
        })
        .join("\n");
    let failures = FAILURES
        .iter()
        .map(|it| {
            [
                it.client,
                it.since.name(),
                it.symptom,
                &evidence(it.sign),
                it.remedy,
            ]
            .join(" | ")
        })
        .join(" |\n| ");
    let page = format!(
        "# Known client failures

<!-- Generated from crates/guard/src/clients/table.rs by `UPDATE_DOCS=1 cargo test`. Do not edit. -->

These failures were observed with real clients. They are a sample, so [check your own clients](../guides/clients.md).

| client | first target release | symptom | evidence beforehand | remedy |
|---|---|---|---|---|
| {failures} |

## Removed request versions

| request | versions | removed in |
|---|---|---|
{removed}
"
    );
    kraft_bridge_harness::assert_snapshot("docs/reference/clients.md", &page);
}
