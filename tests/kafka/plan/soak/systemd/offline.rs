//! An offline migration through an Ansible inventory, with a rollback and a revert.

use kraft_bridge_harness::systemd::{HostSpec, Layout, SystemdOptions};
use kraft_bridge_harness::versions::KAFKA_NEWEST;

use super::cluster::{Cluster, archive_option};
use super::files::Files;
use super::process::{Jvm, assert_settings_kept};
use super::{APPLY, ROLLBACK, assert_contains};
use crate::plan::migration::assert_no_loss;

const OPTIONS: SystemdOptions = SystemdOptions {
    version: "2.8.2",
    hosts: &[
        HostSpec::new("broker-1", Layout::Confluent).with_zookeeper(),
        HostSpec::new("broker-2", Layout::Tutorial),
        HostSpec::new("zookeeper-1", Layout::ZookeeperOnly),
    ],
    has_inter_broker_tls: false,
};

#[test]
#[ignore = "soak test"]
fn rollback_and_revert_through_ansible_restore_every_file() {
    let cluster = Cluster::start("systemd-offline", OPTIONS);
    let mut load = cluster.clients.start_plain_load().unwrap();
    let (files, brokers) = (Files::read(&cluster), Jvm::of_brokers(&cluster));
    let assert_restored = || {
        files.assert_restored(&cluster);
        cluster.assert_only_brokers_run();
        cluster.clients.check_unchanged().unwrap();
        assert_settings_kept(&cluster, &brokers, OPTIONS.version);
    };

    let archive = archive_option(KAFKA_NEWEST);
    let plan = format!("plan --ansible hosts/inventory {archive} --method offline --output plan");
    cluster.assert_lists_files(&cluster.kraft_bridge(&plan), "runbook.md");
    cluster.kraft_bridge("rehearse plan");
    files.assert_unchanged(&cluster);

    cluster.reach_confirmation();
    assert_reboot_starts_no_broker(&cluster);
    assert_refresh_reads_stopped_broker(&cluster);
    cluster.kraft_bridge(ROLLBACK);
    assert_restored();
    load.wait_for_acknowledgement().unwrap();

    cluster.assert_lists_files(
        &cluster.kraft_bridge(&format!("{APPLY} --yes")),
        "state/changed-on-hosts.txt",
    );
    cluster.assert_migrated();
    assert_settings_kept(&cluster, &brokers, KAFKA_NEWEST);
    load.wait_for_acknowledgement().unwrap();

    cluster.kraft_bridge("revert plan --apply --yes --timeout 4m");
    assert_restored();
    assert_no_loss(load);
}

fn assert_reboot_starts_no_broker(cluster: &Cluster) {
    cluster.reboot("broker-1");
    cluster.wait_for_zookeeper().unwrap();
    // Unlike `MainPID`, this property also shows a process that has exited.
    let pid = cluster.property("broker-1", Layout::Confluent.broker_unit(), "ExecMainPID");
    assert_eq!(pid, "0", "the reboot started the broker during the outage");
}

fn assert_refresh_reads_stopped_broker(cluster: &Cluster) {
    for edit in ["$a background.threads=7", "$d"] {
        cluster.run(
            "broker-1",
            &format!("sed -i '{edit}' /etc/kafka/server.properties"),
        );
        assert_contains(&cluster.kraft_bridge("plan --refresh plan"), "background.threads");
    }
}
