//! Kafka's own tools write to ZooKeeper during dual write.

use std::fs;
use std::process::Command;
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_admin::BrokerClient;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_harness::clock::pause;
use kraft_bridge_harness::tools::Call;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{HookedOptions, Tool, Tools};
use kraft_bridge_plan::Plan;
use kraft_bridge_protocol::rpc::{
    AlterableConfig, AlterableResource, ErrorCode, IncrementalAlterConfigsRequest,
};
use kraft_bridge_protocol::text::shell_quoted;

use super::{assert_contains, assert_finding};
use crate::plan::migration::{APPLY, Migration};

/// The last release whose `kafka-topics` and `kafka-reassign-partitions` take `--zookeeper`.
const OLD_TOOLS: &str = "2.8.2";
/// The resource type of a topic in a config request.
const TOPIC: i8 = 2;
/// The znodes that [`write_directly`] changes.
const CHANGED: [&str; 7] = [
    "/config/topics/orders",
    "/config/users/alice",
    "/config/users/mallory",
    "/kafka-acl/Topic/audit",
    "/brokers/topics/created",
    "/brokers/topics/old.topic",
    "/brokers/topics/events",
];

/// Returns a cluster in dual write, whose brokers are in migration mode.
fn take_over(name: &str, options: &str) -> Migration {
    let cluster = HookedOptions {
        min_isr: 1,
        ..HookedOptions::new(KAFKA_3_9, 2)
    };
    let migration = Migration::start(name, cluster, &[3000]);
    for topic in ["old.topic", "oldxtopic", "moved"] {
        migration.admin(
            Tool::Topics,
            &format!("--create --topic {topic} --replica-assignment 1:2"),
        );
    }
    migration.plan("online", options);
    let output = migration.run(&format!("{APPLY} --until Record"), 1);
    assert_contains(&output, "paused at step");
    assert!(
        !output.contains("[zookeeper-tool]"),
        "only Kafka has written to ZooKeeper"
    );
    migration
}

fn write_directly(migration: &Migration) {
    let zookeeper = &migration.cluster.brokers[0].zookeeper;
    let call = |tool, arguments: &str| Call::new(tool, &format!("--zookeeper {zookeeper} {arguments}"));
    let file = migration.cluster.dir.join("reassignment.json");
    let moved = r#"{"version":1,"partitions":[{"topic":"moved","partition":0,"replicas":[2,1]}]}"#;
    fs::write(&file, moved).unwrap();
    let old = [
        call(
            Tool::Configs,
            "--alter --topic orders --add-config retention.ms=-1",
        ),
        call(
            Tool::Configs,
            "--alter --user alice --add-config consumer_byte_rate=7654321",
        ),
        call(
            Tool::Topics,
            "--create --topic created --partitions 3 --replication-factor 2 --config retention.ms=-1",
        ),
        call(Tool::Topics, "--delete --topic old[.]topic"),
        call(Tool::Topics, "--alter --topic events --partitions 5"),
        call(
            Tool::Reassign,
            &format!("--execute --reassignment-json-file {}", file.display()),
        ),
    ];
    let acl = "--remove --force --allow-principal User:* --operation Write --topic audit";
    let new = [
        call(
            Tool::Configs,
            "--alter --user alice --add-config SCRAM-SHA-512=[password=made-up-secret]",
        ),
        call(
            Tool::Configs,
            "--alter --user mallory --delete-config SCRAM-SHA-512",
        ),
        Call::new(
            Tool::Acls,
            &format!("--authorizer-properties zookeeper.connect={zookeeper} {acl}"),
        ),
    ];
    Tools::new(OLD_TOOLS).unwrap().run(&old).unwrap();
    Tools::new(KAFKA_3_9).unwrap().run(&new).unwrap();
}

