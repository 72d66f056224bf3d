//! After `kraft-bridge rollback`, the brokers elect a controller again and keep the changes made during the
//! migration. Also covers manual rollback after the quorum has lost its log.

use std::collections::BTreeSet;
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::churn::with_cli_tools;
use kraft_bridge_harness::fill::REASSIGNED_TOPIC;
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{
    DualWrite, LegacyCluster, Migrator, Shutdown, Tool, Tools, fill, pause, wait_for,
};
use serde_json::{Value, json};

use super::rehearsal::{roll_back, roll_back_as_predicted, tree};
use crate::online::bridge::{BRIDGE, run_json};
use crate::verify::support::{DUAL_WRITE, assert_verify_equal, ensemble, quorum, report, verify};
use crate::{fresh_dir, serve};

/// Message logged by the leader of a quorum that was rolled back.
const ROLLED_BACK_MESSAGE: &str = "The cluster was rolled back to ZooKeeper, and this quorum no longer";
/// Message with which Kafka's controllers exit when they replay the rollback marker.
const KAFKA_EXIT_MESSAGE: &str =
    "FeatureLevelRecord(name='back.to.zookeeper', featureLevel=1), but this controller only";
/// Blocker of a quorum that finds another quorum's migration in ZooKeeper.
const WIPED_BLOCKER: &str = "this quorum's directories were wiped";
/// Long enough for the controllers to take over the cluster if they were going to.
const TAKEOVER_TIME: Duration = Duration::from_secs(5);
/// Timeout for background progress.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Controllers whose log does not grow while the cluster is idle.
const WITHOUT_NO_OPS: Migrator = Migrator {
    settings: &[("metadata.max.idle.interval.ms", "0")],
    ..BRIDGE
};

/// Rolls one cluster back from every phase, migrating it again in between.
pub(crate) fn roll_back_from_every_phase() {
    let legacy = LegacyCluster::start(KAFKA_3_9, &fresh_dir("rollback"), Shutdown::Controlled).unwrap();
    fill(&legacy).unwrap();
    let mut cluster = DualWrite::prepare(legacy, BRIDGE).unwrap();
    roll_back_before_dual_write(&mut cluster);
    assert_zookeeper_mode_works(&mut cluster, "after-no-copy");

    cluster = migrate_again(cluster, WITHOUT_NO_OPS);
    with_cli_tools(&cluster.legacy.brokers).unwrap();
    assert_verify_equal(&cluster, DUAL_WRITE);
    kill_controllers_during_rollback(&mut cluster);
    assert_zookeeper_is_complete(&cluster);
    assert_zookeeper_mode_works(&mut cluster, "after-0-moved");
    assert_rolled_back_log_is_unusable(&mut cluster);

    cluster = migrate_again(cluster, BRIDGE);
    assert_wiped_quorum_changes_nothing(&mut cluster);
    let znodes = cluster.legacy.znodes();
    znodes.delete("/migration").unwrap();
    // The new quorum deletes this one too, but only if its epoch supersedes that of the claim.
    if let Err(error) = znodes.delete("/controller") {
        assert!(
            format!("{error:#}").contains("NoNode for /controller"),
            "{error:#}"
        );
    }
    assert_zookeeper_mode_works(&mut cluster, "after-the-wipe");

    for moved in [2, 3] {
        cluster = migrate_again(cluster, BRIDGE);
        assert_kraft_brokers_block_rollback(&mut cluster, moved);
        rehearse_and_roll_back(&cluster);
        assert_zookeeper_is_complete(&cluster);
        assert_zookeeper_mode_works(&mut cluster, &format!("after-{moved}-moved"));
    }
    assert_topics_of_every_phase_exist(&cluster);
}

/// Migrates the cluster to dual write with a new quorum.
fn migrate_again(cluster: DualWrite, migrator: Migrator) -> DualWrite {
    drop(cluster.kraft);
    let cluster = DualWrite::provision(cluster.legacy, migrator).unwrap();
    assert_verify_equal(&cluster, DUAL_WRITE);
    cluster
}

/// Rolls back while only one broker is in migration mode. The ZooKeeper controller must not change.
fn roll_back_before_dual_write(cluster: &mut DualWrite) {
    let first = cluster.legacy.brokers.members[0].clone();
    cluster.enable_migration(&first).unwrap();
    wait_until(cluster, |json| {
        json["state"] == "PreMigration" && json["brokersInZookeeperMode"] == json!([1, 2, 3])
    });
    let znodes = cluster.legacy.znodes();
    let controller_znodes = || ["/controller", "/controller_epoch"].map(|path| znodes.get(path).unwrap());
    let before = controller_znodes();
    roll_back(cluster);
    assert_eq!(controller_znodes(), before);
}

