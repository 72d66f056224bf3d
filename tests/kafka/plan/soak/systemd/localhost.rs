//! A broker that reaches ZooKeeper as `localhost`, with the operator and the controller on other hosts.

use kraft_bridge_harness::systemd::{HostSpec, Layout, SystemdOptions};
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};

use super::cluster::{Cluster, archive_option};
use super::{APPLY, assert_contains};

const BROKER: &str = "broker-1";
const CONTROLLER: &str = "controller-1";

const OPTIONS: SystemdOptions = SystemdOptions {
    version: KAFKA_3_9,
    hosts: &[
        HostSpec::new(BROKER, Layout::Role).with_zookeeper(),
        HostSpec {
            has_zookeeper: false,
            ..HostSpec::new(CONTROLLER, Layout::ZookeeperOnly)
        },
    ],
    has_inter_broker_tls: false,
};

#[test]
#[ignore = "soak test"]
fn zookeeper_on_localhost_needs_no_option() {
    let cluster = Cluster::start("systemd-localhost", OPTIONS);
    cluster.run(
        BROKER,
        "sed -i --follow-symlinks 's|^zookeeper.connect=.*|zookeeper.connect=localhost:2181/kafka|' \
         /etc/kafka/server.properties && systemctl restart kafka",
    );
    cluster.wait_for_brokers();
    let (archive, controller) = (archive_option(KAFKA_NEWEST), cluster.hosts.address(CONTROLLER));

    cluster.kraft_bridge(&format!(
        "plan --ssh {BROKER} {archive} --method online --controller 3000@{controller}:9093 --output plan"
    ));
    cluster.kraft_bridge("plan --refresh plan");
    cluster.kraft_bridge(&format!("{APPLY} --yes"));
    cluster.clients.check_upgraded().unwrap();
    cluster.kraft_bridge("revert plan --apply --yes --timeout 4m");

    cluster.clients.check_unchanged().unwrap();
    assert_contains(
        &cluster.run(BROKER, "cat /etc/kafka/*.properties"),
        "zookeeper.connect=localhost:2181/kafka",
    );
}
