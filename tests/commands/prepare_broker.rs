//! `prepare-broker`, on directories as a ZooKeeper-mode broker leaves them.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use assert_cmd::Command;
use kraft_bridge_migration::capture::Summary;
use kraft_bridge_migration::capture::file::{CaptureFileWriter, Secrets};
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
const RUNNING: (&str, &str) = (
    "/brokers/ids/2",
    r#"{"version":5,"host":"localhost","port":9092,"jmx_port":-1,"timestamp":"1","endpoints":["PLAINTEXT://localhost:9092"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"},"features":{}}"#,
);

/// A broker's machine: two log directories, its new configuration, and a capture of its cluster.
struct Machine {
    root: TempDir,
}

impl Machine {
    fn new() -> Machine {
        let machine = Machine {
            root: tempfile::tempdir().unwrap(),
        };
        machine.capture(&[], None);
        machine.write(
            "server.properties",
            &format!(
                "node.id=1\nprocess.roles=broker\ncontroller.listener.names=CONTROLLER\n\
                 controller.quorum.voters=3000@localhost:9093\nlisteners=PLAINTEXT://localhost:9092\n\
                 log.dirs={0}/a,{0}/b\n",
                machine.root.path().display()
            ),
        );
        for directory in ["a", "b"] {
            let file = |name: &str| format!("{directory}/{name}");
            machine.write(
                &file("meta.properties"),
                "#\nversion=0\nbroker.id=1\ncluster.id=cluster\n",
            );
            machine.write(&file(".kafka_cleanshutdown"), "");
        }
        for replica in ["a/orders-0", "b/orders-1", "b/old-topic-0", "b/doomed-0"] {
            machine.write(&format!("{replica}/00000000000000000000.log"), "messages");
        }
        machine
    }

    /// With other znodes besides, and one that the login may not read.
    fn capture(&self, others: &[(&str, &str)], unreadable: Option<&str>) {
        let mut writer = CaptureFileWriter::create(&self.path("cluster.capture"), Secrets::Included).unwrap();
        for (path, data) in ZNODES.iter().chain(others) {
            let stat = Stat::default();
            let data = data.as_bytes();
            writer.znode(&Znode { path, data, stat }).unwrap();
        }
        if let Some(path) = unreadable {
            writer.unreadable(path, "access is denied").unwrap();
        }
        let summary = Summary {
            source: "localhost:2181".to_owned(),
            chroot: "/".to_owned(),
            consistent_cut: true,
            ..Summary::default()
        };
        writer.finish(&summary).unwrap();
    }

    fn path(&self, file: &str) -> PathBuf {
        self.root.path().join(file)
    }

