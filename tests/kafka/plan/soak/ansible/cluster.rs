//! A secured cluster in ZooKeeper mode on separate hosts, with the role's default units and paths.
//!
//! This machine is the control host and runs ZooKeeper. It has copies of the brokers' configuration files, but not
//! their key stores or directories. The nodes' output is in `hosts/NAME/var/log`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use itertools::Itertools;
use kraft_bridge_harness::hooked::config::{KEY_PASSWORD, STORE_PASSWORD};
use kraft_bridge_harness::hooked::{BrokerConfig, Clients, write_jaas};
use kraft_bridge_harness::versions::KAFKA_NEWEST;
use kraft_bridge_harness::{
    Load, Product, Properties, Zookeeper, ZookeeperOptions, kafka, kafka_home, keystore,
};

use super::hosts::Hosts;
use super::repository;
use crate::plan::migration::assert_no_loss;
use crate::{PROGRAM, fresh_dir};

const BINARY: &str = "kraft-bridge";
const BROKERS: [(i32, &str); 3] = [(1, "broker-1"), (2, "broker-2"), (3, "broker-3")];
const CONTROLLERS: [(i32, &str); 3] = [
    (101, "controller-1"),
    (102, "controller-2"),
    (103, "controller-3"),
];

/// A running, populated cluster.
pub(super) struct Cluster {
    pub(super) clients: Clients,
    dir: PathBuf,
    hosts: Hosts,
    _zookeeper: Zookeeper,
}

impl Cluster {
    /// Starts the brokers with Kafka `version`, and installs the units that the migration needs.
    pub(super) fn start(name: &str, version: &str) -> Cluster {
        let dir = fresh_dir(name);
        let shared = [
            kafka_home(version).unwrap(),
            kafka_home(KAFKA_NEWEST).unwrap(),
            repository("tests/harness/java"),
        ];
        let names = BROKERS
            .iter()
            .chain(&CONTROLLERS)
            .map(|(_, name)| *name)
            .collect_vec();
        let hosts = Hosts::boot(&dir.join("hosts"), &names, &shared);
        hosts.inventory("");
        // Ansible compares the binary on every host for every node task, and most of it is debug information.
        let mut strip = Command::new("strip");
        strip.args([PROGRAM, "-o"]).arg(dir.join(BINARY));
        assert!(strip.status().unwrap().success());
        let zookeeper = start_zookeeper(&dir, version);
        let connect = zookeeper.address.replace("127.0.0.1", &hosts.gateway()) + "/kafka";
        let brokers = BROKERS.map(|(id, name)| BrokerConfig {
            id,
            rack: id,
            host: hosts.address(name),
            internal_port: 9092,
            external_port: 9094,
            log_dir: "/var/lib/kafka/data".into(),
            stores: dir.clone(),
            zookeeper: connect.clone(),
            replicas: 3,
            min_isr: 2,
            additional: Properties::new().with("zookeeper.set.acl", true),
        });
        create_stores(&dir, &brokers);
        let mut cluster = Cluster {
            clients: Clients::create(&dir, &brokers).unwrap(),
            dir,
            hosts,
            _zookeeper: zookeeper,
        };
        for ((_, name), broker) in BROKERS.into_iter().zip(brokers) {
            cluster.start_broker(name, broker, version);
        }
        for (_, name) in CONTROLLERS {
            cluster.install_controller(name);
        }
        cluster.clients.populate(version).unwrap();
        cluster
    }

    fn start_broker(&self, name: &str, broker: BrokerConfig, version: &str) {
        let directory = self.hosts.file(name, "etc/kafka");
        for file in ["keystore.jks", "truststore.jks", "jaas.conf"] {
            fs::copy(self.dir.join(file), directory.join(file)).unwrap();
        }
        let stores = "/etc/kafka".into();
        let properties = BrokerConfig { stores, ..broker }.properties();
        fs::write(directory.join("server.properties"), &properties).unwrap();
        fs::write(self.dir.join(format!("{name}.properties")), properties).unwrap();
        let jaas = ["-Djava.security.auth.login.config=/etc/kafka/jaas.conf".to_owned()];
        self.install_kafka(name, "kafka", version, "server.properties", &jaas);
        self.install_kafka(name, "kafka-new", KAFKA_NEWEST, "kafka-new.properties", &jaas);
        self.hosts.run(name, "systemctl enable --now kafka");
    }

    fn install_controller(&self, name: &str) {
        self.install_kafka(name, "kafka-new", KAFKA_NEWEST, "kafka-new.properties", &[]);
        let unit = fs::read_to_string(repository("packaging/kraft-bridge.service")).unwrap();
        let unit = unit.replace("serve ", "serve --zookeeper-jaas /etc/kafka/zookeeper-jaas.conf ");
        fs::write(
            self.hosts.file(name, "etc/systemd/system/kraft-bridge.service"),
            unit,
        )
        .unwrap();
    }

