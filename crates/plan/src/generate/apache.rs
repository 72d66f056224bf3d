//! Chooses between the kinds of controller, and adds what only Apache Kafka's need.

use kraft_bridge_config::keys::{
    DELEGATION_TOKEN_SECRET_KEY, PRINCIPAL_BUILDER_CLASS, SASL_ENABLED_MECHANISMS,
};
use kraft_bridge_diagnostics::Code;
use kraft_bridge_metadata::release::Release;

use super::broker::Broker;
use super::releases::BRIDGE;
use super::{GenerateError, Generated, Options, invalid};
use crate::controller_kind::required_plugin;
use crate::document::Document;
use crate::{Behavior, ControllerKind, Method, Stage};

/// The first release whose controllers can make a static quorum dynamic.
const UPGRADES_QUORUM_SINCE: Release = Release::V4_1;

impl Options {
    pub(super) fn controller_behavior(&self) -> &'static Behavior {
        self.controller_kind.unwrap_or_default().behavior()
    }

    fn migrates_with_apache(&self) -> bool {
        self.controller_kind == Some(ControllerKind::Apache)
    }
}

/// Generates a new plan. Unless the operator has chosen, it has Apache Kafka's controllers if their files name a plugin.
pub(super) fn choose(
    options: &Options,
    generate: impl Fn(&Options) -> Result<Generated, GenerateError>,
) -> Result<Generated, GenerateError> {
    let mut generated = generate(options)?;
    if options.method == Method::Online && !options.migrates_with_apache() {
        let apache = Options {
            controller_kind: Some(ControllerKind::Apache),
            ..options.clone()
        };
        let trial = generate(&Options {
            release: options.release.max(BRIDGE),
            keeps_controllers: false,
            has_dynamic_quorum: false,
            ..apache.clone()
        })?;
        let mut files = options
            .controllers
            .keys()
            .map(|id| trial.configs[&(*id, Stage::Migration)].values());
        match files.find_map(required_plugin) {
            Some(plugin) if options.controller_kind.is_some() || options.keeps_controllers => {
                generated
                    .findings
                    .push(Code::PluginNotLoaded.at("controllers", plugin));
            }
            Some(plugin) => {
                generated = generate(&apache).map_err(|error| invalid(format!("{plugin}, but {error}")))?;
                generated.required_plugin = Some(plugin);
            }
            None => {}
        }
    }
    if generated.manifest.migrates_with_apache()
        && options.has_dynamic_quorum
        && options.release < UPGRADES_QUORUM_SINCE
    {
        return Err(invalid(format!(
            "controllers of Apache Kafka {} cannot make their quorum dynamic; omit --dynamic-quorum, or raise --release-version",
            options.release
        )));
    }
    if generated.manifest.migrates_with_apache() && generated.configs.values().any(enables_tokens) {
        let finding = Code::NewTokensRejected.summary_at("brokers");
        generated.findings.push(finding);
    }
    Ok(generated)
}

fn enables_tokens(file: &Document) -> bool {
    let secret = file.values().get(DELEGATION_TOKEN_SECRET_KEY);
    secret.is_some_and(|secret| !secret.is_empty())
}

/// Rejects the options that contradict Apache Kafka's controllers.
pub(super) fn check(options: &Options) -> Result<(), GenerateError> {
    let problem = match options {
        _ if !options.migrates_with_apache() => return Ok(()),
        Options {
            method: Method::Offline,
            ..
        } => "requires --method online",
        Options {
            keeps_controllers: true,
            ..
        } => "cannot be combined with --keep-controllers",
        _ if options.release < BRIDGE => "runs Kafka 3.9, so --release-version must be 3.9 or later",
        _ => return Ok(()),
    };
    Err(invalid(format!("--controllers apache {problem}")))
}

/// Adds the settings of `broker` that a controller needs in `stage`.
pub(super) fn add_settings(document: &mut Document, broker: &Broker, stage: Stage) {
    // The class of the controller listener deserializes the principals of forwarded requests.
    if let Some((_, class)) = broker.custom_principal_builder() {
        document.set(PRINCIPAL_BUILDER_CLASS, class);
    }
    // Kafka validates the inter-broker mechanism against this key, although a controller has no such listener.
    if stage == Stage::Migration && broker.protocol(&broker.listener).starts_with("SASL") {
        document.set(SASL_ENABLED_MECHANISMS, broker.mechanism());
    }
}
