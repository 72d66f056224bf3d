//! Files for the tests of single checks. `tests/cli/mistakes` tests whole plans.

use std::path::Path;

use kraft_bridge_config::{KafkaConfig, Properties, View};
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_migration::legacy::LegacyCluster;

const LISTENER: &str = "listeners=INTERNAL://b1:9092\ninter.broker.listener.name=INTERNAL\n\
    listener.security.protocol.map=INTERNAL:SASL_SSL,C:SSL\nsasl.enabled.mechanisms=PLAIN\n";

fn properties(text: &str) -> Properties {
    Properties::decode(Path::new("no-such.properties"), text.as_bytes())
        .unwrap()
        .resolved(&View::LOCAL)
}

/// Returns the old file of broker 1, with more lines.
pub(super) fn old(lines: &str) -> ZkBrokerConfig {
    ZkBrokerConfig::decode(&properties(&format!(
        "broker.id=1\nzookeeper.connect=z\n{LISTENER}{lines}"
    )))
    .unwrap()
}

/// Returns the new file of broker 1, with more lines.
pub(super) fn new(lines: &str) -> KafkaConfig {
    let quorum = "controller.listener.names=C\ncontroller.quorum.voters=9@c:9093";
    let text = format!("node.id=1\nprocess.roles=broker\n{quorum}\n{LISTENER}{lines}");
    KafkaConfig::decode(properties(&text)).unwrap()
}

/// Returns the findings of `prepare-broker` for an old and a new file with these lines.
pub(super) fn broker_findings(old_lines: &str, new_lines: &str) -> Vec<Finding> {
    super::broker(
        &new(new_lines),
        Some(&old(old_lines)),
        &LegacyCluster::default(),
        Release::NEWEST,
    )
}
