//! A cluster in ZooKeeper mode that is migrated by our controllers while its brokers go on: ours become its controllers, write
//! every change to both stores, and its brokers change over one by one. `verify` finds no difference all along.
//!
//! The servers are started once, for all of it.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

#[path = "../verify_dual_write/by_tools.rs"]
mod by_tools;
mod looking;
mod ours;
#[path = "../verify_dual_write/support.rs"]
mod support;
#[path = "../verify_dual_write/watching.rs"]
mod watching;

use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::{Broker, DualWrite, LegacyCluster, Shutdown, Tool, Tools, fill, wait_for};
use looking::{LOOKED_AT, dual_write_is_shown, events_were_logged, serve_openly};
use ours::{ask, ask_of_both, finalize, rehearse, the_shadow_is_equal, word_to_finalize};
use serde_json::{Value, json};
use support::{DUAL_WRITE, ensemble, fresh_dir, quorum, report, verify, verify_finds_equal};
use watching::Watching;

#[test]
fn a_running_cluster_is_migrated_broker_by_broker() {
    let legacy = LegacyCluster::start("3.9.2", &fresh_dir("cluster"), Shutdown::Controlled).unwrap();
    fill(&legacy).unwrap();
    // Of a topic that was deleted, and whose id was not on the disk yet when the broker died.
    let replica = legacy.brokers.members[0].log_dirs[0].join("never-written-0");
    std::fs::create_dir(replica).unwrap();
    let mut cluster = DualWrite::prepare(legacy, LOOKED_AT).unwrap();
    the_shadow_is_equal(&mut cluster);
    preflight_tells_what_the_shadow_waits_for(&cluster);
    preflight_rejects_one_controller_with_another_chroot(&mut cluster);
    let [first, others @ ..] = &*cluster.legacy.brokers.members.clone() else {
        panic!("there are brokers")
    };
    cluster.enlist_broker(first).unwrap();
    assert_eq!(prepare_broker_blockers(&cluster, first), ["brokers-running"]);
    a_broker_that_changes_over_too_early_keeps_what_it_hosts(&mut cluster, first);
    for broker in others {
        cluster.enlist_broker(broker).unwrap();
    }
    cluster.wait_for_dual_write().unwrap();
    cluster.settle().unwrap();
    verify_finds_equal(&cluster, DUAL_WRITE);
    every_broker_knows_what_it_hosts(&cluster);
    dual_write_is_shown(&cluster, &[1, 2, 3], &[]);
    events_were_logged(&cluster, &["waiting", "role_taken", "dual_write", "parity_equal"]);
    by_tools::no_change_is_taken_for_a_difference(&cluster, Duration::from_secs(20), 1);

    by_tools::zookeeper_has_what_the_command_line_tools_changed(&cluster);
    what_is_changed_behind_its_back_is_put_right(&cluster);
    it_does_not_go_back_to_a_zookeeper_that_may_have_lost_its_data(&cluster);

    // Whichever leads: another one claims ZooKeeper anew, and brings it in step.
    for controller in 0..3 {
        let dead_for = Duration::from_secs(1);
        cluster
            .kraft
            .revive_controller(controller, dead_for, serve_openly, "serving")
            .unwrap();
    }
    by_tools::no_change_is_taken_for_a_difference(&cluster, Duration::from_secs(10), 2);

    let (status, rehearsed) = rehearse(&cluster);
    assert_eq!(
        (status, &rehearsed["verdict"]),
        (0, &"equal".into()),
        "{rehearsed:#}"
    );
    for broker in cluster.legacy.brokers.members.clone() {
        it_cannot_be_ended(&cluster, "have to be restarted in KRaft mode");
        assert_eq!(prepare_broker_blockers(&cluster, &broker), [""; 0]);
        cluster.move_broker(&broker).unwrap();
        verify_finds_equal(&cluster, DUAL_WRITE);
    }
    by_tools::no_change_is_taken_for_a_difference(&cluster, Duration::from_secs(10), 3);

    let (status, standing) = ask(&cluster, "rollback", &[]);
    assert_eq!(status, 1, "brokers in KRaft mode cannot go back: {standing:#}");
    let (status, rehearsed) = rehearse(&cluster);
    assert_eq!(
        (status, &rehearsed["verdict"]),
        (1, &"equal".into()),
        "{rehearsed:#}"
    );
    let first = json!({ "broker": 1, "mode": "migration" });
    assert_eq!(
        (
            rehearsed["restarts"].as_array().unwrap().len(),
            &rehearsed["restarts"][0]
        ),
        (6, &first)
    );
    word_to_finalize(&cluster);
    dual_write_is_shown(&cluster, &[], &[1, 2, 3]);
    it_cannot_be_ended(&cluster, "this is not the word");
    finalize(&cluster);
    events_were_logged(&cluster, &["finalized"]);
    let topics = "--create --topic afterwards --partitions 3 --replication-factor 3";
    let connection = cluster.legacy.brokers.connection();
    let tools = Tools::of("3.9.2").unwrap();
    tools
        .call(Tool::Topics, &format!("{connection} {topics}"))
        .unwrap();
    let in_zookeeper = cluster.legacy.znodes().children("/brokers/topics").unwrap();
    assert!(!in_zookeeper.contains(&"afterwards".to_owned()));
    what_it_left_in_zookeeper_is_deleted(&cluster);
    let by_mistake = cluster.legacy.brokers.members[0].clone();
    let refused = cluster.move_broker_back(&by_mistake).unwrap_err();
    assert!(
        format!("{refused:#}").contains("Invalid cluster.id"),
        "{refused:#}"
    );
}

