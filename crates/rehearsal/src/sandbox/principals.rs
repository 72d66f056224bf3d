//! The principal builders of a node's listeners.

use std::collections::BTreeMap;
use std::fmt;

use kraft_bridge_config::keys::{LISTENERS, PRINCIPAL_BUILDER_CLASS};
use kraft_bridge_config::legacy::DEFAULT_LISTENER;
use kraft_bridge_config::listener_prefix;

use super::addresses::listeners;
use super::{BROKER_ADMIN, SandboxNode};
use crate::nodes::{PlannedNode, Settings};

pub(super) const DEFAULT_BUILDER: &str =
    "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder";

/// A class that builds the principals of a broker's clients.
pub(crate) struct PrincipalBuilder {
    pub(super) class: String,
    /// The production listeners that use it.
    pub(crate) listeners: Vec<String>,
    /// The listener that the rehearsal adds with this class, since it may have no credentials for the others.
    pub(crate) added_listener: String,
}

impl PrincipalBuilder {
    /// Returns true for Kafka's own class.
    pub(crate) fn is_default(&self) -> bool {
        self.class == DEFAULT_BUILDER
    }
}

impl fmt::Display for PrincipalBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_default() {
            f.write_str("Kafka's principal builder")
        } else {
            write!(f, "the principal builder {}", self.class)
        }
    }
}

impl SandboxNode<'_> {
    /// Returns the class with which this controller deserializes principals in production.
    pub(crate) fn planned_controller_builder(&self) -> String {
        class(
            &self.planned.effective(),
            &self.planned.config.listeners.controller_names[0],
        )
    }

    /// Returns true if it uses that class in the rehearsal too.
    pub(crate) fn has_planned_controller_builder(&self) -> bool {
        class(&self.settings, &self.planned.config.listeners.controller_names[0])
            == self.planned_controller_builder()
    }
}

/// Returns the distinct builders of a node's listeners, except for its controller listeners.
pub(crate) fn principal_builders(node: &PlannedNode) -> Vec<PrincipalBuilder> {
    let (settings, mut classes) = (node.effective(), BTreeMap::<String, Vec<String>>::new());
    let bound = settings.get(LISTENERS).filter(|value| !value.is_empty());
    for (name, _) in listeners(bound.map_or(DEFAULT_LISTENER, String::as_str)) {
        if !node.config.listeners.is_controller_listener(&name) {
            classes.entry(class(&settings, &name)).or_default().push(name);
        }
    }
    let builders = classes
        .into_iter()
        .enumerate()
        .map(|(index, (class, listeners))| PrincipalBuilder {
            added_listener: match class.as_str() {
                DEFAULT_BUILDER => BROKER_ADMIN.to_owned(),
                _ => format!("REHEARSAL_BUILDER_{index}"),
            },
            class,
            listeners,
        });
    builders.collect()
}

fn class(settings: &Settings, listener: &str) -> String {
    let own = settings.get(&(listener_prefix(listener) + PRINCIPAL_BUILDER_CLASS));
    let class = own.or_else(|| settings.get(PRINCIPAL_BUILDER_CLASS));
    class.map_or(DEFAULT_BUILDER, String::as_str).to_owned()
}
