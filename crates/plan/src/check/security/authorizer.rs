//! The authorizer: its class, its default decision and its super users.

use kraft_bridge_config::KafkaConfig;
use kraft_bridge_config::keys::AUTHORIZER_CLASS_NAME;
use kraft_bridge_diagnostics::{Code, Severity};
use kraft_bridge_metadata::authorizer::STANDARD_AUTHORIZER;
use kraft_bridge_migration::config::{ALLOW_EVERYONE, ZkBrokerConfig};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::preflight::ZOOKEEPER_AUTHORIZERS;

use super::{Access, FileFindings};

const ANONYMOUS: &str = "User:ANONYMOUS";

/// Returns the evidence that the cluster restricts access; `None` if there is none. An authorizer may keep
/// its rules outside ZooKeeper, or have only super users.
pub fn access_control_evidence(cluster: &LegacyCluster, old: Option<&ZkBrokerConfig>) -> Option<String> {
    if !cluster.acls.is_empty() {
        return Some("the cluster has ACLs".to_owned());
    }
    let authorizer = old?.authorizer.as_ref()?;
    Some(format!("the old brokers use the authorizer {authorizer}"))
}

pub(super) fn check(
    config: &KafkaConfig,
    cluster: &LegacyCluster,
    old: Option<&ZkBrokerConfig>,
    findings: &mut FileFindings,
) {
    let evidence = access_control_evidence(cluster, old);
    let name = config.properties.get(AUTHORIZER_CLASS_NAME);
    // An empty value is the operator's explicit choice.
    if let (None, Some(evidence)) = (name, &evidence) {
        report_missing(config, evidence, findings);
    }
    if let Some((name, access)) = name.zip(Access::new(&config.properties)) {
        check_class(name, findings);
        if evidence.is_some() && access.allows_everyone {
            allow_everyone(old, findings);
        }
        added_super_users(config, access, old, findings);
    }
}

fn report_missing(config: &KafkaConfig, evidence: &str, findings: &mut FileFindings) {
    let problem = format!("{evidence}, but {AUTHORIZER_CLASS_NAME} is not set");
    if config.roles.controller {
        findings.add(Code::ControllerWithoutAuthorizer, problem);
    } else {
        findings.add(Code::BrokerWithoutAuthorizer, problem);
    }
}

fn check_class(name: &str, findings: &mut FileFindings) {
    if ZOOKEEPER_AUTHORIZERS.contains(&name) {
        findings.add(
            Code::ZookeeperAuthorizer,
            format!("the authorizer {name} requires ZooKeeper"),
        );
    } else if name != STANDARD_AUTHORIZER {
        findings.add(
            Code::AuthorizerNotChecked,
            format!("the authorizer {name} is not part of Apache Kafka"),
        );
    }
}

fn allow_everyone(old: Option<&ZkBrokerConfig>, findings: &mut FileFindings) {
    let problem = format!("{ALLOW_EVERYONE}=true gives every principal access to resources without ACLs");
    match old.map(|old| old.decision_options().allow_everyone) {
        Some(Some(false)) => findings.add(Code::AllowEveryoneEnabled, problem),
        Some(_) => {}
        None => findings.add(
            Code::AllowEveryoneNotCompared,
            format!("{problem}, and the old brokers' value is unknown"),
        ),
    }
}

fn added_super_users(
    config: &KafkaConfig,
    access: Access,
    old: Option<&ZkBrokerConfig>,
    findings: &mut FileFindings,
) {
    let mut added = access.super_users;
    let is_anonymous = added.remove(ANONYMOUS);
    let before = old
        .filter(|old| old.authorizer.is_some())
        .map(|old| old.decision_options().super_users);
    if is_anonymous {
        let is_new = before.as_ref().is_some_and(|before| !before.contains(ANONYMOUS));
        anonymous(config, is_new, findings);
    }
    let Some(before) = before else { return };
    let added: Vec<&str> = added.difference(&before).map(String::as_str).collect();
    if !added.is_empty() {
        let problem = format!(
            "super.users contains principals that are not in the old configuration: {}",
            added.join("; ")
        );
        // They may be the principals of the new controllers.
        let finding = Code::SuperUsersAdded.at(&findings.path, problem);
        findings.all.push(finding.with_severity(Severity::Warning));
    }
}

fn anonymous(config: &KafkaConfig, is_new: bool, findings: &mut FileFindings) {
    let problem = format!("super.users contains {ANONYMOUS}");
    let is_open_to_clients = config.protected_listeners().iter().any(|listener| {
        !listener.protection.authenticates && !config.listeners.is_controller_listener(&listener.name)
    });
    if is_new && is_open_to_clients {
        let problem = format!("{problem}, unlike on the old brokers");
        findings.add(Code::AnonymousSuperUserAdded, problem);
    } else {
        findings.add(Code::AnonymousSuperUser, problem);
    }
}
