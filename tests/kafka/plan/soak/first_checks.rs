//! Problems that must be reported before the first change, and whose advice must work.

use std::fs;
use std::net::TcpListener;
use std::path::Path;

use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, Properties, Tool, Tools, free_port};

use crate::PROGRAM;
use crate::plan::migration::{APPLY, Migration};

fn start(name: &str, additional: Properties) -> Migration {
    let options = HookedOptions {
        is_populated: false,
        additional,
        ..HookedOptions::new(KAFKA_3_9, 1)
    };
    Migration::start(name, options, &[3000])
}

#[track_caller]
fn assert_prints(migration: &Migration, arguments: &str, status: i32, expected: &[&str]) {
    let output = migration.run(arguments, status);
    assert!(expected.iter().all(|text| output.contains(text)), "{expected:?}");
}

fn replace(file: &Path, from: &str, to: &str) {
    fs::write(file, fs::read_to_string(file).unwrap().replace(from, to)).unwrap();
}

/// Needs `unshare`, and a host name that resolves. The tasks run one at a time.
#[test]
#[ignore = "soak test"]
fn unusable_controller_address_blocks_before_any_stop() {
    let listeners = "INTERNAL://:@INTERNAL_PORT@,EXTERNAL://:@EXTERNAL_PORT@";
    let migration = start("plan-addresses", Properties::new().with("listeners", listeners));
    let (dir, before) = (&migration.cluster.dir, migration.history());
    let (host, port) = (
        fs::read_to_string("/proc/sys/kernel/hostname")
            .unwrap()
            .trim()
            .to_owned(),
        free_port().unwrap(),
    );
    let plan = migration
        .cluster
        .plan_arguments("offline", &[1])
        .unwrap()
        .replace("127.0.0.1", &host);
    let data = dir.join("data/controller");
    migration.run(
        &format!(
            "{plan} --dynamic-quorum --accept controller-id-conflict --controller 3000@{host}:{port} \
             --controller-log-dir {}",
            data.display()
        ),
        0,
    );
    // Gives the controller's name an address of its own in that node's tasks.
    let resolve = |address: &str, options: &str| {
        fs::write(dir.join("etc-hosts"), format!("{address} {host}\n")).unwrap();
        let script = format!(
            "#!/bin/sh\n[ $1 = 3000 ] || exec flock -o lock '{PROGRAM}' run-task\n\
             exec flock -o lock unshare -rm {options} sh -c \
             'mount --bind etc-hosts /etc/hosts && exec \"$0\" run-task' '{PROGRAM}'\n"
        );
        migration.write_script("node-hook", &script);
    };
    let apply = format!("{APPLY} --node-hook ./node-hook");
    let file = dir.join("plan/nodes/3000/server.properties");
    let generated = fs::read(&file).unwrap();

    replace(&file, "CONTROLLER://:", &format!("CONTROLLER://{host}:"));
    for (address, expected) in [
        ("127.0.9.1", "would listen on 127.0.9.1"),
        ("203.0.113.9", "cannot listen on"),
    ] {
        resolve(address, "");
        assert_prints(&migration, &apply, 1, &["error[address-unusable]", expected]);
    }
    fs::write(&file, generated).unwrap();
    // The end of a PID namespace kills the probe.
    resolve("127.0.9.1", "--pid --fork");
    migration.cluster.hook.set_failing(1, &["check"]).unwrap();
    assert_prints(&migration, &apply, 1, &["[address-not-checked]", "cannot start"]);
    migration.cluster.hook.set_failing(1, &[]).unwrap();
    resolve("127.0.9.1", "");
    let occupied = TcpListener::bind(("0.0.0.0", port)).unwrap();
    assert_prints(&migration, &apply, 1, &["is in use"]);
    drop(occupied);
    assert_eq!(migration.history(), before);

    migration.rehearse();
    assert!(!migration.run(&format!("{apply} --yes"), 0).contains("[address-"));
}

