//! Administers a migrated cluster with Kafka's tools, both through brokers and directly at the kraft-bridge
//! controllers.

use kraft_bridge_harness::{Call, KraftCluster, StoppedCluster, Tool, Tools, witness};

use super::migration::Case;

const TOPIC: &str = "administered";
const PASSWORD: &str = "carols-password";

/// The tools of a release, with connection arguments for brokers and controllers.
struct Administrator<'a> {
    tools: Tools,
    connection: String,
    controllers: String,
    case: &'a Case,
    stopped: &'a StoppedCluster,
}

/// Changes, checks and reverts topics, users, ACLs, quotas, tokens, configs, leaders and features.
pub(crate) fn run_admin_operations(case: &Case, stopped: &StoppedCluster, cluster: &KraftCluster) {
    let administrator = Administrator {
        tools: Tools::new(case.to).unwrap(),
        connection: stopped.brokers.connection(),
        controllers: format!("--bootstrap-controller {}", cluster.controller_addresses()),
        case,
        stopped,
    };
    administrator.apply_changes();
    administrator.assert_changes_visible();
    administrator.create_renew_and_expire_token();
    administrator.downgrade_and_upgrade_feature();
    administrator.revert_changes();
}

impl Administrator<'_> {
    fn call(&self, tool: Tool, arguments: &str) -> Call {
        Call::new(tool, &format!("{} {arguments}", self.connection))
    }

    fn controller_call(&self, tool: Tool, arguments: &str) -> Call {
        Call::new(tool, &format!("{} {arguments}", self.controllers))
    }

    fn configs(&self, kind: &str, name: &str, change: &str) -> Call {
        let arguments = format!("--alter --entity-type {kind} --entity-name {name} {change}");
        self.call(Tool::Configs, &arguments)
    }

    fn apply_changes(&self) {
        let grant = "--add --allow-principal User:carol";
        let arguments = format!("--create --topic {TOPIC} --partitions 3 --replication-factor 2");
        let create = self.call(Tool::Topics, &format!("{arguments} --config retention.ms=100000"));
        self.tools.run(&[create]).unwrap();
        // The tool checks for the topic on any broker. By the time a new JVM has started, all know it.
        let mut calls = vec![
            self.call(Tool::Topics, &format!("--alter --topic {TOPIC} --partitions 5")),
            self.configs("topics", TOPIC, "--add-config cleanup.policy=compact"),
            self.configs(
                "users",
                "carol",
                &format!("--add-config SCRAM-SHA-512=[password={PASSWORD}]"),
            ),
            self.configs("users", "carol", "--add-config producer_byte_rate=1000000"),
            self.configs("client-metrics", "all", "--add-config interval.ms=10000"),
            self.call(Tool::Acls, &format!("{grant} --operation All --topic {TOPIC}")),
            self.call(
                Tool::Acls,
                &format!("{grant} --operation Read --group {TOPIC}- --resource-pattern-type prefixed"),
            ),
            self.election(),
            self.controller_call(
                Tool::Configs,
                "--alter --entity-type brokers --entity-default --add-config log.cleaner.backoff.ms=21000",
            ),
        ];
        if self.case.is_to_kafka_4() {
            calls.push(self.configs(
                "groups",
                "administered",
                "--add-config consumer.session.timeout.ms=50000",
            ));
            calls.push(self.controller_call(
                Tool::Acls,
                &format!("{grant} --operation Describe --transactional-id {TOPIC}"),
            ));
        }
        self.tools.run(&calls).unwrap();
    }

    /// Builds a preferred leader election for all partitions, whether or not it is needed.
    fn election(&self) -> Call {
        let brokers = &self.stopped.brokers;
        let arguments = format!(
            "--bootstrap-server {} --admin.config {} --election-type preferred --all-topic-partitions",
            brokers.bootstrap_servers(),
            brokers.client_file("admin").display()
        );
        Call::new(Tool::LeaderElection, &arguments)
    }

    fn describe(&self, kind: &str, name: &str) -> Call {
        let arguments = format!("--describe --entity-type {kind} --entity-name {name}");
        self.call(Tool::Configs, &arguments)
    }

    fn assert_changes_visible(&self) {
        let brokers = &self.stopped.brokers;
        let file = brokers.client_file("carol");
        brokers.client(PASSWORD, "carol", "").write(&file).unwrap();
        assert_eq!(witness(brokers, "carol", "ping").unwrap().trim(), "3");
        let calls = [
            self.call(Tool::Topics, &format!("--describe --topic {TOPIC}")),
            self.describe("users", "carol"),
            self.call(Tool::Acls, "--list --principal User:carol"),
            self.controller_call(Tool::Configs, "--describe --entity-type brokers --entity-default"),
            self.describe("client-metrics", "all"),
        ];
        let output = self.tools.run(&calls).unwrap();
        let expected = [
            vec![
                "PartitionCount: 5",
                "cleanup.policy=compact",
                "retention.ms=100000",
            ],
            vec!["producer_byte_rate=1000000", "SCRAM-SHA-512=iterations=4096"],
            vec!["operation=ALL", "patternType=PREFIXED"],
            vec!["log.cleaner.backoff.ms=21000"],
            vec!["interval.ms=10000"],
        ];
        for ((call, output), expected) in calls.iter().zip(&output).zip(expected) {
            for text in expected {
                assert!(
                    output.contains(text),
                    "{text} is missing from the output of {call:?}:\n{output}"
                );
            }
        }
    }

    fn create_renew_and_expire_token(&self) {
        let output = self
            .tools
            .run(&[self.call(
                Tool::Tokens,
                "--create --max-life-time-period -1 --renewer-principal User:alice",
            )])
            .unwrap()
            .concat();
        let line = output.lines().rfind(|line| line.contains("User:admin"));
        let line = line.unwrap_or_else(|| panic!("no token in: {output}"));
        let hmac = line.split_whitespace().nth(1).unwrap();
        let output = self
            .tools
            .run(&[
                self.call(
                    Tool::Tokens,
                    &format!("--renew --renew-time-period -1 --hmac {hmac}"),
                ),
                self.call(Tool::Tokens, "--describe --owner-principal User:admin"),
                self.call(
                    Tool::Tokens,
                    &format!("--expire --expiry-time-period -1 --hmac {hmac}"),
                ),
            ])
            .unwrap();
        assert!(output[0].contains("Completed renew operation"), "{output:?}");
        assert!(output[1].contains(hmac), "{output:?}");
        assert!(output[2].contains("Completed expire operation"), "{output:?}");
    }

    /// Downgrades and upgrades a feature whose level does not affect stored metadata.
    fn downgrade_and_upgrade_feature(&self) {
        let (feature, lower, higher) = if self.case.is_to_kafka_4() {
            ("streams.version", 0, 1)
        } else {
            ("metadata.version", 20, 21)
        };
        let lowered = self.call(Tool::Features, &format!("downgrade --feature {feature}={lower}"));
        let raised = self.controller_call(Tool::Features, &format!("upgrade --feature {feature}={higher}"));
        let output = self.tools.run(&[lowered, raised]).unwrap();
        assert!(
            output[0].contains(&format!("was downgraded to {lower}")),
            "{output:?}"
        );
        assert!(
            output[1].contains(&format!("was upgraded to {higher}")),
            "{output:?}"
        );
    }

    fn revert_changes(&self) {
        let calls = [
            self.call(
                Tool::Acls,
                "--remove --force --allow-principal User:carol --operation All --topic administered",
            ),
            self.configs("users", "carol", "--delete-config SCRAM-SHA-512"),
            self.configs("users", "carol", "--delete-config producer_byte_rate"),
            self.configs("client-metrics", "all", "--delete-config interval.ms"),
            self.call(Tool::Topics, &format!("--delete --topic {TOPIC}")),
        ];
        self.tools.run(&calls).unwrap();
        let calls = [
            self.call(Tool::Topics, "--list"),
            self.describe("users", "carol"),
            self.call(Tool::Acls, "--list --principal User:carol"),
        ];
        let output = self.tools.run(&calls).unwrap();
        for (output, removed) in output.iter().zip([TOPIC, "SCRAM", "operation=ALL"]) {
            let is_gone = !output.lines().any(|line| line.contains(removed));
            assert!(is_gone, "{removed} in {output}");
        }
        let result = witness(&self.stopped.brokers, "carol", "ping");
        assert!(result.is_err(), "carol can still authenticate");
    }
}
