//! Offline migrations with `apply`.

use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::Stdio;

use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedCluster, HookedOptions, Tool, Tools};
use kraft_bridge_plan::Plan;
use serde_json::Value;

use super::mistakes;
use crate::plan::migration::{APPLY, Migration, assert_no_loss};

const UNCLEAN: &str = "unclean.leader.election.enable";

#[test]
#[ignore = "soak test"]
fn secured_2_8_migrates_without_losing_records() {
    let migration = Migration::start("plan-offline-2.8", HookedOptions::new("2.8.2", 2), &[3000]);
    let cluster = &migration.cluster;
    // With unclean election, the first broker to start could become leader with an incomplete log.
    configure_events(cluster, &format!("--alter --add-config {UNCLEAN}=true"));
    migration.plan("offline", "");
    let plan = Plan::load(&cluster.dir.join("plan")).unwrap();
    let preflight = || cluster.command("preflight plan --json").output().unwrap();
    assert!(mistakes::assert_all_are_caught(&plan, preflight) >= 40);
    migration.rehearse();
    let load = cluster.clients.start_load().unwrap();
    let output = migration.apply();
    for part in ["downtime", " data: ", "migration-report.html"] {
        assert!(output.contains(part), "{part}: {output}");
    }
    assert_no_loss(load);
    migration.assert_complete();
    assert!(configure_events(cluster, "--describe").contains(&format!("{UNCLEAN}=true")));
    assert_eq!(
        migration.starts_of(1),
        ["kafka-old broker-1.properties", "kafka-new server.properties"]
    );
}

#[test]
#[ignore = "soak test"]
fn paused_migration_rolls_back_and_an_operator_repeats_it() {
    let options = HookedOptions {
        has_zookeeper_sasl: true,
        ..HookedOptions::new(KAFKA_3_9, 2)
    };
    let migration = Migration::start("plan-offline-rollback", options, &[3000]);
    let cluster = &migration.cluster;
    migration.plan("offline", "");
    migration.rehearse();

    migration.run(APPLY, 1);
    migration.run("status plan", 0);
    migration.run("rollback plan", 0);
    migration.assert_running(&[1, 2], None);
    migration.assert_running(&[3000], Some("kafka-new"));

    migration.run("rollback plan --apply", 0);
    migration.assert_running(&[1, 2], Some("kafka-old"));
    migration.assert_running(&[3000], None);
    cluster.clients.check_unchanged().unwrap();

    // The second attempt must not reuse the capture of the first, which lacks this topic.
    let tools = Tools::new(WITNESS).unwrap();
    let witness = |command| tools.run(&[cluster.clients.witness("admin", command)]).unwrap();
    witness("create late 1 2");
    // An accidental start in KRaft mode leaves this behind.
    std::fs::create_dir(cluster.brokers[0].log_dir.join("__cluster_metadata-0")).unwrap();
    apply_as_operator(cluster);
    assert!(witness("partitions").concat().contains("\nlate\t0\t"));
    migration.assert_complete();

    let before = migration.history();
    migration.run("rollback plan --apply", 2);
    assert_eq!(migration.history(), before, "it is too late for a rollback");
}

#[test]
#[ignore = "soak test"]
fn environment_files_migrate_to_a_static_quorum() {
    let options = HookedOptions {
        has_environment_files: true,
        ..HookedOptions::new(KAFKA_3_9, 3)
    };
    let migration = Migration::start("plan-offline-environment", options, &[1, 2, 3]);
    migration.plan("offline", "");
    migration.rehearse();
    let load = migration.cluster.clients.start_load().unwrap();

    migration.apply();

    assert_no_loss(load);
    migration.assert_complete();
    assert_eq!(
        migration.starts_of(1),
        ["kafka-old broker-1.env", "kafka-new server.env"]
    );
}

#[test]
#[ignore = "soak test"]
fn brokers_become_combined_nodes_with_a_dynamic_quorum() {
    let options = HookedOptions::new(KAFKA_3_9, 3);
    let migration = Migration::start("plan-offline-combined", options, &[1, 2, 3]);
    let cluster = &migration.cluster;
    configure_events(cluster, &format!("--alter --add-config {UNCLEAN}=true"));
    migration.plan("offline", "--dynamic-quorum");
    migration.rehearse();
    let load = cluster.clients.start_load().unwrap();

    // Combined nodes need each other for a quorum, so no start order prevents an unclean election.
    let output = migration.run(&format!("{APPLY} --yes"), 1);
    assert!(output.contains(&format!("{UNCLEAN}=false")), "{output}");
    migration.assert_running(&[1, 2, 3], Some("kafka-old"));
    configure_events(cluster, &format!("--alter --delete-config {UNCLEAN}"));
    migration.apply();
    assert_no_loss(load);

    let described = migration.assert_complete();
    let feature = described.lines().find(|line| line.contains("kraft.version"));
    assert!(
        feature.unwrap().contains("FinalizedVersionLevel: 1"),
        "{described}"
    );
    assert_eq!(
        migration.starts_of(1),
        ["kafka-old broker-1.properties", "kafka-new server.properties"]
    );
}

/// Runs `kafka-configs` for the topic that the load writes to.
fn configure_events(cluster: &HookedCluster, arguments: &str) -> String {
    let arguments = format!("--topic events {arguments}");
    let call = cluster.clients.admin(Tool::Configs, &arguments);
    Tools::new(WITNESS).unwrap().run(&[call]).unwrap().concat()
}

/// Runs `apply` without an executor, follows its instructions, and confirms.
fn apply_as_operator(cluster: &HookedCluster) {
    let mut command = cluster.command("apply plan --manual --json");
    let mut apply = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stdin = apply.stdin.take().unwrap();
    let mut questions = 0;
    for line in BufReader::new(apply.stdout.take().unwrap()).lines() {
        let line = line.unwrap();
        println!("{line}");
        let event: Value = serde_json::from_str(&line).unwrap();
        if let Some(instruction) = event.get("instruction") {
            follow(cluster, instruction);
        } else if event.get("question").is_some() {
            questions += 1;
            writeln!(stdin, "yes").unwrap();
        }
    }
    assert!(apply.wait().unwrap().success());
    assert_eq!(questions, 1);
}

fn follow(cluster: &HookedCluster, instruction: &Value) {
    let field = |name: &str| instruction[name].as_str().unwrap();
    let node = i32::try_from(instruction["node"].as_i64().unwrap()).unwrap();
    match field("action") {
        "stop" => cluster.hook.stop(&[node]).unwrap(),
        "start" => {
            let config = Path::new(field("config"));
            cluster.hook.start(node, field("program"), config).unwrap();
        }
        "run-task" => {
            // The text ends with `… kraft-bridge run-task < REQUEST > RESPONSE`.
            let (_, files) = field("text").trim_end_matches('`').split_once(" < ").unwrap();
            let (request, response) = files.split_once(" > ").unwrap();
            let mut command = cluster.command("run-task");
            command.stdin(File::open(request).unwrap());
            command.stdout(File::create(response).unwrap());
            assert!(command.status().unwrap().success());
        }
        other => panic!("unknown action: {other}"),
    }
}
