//! Rehearses generated and broken plans: `./test soak rehearse`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use kraft_bridge_harness::hooked::config::{KEY_PASSWORD, STORE_PASSWORD};
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedCluster, HookedOptions, kafka_home, wait_for};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::{PROGRAM, fresh_dir};

/// The blockers with which `preflight` would reject the broken plans before they are started.
const ACCEPTED: [&str; 5] = [
    "allow-everyone-enabled",
    "class-not-found",
    "credentials-rejected",
    "setting-changed",
    "tls-store-unreadable",
];

#[test]
#[ignore = "starts many JVMs: ./test soak rehearse"]
fn generated_plans_pass_and_broken_ones_fail_in_the_right_check() {
    let options = HookedOptions::new(KAFKA_3_9, 2);
    let cluster = HookedCluster::start(&fresh_dir("rehearse"), Path::new(PROGRAM), options).unwrap();
    let before = production_state(&cluster);

    plan(&cluster, "offline", &[3000], "");
    assert_all_pass(&cluster);
    assert_nodes_stop_with(&cluster, Signal::TERM);
    assert!(!scratch(&cluster).exists());
    assert_nodes_stop_with(&cluster, Signal::KILL);
    assert_missing_class_fails(&cluster);
    set(&cluster, 1, "num.partition=4");
    assert!(run(&cluster, "", 1).contains("error[unknown-key]"));

    plan(&cluster, "offline", &[1], "--dynamic-quorum");
    assert_all_pass(&cluster);

    plan(&cluster, "online", &[3000], "");
    assert_changed_settings_fail(&cluster);
    plan(&cluster, "online", &[3000], "");
    assert_intermediate_file_is_validated(&cluster);

    assert_eq!(production_state(&cluster), before);
    cluster.clients.check_unchanged().unwrap();
}

fn assert_all_pass(cluster: &HookedCluster) {
    let text = run(cluster, "", 0);
    assert!(!text.contains("not checked"));
    for expected in [
        "EXTERNAL of nodes 1, 2 accepts TLS for its host and SCRAM-SHA-512 as broker",
        "INTERNAL of nodes 1, 2 accepts SCRAM-SHA-512 as broker",
        "nodes 1, 2 forwarded a request with Kafka's principal builder",
        "a new topic gets 4 partitions, 2 replicas",
    ] {
        assert!(text.contains(expected), "{expected}");
    }
    assert!(!scratch(cluster).exists());
}

fn assert_missing_class_fails(cluster: &HookedCluster) {
    set(
        cluster,
        3000,
        "create.topic.policy.class.name=com.example.Missing",
    );
    let report = rehearse(cluster);
    for check in failures(&report, ["files", "plugins", "quorum"]) {
        assert_eq!(check["file"], json!(file(cluster, 3000)));
        assert!(check["log"].to_string().contains("com.example.Missing"));
    }
    assert!(scratch(cluster).join("logs/3000.log").exists());
    assert!(!scratch(cluster).join("work").exists());
}

/// Also leaves out broker 2, so that the topic's second replica needs a placeholder.
fn assert_changed_settings_fail(cluster: &HookedCluster) {
    let jaas = "listener.name.internal.scram-sha-512.sasl.jaas.config=\
        org.apache.kafka.common.security.scram.ScramLoginModule required username=\"broker\" password=\"outdated\";";
    for broker in [1, 2] {
        set(
            cluster,
            broker,
            &format!("allow.everyone.if.no.acl.found=true\n{jaas}"),
        );
    }
    set(cluster, 2, "ssl.keystore.location=/none/keystore.jks");
    set(cluster, 3000, "num.partitions=1");
    let report = rehearse(cluster);
    // EXTERNAL is tried with the same password.
    let [listener, _, acls, topic] = failures(&report, ["listeners", "listeners", "acls", "new-topic"]);
    let message = |check: &Value| check["message"].as_str().unwrap().to_owned();
    assert!(message(listener).starts_with("INTERNAL of node 1 rejected authentication"));
    assert!(message(acls).contains("may now"));
    assert_eq!(acls["file"], json!(file(cluster, 1)));
    assert_eq!(message(topic), "a new topic gets num.partitions=1 instead of 4");
    assert_eq!(topic["file"], json!(file(cluster, 3000)));
    assert!(report["notRehearsed"].to_string().contains("key store: 2"));
}

fn assert_intermediate_file_is_validated(cluster: &HookedCluster) {
    let path = file(cluster, 2).with_file_name("migration.properties");
    fs::write(
        &path,
        fs::read_to_string(&path).unwrap() + "replica.fetch.wait.max.ms=99000\n",
    )
    .unwrap();
    assert!(run(cluster, "", 0).contains("not rehearsed: the intermediate files that Kafka 3.9 reads"));

    let options = format!("--json --kafka-home {}", kafka_home(KAFKA_3_9).unwrap().display());
    let report = serde_json::from_str(&run(cluster, &options, 1)).unwrap();

    let [check] = failures(&report, ["files"]);
    assert_eq!(check["file"], json!(path));
}

