//! Mishaps around a restart that concern no replica: in a key store, on the plan's disk, in ZooKeeper and in a host's file.

use std::fs;
use std::process::{Command, Stdio};
use std::time::Duration;

use kraft_bridge_harness::clock::pause;
use kraft_bridge_harness::hooked::config::{KEY_PASSWORD, STORE_PASSWORD};
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, keystore};

use super::{assert_contains, assert_finding};
use crate::PROGRAM;
use crate::plan::migration::{APPLY, Migration, assert_no_loss};

/// `apply` with the hook of [`after_next_stop`].
const APPLY_WITH_MISHAP: &str = "apply plan --hook ./mishap-hook";

fn start(name: &str) -> Migration {
    let options = HookedOptions {
        min_isr: 1,
        ..HookedOptions::new(KAFKA_3_9, 2)
    };
    let migration = Migration::start(name, options, &[3000]);
    migration.cluster.hook.use_host_files().unwrap();
    migration.plan("online", "");
    migration
}

/// Makes `mishap-hook` run `script` once, after the next stop of a node.
fn after_next_stop(migration: &Migration, script: &str) {
    migration.write_script("mishap", script);
    let once = r#"[ "$1" != stop ] || [ ! -e mishap ] || { mv mishap done; sh done; }"#;
    migration.write_script(
        "mishap-hook",
        &format!("#!/bin/sh\n./hook \"$@\" || exit\n{once}\n"),
    );
}

/// Returns the brokers that have been stopped so far, in order.
fn stopped(migration: &Migration) -> Vec<i32> {
    let rounds = migration.cluster.hook.rounds(&[1, 2]).unwrap();
    rounds.into_iter().flatten().collect()
}

#[test]
#[ignore = "soak test"]
fn key_store_that_clients_reject_stops_the_first_restart() {
    let migration = start("plan-mishaps-key-store");
    let (cluster, store) = (&migration.cluster, migration.cluster.dir.join("keystore.jks"));
    let load = cluster.clients.start_plain_load().unwrap();
    let trusted = fs::read(&store).unwrap();
    keystore::create_for_localhost(&cluster.dir.join("other.jks"), STORE_PASSWORD, KEY_PASSWORD).unwrap();
    fs::rename(cluster.dir.join("other.jks"), &store).unwrap();

    for _ in 0..2 {
        assert_finding(&migration.run(APPLY, 1), "error[listener-changed]", "EXTERNAL");
        assert_eq!(stopped(&migration).len(), 1);
    }

    fs::write(&store, trusted).unwrap();
    cluster.hook.stop(&stopped(&migration)).unwrap();
    migration.reach_confirmation("");
    cluster.clients.check_unchanged().unwrap();
    assert_no_loss(load);
}

/// Needs root, for a tmpfs in a mount namespace.
#[test]
#[ignore = "soak test"]
fn full_plan_disk_names_the_stopped_broker() {
    let migration = start("plan-mishaps-full-disk");
    after_next_stop(&migration, "cat /dev/zero >plan/filler || true");
    let script = format!(
        "set -e; mv plan saved; mkdir plan; mount -t tmpfs -o size=8m,mode=700 tmpfs plan; cp -a saved/. plan
        '{PROGRAM}' {APPLY_WITH_MISHAP} --watch 6s --interval 0s >output 2>&1 || echo $? >status
        rm plan/filler; cp -a plan freed"
    );
    let dir = &migration.cluster.dir;
    let mut command = Command::new("unshare");
    command.args(["--mount", "sh", "-c", &script]).current_dir(dir);
    assert!(command.stdin(Stdio::null()).status().unwrap().success());
    fs::rename(dir.join("freed"), dir.join("plan")).unwrap();

    let (output, broker) = (
        fs::read_to_string(dir.join("output")).unwrap(),
        stopped(&migration)[0],
    );
    println!("{output}");
    migration.assert_running(&[broker], None);
    assert_contains(&output, "No space left on device");
    let last_lines = &output[output.rfind("not ready").unwrap()..];
    assert_contains(last_lines, &format!("node {broker} on 127.0.0.1 (DOWN"));

    let advice = last_lines.split('`').nth(1).unwrap();
    let output = migration.run(advice.strip_prefix("kraft-bridge ").unwrap(), 1);
    assert_contains(&output, "paused at the last point of rollback");
    migration.cluster.clients.check_unchanged().unwrap();
}

#[test]
#[ignore = "soak test"]
fn zookeeper_outage_is_named_and_leaves_no_stale_error() {
    let mut migration = start("plan-mishaps-zookeeper");
    migration.run(&format!("{APPLY} --limit 2"), 1);
    migration.run("status plan --wait dual-write --timeout 2m", 0);
    // ZooKeeper fails between a broker's start in KRaft mode and its return to the ISRs.
    after_next_stop(
        &migration,
        "touch waiting; while [ -e waiting ]; do sleep 0.1; done",
    );
    let waiting = migration.cluster.dir.join("waiting");
    let mut command = migration
        .cluster
        .command(&format!("{APPLY_WITH_MISHAP} --timeout 60s"));
    let piped = command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut apply = piped.spawn().unwrap();
    while !waiting.exists() && apply.try_wait().unwrap().is_none() {
        pause(Duration::from_millis(100));
    }
    migration.cluster.zookeeper.pause().unwrap();
    fs::remove_file(waiting).unwrap();

    let output = apply.wait_with_output().unwrap();
    let output = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    println!("{output}");
    assert_finding(&output, "timed out", "ZooKeeper does not respond");

    migration.cluster.zookeeper.resume().unwrap();
    let output = migration.run("apply plan --hook ./hook --timeout 60s", 1);
    assert_contains(&output, "paused at the last point of rollback");
    migration.cluster.clients.check_unchanged().unwrap();
}

#[test]
#[ignore = "soak test"]
fn edit_on_a_host_is_named_before_the_point_of_no_return() {
    let migration = start("plan-mishaps-host-file");
    migration.reach_confirmation("");
    let file = migration.cluster.hook.host_file(1);
    fs::write(
        &file,
        fs::read_to_string(&file).unwrap() + "log.retention.ms=8640000000\n",
    )
    .unwrap();

    for command in ["finalize plan --hook ./hook", APPLY] {
        assert_finding(
            &migration.try_run(command).1,
            "[file-not-in-effect]",
            "log.retention.ms",
        );
    }

    let hook = &migration.cluster.hook;
    hook.stop(&[1]).unwrap();
    hook.start(1, "kafka-new", &file).unwrap();
    hook.wait_until_started(1).unwrap();
    migration.run("plan --refresh plan", 0);
    assert!(!migration.apply().contains("do NOT deploy"));
    let planned = migration.cluster.dir.join("plan/nodes/1/server.properties");
    assert_contains(
        &fs::read_to_string(planned).unwrap(),
        "log.retention.ms=8640000000",
    );
    migration.assert_complete();
}
