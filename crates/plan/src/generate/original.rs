//! Reconstructs a broker's ZooKeeper-mode file from a later one: the inverse of `stages`.

use itertools::Itertools;
use kraft_bridge_config::keys::{
    ADVERTISED_LISTENERS, AUTHORIZER_CLASS_NAME, BROKER_ID, BROKER_ID_GENERATION_ENABLE,
    CONTROLLER_LISTENER_NAMES, CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, CONTROLLER_QUORUM_VOTERS,
    INTER_BROKER_PROTOCOL_VERSION, LISTENER_SECURITY_PROTOCOL_MAP, LISTENERS, NODE_ID, PROCESS_ROLES,
    SASL_MECHANISM_CONTROLLER_PROTOCOL, SUPER_USERS, ZOOKEEPER_METADATA_MIGRATION_ENABLE,
};
use kraft_bridge_config::legacy::is_reserved_id;
use kraft_bridge_config::{Properties, listener_prefix};
use kraft_bridge_metadata::authorizer::STANDARD_AUTHORIZER;
use kraft_bridge_migration::config::encoder_secrets;
use kraft_bridge_migration::preflight::ZOOKEEPER_AUTHORIZERS;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::properties::list_elements;

use super::translate::ZOOKEEPER_ONLY;
use crate::check::Mode;
use crate::check::definitions::is_listed;
use crate::document::Document;

/// The keys that follow from the manifest and the stage.
pub(super) const STAGE_KEYS: [&str; 6] = [
    CONTROLLER_LISTENER_NAMES,
    CONTROLLER_QUORUM_BOOTSTRAP_SERVERS,
    CONTROLLER_QUORUM_VOTERS,
    INTER_BROKER_PROTOCOL_VERSION,
    PROCESS_ROLES,
    ZOOKEEPER_METADATA_MIGRATION_ENABLE,
];

pub(super) fn controller_listeners(file: &Properties) -> impl Iterator<Item = &str> {
    list_elements(file.get(CONTROLLER_LISTENER_NAMES).unwrap_or_default())
}

/// Returns true if `key` configures the controller listener of `file`.
pub(super) fn is_quorum_key(file: &Properties, key: &str) -> bool {
    [SASL_MECHANISM_CONTROLLER_PROTOCOL, "early.start.listeners"].contains(&key)
        || controller_listeners(file).any(|name| key.starts_with(&listener_prefix(name)))
}

/// Returns the file that broker `id` would have before the migration. `zookeeper` supplies the settings that the
/// migration removes, and `principals` are the super users that it adds.
pub(super) fn reconstruct(
    current: &Document,
    id: NodeId,
    zookeeper: &Properties,
    principals: &[String],
) -> Document {
    let (mut document, file) = (current.clone(), current.values());
    let mode = Mode::new(file);
    if !mode.uses_controllers {
        return document;
    }
    document.remove(|key| STAGE_KEYS.contains(&key) || is_quorum_key(file, key));
    for key in [LISTENERS, ADVERTISED_LISTENERS, LISTENER_SECURITY_PROTOCOL_MAP] {
        remove_elements(&mut document, key, ",", |entry| {
            let name = entry.split(':').next().unwrap_or_default();
            controller_listeners(file).any(|other| other.eq_ignore_ascii_case(name))
        });
    }
    remove_elements(&mut document, SUPER_USERS, ";", |user| {
        principals.iter().any(|other| other == user)
    });
    document.heading("ZooKeeper mode");
    document.replace(NODE_ID, BROKER_ID, &id.to_string());
    for (key, value) in zookeeper.with_prefix("") {
        let is_lost = !mode.uses_zookeeper && is_listed(&ZOOKEEPER_ONLY, key) && !STAGE_KEYS.contains(&key);
        if is_lost || key == INTER_BROKER_PROTOCOL_VERSION {
            document.set(key, value);
        }
    }
    take_own_secrets(&mut document, id);
    if is_reserved_id(document.values(), id) {
        document.set(BROKER_ID_GENERATION_ENABLE, "false");
    }
    if file.get(AUTHORIZER_CLASS_NAME) == Some(STANDARD_AUTHORIZER) {
        let old = zookeeper
            .get(AUTHORIZER_CLASS_NAME)
            .filter(|class| ZOOKEEPER_AUTHORIZERS.contains(class));
        document.set(AUTHORIZER_CLASS_NAME, old.unwrap_or(ZOOKEEPER_AUTHORIZERS[0]));
    }
    document
}

/// Replaces a controller's list of password encoder secrets with those of broker `id`.
fn take_own_secrets(document: &mut Document, id: NodeId) {
    let listed = encoder_secrets::keys(Some(id)).map(|key| document.values().get(&key).map(str::to_owned));
    if listed[0].is_some() {
        for (key, value) in encoder_secrets::keys(None).iter().zip(listed) {
            document.assign(key, value.as_deref());
        }
    }
    document.remove(|key| key.starts_with(encoder_secrets::PER_BROKER));
}

fn remove_elements(document: &mut Document, key: &str, separator: &str, is_removed: impl Fn(&str) -> bool) {
    if let Some(list) = document.values().non_empty(key) {
        let rest = list
            .split(separator)
            .filter(|element| !is_removed(element.trim()))
            .join(separator);
        document.assign(key, Some(rest.as_str()).filter(|rest| !rest.is_empty()));
    }
}