/// Brokers, which are in nobody's way for running; and a znode that the log cannot take, until it is gone.
fn preflight_tells_what_the_shadow_waits_for(cluster: &DualWrite) {
    const BAD: &str = "/config/ips/broker.example.com";
    let says = |status: i32, awaited: &str| {
        let said = wait_for(Duration::from_secs(20), || {
            let (ended, report) = ask_of_both(cluster, "preflight", &["--with"]);
            let is_said = ended == status && report["shadow"]["waitsFor"].to_string().contains(awaited);
            let is_counted = report["blockers"] == status && report["release"] == "3.9";
            (is_said && is_counted)
                .then_some(())
                .ok_or_else(|| format!("{report:#}"))
        });
        said.unwrap();
    };
    says(
        0,
        "broker 1 is registered in ZooKeeper and not at the controllers",
    );
    let znodes = cluster.legacy.znodes();
    znodes
        .create(BAD, r#"{"version":1,"config":{"connection_creation_rate":"5"}}"#)
        .unwrap();
    says(1, BAD);
    znodes.delete(BAD).unwrap();
    says(0, "broker 3");
}

/// The restarted controller is a standby unless it wins an election; in both cases its chroot is reported.
fn preflight_rejects_one_controller_with_another_chroot(cluster: &mut DualWrite) {
    let file = cluster.kraft.controllers[2].config_file.clone();
    let correct = std::fs::read_to_string(&file).unwrap();
    let wrong = correct.replace(&cluster.legacy.connect(), &cluster.legacy.zookeeper.address);
    for (config, expected) in [(wrong, 1), (correct, 0)] {
        std::fs::write(&file, config).unwrap();
        let restarted = cluster
            .kraft
            .revive_controller(2, Duration::ZERO, serve_openly, "serving");
        restarted.unwrap();
        let reported = wait_for(Duration::from_mins(1), || {
            let (status, report) = ask_of_both(cluster, "preflight", &["--with"]);
            let names_chroot = report["shadow"]["waitsFor"]
                .to_string()
                .contains("has the chroot");
            (status == expected && names_chroot == (expected == 1))
                .then_some(())
                .ok_or_else(|| format!("{report:#}"))
        });
        reported.unwrap();
    }
}

/// Runs `prepare-broker` as in step 4 of the runbook, checks that its exit code matches its blockers, and returns their codes.
fn prepare_broker_blockers(cluster: &DualWrite, broker: &Broker) -> Vec<String> {
    let output = Command::new(env!("CARGO_BIN_EXE_kraft-bridge"))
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

/// The log does not hold its topics yet: it would take all that it has for strays.
fn a_broker_that_changes_over_too_early_keeps_what_it_hosts(cluster: &mut DualWrite, broker: &Broker) {
    let refused = "Unable to register broker";
    cluster
        .move_broker_too_early(broker, refused, Duration::from_secs(5))
        .unwrap();
    let entries = broker
        .log_dirs
        .iter()
        .flat_map(|dir| std::fs::read_dir(dir).unwrap());
    let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let strays: Vec<String> = names.filter(|name| name.ends_with("-stray")).collect();
    assert!(strays.is_empty(), "{strays:?}");
}

/// Also the one that fails whenever it hears of all its replicas as a whole, because it has one without a topic id.
fn every_broker_knows_what_it_hosts(cluster: &DualWrite) {
    let are_told = wait_for(Duration::from_secs(30), || {
        let (_, standing) = ask(cluster, "finalize", &[]);
        let are_told = standing["brokersNotToldYet"] == json!([]);
        are_told.then_some(()).ok_or_else(|| format!("{standing:#}"))
    });
    are_told.unwrap();
}

fn what_it_left_in_zookeeper_is_deleted(cluster: &DualWrite) {
    let znodes = cluster.legacy.znodes();
    znodes.create("/config/mine", "").unwrap();
    let cleanup = |options: &[&str]| ask_of_both(cluster, "cleanup", options);
    let (status, found) = cleanup(&[]);
    let cluster_id = found["clusterId"].as_str().unwrap();
    assert_eq!(
        (status, &found["others"]),
        (0, &json!(["/config/mine"])),
        "{found:#}"
    );
    let (status, refused) = cleanup(&["--apply", "--confirm", "please"]);
    assert_eq!((status, &refused["deleted"]), (1, &false.into()), "{refused:#}");
    let (status, done) = cleanup(&["--apply", "--confirm", cluster_id]);
    assert_eq!((status, &done["deleted"]), (0, &true.into()), "{done:#}");
    assert_eq!(znodes.children("/").unwrap(), ["config"]);
    assert_eq!(znodes.children("/config").unwrap(), ["mine"]);
}

/// With a word that nobody was told.
fn it_cannot_be_ended(cluster: &DualWrite, obstacle: &str) {
    let (status, standing) = ask(cluster, "finalize", &["--apply", "--confirm", "please"]);
    assert_eq!(
        (status, &standing["state"]),
        (1, &"Migration".into()),
        "{standing:#}"
    );
    assert!(
        standing["obstacles"].to_string().contains(obstacle),
        "{standing:#}"
    );
}

/// Kafka's own migration never notices.
fn what_is_changed_behind_its_back_is_put_right(cluster: &DualWrite) {
    let znodes = cluster.legacy.znodes();
    let path = "/config/topics/ledger";
    let before = znodes.get(path).unwrap();
    znodes.set(path, r#"{"version":1,"config":{}}"#).unwrap();
    let mut watching = Watching::start(&mut verify(cluster, &ensemble(cluster), &quorum(cluster)));
    while watching.whole_pass()["verdict"] != "equal" {}
    let json = |text: &str| serde_json::from_str::<Value>(text).unwrap();
    assert_eq!(json(&znodes.get(path).unwrap()), json(&before));
}

/// One that was restored from an older backup does not know of the copy: then the log is all that is left of the cluster.
fn it_does_not_go_back_to_a_zookeeper_that_may_have_lost_its_data(cluster: &DualWrite) {
    let znodes = cluster.legacy.znodes();
    let progress = znodes.get("/migration").unwrap();
    znodes.delete("/migration").unwrap();
    // The controller that leads finds out when it writes.
    znodes
        .set("/config/topics/ledger", r#"{"version":1,"config":{}}"#)
        .unwrap();
    let tells_of_it = wait_for(Duration::from_secs(30), || {
        let (_, standing) = ask(cluster, "rollback", &[]);
        let obstacles = standing["obstacles"].to_string();
        let tells_of_it = obstacles.contains("/migration is gone, and this quorum's log holds the cluster");
        tells_of_it.then_some(()).ok_or(obstacles)
    });
    tells_of_it.unwrap();
    let (status, standing) = ask(cluster, "rollback", &["--apply"]);
    assert_eq!(
        (status, &standing["state"]),
        (1, &"Migration".into()),
        "{standing:#}"
    );
    znodes.create("/migration", &progress).unwrap();
    verify_finds_equal(cluster, DUAL_WRITE);
}
