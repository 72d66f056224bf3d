//! Completes a plan's journal with the progress that only the cluster shows.

use std::collections::BTreeSet;

use kraft_bridge_config::keys::CONTROLLER_QUORUM_VOTERS;
use kraft_bridge_config::{ClientConfig, Properties};
use kraft_bridge_network::clock::wall;
use kraft_bridge_plan::sequencer::{Entry, Observation, Scope, catch_up, position};
use kraft_bridge_plan::{Node, Plan, RunningConfig};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::properties::list_elements;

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

/// Returns the nodes that run with static voters which none of their files has. The comparison of the settings
/// reports a node that does not respond.
fn outdated_nodes(plan: &Plan, seen: &Observation) -> anyhow::Result<Vec<NodeId>> {
    let nodes = plan.manifest.nodes.iter();
    let nodes =
        Vec::from_iter(nodes.filter(|node| seen.controllers.is_some() && seen.listening.contains(&node.id)));
    let (described, mut outdated) = (describe_nodes(plan, &nodes), Vec::new());
    for node in nodes {
        let running = described[&node.id].as_ref().ok().map(RunningConfig::properties);
        let mut planned = Vec::new();
        for stage in plan.manifest.stages(node) {
            planned.extend(voters(&Properties::load(&plan.config(node, stage), &plan.view)?));
        }
        if running
            .as_ref()
            .and_then(voters)
            .is_some_and(|own| !planned.is_empty() && !planned.contains(&own))
        {
            outdated.push(node.id);
        }
    }
    Ok(outdated)
}

/// Returns `None` if the key is not set, or if its value is hidden or a reference.
fn voters(file: &Properties) -> Option<BTreeSet<String>> {
    let list = file
        .non_empty(CONTROLLER_QUORUM_VOTERS)
        .filter(|list| !list.contains("${"))?;
    Some(list_elements(list).map(str::to_owned).collect())
}
