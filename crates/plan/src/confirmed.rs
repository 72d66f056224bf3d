//! The files and variables of this host that the operator's own files name.
//!
//! A plan from `--broker-config` is resolved on the operator's host, and it takes settings from the cluster. Those
//! must not select what this host reads and sends.
//!
//! | setting from the cluster | nodes' files | client properties |
//! |---|---|---|
//! | running config provider, reference, or key store for ZooKeeper | if confirmed | if confirmed |
//! | other key store, keytab, ticket cache or OAuth `file:` URL; dynamic config of a listener or a provider | always | if confirmed |

use std::collections::BTreeSet;

use kraft_bridge_config::keys::{CONFIG_PROVIDERS, SASL_JAAS_CONFIG};
use kraft_bridge_config::{Properties, View, login_module_option};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::properties::list_elements;

use crate::RunningConfig;
use crate::check::definitions::Key;
use crate::running::HIDDEN;

/// The name of a config or a JAAS option, and a value of it that refers to the host.
type Resource = (String, String);

/// The resources that the operator has confirmed by writing them into a file.
#[derive(Clone)]
pub struct ConfirmedResources {
    /// `None` if the settings are not resolved on this host, so that none needs a confirmation.
    confirmed: Option<BTreeSet<Resource>>,
}

impl ConfirmedResources {
    /// Confirms the resources in `files`, whose references must be unresolved.
    pub fn new<'a>(view: &View, files: impl IntoIterator<Item = &'a Properties>) -> ConfirmedResources {
        let confirmed = view.is_local().then(BTreeSet::new);
        let settings = files.into_iter().flat_map(|file| file.with_prefix(""));
        ConfirmedResources { confirmed }.with_settings(settings)
    }

    /// Confirms the resources in these settings too.
    pub(crate) fn with_settings<'a>(
        mut self,
        settings: impl Iterator<Item = (&'a str, &'a str)>,
    ) -> ConfirmedResources {
        if let Some(confirmed) = &mut self.confirmed {
            confirmed.extend(settings.flat_map(|(key, value)| resources(key, value)));
        }
        self
    }

    /// Returns true if this host may use a setting.
    pub fn allows(&self, key: &str, value: &str) -> bool {
        self.confirmed.as_ref().is_none_or(|confirmed| {
            resources(key, value)
                .iter()
                .all(|resource| confirmed.contains(resource))
        })
    }

    /// Returns `running` with the values hidden that a node's file must not take.
    pub fn filter(&self, running: &RunningConfig) -> RunningConfig {
        let mut filtered = running.clone();
        for (key, value) in running.properties().with_prefix("") {
            if self.rejects_for_node(key, value) {
                filtered.assign(key, Some(HIDDEN));
            }
        }
        filtered
    }

    /// Reports the values of node `id` that [`ConfirmedResources::filter`] hides, and that differ in its `file`.
    pub fn findings(&self, id: NodeId, running: &RunningConfig, file: &Properties) -> Vec<Finding> {
        let values = running.properties();
        let is_rejected = |key: &&str| {
            values
                .get(key)
                .is_some_and(|value| self.rejects_for_node(key, value))
        };
        let keys = running.differing_keys(file).into_iter().filter(is_rejected);
        keys.map(|key| {
            Code::SettingNotConfirmed.at_key(format!("node {id}"), key, running.describe(id, key, file))
        })
        .collect()
    }

    fn rejects_for_node(&self, key: &str, value: &str) -> bool {
        is_read_from_node_file(key, value) && !self.allows(key, value)
    }
}

/// Returns true if this host evaluates a setting in a node's file, and not only in client properties.
pub(crate) fn is_read_from_node_file(key: &str, value: &str) -> bool {
    let name = Key::parse(key).name;
    may_be_reference(value) || name.starts_with(CONFIG_PROVIDERS) || name.starts_with("zookeeper.")
}

/// Returns true if a config provider could change a value, however its references are nested.
pub(crate) fn may_be_reference(value: &str) -> bool {
    value.split_once("${").is_some_and(|(_, rest)| rest.contains(':'))
}

/// Returns the resources of a setting. A reference counts with its config and its whole value, which determine where
/// its result is sent.
fn resources(key: &str, value: &str) -> Vec<Resource> {
    let (name, value) = (Key::parse(key).name, value.trim());
    let resource = |value: &str| (name.to_owned(), value.to_owned());
    let is_file_url = name.ends_with(".endpoint.url") && value.to_lowercase().starts_with("file:");
    match name {
        _ if value.is_empty() || value == HIDDEN => Vec::new(),
        _ if may_be_reference(value) || is_file_url => vec![resource(value)],
        CONFIG_PROVIDERS => list_elements(value).map(resource).collect(),
        SASL_JAAS_CONFIG => login_resources(value),
        _ if name.starts_with(CONFIG_PROVIDERS) || name.ends_with("keystore.location") => {
            vec![resource(value)]
        }
        _ => Vec::new(),
    }
}

/// Returns the files of a login module. An empty path stands for the default ticket cache.
fn login_resources(module: &str) -> Vec<Resource> {
    let option = |name: &str| login_module_option(module, name);
    let uses_cache = option("useTicketCache").is_some_and(|value| value.eq_ignore_ascii_case("true"));
    let cache = uses_cache.then(|| {
        (
            "ticketCache".to_owned(),
            option("ticketCache").unwrap_or_default(),
        )
    });
    let files = ["keyTab", "ssl.keystore.location"].map(|name| Some((name.to_owned(), option(name)?)));
    files.into_iter().flatten().chain(cache).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_resources_in_the_operators_files_are_allowed() {
        let text = "ssl.keystore.location=/a.jks\nssl.key.password=${env:A}\nconfig.providers=env,file\n\
            sasl.jaas.config=a.B required keyTab=\"/a\";";
        let file = Properties::decode("file".as_ref(), text.as_bytes()).unwrap();
        let local = ConfirmedResources::new(&View::LOCAL, [&file]);
        let remote = ConfirmedResources::new(&View::default(), [&file]);
        for (key, value, is_allowed) in [
            ("listener.name.a.ssl.keystore.location", "/a.jks", true),
            ("listener.name.a.ssl.key.password", "${env:A}", true),
            ("config.providers", "file", true),
            ("ssl.truststore.location", "/b.jks", true),
            ("sasl.jaas.config", "a.B required debug=true keyTab=\"/a\";", true),
            ("ssl.keystore.location", "/b.jks", false),
            ("ssl.key.password", "${env:B}", false),
            ("broker.rack", "${env:A}", false),
            ("config.providers", "env,dir", false),
            ("config.providers.env.class", "a.B", false),
            ("sasl.oauthbearer.token.endpoint.url", "FILE:/b", false),
            ("sasl.jaas.config", "a.B required keyTab=\"/b\";", false),
            ("sasl.jaas.config", "a.B required useTicketCache=true;", false),
        ] {
            assert_eq!(local.allows(key, value), is_allowed, "{key}={value}");
            assert!(remote.allows(key, value));
        }
    }
}
