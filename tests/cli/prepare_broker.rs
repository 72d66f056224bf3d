//! Tests `prepare-broker` on the log directories of a ZooKeeper-mode broker.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use assert_cmd::Command;
use kraft_bridge_migration::capture::CaptureSummary;
use kraft_bridge_migration::capture::file::{CaptureFileWriter, SecretsMode};
use kraft_bridge_migration::znode::{Stat, Znode, ZnodeSink};
use rustix::fs::{FlockOperation, fcntl_lock};
use serde_json::Value;
use tempfile::TempDir;

use crate::support::{kraft_bridge, tree};

const ORDERS_ID: &str = "Yk3vWq1xTLa0hM6tPz8sCg";
const ZNODES: [(&str, &str); 6] = [
    ("/cluster/id", r#"{"version":"1","id":"cluster"}"#),
    (
        "/brokers/topics/orders",
        r#"{"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[1,2],"1":[2,1],"2":[2]}}"#,
    ),
    (
        "/brokers/topics/orders/partitions/0/state",
        r#"{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":3,"isr":[1,2]}"#,
    ),
    (
        "/brokers/topics/old-topic",
        r#"{"version":1,"partitions":{"0":[1]}}"#,
    ),
    (
        "/brokers/topics/doomed",
        r#"{"version":1,"partitions":{"0":[1]}}"#,
    ),
    ("/admin/delete_topics/doomed", ""),
];
const RUNNING_BROKER: (&str, &str) = (
    "/brokers/ids/2",
    r#"{"version":5,"host":"localhost","port":9092,"jmx_port":-1,"timestamp":"1","endpoints":["PLAINTEXT://localhost:9092"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"},"features":{}}"#,
);

/// A broker host: two log directories, the KRaft configuration file, and a capture of the cluster.
pub(crate) struct BrokerHost {
    root: TempDir,
}

impl BrokerHost {
    pub(crate) fn new() -> BrokerHost {
        let host = BrokerHost {
            root: tempfile::tempdir().unwrap(),
        };
        host.capture(&[], None);
        host.write(
            "server.properties",
            &format!(
                "node.id=1\nprocess.roles=broker\ncontroller.listener.names=CONTROLLER\n\
                 controller.quorum.voters=3000@localhost:9093\nlisteners=PLAINTEXT://localhost:9092\n\
                 log.dirs={0}/a,{0}/b\n",
                host.root.path().display()
            ),
        );
        for directory in ["a", "b"] {
            let file = |name: &str| format!("{directory}/{name}");
            host.write(
                &file("meta.properties"),
                "#\nversion=0\nbroker.id=1\ncluster.id=cluster\n",
            );
            host.write(&file(".kafka_cleanshutdown"), "");
        }
        for replica in ["a/orders-0", "b/orders-1", "b/old-topic-0", "b/doomed-0"] {
            host.write(&format!("{replica}/00000000000000000000.log"), "messages");
        }
        host
    }

    /// Writes the capture with additional znodes, and optionally one that is unreadable.
    fn capture(&self, extra: &[(&str, &str)], unreadable: Option<&str>) {
        let mut writer =
            CaptureFileWriter::create(&self.path("cluster.capture"), SecretsMode::Included).unwrap();
        for (path, data) in ZNODES.iter().chain(extra) {
            let stat = Stat::default();
            let data = data.as_bytes();
            writer.znode(&Znode { path, data, stat }).unwrap();
        }
        if let Some(path) = unreadable {
            writer.unreadable(path, "access is denied").unwrap();
        }
        let summary = CaptureSummary {
            source: "localhost:2181".to_owned(),
            chroot: "/".to_owned(),
            consistent_cut: true,
            ..CaptureSummary::default()
        };
        writer.finish(&summary).unwrap();
    }

    pub(crate) fn path(&self, file: &str) -> PathBuf {
        self.root.path().join(file)
    }

    pub(crate) fn write(&self, file: &str, content: &str) {
        let path = self.path(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }

    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = kraft_bridge();
        command.args(["prepare-broker", "--config"]);
        command.arg(self.path("server.properties")).args(arguments);
        command
    }

    pub(crate) fn prepare(&self, arguments: &[&str]) -> Command {
        let mut command = self.command(arguments);
        command.arg("--from").arg(self.path("cluster.capture"));
        command
    }

    fn text(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap()
    }
}

/// Asserts the exit code of a command. Returns stdout and stderr.
pub(crate) fn printed(mut command: Command, code: i32) -> (String, String) {
    let assert = command.assert().code(code);
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
    (
        text(&assert.get_output().stdout),
        text(&assert.get_output().stderr),
    )
}

/// Returns true if the diagnostic that starts with `title` mentions `subject`.
fn has_finding(output: &str, title: &str, subject: &str) -> bool {
    output
        .split("\n\n")
        .any(|diagnostic| diagnostic.starts_with(title) && diagnostic.contains(subject))
}

#[test]
fn output_matches_snapshot() {
    let host = BrokerHost::new();
    let mut transcript = String::new();
    let mut record = |mut command: Command, code: i32| {
        let output = command
            .env("COLUMNS", "80")
            .current_dir(host.root.path())
            .assert()
            .code(code);
        transcript += &String::from_utf8_lossy(&output.get_output().stdout);
        transcript += "----\n";
    };
    let command = |arguments: &str| {
        let mut command = kraft_bridge();
        command
            .args(arguments.split(' '))
            .args(["--config", "server.properties"]);
        command
    };
    // Relative paths keep the name of the temporary directory out of the output.
    let config = host
        .text("server.properties")
        .replace(&format!("{}/", host.root.path().display()), "");
    host.write("server.properties", &config);

    record(command("prepare-broker --from cluster.capture"), 0);
    record(command("prepare-broker --from cluster.capture --apply"), 0);
    record(command("prepare-broker --undo"), 0);
    fs::remove_dir_all(host.path("a/orders-0")).unwrap();
    record(command("prepare-broker --from cluster.capture --apply"), 1);

    kraft_bridge_harness::assert_snapshot("fixtures/output/prepare-broker.txt", &transcript);
}

#[test]
fn preview_prints_the_plan_and_modifies_nothing() {
    let host = BrokerHost::new();
    let before = tree(host.root.path());

    let (plan, _) = printed(host.prepare(&[]), 0);

    for line in [
        "broker 1 of cluster cluster",
        "b: 3 replicas",
        "write partition.metadata with the topic id to 3 replicas",
        "[topic-pending-deletion]: topic doomed was pending deletion",
        "use --apply to make these changes",
    ] {
        assert!(plan.contains(line), "{line} is missing in {plan}");
    }
    assert_eq!(tree(host.root.path()), before);
}

#[test]
fn file_that_enforces_no_acls_blocks_apply() {
    let host = BrokerHost::new();
    let acl = r#"{"version":1,"acls":[{"principal":"User:a","permissionType":"Allow","operation":"Read","host":"*"}]}"#;
    fs::remove_file(host.path("cluster.capture")).unwrap();
    host.capture(&[("/kafka-acl/Topic/orders", acl)], None);
    let config = host.text("server.properties");
    for (line, code) in [
        ("", "[broker-without-authorizer]"),
        (
            "authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer",
            "[zookeeper-authorizer]",
        ),
    ] {
        host.write("server.properties", &format!("{config}{line}"));
        let before = tree(host.root.path());

        let (plan, _) = printed(host.prepare(&["--apply"]), 1);

        assert!(plan.contains(code), "{plan}");
        assert_eq!(tree(host.root.path()), before);
    }
}

#[test]
fn check_fails_until_the_broker_is_prepared() {
    let host = BrokerHost::new();
    let before = tree(host.root.path());

    let (text, _) = printed(host.prepare(&["--check"]), 1);

    assert!(text.contains("error: the broker is not prepared"), "{text}");
    assert_eq!(tree(host.root.path()), before);
    printed(host.prepare(&["--apply"]), 0);
    printed(host.prepare(&["--check"]), 0);
}

#[test]
fn apply_prepares_directories_and_undo_restores_them() {
    let host = BrokerHost::new();
    let before = tree(host.root.path());

    printed(host.prepare(&["--apply"]), 0);

    assert!(
        host.text("a/meta.properties")
            .starts_with("version=1\ncluster.id=cluster\nnode.id=1\ndirectory.id=")
    );
    assert_ne!(host.text("a/meta.properties"), host.text("b/meta.properties"));
    for replica in ["a/orders-0", "b/orders-1"] {
        assert_eq!(
            host.text(&format!("{replica}/partition.metadata")),
            format!("version: 0\ntopic_id: {ORDERS_ID}")
        );
    }
    assert!(host.path("b/old-topic-0/partition.metadata").exists());
    assert!(host.path("b/doomed-0/partition.metadata").exists());

    let prepared = tree(host.root.path());
    let (again, _) = printed(host.prepare(&["--apply"]), 0);
    assert!(again.ends_with("nothing to do\n"), "{again}");
    assert_eq!(tree(host.root.path()), prepared);

    printed(host.command(&["--undo"]), 0);
    assert_eq!(tree(host.root.path()), before);

    let (_, error) = printed(host.command(&["--undo"]), 2);
    assert!(error.contains("nothing to undo"), "{error}");
}

#[test]
fn json_lists_every_step_and_finding() {
    let host = BrokerHost::new();

    let (output, _) = printed(host.prepare(&["--json"]), 0);

    let output: Value = serde_json::from_str(&output).unwrap();
    assert_eq!(output["nodeId"], 1);
    assert_eq!(output["applied"], false);
    assert_eq!(
        output["directories"][0]["steps"][0]["file"],
        "orders-0/partition.metadata"
    );
    assert_eq!(output["directories"][0]["steps"][0]["action"], "write");
    assert_eq!(output["findings"][0]["code"], "topic-pending-deletion");
}

#[test]
fn blocker_prevents_changes_to_all_directories() {
    let host = BrokerHost::new();
    host.write(
        "b/meta.properties",
        "version=0\nbroker.id=1\ncluster.id=another\n",
    );
    let before = tree(host.root.path());

    let (output, _) = printed(host.prepare(&["--apply"]), 1);

    assert!(
        output.contains("[cluster-id-mismatch]: the directory belongs to cluster another"),
        "{output}"
    );
    assert_eq!(tree(host.root.path()), before);
}

#[test]
fn missing_in_sync_replica_must_be_accepted() {
    let host = BrokerHost::new();
    fs::remove_dir_all(host.path("a/orders-0")).unwrap();

    let (output, _) = printed(host.prepare(&["--apply"]), 1);
    assert!(
        has_finding(&output, "error[replica-in-sync-missing]", "orders-0"),
        "{output}"
    );

    printed(
        host.prepare(&["--apply", "--accept", "replica-in-sync-missing"]),
        0,
    );
}

#[test]
fn source_older_than_last_leader_epoch_is_a_blocker() {
    let host = BrokerHost::new();
    let leader_epochs = "a/orders-0/leader-epoch-checkpoint";
    // The source has leader epoch 3.
    host.write(leader_epochs, "0\n2\n0 0\n3 17\n");
    printed(host.prepare(&[]), 0);

    host.write(leader_epochs, "0\n3\n0 0\n3 17\n5 40\n");
    let (output, _) = printed(host.prepare(&["--apply"]), 1);
    assert!(
        output.contains("[source-out-of-date]: the replica has leader epoch 5"),
        "{output}"
    );

    printed(host.prepare(&["--apply", "--accept", "source-out-of-date"]), 0);
}

#[test]
fn running_broker_directories_are_not_modified() {
    let host = BrokerHost::new();
    host.write("b/.lock", "");
    let lock = File::options()
        .read(true)
        .write(true)
        .open(host.path("b/.lock"))
        .unwrap();
    fcntl_lock(&lock, FlockOperation::NonBlockingLockExclusive).unwrap();

    for (arguments, code) in [([].as_slice(), 0), (&["--apply"], 1)] {
        let (output, _) = printed(host.prepare(arguments), code);
        assert!(output.contains("[broker-running]"), "{output}");
    }
    let (_, error) = printed(host.command(&["--undo"]), 2);
    assert!(error.contains("stop the broker first"), "{error}");

    drop(lock);
    printed(host.prepare(&["--apply"]), 0);
    assert!(host.path("b/.lock").exists());
    assert!(!host.path("a/.lock").exists());
}

#[test]
fn live_preview_reports_old_formats_as_warnings() {
    let host = BrokerHost::new();
    let compacted = r#"{"version":1,"config":{"cleanup.policy":"compact"}}"#;
    let running = [
        ("/brokers/ids/1", RUNNING_BROKER.1),
        ("/config/topics/orders", compacted),
    ];
    fs::remove_file(host.path("cluster.capture")).unwrap();
    host.capture(&running, None);
    // Offset 0, 14 bytes, a checksum, magic 0, no attributes, no key, no value.
    let v0 = [&[0; 11][..], &[14], &[0; 6], &[0xff; 8]].concat();
    for replica in ["b/orders-1", "b/old-topic-0"] {
        fs::write(host.path(&format!("{replica}/00000000000000000000.log")), &v0).unwrap();
    }
    // The broker has stopped, so the source is out of date.
    printed(host.prepare(&[]), 1);
    for directory in ["a", "b"] {
        fs::remove_file(host.path(&format!("{directory}/.kafka_cleanshutdown"))).unwrap();
    }

    let (preview, _) = printed(host.prepare(&[]), 0);

    for (title, replica) in [
        ("warning[old-format-compacted]", "orders-1"),
        ("warning[old-format-retention]", "old-topic-0"),
        ("warning[old-format-time-search]", "orders-1"),
    ] {
        assert!(
            has_finding(&preview, title, replica),
            "{title} is missing in {preview}"
        );
    }
    assert!(
        preview.ends_with("--apply requires the broker to be stopped\n"),
        "{preview}"
    );
    printed(host.prepare(&["--apply"]), 1);
    let (online, _) = printed(host.prepare(&["--online"]), 1);
    assert!(
        online.contains("[dual-write-not-started]") && online.contains("[old-config-missing]"),
        "{online}"
    );

    // A broker in migration mode has a metadata log, and must not restart in KRaft mode yet.
    host.write("a/__cluster_metadata-0/quorum-state", "{}");
    printed(host.prepare(&[]), 1);
}

/// The broker would treat all its replicas as strays.
#[test]
fn running_brokers_are_a_blocker_before_dual_write() {
    let migration = |offset: i32| {
        format!(
            r#"{{"version":0,"kraft_controller_id":3000,"kraft_controller_epoch":4,"kraft_metadata_offset":{offset},"kraft_metadata_epoch":4}}"#
        )
    };
    let host = BrokerHost::new();
    for (offset, epoch, code) in [
        (None, -1, 1),
        (Some(-1), 4, 1),
        (Some(700), 4, 0),
        (Some(700), -1, 1),
    ] {
        let controller =
            format!(r#"{{"version":2,"brokerid":9,"timestamp":"1","kraftControllerEpoch":{epoch}}}"#);
        let migration = offset.map(migration);
        let migration = migration.iter().map(|migration| ("/migration", &**migration));
        let extra: Vec<_> = [RUNNING_BROKER, ("/controller", &*controller)]
            .into_iter()
            .chain(migration)
            .collect();
        fs::remove_file(host.path("cluster.capture")).unwrap();
        host.capture(&extra, None);
        let (output, _) = printed(host.prepare(&[]), code);
        assert_eq!(output.contains("[brokers-running]"), code == 1, "{output}");
    }
}

#[test]
fn stopped_broker_is_not_modified_during_dual_write() {
    let host = BrokerHost::new();
    let migration = r#"{"version":0,"kraft_controller_id":3000,"kraft_controller_epoch":4,"kraft_metadata_offset":700,"kraft_metadata_epoch":4}"#;
    let controller = r#"{"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":4}"#;
    fs::remove_file(host.path("cluster.capture")).unwrap();
    host.capture(&[("/controller", controller), ("/migration", migration)], None);
    let before = tree(host.root.path());

    let (preview, _) = printed(host.prepare(&["--online"]), 0);
    let (blocked, _) = printed(host.prepare(&["--apply"]), 1);

    assert!(preview.contains("--apply is not needed"), "{preview}");
    assert!(blocked.contains("[migration-in-progress]"), "{blocked}");
    assert_eq!(tree(host.root.path()), before);
    printed(host.prepare(&["--apply", "--accept=migration-in-progress"]), 0);
    assert!(host.text("a/meta.properties").contains("version=1"));
}

#[test]
fn tiered_topic_needs_remote_storage_in_the_new_file() {
    let host = BrokerHost::new();
    let tiered = r#"{"version":1,"config":{"remote.storage.enable":"true"}}"#;
    fs::remove_file(host.path("cluster.capture")).unwrap();
    host.capture(&[("/config/topics/orders", tiered)], None);

    let (blocked, _) = printed(host.prepare(&[]), 1);

    assert!(
        blocked.contains("[remote-storage-disabled]: topic orders"),
        "{blocked}"
    );
    let enabled = host.text("server.properties") + "remote.log.storage.system.enable=true";
    host.write("server.properties", &enabled);
    printed(host.prepare(&[]), 0);
}

#[test]
fn shorter_retention_than_in_the_old_file_is_a_blocker() {
    let host = BrokerHost::new();
    host.write(
        "old.properties",
        "zookeeper.connect=zk\nlisteners=PLAINTEXT://localhost:9092\nlog.retention.hours=-1",
    );
    let old = format!("--old-config={}", host.path("old.properties").display());

    let (blocked, _) = printed(host.prepare(&[&old]), 1);

    assert!(blocked.contains("[retention-reduced]"), "{blocked}");
    printed(host.prepare(&[&old, "--accept=retention-reduced"]), 0);
}

/// Unreadable configs cannot be validated for the broker. Encrypted passwords are not a blocker.
#[test]
fn unreadable_dynamic_configs_are_a_blocker() {
    let passwords = fs::read_to_string("fixtures/passwords/kafka-3.9.2.tsv").unwrap();
    let encoded = passwords.lines().next().unwrap().split('\t').next_back().unwrap();
    let configs = format!(r#"{{"version":1,"config":{{"ssl.keystore.password":"{encoded}"}}}}"#);
    let host = BrokerHost::new();
    for (unreadable, code) in [(Some("/config/brokers"), 1), (None, 0)] {
        fs::remove_file(host.path("cluster.capture")).unwrap();
        host.capture(&[("/config/brokers/2", &configs)], unreadable);
        let (output, _) = printed(host.prepare(&[]), code);
        assert_eq!(output.contains("[unreadable]"), code == 1, "{output}");
    }
}

#[test]
fn missing_directory_error_names_the_config_key() {
    let host = BrokerHost::new();
    let config = host.text("server.properties");
    host.write(
        "server.properties",
        &format!("{config}metadata.log.dir=/nowhere/at/all\n"),
    );

    let (_, error) = printed(host.prepare(&[]), 2);
    assert!(
        error.contains("metadata.log.dir: /nowhere/at/all is not a directory"),
        "{error}"
    );

    fs::remove_dir_all(host.path("a")).unwrap();
    let (_, error) = printed(host.prepare(&[]), 2);
    assert!(
        error.contains("log.dirs: ") && error.contains("a is not a directory"),
        "{error}"
    );
}

#[test]
fn controller_config_is_rejected() {
    let host = BrokerHost::new();
    let config = crate::support::controller(Path::new(host.root.path()), 3000, &[3000]);

    let mut command = kraft_bridge();
    command.args(["prepare-broker", "--undo", "--config"]).arg(config);

    let (_, error) = printed(command, 2);
    assert!(error.contains("process.roles does not include broker"), "{error}");
}

#[test]
fn apply_conflicts_with_undo() {
    let (_, error) = printed(BrokerHost::new().command(&["--apply", "--undo"]), 2);

    assert!(error.contains("cannot be used with"), "{error}");
}

#[test]
fn check_offsets_reports_short_and_unrecorded_replicas() {
    let host = BrokerHost::new();
    // Broker 1 had committed `orders-0` up to offset 20. Broker 2 has no offsets file.
    host.write("old.properties", "log.dirs=old");
    host.write(
        "old/meta.properties",
        "version=0\nbroker.id=1\ncluster.id=cluster\n",
    );
    host.write("old/replication-offset-checkpoint", "0\n1\norders 0 20\n");
    host.write("old/orders-0/00000000000000000020.log", "");
    let mut record = kraft_bridge();
    record.args(["record-offsets", "--config=old.properties", "--output=offsets"]);
    record.current_dir(&host.root).assert().success();
    for replica in ["a/orders-0", "b/orders-1", "b/old-topic-0"] {
        host.write(&format!("{replica}/00000000000000000000.log"), "");
    }

    let offsets = host.path("offsets");
    let (output, _) = printed(host.prepare(&["--check-offsets", offsets.to_str().unwrap()]), 1);

    assert!(
        has_finding(&output, "error[replica-incomplete]", "orders-0"),
        "{output}"
    );
    assert!(
        has_finding(&output, "error[replica-not-checked]", "orders-1"),
        "{output}"
    );
}
