//! Stages the input files of `layout.sh` on each host, and runs it.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::ensure;

use super::{Hosts, SystemdOptions, kafka_archive, source};
use crate::hooked::config::{KEY_PASSWORD, STORE_PASSWORD};
use crate::hooked::{BrokerConfig, write_jaas};
use crate::install::install;
use crate::{Properties, keystore};

/// The staging directory, relative to a host's root directory.
const STAGE: &str = "root/setup";

pub(super) const ZOOKEEPER_PORT: u16 = 2181;

/// Installs the brokers and the ensemble, and writes the clients' `truststore.jks` to `dir`.
pub(super) fn install_cluster(
    dir: &Path,
    hosts: &Hosts,
    options: SystemdOptions,
    brokers: &[BrokerConfig],
) -> anyhow::Result<()> {
    for name in hosts.names() {
        stage_software(&hosts.file(name, STAGE), options.version)?;
    }
    let truststore = dir.join("truststore.jks");
    for (host, broker) in options.brokers().zip(brokers) {
        stage_broker(&hosts.file(host.name, STAGE), broker, &truststore)?;
    }
    for (id, host) in (1..).zip(options.ensemble()) {
        let stage = hosts.file(host.name, STAGE);
        fs::write(stage.join("myid"), format!("{id}\n"))?;
        zookeeper_config(hosts, options).write(&stage.join("zookeeper.properties"))?;
    }
    for host in options.hosts {
        fs::copy(&truststore, hosts.file(host.name, STAGE).join("truststore.jks"))?;
        let (layout, version) = (host.layout.name(), options.version);
        let script = format!("cd /{STAGE} && ./layout.sh {layout} {version} && rm -r /{STAGE}");
        hosts.run(host.name, &script)?;
    }
    Ok(())
}

fn stage_software(stage: &Path, version: &str) -> anyhow::Result<()> {
    fs::create_dir(stage)?;
    fs::copy(kafka_archive(version)?, stage.join("kafka.tgz"))?;
    write_jaas(stage)?;
    let files = ["systemd/layout.sh", "systemd/units", "clients/exporter-rules.yml"].map(source);
    let agent = install("jmx-exporter", "1.0.1")?.join("agent.jar");
    let mut copy = Command::new("cp");
    copy.arg("-r").args(files).arg(agent).arg(stage);
    ensure!(copy.status()?.success(), "{copy:?} failed");
    Ok(())
}

/// Stages a broker's configuration and a certificate that is not valid for the other hosts.
fn stage_broker(stage: &Path, broker: &BrokerConfig, truststore: &Path) -> anyhow::Result<()> {
    let store = stage.join("keystore.jks");
    keystore::create_for(
        &store,
        STORE_PASSWORD,
        KEY_PASSWORD,
        &format!("ip:{}", broker.host),
    )?;
    keystore::add_trusted(truststore, &broker.host, &store, STORE_PASSWORD)?;
    let installed = BrokerConfig {
        stores: "/etc/ssl/kafka".into(),
        ..broker.clone()
    };
    Ok(fs::write(
        stage.join("server.properties"),
        installed.properties(),
    )?)
}

fn zookeeper_config(hosts: &Hosts, options: SystemdOptions) -> Properties {
    let mut config = Properties::new()
        .with("dataDir", "/var/lib/zookeeper")
        .with("clientPort", ZOOKEEPER_PORT)
        .with("admin.enableServer", false)
        .with("initLimit", 10)
        .with("syncLimit", 5)
        .with(
            "authProvider.1",
            "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
        );
    if options.ensemble().count() > 1 {
        for (id, host) in (1..).zip(options.ensemble()) {
            config = config.with(format!("server.{id}"), hosts.address(host.name) + ":2888:3888");
        }
    }
    config
}
