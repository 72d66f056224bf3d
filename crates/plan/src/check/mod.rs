//! Checks configuration files against Kafka's definitions, the old files, each other and the cluster.
//!
//! ```text
//! one file      keys, classes, stores ── Kafka's definitions, this host
//!               settings, addresses, security ── the broker's old file and its dynamic configs
//! all files     topology, connections ── the manifest, each other
//! the manifest  cluster ── the registered brokers
//! a restart     settings, addresses ── the running node
//! ```
//!
//! [`plan`] runs all of them. [`controllers`] and [`broker`] run those that apply to the files given to
//! `migrate` and `prepare-broker`. The path of a finding about a key is `FILE: KEY`.

pub(crate) mod addresses;
mod apache;
mod behaviour;
pub(crate) mod classes;
mod cluster;
mod combined;
mod connections;
mod context;
mod controller_sasl;
mod controllers;
pub(crate) mod definitions;
mod dynamic_listeners;
mod file;
mod hazards;
mod keys;
mod oauth;
mod passwords;
mod redundant;
mod registration;
mod remote_storage;
mod removed_keys;
mod running;
mod security;
mod settings;
mod stores;
#[cfg(test)]
mod testing;
pub(crate) mod threads;
mod topology;

use std::collections::BTreeSet;

use kraft_bridge_config::KafkaConfig;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::release_line;
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_migration::legacy::LegacyCluster;

pub use self::addresses::protocol as listener_protocol;
pub use self::apache::{rejected_topic_configs, takeover, unapplied_settings};
pub use self::classes::named as named_classes;
use self::context::{Context, Scope};
pub use self::controllers::known_brokers;
use self::file::{File, config_finding, error_finding};
pub(crate) use self::file::{Mode, warning_if};
pub(crate) use self::keys::entry;
pub use self::redundant::{Redundancy, redundancy};
pub use self::running::{RunningNode, reverted_broker};
pub use self::security::access_control_evidence;
pub use self::settings::is_retention;
pub(crate) use self::settings::{is_critical, retains_more};
use crate::{Node, Plan, Stage};

/// Checks every file of a plan, and that the plan matches the cluster. Of the stores that the brokers already
/// use, only those of nodes on `local_hosts` are opened: on another host, the same path is another file.
/// `is_started` is true once the migration has changed the cluster.
pub fn plan(
    plan: &Plan,
    cluster: &LegacyCluster,
    local_hosts: &BTreeSet<String>,
    is_started: bool,
) -> Vec<Finding> {
    let manifest = &plan.manifest;
    let mut findings = cluster::findings(plan, cluster, is_started);
    let mut originals = Vec::new();
    for node in manifest.brokers() {
        let path = plan.config(node, Stage::Original);
        match ZkBrokerConfig::load(&path, &plan.view_of(node)) {
            Ok(original) => originals.push((node.id, original)),
            Err(error) => findings.push(error_finding(Code::ConfigFileInvalid, &path, &error)),
        }
    }
    // Later, the brokers run other files, and each restart is compared with the running node.
    if !is_started {
        let compare = |(id, old): &(_, ZkBrokerConfig)| registration::findings(*id, &old.properties, cluster);
        findings.extend(originals.iter().flat_map(compare));
    }
    let old = originals.iter().map(|(_, original)| original);
    let mut context = Context::new(Scope::Plan, cluster, old.collect());
    context.source = release_line(&manifest.source_release).unwrap_or(context.source);
    for old in &context.originals {
        findings.extend(stores::restart_settings(
            &old.properties,
            &manifest.source_release,
        ));
    }
    let mut files = Vec::new();
    for node in &manifest.nodes {
        let original = originals.iter().find(|(id, _)| *id == node.id);
        let stages = manifest.stages(node).into_iter();
        for stage in stages.filter(|stage| *stage != Stage::Original) {
            match File::load(plan, node, stage) {
                Ok(mut file) => {
                    file.original = original.map(|(_, original)| original);
                    file.is_local = local_hosts.contains(&*node.host);
                    files.push(file);
                }
                Err(finding) => findings.push(finding),
            }
        }
    }
    for file in &files {
        findings.extend(file_findings(file, &context));
        findings.extend(passwords::findings(file, &originals, cluster, is_started));
        findings.extend(hazards::findings(plan, file, &context));
        // A container's platform knows its names, which need not appear in a listener.
        findings.extend(combined::finding(manifest, file, cluster).filter(|_| !plan.has_containers()));
    }
    findings.extend(settings::changed_defaults(&files, None, &context));
    findings.extend(settings::disagreements(&originals, cluster));
    findings.extend(topology::differing_controllers(&files, &context));
    findings.extend(topology::findings(manifest, &files, local_hosts));
    findings.extend(behaviour::findings(&files, &context));
    // `connections` reports only the added super users that are not the principal of a node.
    findings.retain(|finding| finding.code != Code::SuperUsersAdded);
    findings.extend(connections::of_plan(plan, &files, &context));
    sorted(findings)
}

