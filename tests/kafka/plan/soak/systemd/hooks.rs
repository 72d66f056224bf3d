//! A plan from `--broker-config`, with the operator's own units and the documented hooks.

use std::fs;

use kraft_bridge_harness::hooked::write_script;
use kraft_bridge_harness::systemd::{HostSpec, Layout, SystemdOptions, kafka_archive};
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};

use super::cluster::Cluster;
use super::{APPLY, ROLLBACK, assert_contains};

const BROKER: &str = "broker-1";
const CONTROLLER: &str = "zookeeper-1";
const HOOKS: &str = "--hook ./hook --node-hook ./node-hook";
const OPTIONS: SystemdOptions = SystemdOptions {
    version: KAFKA_3_9,
    hosts: &[
        HostSpec::new(BROKER, Layout::Role),
        HostSpec::new(CONTROLLER, Layout::ZookeeperOnly),
    ],
    has_inter_broker_tls: false,
};

#[test]
#[ignore = "soak test"]
fn documented_hooks_migrate_and_roll_back() {
    let cluster = Cluster::start("systemd-hooks", OPTIONS);
    install_by_hand(&cluster);
    cluster.kraft_bridge(&format!(
        "plan --broker-config old.properties --zookeeper-jaas old.conf --controller 3000@{}:9093 --method online --output plan",
        cluster.hosts.address(CONTROLLER)
    ));
    write_documented_hooks(&cluster);

    let (_, output) = cluster.try_kraft_bridge(&format!("{APPLY} {HOOKS}"));
    assert_contains(&output, "paused at the last point of rollback");
    assert_units(&cluster, "kafka-new", "kraft-bridge");

    cluster.kraft_bridge(&format!("{ROLLBACK} {HOOKS}"));
    assert_units(&cluster, "kafka", "");

    let output = cluster.kraft_bridge(&format!("{APPLY} {HOOKS} --yes"));
    assert_contains(&output, "ok: the cluster runs Kafka");
    assert_units(&cluster, "kafka-new", "kafka-new");
    cluster.clients.check_unchanged().unwrap();
}

/// Installs kraft-bridge, the new release and the units that the hook names, and copies the broker's files.
fn install_by_hand(cluster: &Cluster) {
    for (source, copy) in [("server.properties", "old.properties"), ("jaas.conf", "old.conf")] {
        fs::write(
            cluster.dir.join(copy),
            cluster.run(BROKER, &format!("cat /etc/kafka/{source}")),
        )
        .unwrap();
    }
    let start = "/opt/new/bin/kafka-server-start.sh /etc/kafka/kafka-new.properties";
    let broker = cluster.run(BROKER, "grep -v ^Exec /etc/systemd/system/kafka.service");
    let logging = "Environment=KAFKA_LOG4J_OPTS=-Dlog4j.configuration=file:/etc/kafka/log4j.properties";
    let controller =
        "[Install]\nWantedBy=multi-user.target\n[Service]\nUser=kafka\nEnvironment=LOG_DIR=/tmp/logs";
    let bridge = include_str!("../../../../../packaging/kraft-bridge.service");
    for (host, unit, text) in [
        (
            BROKER,
            "kafka-new",
            format!("{broker}\n[Service]\n{logging}\nExecStart={start}\n"),
        ),
        (
            CONTROLLER,
            "kafka-new",
            format!("{controller}\nExecStart={start}\n"),
        ),
        (
            CONTROLLER,
            "kraft-bridge",
            bridge.replace("serve ", "serve --zookeeper-jaas /etc/kafka/zookeeper-jaas.conf "),
        ),
    ] {
        fs::write(
            cluster
                .hosts
                .file(host, &format!("etc/systemd/system/{unit}.service")),
            text,
        )
        .unwrap();
    }
    cluster.run(
        CONTROLLER,
        "useradd --system kafka && install -d -o kafka /etc/kafka /var/lib/kafka-controller",
    );
    for host in [BROKER, CONTROLLER] {
        fs::copy(
            kafka_archive(KAFKA_NEWEST).unwrap(),
            cluster.hosts.file(host, "root/new.tgz"),
        )
        .unwrap();
        cluster.run(
            host,
            "mkdir /opt/new && tar -xzf new.tgz --strip-components 1 -C /opt/new",
        );
        fs::copy(
            cluster.dir.join("kraft-bridge"),
            cluster.hosts.file(host, "root/kraft-bridge"),
        )
        .unwrap();
        cluster.run(host, "install kraft-bridge /usr/local/bin");
    }
}

fn write_documented_hooks(cluster: &Cluster) {
    let scripts = include_str!("../../../../../docs/guides/executors.md")
        .split("```bash\n")
        .skip(1);
    for (name, rest) in ["hook", "node-hook"].into_iter().zip(scripts) {
        write_script(&cluster.dir.join(name), rest.split_once("```").unwrap().0).unwrap();
    }
}

/// Asserts which unit of each host runs, and that a reboot would start only that one.
fn assert_units(cluster: &Cluster, broker: &str, controller: &str) {
    for ((host, expected), state) in itertools::iproduct!(
        [(BROKER, broker), (CONTROLLER, controller)],
        ["active", "enabled"]
    ) {
        let script = format!(
            "for unit in kafka kafka-new kraft-bridge; do ! systemctl -q is-{state} $unit || echo $unit; done"
        );
        assert_eq!(cluster.run(host, &script), expected, "{state} on {host}");
    }
}
