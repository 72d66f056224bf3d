//! Apache Kafka's own procedure, with files that kraft-bridge has not generated.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_harness::hooked::config::{KEY_PASSWORD, STORE_PASSWORD};
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{Properties, Tool, Tools, free_port, wait_for};

use super::{CONTROLLERS, plugins};
use crate::plan::migration::Migration;

const FLAG: &str = "zookeeper.metadata.migration.enable";
const CONTROLLER: &str = r#"
process.roles=controller
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
inter.broker.listener.name=INTERNAL
sasl.enabled.mechanisms=SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
listener.name.internal.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
    username="broker" password="broker-password";
listener.name.quorum.sasl.enabled.mechanisms=PLAIN
num.partitions=4
default.replication.factor=2
"#;
const PLAIN: &str = r#"org.apache.kafka.common.security.plain.PlainLoginModule required username="broker" password="made-up-secret" user_broker="made-up-secret";"#;

pub(super) struct ByHand<'a> {
    migration: &'a Migration,
    /// The settings with which any node connects to the controllers.
    quorum: Properties,
}

impl ByHand<'_> {
    /// Formats and starts the controllers. `protocol` is `SSL`, with client certificates, or a SASL protocol.
    pub(super) fn begin<'a>(migration: &'a Migration, protocol: &str) -> ByHand<'a> {
        let (cluster, ports) = (
            &migration.cluster,
            CONTROLLERS.map(|id| (id, free_port().unwrap())),
        );
        let mut quorum = Properties::new()
            .with(FLAG, true)
            .with("controller.listener.names", "QUORUM")
            .with(
                "controller.quorum.voters",
                ports.map(|(id, port)| format!("{id}@127.0.0.1:{port}")).join(","),
            )
            .with(
                "listener.security.protocol.map",
                format!("INTERNAL:SASL_PLAINTEXT,EXTERNAL:SASL_SSL,QUORUM:{protocol}"),
            );
        if protocol != "SSL" {
            quorum = quorum
                .with("sasl.mechanism.controller.protocol", "PLAIN")
                .with("listener.name.quorum.plain.sasl.jaas.config", PLAIN);
        }
        let (by_hand, tools) = (ByHand { migration, quorum }, Tools::new(KAFKA_3_9).unwrap());
        let znode: serde_json::Value =
            serde_json::from_str(&cluster.znodes.get("/kafka/cluster/id").unwrap()).unwrap();
        for (id, port) in ports {
            let mut settings = by_hand
                .quorum
                .clone()
                .with("node.id", id)
                .with("listeners", format!("QUORUM://127.0.0.1:{port}"))
                .with(
                    "log.dirs",
                    cluster.dir.join(format!("data/{protocol}-{id}")).display(),
                )
                .with("zookeeper.connect", &cluster.brokers[0].zookeeper)
                .with("ssl.client.auth", "required")
                .with("ssl.key.password", KEY_PASSWORD);
            for store in ["keystore", "truststore"] {
                settings = settings
                    .with(
                        format!("ssl.{store}.location"),
                        cluster.dir.join(format!("{store}.jks")).display(),
                    )
                    .with(format!("ssl.{store}.password"), STORE_PASSWORD);
            }
            let file = by_hand.file(id);
            fs::write(&file, settings.text() + CONTROLLER).unwrap();
            tools
                .call(
                    Tool::Storage,
                    &format!(
                        "format --cluster-id={} --config {}",
                        znode["id"].as_str().unwrap(),
                        file.display()
                    ),
                )
                .unwrap();
            // The tool lacks the plugins.
            fs::write(&file, settings.and(plugins::settings()).text() + CONTROLLER).unwrap();
            cluster.hook.start(id, "kafka-bridge", &file).unwrap();
        }
        for broker in &cluster.brokers {
            fs::write(by_hand.file(broker.id), broker.properties()).unwrap();
        }
        by_hand
    }

    fn file(&self, id: i32) -> PathBuf {
        self.migration.cluster.hook.host_file(id)
    }

    pub(super) fn restart_in_migration_mode(&self, broker: i32) {
        self.restart(broker, "kafka-old", |text| text + &self.quorum.text());
        self.migration.cluster.clients.wait_until_in_sync().unwrap();
    }

    /// Restarts each controller without the migration flag.
    pub(super) fn finalize(&self) {
        for id in CONTROLLERS {
            self.restart(id, "kafka-bridge", |text| {
                text.lines()
                    .filter(|line| !line.starts_with("zookeeper."))
                    .join("\n")
            });
        }
    }

    fn restart(&self, id: i32, program: &str, edit: impl FnOnce(String) -> String) {
        let (hook, file) = (&self.migration.cluster.hook, self.file(id));
        hook.stop(&[id]).unwrap();
        fs::write(&file, edit(fs::read_to_string(&file).unwrap())).unwrap();
        hook.start(id, program, &file).unwrap();
        hook.wait_until_started(id).unwrap();
    }

    /// Replaces the plan with one that adopts the migration once it has reached `phase`, and returns the output.
    pub(super) fn adopt(&self, phase: &str, options: &str) -> String {
        let cluster = &self.migration.cluster;
        let files = cluster
            .broker_ids()
            .into_iter()
            .chain(CONTROLLERS)
            .map(|id| self.file(id).display().to_string())
            .join(" ");
        let mut output = String::new();
        wait_for(Duration::from_mins(1), || {
            if cluster.dir.join("plan").exists() {
                fs::remove_dir_all(cluster.dir.join("plan")).unwrap();
            }
            output = self.migration.run(
                &format!("plan --broker-config {files} --output plan {options}"),
                0,
            );
            let is_reached = output
                .lines()
                .any(|line| line.starts_with("phase:") && line.ends_with(phase));
            is_reached
                .then_some(())
                .ok_or(format!("the phase is not {phase}"))
        })
        .unwrap();
        output
    }
}
