//! A cluster with the plugins in `Plugins.java`, and optionally with the published OPA authorizer.

use std::fs;
use std::process::Command;
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_harness::install::opa;
use kraft_bridge_harness::process::java;
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, Process, Product, Properties, free_port, kafka_home, libs};

use super::{CONTROLLERS, assert_contains};
use crate::fresh_dir;
use crate::plan::migration::Migration;

const REJECTIONS: [&str; 2] = [
    "forbidden PolicyViolationException",
    "unauthorized TopicAuthorizationException",
];
/// The super users bypass these rules.
const RULES: &str =
    "package kafka\ndefault allow := false\nallow if input.requestContext.principal.name == \"alice\"\n";

/// Returns the settings that a broker and a controller have in common.
pub(super) fn settings() -> Properties {
    Properties::new()
        .with("create.topic.policy.class.name", "example.Plugins$Policy")
        .with("example.forbidden.topic", "forbidden")
        .with("principal.builder.class", "example.Plugins$Builder")
        .with("super.users", "User:operator;User:broker")
}

pub(super) fn start_cluster(name: &str, version: &'static str) -> Migration {
    let classes = fresh_dir(&format!("{name}-classes"));
    let source = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/kafka/plan/soak/apache/Plugins.java"
    );
    let status = Command::new("javac")
        .args(["--release", "17", "-cp", &kafka_jars(), source, "-d"])
        .arg(&classes)
        .status();
    assert!(status.unwrap().success());
    let authorizer = libs(Product::OpaAuthorizer, "1.5.1").unwrap();
    let options = HookedOptions {
        min_isr: 1,
        additional: settings(),
        class_path: Some(format!("{}:{}/*", classes.display(), authorizer.display())),
        ..HookedOptions::new(version, 2)
    };
    Migration::start(name, options, &CONTROLLERS)
}

fn kafka_jars() -> String {
    format!("{}/*", libs(Product::Kafka, KAFKA_3_9).unwrap().display())
}

/// Starts an OPA server, and restarts the brokers with its authorizer, which cannot create the test's ACLs.
pub(super) fn use_opa(migration: &mut Migration) -> Process {
    let (cluster, port) = (&mut migration.cluster, free_port().unwrap());
    let rules = cluster.dir.join("kafka.rego");
    fs::write(&rules, RULES).unwrap();
    let mut command = Command::new(opa().unwrap());
    command
        .args([
            "run",
            "--server",
            "--disable-telemetry",
            "--log-level=error",
            &format!("--addr=127.0.0.1:{port}"),
        ])
        .arg(rules);
    let mut server = Process::start("opa", command, &cluster.dir.join("opa.out")).unwrap();
    server.wait_until_listening(port).unwrap();
    cluster.hook.stop(&cluster.broker_ids()).unwrap();
    for broker in &mut cluster.brokers {
        broker.additional = settings()
            .with("authorizer.class.name", "org.openpolicyagent.kafka.OpaAuthorizer")
            .with(
                "opa.authorizer.url",
                format!("http://127.0.0.1:{port}/v1/data/kafka/allow"),
            );
    }
    cluster.start_brokers().unwrap();
    cluster.clients.wait_until_in_sync().unwrap();
    server
}

/// Rehearses the plan on both releases, and then without the library that the authorizer expects from Kafka.
pub(super) fn rehearse(migration: &mut Migration) {
    let (target, bridge) = (
        migration.cluster.rehearse_arguments().unwrap(),
        kafka_home(KAFKA_3_9).unwrap(),
    );
    let output = migration.run(&format!("{target} --kafka-home {}", bridge.display()), 0);
    assert_contains(&output, &format!("Kafka {KAFKA_3_9} loads"));

    let complete = migration.cluster.options.class_path.take().unwrap();
    let (classes, libraries) = complete.split_once(':').unwrap();
    let jars = fs::read_dir(libraries.trim_end_matches('*'))
        .unwrap()
        .map(|it| it.unwrap().path().display().to_string());
    let others = jars.filter(|it| !it.contains("jackson-module-scala")).join(":");
    migration.cluster.options.class_path = Some(format!("{classes}:{others}"));
    let output = migration.run(&target, 1);
    for expected in [
        "cannot use org.openpolicyagent",
        "jackson.module.scala",
        "plugins on Kafka 3.9",
    ] {
        assert_contains(&output, expected);
    }
    migration.cluster.options.class_path = Some(complete);
}

/// A client whose requests the plugins must reject.
pub(super) struct Probe(Process);

impl Probe {
    pub(super) fn start(migration: &Migration) -> Probe {
        let cluster = &migration.cluster;
        let class_path = format!(
            "{}:{}",
            kafka_jars(),
            cluster.options.class_path.as_ref().unwrap()
        );
        let mut command = java(&["-cp".to_owned(), class_path, "example.Plugins".to_owned()]);
        command.args(["admin", "mallory"].map(|user| cluster.clients.file(user)));
        Probe(Process::start("the probe", command, &cluster.dir.join("probe.out")).unwrap())
    }

    /// Asserts that each plugin rejects a request now, and that no request has succeeded.
    pub(super) fn assert_enforced(&mut self) {
        let before = self.0.output().unwrap().len();
        let has_new = |output: &str| REJECTIONS.iter().all(|it| output[before..].contains(it));
        self.0
            .wait_until(Duration::from_mins(2), |it| Ok(has_new(it)))
            .unwrap();
        let output = self.0.output().unwrap();
        assert!(!output.contains(" created"), "{output}");
    }
}
