//! ACLs with CIDR ranges (KIP-1276) on an Apache Kafka broker under a kraft-bridge controller. The client may
//! describe every topic, so the broker forwards each change and the controller authorizes it.

use std::path::{Path, PathBuf};

use kraft_bridge_harness::versions::KAFKA_NEWEST;
use kraft_bridge_harness::{Call, Process, QuorumConfig, Tool, Tools, free_port, kafka};
use kraft_bridge_metadata::release::MetadataVersion;

use crate::{format_storage, serve};

/// The topic, permission, host and operations of each ACL. The client connects from 127.0.0.1.
const ACLS: [(&str, &str, &str, &str); 5] = [
    ("denied", "deny", "127.0.0.0/8", "Delete --operation AlterConfigs"),
    ("denied", "allow", "*", "All"),
    ("elsewhere", "allow", "10.0.0.0/8", "All"),
    ("elsewhere", "allow", "*", "Describe --operation DescribeConfigs"),
    ("allowed", "allow", "127.0.0.0/8", "All"),
];

/// Formats a node at a metadata version without ranges, and returns its configuration file.
fn format_node(dir: &Path, role: &str, id: i32, listener: &str, controller_port: u16) -> PathBuf {
    let config = dir.join(format!("{role}.properties"));
    QuorumConfig::single(1, controller_port)
        .node(role, id)
        .with("listeners", listener)
        .with("log.dirs", dir.join(role).display())
        .with(
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        )
        .with("allow.everyone.if.no.acl.found", true)
        .write(&config)
        .unwrap();
    format_storage(&config, "4.3", &[]);
    config
}

/// Starts a controller, and a broker that listens on `address`.
fn start(dir: &Path, address: &str) -> [Process; 2] {
    let port = free_port().unwrap();
    let config = format_node(
        dir,
        "controller",
        1,
        &format!("CONTROLLER://127.0.0.1:{port}"),
        port,
    );
    let mut controller = kafka::spawn(serve(&config), &config).unwrap();
    controller.wait_until_logged("Became active controller").unwrap();
    let config = format_node(dir, "broker", 2, &format!("PLAINTEXT://{address}"), port);
    let broker = kafka::start(KAFKA_NEWEST, &config, &[]).unwrap();
    [broker, controller]
}

#[test]
#[ignore = "soak test"]
fn controller_enforces_ranges_on_forwarded_requests() {
    let dir = tempfile::tempdir().unwrap();
    let address = format!("127.0.0.1:{}", free_port().unwrap());
    let _nodes = start(dir.path(), &address);
    let tools = Tools::new(KAFKA_NEWEST).unwrap();
    let call =
        |tool, arguments: String| Call::new(tool, &format!("--bootstrap-server {address} {arguments}"));
    let assert_fails = |call: Call, expected: &str| {
        let error = format!("{:#}", tools.run(&[call]).unwrap_err());
        assert!(error.to_lowercase().contains(expected), "{error}");
    };
    let acls = ACLS.map(|(topic, permission, host, operations)| {
        let client = format!("--{permission}-principal User:ANONYMOUS --{permission}-host {host}");
        call(
            Tool::Acls,
            format!("--add --topic {topic} {client} --operation {operations}"),
        )
    });
    assert_fails(acls[0].clone(), "host patterns require metadata version");

    let upgrade = format!(
        "upgrade --feature metadata.version={}",
        MetadataVersion::CIDR_ACLS.0
    );
    // Without an ACL on the cluster, the client would have Delete on it, which covers every topic.
    let operations =
        ["ClusterAction", "Create", "Alter", "Describe"].map(|name| format!("--operation {name}"));
    let cluster = format!(
        "--add --cluster --allow-principal User:ANONYMOUS {}",
        operations.join(" ")
    );
    let cluster = [call(Tool::Features, upgrade), call(Tool::Acls, cluster)];
    let topics = ["denied", "elsewhere", "allowed"];
    let topics = topics.map(|topic| call(Tool::Topics, format!("--create --topic {topic}")));
    tools.run(&[&cluster[..], &acls, &topics].concat()).unwrap();

    let changes = |topic: &str| {
        [
            call(
                Tool::Configs,
                format!("--alter --topic {topic} --add-config retention.ms=1000"),
            ),
            call(Tool::Topics, format!("--delete --topic {topic}")),
        ]
    };
    for change in ["denied", "elsewhere"].into_iter().flat_map(changes) {
        assert_fails(change, "authorization");
    }
    tools.run(&changes("allowed")).unwrap();
}