#[test]
#[ignore = "soak test"]
fn lost_partition_is_repaired_by_the_printed_commands() {
    let migration = start("plan-lost-partition", Properties::new());
    let (cluster, before) = (&migration.cluster, migration.history());
    migration.admin(Tool::Topics, "--create --topic lost --partitions 1");
    cluster.hook.stop(&[1]).unwrap();
    let topic = "/kafka/brokers/topics/lost";
    cluster.znodes.replace(topic, "[1]", "[3]").unwrap();
    let state = r#"{"controller_epoch":1,"leader":-1,"version":1,"leader_epoch":1,"isr":[3]}"#;
    cluster
        .znodes
        .set(&format!("{topic}/partitions/0/state"), state)
        .unwrap();
    cluster.start_brokers().unwrap();
    let plan = cluster.plan_arguments("online", &[3000]).unwrap();
    migration.run(&format!("{plan} --metrics 127.0.0.1:{}", free_port().unwrap()), 1);
    migration.run(
        "plan --refresh plan --remove-broker 3 --accept only-copy-removed",
        0,
    );
    let file = cluster.dir.join("plan/reassignment.json");
    let reassign = format!(
        "--additional --execute --reassignment-json-file {}",
        file.display()
    );
    migration.admin(Tool::Reassign, &reassign);
    migration.admin(
        Tool::LeaderElection,
        "--election-type unclean --topic lost --partition 0",
    );

    let expected = ["submit it again", "kafka-reassign-partitions.sh"];
    assert_prints(&migration, "apply plan --hook ./hook --timeout 3s", 1, &expected);

    assert_eq!(migration.history().len(), before.len() + 2);
    migration.admin(Tool::Reassign, &reassign);
    migration.run("status plan --wait in-sync --timeout 1m", 0);
}

#[test]
#[ignore = "soak test"]
fn migration_by_apache_kafka_is_repeated_after_its_rollback() {
    let migration = start("plan-apache-attempt", Properties::new());
    let (cluster, dir) = (&migration.cluster, &migration.cluster.dir);
    migration.plan("online", "");
    fs::rename(dir.join("plan"), dir.join("attempt")).unwrap();
    let file = |id: i32| dir.join(format!("attempt/nodes/{id}/migration.properties"));
    // Only Apache Kafka's controller requires this key.
    replace(
        &file(3000),
        "node.id=",
        "sasl.enabled.mechanisms=SCRAM-SHA-512\nnode.id=",
    );
    let id = cluster.znodes.get("/kafka/cluster/id").unwrap();
    let id: serde_json::Value = serde_json::from_str(&id).unwrap();
    let format = format!(
        "format --cluster-id={} --config {}",
        id["id"].as_str().unwrap(),
        file(3000).display()
    );
    Tools::new(KAFKA_3_9)
        .unwrap()
        .call(Tool::Storage, &format)
        .unwrap();
    cluster.hook.stop(&[1]).unwrap();
    for id in [3000, 1] {
        cluster.hook.start(id, "kafka-old", &file(id)).unwrap();
    }
    migration.run("status attempt --wait dual-write --timeout 3m", 0);
    let adopt = format!("plan --broker-config {} --output plan", file(1).display());
    assert_prints(
        &migration,
        &format!("{adopt} --controllers kraft-bridge"),
        2,
        &["omit --controllers"],
    );

    for id in [1, 3000] {
        cluster.hook.stop(&[id]).unwrap();
    }
    cluster.znodes.delete("/kafka/controller").unwrap();
    cluster.start_brokers().unwrap();
    migration.admin(Tool::Topics, "--create --topic later");
    assert_prints(&migration, &adopt, 2, &["never start"]);
    assert_prints(
        &migration,
        "apply attempt --hook ./hook",
        1,
        &["error[migration-abandoned]"],
    );

    fs::rename(dir.join("data/controller"), dir.join("data/attempt")).unwrap();
    cluster.znodes.delete("/kafka/migration").unwrap();
    migration.plan("online", "");
    migration.apply();
    assert!(migration.admin(Tool::Topics, "--list").contains("later"));
}
