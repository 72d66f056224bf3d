//! Reads the output of `migrate` with Apache Kafka's dump tool, metadata shell and controller.
//!
//! ```text
//! capture ─migrate─▶ snapshot ─┬─ DumpLogSegments, MetadataShell  no errors, every record
//!                              └─ controller ─▶ its own snapshot  the same records
//! ```

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use assert_cmd::Command as Program;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST, NEWEST_RELEASE};
use kraft_bridge_harness::{
    Process, Product, QuorumConfig, Voters, free_port, libs, output_with_timeout, process,
};
use kraft_bridge_migration::capture::CaptureSummary;
use kraft_bridge_migration::capture::file::{CaptureFileWriter, SecretsMode};
use kraft_bridge_migration::znode::{Stat, Znode, ZnodeSink};
use serde_json::{Value, json};

/// Pairs of the Kafka version that reads the log and the release that it is written for.
const PAIRS: [(&str, &str); 2] = [(KAFKA_3_9, "3.9"), (KAFKA_NEWEST, NEWEST_RELEASE)];

/// Timeout for a Kafka tool.
const TOOL_TIMEOUT: Duration = Duration::from_secs(60);

/// A synthetic cluster with one entity of each kind.
const ZNODES: &[(&str, &str)] = &[
    (
        "/brokers/topics/a.b_c-d",
        r#"{"version":1,"partitions":{"0":[1,2],"1":[2,1]}}"#,
    ),
    (
        "/brokers/topics/orders",
        r#"{"version":3,"topic_id":"-k3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[4,2,3,1]},
            "adding_replicas":{"0":[4]},"removing_replicas":{"0":[1]}}"#,
    ),
    (
        "/brokers/topics/orders/partitions/0/state",
        r#"{"version":1,"leader":2,"leader_epoch":9,"controller_epoch":31,"isr":[2,3]}"#,
    ),
    ("/cluster/id", r#"{"version":"1","id":"bXktY2x1c3Rlci1pZC0xMg"}"#),
    (
        "/config/brokers/2",
        r#"{"version":1,"config":{"log.cleaner.threads":"2"}}"#,
    ),
    (
        "/config/brokers/<default>",
        r#"{"version":1,"config":{"log.retention.ms":"86400000"}}"#,
    ),
    (
        "/config/ips/2001%3Adb8%3A%3A5",
        r#"{"version":1,"config":{"connection_creation_rate":"10"}}"#,
    ),
    (
        "/config/topics/orders",
        r#"{"version":1,"config":{"retention.ms":"3600000"}}"#,
    ),
    (
        "/config/users/al%40ice",
        r#"{"version":1,"config":{"request_percentage":"12.5",
            "SCRAM-SHA-256":"salt=MDEyMw==,stored_key=MiuI,server_key=UKlE,iterations=4096",
            "SCRAM-SHA-512":"salt=MDEyMw==,stored_key=MiuI,server_key=UKlE,iterations=8192"}}"#,
    ),
    (
        "/config/users/<default>/clients/<default>",
        r#"{"version":1,"config":{"producer_byte_rate":"1024"}}"#,
    ),
    (
        "/delegation_token/tokens/t",
        r#"{"version":3,"owner":"User%3Aalice","tokenRequester":"User%3Asvc","renewers":["User%3Abob"],
            "issueTimestamp":1700000000000,"maxTimestamp":4102444800000,"expiryTimestamp":4102444800000,"tokenId":"t"}"#,
    ),
    (
        "/kafka-acl-extended/prefixed/Group/g",
        r#"{"version":1,"acls":[{"principal":"User:bob","permissionType":"Deny","operation":"Describe","host":"::1"}]}"#,
    ),
    (
        "/kafka-acl/Topic/orders",
        r#"{"version":1,"acls":[{"principal":"User:alice","permissionType":"Allow","operation":"Read","host":"*"}]}"#,
    ),
    (
        "/latest_producer_id_block",
        r#"{"version":1,"broker":4,"block_start":"17000","block_end":"17999"}"#,
    ),
];

/// Writes the cluster to a capture file.
fn capture(path: &Path) {
    let mut writer = CaptureFileWriter::create(path, SecretsMode::Included).unwrap();
    for (path, data) in ZNODES {
        let data = data.as_bytes();
        let stat = Stat::default();
        writer.znode(&Znode { path, data, stat }).unwrap();
    }
    let summary = CaptureSummary {
        source: "a test".to_owned(),
        chroot: "/".to_owned(),
        consistent_cut: true,
        ..CaptureSummary::default()
    };
    writer.finish(&summary).unwrap();
}

/// A controller whose log directory was created by `migrate`.
struct Controller {
    dir: tempfile::TempDir,
    config: PathBuf,
}

