//! Migrates a cluster as Kafka 0.8.2 leaves it: no cluster id, no `meta.properties`, and a topic that is in
//! use although it is marked for deletion.

use std::fs;

use kraft_bridge_migration::capture::file::SecretsMode;
use kraft_bridge_migration::capture::{CaptureFileWriter, CaptureSummary};
use kraft_bridge_migration::znode::{Stat, Znode, ZnodeSink};
use tempfile::TempDir;

use crate::support::{controller, kraft_bridge, tree};

const ZNODES: [(&str, &str); 4] = [
    ("/admin/delete_topics/marked", ""),
    (
        "/brokers/topics/marked",
        r#"{"version":1,"partitions":{"0":[1,2]}}"#,
    ),
    (
        "/brokers/topics/orders",
        r#"{"version":1,"partitions":{"0":[1,2]}}"#,
    ),
    ("/controller_epoch", "1"),
];
const OLD_CONFIG: &str = "broker.id=1\nport=6667\nlog.dir=data\nzookeeper.connect=localhost:2181\n";
const NEW_CONFIG: &str = "node.id=1\nprocess.roles=broker\ncontroller.listener.names=CONTROLLER\n\
                          controller.quorum.voters=3000@localhost:3000\nlog.dir=data\n\
                          listeners=PLAINTEXT://:6667\n";
const MIGRATE: &str = "migrate --from=capture --config=3000.properties --release-version=3.9";
const PREPARE: &str = "prepare-broker --from=capture --config=new.properties";

/// A directory with the capture, the configuration files and the log directory of broker 1.
struct Host(TempDir);

impl Host {
    fn new() -> Host {
        let host = Host(tempfile::tempdir().unwrap());
        let dir = host.0.path();
        let mut writer = CaptureFileWriter::create(&dir.join("capture"), SecretsMode::Included).unwrap();
        for (path, data) in ZNODES {
            let (data, stat) = (data.as_bytes(), Stat::default());
            writer.znode(&Znode { path, data, stat }).unwrap();
        }
        let summary = CaptureSummary {
            consistent_cut: true,
            ..CaptureSummary::default()
        };
        writer.finish(&summary).unwrap();
        controller(dir, 3000, &[3000]);
        host.write("old.properties", OLD_CONFIG);
        host.write("new.properties", NEW_CONFIG);
        for replica in ["data/marked-0", "data/orders-0"] {
            fs::create_dir_all(dir.join(replica)).unwrap();
        }
        host
    }

    fn write(&self, file: &str, content: &str) {
        fs::write(self.0.path().join(file), content).unwrap();
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    /// Runs a command, asserts its exit status, and returns its stdout.
    fn run(&self, arguments: &str, status: i32) -> String {
        let mut command = kraft_bridge();
        command.current_dir(self.0.path()).args(arguments.split(' '));
        String::from_utf8(command.assert().code(status).get_output().stdout.clone()).unwrap()
    }

    fn run_with_old_config(&self, arguments: &str, status: i32) -> String {
        self.run(&format!("{arguments} --old-config=old.properties"), status)
    }
}

#[test]
fn commands_agree_on_the_cluster_id_and_keep_the_marked_topic() {
    let host = Host::new();

    let migrated = host.run_with_old_config(MIGRATE, 0);
    let prepared = host.run_with_old_config(&format!("{PREPARE} --apply"), 0);

    for output in [migrated, prepared] {
        assert!(
            output.contains("[cluster-id-derived]") && output.contains("[marked-topic-kept]"),
            "{output}"
        );
    }
    let controller = host.read("3000/meta.properties");
    let id = controller.lines().find(|line| line.starts_with("cluster.id="));
    assert!(host.read("data/meta.properties").contains(id.unwrap()));
    let verify = "verify --from=capture --target=3000.properties";
    host.run_with_old_config(verify, 0);
    assert!(host.run(verify, 1).contains("to be kept"));
}

#[test]
fn marker_blocks_without_the_old_configuration_until_it_is_accepted() {
    let host = Host::new();

    for command in [
        MIGRATE,
        &format!("{PREPARE} --accept=directory-owner-unconfirmed"),
    ] {
        assert!(host.run(command, 1).contains("error[deletion-marker-ignored]"));
        host.run(&format!("{command} --accept=deletion-marker-ignored"), 0);
    }
    host.run("verify --from=capture --target=3000.properties", 0);
}

#[test]
fn marked_topic_gets_its_id_even_if_this_broker_would_delete_it() {
    let [keeps, deletes] = ["false", "true"].map(|value| {
        let host = Host::new();
        host.write(
            "old.properties",
            &format!("{OLD_CONFIG}delete.topic.enable={value}"),
        );
        host.run_with_old_config(&format!("{PREPARE} --apply"), 0);
        host.read("data/marked-0/partition.metadata")
    });

    assert_eq!(keeps, deletes);
}

#[test]
fn meta_properties_is_created_only_by_apply_and_removed_by_undo() {
    let host = Host::new();
    let before = tree(host.0.path());

    assert!(host.run_with_old_config(PREPARE, 0).contains("meta.properties"));
    assert_eq!(tree(host.0.path()), before);
    host.run_with_old_config(&format!("{PREPARE} --apply"), 0);
    assert!(host.read("data/meta.properties").contains("node.id=1\n"));
    host.run("prepare-broker --config=new.properties --undo", 0);

    let mut after = tree(host.0.path());
    after.retain(|path, _| !path.ends_with(".lock"));
    assert_eq!(after, before);
}

#[test]
fn wrongly_converted_configuration_is_reported() {
    let host = Host::new();
    host.write(
        "old.properties",
        &format!("{OLD_CONFIG}quota.producer.default=1024"),
    );
    let new = NEW_CONFIG.replace("node.id=1", "node.id=2");
    host.write("new.properties", &new.replace("listeners=PLAINTEXT://:", "port="));

    let output = host.run_with_old_config(&format!("{PREPARE} --apply"), 1);

    for code in [
        "[directory-owner-unconfirmed]",
        "[listener-keys-ignored]",
        "[static-quota-ignored]",
    ] {
        assert!(output.contains(code), "{output}");
    }
    assert!(!host.0.path().join("data/meta.properties").exists());
}

#[test]
fn record_offsets_takes_the_broker_id_from_the_configuration() {
    let host = Host::new();

    for config in ["old.properties", "new.properties"] {
        let output = host.run(&format!("record-offsets --config={config} --output=offsets"), 0);
        assert!(output.contains("broker 1:"), "{output}");
    }
}
