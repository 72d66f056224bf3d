//! Replicas that change between a broker's stop and its start.

mod peers;
mod retention;

use std::fs;

use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, Properties, Tool, Tools};

use super::assert_finding;
use crate::plan::migration::{APPLY, Migration};

const ROLLBACK: &str = "rollback plan --apply --hook ./hook --timeout 4m";
/// The effect of a failed start of Kafka 4.4.
const FORGET_STARTS: &str = r"printf '0\n0\n' >log-start-offset-checkpoint";

/// Starts a cluster whose `topics` have three segments each. The topic `trimmed` starts at offset 60.
fn start(name: &str, brokers: usize, trimmed: &str, topics: &[(&str, &str)]) -> Migration {
    let additional = Properties::new()
        .with("log.segment.bytes", 1 << 20)
        .with("replica.high.watermark.checkpoint.interval.ms", 200)
        .with("log.initial.task.delay.ms", 1000)
        .with("log.retention.check.interval.ms", 1000)
        .with("transaction.max.timeout.ms", 3_600_000)
        .with("auto.leader.rebalance.enable", false);
    let options = HookedOptions {
        min_isr: 1,
        is_populated: false,
        additional,
        ..HookedOptions::new(KAFKA_3_9, brokers)
    };
    let migration = Migration::start(name, options, &[3000]);
    let clients = &migration.cluster.clients;
    let mut calls = vec![clients.await_isr()];
    for (topic, replicas) in [("trimmed", trimmed)].iter().chain(topics) {
        calls.push(clients.witness("admin", &format!("assign {topic} {replicas}")));
        calls.push(clients.witness("admin", &format!("produce {topic} 250 10000 10")));
    }
    let file = migration.cluster.dir.join("delete.json");
    fs::write(
        &file,
        r#"{"version":1,"partitions":[{"topic":"trimmed","partition":0,"offset":60}]}"#,
    )
    .unwrap();
    calls.push(clients.admin(
        Tool::DeleteRecords,
        &format!("--offset-json-file {}", file.display()),
    ));
    Tools::new(WITNESS).unwrap().run(&calls).unwrap();

    for program in ["programs/kafka-old", "programs/kafka-new"] {
        let dir = &migration.cluster.dir;
        let once = format!(
            r#"id=$(sed -nE 's/^(broker|node)\.id=//p' "$1" | head -1)
            (cd {}; [ ! -e damage-$id ] || {{ mv damage-$id done-$id; cd data/broker-$id; sh ../../done-$id; }})"#,
            dir.display()
        );
        let launcher = fs::read_to_string(dir.join(program)).unwrap();
        migration.write_script(
            program,
            &launcher.replacen("\nexec", &format!("\n{once}\nexec"), 1),
        );
    }
    migration
}

/// Runs `script` in a broker's log directory before its next start.
fn damage(migration: &Migration, broker: i32, script: &str) {
    migration.write_script(&format!("damage-{broker}"), script);
}

/// Restarts a broker without the plan.
fn restart(migration: &Migration, broker: i32, program: &str, file: &str) {
    let cluster = &migration.cluster;
    cluster.hook.stop(&[broker]).unwrap();
    cluster
        .hook
        .start(broker, program, &cluster.dir.join(file))
        .unwrap();
    cluster.hook.wait_until_started(broker).unwrap();
    cluster.clients.wait_until_in_sync().unwrap();
}

/// Returns the command that deletes a segment. The oldest has number 1.
fn delete_segment(topic: &str, number: usize) -> String {
    format!("rm $(ls {topic}-0/*.log | sed -n '{number}s/log$/*/p')\n")
}

/// Returns the topics' records as a consumer reads them.
fn contents(migration: &Migration) -> Vec<String> {
    let call = migration.cluster.clients.witness("admin", "contents");
    Tools::new(WITNESS).unwrap().run(&[call]).unwrap()
}

/// Runs commands of `Witness.java` as a super user, and waits until all replicas are in sync.
fn witness(migration: &Migration, commands: &[&str]) {
    let clients = &migration.cluster.clients;
    let calls = commands.iter().map(|command| clients.witness("admin", command));
    let calls = Vec::from_iter(calls.chain([clients.await_isr()]));
    Tools::new(WITNESS).unwrap().run(&calls).unwrap();
}

#[track_caller]
fn assert_repaired(output: &str) {
    assert_finding(output, "[log-start-restored]", "trimmed-0");
    assert!(output.contains("no committed record") && !output.contains("data-not-checked"));
}

