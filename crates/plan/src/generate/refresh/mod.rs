//! Updates a plan's files for a cluster that has changed.
//!
//! ```text
//! original files ───────────────────────────────generate─▶ before ─┐
//!       └─absorb running settings and given files─generate─▶ after ─┴─difference─▶ merged into the plan's files
//! ```
//!
//! Only the difference is written, so manual edits and the output of earlier builds remain.

mod absorb;
mod confirm;
mod files;
mod merge;
mod nodes;

use std::collections::BTreeMap;
use std::path::PathBuf;

use itertools::Itertools;
use kraft_bridge_config::{Properties, View};
use kraft_bridge_diagnostics::{Acceptance, Finding};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{NodeId, Secret};

use self::merge::merge;
pub use self::nodes::log_dir_pattern;
use super::broker::Broker;
use super::quorum::{Listener, Quorum};
use super::releases::{BRIDGE, Releases, configured_protocol};
use super::{
    BrokerFile, DEFAULT_METRICS, GenerateError, Generated, Generator, Options, invalid, revert_config,
};
use crate::check::addresses::binds_all_interfaces;
use crate::document::Document;
use crate::{Manifest, Replaced, RunningConfig, Stage};

/// The content of a plan, in memory.
#[derive(Clone, Debug)]
pub struct Draft {
    /// The content of `plan.json`.
    pub manifest: Manifest,
    /// Client properties for the inter-broker listener.
    pub broker_client: Document,
    /// Client properties for the controller listener.
    pub controller_client: Document,
    /// The port on which each node is expected to export its metrics; empty before a refresh.
    pub metrics_ports: BTreeMap<NodeId, u16>,
    /// The changes that were not made because of a manual edit.
    pub findings: Vec<Finding>,
    /// The nodes' files and network.
    pub view: View,
    nodes: BTreeMap<NodeId, NodeFiles>,
    jaas_file: Option<PathBuf>,
}

/// The files of one node, and their earlier values.
#[derive(Clone, Debug, Default)]
struct NodeFiles {
    stages: BTreeMap<Stage, Document>,
    /// The file that was last passed as `--broker-config`.
    given: Option<Document>,
    /// The text of the broker's JAAS file at the last refresh. The view has only the current one.
    jaas: Option<Secret<String>>,
    /// The file that the plan last started the node with.
    started_with: Option<Document>,
    replaced: Replaced,
}

/// The inputs of a refresh, besides the cluster's metadata.
#[derive(Clone, Debug, Default)]
pub struct Changes {
    /// Files of any stage, for new or existing brokers.
    pub files: Vec<BrokerFile>,
    /// The controllers' files that the operator has passed. They confirm values in `running`.
    pub controller_files: Vec<Properties>,
    /// The settings of the running nodes. A registered broker that the plan lacks is added.
    pub running: BTreeMap<NodeId, RunningConfig>,
    /// True if the brokers accept only the earlier credentials, so that an edited JAAS file is not in effect yet.
    pub keeps_jaas_files: bool,
    /// The brokers that are permanently gone.
    pub removed: Vec<NodeId>,
    /// All controllers; `None` for those of the plan.
    pub controllers: Option<BTreeMap<NodeId, Endpoint>>,
    /// The log directory of new and moved controllers, in which `{id}` stands for the id.
    pub controller_log_dir: Option<String>,
    /// The accepted blockers, including those of the plan.
    pub accepted: Vec<Acceptance>,
}

impl Draft {
    /// Returns the plan after these changes.
    ///
    /// # Errors
    ///
    /// [`GenerateError`] if a file is invalid or cannot express a setting, or the nodes contradict each other.
    pub fn refresh(&self, cluster: &LegacyCluster, changes: &Changes) -> Result<Draft, GenerateError> {
        let given = changes.files.iter().map(|file| file.given.values());
        let given = given.chain(&changes.controller_files);
        let own = self
            .confirmed_resources()
            .with_settings(given.flat_map(|file| file.with_prefix("")));
        let mut confirmed = changes.clone();
        for running in confirmed.running.values_mut() {
            *running = own.filter(running);
        }
        // A new node gets its files in the first pass, and its remaining settings in the second.
        let mut next = self.pass(cluster, &confirmed)?.pass(cluster, &confirmed)?;
        next.report_unconfirmed(self, &changes.running, &own)?;
        next.keep_confirmed_clients(self, &own);
        Ok(next)
    }

