//! Populates and checks a cluster of [`super::BrokerConfig`] brokers with Kafka's own clients.

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};

use super::Busy;
use super::config::{BrokerConfig, DEFAULT_PARTITIONS, STORE_PASSWORD};
use crate::brokers::scram_jaas_entry;
use crate::load::Load;
use crate::properties::Properties;
use crate::tools::{Call, Tool, Tools, WITNESS};
use crate::versions::{KAFKA_NEWEST, NEWEST_RELEASE};

/// Reads the topic `orders` and the part of it that the group `billing` has not consumed.
const READ_DATA: [&str; 2] = ["contents audit events busy-.*", "remaining billing orders"];

/// A user, a topic, and whether the ACLs allow the user to write to it.
const DECISIONS: [(&str, &str, &str); 3] = [
    // By the ACL for all users.
    ("alice", "audit", "allowed"),
    // By a DENY ACL that overrides it.
    ("mallory", "audit", "denied"),
    // For lack of an ACL.
    ("mallory", "orders", "denied"),
];

/// The users of a cluster: the super user `admin` on the inter-broker listener, and `alice` and `mallory` on the
/// TLS listener.
#[derive(Clone, Debug)]
pub struct Clients {
    pub(super) dir: PathBuf,
    pub(super) brokers: Vec<BrokerConfig>,
    /// The output of [`READ_DATA`] on the old cluster.
    data: Vec<String>,
}

impl Clients {
    /// Creates the chroot and the SCRAM users in ZooKeeper, which brokers need before they start, and writes each
    /// user's properties file to `dir`.
    ///
    /// # Errors
    ///
    /// Fails if ZooKeeper is unreachable or a file cannot be written.
    pub fn create(dir: &Path, brokers: &[BrokerConfig]) -> anyhow::Result<Clients> {
        let clients = Clients {
            dir: dir.to_owned(),
            brokers: brokers.to_vec(),
            data: Vec::new(),
        };
        let connect = &brokers[0].zookeeper;
        let (servers, chroot) = connect.split_once('/').context("the cluster needs a chroot")?;
        let mut calls = vec![Call::new(Tool::Znodes, &format!("{servers} create /{chroot}"))];
        for user in ["broker", "admin", "alice", "mallory"] {
            clients.settings(user).write(&clients.file(user))?;
            let arguments = format!(
                "--zookeeper {connect} --alter --entity-type users --entity-name {user} \
                 --add-config SCRAM-SHA-512=[password={user}-password]"
            );
            calls.push(Call::new(Tool::Configs, &arguments));
        }
        Tools::new(WITNESS)?.run(&calls)?;
        Ok(clients)
    }

    /// Creates topics, ACLs, a quota, records and a consumer group's offsets on brokers of a Kafka version.
    ///
    /// # Errors
    ///
    /// Fails if a tool fails.
    pub fn populate(&mut self, version: &str) -> anyhow::Result<()> {
        let replicas = self.brokers[0].replicas;
        let witness = |command: &str| self.witness("admin", command);
        let acl = |rule: &str| self.admin(Tool::Acls, &format!("--add {rule}"));
        let mut calls = vec![
            self.await_isr(),
            witness(&format!("create orders 6 {replicas} retention.ms=604800000")),
            witness(&format!("create events 3 {replicas}")),
            witness(&format!("create audit 1 {replicas}")),
            acl("--allow-principal User:alice --producer --consumer --topic events --group *"),
            acl("--allow-principal User:* --operation Write --topic audit"),
            acl("--deny-principal User:mallory --operation Write --topic audit"),
            self.await_isr(),
            witness("produce orders 100 200 100"),
            witness("consume billing orders 600"),
        ];
        if has_quota_api(version) {
            let quota = "--alter --user alice --add-config producer_byte_rate=10485760";
            calls.push(self.admin(Tool::Configs, quota));
        }
        calls.extend(READ_DATA.map(witness));
        let mut outputs = Tools::new(WITNESS)?.run(&calls)?;
        self.data = outputs.split_off(calls.len() - READ_DATA.len());
        let partitions = self.data[0].matches(": 100 records").count();
        ensure!(partitions == 6, "records are missing: {:?}", self.data);
        Ok(())
    }

    /// Waits until all brokers are live and all replicas are in sync.
    ///
    /// # Errors
    ///
    /// Fails after two minutes.
    pub fn wait_until_in_sync(&self) -> anyhow::Result<()> {
        Tools::new(WITNESS)?.run(&[self.await_isr()]).map(drop)
    }

    /// Starts [`Busy::LIGHT`], and the clients of [`Clients::start_plain_load`].
    ///
    /// # Errors
    ///
    /// Fails if one of them cannot be started.
    pub fn start_load(&self) -> anyhow::Result<Load> {
        let background = Busy::start_light(self)?;
        Ok(self.start_plain_load()?.with_background(background))
    }

    /// Starts a producer and a consumer of the topic `events`, as `alice`, and waits for an acknowledgement.
    ///
    /// # Errors
    ///
    /// See [`Load::start`] and [`Load::wait_for_acknowledgement`].
    pub fn start_plain_load(&self) -> anyhow::Result<Load> {
        let servers = self.bootstrap_servers("alice");
        let mut load = Load::start(&servers, &self.file("alice"), "events", &self.dir)?;
        load.wait_for_acknowledgement()?;
        Ok(load)
    }