/// Runs a printed command in a shell, with the newest release of the tools.
fn repeat(migration: &Migration, printed: &str) {
    let (tools, clients) = (Tools::new(KAFKA_NEWEST).unwrap(), &migration.cluster.clients);
    let scripts = [
        ("kafka-topics.sh", Tool::Topics),
        ("kafka-configs.sh", Tool::Configs),
        ("kafka-acls.sh", Tool::Acls),
        ("kafka-reassign-partitions.sh", Tool::Reassign),
    ];
    let mut script = printed.replace("PASSWORD", "made-up-secret");
    for (name, tool) in scripts {
        let java = tools.command(&clients.admin(tool, ""));
        let mut arguments = java
            .get_args()
            .map(|argument| shell_quoted(argument.to_str().unwrap()));
        script = script.replace(
            &format!("{name} --bootstrap-server BROKER"),
            &format!("java {}", arguments.join(" ")),
        );
    }
    let status = Command::new("sh").args(["-c", &script]).status().unwrap();
    assert!(status.success(), "{printed}");
}

/// Changes a znode, and then another config in it through the Admin API, before the controller's next read.
fn assert_overwritten_writes_are_reported(migration: &Migration) {
    let plan = Plan::load(&migration.cluster.dir.join("plan")).unwrap();
    let config = ClientConfig::load(&plan.broker_client(), &plan.view).unwrap();
    let mut client = BrokerClient::new(&config).unwrap();
    let broker = plan.manifest.brokers().find_map(|node| node.broker.as_ref());
    // The controller reads once per second, so one attempt can miss the race.
    let topics = ["oldxtopic", "moved", "events", "created"];
    for topic in topics {
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterableResource {
                resource_type: TOPIC,
                resource_name: topic.to_owned(),
                configs: vec![AlterableConfig {
                    name: "max.message.bytes".to_owned(),
                    value: Some("2000000".to_owned()),
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        let path = format!("/kafka/config/topics/{topic}");
        let configs = r#"{"version":1,"config":{"retention.ms":"-1","segment.ms":"987654321"}}"#;
        migration.cluster.znodes.set(&path, configs).unwrap();
        let response = client.send(broker.unwrap(), &request).unwrap();
        assert_eq!(response.responses[0].error_code, ErrorCode::None);
    }

    migration.run("verify plan", 0);

    let status = migration.run("status plan", 0);
    for topic in topics {
        assert_contains(&status, &format!("{topic} --add-config 'segment.ms=987654321'"));
    }
}

/// Finalizes as soon as a znode has changed, before the controller's next read.
fn assert_last_moment_write_blocks(migration: &Migration) {
    let plan = Plan::load(&migration.cluster.dir.join("plan")).unwrap();
    let finalize = format!(
        "finalize kafka://{} --command-config {} --accept direct-write@/config/users/mallory",
        plan.manifest.voters().values().join(","),
        plan.controller_client().display()
    );
    let preview = migration.run(&finalize, 0);
    let token = preview
        .split("--confirm ")
        .nth(1)
        .unwrap()
        .split('`')
        .next()
        .unwrap();
    let late = r#"{"version":1,"config":{"retention.ms":"-1"}}"#;
    migration
        .cluster
        .znodes
        .set("/kafka/config/topics/audit", late)
        .unwrap();

    let rejected = migration.run(&format!("{finalize} --apply --confirm {token}"), 1);

    assert_finding(&rejected, "error[direct-write]", "/config/topics/audit");
}

#[test]
#[ignore = "soak test"]
fn reverted_writes_block_finalization_until_they_are_repeated_or_accepted() {
    let migration = take_over("plan-direct-writes", "");
    let (hook, dir) = (&migration.cluster.hook, &migration.cluster.dir);
    write_directly(&migration);
    // The ACL is the last change.
    let has_reverted = (0..60).any(|_| {
        pause(Duration::from_secs(1));
        hook.output(3000).unwrap().contains("the ACL")
    });
    assert!(has_reverted && !hook.output(3000).unwrap().contains("made-up-secret"));
    hook.kill(3000).unwrap();
    hook.start(
        3000,
        "kraft-bridge",
        &dir.join("plan/nodes/3000/migration.properties"),
    )
    .unwrap();
    migration.run("status plan --wait parity --timeout 1m", 0);

    let applied = migration.run(&format!("{APPLY} --yes"), 1);
    let (while_running, _) = applied
        .split_once("Check that the migration can be finalized")
        .unwrap();
    let (status, verified) = (migration.run("status plan", 0), migration.run("verify plan", 0));
    for path in CHANGED {
        assert_finding(&applied, "error[direct-write]", path);
        for output in [while_running, &status, &verified] {
            assert_finding(output, "warning[direct-write]", path);
        }
    }

    assert!(!verified.contains("may be finalized"));

    let commands = status
        .split('`')
        .filter(|text| text.contains("--bootstrap-server BROKER"))
        .collect_vec();
    assert_eq!(commands.len(), 9);
    for command in commands.iter().filter(|command| !command.contains("mallory")) {
        repeat(&migration, command);
    }
    let blocked = migration.run("finalize plan --apply --yes --hook ./hook", 1);
    assert_eq!(blocked.matches("error[direct-write]").count(), 1);
    assert_finding(&blocked, "error[direct-write]", "mallory");
    assert_last_moment_write_blocks(&migration);
    assert_overwritten_writes_are_reported(&migration);
    migration.run(&format!("{APPLY} --yes --accept direct-write"), 0);

    let topics = migration.admin(Tool::Topics, "--describe");
    let line = |topic: &str, text: &str| {
        topics
            .lines()
            .any(|line| line.contains(&format!("Topic: {topic}\t")) && line.contains(text))
    };
    assert!(
        line("orders", "retention.ms=-1") && line("created", "retention.ms=-1"),
        "{topics}"
    );
    assert!(
        line("events", "PartitionCount: 5") && line("moved", "Replicas: 2,1"),
        "{topics}"
    );
    assert!(!line("old.topic", "") && line("oldxtopic", ""), "{topics}");
    assert_contains(
        &migration.admin(Tool::Configs, "--describe --user alice"),
        "consumer_byte_rate=7654321",
    );
    assert!(
        !migration
            .admin(Tool::Acls, "--list --topic audit")
            .contains("User:*")
    );
}

#[test]
#[ignore = "soak test"]
fn apache_controller_is_not_restarted_to_discard_a_direct_write() {
    let migration = take_over("plan-direct-writes-apache", "--controllers apache");
    write_directly(&migration);
    let before = migration.history();

    let stopped = migration.run(APPLY, 1);

    assert_eq!(migration.history(), before);
    for path in CHANGED {
        assert_finding(&stopped, "error[direct-write]", path);
    }
    assert_finding(
        &migration.run("rollback plan", 0),
        "warning[direct-write]",
        CHANGED[0],
    );
    migration.admin(
        Tool::Configs,
        "--alter --topic orders --add-config retention.ms=-1",
    );
    let discard = format!("{APPLY} --yes --accept direct-write");
    let stopped = migration.run(&discard, 1);
    assert!(!stopped.contains(CHANGED[0]));
    assert_finding(
        &stopped,
        "error[writer-stuck]",
        "deleteall /brokers/topics/created",
    );
    assert_eq!(migration.history(), before);

    for parent in ["brokers", "config"] {
        let path = format!("/kafka/{parent}/topics/created");
        migration.cluster.znodes.delete(&path).unwrap();
    }
    let output = migration.run(&format!("{APPLY} --accept direct-write"), 1);
    assert_contains(&output, "restarting controller");
    assert_contains(&output, "paused at the last point of rollback");

    // The run has compared ZooKeeper with the log, and now waits for the confirmation.
    let late = r#"{"version":1,"config":{"retention.ms":"-1","segment.ms":"987654321"}}"#;
    let znodes = &migration.cluster.znodes;
    znodes.set("/kafka/config/topics/moved", late).unwrap();
    let before = migration.history();
    let stopped = migration.run(&format!("{APPLY} --yes"), 1);
    assert_finding(&stopped, "error[direct-write]", "/config/topics/moved");
    assert_eq!(migration.history(), before);
    migration.admin(
        Tool::Configs,
        "--alter --topic moved --add-config retention.ms=-1",
    );
    // The controller has now overwritten the other config too.
    assert!(
        !znodes
            .get("/kafka/config/topics/moved")
            .unwrap()
            .contains("segment.ms")
    );
    let stopped = migration.run(&format!("{APPLY} --yes"), 1);
    assert_finding(&stopped, "error[direct-write]", "segment.ms");
    assert!(!stopped.contains("retention.ms"));
    migration.admin(
        Tool::Configs,
        "--alter --topic moved --add-config segment.ms=987654321",
    );
    migration.apply();
    assert_contains(
        &migration.admin(Tool::Topics, "--describe --topic orders"),
        "retention.ms=-1",
    );
}
