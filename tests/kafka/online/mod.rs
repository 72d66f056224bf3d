//! Online migration of a live ZooKeeper-mode cluster. kraft-bridge controllers take over and dual-write every
//! change while the brokers move to KRaft mode one by one. `verify` must find no difference at any point.
//!
//! All steps share one cluster.

mod applications;
mod bridge;
pub(crate) mod monitoring;
mod soak;
mod status;

use std::process::Command;
use std::time::Duration;

use bridge::{assert_shadow_is_equal, confirmation_token, rehearse, run_json, run_with_zk};
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{Broker, DualWrite, LegacyCluster, Shutdown, Tool, Tools, fill, wait_for};
use monitoring::{
    MONITORED, assert_dual_write_status, assert_events_logged, assert_shadow_status, serve_with_http,
};
use serde_json::{Value, json};
use status::{assert_plan_status, write_plan};

use crate::fresh_dir;
use crate::verify::by_tools;
use crate::verify::support::{DUAL_WRITE, assert_verify_equal, ensemble, quorum, report, verify};
use crate::verify::watching::VerifyWatch;
use crate::zookeeper::common::Writer;

#[test]
fn live_cluster_is_migrated_broker_by_broker() {
    let legacy = LegacyCluster::start(KAFKA_3_9, &fresh_dir("online"), Shutdown::Controlled).unwrap();
    fill(&legacy).unwrap();
    // A replica of a deleted topic, whose topic id was not on disk yet when the broker crashed.
    let replica = legacy.brokers.members[0].log_dirs[0].join("never-written-0");
    std::fs::create_dir(replica).unwrap();
    let mut cluster = DualWrite::prepare(legacy, MONITORED).unwrap();
    assert_shadow_is_equal(&mut cluster);
    assert_preflight_reports_shadow_status(&cluster);
    assert_preflight_rejects_wrong_chroot(&mut cluster);
    let [first, others @ ..] = &*cluster.legacy.brokers.members.clone() else {
        panic!("the cluster has brokers")
    };
    let plan = write_plan(&cluster);
    cluster.enable_migration(first).unwrap();
    assert_plan_status(&plan, "shadow", ["migration", "zookeeper", "zookeeper"]);
    assert_shadow_status(&cluster, &[2, 3], &[1]);
    assert_eq!(prepare_broker_blockers(&cluster, first), ["brokers-running"]);
    assert_early_kraft_broker_keeps_replicas(&mut cluster, first);
    for broker in others {
        cluster.enable_migration(broker).unwrap();
    }
    cluster.wait_for_dual_write().unwrap();
    cluster.wait_until_synced().unwrap();
    assert_verify_equal(&cluster, DUAL_WRITE);
    wait_for_broker_acks(&cluster);
    assert_dual_write_status(&cluster, &[1, 2, 3], &[]);
    assert_plan_status(&plan, "dual-write", ["migration"; 3]);
    assert_events_logged(
        &cluster,
        &["waiting", "zk_leadership_claimed", "dual_write", "parity_equal"],
    );
    by_tools::assert_no_false_differences(&cluster, Duration::from_secs(20), 1);

    by_tools::assert_tool_changes_reach_zookeeper(&cluster);
    assert_drift_is_repaired(&cluster);
    assert_rollback_blocked_by_zk_data_loss(&cluster);

    // Restart each controller, so that a new leader claims ZooKeeper and brings it in sync.
    for controller in 0..3 {
        let downtime = Duration::from_secs(1);
        cluster
            .kraft
            .kill_and_restart_controller(controller, downtime, serve_with_http)
            .unwrap();
    }
    by_tools::assert_no_false_differences(&cluster, Duration::from_secs(10), 2);

    let (status, rehearsal) = rehearse(&cluster);
    assert_eq!(
        (status, &rehearsal["verdict"]),
        (0, &"equal".into()),
        "{rehearsal:#}"
    );
    for broker in cluster.legacy.brokers.members.clone() {
        assert_finalize_blocked(&cluster, "zookeeper-mode-brokers");
        assert_eq!(prepare_broker_blockers(&cluster, &broker), [""; 0]);
        cluster.move_broker(&broker).unwrap();
        assert_verify_equal(&cluster, DUAL_WRITE);
    }
    by_tools::assert_no_false_differences(&cluster, Duration::from_secs(10), 3);

    let (status, output) = run_json(&cluster, "rollback", &[]);
    assert_eq!(
        status, 1,
        "rollback must be blocked by brokers in KRaft mode: {output:#}"
    );
    let (status, rehearsal) = rehearse(&cluster);
    assert_eq!(
        (status, &rehearsal["verdict"]),
        (1, &"equal".into()),
        "{rehearsal:#}"
    );
    let first = json!({ "broker": 1, "mode": "migration" });
    assert_eq!(
        (
            rehearsal["restarts"].as_array().unwrap().len(),
            &rehearsal["restarts"][0]
        ),
        (6, &first)
    );
    repeat_reverted_drift(&cluster);
    confirmation_token(&cluster);
    assert_dual_write_status(&cluster, &[], &[1, 2, 3]);
    assert_finalize_blocked(&cluster, "invalid-confirmation");
    applications::finalize_despite_zero_timeout(&cluster);
    assert_events_logged(&cluster, &["finalized"]);
    let topics = "--create --topic afterwards --partitions 3 --replication-factor 3";
    let connection = cluster.legacy.brokers.connection();
    let tools = Tools::new(KAFKA_3_9).unwrap();
    tools
        .call(Tool::Topics, &format!("{connection} {topics}"))
        .unwrap();
    let zk_topics = cluster.legacy.znodes().children("/brokers/topics").unwrap();
    assert!(!zk_topics.contains(&"afterwards".to_owned()));
    assert_cleanup_deletes_znodes(&cluster);
    assert_plan_status(&plan, "finalized", ["kraft"; 3]);
    let misconfigured = cluster.legacy.brokers.members[0].clone();
    let error = cluster.move_broker_back(&misconfigured).unwrap_err();
    assert!(format!("{error:#}").contains("Invalid cluster.id"), "{error:#}");
}