/// Sends a signal to the command once its controller runs, and waits until the controller is gone.
fn assert_nodes_stop_with(cluster: &HookedCluster, signal: Signal) {
    let mut command = cluster.command(&cluster.rehearse_arguments().unwrap());
    let mut child = command.stdout(Stdio::null()).spawn().unwrap();
    let config = scratch(cluster).join("work/3000.properties");
    let wait_until_running = |expected: bool| {
        let is_running = || {
            let processes = fs::read_dir("/proc").unwrap().map(|entry| entry.unwrap().path());
            let mut commands =
                processes.filter_map(|process| fs::read_to_string(process.join("cmdline")).ok());
            commands.any(|command| command.contains(config.to_str().unwrap()))
        };
        let reached = || {
            (is_running() == expected)
                .then_some(())
                .ok_or_else(|| format!("running: {}", !expected))
        };
        wait_for(Duration::from_mins(1), reached).unwrap();
    };
    wait_until_running(true);
    kill_process(Pid::from_child(&child), signal).unwrap();
    assert_eq!(
        child.wait().unwrap().code(),
        (signal == Signal::TERM).then_some(2)
    );
    wait_until_running(false);
}

/// Replaces the plan.
fn plan(cluster: &HookedCluster, method: &str, controllers: &[i32], options: &str) {
    let directory = cluster.dir.join("plan");
    if directory.exists() {
        fs::remove_dir_all(directory).unwrap();
    }
    let accepted = ACCEPTED.map(|code| format!("--accept {code}")).join(" ");
    let arguments = cluster.plan_arguments(method, controllers).unwrap();
    let output = cluster
        .command(&format!("{arguments} {options} {accepted}"))
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// Returns the JSON output of a rehearsal that exits with 1.
fn rehearse(cluster: &HookedCluster) -> Value {
    serde_json::from_str(&run(cluster, "--json", 1)).unwrap()
}

fn run(cluster: &HookedCluster, options: &str, status: i32) -> String {
    let mut command = cluster.command(&format!("{} {options}", cluster.rehearse_arguments().unwrap()));
    let output = command.stderr(Stdio::inherit()).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    println!("{text}");
    assert_eq!(output.status.code(), Some(status));
    for secret in [STORE_PASSWORD, KEY_PASSWORD, "broker-password"] {
        assert!(!text.contains(secret), "the output contains {secret}");
    }
    text
}

/// Asserts that exactly these checks failed, and returns them.
fn failures<'a, const N: usize>(report: &'a Value, names: [&str; N]) -> [&'a Value; N] {
    let checks = report["checks"].as_array().unwrap().iter();
    let failed: Vec<_> = checks.filter(|check| check["status"] == "failed").collect();
    let found: Vec<_> = failed
        .iter()
        .map(|check| check["name"].as_str().unwrap())
        .collect();
    assert_eq!(found, names);
    failed.try_into().unwrap()
}

/// Sets keys in a node's final file, in place of their current lines.
fn set(cluster: &HookedCluster, node: i32, lines: &str) {
    let path = file(cluster, node);
    let key = |line: &str| line.split('=').next().unwrap().to_owned();
    let text = fs::read_to_string(&path).unwrap().replace("\\\n", "");
    let kept = text
        .lines()
        .filter(|line| lines.lines().all(|new| key(new) != key(line)));
    fs::write(path, kept.chain([lines]).collect::<Vec<_>>().join("\n")).unwrap();
}

fn file(cluster: &HookedCluster, node: i32) -> PathBuf {
    cluster
        .dir
        .canonicalize()
        .unwrap()
        .join(format!("plan/nodes/{node}/server.properties"))
}

fn scratch(cluster: &HookedCluster) -> PathBuf {
    cluster.dir.canonicalize().unwrap().join("plan/rehearsal")
}

/// Returns the directories and identity files of all nodes, and the failed authentications that the brokers logged.
fn production_state(cluster: &HookedCluster) -> Vec<String> {
    let directories = |parent: &Path| {
        let paths = fs::read_dir(parent).unwrap().map(|entry| entry.unwrap().path());
        paths
            .filter(|path| path.is_dir())
            .map(|path| path.display().to_string())
            .collect::<Vec<_>>()
    };
    let mut state = directories(&cluster.dir.join("data"));
    for broker in &cluster.brokers {
        state.extend(directories(&broker.log_dir));
        state.push(fs::read_to_string(broker.log_dir.join("meta.properties")).unwrap());
        let log = fs::read_to_string(cluster.dir.join(format!("run/{}.out", broker.id))).unwrap();
        state.extend(
            log.lines()
                .filter(|line| line.contains("Failed authentication"))
                .map(str::to_owned),
        );
    }
    state.sort();
    state
}