impl Controller {
    fn migrated(release: &str, voters: Voters) -> Controller {
        let dir = tempfile::tempdir().unwrap();
        let port = free_port().unwrap();
        let config = dir.path().join("controller.properties");
        QuorumConfig::new(voters, "127.0.0.1", [(3000, port)])
            .controller(3000, &dir.path().join("data"))
            .with("metadata.log.max.record.bytes.between.snapshots", 1)
            .with("authorizer.class.name", "")
            .with("delegation.token.secret.key", "made-up")
            .write(&config)
            .unwrap();
        let znodes = dir.path().join("capture");
        capture(&znodes);
        Program::new(crate::PROGRAM)
            .args(["migrate", "--release-version", release, "--from"])
            .arg(znodes)
            .arg("--config")
            .arg(&config)
            .assert()
            .success();
        Controller { dir, config }
    }

    /// Lists the files of the metadata partition with this suffix, oldest first.
    fn files(&self, suffix: &str) -> Vec<PathBuf> {
        let partition = self.dir.path().join("data/__cluster_metadata-0");
        let paths = fs::read_dir(partition)
            .unwrap()
            .map(|entry| entry.unwrap().path());
        let mut paths: Vec<_> = paths
            .filter(|path| path.to_string_lossy().ends_with(suffix))
            .collect();
        paths.sort();
        paths
    }

    /// Runs the controller until it has written its own snapshot, then stops it. Returns its output.
    fn run(&self, version: &str) -> String {
        let log = self.dir.path().join("controller.out");
        let mut arguments = java(version, self.dir.path(), "INFO");
        arguments.extend(["kafka.Kafka".to_owned(), self.config.display().to_string()]);
        let name = format!("controller {version}");
        let mut jvm = Process::start(&name, process::java(&arguments), &log).unwrap();
        jvm.wait_until(Duration::from_secs(90), |output| {
            Ok(output.contains("Kafka Server started") && self.files(".checkpoint").len() > 1)
        })
        .unwrap();
        jvm.stop().unwrap();
        fs::read_to_string(log).unwrap()
    }
}

/// Returns the JVM arguments for a Kafka version, up to the main class.
fn java(version: &str, dir: &Path, level: &str) -> Vec<String> {
    let logging = dir.join(format!("{level}.properties"));
    let text = format!(
        "log4j.rootLogger={level}, out\nlog4j.appender.out=org.apache.log4j.ConsoleAppender\n\
         log4j.appender.out.layout=org.apache.log4j.PatternLayout\n\
         log4j.appender.out.layout.ConversionPattern=%p %m (%c)%n\n"
    );
    fs::write(&logging, text).unwrap();
    let libs = libs(Product::Kafka, version).unwrap();
    vec![
        "-Xmx512m".to_owned(),
        "-XX:+UseSerialGC".to_owned(),
        "-XX:TieredStopAtLevel=1".to_owned(),
        format!("-Dlog4j.configuration=file:{}", logging.display()),
        "-cp".to_owned(),
        format!("{}/*", libs.display()),
    ]
}

/// Runs a Kafka tool and returns its output, which must contain no errors or warnings.
fn run_tool(version: &str, dir: &Path, arguments: &[&str]) -> String {
    let mut command = Command::new("java");
    command.args(java(version, dir, "WARN")).args(arguments);
    let output = output_with_timeout(&command, TOOL_TIMEOUT).unwrap();
    let text = [output.stdout, output.stderr].concat();
    let text = String::from_utf8(text).unwrap();
    assert!(output.status.success(), "{version} {arguments:?}:\n{text}");
    // The shell logs this as an error for every snapshot header and footer, including Kafka's own.
    let lines = text
        .lines()
        .filter(|line| !line.contains("Ignoring control record with type"));
    for line in lines.map(str::to_lowercase) {
        for keyword in [
            "error",
            "invalid",
            "exception",
            "fault",
            "warn",
            "mismatch",
            "isvalid: false",
        ] {
            assert!(!line.contains(keyword), "{version} {arguments:?}: {line}");
        }
    }
    text
}

/// Returns a file's data records, as printed by `kraft-bridge dump`.
fn records(path: &Path) -> Vec<Value> {
    let output = Program::new(crate::PROGRAM)
        .args(["dump", "--json"])
        .arg(path)
        .assert()
        .success();
    let text = String::from_utf8(output.get_output().stdout.clone()).unwrap();
    let lines = text.lines().map(|line| serde_json::from_str(line).unwrap());
    lines.filter(|line: &Value| line["kind"] == "record").collect()
}

/// Returns the names of the topics in the records.
fn topics(records: &[Value]) -> BTreeSet<&str> {
    let topics = records.iter().filter(|record| record["type"] == "TopicRecord");
    topics
        .map(|record| record["data"]["name"].as_str().unwrap())
        .collect()
}