    fn pass(&self, cluster: &LegacyCluster, changes: &Changes) -> Result<Draft, GenerateError> {
        let voters = self.manifest.voters();
        let controllers = changes.controllers.as_ref().unwrap_or(&voters);
        let given = self.identify(cluster, changes)?;
        let planned = self.planned_brokers(cluster)?;
        // The only acceptance that changes files turns off host name verification.
        let file = self.first_broker().stages[&Stage::Final].values();
        let is_applied = file.get(&Listener::from_file(file).host_name_key()) == Some("");
        let applied = if is_applied { &changes.accepted[..] } else { &[] };
        let before = self.generate(cluster, planned.clone(), &voters, applied)?;

        let mut next = self.clone();
        for (id, files) in &mut next.nodes {
            let file = given.get(id).map(|file| &file.given);
            files.absorb(
                *id,
                &before,
                &self.manifest.node_principals,
                changes.running.get(id),
                file,
            );
        }
        next.add_brokers(cluster, changes, &given);
        next.absorb_jaas_files(!changes.keeps_jaas_files);
        let brokers = next.current_brokers(cluster, &planned, &changes.removed, controllers)?;
        // Controllers and clients have the stores and credentials of one broker, and keep them if that one is gone.
        let staying = planned.iter().map(|old| {
            let is_same = |new: &&Broker| new.id == old.id && new.endpoint.host == old.endpoint.host;
            brokers.iter().find(is_same).unwrap_or(old).clone()
        });
        let shared = next.generate(cluster, staying.collect(), controllers, &changes.accepted)?;
        let after = next.generate(cluster, brokers, controllers, &changes.accepted)?;

        next.set_nodes(&after.manifest, &given, &changes.removed);
        next.merge_nodes(self, &before, &shared, &after);
        next.findings.extend(merge(
            &mut next.broker_client,
            &before.broker_client,
            &shared.broker_client,
        ));
        next.findings.extend(merge(
            &mut next.controller_client,
            &before.controller_client,
            &shared.controller_client,
        ));
        next.metrics_ports = after.metrics_ports;
        next.place_controllers(self, changes.controller_log_dir.as_deref());
        for (id, files) in &mut next.nodes {
            files.require_effect(*id)?;
            if let Some(old) = self.nodes.get(id) {
                files.record(&old.stages);
            }
        }
        Ok(next)
    }

    /// Generates the files of `brokers` and `controllers` with the decisions of this plan.
    fn generate(
        &self,
        cluster: &LegacyCluster,
        brokers: Vec<Broker>,
        controllers: &BTreeMap<NodeId, Endpoint>,
        accepted: &[Acceptance],
    ) -> Result<Generated, GenerateError> {
        let (manifest, first) = (&self.manifest, &self.first_broker().stages);
        let options = Options {
            controllers: controllers.clone(),
            // `place_controllers` sets the directory and the address of the metrics.
            controller_log_dir: "{id}".to_owned(),
            metrics: DEFAULT_METRICS,
            method: manifest.method,
            release: manifest.release,
            has_dynamic_quorum: manifest.has_dynamic_quorum,
            controller_kind: Some(manifest.controller_kind),
            keeps_controllers: manifest.keeps_controllers,
            can_hand_over: manifest.can_hand_over,
            upgrades_after_finalize: !manifest.upgrades_in_dual_write,
            has_command_config: true,
            accepted: accepted.to_vec(),
        };
        let source = manifest.source_release.parse();
        let source = source
            .map_err(|expected| invalid(format!("sourceRelease in plan.json is invalid: {expected}")))?;
        let protocol = first.get(&Stage::Migration);
        let protocol = protocol.and_then(|file| configured_protocol(file.values()));
        let releases = Releases {
            upgrade: manifest.upgrade,
            raises_protocol: manifest.raises_protocol,
            ..Releases::decided(
                &brokers,
                source,
                manifest.is_source_release_exact,
                protocol.unwrap_or(BRIDGE.into()),
            )
        };
        let generator = Generator { cluster, brokers };
        let listener = Listener::from_file(first[&Stage::Final].values());
        let mut quorum = Quorum::new(&generator, &options, listener, &manifest.node_principals);
        let is_bound = |id: &NodeId| {
            !binds_all_interfaces(
                self.nodes[id].stages[&Stage::Final].values(),
                &quorum.listener.name,
            )
        };
        quorum.bound_to_host = manifest.voters().into_keys().filter(is_bound).collect();
        let mut generated = generator.build(&options, releases, quorum)?;
        for broker in &generator.brokers {
            for &stage in self.nodes[&broker.id].stages.keys() {
                if let Stage::Revert(release) = stage {
                    generated.configs.insert(
                        (broker.id, stage),
                        revert_config(&broker.file, manifest, release)?,
                    );
                }
            }
        }
        Ok(generated)
    }

    fn first_broker(&self) -> &NodeFiles {
        &self.nodes[&self.manifest.brokers().next().expect("a plan has a broker").id]
    }

    /// Takes the nodes from a generated manifest, and keeps all decisions.
    fn set_nodes(&mut self, new: &Manifest, given: &BTreeMap<NodeId, &BrokerFile>, removed: &[NodeId]) {
        let (manifest, mut nodes) = (&mut self.manifest, new.nodes.clone());
        for node in &mut nodes {
            let old = manifest.node(node.id);
            node.form = old.map_or(node.form, |old| old.form);
            let path = given.get(&node.id).map(|file| file.path().to_owned());
            node.original = path.or_else(|| old?.original.clone());
        }
        manifest.nodes = nodes;
        let removed = manifest.removed_brokers.iter().chain(removed).copied();
        manifest.removed_brokers = removed
            .filter(|id| new.node(*id).is_none())
            .sorted()
            .dedup()
            .collect();
        let principals = manifest.node_principals.iter().chain(&new.node_principals);
        manifest.node_principals = principals.unique().cloned().collect();
        self.nodes.retain(|id, _| new.node(*id).is_some());
    }
}
