mod apache;
mod brokers;
mod controllers;
mod environment;
mod inputs;
mod metrics;
mod order;
mod refresh;

use std::fs;
use std::path::Path;

use kraft_bridge_config::{ClientConfig, KafkaConfig, View};
use kraft_bridge_diagnostics::Code;
use kraft_bridge_metadata::version::KafkaVersion;

use super::*;

const PLAIN: &str = "broker.id=1\nzookeeper.connect=zk:2181\nlisteners=PLAINTEXT://b1:9092\nlog.dirs=/data\n";
const SECURED: &str = "\
broker.id=1
log.dirs=/data
zookeeper.connect=zk:2181
password.encoder.secret=encoder
listeners=INTERNAL://b1:9092
listener.security.protocol.map=INTERNAL:SASL_SSL
inter.broker.listener.name=INTERNAL
sasl.enabled.mechanisms=SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
listener.name.internal.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \\
    required username=\"broker\" password=\"scram\";
listener.name.internal.ssl.keystore.location=/b1.jks
ssl.truststore.location=/ca.jks
authorizer.class.name=kafka.security.authorizer.AclAuthorizer
super.users=User:admin
";
const USER: &str = "User:kraft-node-0707070707070707";

/// The inputs of a plan.
struct Setup {
    files: Vec<String>,
    jaas: Option<&'static str>,
    cluster: LegacyCluster,
    options: Options,
    reported: ReportedVersions,
}

impl Setup {
    /// Returns an offline migration of Kafka 3.9 brokers with these files, to controller 3000 on its own host.
    fn new(files: &[&str]) -> Setup {
        Setup {
            files: files.iter().map(|file| (*file).to_owned()).collect(),
            jaas: None,
            cluster: LegacyCluster {
                cluster_id: Some("id".to_owned()),
                ..LegacyCluster::default()
            },
            options: Options {
                controllers: [(NodeId(3000), "c1:9093".parse().unwrap())].into(),
                controller_log_dir: "/meta".to_owned(),
                method: Method::Offline,
                release: Release::V4_4,
                has_dynamic_quorum: false,
                controller_kind: None,
                keeps_controllers: false,
                can_hand_over: false,
                upgrades_after_finalize: false,
                metrics: DEFAULT_METRICS,
                has_command_config: false,
                accepted: Vec::new(),
            },
            reported: ReportedVersions {
                release: Some(KafkaVersion(3, 9, 0)),
                ..ReportedVersions::default()
            },
        }
    }

    fn online(mut self) -> Setup {
        self.options.method = Method::Online;
        self
    }

    fn release(mut self, release: &str) -> Setup {
        self.reported.release = release.parse().ok();
        self
    }

    fn controllers(mut self, controllers: &[(i32, &str)]) -> Setup {
        let parsed = controllers
            .iter()
            .map(|(id, address)| (NodeId(*id), address.parse().unwrap()));
        self.options.controllers = parsed.collect();
        self
    }

    fn dynamic(mut self, broker: Option<i32>, key: &str, value: &str) -> Setup {
        let configs = self.cluster.broker_configs.entry(broker.map(NodeId)).or_default();
        configs.insert(key.to_owned(), value.to_owned());
        self
    }

    fn try_generate(&self) -> Result<Generated, GenerateError> {
        let directory = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            fs::write(directory.path().join(name), text).unwrap();
            directory.path().join(name)
        };
        let jaas = write("jaas.conf", self.jaas.unwrap_or_default());
        let files = self.files.iter().enumerate();
        let files = files.map(|(index, text)| {
            BrokerFile::load(&write(&index.to_string(), text), Some(&jaas), &View::LOCAL)
        });
        let generator = Generator::new(files.collect::<Result<_, _>>()?, &self.cluster)?;
        let reported = generator
            .endpoints()
            .map(|(id, _)| (id, self.reported.clone()))
            .collect();
        generator.generate(&self.options, &reported, [7; 32])
    }

    /// Generates the files, and checks that those for KRaft mode are valid.
    fn generate(&self) -> Generated {
        let generated = self.try_generate().unwrap();
        for ((_, stage), document) in &generated.configs {
            if matches!(stage, Stage::Kraft | Stage::Final) {
                KafkaConfig::decode(read(document))
                    .unwrap()
                    .require_log_dirs()
                    .unwrap();
            }
        }
        generated
    }

    fn error(&self) -> String {
        self.try_generate().unwrap_err().to_string()
    }
}

fn read(document: &Document) -> Properties {
    Properties::decode(Path::new("generated"), &document.to_bytes()).unwrap()
}

impl Generated {
    fn text(&self, node: i32, stage: Stage) -> String {
        String::from_utf8(self.configs[&(NodeId(node), stage)].to_bytes()).unwrap()
    }

    fn file(&self, node: i32, stage: Stage) -> Properties {
        read(&self.configs[&(NodeId(node), stage)])
    }

    /// Asserts that a file has each `key=value`, and none of the keys that are given without a value.
    #[track_caller]
    fn assert(&self, node: i32, stage: Stage, expected: &[&str]) {
        let file = self.file(node, stage);
        for line in expected {
            let (key, value) = line
                .split_once('=')
                .map_or((*line, None), |(key, value)| (key, Some(value)));
            assert_eq!(file.get(key), value, "{key} in\n{}", self.text(node, stage));
        }
    }

    fn problems(&self, code: Code) -> Vec<&str> {
        let findings = self.findings.iter().filter(|finding| finding.code == code);
        findings.map(|finding| finding.problem.as_str()).collect()
    }
}
