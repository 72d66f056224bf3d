//! Going back by `kraft-bridge rollback`: the brokers choose a controller among themselves again, and have what was changed
//! meanwhile. And by hand, from a quorum that has lost its log.

use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::time::Duration;

use kraft_bridge_harness::churn::by_command_line;
use kraft_bridge_harness::fill::MOVING;
use kraft_bridge_harness::{DualWrite, LegacyCluster, Shutdown, Tool, Tools, fill, pause, wait_for};
use serde_json::{Value, json};

use crate::ours::{OURS, ask, serve};
use crate::rehearsing::{rolls_back, rolls_back_as_foretold, tree};
use crate::support::{DUAL_WRITE, ensemble, fresh_dir, quorum, report, verify, verify_finds_equal};

/// What a controller logs that leads a quorum without a cluster.
const GIVEN_BACK: &str = "this quorum has no cluster";
/// What Kafka's controllers log when they come upon its mark, and end.
const REFUSED: &str =
    "FeatureLevelRecord(name='back.to.zookeeper', featureLevel=1), but this controller only";
/// What stands in the way of a quorum that finds the copy of another one.
const WIPED: &str = "this one's directories were wiped";
/// Long enough for controllers to take a cluster over, if they wanted to.
const TAKEOVER: Duration = Duration::from_secs(5);
/// Longest time until something that goes on by itself is done.
const PATIENCE: Duration = Duration::from_secs(60);

/// One cluster, which is migrated again after each way back but the last.
pub(crate) fn a_cluster_goes_back_from_every_phase() {
    let legacy = LegacyCluster::start("3.9.2", &fresh_dir("going-back"), Shutdown::Controlled).unwrap();
    fill(&legacy).unwrap();
    let mut cluster = DualWrite::prepare(legacy, OURS).unwrap();
    before_the_copy_the_brokers_keep_their_controller(&mut cluster);
    brokers_go_on_in_zookeeper_mode(&mut cluster, "after-no-copy");

    cluster = migrate_again(cluster);
    by_command_line(&cluster.legacy.brokers).unwrap();
    verify_finds_equal(&cluster, DUAL_WRITE);
    every_controller_dies_on_the_way_back(&mut cluster);
    zookeeper_holds_all_that_the_log_does(&cluster);
    brokers_go_on_in_zookeeper_mode(&mut cluster, "after-0-moved");
    its_controllers_are_without_a_cluster(&mut cluster);

    cluster = migrate_again(cluster);
    a_wiped_quorum_is_refused_and_changes_nothing(&mut cluster);
    cluster.depose_quorum().unwrap();
    brokers_go_on_in_zookeeper_mode(&mut cluster, "after-the-wipe");

    for moved in [2, 3] {
        cluster = migrate_again(cluster);
        brokers_in_kraft_mode_have_to_return_first(&mut cluster, moved);
        it_goes_back_as_rehearsed(&cluster);
        zookeeper_holds_all_that_the_log_does(&cluster);
        brokers_go_on_in_zookeeper_mode(&mut cluster, &format!("after-{moved}-moved"));
    }
    it_has_the_topics_of_every_phase(&cluster);
}

/// By a new quorum, as far as dual write.
fn migrate_again(cluster: DualWrite) -> DualWrite {
    drop(cluster.kraft);
    let cluster = DualWrite::provision(cluster.legacy, OURS).unwrap();
    verify_finds_equal(&cluster, DUAL_WRITE);
    cluster
}

/// One broker runs in migration mode, and the controllers wait for the others.
fn before_the_copy_the_brokers_keep_their_controller(cluster: &mut DualWrite) {
    let first = cluster.legacy.brokers.members[0].clone();
    cluster.enlist_broker(&first).unwrap();
    wait_until(cluster, |standing| {
        standing["state"] == "PreMigration" && standing["brokersInZookeeperMode"] == json!([1, 2, 3])
    });
    let znodes = cluster.legacy.znodes();
    let role = || ["/controller", "/controller_epoch"].map(|path| znodes.get(path).unwrap());
    let before = role();
    rolls_back(cluster);
    assert_eq!(role(), before);
}

