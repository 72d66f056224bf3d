//! Completes a plan's journal with the progress that only the cluster shows.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_config::keys::CONTROLLER_QUORUM_VOTERS;
use kraft_bridge_config::{ClientConfig, Properties};
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_network::clock::wall;
use kraft_bridge_plan::document::Document;
use kraft_bridge_plan::sequencer::{Entry, Observation, Scope, catch_up, position};
use kraft_bridge_plan::{Node, Plan, RunningConfig, Stage, check};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::properties::list_elements;

use super::once::is_open;
use super::{Observer, RunningConfigs, running_configs};
use crate::journal;

/// Reads the journal without locking it, and adds its [`missing_entry`].
///
/// # Errors
///
/// Fails if the journal or one of the plan's files is invalid.
pub fn current_journal(plan: &Plan) -> anyhow::Result<Vec<Entry>> {
    let mut entries = journal::read(plan)?;
    entries.extend(missing_entry(plan, &entries)?);
    Ok(entries)
}

/// Returns the entry that brings the journal up to date; `None` if it is, or if the cluster does not respond.
///
/// # Errors
///
/// Same as [`current_journal`].
pub fn missing_entry(plan: &Plan, entries: &[Entry]) -> anyhow::Result<Option<Entry>> {
    if position(&plan.manifest, entries)?.revert.is_some() {
        return Ok(None);
    }
    let seen = Observer::new(plan)?.observe(Scope::Nodes);
    Ok(catch_up(
        &plan.manifest,
        entries,
        &seen,
        outdated_nodes(plan, &seen)?,
        wall(),
    )?)
}

/// Returns the settings that the nodes report.
pub fn describe_nodes(plan: &Plan, nodes: &[&Node]) -> RunningConfigs {
    let brokers = nodes
        .iter()
        .filter_map(|node| Some((node.id, node.broker.as_ref()?)));
    let controllers = nodes.iter().filter(|node| node.broker.is_none());
    let controllers = controllers.filter_map(|node| Some((node.id, node.controller.as_ref()?)));
    let [for_brokers, for_controllers] =
        [plan.broker_client(), plan.controller_client()].map(|path| ClientConfig::load(&path, &plan.view));
    let mut described = running_configs(brokers, for_brokers);
    described.extend(running_configs(controllers, for_controllers));
    described
}

/// Returns the [`check::unapplied_settings`] of each Apache Kafka controller that has some. `preflight` reports an invalid file.
pub fn unapplied_settings(plan: &Plan) -> BTreeMap<NodeId, Vec<Finding>> {
    let is_up = |node: &&Node| {
        plan.manifest.migrates_with_apache() && node.controller.iter().any(|it| is_open(it, &plan.view.route))
    };
    let nodes = Vec::from_iter(plan.manifest.controllers().filter(is_up));
    let described = describe_nodes(plan, &nodes);
    let compare = |node: &Node| {
        let file = Document::load(&plan.config(node, Stage::Migration)).ok()?;
        let findings = check::unapplied_settings(node.id, described[&node.id].as_ref().ok()?, file.values());
        (!findings.is_empty()).then_some((node.id, findings))
    };
    nodes.into_iter().filter_map(compare).collect()
}

/// Returns the nodes with [`unapplied_settings`], or with static voters which none of their files has.
/// The comparison of the settings reports a node that does not respond.
fn outdated_nodes(plan: &Plan, seen: &Observation) -> anyhow::Result<Vec<NodeId>> {
    let nodes = plan.manifest.nodes.iter();
    let nodes =
        Vec::from_iter(nodes.filter(|node| seen.controllers.is_some() && seen.listening.contains(&node.id)));
    let (described, mut outdated) = (
        describe_nodes(plan, &nodes),
        BTreeSet::from_iter(unapplied_settings(plan).into_keys()),
    );
    for node in nodes {
        let running = described[&node.id].as_ref().ok().map(RunningConfig::properties);
        let mut planned = Vec::new();
        for stage in plan.manifest.stages(node) {
            planned.extend(voters(&plan.load_config(node, stage)?));
        }
        if running
            .as_ref()
            .and_then(voters)
            .is_some_and(|own| !planned.is_empty() && !planned.contains(&own))
        {
            outdated.insert(node.id);
        }
    }
    Ok(Vec::from_iter(outdated))
}

/// Returns `None` if the key is not set, or if its value is hidden or a reference.
fn voters(file: &Properties) -> Option<BTreeSet<String>> {
    let list = file
        .non_empty(CONTROLLER_QUORUM_VOTERS)
        .filter(|list| !list.contains("${"))?;
    Some(list_elements(list).map(str::to_owned).collect())
}
