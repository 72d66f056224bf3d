//! The variables and files with which an entrypoint starts a node as the plan does.
//!
//! Source: the start scripts of apache/kafka 4.2 and cp-kafka 8.

use std::collections::BTreeSet;

use kraft_bridge_config::keys::{ADVERTISED_LISTENERS, CONTROLLER_QUORUM_VOTERS, LISTENERS, PROCESS_ROLES};
use kraft_bridge_config::{Properties, environment};
use kraft_bridge_node::kafka::jvm::{DEFAULT_JMX, NO_DNS_CACHE};
use kraft_bridge_node::kafka::variables::{HEAP, READ_BY_JAVA};
use kraft_bridge_node::kafka::{Settings, encode};
use kraft_bridge_plan::Manifest;
use kraft_bridge_plan::check::{Redundancy, redundancy};
use kraft_bridge_protocol::{NodeId, properties};

use super::{ADVERTISED, Entrypoint, IMAGE_UID, is_successor};
use crate::containers::transfer::Files;
use crate::containers::variables::{CARRIED, JMX, LOG_DIR, LOG_DIR_DEFAULT, LOGGING, OPTIONS, Variables};
use crate::containers::{User, Workload, references};

/// The variables that both entrypoints read, and that leave no trace in the settings.
pub(super) const LOG_LEVELS: [&str; 3] = [
    "KAFKA_LOG4J_ROOT_LOGLEVEL",
    "KAFKA_LOG4J_LOGGERS",
    "KAFKA_TOOLS_LOG4J_LOGLEVEL",
];
/// The variables from which both entrypoints derive the options of JMX.
const JMX_INPUTS: [&str; 3] = ["KAFKA_JMX_PORT", "KAFKA_JMX_HOSTNAME", JMX];
/// The heap that Kafka's script applies anyway.
const DEFAULT_HEAP: [&str; 4] = ["-Xmx1G", "-Xms1G", "-Xmx1024m", "-Xms1024m"];
/// The variables that name a file in `/etc/kafka/secrets`, each with the one that an entrypoint derives from it. It
/// reads the last two only if clients authenticate with certificates.
const TLS_FILES: [(&str, &str); 5] = [
    ("KAFKA_SSL_KEYSTORE_FILENAME", "KAFKA_SSL_KEYSTORE_LOCATION"),
    ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "KAFKA_SSL_KEYSTORE_PASSWORD"),
    ("KAFKA_SSL_KEY_CREDENTIALS", "KAFKA_SSL_KEY_PASSWORD"),
    ("KAFKA_SSL_TRUSTSTORE_FILENAME", "KAFKA_SSL_TRUSTSTORE_LOCATION"),
    (
        "KAFKA_SSL_TRUSTSTORE_CREDENTIALS",
        "KAFKA_SSL_TRUSTSTORE_PASSWORD",
    ),
];
/// The file to which apache/kafka appends the variables.
const BASE_FILE: &str = "/mnt/shared/config/server.properties";

/// A node on its image's entrypoint, with literal values. It contains secrets.
pub(in crate::containers) struct Definition {
    pub(in crate::containers) node: NodeId,
    pub(in crate::containers) image: String,
    pub(in crate::containers) user: User,
    pub(in crate::containers) variables: Variables,
    /// The files that are on no volume.
    pub(in crate::containers) files: Files,
    /// The directories that need a temporary volume, because the user cannot write the image's.
    pub(in crate::containers) scratch: &'static [&'static str],
    /// The settings that the entrypoint must render.
    pub(super) settings: Settings,
}

impl Definition {
    /// Creates the definition of a workload. `own` has the variables that the owner gave the broker before the migration.
    pub(in crate::containers) fn new(
        manifest: &Manifest,
        workload: Workload,
        entrypoint: Entrypoint,
        own: &Variables,
        is_read_only: bool,
    ) -> anyhow::Result<Definition> {
        let is_restricted = is_read_only || ![0, IMAGE_UID].contains(&workload.user.uid);
        let mut definition = Definition {
            node: workload.node,
            settings: settings(manifest, &workload)?,
            image: workload.image,
            user: workload.user,
            variables: workload.environment,
            files: workload.files,
            scratch: if is_restricted {
                entrypoint.directories()
            } else {
                &[]
            },
        };
        definition.drop_defaults(own, manifest.nodes.len() == 1);
        definition.keep_own_options(own, workload.is_broker);
        definition.add_settings();
        definition.fit_listener_rules();
        definition
            .variables
            .insert("CLUSTER_ID".to_owned(), manifest.cluster_id.clone());
        Ok(definition)
    }

    /// Removes the settings that have no effect, and that the old image has added to the `rendered` ones. `own` has the
    /// owner's variables. Those stay unless Kafka would not know their new names.
    pub(in crate::containers) fn drop_redundant(&mut self, rendered: &Settings, own: &Variables) {
        let entries = self
            .settings
            .iter()
            .map(|(key, value)| (key.as_str(), value.as_str()));
        let file = Properties::default().with_overrides(entries);
        self.settings.retain(|key, value| {
            let Some(name) = environment::variable(key).filter(|name| !names_file(name)) else {
                return true;
            };
            let is_kept = match redundancy(&file, key).filter(|_| rendered.get(key) == Some(value)) {
                None => true,
                Some(Redundancy::Default) => own.keys().any(|old| is_successor(old, &name)),
                Some(Redundancy::Unknown) => own.contains_key(&name) && !environment::is_image_key(key),
            };
            if !is_kept {
                self.variables.remove(&name);
            }
            is_kept
        });
    }

