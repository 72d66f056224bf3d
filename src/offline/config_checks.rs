//! What keeps controllers' files from being those of this cluster, though each is right in itself.

use std::collections::BTreeSet;

use kraft_bridge_config::{KafkaConfig, Mechanism};
use kraft_bridge_migration::config::LegacyBroker;
use kraft_bridge_migration::finding::{Finding, Severity};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::NodeId;

use super::weakened_security;

/// Everything about these files that an operator should mend, or agree with, before anything is written.
pub(crate) fn unsuited(
    configs: &[KafkaConfig],
    cluster: &LegacyCluster,
    broker: Option<&LegacyBroker>,
) -> Vec<Finding> {
    let brokers = brokers(cluster);
    let of_file = |config| {
        [
            weakened_security(config, cluster, broker),
            of_file(config, &brokers),
        ]
        .concat()
    };
    let mut findings: Vec<Finding> = configs.iter().flat_map(of_file).collect();
    findings.extend(configs.first().and_then(|config| apart(config, configs.len())));
    findings
}

/// Where the log lists the voters it lists those that are given, and each that is migrated by itself would elect itself.
fn apart(config: &KafkaConfig, given: usize) -> Option<Finding> {
    let named = config.quorum.bootstrap_servers.len();
    (config.quorum.is_dynamic() && named > given).then(|| Finding {
        severity: Severity::Blocker,
        path: config.properties.path().display().to_string(),
        code: "voters-missing",
        problem: format!(
            "controller.quorum.bootstrap.servers names {named} controllers, and the log would list {given}: the others would be clusters of \
             their own"
        ),
        action: "give a --config for each of them at once, or name them all in controller.quorum.voters; accept it if the others are to be \
                 added later, as controllers without a vote"
            .to_owned(),
    })
}

fn of_file(config: &KafkaConfig, brokers: &BTreeSet<NodeId>) -> Vec<Finding> {
    let blocker = |code, problem: String, action: &str| Finding {
        severity: Severity::Blocker,
        path: config.properties.path().display().to_string(),
        code,
        problem,
        action: action.to_owned(),
    };
    let taken = !config.roles.broker && brokers.contains(&config.node_id);
    let taken = taken.then(|| {
        blocker(
            "controller-with-id-of-broker",
            format!(
                "{} is the id of a broker, which could not register any more",
                config.node_id
            ),
            "give the controller a node.id of its own, here and in controller.quorum.voters",
        )
    });
    let homeless = config.require_log_dirs().err().map(|error| {
        blocker(
            "log-dirs-missing",
            error.to_string(),
            "correct the file: the metadata log contains all credentials, and must survive a reboot",
        )
    });
    let login = config.peers().ok().and_then(|peers| peers.login);
    let by_scram = login.is_some_and(|login| login.mechanism != Mechanism::Plain);
    let quorum = &config.quorum;
    let has_peers = quorum.voters.len().max(quorum.bootstrap_servers.len()) > 1;
    let locked_out = (by_scram && has_peers).then(|| {
        blocker(
            "controllers-log-in-by-scram",
            "no controller would be elected: SCRAM users are in the log, which controllers cannot read before they have logged in to each \
             other"
                .to_owned(),
            "let them log in by certificate, or by sasl.mechanism.controller.protocol=PLAIN",
        )
    });
    [taken, homeless, locked_out].into_iter().flatten().collect()
}

/// Every broker that is there or has replicas.
pub(super) fn brokers(cluster: &LegacyCluster) -> BTreeSet<NodeId> {
    let topics = cluster.topics.values();
    let partitions = topics.flat_map(|topic| topic.partitions.values());
    let replicas = partitions.flat_map(|partition| partition.replicas.iter().copied());
    replicas.chain(cluster.brokers.keys().copied()).collect()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_bridge_config::Properties;
    use kraft_bridge_migration::legacy::Decoder;
    use kraft_bridge_migration::znode::{Stat, Znode, ZnodeSink};

    use super::*;

    /// One with an ACL, and a broker 1 that does not run.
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

    fn codes(lines: &str, cluster: &LegacyCluster, broker: Option<&LegacyBroker>) -> Vec<&'static str> {
        let text = format!(
            "process.roles=controller\ncontroller.listener.names=C\nlisteners=C://c:9093\n\
             listener.security.protocol.map=C:PLAINTEXT\ncontroller.quorum.bootstrap.servers=c:9093\n{lines}"
        );
        let properties = Properties::decode(Path::new("controller.properties"), text.as_bytes()).unwrap();
        let config = KafkaConfig::decode(properties).unwrap();
        let findings = unsuited(&[config], cluster, broker);
        findings.iter().map(|finding| finding.code).collect()
    }

    #[test]
    fn a_controllers_file_has_to_suit_the_cluster() {
        let suited = "node.id=3000\nlog.dirs=/d\nauthorizer.class.name=";
        assert_eq!(codes(suited, &cluster(), None), [""; 0]);
        assert_eq!(
            codes("node.id=1", &cluster(), None),
            [
                "controller-without-authorizer",
                "controller-with-id-of-broker",
                "log-dirs-missing"
            ]
        );
        let standard = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        let lenient = format!("{suited}{standard}\nallow.everyone.if.no.acl.found=true");
        assert_eq!(codes(&lenient, &cluster(), None), ["allow-everyone-not-compared"]);
        let open = format!("{suited}{standard}\nsuper.users=User:ANONYMOUS");
        assert_eq!(codes(&open, &cluster(), None), ["anonymous-super-user"]);
        let by_scram = format!(
            "{suited}\ncontroller.quorum.bootstrap.servers=c:9093,d:9093\n\
             listener.security.protocol.map=C:SASL_PLAINTEXT\nsasl.enabled.mechanisms=SCRAM-SHA-512\n\
             sasl.mechanism.controller.protocol=SCRAM-SHA-512\n\
             listener.name.c.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"c\" password=\"c\";"
        );
        assert_eq!(
            codes(&by_scram, &cluster(), None),
            ["controllers-log-in-by-scram", "voters-missing"]
        );
    }

    #[test]
    fn controllers_need_an_authorizer_if_the_old_brokers_ask_one_that_has_no_acls_in_zookeeper() {
        let asked = |old: &str| {
            let text = format!("zookeeper.connect=z1\n{old}");
            let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
            let broker = LegacyBroker::decode(&properties).unwrap();
            codes(
                "node.id=3000\nlog.dirs=/d",
                &LegacyCluster::default(),
                Some(&broker),
            )
        };
        assert_eq!(
            asked("authorizer.class.name=x.Ranger"),
            ["controller-without-authorizer"]
        );
        assert_eq!(asked(""), [""; 0]);
    }
}