    /// Checks that the records, the group's offsets and the ACL decisions are unchanged, and that a new topic gets
    /// the old defaults.
    ///
    /// # Errors
    ///
    /// Fails with the first difference, or if a tool fails.
    pub fn check_unchanged(&self) -> anyhow::Result<()> {
        let witness = |command: &str| self.witness("admin", command);
        let BrokerConfig {
            replicas, min_isr, ..
        } = self.brokers[0];
        let defaults =
            format!("{DEFAULT_PARTITIONS} partitions, {replicas} replicas, min.insync.replicas={min_isr}");
        let mut checks: Vec<_> = READ_DATA
            .map(witness)
            .into_iter()
            .zip(self.data.clone())
            .collect();
        checks.push((witness("defaults"), defaults));
        checks.extend(DECISIONS.map(|(user, topic, decision)| {
            (self.witness(user, &format!("write {topic}")), decision.to_owned())
        }));
        let mut calls = vec![self.await_isr()];
        calls.extend(checks.iter().map(|(call, _)| call.clone()));
        let outputs = Tools::new(WITNESS)?.run(&calls)?;
        for ((call, expected), output) in checks.iter().zip(&outputs[1..]) {
            ensure!(
                output.trim() == expected.trim(),
                "{call:?} printed:\n{output}expected:\n{expected}"
            );
        }
        Ok(())
    }

    /// Checks with the newest tools that the cluster has the newest release's metadata version. Returns the output
    /// of `kafka-features describe` and `kafka-metadata-quorum describe --status`.
    ///
    /// # Errors
    ///
    /// Fails if the metadata version differs, or if a tool fails.
    pub fn check_upgraded(&self) -> anyhow::Result<String> {
        let calls = [
            self.admin(Tool::Features, "describe"),
            self.admin(Tool::MetadataQuorum, "describe --status"),
        ];
        let output = Tools::new(KAFKA_NEWEST)?.run(&calls)?.concat();
        let level = format!("FinalizedVersionLevel: {NEWEST_RELEASE}-IV");
        ensure!(output.contains(&level), "expected {level} in:\n{output}");
        Ok(output)
    }

    /// Returns the call of one of Kafka's admin tools as `admin`.
    pub fn admin(&self, tool: Tool, arguments: &str) -> Call {
        let (servers, file) = (self.bootstrap_servers("admin"), self.file("admin"));
        let connection = format!("--bootstrap-server {servers} --command-config {}", file.display());
        Call::new(tool, &format!("{connection} {arguments}"))
    }

    /// Returns the call of a `Witness.java` command as a user.
    pub fn witness(&self, user: &str, command: &str) -> Call {
        Call::new(Tool::Witness, &format!("{} {command}", self.file(user).display()))
    }

    /// Returns the call of a `Workload.java` command as a user.
    pub fn workload(&self, user: &str, command: &str) -> Call {
        Call::new(
            Tool::Workload,
            &format!("{} {command}", self.file(user).display()),
        )
    }

    /// Returns the path of a user's properties file.
    pub fn file(&self, user: &str) -> PathBuf {
        self.dir.join(format!("client-{user}.properties"))
    }

    /// Returns the call that waits until all brokers are live and all replicas are in sync.
    pub fn await_isr(&self) -> Call {
        self.witness("admin", &format!("await {} 120 isr", self.brokers.len()))
    }

    /// Returns the addresses of the listener that `user` connects to.
    pub fn bootstrap_servers(&self, user: &str) -> String {
        let address = |broker: &BrokerConfig| match user {
            "admin" => format!("{}:{}", broker.host, broker.internal_port),
            _ => format!("{}:{}", broker.host, broker.external_port),
        };
        self.brokers.iter().map(address).collect::<Vec<_>>().join(",")
    }

    /// Returns the client settings of a user whose password is `USER-password`.
    pub fn settings(&self, user: &str) -> Properties {
        let jaas = scram_jaas_entry(user, &format!("{user}-password"), "");
        let settings = Properties::new()
            .with("bootstrap.servers", self.bootstrap_servers(user))
            .with("sasl.mechanism", "SCRAM-SHA-512")
            .with("sasl.jaas.config", jaas)
            // With quick retries, a gap in acknowledgements measures the cluster and not the client.
            .with("reconnect.backoff.max.ms", 200)
            .with("retry.backoff.max.ms", 200);
        if user == "admin" {
            return settings.with("security.protocol", "SASL_PLAINTEXT");
        }
        let truststore = self.brokers[0].stores.join("truststore.jks");
        settings
            .with("security.protocol", "SASL_SSL")
            .with("ssl.truststore.location", truststore.display())
            .with("ssl.truststore.password", STORE_PASSWORD)
    }
}

/// Returns true if brokers of a Kafka version describe and alter quotas, which Kafka 2.6 added (KIP-546).
pub fn has_quota_api(version: &str) -> bool {
    version >= "2.6"
}
