//! Failures in the stop without a controller: of `apply` at each point, and of a broker's host.

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, Load, Process};
use kraft_bridge_migration::zk::STOP_CONTROLLER;
use zookeeper_client::Permission;

use super::assert_contains;
use crate::plan::migration::{Migration, assert_no_loss};
use crate::zookeeper::common::Writer;

const APPLY: &str = "apply plan --hook ./skewed-hook --timeout 4m";
const CRASHING_APPLY: &str = "apply plan --hook ./crashing-hook --yes";
const ROLLBACK: &str = "rollback plan --apply --hook ./hook";
const TRUNCATED: &str = "error[replica-truncated]: the in-sync replica on broker 2 ends at offset 0";
const TIMEOUT: Duration = Duration::from_mins(3);
/// Broker 1 exits first and starts first, so that it would be elected without the last records of the others. While the
/// file `hold` exists, a stop waits, and then fails without a signal.
const SKEWED_HOOK: &str = r#"#!/bin/sh
if [ "$1" = stop ] && [ -e hold ]; then
  touch held
  while [ -e hold ]; do sleep 0.1; done
  exit 1
fi
case "$1 $2" in "stop "[23]) sleep 2 ;; "start "[23]) sleep 8 ;; esac
exec ./hook "$@"
"#;

#[test]
#[ignore = "soak test"]
fn killed_stop_loses_no_record_from_3_9() {
    kill_at_each_point("plan-stop-3.9", KAFKA_3_9);
}

#[test]
#[ignore = "soak test"]
fn killed_stop_loses_no_record_from_2_8() {
    kill_at_each_point("plan-stop-2.8", "2.8.2");
}

#[test]
#[ignore = "soak test"]
fn leader_whose_host_crashes_in_the_stop_is_not_started() {
    let migration = start_with_crashing_hook("plan-stop-crash", "");
    let mut load = migration.cluster.clients.start_plain_load().unwrap();

    for command in [ROLLBACK, "apply plan --hook ./hook --yes"] {
        assert_contains(&migration.run(CRASHING_APPLY, 1), TRUNCATED);
        let output = migration.run(command, 1);

        assert_contains(&output, TRUNCATED);
        migration.assert_running(&[1, 2, 3], None);
        copy_replica_as_printed(&migration, &output);
        migration.run(command, 0);
        load.wait_for_acknowledgement().unwrap();
    }

    assert_no_loss(load);
    migration.assert_complete();
}

#[test]
#[ignore = "soak test"]
fn crashed_leader_is_not_started_beside_running_followers() {
    let migration = start_with_crashing_hook(
        "plan-stop-partial",
        r#"case "$1 $2" in "stop "[13]) exit 1 ;; esac"#,
    );
    let mut load = migration.cluster.clients.start_plain_load().unwrap();
    migration.run(CRASHING_APPLY, 1);

    let output = migration.run(ROLLBACK, 1);

    assert_contains(&output, TRUNCATED);
    assert_contains(&migration.run("status plan", 0), "\noffline ");
    let replica = copy_replica_as_printed(&migration, &output);
    let segment = replica.join("00000000000000000000.log");
    let mut bytes = fs::read(&segment).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(&segment, bytes).unwrap();
    assert_contains(&migration.run(ROLLBACK, 1), "error[replica-truncated]");
    fs::remove_dir_all(&replica).unwrap();
    assert_contains(&migration.run(ROLLBACK, 1), TRUNCATED);
    migration.assert_running(&[2], None);
    migration.assert_running(&[1, 3], Some("kafka-old"));

    fs::create_dir(&replica).unwrap();
    copy_replica_as_printed(&migration, &output);
    migration.run(ROLLBACK, 0);
    load.wait_for_acknowledgement().unwrap();
    assert_no_loss(load);
}