    fn write(&self, file: &str, content: &str) {
        let path = self.path(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = kraft_bridge();
        command.args(["prepare-broker", "--config"]);
        command.arg(self.path("server.properties")).args(arguments);
        command
    }

    fn prepare(&self, arguments: &[&str]) -> Command {
        let mut command = self.command(arguments);
        command.arg("--from").arg(self.path("cluster.capture"));
        command
    }

    fn text(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap()
    }
}

/// What a command that ends so prints on stdout, and what on stderr.
fn printed(mut command: Command, code: i32) -> (String, String) {
    let assert = command.assert().code(code);
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
    (
        text(&assert.get_output().stdout),
        text(&assert.get_output().stderr),
    )
}

#[test]
fn the_plan_is_shown_and_nothing_is_touched() {
    let machine = Machine::new();
    let before = tree(machine.root.path());

    let (plan, _) = printed(machine.prepare(&[]), 0);

    for line in [
        "broker 1 of cluster cluster",
        "b: 3 replicas",
        "write partition.metadata with the topic's id into 2 replicas",
        "[topic-pending-deletion] topic doomed was being deleted",
        "--apply does it",
    ] {
        assert!(plan.contains(line), "{line} is missing in {plan}");
    }
    assert_eq!(tree(machine.root.path()), before);
}

#[test]
fn file_that_enforces_no_acls_blocks_apply() {
    let machine = Machine::new();
    let acl = r#"{"version":1,"acls":[{"principal":"User:a","permissionType":"Allow","operation":"Read","host":"*"}]}"#;
    fs::remove_file(machine.path("cluster.capture")).unwrap();
    machine.capture(&[("/kafka-acl/Topic/orders", acl)], None);
    let config = machine.text("server.properties");
    for (line, code) in [
        ("", "[broker-without-authorizer]"),
        (
            "authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer",
            "[zookeeper-authorizer]",
        ),
    ] {
        machine.write("server.properties", &format!("{config}{line}"));
        let before = tree(machine.root.path());

        let (plan, _) = printed(machine.prepare(&["--apply"]), 1);

        assert!(plan.contains(code), "{plan}");
        assert_eq!(tree(machine.root.path()), before);
    }
}

#[test]
fn apply_makes_what_kraft_mode_needs_and_undo_restores_every_byte() {
    let machine = Machine::new();
    let before = tree(machine.root.path());

    printed(machine.prepare(&["--apply"]), 0);

    assert!(
        machine
            .text("a/meta.properties")
            .starts_with("version=1\ncluster.id=cluster\nnode.id=1\ndirectory.id=")
    );
    assert_ne!(
        machine.text("a/meta.properties"),
        machine.text("b/meta.properties")
    );
    for replica in ["a/orders-0", "b/orders-1"] {
        assert_eq!(
            machine.text(&format!("{replica}/partition.metadata")),
            format!("version: 0\ntopic_id: {ORDERS_ID}")
        );
    }
    assert!(machine.path("b/old-topic-0/partition.metadata").exists());
    assert!(!machine.path("b/doomed-0/partition.metadata").exists());

    let prepared = tree(machine.root.path());
    let (again, _) = printed(machine.prepare(&["--apply"]), 0);
    assert!(again.ends_with("nothing to do\n"), "{again}");
    assert_eq!(tree(machine.root.path()), prepared);

    printed(machine.command(&["--undo"]), 0);
    assert_eq!(tree(machine.root.path()), before);

    let (_, error) = printed(machine.command(&["--undo"]), 2);
    assert!(error.contains("nothing to undo"), "{error}");
}

#[test]
fn machines_get_every_step_and_every_finding() {
    let machine = Machine::new();

    let (answer, _) = printed(machine.prepare(&["--json"]), 0);

    let answer: Value = serde_json::from_str(&answer).unwrap();
    assert_eq!(answer["nodeId"], 1);
    assert_eq!(answer["applied"], false);
    assert_eq!(
        answer["directories"][0]["steps"][0]["file"],
        "orders-0/partition.metadata"
    );
    assert_eq!(answer["directories"][0]["steps"][0]["action"], "write");
    assert_eq!(answer["findings"][0]["code"], "topic-pending-deletion");
}

#[test]
fn a_blocker_keeps_every_directory_from_being_touched() {
    let machine = Machine::new();
    machine.write(
        "b/meta.properties",
        "version=0\nbroker.id=1\ncluster.id=another\n",
    );
    let before = tree(machine.root.path());

    let (answer, _) = printed(machine.prepare(&["--apply"]), 1);

    assert!(
        answer.contains("[other-cluster] the directory is of cluster another"),
        "{answer}"
    );
    assert_eq!(tree(machine.root.path()), before);
}

#[test]
fn a_missing_replica_that_was_in_sync_must_be_accepted() {
    let machine = Machine::new();
    fs::remove_dir_all(machine.path("a/orders-0")).unwrap();

    let (answer, _) = printed(machine.prepare(&["--apply"]), 1);
    assert!(
        answer.contains("BLOCKER: orders-0 [replica-in-sync-missing]"),
        "{answer}"
    );

    printed(
        machine.prepare(&["--apply", "--accept", "replica-in-sync-missing"]),
        0,
    );
}

#[test]
fn a_source_that_is_older_than_the_last_leader_is_refused() {
    let machine = Machine::new();
    let leader_epochs = "a/orders-0/leader-epoch-checkpoint";
    // The source knows of leaders up to epoch 3.
    machine.write(leader_epochs, "0\n2\n0 0\n3 17\n");
    printed(machine.prepare(&[]), 0);

    machine.write(leader_epochs, "0\n3\n0 0\n3 17\n5 40\n");
    let (answer, _) = printed(machine.prepare(&["--apply"]), 1);
    assert!(
        answer.contains("[source-out-of-date] the replica had a leader in epoch 5"),
        "{answer}"
    );

    printed(machine.prepare(&["--apply", "--accept", "source-out-of-date"]), 0);
}

#[test]
fn directories_of_a_running_broker_are_left_alone() {
    let machine = Machine::new();
    machine.write("b/.lock", "");
    let lock = File::options()
        .read(true)
        .write(true)
        .open(machine.path("b/.lock"))
        .unwrap();
    fcntl_lock(&lock, FlockOperation::NonBlockingLockExclusive).unwrap();

    for (arguments, code) in [([].as_slice(), 0), (&["--apply"], 1)] {
        let (answer, _) = printed(machine.prepare(arguments), code);
        assert!(answer.contains("[broker-running]"), "{answer}");
    }
    let (_, error) = printed(machine.command(&["--undo"]), 2);
    assert!(error.contains("stop the broker first"), "{error}");

    drop(lock);
    printed(machine.prepare(&["--apply"]), 0);
    assert!(machine.path("b/.lock").exists());
    assert!(!machine.path("a/.lock").exists());
}

#[test]
fn preview_of_a_running_cluster_reports_old_formats_without_a_blocker() {
    let machine = Machine::new();
    let compacted = r#"{"version":1,"config":{"cleanup.policy":"compact"}}"#;
    let running = [
        ("/brokers/ids/1", RUNNING.1),
        ("/config/topics/orders", compacted),
    ];
    fs::remove_file(machine.path("cluster.capture")).unwrap();
    machine.capture(&running, None);
    // Offset 0, 14 bytes, a checksum, magic 0, no attributes, no key, no value.
    let v0 = [&[0; 11][..], &[14], &[0; 6], &[0xff; 8]].concat();
    for replica in ["b/orders-1", "b/old-topic-0"] {
        fs::write(machine.path(&format!("{replica}/00000000000000000000.log")), &v0).unwrap();
    }
    // The broker has stopped, so the source is out of date.
    printed(machine.prepare(&[]), 1);
    for directory in ["a", "b"] {
        fs::remove_file(machine.path(&format!("{directory}/.kafka_cleanshutdown"))).unwrap();
    }

    let (preview, _) = printed(machine.prepare(&[]), 0);

    for line in [
        "warning: orders-1 [old-format-compacted]",
        "warning: old-topic-0 [old-format-retention]",
        "warning: orders-1 [old-format-time-search]",
        "--apply needs the broker stopped\n",
    ] {
        assert!(preview.contains(line), "{line} is missing in {preview}");
    }
    printed(machine.prepare(&["--apply"]), 1);
    let (online, _) = printed(machine.prepare(&["--online"]), 1);
    assert!(
        online.contains("[dual-write-not-started]") && online.contains("[old-config-missing]"),
        "{online}"
    );

    // A broker in migration mode has a metadata log, and must not restart in KRaft mode yet.
    machine.write("a/__cluster_metadata-0/quorum-state", "{}");
    printed(machine.prepare(&[]), 1);
}

/// It would take all that it hosts for strays.
#[test]
fn no_broker_is_to_start_in_kraft_mode_while_the_cluster_is_in_zookeeper_alone() {
    let migration = |offset: i32| {
        format!(
            r#"{{"version":0,"kraft_controller_id":3000,"kraft_controller_epoch":4,"kraft_metadata_offset":{offset},"kraft_metadata_epoch":4}}"#
        )
    };
    let machine = Machine::new();
    for (offset, code) in [(None, 1), (Some(-1), 1), (Some(700), 0)] {
        let migration = offset.map(migration);
        let migration = migration.iter().map(|migration| ("/migration", &**migration));
        let others: Vec<_> = [RUNNING].into_iter().chain(migration).collect();
        fs::remove_file(machine.path("cluster.capture")).unwrap();
        machine.capture(&others, None);
        let (answer, _) = printed(machine.prepare(&[]), code);
        assert_eq!(answer.contains("[brokers-running]"), code == 1, "{answer}");
    }
}

#[test]
fn stopped_broker_is_not_modified_during_dual_write() {
    let machine = Machine::new();
    let migration = r#"{"version":0,"kraft_controller_id":3000,"kraft_controller_epoch":4,"kraft_metadata_offset":700,"kraft_metadata_epoch":4}"#;
    let controller = r#"{"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":4}"#;
    fs::remove_file(machine.path("cluster.capture")).unwrap();
    machine.capture(&[("/controller", controller), ("/migration", migration)], None);
    let before = tree(machine.root.path());

    let (preview, _) = printed(machine.prepare(&["--online"]), 0);
    let (blocked, _) = printed(machine.prepare(&["--apply"]), 1);

    assert!(preview.contains("--apply is not needed"), "{preview}");
    assert!(blocked.contains("[kafka-migration-under-way]"), "{blocked}");
    assert_eq!(tree(machine.root.path()), before);
    printed(
        machine.prepare(&["--apply", "--accept=kafka-migration-under-way"]),
        0,
    );
    assert!(machine.text("a/meta.properties").contains("version=1"));
}

#[test]
fn tiered_topic_needs_remote_storage_in_the_new_file() {
    let machine = Machine::new();
    let tiered = r#"{"version":1,"config":{"remote.storage.enable":"true"}}"#;
    fs::remove_file(machine.path("cluster.capture")).unwrap();
    machine.capture(&[("/config/topics/orders", tiered)], None);

    let (blocked, _) = printed(machine.prepare(&[]), 1);

    assert!(
        blocked.contains("[remote-storage-disabled] topic orders"),
        "{blocked}"
    );
    let enabled = machine.text("server.properties") + "remote.log.storage.system.enable=true";
    machine.write("server.properties", &enabled);
    printed(machine.prepare(&[]), 0);
}

#[test]
fn shorter_retention_than_in_the_old_file_is_a_blocker() {
    let machine = Machine::new();
    machine.write("old.properties", "zookeeper.connect=zk\nlog.retention.hours=-1");
    let old = format!("--old-config={}", machine.path("old.properties").display());

    let (blocked, _) = printed(machine.prepare(&[&old]), 1);

    assert!(blocked.contains("[retention-reduced]"), "{blocked}");
    printed(machine.prepare(&[&old, "--accept=retention-reduced"]), 0);
}

/// Nobody could tell whether the broker would refuse them. Passwords are no matter.
#[test]
fn dynamic_configs_that_cannot_be_read_are_in_the_way() {
    let passwords = fs::read_to_string("fixtures/passwords/kafka-3.9.2.tsv").unwrap();
    let encoded = passwords.lines().next().unwrap().split('\t').next_back().unwrap();
    let configs = format!(r#"{{"version":1,"config":{{"ssl.keystore.password":"{encoded}"}}}}"#);
    let machine = Machine::new();
    for (unreadable, code) in [(Some("/config/brokers"), 1), (None, 0)] {
        fs::remove_file(machine.path("cluster.capture")).unwrap();
        machine.capture(&[("/config/brokers/2", &configs)], unreadable);
        let (answer, _) = printed(machine.prepare(&[]), code);
        assert_eq!(answer.contains("[unreadable]"), code == 1, "{answer}");
    }
}

#[test]
fn a_directory_that_is_not_there_is_named_with_its_key() {
    let machine = Machine::new();
    let config = machine.text("server.properties");
    machine.write(
        "server.properties",
        &format!("{config}metadata.log.dir=/nowhere/at/all\n"),
    );

    let (_, error) = printed(machine.prepare(&[]), 2);
    assert!(
        error.contains("metadata.log.dir: /nowhere/at/all is no directory"),
        "{error}"
    );

    fs::remove_dir_all(machine.path("a")).unwrap();
    let (_, error) = printed(machine.prepare(&[]), 2);
    assert!(
        error.contains("log.dirs: ") && error.contains("a is no directory"),
        "{error}"
    );
}

#[test]
fn a_controllers_configuration_is_refused() {
    let machine = Machine::new();
    let config = crate::support::controller(Path::new(machine.root.path()), 3000, &[3000]);

    let mut command = kraft_bridge();
    command.args(["prepare-broker", "--undo", "--config"]).arg(config);

    let (_, error) = printed(command, 2);
    assert!(error.contains("process.roles has no broker"), "{error}");
}

#[test]
fn apply_and_undo_exclude_each_other() {
    let (_, error) = printed(Machine::new().command(&["--apply", "--undo"]), 2);

    assert!(error.contains("cannot be used with"), "{error}");
}
