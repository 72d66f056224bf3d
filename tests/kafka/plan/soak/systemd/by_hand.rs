//! The adoption of a migration whose controller has a unit of the operator.

use std::fs;

use kraft_bridge_harness::systemd::{HostSpec, Layout, SystemdOptions};
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};

use super::cluster::{Cluster, archive_option};
use super::files::Files;
use super::process::{Jvm, assert_settings_kept};
use super::{APPLY, CONTROLLER_UNIT, ROLLBACK, assert_contains};

/// The host of ZooKeeper, the controller and a broker in migration mode.
const FIRST: &str = "broker-1";
/// The host of a broker in KRaft mode, which ZooKeeper does not list.
const SECOND: &str = "broker-2";
const DEPENDENCY: &str = "kafka.service depends on quorum.service";
const UNIT: &str = "quorum";

const OPTIONS: SystemdOptions = SystemdOptions {
    version: KAFKA_3_9,
    hosts: &[
        HostSpec::new(FIRST, Layout::Role).with_zookeeper(),
        HostSpec::new(SECOND, Layout::Role),
    ],
    has_inter_broker_tls: false,
};

#[test]
#[ignore = "soak test"]
fn controller_set_up_by_hand_keeps_its_unit() {
    let cluster = Cluster::start("systemd-by-hand", OPTIONS);
    begin_migration(&cluster);
    let (brokers, controller) = (Jvm::of_brokers(&cluster), Jvm::of_unit(&cluster, FIRST, UNIT));
    let archives = [KAFKA_3_9, KAFKA_NEWEST].map(archive_option).join(" ");
    let (files, plan) = (
        Files::read(&cluster),
        format!("plan --ssh {FIRST} {archives} --output plan"),
    );
    let (status, output) = cluster.try_kraft_bridge(&plan);
    assert_eq!(status, Some(1));
    assert_contains(&output, "broker 1 does not run in KRaft mode");
    assert_contains(&output, DEPENDENCY);
    assert_contains(&cluster.try_kraft_bridge(ROLLBACK).1, DEPENDENCY);
    files.assert_unchanged(&cluster);
    cluster.run(
        FIRST,
        "rm -r /etc/systemd/system/kafka.service.wants && systemctl daemon-reload",
    );

    cluster.kraft_bridge(&format!("{ROLLBACK} --interval 0s"));
    cluster.assert_only_brokers_run();
    let state = ["MainPID", "UnitFileState", "DropInPaths"].map(|name| cluster.property(FIRST, UNIT, name));
    assert_eq!(state, ["0", "disabled", ""]);
    cluster.clients.check_unchanged().unwrap();

    let lose_plan_in_dual_write = || {
        assert_contains(
            &cluster.try_kraft_bridge(&format!("{APPLY} --until Record")).1,
            "paused at step",
        );
        fs::remove_dir_all(cluster.dir.join("plan")).unwrap();
        cluster.kraft_bridge(&plan);
    };
    lose_plan_in_dual_write();
    cluster.kraft_bridge("plan --refresh plan --controllers kraft-bridge");
    lose_plan_in_dual_write();
    assert_contains(&cluster.property(FIRST, UNIT, "ExecStart"), "kraft-bridge serve");
    cluster.kraft_bridge(&format!("{APPLY} --yes"));

    cluster.run(FIRST, "systemctl disable --now zookeeper");
    cluster.assert_runs(FIRST, UNIT);
    assert_eq!(cluster.property(FIRST, CONTROLLER_UNIT, "LoadState"), "not-found");
    let upgraded = Jvm::of_unit(&cluster, FIRST, UNIT);
    assert_eq!(
        (upgraded.version.as_str(), upgraded.settings),
        (KAFKA_NEWEST, controller.settings)
    );
    assert_settings_kept(&cluster, &brokers, KAFKA_NEWEST);
    cluster.clients.check_unchanged().unwrap();
    cluster.clients.check_upgraded().unwrap();
}

fn begin_migration(cluster: &Cluster) {
    let run = |host, step| {
        let address = cluster.hosts.address(FIRST);
        cluster.run(
            host,
            &format!("address={address}\n{}\n{step}", include_str!("by_hand.sh")),
        );
    };
    run(FIRST, "restart_in_migration_mode; start_controller");
    cluster.wait_for_brokers();
    run(SECOND, "restart_in_migration_mode");
    cluster.wait_for_brokers();
    cluster
        .hosts
        .wait_until(FIRST, "grep -r 'to DUAL_WRITE' /var/log/quorum")
        .unwrap();
    run(SECOND, "restart_in_kraft_mode");
    cluster.wait_for_brokers();
}
