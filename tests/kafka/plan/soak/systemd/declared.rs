//! A plan from `--broker-config`, with the operator's own units: through an inventory, and through the documented hooks.

use std::fs;
use std::process::Command;

use kraft_bridge_harness::hooked::write_script;
use kraft_bridge_harness::systemd::{HostSpec, Layout, SystemdOptions, kafka_archive};
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};

use super::cluster::Cluster;
use super::{APPLY, ROLLBACK, assert_contains};

const BROKER: &str = "broker-1";
const CONTROLLER: &str = "zookeeper-1";
const OPTIONS: SystemdOptions = SystemdOptions {
    version: KAFKA_3_9,
    hosts: &[
        HostSpec::new(BROKER, Layout::Role),
        HostSpec::new(CONTROLLER, Layout::ZookeeperOnly),
    ],
    has_inter_broker_tls: false,
};
const COMMANDS: &str = "zookeeper-1 kraft_bridge_start_command='systemctl enable --now {{ kraft_bridge_node.program }}' \
                        kraft_bridge_stop_command='systemctl disable --now $KRAFT_BRIDGE_PROGRAM'";
/// Lines of the inventory, and a part of the error that each causes.
const MISTAKES: [(&str, &str); 4] = [
    (
        "broker-1 kraft_bridge_node_ids=1\nzookeeper-1 kraft_bridge_node_ids=[1]",
        "matches broker-1 and zookeeper-1",
    ),
    (
        r#"broker-1 kraft_bridge_units='{"kafka-old": "kafka", "kafka-new": "none"}'"#,
        "the unit none is missing",
    ),
    (
        r#"broker-1 kraft_bridge_units='{"kafka-old": "kafka", "kafka-new": "kafka"}'"#,
        "share a unit",
    ),
    (
        "broker-1 kraft_bridge_check_command=/bin/false",
        "kraft_bridge_check_command failed",
    ),
];

#[test]
#[ignore = "soak test"]
fn playbooks_pass_ansible_lint() {
    let output = Command::new("ansible-lint")
        .args(["--offline", "--strict", "--profile", "production", "--nocolor"])
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/packaging/ansible"))
        .output()
        .expect("cannot start ansible-lint; run `apt-get install ansible-lint`");
    assert!(output.status.success(), "{output:?}");
}

#[test]
#[ignore = "soak test"]
fn declared_units_migrate_and_documented_hooks_roll_back() {
    let cluster = Cluster::start("systemd-declared", OPTIONS);
    install_by_hand(&cluster);
    cluster.kraft_bridge(&format!(
        "plan --broker-config old.properties --zookeeper-jaas old.conf --controller 3000@{}:9093 --method online --output plan",
        cluster.hosts.address(CONTROLLER)
    ));
    let apply = |inventory: &str, options: &str| {
        cluster.hosts.write_inventory("admin", inventory).unwrap();
        cluster
            .try_kraft_bridge(&format!("{APPLY} --ansible hosts/inventory {options}"))
            .1
    };
    for (inventory, expected) in MISTAKES {
        assert_contains(&apply(inventory, ""), expected);
    }
    cluster.run(
        BROKER,
        "echo other >/etc/other && ln -s /etc/other /etc/kafka/kafka-new.properties",
    );
    assert_contains(&apply("", ""), "root does not control the symbolic link");
    cluster.run(BROKER, "rm /etc/kafka/kafka-new.properties");

    assert_contains(&apply("", ""), "paused at the last point of rollback");
    assert_units(&cluster, "kafka-new", "kraft-bridge");
    let access = "cd /etc/kafka && test -L server.properties && stat -Lc '%U %a' server.properties kafka-new.properties";
    assert_eq!(cluster.run(BROKER, access), "kafka 640\nkafka 600");
    assert_eq!(
        cluster.run(BROKER, "cat /opt/kafka/config/server.properties.*~"),
        fs::read_to_string(cluster.dir.join("old.properties")).unwrap()
    );

    write_documented_hooks(&cluster);
    cluster.kraft_bridge(&format!("{ROLLBACK} --hook ./hook --node-hook ./node-hook"));
    assert_units(&cluster, "kafka", "");

    assert_contains(&apply(COMMANDS, "--yes"), "ok: the cluster runs Kafka");
    assert_units(&cluster, "kafka-new", "kafka-new");
    cluster.clients.check_unchanged().unwrap();
}

/// Installs the new release and the role's default units, and copies the broker's files.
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
    }
}

fn write_documented_hooks(cluster: &Cluster) {
    let scripts = include_str!("../../../../../docs/guides/executors.md")
        .split("```bash\n")
        .skip(1);
    for (name, rest) in ["hook", "node-hook"].into_iter().zip(scripts) {
        write_script(&cluster.dir.join(name), rest.split_once("```").unwrap().0).unwrap();
    }
    fs::copy(
        cluster.dir.join("kraft-bridge"),
        cluster.hosts.file(BROKER, "root/kraft-bridge"),
    )
    .unwrap();
    cluster.run(BROKER, "install kraft-bridge /usr/local/bin");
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