/// Kafka's own controller would treat its empty log as the cluster and delete every topic (KAFKA-17146).
fn assert_wiped_quorum_changes_nothing(cluster: &mut DualWrite) {
    cluster.kraft.stop_controllers().unwrap();
    let before = tree(cluster);
    cluster.start_new_quorum().unwrap();
    wait_until(cluster, |json| has_blocker(json, WIPED_BLOCKER));
    pause(TAKEOVER_TIME);
    assert_rollback_blocked(cluster, "PreMigration", WIPED_BLOCKER);

    let after = tree(cluster);
    let paths = before.keys().chain(after.keys());
    let changed: BTreeSet<_> = paths
        .filter(|path| before.get(*path) != after.get(*path))
        .collect();
    assert!(changed.is_empty(), "{changed:#?}");
}

/// Moves `count` brokers to KRaft mode, asserts that they block rollback, and moves them back.
fn assert_kraft_brokers_block_rollback(cluster: &mut DualWrite, count: usize) {
    let moved = cluster.legacy.brokers.members[..count].to_vec();
    for broker in &moved {
        cluster.move_broker(broker).unwrap();
    }
    create(cluster, &format!("with-{count}-moved"));
    assert_verify_equal(cluster, DUAL_WRITE);
    let ids: Vec<String> = moved.iter().map(|broker| broker.id.to_string()).collect();
    assert_rollback_blocked(cluster, "Migration", &format!(r#""brokers":[{}]"#, ids.join(",")));
    for broker in &moved {
        cluster.move_broker_back(broker).unwrap();
    }
    assert_verify_equal(cluster, DUAL_WRITE);
}

fn assert_rollback_blocked(cluster: &DualWrite, state: &str, blocker: &str) {
    let (status, json) = run_json(cluster, "rollback", &["--apply"]);
    assert_eq!((status, &json["state"]), (1, &state.into()), "{json:#}");
    assert!(has_blocker(&json, blocker), "{json:#}");
}

fn has_blocker(json: &Value, blocker: &str) -> bool {
    json["blockers"].to_string().contains(blocker)
}

fn rehearse_and_roll_back(cluster: &DualWrite) {
    // Wait until the brokers have acknowledged their control requests.
    wait_until(cluster, |json| json["blockers"] == json!([]));
    wait_for_full_isr(cluster);
    let json = roll_back_as_predicted(cluster);
    let next = json["nextSteps"][0].as_str().unwrap();
    assert!(next.starts_with("restart brokers 1, 2, 3"), "{json:#}");
}

/// Asserts that a rollback lost nothing. `verify` may report differences, because the log is frozen while the
/// ZooKeeper controller continues.
fn assert_zookeeper_is_complete(cluster: &DualWrite) {
    let mut verify = verify(cluster, &ensemble(cluster), &quorum(cluster));
    let report = report(&verify.output().unwrap());
    let listed = |name: &str| report[name].as_array().unwrap().iter();
    let has_notice = listed("notices").any(|notice| notice["code"] == "migration-rolled-back");
    assert!(has_notice, "{report:#}");
    assert_eq!(report["notCompared"], json!([]));
    // These rules excuse a log that is ahead of ZooKeeper, which would be data loss here.
    for rule in ["leadership-advanced", "producer-ids-advanced"] {
        assert!(report["rules"].get(rule).is_none(), "{report:#}");
    }
    for difference in listed("differences") {
        assert!(has_zookeeper_moved_on(difference), "{difference:#}");
    }
}

/// Returns true if the ZooKeeper controller caused the difference, by an election or the pending
/// reassignment.
fn has_zookeeper_moved_on(difference: &Value) -> bool {
    let text = |name: &str| difference[name].as_str().unwrap_or_default();
    let epoch = |side: &str| text(side).parse::<i32>().unwrap();
    match text("field") {
        "leader" | "isr" => true,
        "leader epoch" | "partition epoch" => epoch("zookeeper") > epoch("kraft"),
        "replicas" | "adding replicas" | "removing replicas" => text("entity").starts_with(REASSIGNED_TOPIC),
        _ => false,
    }
}

fn assert_topics_of_every_phase_exist(cluster: &DualWrite) {
    let topics = tool(cluster, Tool::Topics, "--list");
    for name in [
        "after-no-copy",
        "by-hand",
        "after-0-moved",
        "after-the-wipe",
        "with-2-moved",
        "after-2-moved",
        "with-3-moved",
        "after-3-moved",
    ] {
        assert!(
            topics.lines().any(|topic| topic == name),
            "{name} is not in {topics}"
        );
    }
}

/// Pauses ZooKeeper during the rollback, so that it can only complete after every controller was killed.
fn kill_controllers_during_rollback(cluster: &mut DualWrite) {
    // The rollback does not start if a blocker remains, or if ZooKeeper lacks any record: an ISR change, or
    // even a no-op.
    wait_for_full_isr(cluster);
    wait_until(cluster, |json| json["blockers"] == json!([]));
    cluster.wait_until_synced().unwrap();
    cluster.legacy.zookeeper.pause().unwrap();
    let mut rollback = Command::new(crate::PROGRAM);
    rollback.args(["rollback", "--apply", &quorum(cluster)]);
    let mut rollback = rollback.spawn().unwrap();
    wait_until(cluster, |json| json["state"] == "RollingBack");
    rollback.kill().unwrap();
    rollback.wait().unwrap();
    for controller in 0..3 {
        let kraft = &mut cluster.kraft;
        kraft
            .kill_and_restart_controller(controller, Duration::ZERO, serve)
            .unwrap();
    }
    cluster.legacy.zookeeper.resume().unwrap();
    wait_until(cluster, |json| json["state"] == "RolledBack");
}

/// Waits until the output of `rollback` satisfies `is_reached`.
fn wait_until(cluster: &DualWrite, is_reached: impl Fn(&Value) -> bool) {
    let mut command = Command::new(crate::PROGRAM);
    command.args(["rollback", "--json", &quorum(cluster)]);
    let reached = wait_for(TIMEOUT, || {
        let output = command.output().unwrap();
        // The output is empty during a failover.
        let json: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let describe = || format!("{json:#}\n{}", String::from_utf8_lossy(&output.stderr));
        is_reached(&json).then_some(()).ok_or_else(describe)
    });
    reached.unwrap();
}

/// Asserts that the brokers work before and after they are restarted without migration settings.
fn assert_zookeeper_mode_works(cluster: &mut DualWrite, name: &str) {
    create(cluster, name);
    cluster.leave_migration(Duration::ZERO).unwrap();
    let znodes = cluster.legacy.znodes();
    let controller = znodes.get("/controller").unwrap();
    assert!(controller.contains("\"kraftControllerEpoch\":-1"), "{controller}");
    assert!(znodes.get("/migration").is_err());
    let offline = tool(cluster, Tool::Topics, "--describe --unavailable-partitions");
    assert_eq!(offline.trim(), "", "partitions without a leader");
    wait_for_full_isr(cluster);
}

fn wait_for_full_isr(cluster: &DualWrite) {
    let in_sync = wait_for(TIMEOUT, || {
        let lagging = tool(cluster, Tool::Topics, "--describe --under-replicated-partitions");
        let is_empty = lagging.trim().is_empty();
        is_empty.then_some(()).ok_or(lagging)
    });
    in_sync.unwrap();
}

/// Asserts that neither kraft-bridge nor Kafka serves a cluster from the rolled-back log.
fn assert_rolled_back_log_is_unusable(cluster: &mut DualWrite) {
    let kraft = &mut cluster.kraft;
    kraft.stop_controllers().unwrap();
    kraft.start_controllers_with(serve).unwrap();
    kraft
        .wait_for_controller_log(ROLLED_BACK_MESSAGE, TIMEOUT)
        .unwrap();
    kraft.stop_controllers().unwrap();
    cluster.remove_zk_settings().unwrap();
    let kraft = &mut cluster.kraft;
    kraft.start_controllers().unwrap();
    kraft
        .wait_for_controller_log(KAFKA_EXIT_MESSAGE, TIMEOUT)
        .unwrap();
}

fn create(cluster: &DualWrite, name: &str) {
    let topic = format!("--create --topic {name} --partitions 3 --replication-factor 3");
    tool(cluster, Tool::Topics, &topic);
}

fn tool(cluster: &DualWrite, tool: Tool, arguments: &str) -> String {
    let connection = cluster.legacy.brokers.connection();
    let tools = Tools::new(KAFKA_3_9).unwrap();
    tools.call(tool, &format!("{connection} {arguments}")).unwrap()
}