#[test]
fn kafka_tools_read_migrated_log_without_errors() {
    for (version, release) in PAIRS {
        let node = Controller::migrated(release, Voters::Dynamic);
        let [snapshot] = node.files(".checkpoint").try_into().unwrap();
        let [segment] = node.files(".log").try_into().unwrap();
        let written = records(&snapshot);
        assert_eq!(topics(&written), BTreeSet::from(["a.b_c-d", "orders"]));

        let class = match version {
            KAFKA_3_9 => "kafka.tools.DumpLogSegments",
            _ => "org.apache.kafka.tools.DumpLogSegments",
        };
        let files = format!("{},{}", snapshot.display(), segment.display());
        let text = run_tool(
            version,
            node.dir.path(),
            &[class, "--cluster-metadata-decoder", "--files", &files],
        );
        assert_eq!(text.matches(" payload: {").count(), written.len(), "{text}");
        for control in ["SnapshotHeader", "KRaftVersion", "KRaftVoters", "SnapshotFooter"] {
            assert!(text.contains(&format!("{control} {{")), "{control}: {text}");
        }

        // The shell locks the directory of its file.
        let copy = node.dir.path().join(snapshot.file_name().unwrap());
        fs::copy(&snapshot, &copy).unwrap();
        let copy = copy.display().to_string();
        let shell = [
            "org.apache.kafka.shell.MetadataShell",
            "--snapshot",
            &copy,
            "ls",
            "/image/topics/byName",
        ];
        // On a busy machine, the shell can run the command before it has loaded the image, and lists nothing.
        let text = (0..5)
            .map(|_| run_tool(version, node.dir.path(), &shell))
            .find(|text| !listed_names(text).is_empty())
            .expect("the shell lists topics in one of five runs");
        assert_eq!(listed_names(&text), topics(&written), "{text}");
    }
}

/// Returns the names in the output of the metadata shell's `ls`, without its log lines.
fn listed_names(output: &str) -> BTreeSet<&str> {
    output
        .lines()
        .filter(|line| !line.is_empty() && !line.contains(' '))
        .collect()
}

/// Asserts that a controller starts from the migrated log and that its own snapshot has the same records.
fn assert_boots(version: &str, release: &str, voters: Voters) {
    let node = Controller::migrated(release, voters);
    let written = records(&node.files(".checkpoint")[0]);
    let output = node.run(version);
    // Every log line starts with its level.
    let errors: Vec<_> = output
        .lines()
        .filter(|line| line.starts_with("ERROR") || line.starts_with("FATAL"))
        .collect();
    assert!(errors.is_empty(), "{version} {voters:?}: {errors:#?}");
    let rewritten = records(node.files(".checkpoint").last().unwrap());
    let content = |records: Vec<Value>| -> BTreeSet<String> {
        let kept = records
            .into_iter()
            .filter(|record| !is_runtime_record(version, record));
        kept.map(normalize).map(|record| record.to_string()).collect()
    };
    let (written, rewritten) = (content(written), content(rewritten));
    let differences: Vec<_> = written.symmetric_difference(&rewritten).collect();
    assert!(
        differences.is_empty() && written.len() > 15,
        "{version} {voters:?}: {differences:#?}"
    );
}

/// Normalizes the fields that Kafka's snapshot may represent differently.
fn normalize(mut record: Value) -> Value {
    let data = &mut record["data"];
    if let Some(entity) = data.get_mut("entity").and_then(Value::as_array_mut) {
        entity.sort_by_key(Value::to_string);
    }
    if record["type"] == "ProducerIdsRecord" {
        // Kafka's snapshot omits the broker that requested the last block.
        record["data"]["brokerId"].take();
    }
    json!([record["type"], record["version"], record["data"]])
}

/// Returns true if the record describes the running controller rather than the migrated cluster.
fn is_runtime_record(version: &str, record: &Value) -> bool {
    // Kafka 4 drops the ZooKeeper migration state.
    record["type"] == "RegisterControllerRecord"
        || (version.starts_with('4') && record["type"] == "ZkMigrationStateRecord")
}

#[test]
fn kafka_3_9_boots_with_static_voters() {
    assert_boots(KAFKA_3_9, "3.9", Voters::Static);
}

#[test]
fn kafka_3_9_boots_with_dynamic_voters() {
    assert_boots(KAFKA_3_9, "3.9", Voters::Dynamic);
}

#[test]
fn newest_kafka_boots_with_static_voters() {
    assert_boots(KAFKA_NEWEST, NEWEST_RELEASE, Voters::Static);
}

#[test]
fn newest_kafka_boots_with_dynamic_voters() {
    assert_boots(KAFKA_NEWEST, NEWEST_RELEASE, Voters::Dynamic);
}

#[test]
fn newest_kafka_boots_from_3_9_log() {
    assert_boots(KAFKA_NEWEST, "3.9", Voters::Static);
}
