//! Transactions whose partition has no leader when they end. Kafka 4.3 and 4.4 skip their markers (KAFKA-20734).

use std::time::Duration;
use std::{fs, thread};

use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{HookedOptions, Process, Properties, Tool, Tools, pause};

use super::assert_finding;
use crate::plan::migration::{APPLY, Migration};

const COORDINATOR: i32 = 1;
/// The broker with the only replica of the topic `ledger`.
const LEADER: i32 = 2;

/// Stops the coordinator after a commit that the leader has missed. Starts the leader late if the coordinator runs.
const LATE_HOOK: &str = r#"#!/bin/sh
cd "$(dirname "$0")"
case "$1 $2" in
  "stop 1")
    while [ -n "$(./hook status 2)" ]; do sleep 0.2; done
    rm -f open
    until [ -e committed ]; do sleep 0.2; done ;;
  "start 2")
    sleep 3
    while [ -n "$(./hook status 1)" ] && ! grep -q 'Kafka Server started' run/1.out; do sleep 0.2; done ;;
esac
exec ./hook "$@"
"#;

/// Starts two brokers. `coordinators` lists the replicas of the transaction log.
fn start(name: &str, version: &'static str, coordinators: &str) -> Migration {
    let options = HookedOptions {
        min_isr: 1,
        additional: Properties::new().with("transaction.max.timeout.ms", 3_600_000),
        ..HookedOptions::new(version, 2)
    };
    let migration = Migration::start(name, options, &[3000]);
    let topics = [
        format!("assign __transaction_state {coordinators};{coordinators} cleanup.policy=compact"),
        format!("assign ledger {LEADER}"),
        "assign replicated 1,2".to_owned(),
    ];
    let calls = topics.map(|command| migration.cluster.clients.witness("admin", &command));
    Tools::new(WITNESS).unwrap().run(&calls).unwrap();
    migration
}

#[test]
#[ignore = "soak test"]
fn plan_reports_a_hanging_transaction_until_it_is_aborted() {
    let migration = start("plan-hanging-transaction", KAFKA_3_9, "1");
    let cluster = &migration.cluster;
    let command = format!("commit-later ledger {}", cluster.dir.display());
    let producer = Tools::new(WITNESS)
        .unwrap()
        .command(&cluster.clients.workload("admin", &command));
    let mut producer = Process::start("producer", producer, &cluster.dir.join("producer.out")).unwrap();
    producer
        .wait_until(Duration::from_mins(2), |_| Ok(cluster.dir.join("open").exists()))
        .unwrap();
    producer.kill().unwrap();
    // The coordinator forgets the transaction.
    cluster.hook.stop(&[COORDINATOR]).unwrap();
    for index in 0..2 {
        fs::remove_dir_all(
            cluster.brokers[0]
                .log_dir
                .join(format!("__transaction_state-{index}")),
        )
        .unwrap();
    }
    cluster
        .hook
        .start(COORDINATOR, "kafka-old", &cluster.dir.join("broker-1.properties"))
        .unwrap();
    cluster.clients.wait_until_in_sync().unwrap();
    migration.plan("offline", "");

    assert_finding(
        &migration.run("preflight plan", 0),
        "warning[hanging-transaction]",
        "ledger-0",
    );

    migration.admin(
        Tool::Transactions,
        "abort --topic ledger --partition 0 --start-offset 0",
    );
    assert!(!migration.run("preflight plan", 0).contains("transaction]"));
}

#[test]
#[ignore = "soak test"]
fn exposed_transaction_blocks_both_methods() {
    let migration = start("plan-exposed-transactions", KAFKA_3_9, "1,2");
    let (dir, before) = (&migration.cluster.dir, migration.history());
    for (method, topic) in [("offline", "replicated"), ("online", "ledger")] {
        migration.plan(method, "");
        let output = during_transaction(&migration, WITNESS, topic, || {
            if method == "online" {
                assert!(migration.run("preflight plan", 1).contains("add a replica"));
            }
            let output = migration.run(&format!("{APPLY} --yes"), 1);
            fs::remove_file(dir.join("open")).unwrap();
            output
        });
        assert!(output.contains("error[transaction-in-progress]"), "{method}");
        assert_eq!(migration.history(), before, "{method}");
        fs::remove_dir_all(dir.join("plan")).unwrap();
    }
}