/// Preflight reports pending brokers without a blocker, and an invalid znode as a blocker until it is
/// deleted.
fn assert_preflight_reports_shadow_status(cluster: &DualWrite) {
    const BAD: &str = "/config/ips/broker.example.com";
    let expect_report = |status: i32, expected: &str| {
        let result = wait_for(Duration::from_secs(20), || {
            let (exit_code, report) = run_with_zk(cluster, "preflight", &["--target"]);
            let matches_expected =
                exit_code == status && report["shadow"]["waitingFor"].to_string().contains(expected);
            let is_counted = report["blockers"] == status && report["release"] == "3.9";
            (matches_expected && is_counted)
                .then_some(())
                .ok_or_else(|| format!("{report:#}"))
        });
        result.unwrap();
    };
    expect_report(
        0,
        "broker 1 is registered in ZooKeeper but not with the controllers",
    );
    let znodes = cluster.legacy.znodes();
    znodes
        .create(BAD, r#"{"version":1,"config":{"connection_creation_rate":"5"}}"#)
        .unwrap();
    expect_report(1, BAD);
    znodes.delete(BAD).unwrap();
    expect_report(0, "broker 3");
}

/// The restarted controller is a standby unless it wins an election; in both cases its chroot is reported.
fn assert_preflight_rejects_wrong_chroot(cluster: &mut DualWrite) {
    let file = cluster.kraft.controllers[2].config_file.clone();
    let correct = std::fs::read_to_string(&file).unwrap();
    let wrong = correct.replace(&cluster.legacy.connect(), &cluster.legacy.zookeeper.address);
    for (config, expected) in [(wrong, 1), (correct, 0)] {
        std::fs::write(&file, config).unwrap();
        let restarted = cluster
            .kraft
            .kill_and_restart_controller(2, Duration::ZERO, serve_with_http);
        restarted.unwrap();
        let reported = wait_for(Duration::from_mins(1), || {
            let (status, report) = run_with_zk(cluster, "preflight", &["--target"]);
            let names_chroot = report["shadow"]["waitingFor"]
                .to_string()
                .contains("has the chroot");
            (status == expected && names_chroot == (expected == 1))
                .then_some(())
                .ok_or_else(|| format!("{report:#}"))
        });
        reported.unwrap();
    }
}

/// Runs `prepare-broker` as in step 4 of the runbook, checks that its exit code matches its blockers, and
/// returns their codes.
fn prepare_broker_blockers(cluster: &DualWrite, broker: &Broker) -> Vec<String> {
    let output = Command::new(crate::PROGRAM)
        .args([
            "prepare-broker",
            "--json",
            "--from",
            &ensemble(cluster),
            "--config",
        ])
        .arg(cluster.kraft.config_file(broker))
        .output()
        .unwrap();
    let plan = report(&output);
    let findings = plan["findings"].as_array().unwrap().iter();
    let blockers = findings.filter(|finding| finding["severity"] == "blocker");
    let codes: Vec<String> = blockers
        .map(|finding| finding["code"].as_str().unwrap().to_owned())
        .collect();
    assert_eq!(
        output.status.code(),
        Some(i32::from(!codes.is_empty())),
        "{plan:#}"
    );
    codes
}

/// The log does not have the broker's topics yet, so it would treat all its replicas as strays.
fn assert_early_kraft_broker_keeps_replicas(cluster: &mut DualWrite, broker: &Broker) {
    let rejection = "Unable to register broker";
    cluster
        .move_broker_too_early(broker, rejection, Duration::from_secs(5))
        .unwrap();
    let entries = broker
        .log_dirs
        .iter()
        .flat_map(|dir| std::fs::read_dir(dir).unwrap());
    let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let strays: Vec<String> = names.filter(|name| name.ends_with("-stray")).collect();
    assert!(strays.is_empty(), "{strays:?}");
}

/// Waits until all brokers have acknowledged their control requests, including the one on which full updates
/// fail because of its replica without a topic id.
fn wait_for_broker_acks(cluster: &DualWrite) {
    let acked = wait_for(Duration::from_secs(30), || {
        let (_, output) = run_json(cluster, "finalize", &[]);
        let acked = output["brokersPendingAck"] == json!([]);
        acked.then_some(()).ok_or_else(|| format!("{output:#}"))
    });
    acked.unwrap();
}

fn assert_cleanup_deletes_znodes(cluster: &DualWrite) {
    let znodes = cluster.legacy.znodes();
    znodes.create("/config/mine", "").unwrap();
    let cleanup = |options: &[&str]| run_with_zk(cluster, "cleanup", options);
    let (status, preview) = cleanup(&[]);
    let cluster_id = preview["clusterId"].as_str().unwrap();
    assert_eq!(
        (status, &preview["kept"]),
        (0, &json!(["/config/mine"])),
        "{preview:#}"
    );
    let (status, rejected) = cleanup(&["--apply", "--confirm", "please"]);
    assert_eq!((status, &rejected["deleted"]), (1, &false.into()), "{rejected:#}");
    let _watcher = Writer::open(&cluster.legacy.zookeeper.address);
    for options in [&[][..], &["--apply", "--confirm", cluster_id]] {
        let (status, blocked) = cleanup(options);
        assert_eq!(
            (status, &blocked["findings"][0]["code"]),
            (1, &"zookeeper-in-use".into()),
            "{blocked:#}"
        );
    }
    let (status, done) = cleanup(&[
        "--apply",
        "--confirm",
        cluster_id,
        "--accept=zookeeper-in-use@127.0.0.1",
    ]);
    assert_eq!((status, &done["deleted"]), (0, &true.into()), "{done:#}");
    assert_eq!(znodes.children("/").unwrap(), ["config"]);
    assert_eq!(znodes.children("/config").unwrap(), ["mine"]);

    let output = verify(cluster, &ensemble(cluster), &quorum(cluster))
        .output()
        .unwrap();
    let text = format!("{output:?}");
    assert_eq!(output.status.code(), Some(2), "{text}");
    assert!(text.contains("contains no Kafka cluster"), "{text}");
}

/// Asserts that `finalize` with an invalid confirmation token fails with this blocker code.
fn assert_finalize_blocked(cluster: &DualWrite, blocker: &str) {
    let (status, output) = run_json(cluster, "finalize", &["--apply", "--confirm", "please"]);
    assert_eq!((status, &output["state"]), (1, &"Migration".into()), "{output:#}");
    assert!(output["blockers"].to_string().contains(blocker), "{output:#}");
}

/// Dual write repairs a znode that was changed externally. Kafka's own migration does not detect that.
fn assert_drift_is_repaired(cluster: &DualWrite) {
    let znodes = cluster.legacy.znodes();
    let path = "/config/topics/ledger";
    let before = znodes.get(path).unwrap();
    znodes.set(path, r#"{"version":1,"config":{}}"#).unwrap();
    let mut watch = VerifyWatch::start(&mut verify(cluster, &ensemble(cluster), &quorum(cluster)));
    while watch.next_full_pass()["verdict"] != "equal" {}
    let json = |text: &str| serde_json::from_str::<Value>(text).unwrap();
    assert_eq!(json(&znodes.get(path).unwrap()), json(&before));
}

/// The reverted change blocks the finalization even after each controller has restarted, until KRaft has it.
fn repeat_reverted_drift(cluster: &DualWrite) {
    const REPEAT: &str =
        "--alter --entity-type topics --entity-name ledger --delete-config min.insync.replicas";
    let (status, output) = run_json(cluster, "finalize", &[]);
    assert_eq!(status, 1, "{output:#}");
    assert!(output["findings"].to_string().contains(REPEAT), "{output:#}");
    let connection = cluster.legacy.brokers.connection();
    let tools = Tools::new(KAFKA_3_9).unwrap();
    tools
        .call(Tool::Configs, &format!("{connection} {REPEAT}"))
        .unwrap();
}

/// A ZooKeeper restored from an old backup has no `/migration`, so the log may be the only copy of the
/// cluster.
fn assert_rollback_blocked_by_zk_data_loss(cluster: &DualWrite) {
    let znodes = cluster.legacy.znodes();
    let progress = znodes.get("/migration").unwrap();
    znodes.delete("/migration").unwrap();
    // The active controller notices on its next write.
    znodes
        .set("/config/topics/ledger", r#"{"version":1,"config":{}}"#)
        .unwrap();
    let reported = wait_for(Duration::from_secs(30), || {
        let (_, output) = run_json(cluster, "rollback", &[]);
        let blockers = output["blockers"].to_string();
        let reported = blockers.contains("migration-znode-missing");
        reported.then_some(()).ok_or(blockers)
    });
    reported.unwrap();
    let (status, output) = run_json(cluster, "rollback", &["--apply"]);
    assert_eq!((status, &output["state"]), (1, &"Migration".into()), "{output:#}");
    znodes.create("/migration", &progress).unwrap();
    assert_verify_equal(cluster, DUAL_WRITE);
}
