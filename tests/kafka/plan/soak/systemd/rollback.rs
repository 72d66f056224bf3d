//! A rollback from dual write, for a release that needs a bridge release.

use kraft_bridge_harness::systemd::{HostSpec, Layout, SystemdOptions};
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};

use super::cluster::{Cluster, archive_option, drop_in};
use super::early_errors::{HOST, assert_plan_fails_early};
use super::files::Files;
use super::process::{Jvm, assert_settings_kept};
use super::{APPLY, CONTROLLER_UNIT, ROLLBACK, assert_contains};

const OPTIONS: SystemdOptions = SystemdOptions {
    version: "2.8.2",
    hosts: &[HostSpec::new(HOST, Layout::Puppet).with_zookeeper()],
    has_inter_broker_tls: false,
};

#[test]
#[ignore = "soak test"]
fn plan_fails_early_and_rollback_keeps_the_bridge_release() {
    let cluster = Cluster::start("systemd-rollback", OPTIONS);
    let brokers = Jvm::of_brokers(&cluster);
    let archives = [KAFKA_3_9, KAFKA_NEWEST].map(archive_option).join(" ");
    let plan = format!("plan --ssh admin@{HOST} {archives} --method online --output plan");
    assert_plan_fails_early(&cluster, &plan);

    cluster.run(
        HOST,
        "cp /opt/kafka/libs/jopt-simple*.jar /opt/kafka/libs/added.jar",
    );
    // The restart also clears `settings-not-checked`: one of the faults has replaced the link to the broker's file.
    cluster.run(HOST, "systemctl restart kafka");
    cluster.wait_for_brokers();
    assert_playbook_carries_tasks(&cluster, &archives);
    assert_contains(
        &cluster.kraft_bridge(&plan),
        "[jars-not-migrated]: the new release will lack added.jar",
    );
    cluster.kraft_bridge("rehearse plan");
    cluster.reach_confirmation();
    cluster.assert_all_nodes_run();

    cluster.run(HOST, "echo ADDED=1 >>/etc/default/kafka-node-1");
    cluster.kraft_bridge(ROLLBACK);
    cluster.run(HOST, "grep ADDED /etc/default/kafka-node-1");
    cluster.run(HOST, "grep SUPERSEDED /opt/kafka/config/server.properties");
    cluster.assert_only_brokers_run();
    assert_contains(&cluster.property(HOST, "kafka", "DropInPaths"), &drop_in("kafka"));
    cluster.clients.check_unchanged().unwrap();
    assert_settings_kept(&cluster, &brokers, KAFKA_3_9);

    cluster.run(HOST, "mv /etc/sudoers.d/admin /root");
    assert_contains(&cluster.try_kraft_bridge(ROLLBACK).1, "[host-not-cleaned-up]");
    cluster.run(HOST, "mv /root/admin /etc/sudoers.d");

    // A second plan starts from the drop-in of the first, and makes the broker a combined node.
    let controller = format!("--controller 1@{}:9093", cluster.hosts.address(HOST));
    std::fs::remove_dir_all(cluster.dir.join("plan")).unwrap();
    cluster.kraft_bridge(&plan.replace("online", &format!("offline {controller}")));
    cluster.kraft_bridge(&format!("{APPLY} --yes"));
    cluster.clients.check_unchanged().unwrap();
    assert_settings_kept(&cluster, &brokers, KAFKA_NEWEST);
}

#[test]
#[ignore = "soak test"]
fn apache_controller_rolls_back_and_migrates_through_ansible() {
    let cluster = Cluster::start(
        "systemd-apache",
        SystemdOptions {
            version: KAFKA_3_9,
            ..OPTIONS
        },
    );
    let (brokers, archives) = (
        Jvm::of_brokers(&cluster),
        [KAFKA_3_9, KAFKA_NEWEST].map(archive_option).join(" "),
    );
    cluster.kraft_bridge(&format!(
        "plan --ansible hosts/inventory {archives} --method online --controllers apache --output plan"
    ));
    cluster.reach_confirmation();
    assert_eq!(Jvm::of_unit(&cluster, HOST, CONTROLLER_UNIT).version, KAFKA_3_9);
    cluster.kraft_bridge(ROLLBACK);
    cluster.assert_only_brokers_run();

    cluster.kraft_bridge(&format!("{APPLY} --yes"));
    assert_eq!(
        Jvm::of_unit(&cluster, HOST, CONTROLLER_UNIT).version,
        KAFKA_NEWEST
    );
    assert_settings_kept(&cluster, &brokers, KAFKA_NEWEST);
    cluster.clients.check_unchanged().unwrap();
}

#[test]
#[ignore = "soak test"]
fn rollback_of_a_second_plan_marks_only_unused_files() {
    let options = SystemdOptions {
        version: KAFKA_3_9,
        hosts: &const { [HostSpec::new(HOST, Layout::Role).with_zookeeper()] },
        ..OPTIONS
    };
    let cluster = Cluster::start("systemd-second-plan", options);
    let archive = archive_option(KAFKA_NEWEST);
    let jaas = "/etc/kafka/jaas.conf";
    for attempt in 1..=2 {
        cluster.kraft_bridge(&format!(
            "plan --ssh {HOST} {archive} --method online --output plan"
        ));
        cluster.reach_confirmation();
        cluster.run(HOST, &format!("grep SUPERSEDED {jaas}"));
        // Because of this edit, the broker keeps its drop-in.
        cluster.run(
            HOST,
            &format!("echo ATTEMPT={attempt} >>/etc/default/kafka-node-1"),
        );
        cluster.kraft_bridge(ROLLBACK);

        let pid = Jvm::of_unit(&cluster, HOST, "kafka").pid;
        cluster.run(
            HOST,
            &format!("grep -qF {jaas} /proc/{pid}/cmdline && ! grep SUPERSEDED {jaas}"),
        );
        cluster.run(HOST, "grep SUPERSEDED /etc/kafka/server.properties");
        std::fs::remove_dir_all(cluster.dir.join("plan")).unwrap();
    }
}

/// Plans while sudo requires a terminal, so that no task can use Ansible's connection directly.
fn assert_playbook_carries_tasks(cluster: &Cluster, archives: &str) {
    cluster.run(HOST, "echo Defaults requiretty >/etc/sudoers.d/terminal");
    let files = Files::read(cluster);
    cluster.kraft_bridge(&format!(
        "plan --ansible hosts/inventory {archives} --method online --output other"
    ));
    files.assert_unchanged(cluster);
    cluster.run(HOST, "rm /etc/sudoers.d/terminal");
}
