//! A broker with a plugin and a root command, in a cluster that changes between `plan` and `apply`.

use kraft_bridge_harness::systemd::{HostSpec, Layout, SystemdOptions};
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};

use super::cluster::{Cluster, archive_option};
use super::process::{Jvm, assert_settings_kept};
use super::{APPLY, CONTROLLER_UNIT, assert_contains};

const BROKERS: &str = "broker-1";
const SPARE: &str = "zookeeper-1";

const OPTIONS: SystemdOptions = SystemdOptions {
    version: KAFKA_3_9,
    hosts: &[
        HostSpec::new(BROKERS, Layout::Puppet),
        HostSpec::new(SPARE, Layout::ZookeeperOnly),
    ],
    has_inter_broker_tls: false,
};

const SELECTOR: &str = "package example; public class Selector \
    extends org.apache.kafka.common.replica.RackAwareReplicaSelector {}";

const CUSTOMIZE: &str = r"
    echo replica.selector.class=example.Selector >>/opt/kafka/config/server.properties
    sed -i '/^ExecStart=/i ExecStartPre=+/bin/cp /proc/self/environ /run/root-variables' \
        /etc/systemd/system/kafka.service
    systemctl daemon-reload && systemctl restart kafka";

const ADD_BROKER: &str = r"
    cd /opt/kafka/config && cp -p server.properties second.properties
    sed -i 's/^broker.id=.*/broker.id=2/; s/:909/:919/g; s|kafka/data|kafka/second|' second.properties
    cd /etc/systemd/system
    sed 's/server.properties/second.properties/; s/9990/9991/; s|log/kafka|&/second|' kafka.service >second.service
    systemctl enable --now second";

#[test]
#[ignore = "soak test"]
fn refreshed_plan_migrates_with_a_plugin_and_keeps_controllers() {
    let cluster = Cluster::start("systemd-changes", OPTIONS);
    cluster.add_jar(
        BROKERS,
        &format!("opt/kafka-2.13-{KAFKA_3_9}/libs"),
        "Selector",
        SELECTOR,
    );
    cluster.run(BROKERS, CUSTOMIZE);
    cluster.wait_for_brokers();
    let brokers = Jvm::of_brokers(&cluster);
    let controller = |host| format!("--controller 3000@{}:9093", cluster.hosts.address(host));
    let options = format!("{} {}", archive_option(KAFKA_NEWEST), controller(BROKERS));
    cluster.kraft_bridge(&format!(
        "plan --ssh {BROKERS} {options} --method online --keep-controllers --output plan"
    ));
    assert_contains(&cluster.try_kraft_bridge("rehearse plan").1, "--trust-plugins");
    cluster.kraft_bridge("rehearse plan --trust-plugins");

    cluster.run(BROKERS, ADD_BROKER);
    cluster.wait_for_listener(BROKERS, 9192);
    cluster.kraft_bridge(&format!("plan --refresh plan {}", controller(SPARE)));
    cluster.kraft_bridge(&format!("{APPLY} --yes"));

    assert_settings_kept(&cluster, &brokers, KAFKA_NEWEST);
    assert_eq!(Jvm::of_unit(&cluster, BROKERS, "second").version, KAFKA_NEWEST);
    cluster.run(BROKERS, "grep CLASSPATH /etc/default/kafka-node-1");
    assert!(
        !cluster
            .run(BROKERS, "cat /run/root-variables")
            .contains("CLASSPATH")
    );
    assert_eq!(
        cluster.property(BROKERS, CONTROLLER_UNIT, "LoadState"),
        "not-found"
    );
    cluster.reboot(SPARE);
    cluster.wait_for_listener(SPARE, 9093);
    assert_contains(&cluster.property(SPARE, CONTROLLER_UNIT, "ExecStart"), "serve");
    cluster.clients.check_unchanged().unwrap();
}