/// Checks the files of the controllers that an offline migration writes, and of the voters that are written on
/// other hosts. `old` is any broker's old file.
pub fn controllers(
    configs: &[KafkaConfig],
    other_voters: &[KafkaConfig],
    old: Option<&ZkBrokerConfig>,
    cluster: &LegacyCluster,
    release: Release,
) -> Vec<Finding> {
    let context = Context::new(Scope::Files, cluster, Vec::from_iter(old));
    let as_controller = |config| File {
        // `prepare-broker` checks the other role of a combined node, against that broker's own old file.
        is_broker: false,
        ..File::new(config, release)
    };
    let mut files: Vec<File<'_>> = configs.iter().chain(other_voters).map(as_controller).collect();
    // Several directories are written on one host, and then copied to their own.
    if configs.len() == 1 {
        files[0].is_local = true;
    }
    let mut findings: Vec<Finding> = files
        .iter()
        .flat_map(|file| file_findings(file, &context))
        .collect();
    findings.extend(
        configs
            .first()
            .and_then(|first| controllers::missing_voters(first, files.len())),
    );
    findings.extend(topology::differing_controllers(&files, &context));
    findings.extend(connections::of_controllers(&files, &context));
    sorted(findings)
}

/// Checks the file with which a broker will run `release` in KRaft mode, on the broker's host.
pub fn broker(
    config: &KafkaConfig,
    old: Option<&ZkBrokerConfig>,
    cluster: &LegacyCluster,
    release: Release,
) -> Vec<Finding> {
    let file = File {
        original: old,
        is_local: true,
        ..File::new(config, release)
    };
    let mut findings = file_findings(&file, &Context::new(Scope::Files, cluster, Vec::from_iter(old)));
    if old.is_none() {
        let problem =
            "listeners, authentication and retention were not compared with the broker's old configuration";
        findings.push(config_finding(config, Code::OldConfigMissing, problem));
    }
    sorted(findings)
}

/// Checks what only the node's own host can show: that its stores open, that its config providers resolve, and
/// that a controller's certificate names its host and a super user. An absent file is a blocker.
///
/// `config` must come from [`KafkaConfig::load`] on this host, which resolves the config providers.
pub fn on_host(config: &KafkaConfig) -> Vec<Finding> {
    let cluster = LegacyCluster::default();
    let context = Context::new(Scope::Host, &cluster, Vec::new());
    let file = File {
        is_local: true,
        ..File::new(config, Release::NEWEST)
    };
    let mut findings = stores::findings(&file, &context);
    findings.extend(connections::of_controllers(&[file], &context));
    sorted(findings)
}

/// Checks that the stores and config providers in a broker's ZooKeeper-mode file are usable on this host.
pub fn stores_on_host(plan: &Plan, node: &Node, stage: Stage) -> Vec<Finding> {
    let cluster = LegacyCluster::default();
    let context = Context::new(Scope::Host, &cluster, Vec::new());
    match File::load(plan, node, stage) {
        Ok(file) => sorted(stores::findings(
            &File {
                is_local: true,
                ..file
            },
            &context,
        )),
        Err(invalid) => vec![invalid],
    }
}

/// Runs the checks that need no other new file.
fn file_findings(file: &File<'_>, context: &Context<'_>) -> Vec<Finding> {
    let cluster = context.cluster;
    let mut findings = keys::findings(file, context);
    findings.extend(classes::findings(file, context));
    findings.extend(stores::findings(file, context));
    findings.extend(settings::findings(file, context));
    findings.extend(addresses::findings(file, context));
    let Some(config) = &file.config else {
        return findings;
    };
    if file.is_broker {
        findings.extend(controller_sasl::finding(config));
    }
    if file.is_zookeeper_mode() {
        return findings;
    }
    let old = file.original.or(context.originals.first().copied());
    findings.extend(security::weakened_security(config, cluster, old));
    if !file.is_kraft_bridge {
        findings.extend(oauth::oauth_findings(config, file.release));
    }
    if file.is_controller {
        findings.extend(controllers::findings(config, cluster));
    }
    if file.is_broker {
        findings.extend(threads::finding(config, cluster, file.release));
        findings.extend(dynamic_listeners::finding(config, cluster));
        findings.extend(removed_keys::findings(
            config,
            old.map(|old| &old.properties),
            cluster,
        ));
        findings.extend(remote_storage::finding(config, context.tiered_topic));
    }
    findings
}

/// Sorts the findings, most severe first, and removes duplicates.
fn sorted(findings: Vec<Finding>) -> Vec<Finding> {
    let mut findings = Vec::from_iter(BTreeSet::from_iter(findings));
    findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
    findings
}