#[test]
#[ignore = "soak test"]
fn lost_files_are_reported_before_the_next_stop() {
    let single = ["oldest", "middle", "newest", "removed"].map(|topic| (topic, "1"));
    let topics = [&single[..], &[("follower", "2,1"), ("refilled", "2,1")]].concat();
    let migration = start("plan-replicas-lost", 2, "1,2", &topics);
    // Broker 2 becomes the controller, which restarts last.
    restart(&migration, 1, "kafka-old", "broker-1.properties");
    migration.plan("online", "");
    let segments = [("oldest", 1), ("middle", 2), ("newest", 3), ("follower", 1)];
    let script = segments
        .map(|(topic, number)| delete_segment(topic, number))
        .concat();
    damage(
        &migration,
        1,
        &format!("{script}rm -r removed-0 refilled-0/*\n{FORGET_STARTS}"),
    );

    for is_first in [true, false] {
        let output = migration.run(APPLY, 1);
        assert_finding(&output, "error[records-deleted]", "oldest-0");
        assert_finding(&output, "error[segment-lost]", "middle-0/1");
        assert_finding(&output, "error[segment-lost]", "follower-0/1");
        assert_finding(&output, "error[records-lost]", "newest-0");
        assert_finding(&output, "error[records-lost]", "removed-0");
        if is_first {
            assert_finding(&output, "warning[replica-copied]", "refilled-0");
        }
        assert!(output.contains("(started; its checks have not passed)"));
    }
    let output = migration.run("verify plan", 1);
    assert!(output.contains("follower-0/1") && output.contains("middle-0/1"));

    let output = migration.run(ROLLBACK, 1);
    assert_finding(&output, "warning[segment-lost]", "follower-0/1");
    assert!(output.contains("the data check found problems"));
    assert_eq!(migration.starts_of(2).len(), 1);

    let runs = migration.cluster.dir.join("plan/state/runs.json");
    let valid = fs::read(&runs).unwrap();
    fs::write(&runs, "").unwrap();
    assert!(migration.run(ROLLBACK, 1).contains("is unknown"));
    fs::write(&runs, valid).unwrap();
    assert!(
        migration
            .run(ROLLBACK, 1)
            .contains("the data check found problems")
    );

    let history = migration.history();
    for _ in 0..2 {
        assert_finding(&migration.run(APPLY, 1), "error[segment-lost]", "follower-0/1");
    }
    assert_eq!(migration.history(), history);
}

#[test]
#[ignore = "soak test"]
fn preferred_leader_is_stopped_before_its_loss_spreads() {
    let migration = start("plan-replicas-spread", 2, "1,2", &[("preferred", "1,2")]);
    let before = contents(&migration);
    migration.plan("online", "");
    damage(&migration, 1, &delete_segment("preferred", 1));

    for command in [APPLY, ROLLBACK] {
        assert_finding(&migration.run(command, 1), "error[segment-lost]", "preferred-0/1");
        migration.assert_running(&[1], None);
    }

    let dir = &migration.cluster.dir;
    fs::rename(dir.join("data/broker-1/preferred-0"), dir.join("preferred-0")).unwrap();
    migration.run(ROLLBACK, 0);
    migration.cluster.hook.stop(&[2]).unwrap();
    assert_eq!(contents(&migration), before);
}

#[test]
#[ignore = "soak test"]
fn purge_that_reached_one_replica_is_no_loss() {
    // Broker 1 never leads `trimmed`, so the other replicas never adopt its log start offset.
    let migration = start("plan-replicas-purge", 3, "2,3,1", &[("app-repartition", "1,2,3")]);
    migration.plan("online", "");
    // The result of DeleteRecords if the leader changes before the followers' next fetch.
    let purge = r"printf '0\n2\ntrimmed 0 70\napp-repartition 0 70\n' >log-start-offset-checkpoint";
    damage(&migration, 1, purge);

    migration.reach_confirmation("");

    migration.run("verify plan", 0);
    for (broker, start) in [(1, "trimmed 0 70"), (2, "trimmed 0 60")] {
        let file = format!("data/broker-{broker}/log-start-offset-checkpoint");
        let checkpoint = fs::read_to_string(migration.cluster.dir.join(file)).unwrap();
        assert!(checkpoint.contains(start), "{checkpoint}");
    }
}

#[test]
#[ignore = "soak test"]
fn rollback_after_a_failed_start_restores_log_start_offsets() {
    let migration = start("plan-replicas-failed-start", 1, "1", &[]);
    let before = contents(&migration);
    migration.plan("online", "");
    let (dir, program) = (&migration.cluster.dir, "programs/kafka-new");
    let launcher = fs::read_to_string(dir.join(program)).unwrap();
    let no_controller = "--override initial.broker.registration.timeout.ms=3000 \
                         --override controller.quorum.voters=3000@127.0.0.1:1";
    migration.write_script(program, &format!("{} {no_controller}\n", launcher.trim_end()));

    migration.run("apply plan --hook ./hook --timeout 90s", 1);
    let checkpoint = fs::read_to_string(dir.join("data/broker-1/log-start-offset-checkpoint")).unwrap();
    assert!(!checkpoint.contains("trimmed"));

    assert_repaired(&migration.run(ROLLBACK, 0));
    assert_eq!(contents(&migration), before);
}

#[test]
#[ignore = "soak test"]
fn outage_restores_log_start_offsets_and_verify_reads_followers() {
    let migration = start("plan-replicas-offline", 2, "1,2", &[("follower", "1,2")]);
    let before = contents(&migration);
    migration.plan("offline", "");
    for command in [ROLLBACK, &format!("{APPLY} --yes")] {
        migration.reach_confirmation("");
        damage(&migration, 1, FORGET_STARTS);
        damage(&migration, 2, FORGET_STARTS);
        assert_repaired(&migration.run(command, 0));
    }
    assert_eq!(contents(&migration), before);
    migration.run("verify plan", 0);

    // Retention leaves one empty segment.
    damage(
        &migration,
        2,
        &format!("rm follower-0/0*; touch follower-0/{:020}.log", 250),
    );
    restart(&migration, 2, "kafka-new", "plan/nodes/2/server.properties");
    assert!(migration.run("verify plan", 1).contains("follower-0/2"));
}