    fn install_kafka(&self, name: &str, unit: &str, version: &str, file: &str, jvm_arguments: &[String]) {
        let java = kafka::command(version, &Path::new("/etc/kafka").join(file), jvm_arguments).unwrap();
        let words = std::iter::once(java.get_program()).chain(java.get_args());
        let command = words.map(|word| format!("\"{}\"", word.display())).join(" ");
        self.hosts.install_unit(name, unit, &command);
    }

    /// Runs `plan` and `rehearse` for the directory `plan`.
    pub(super) fn plan_and_rehearse(&self, method: &str) {
        let brokers = BROKERS.map(|(_, name)| format!("--broker-config {name}.properties"));
        let controllers =
            CONTROLLERS.map(|(id, name)| format!("--controller {id}@{}:9093", self.hosts.address(name)));
        let plan = format!(
            "plan --method {method} {} {} --controller-log-dir /var/lib/kafka/data --zookeeper-jaas jaas.conf \
             --output plan",
            brokers.join(" "),
            controllers.join(" ")
        );
        self.kraft_bridge(&plan, 0);
        // The rehearsal needs the key stores, so it runs next to a live broker.
        let (_, name) = BROKERS[0];
        let mut copy = Command::new("cp");
        copy.args(["-a", BINARY, "plan"])
            .arg(self.hosts.file(name, "root"));
        assert!(copy.current_dir(&self.dir).status().unwrap().success());
        let home = kafka_home(KAFKA_NEWEST).unwrap();
        let rehearse = format!("./{BINARY} rehearse plan --kafka-home {}", home.display());
        println!("{}", self.hosts.run(name, &rehearse));
    }

    fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(self.dir.join(BINARY));
        command.args(arguments.split_whitespace()).current_dir(&self.dir);
        command.stdin(Stdio::null());
        command
    }

    /// Runs kraft-bridge in the cluster's directory, with the test's stdout, and asserts its exit status.
    pub(super) fn kraft_bridge(&self, arguments: &str, expected: i32) {
        let status = self.command(arguments).status().unwrap();
        assert_eq!(
            status.code(),
            Some(expected),
            "`{arguments}` in {}",
            self.dir.display()
        );
    }

    /// Rolls back.
    pub(super) fn roll_back(&self) {
        self.kraft_bridge("rollback plan --apply --timeout 8m", 0);
    }

    /// Asserts which unit runs and is enabled on the brokers' and on the controllers' hosts.
    pub(super) fn assert_units(&self, brokers: &str, controllers: Option<&str>) {
        for (_, name) in BROKERS {
            self.hosts.assert_runs(name, Some(brokers));
        }
        for (_, name) in CONTROLLERS {
            self.hosts.assert_runs(name, controllers);
        }
    }

    /// Asserts that each broker has this file of the plan as `installed` in `/etc/kafka`.
    pub(super) fn assert_brokers_use(&self, file: &str, installed: &str) {
        for (id, name) in BROKERS {
            let planned = fs::read_to_string(self.dir.join(format!("plan/nodes/{id}/{file}"))).unwrap();
            assert_eq!(
                self.hosts.run(name, &format!("cat /etc/kafka/{installed}")),
                planned
            );
        }
    }

    /// Asserts that every host runs the newest Apache Kafka, that the cluster is unchanged for its clients, and that
    /// no acknowledged record is lost.
    pub(super) fn assert_migrated(&self, load: Load) {
        self.assert_units("kafka-new", Some("kafka-new"));
        assert_no_loss(load);
        self.clients.check_unchanged().unwrap();
        self.clients.check_upgraded().unwrap();
    }
}

/// Starts a server that the hosts can reach, with SASL, and writes the clients' `jaas.conf`.
fn start_zookeeper(dir: &Path, version: &str) -> Zookeeper {
    let config = [
        "clientPortAddress=0.0.0.0",
        // Seven JVMs can share two cores.
        "maxSessionTimeout=18000",
        "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    ];
    let options = ZookeeperOptions {
        config: config.map(str::to_owned).to_vec(),
        jvm_arguments: vec![write_jaas(dir).unwrap()],
        port: None,
    };
    Zookeeper::start(Product::Kafka, version, dir, &options).unwrap()
}

fn create_stores(dir: &Path, brokers: &[BrokerConfig]) {
    let store = dir.join("keystore.jks");
    let names = brokers
        .iter()
        .map(|broker| format!("ip:{}", broker.host))
        .join(",");
    keystore::create_for(&store, STORE_PASSWORD, KEY_PASSWORD, &names).unwrap();
    keystore::create_truststore(&dir.join("truststore.jks"), &store, STORE_PASSWORD).unwrap();
}
