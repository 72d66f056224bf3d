//! Brokers whose file alone does not lead the operator and the controllers to ZooKeeper.

use kraft_bridge_harness::hooked::config::STORE_PASSWORD;
use kraft_bridge_harness::systemd::{HostSpec, Layout, SystemdOptions};
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};

use super::cluster::{Cluster, archive_option};
use super::{APPLY, assert_contains};

const BROKER: &str = "broker-1";
const CONTROLLER: &str = "controller-1";
const ZOOKEEPER: &str = "zookeeper-1";
/// The key store and trust store of ZooKeeper and of its clients.
const STORE: &str = "/etc/zookeeper.p12";

const OPTIONS: SystemdOptions = SystemdOptions {
    version: KAFKA_3_9,
    hosts: &[
        HostSpec::new(BROKER, Layout::Role).with_zookeeper(),
        HostSpec::spare(CONTROLLER),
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

    let plan = format!(
        "plan --ssh {BROKER} {archive} --method online --controller 3000@{controller}:9093 --output plan"
    );
    let edit_zookeeper = |script: &str| {
        let file = "/opt/kafka/config/zookeeper.properties";
        cluster.run(
            BROKER,
            &format!("sed -i '{script}' {file} && systemctl restart zookeeper"),
        );
        cluster.wait_for_zookeeper().unwrap();
    };
    edit_zookeeper("$a clientPortAddress=127.0.0.1");
    assert_contains(
        &cluster.try_kraft_bridge(&plan).1,
        "remove a loopback clientPortAddress",
    );
    edit_zookeeper("/clientPortAddress/d");
    cluster.kraft_bridge(&plan);
    let rule = "dport 2181 prohibit";
    cluster.run(CONTROLLER, &format!("ip rule add {rule}"));
    let (_, output) = cluster.try_kraft_bridge("plan --refresh plan");
    assert_contains(&output, "open ZooKeeper's client port to the controllers");
    cluster.run(CONTROLLER, &format!("ip rule del {rule}"));
    cluster.kraft_bridge("plan --refresh plan");
    cluster.kraft_bridge(&format!("{APPLY} --yes"));
    cluster.clients.check_upgraded().unwrap();
    let output = cluster.kraft_bridge("revert plan --apply --yes --timeout 4m");
    assert_contains(&output, "the revert compared the messages and group offsets");

    cluster.clients.check_unchanged().unwrap();
    assert_contains(
        &cluster.run(BROKER, "cat /etc/kafka/*.properties"),
        "zookeeper.connect=localhost:2181/kafka",
    );
}

#[test]
#[ignore = "soak test"]
fn tls_by_system_properties_needs_no_option() {
    let options = SystemdOptions {
        hosts: &const {
            [
                HostSpec::new(BROKER, Layout::Role),
                HostSpec::new(ZOOKEEPER, Layout::ZookeeperOnly),
            ]
        },
        ..OPTIONS
    };
    let cluster = Cluster::start("systemd-zookeeper-tls", options);
    require_tls(&cluster);
    let archive = archive_option(KAFKA_NEWEST);

    cluster.kraft_bridge(&format!(
        "plan --ssh {BROKER} {archive} --method online --output plan"
    ));
    let hide = |from: &str, to: &str| cluster.run(BROKER, &format!("mv {STORE}{from} {STORE}{to}"));
    hide("", ".hidden");
    let (status, output) = cluster.try_kraft_bridge(APPLY);
    assert_eq!(status, Some(1));
    assert!(output.contains(STORE) && !output.contains("Format the controllers"));
    hide(".hidden", "");
    cluster.reach_confirmation();
    cluster.kraft_bridge("verify plan");
    cluster.kraft_bridge(&format!("{APPLY} --yes"));

    cluster.clients.check_upgraded().unwrap();
    cluster.clients.check_unchanged().unwrap();
}

/// Replaces ZooKeeper's port with one that requires a client certificate, which the broker has in `KAFKA_OPTS`.
fn require_tls(cluster: &Cluster) {
    let address = cluster.hosts.address(ZOOKEEPER);
    let settings = |prefix: &str| {
        let of = |name| {
            format!("{prefix}ssl.{name}.location={STORE} {prefix}ssl.{name}.password={STORE_PASSWORD}")
        };
        ["keyStore", "trustStore"].map(of).join(" ")
    };
    cluster.run(BROKER, "systemctl stop kafka");
    cluster.run(
        ZOOKEEPER,
        &format!(
            "keys() {{ $(dirname $(realpath $(command -v java)))/keytool \"$@\" -keystore {STORE} -storepass {STORE_PASSWORD}; }}
             keys -genkeypair -keyalg RSA -dname CN=zookeeper -ext san=ip:{address} &&
             keys -exportcert -file /tmp/certificate && keys -importcert -noprompt -alias trusted -file /tmp/certificate &&
             chmod 644 {STORE} && cd /opt/zookeeper/config &&
             sed -i s/^clientPort/secureClientPort/ zookeeper.properties &&
             printf '%s\\n' serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory {} >>zookeeper.properties &&
             systemctl restart zookeeper",
            settings("")
        ),
    );
    let [from, to] = [ZOOKEEPER, BROKER].map(|host| cluster.hosts.file(host, &STORE[1..]));
    std::fs::copy(from, to).unwrap();
    cluster.run(
        BROKER,
        &format!(
            "sed -i 's|KAFKA_OPTS=|&-Dzookeeper.client.secure=true {} \
               -Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty |' /etc/systemd/system/kafka.service &&
             systemctl daemon-reload && systemctl start kafka",
            settings("-Dzookeeper.")
        ),
    );
    cluster.wait_for_brokers();
}
