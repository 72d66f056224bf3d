//! Problems with the inputs of a plan, which the generated files do not show.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use kraft_bridge_config::keys::{SASL_JAAS_CONFIG, SSL_KEYSTORE_KEY};
use kraft_bridge_config::legacy::jaas_file_credentials;
use kraft_bridge_config::legacy_control_listener;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::short_list;

use super::broker::Broker;
use super::clients::sasl_settings;
use super::{Context, Generator};
use crate::document::Document;
use crate::{Method, Node, Stage};

type Configs = BTreeMap<(NodeId, Stage), Document>;

pub(super) fn all(generator: &Generator<'_>, context: &Context<'_>, configs: &Configs) -> Vec<Finding> {
    let mut findings = generator
        .brokers
        .iter()
        .flat_map(|broker| broker.file.findings.clone())
        .collect_vec();
    let first = &generator.brokers[0];
    let mut credentials = BTreeSet::new();
    if !context.options.has_command_config {
        credentials.extend(missing_credentials(first, &first.listener));
    }
    for node in context.manifest.controllers() {
        let broker = generator.template(node.id, &node.host);
        if context.options.method == Method::Online {
            credentials.extend(missing_credentials(
                broker,
                &legacy_control_listener(&broker.resolved),
            ));
        }
        findings.extend(required_files(node, broker, configs));
    }
    findings.extend(credentials);
    findings.extend(unencrypted_password(first).filter(|_| context.quorum.listener.adopted.is_none()));
    if !context.manifest.controller_behavior().loads_plugins {
        findings.extend(generator.brokers.iter().find_map(custom_principal_builder));
    }
    let unknown: Vec<NodeId> = context.releases.unknown().collect();
    if !unknown.is_empty() {
        let (ids, oldest) = (short_list(unknown), context.releases.oldest());
        let problem = format!("broker {ids} did not report its release, which is Kafka {oldest} or later");
        findings.push(Code::SourceReleaseUnknown.at("/brokers/ids", problem));
    }
    findings
}

fn missing_credentials(broker: &Broker, listener: &str) -> Option<Finding> {
    let has_credentials = sasl_settings(broker, &broker.written, listener).contains_key(SASL_JAAS_CONFIG);
    if has_credentials || !broker.protocol(listener).starts_with("SASL") {
        return None;
    }
    let cause = jaas_file_credentials(&broker.file.resolved, listener, broker.mechanism()).err()?;
    let problem = format!(
        "listener {listener} has no {SASL_JAAS_CONFIG} for {}, and {cause}",
        broker.mechanism()
    );
    Some(Code::BrokerCredentialsUnknown.at_file(broker.file.path(), problem))
}

/// Reports brokers that authenticate without TLS, but with a mechanism that does not send a password.
fn unencrypted_password(broker: &Broker) -> Option<Finding> {
    let mechanism = broker.mechanism();
    let is_weaker = broker.protocol(&broker.listener) == "SASL_PLAINTEXT"
        && !["PLAIN", "OAUTHBEARER"].contains(&mechanism);
    let problem =
        format!("the brokers use {mechanism} without TLS, so the controller listener has no TLS either");
    is_weaker.then(|| Code::ControllerPasswordUnencrypted.at_file(broker.file.path(), problem))
}

fn custom_principal_builder(broker: &Broker) -> Option<Finding> {
    let (key, class) = broker.custom_principal_builder()?;
    Some(Code::PrincipalBuilderNotCopied.at_file(broker.file.path(), format!("{key} is {class}")))
}

/// Reports the keys that refer to files on the host of `broker` or have its private key, if the controller runs on
/// another host.
fn required_files(node: &Node, broker: &Broker, configs: &Configs) -> Option<Finding> {
    let stages = configs.range((node.id, Stage::Original)..=(node.id, Stage::Final));
    let values = stages.flat_map(|(_, document)| document.values().with_prefix(""));
    let refers_to_host = |(key, value): &(&str, &str)| {
        key.ends_with("store.location")
            || key.ends_with(SSL_KEYSTORE_KEY)
            || value.contains("${")
            || value.contains("keyTab")
    };
    let keys = values
        .filter(refers_to_host)
        .map(|(key, _)| key)
        .sorted()
        .dedup()
        .join(", ");
    (!keys.is_empty() && *node.host != broker.endpoint.host).then(|| {
        let problem = format!(
            "controller {} has the values of broker {} for {keys}",
            node.id, broker.id
        );
        Code::ControllerFilesRequired.at(&*node.host, problem)
    })
}