/// Writes an offline plan, and a hook that begins with the line `first`. After its stop, broker 2 looks as if its host had
/// crashed before it flushed any record.
fn start_with_crashing_hook(name: &str, first: &str) -> Migration {
    let migration = Migration::start(name, HookedOptions::new(KAFKA_3_9, 3), &[3000]);
    let crash = format!(
        "cd {} && rm -f .kafka_cleanshutdown replication-offset-checkpoint && truncate -s 0 events-*/*.log",
        migration.cluster.brokers[1].log_dir.display()
    );
    let script =
        format!("#!/bin/sh\n{first}\n./hook \"$@\" || exit\n[ \"$1 $2\" != 'stop 2' ] || {{ {crash}; }}\n");
    migration.write_script("crashing-hook", &script);
    migration.plan("offline", "");
    migration
}

/// Follows the fix of `replica-truncated` for broker 2, and returns the replica's directory.
fn copy_replica_as_printed(migration: &Migration, output: &str) -> PathBuf {
    let log_dir = |broker: &str| &migration.cluster.brokers[broker.parse::<usize>().unwrap() - 1].log_dir;
    let after = |text: &str| &output.split_once(text).unwrap().1[..1];
    let partition = format!("events-{}", after("Replace its directory events-"));
    fs::remove_dir_all(log_dir("2").join(&partition)).unwrap();
    let mut copy = Command::new("cp");
    copy.arg("-a")
        .arg(log_dir(after("a copy from broker ")).join(&partition));
    assert!(copy.arg(log_dir("2")).status().unwrap().success());
    log_dir("2").join(partition)
}

fn kill_at_each_point(name: &str, version: &'static str) {
    let migration = Migration::start(name, HookedOptions::new(version, 3), &[3000]);
    let (cluster, clients) = (&migration.cluster, &migration.cluster.clients);
    migration.write_script("skewed-hook", SKEWED_HOOK);
    migration.plan("offline", "");
    let servers = clients.bootstrap_servers("alice");
    let mut load = Load::start_with_acks_1(&servers, &clients.file("alice"), "events", &cluster.dir).unwrap();
    let is_claimed = || {
        let controller = cluster.znodes.get("/kafka/controller");
        controller.is_ok_and(|znode| znode.contains(&STOP_CONTROLLER.to_string()))
    };

    let (zookeeper, epoch) = (
        Writer::open(&cluster.zookeeper.address),
        "/kafka/controller_epoch",
    );
    zookeeper.permit(epoch, Permission::READ);
    let output = kill_before_signals(&migration);
    assert_contains(&output, "the outage will be 10 to 15 seconds longer");
    assert_contains(&output, "access is denied");
    assert!(!is_claimed());
    zookeeper.permit(epoch, Permission::ALL);

    // No further run is needed for a healthy cluster.
    kill_before_signals(&migration);
    assert!(is_claimed());
    load.wait_for_acknowledgement().unwrap();
    migration.run("status plan --wait in-sync --timeout 2m", 0);
    assert!(!is_claimed());

    kill_after_signals(&migration);
    migration.run("rollback plan --apply --hook ./skewed-hook", 0);
    load.wait_for_acknowledgement().unwrap();

    kill_after_signals(&migration);
    assert_contains(&migration.run(APPLY, 1), "paused at the last point of rollback");
    migration.run(&format!("{APPLY} --yes"), 0);

    assert_no_loss(load);
    migration.assert_complete();
}

/// Returns the output of the run.
fn kill_before_signals(migration: &Migration) -> String {
    let [hold, held] = ["hold", "held"].map(|name| migration.cluster.dir.join(name));
    fs::write(&hold, "").unwrap();
    let output = kill_when(migration, || held.exists());
    for file in [hold, held] {
        fs::remove_file(file).unwrap();
    }
    output
}

fn kill_after_signals(migration: &Migration) {
    let before = migration.history().len();
    kill_when(migration, || migration.history().len() == before + 3);
}

fn kill_when(migration: &Migration, is_due: impl Fn() -> bool) -> String {
    let cluster = &migration.cluster;
    let mut apply = Process::start("apply", cluster.command(APPLY), &cluster.dir.join("apply.out")).unwrap();
    apply.wait_until(TIMEOUT, |_| Ok(is_due())).unwrap();
    let output = apply.output().unwrap();
    apply.kill().unwrap();
    println!("$ kraft-bridge {APPLY}\n{output}(killed)\n");
    output
}
