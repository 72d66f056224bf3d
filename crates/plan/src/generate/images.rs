//! Environment files that a container image would not read as intended.

use itertools::Itertools;
use kraft_bridge_config::environment::{BITNAMI_JAAS_FILE, Image};
use kraft_bridge_config::keys::SASL_JAAS_CONFIG;
use kraft_bridge_config::listener_prefix;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::short_list;

use super::GenerateError;
use super::broker::Broker;
use crate::check::definitions;
use crate::document::Document;

const USE_PROPERTIES: &str = "pass a copy of the container's server.properties instead";
/// A variable of the Bitnami image, which files for other images often have too.
const ALLOW_PLAINTEXT: &str = "ALLOW_PLAINTEXT_LISTENER";

/// Checks that the image would build the intended configuration from a file that is derived from `broker`'s.
pub(super) fn check(document: &Document, node: NodeId, broker: &Broker) -> Result<(), GenerateError> {
    let problem = if is_ambiguous(document) {
        format!(
            "the container image is unknown, because only Bitnami's reads {ALLOW_PLAINTEXT}, but no variable \
             starts with KAFKA_CFG_; add BITNAMI_APP_NAME=kafka for that image, or remove {ALLOW_PLAINTEXT}"
        )
    } else if let Some(key) = document.ineffective_key() {
        format!(
            "node {node} needs {key}, which the container image cannot set from a variable; {USE_PROPERTIES}"
        )
    } else if let Some(listener) = replaced_users(document, broker).filter(|_| node == broker.id) {
        format!(
            "KRaft mode needs a protocol map, with which the Bitnami image would replace the users of listener \
             {listener} with KAFKA_CLIENT_USERS; mount the broker's JAAS file at {BITNAMI_JAAS_FILE} and name \
             that path in KAFKA_OPTS, or {USE_PROPERTIES}"
        )
    } else {
        return Ok(());
    };
    Err(broker.file.error(problem))
}

/// Reports the variables that name a Kafka config, but that the Bitnami image does not read.
pub(super) fn ignored_variables(broker: &Broker) -> Option<Finding> {
    let is_config = |name: &&str| {
        Image::Apache
            .key(name)
            .is_some_and(|key| !definitions::history(&key).is_empty())
    };
    let names = broker.file.document.variables().map(|(name, _)| name);
    let ignored = names.filter(is_config).collect_vec();
    (!ignored.is_empty()).then(|| {
        let problem = format!("the Bitnami image ignores {}", short_list(ignored));
        Code::VariableIgnored.at_file(broker.file.path(), problem)
    })
}

fn is_ambiguous(document: &Document) -> bool {
    document.image() == Some(Image::Apache) && document.variables().any(|(name, _)| name == ALLOW_PLAINTEXT)
}

/// Returns a listener for which the Bitnami image would derive a login module that the broker does not have.
fn replaced_users<'a>(document: &Document, broker: &'a Broker) -> Option<&'a String> {
    let is_changed =
        |key: &&str| key.ends_with(SASL_JAAS_CONFIG) && document.values().get(key) != broker.written.get(key);
    let changed = document.values().keys().filter(is_changed);
    let keys = changed
        .filter(|key| !broker.dynamic.contains_key(*key))
        .collect_vec();
    let is_replaced = |listener: &&String| keys.iter().any(|key| key.starts_with(&listener_prefix(listener)));
    broker.protocols.keys().find(is_replaced)
}