#[test]
#[ignore = "soak test"]
fn committed_records_survive_a_late_broker() {
    let migration = start("plan-transactions", "2.8.2", &COORDINATOR.to_string());
    let (cluster, tools) = (&migration.cluster, Tools::new(WITNESS).unwrap());
    migration.write_script("late-hook", LATE_HOOK);
    migration.plan("offline", "");

    let output = during_transaction(&migration, WITNESS, "ledger", || {
        migration.run("apply plan --hook ./late-hook --timeout 4m --yes", 0)
    });
    let calls = [
        cluster.clients.workload("admin", "abort ledger"),
        cluster.clients.witness("admin", "contents"),
    ];
    let contents = tools.run(&calls).unwrap().concat();
    assert!(contents.contains("ledger-0: 10 records"), "{contents}");
    assert!(!output.contains("hanging-transaction"), "{output}");

    restart_leaves_a_hanging_transaction(&migration);
    revert_starts_the_last_leader_first(&migration);
}

/// Commits while only the leader is down, as in a rolling restart. Every later command must report the result.
fn restart_leaves_a_hanging_transaction(migration: &Migration) {
    let cluster = &migration.cluster;
    let run = |arguments: &str, status, expected: &[&str]| {
        let output = migration.run(arguments, status);
        assert!(expected.iter().all(|text| output.contains(text)), "{expected:?}");
        assert!(!output.contains("transactions-not-checked"));
    };
    during_transaction(migration, KAFKA_NEWEST, "ledger", || {
        run("verify plan", 0, &["transaction-outcome-not-checked"]);
        run(
            "revert plan --hook ./hook --apply --yes",
            1,
            &[
                "error[revert-transaction-in-progress]",
                "revert-transactional-producer",
                "writer-of-ledger",
            ],
        );
        migration.assert_running(&[COORDINATOR, LEADER], Some("kafka-new"));
        cluster.hook.stop(&[LEADER]).unwrap();
        fs::remove_file(cluster.dir.join("open")).unwrap();
    });
    let config = cluster.dir.join(format!("plan/nodes/{LEADER}/server.properties"));
    cluster.hook.start(LEADER, "kafka-new", &config).unwrap();
    cluster.clients.wait_until_in_sync().unwrap();
    run("verify plan", 1, &["hanging-transaction", "ledger-0"]);
    run(
        "revert plan --hook ./hook",
        1,
        &["error[revert-hanging-transaction]"],
    );

    cluster.hook.stop(&[COORDINATOR, LEADER]).unwrap();
    run(
        "revert plan --hook ./hook --apply --yes --accept settings-not-checked",
        1,
        &["error[revert-hanging-transaction]", "ledger-0"],
    );
    run("revert plan --undo", 0, &[]);
    let abort = cluster.clients.admin(
        Tool::Transactions,
        "abort --topic ledger --partition 0 --start-offset 13",
    );
    Tools::new(WITNESS)
        .unwrap()
        .run(&[cluster.clients.await_isr(), abort])
        .unwrap();
}

/// Reverts with unclean leader election, while only one replica has a partition's records.
fn revert_starts_the_last_leader_first(migration: &Migration) {
    let (cluster, tools) = (&migration.cluster, Tools::new(WITNESS).unwrap());
    let witness = |command| {
        tools
            .run(&[cluster.clients.witness("admin", command)])
            .unwrap()
            .concat()
    };
    witness("assign unclean 1,2 unclean.leader.election.enable=true");
    cluster.hook.stop(&[1]).unwrap();
    witness("produce unclean 5 100 5");

    let output = migration.run(
        "revert plan --apply --yes --accept revert-unclean-election --accept settings-not-checked",
        0,
    );
    assert!(output.contains("order: 2, then 1"), "{output}");
    assert!(witness("contents").contains("unclean-0: 5 records"));
}

/// Runs `work` while a transaction of ten records is open. Removing the file `open` commits it.
fn during_transaction<T>(
    migration: &Migration,
    version: &'static str,
    topic: &str,
    work: impl FnOnce() -> T,
) -> T {
    let cluster = &migration.cluster;
    let call = cluster.clients.workload(
        "admin",
        &format!("commit-later {topic} {}", cluster.dir.display()),
    );
    let producer = thread::spawn(move || Tools::new(version).unwrap().run(&[call]).unwrap());
    while !cluster.dir.join("open").exists() {
        assert!(!producer.is_finished());
        pause(Duration::from_millis(100));
    }
    let result = work();
    producer.join().unwrap();
    result
}
