//! Checks that individually valid controller configurations are compatible with the cluster.

use std::collections::BTreeSet;

use kraft_bridge_config::KafkaConfig;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::legacy::{LegacyCluster, collect_brokers};
use kraft_bridge_protocol::NodeId;

use super::config_finding;

/// Detects a dynamic quorum with missing controllers. Each one migrated separately would elect itself.
pub(super) fn missing_voters(config: &KafkaConfig, given: usize) -> Option<Finding> {
    let listed = config.quorum.bootstrap_servers.len();
    let problem = format!(
        "controller.quorum.bootstrap.servers lists {listed} controllers, but the log would list only {given}"
    );
    (config.quorum.is_dynamic() && listed > given)
        .then(|| config_finding(config, Code::VotersMissing, problem))
}

/// Returns the findings about one controller's id, directories and SASL mechanism.
pub(super) fn findings(config: &KafkaConfig, cluster: &LegacyCluster) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut add = |code, problem: &str| findings.push(config_finding(config, code, problem));
    if !config.roles.broker && known_brokers(cluster).contains(&config.node_id) {
        let problem = format!("node.id {} belongs to a broker", config.node_id);
        add(Code::ControllerIdConflict, &problem);
    }
    if let Err(error) = config.require_log_dirs() {
        add(Code::LogDirsMissing, &error.to_string());
    }
    let credentials = config.quorum_client().ok().and_then(|peers| peers.credentials);
    let uses_scram = credentials.is_some_and(|credentials| credentials.mechanism().is_scram());
    if uses_scram && config.quorum.has_peers() {
        let problem = "controllers authenticate to each other with SCRAM";
        add(Code::ControllerScramAuthentication, problem);
    }
    findings
}

/// Returns the ids of all brokers that are registered or have replicas.
pub fn known_brokers(cluster: &LegacyCluster) -> BTreeSet<NodeId> {
    let mut brokers = collect_brokers(cluster.topics.values(), |partition| partition.replicas);
    brokers.extend(cluster.brokers.keys());
    brokers
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_bridge_config::Properties;
    use kraft_bridge_metadata::release::Release;
    use kraft_bridge_migration::config::ZkBrokerConfig;
    use kraft_bridge_migration::legacy::Decoder;
    use kraft_bridge_migration::znode::{Stat, Znode, ZnodeSink};

    use super::*;

    /// Returns a cluster with an ACL and a stopped broker 1.
    fn cluster() -> LegacyCluster {
        let mut decoder = Decoder::new();
        for (path, data) in [
            (
                "/kafka-acl/Topic/orders",
                r#"{"version":1,"acls":[{"principal":"User:a","permissionType":"Allow","operation":"Read","host":"*"}]}"#,
            ),
            (
                "/brokers/topics/orders",
                r#"{"version":1,"partitions":{"0":[1]}}"#,
            ),
        ] {
            let (data, stat) = (data.as_bytes(), Stat::default());
            decoder.znode(&Znode { path, data, stat }).unwrap();
        }
        decoder.finish().0
    }

    fn codes(lines: &str, cluster: &LegacyCluster, broker: Option<&ZkBrokerConfig>) -> Vec<&'static str> {
        let text = format!(
            "process.roles=controller\ncontroller.listener.names=C\nlisteners=C://c:9093\n\
             listener.security.protocol.map=C:PLAINTEXT\ncontroller.quorum.bootstrap.servers=c:9093\n{lines}"
        );
        let properties = Properties::decode(Path::new("controller.properties"), text.as_bytes()).unwrap();
        let config = KafkaConfig::decode(properties).unwrap();
        let findings = crate::check::controllers(&[config], &[], broker, cluster, Release::NEWEST);
        findings.iter().map(|finding| finding.code.name()).collect()
    }

    #[test]
    fn incompatible_controller_config_is_reported() {
        let compatible = "node.id=3000\nlog.dirs=/d\nauthorizer.class.name=";
        assert_eq!(codes(compatible, &cluster(), None), [""; 0]);
        assert_eq!(
            codes("node.id=1", &cluster(), None),
            [
                "controller-id-conflict",
                "controller-without-authorizer",
                "log-dirs-missing"
            ]
        );
        let standard = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        let lenient = format!("{compatible}{standard}\nallow.everyone.if.no.acl.found=true");
        assert_eq!(codes(&lenient, &cluster(), None), ["allow-everyone-not-compared"]);
        let open = format!("{compatible}{standard}\nsuper.users=User:ANONYMOUS");
        assert_eq!(codes(&open, &cluster(), None), ["anonymous-super-user"]);
        let uses_scram = format!(
            "{compatible}\ncontroller.quorum.bootstrap.servers=c:9093,d:9093\nlistener.security.protocol.map=C:SASL_PLAINTEXT\nsasl.enabled.mechanisms=SCRAM-SHA-512\nsasl.mechanism.controller.protocol=SCRAM-SHA-512\nlistener.name.c.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
             required username=\"c\" password=\"c\";"
        );
        assert_eq!(
            codes(&uses_scram, &cluster(), None),
            ["controller-scram-authentication", "voters-missing"]
        );
    }

    #[test]
    fn custom_authorizer_without_acls_requires_an_authorizer() {
        let codes_for = |old: &str| {
            let text = format!("zookeeper.connect=z1\n{old}");
            let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
            let broker = ZkBrokerConfig::decode(&properties).unwrap();
            codes(
                "node.id=3000\nlog.dirs=/d",
                &LegacyCluster::default(),
                Some(&broker),
            )
        };
        assert_eq!(
            codes_for("authorizer.class.name=x.Ranger"),
            ["controller-without-authorizer"]
        );
        assert_eq!(codes_for(""), [""; 0]);
    }
}