/// Kafka's own would take its empty log for the cluster, and delete every topic (KAFKA-17146).
fn a_wiped_quorum_is_refused_and_changes_nothing(cluster: &mut DualWrite) {
    cluster.kraft.stop_controllers().unwrap();
    let before = tree(cluster);
    cluster.start_new_quorum().unwrap();
    wait_until(cluster, |standing| is_in_the_way(standing, WIPED));
    pause(TAKEOVER);
    it_cannot_go_back(cluster, "PreMigration", WIPED);

    let after = tree(cluster);
    let paths = before.keys().chain(after.keys());
    let changed: BTreeSet<_> = paths
        .filter(|path| before.get(*path) != after.get(*path))
        .collect();
    assert!(changed.is_empty(), "{changed:#?}");
}

/// So many of them are restarted in KRaft mode, and in migration mode again.
fn brokers_in_kraft_mode_have_to_return_first(cluster: &mut DualWrite, count: usize) {
    let moved = cluster.legacy.brokers.members[..count].to_vec();
    for broker in &moved {
        cluster.move_broker(broker).unwrap();
    }
    create(cluster, &format!("with-{count}-moved"));
    verify_finds_equal(cluster, DUAL_WRITE);
    let ids: Vec<String> = moved.iter().map(|broker| broker.id.to_string()).collect();
    it_cannot_go_back(cluster, "Migration", &format!("KRaft mode ({})", ids.join(", ")));
    for broker in &moved {
        cluster.move_broker_back(broker).unwrap();
    }
    verify_finds_equal(cluster, DUAL_WRITE);
}

fn it_cannot_go_back(cluster: &DualWrite, state: &str, obstacle: &str) {
    let (status, standing) = ask(cluster, "rollback", &["--apply"]);
    assert_eq!((status, &standing["state"]), (1, &state.into()), "{standing:#}");
    assert!(is_in_the_way(&standing, obstacle), "{standing:#}");
}

fn is_in_the_way(standing: &Value, obstacle: &str) -> bool {
    standing["obstacles"].to_string().contains(obstacle)
}

fn it_goes_back_as_rehearsed(cluster: &DualWrite) {
    // Once the brokers have acknowledged what they host.
    wait_until(cluster, |standing| standing["obstacles"] == json!([]));
    all_replicas_are_in_sync(cluster);
    let standing = rolls_back_as_foretold(cluster);
    let next = standing["next"][0].as_str().unwrap();
    assert!(next.starts_with("restart brokers 1, 2, 3"), "{standing:#}");
}

/// Right after going back. `verify` need not say "equal" any more: the log stands still, and the brokers' controller goes on.
fn zookeeper_holds_all_that_the_log_does(cluster: &DualWrite) {
    let mut verify = verify(cluster, &ensemble(cluster), &quorum(cluster));
    let report = report(&verify.output().unwrap());
    let listed = |name: &str| report[name].as_array().unwrap().iter();
    let is_told = listed("notices").any(|notice| notice["code"] == "migration-rolled-back");
    assert!(is_told, "{report:#}");
    assert_eq!(report["notCompared"], json!([]));
    // What `verify` excuses in a log that has gone on alone would be lost here.
    for rule in ["leadership-moved-on", "producer-ids-moved-on"] {
        assert!(report["rules"].get(rule).is_none(), "{report:#}");
    }
    for difference in listed("differences") {
        assert!(has_zookeeper_moved_on(difference), "{difference:#}");
    }
}

/// Whether a controller makes this difference unasked: it elects leaders, and completes the reassignment that is under way.
fn has_zookeeper_moved_on(difference: &Value) -> bool {
    let text = |name: &str| difference[name].as_str().unwrap_or_default();
    let epoch = |side: &str| text(side).parse::<i32>().unwrap();
    match text("field") {
        "leader" | "isr" => true,
        "leader epoch" | "partition epoch" => epoch("zookeeper") > epoch("kraft"),
        "replicas" | "adding replicas" | "removing replicas" => text("entity").starts_with(MOVING),
        _ => false,
    }
}