    /// Removes the variables that only a direct start needs.
    fn drop_defaults(&mut self, own: &Variables, is_only_node: bool) {
        if is_only_node && let Some(options) = self.variables.get_mut(OPTIONS) {
            *options = options.trim_end_matches(NO_DNS_CACHE).trim_end().to_owned();
        }
        self.variables.retain(|name, value| match name.as_str() {
            CARRIED => false,
            LOG_DIR => value != LOG_DIR_DEFAULT || !self.scratch.is_empty(),
            _ if own.contains_key(name) => true,
            // The new entrypoint renders its own file in place of the old image's.
            LOGGING => references::paths([&*value])
                .iter()
                .all(|it| self.files.remove(it).is_none()),
            HEAP | JMX | OPTIONS => !value
                .split_whitespace()
                .all(|it| DEFAULT_HEAP.contains(&it) || DEFAULT_JMX.contains(&it)),
            _ => !(value.is_empty() && READ_BY_JAVA.contains(&name.as_str())),
        });
    }

    /// Prefers the owner's form of each variable to the one that was derived from the process.
    fn keep_own_options(&mut self, own: &Variables, is_broker: bool) {
        for (name, value) in &mut self.variables {
            let words = |text: &str| BTreeSet::from_iter(text.split_whitespace().map(str::to_owned));
            if let Some(own) = own
                .get(name)
                .filter(|it| name.ends_with("_OPTS") && words(it) == words(value))
            {
                value.clone_from(own);
            }
        }
        let mut kept = LOG_LEVELS.to_vec();
        if is_broker && own.contains_key(JMX_INPUTS[0]) {
            self.variables.retain(|name, _| name != JMX && name != "JMX_PORT");
            kept.extend(JMX_INPUTS);
        }
        self.variables.extend(
            own.clone()
                .into_iter()
                .filter(|(name, _)| kept.contains(&name.as_str())),
        );
    }

    fn add_settings(&mut self) {
        let mut rest = self.settings.clone();
        rest.retain(|key, _| environment::variable(key).is_none());
        if !rest.is_empty() {
            self.files.insert(BASE_FILE.into(), encode(&rest).into_bytes());
        }
        self.variables.extend(
            self.settings
                .iter()
                .filter_map(|(key, value)| environment::encode(key, value)),
        );
    }

    /// Meets the requirements that the entrypoints derive from the names of the advertised listeners.
    fn fit_listener_rules(&mut self) {
        let variables = &mut self.variables;
        let advertised = variables.get(ADVERTISED).cloned().unwrap_or_default();
        if advertised.contains("SASL_") && variables.get(OPTIONS).is_none_or(String::is_empty) {
            variables.insert(OPTIONS.to_owned(), "-Djava.awt.headless=true".to_owned());
        }
        if !advertised.contains("SSL://") {
            return;
        }
        let has_client_certificates = variables
            .get("KAFKA_SSL_CLIENT_AUTH")
            .is_some_and(|it| it.contains("requ"));
        let files = &TLS_FILES[..if has_client_certificates { 5 } else { 3 }];
        if files.iter().all(|(file, _)| variables.contains_key(*file)) {
            variables.retain(|name, _| files.iter().all(|(_, derived)| name != derived));
        } else {
            // The stores are configured directly. Kafka reads the same value, because the backslash is an escape.
            variables.insert(ADVERTISED.to_owned(), advertised.replace("SSL://", r"SSL\://"));
        }
    }
}

/// Returns the file from which an entrypoint reads the password `variable`, if the `own` variables name one.
pub(in crate::containers) fn credentials_file(own: &Variables, variable: &str) -> Option<String> {
    let (name, _) = TLS_FILES.iter().find(|(_, derived)| *derived == variable)?;
    Some(format!("/etc/kafka/secrets/{}", own.get(*name)?))
}

pub(super) fn names_file(variable: &str) -> bool {
    TLS_FILES.iter().any(|(name, _)| *name == variable)
}

/// Returns the plan's settings, with the changes that the entrypoints require.
fn settings(manifest: &Manifest, workload: &Workload) -> anyhow::Result<Settings> {
    let mut settings = properties::decode(&workload.config)?;
    settings.retain(|key, _| !environment::is_script_key(key));
    if !workload.is_broker {
        settings.remove(ADVERTISED_LISTENERS);
    }
    if settings
        .get(PROCESS_ROLES)
        .is_some_and(|it| it.contains("controller"))
    {
        // Every start runs `format`, which fails without static voters. The voters in a log take precedence (KIP-853).
        settings
            .entry(CONTROLLER_QUORUM_VOTERS.to_owned())
            .or_insert_with(|| manifest.voter_list());
    }
    // The entrypoints have other defaults than Kafka.
    settings
        .entry(LISTENERS.to_owned())
        .or_insert("PLAINTEXT://:9092".to_owned());
    Ok(settings)
}
