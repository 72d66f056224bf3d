//! A secured cluster in ZooKeeper mode, on hosts that have only the old Kafka.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};

use super::setup::{ZOOKEEPER_PORT, install_cluster};
use super::{HostSpec, Hosts, Layout};
use crate::Properties;
use crate::brokers::scram_jaas_entry;
use crate::hooked::{BrokerConfig, Clients};
use crate::install::install;

const BINARY: &str = "kraft-bridge";

/// The shape of a [`SystemdCluster`].
#[derive(Clone, Copy, Debug)]
pub struct SystemdOptions {
    /// The old Kafka version.
    pub version: &'static str,
    /// The hosts. Their brokers have the ids from 1, in this order.
    pub hosts: &'static [HostSpec],
    /// True if the brokers replicate over `SASL_SSL` instead of `SASL_PLAINTEXT`.
    pub has_inter_broker_tls: bool,
}

impl SystemdOptions {
    /// Returns the hosts that run a broker.
    pub fn brokers(self) -> impl Iterator<Item = HostSpec> {
        self.hosts
            .iter()
            .copied()
            .filter(|host| host.layout != Layout::ZookeeperOnly)
    }

    /// Returns the hosts that run ZooKeeper.
    pub fn ensemble(self) -> impl Iterator<Item = HostSpec> {
        self.hosts.iter().copied().filter(|host| host.has_zookeeper)
    }
}

/// A running, populated cluster. Its hosts are removed when it is dropped.
#[derive(Debug)]
pub struct SystemdCluster {
    /// The working directory of [`SystemdCluster::command`], with an Ansible inventory in `hosts/inventory`.
    pub dir: PathBuf,
    /// The cluster's shape.
    pub options: SystemdOptions,
    /// The hosts.
    pub hosts: Hosts,
    /// The clients, which run on this machine.
    pub clients: Clients,
}

impl SystemdCluster {
    /// Boots the hosts in `dir`, and starts and populates the cluster.
    ///
    /// # Errors
    ///
    /// Fails if a host or a node does not start.
    pub fn start(dir: &Path, kraft_bridge: &Path, options: SystemdOptions) -> anyhow::Result<SystemdCluster> {
        let hosts = boot(&dir.join("hosts"), options)?;
        // The binary is copied to every host, and much of it is symbols.
        let mut strip = Command::new("strip");
        strip.arg(kraft_bridge).arg("-o").arg(dir.join(BINARY));
        ensure!(strip.status()?.success(), "{strip:?} failed");

        let brokers = broker_configs(dir, &hosts, options);
        install_cluster(dir, &hosts, options, &brokers)?;
        for host in options.ensemble() {
            enable(&hosts, host.name, host.layout.zookeeper_unit())?;
        }
        wait_for_ensemble(&hosts, options)?;
        let mut clients = Clients::create(dir, &brokers)?;
        for host in options.brokers() {
            enable(&hosts, host.name, host.layout.broker_unit())?;
        }
        clients.populate(options.version)?;
        Ok(SystemdCluster {
            dir: dir.to_owned(),
            options,
            hosts,
            clients,
        })
    }

    /// Returns a kraft-bridge command with an empty stdin, for which `ssh` reaches the hosts.
    pub fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(self.dir.join(BINARY));
        command.args(arguments.split_whitespace()).current_dir(&self.dir);
        command.env("PATH", self.hosts.search_path()).stdin(Stdio::null());
        command
    }

    /// Waits until every member of the ensemble serves requests.
    ///
    /// # Errors
    ///
    /// See [`Hosts::wait_until`].
    pub fn wait_for_zookeeper(&self) -> anyhow::Result<()> {
        wait_for_ensemble(&self.hosts, self.options)
    }
}

fn boot(dir: &Path, options: SystemdOptions) -> anyhow::Result<Hosts> {
    let names: Vec<_> = options.hosts.iter().map(|host| host.name).collect();
    let bin = install("java", "8")?;
    let java_8 = bin.parent().context("Java 8 has no home directory")?;
    let hosts = Hosts::boot(dir, &names, &[(java_8, Path::new("/usr/lib/jvm/java-8-openjdk"))])?;
    hosts.write_inventory("admin")?;
    Ok(hosts)
}

fn enable(hosts: &Hosts, name: &str, unit: &str) -> anyhow::Result<()> {
    hosts
        .run(name, &format!("systemctl enable --now {unit}"))
        .map(drop)
}

fn wait_for_ensemble(hosts: &Hosts, options: SystemdOptions) -> anyhow::Result<()> {
    let probe = format!("exec <>/dev/tcp/127.0.0.1/{ZOOKEEPER_PORT} && printf srvr >&0 && grep Mode:");
    let script = format!("timeout 5 bash -c '{probe}'");
    options
        .ensemble()
        .try_for_each(|host| hosts.wait_until(host.name, &script))
}

/// Returns the brokers' settings, with the stores in `dir` as the clients need them.
fn broker_configs(dir: &Path, hosts: &Hosts, options: SystemdOptions) -> Vec<BrokerConfig> {
    let server = |host: HostSpec| format!("{}:{ZOOKEEPER_PORT}", hosts.address(host.name));
    let servers: Vec<_> = options.ensemble().map(server).collect();
    let mut additional = Properties::new().with("zookeeper.set.acl", true);
    if options.has_inter_broker_tls {
        let jaas = scram_jaas_entry("broker", "broker-password", "");
        additional = additional
            .with("inter.broker.listener.name", "EXTERNAL")
            .with("listener.name.external.scram-sha-512.sasl.jaas.config", jaas);
    }
    let replicas = options.brokers().count().min(3);
    let config = |(id, host): (i32, HostSpec)| BrokerConfig {
        id,
        rack: id,
        host: hosts.address(host.name),
        internal_port: 9092,
        external_port: 9094,
        log_dir: "/var/lib/kafka/data".into(),
        stores: dir.to_owned(),
        zookeeper: servers.join(",") + "/kafka",
        replicas,
        min_isr: replicas.div_ceil(2),
        additional: additional.clone(),
    };
    (1..).zip(options.brokers()).map(config).collect()
}