fn it_has_the_topics_of_every_phase(cluster: &DualWrite) {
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

/// ZooKeeper does not answer when the log says that the cluster goes back: nobody can do the rest before all have died.
fn every_controller_dies_on_the_way_back(cluster: &mut DualWrite) {
    cluster.legacy.zookeeper.pause().unwrap();
    let mut rollback = Command::new(env!("CARGO_BIN_EXE_kraft-bridge"));
    rollback.args(["rollback", "--apply", &quorum(cluster)]);
    let mut rollback = rollback
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    wait_until(cluster, |standing| standing["state"] == "GoingBack");
    rollback.kill().unwrap();
    rollback.wait().unwrap();
    for controller in 0..3 {
        let kraft = &mut cluster.kraft;
        kraft
            .revive_controller(controller, Duration::ZERO, serve, "serving")
            .unwrap();
    }
    cluster.legacy.zookeeper.resume().unwrap();
    wait_until(cluster, |standing| standing["state"] == "GoneBack");
}

/// Waits until `rollback` tells that the migration stands so.
fn wait_until(cluster: &DualWrite, is_reached: impl Fn(&Value) -> bool) {
    let mut asking = Command::new(env!("CARGO_BIN_EXE_kraft-bridge"));
    asking.args(["rollback", "--json", &quorum(cluster)]);
    let reached = wait_for(PATIENCE, || {
        let output = asking.output().unwrap();
        // Nothing, while another controller takes over.
        let standing: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let told = || format!("{standing:#}\n{}", String::from_utf8_lossy(&output.stderr));
        is_reached(&standing).then_some(()).ok_or_else(told)
    });
    reached.unwrap();
}

/// Before and after they are restarted without the settings of the migration.
fn brokers_go_on_in_zookeeper_mode(cluster: &mut DualWrite, name: &str) {
    create(cluster, name);
    cluster.leave_migration(Duration::ZERO).unwrap();
    let znodes = cluster.legacy.znodes();
    let controller = znodes.get("/controller").unwrap();
    assert!(controller.contains("\"kraftControllerEpoch\":-1"), "{controller}");
    assert!(znodes.get("/migration").is_err());
    let offline = tool(cluster, Tool::Topics, "--describe --unavailable-partitions");
    assert_eq!(offline.trim(), "", "partitions without a leader");
    all_replicas_are_in_sync(cluster);
}

fn all_replicas_are_in_sync(cluster: &DualWrite) {
    let in_sync = wait_for(PATIENCE, || {
        let behind = tool(cluster, Tool::Topics, "--describe --under-replicated-partitions");
        let are_none = behind.trim().is_empty();
        are_none.then_some(()).ok_or(behind)
    });
    in_sync.unwrap();
}

/// Neither ours nor Kafka's take its log for that of a cluster.
fn its_controllers_are_without_a_cluster(cluster: &mut DualWrite) {
    let kraft = &mut cluster.kraft;
    kraft.stop_controllers().unwrap();
    kraft.start_controllers_by(serve, "serving").unwrap();
    kraft.wait_until_a_controller_logs(GIVEN_BACK, PATIENCE).unwrap();
    kraft.stop_controllers().unwrap();
    cluster.forget_zookeeper().unwrap();
    let kraft = &mut cluster.kraft;
    kraft.start_controllers().unwrap();
    kraft.wait_until_a_controller_logs(REFUSED, PATIENCE).unwrap();
}

fn create(cluster: &DualWrite, name: &str) {
    let topic = format!("--create --topic {name} --partitions 3 --replication-factor 3");
    tool(cluster, Tool::Topics, &topic);
}

fn tool(cluster: &DualWrite, tool: Tool, arguments: &str) -> String {
    let connection = cluster.legacy.brokers.connection();
    let tools = Tools::of("3.9.2").unwrap();
    tools.call(tool, &format!("{connection} {arguments}")).unwrap()
}
