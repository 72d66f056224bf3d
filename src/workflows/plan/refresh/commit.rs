//! Replaces the files of a plan. One rename commits all of them, and the next refresh completes an interrupted one.
//! Files without changes are not touched, because a node may run with them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file::{FileError, if_exists, list_names, rename, sync_directory};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_plan::generate::Draft;
use kraft_bridge_plan::{Plan, alert_rules, removal, runbook};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_site::files::remove;

use crate::workflows::plan::write::{ALERTS, RUNBOOK, write_tree};

/// Writes the differences, and returns the directory with the previous version; `None` if there are none.
/// Without the metadata of the `cluster`, the reassignment stays as it is.
pub(super) fn commit(
    plan: &Plan,
    old: &Draft,
    new: &Draft,
    cluster: Option<&LegacyCluster>,
    exporters: &BTreeMap<NodeId, u16>,
) -> anyhow::Result<Option<PathBuf>> {
    let (mut files, mut kept) = (new.files(Some(old))?, old.files(None)?);
    let mut derived = Vec::new();
    let addresses = |draft: &Draft| {
        (
            draft.manifest.voters(),
            draft.broker_endpoints(&Default::default()),
        )
    };
    if addresses(old) != addresses(new) || old.manifest.kraft_stage() != new.manifest.kraft_stage() {
        let refreshed = Plan {
            manifest: new.manifest.clone(),
            ..plan.clone()
        };
        derived.push((plan.path.join(RUNBOOK), runbook(&refreshed, &plan.path)));
        derived.push((plan.path.join(ALERTS), alerts(plan, new, exporters)));
    }
    if let Some(cluster) = cluster {
        match removal::reassignment(&new.manifest, cluster) {
            Some(text) => derived.push((plan.reassignment(), text)),
            None => remove(&plan.reassignment())?,
        }
    }
    for (path, text) in derived {
        let (name, before) = (path.strip_prefix(&plan.path)?, fs::read(&path).ok());
        if before.as_deref() != Some(text.as_bytes()) {
            kept.extend(before.map(|content| (name.to_owned(), content)));
            files.push((name.to_owned(), text.into_bytes()));
        }
    }
    if files.is_empty() {
        return Ok(None);
    }
    let previous = next_version(plan)?;
    files.extend(
        kept.into_iter()
            .map(|(path, content)| (previous.join(path), content)),
    );
    let staging = tempfile::tempdir_in(plan.state())?;
    write_tree(&staging.path().join("plan"), &files)?;
    forget_moved_nodes(plan, new)?;
    rename(&staging.path().join("plan"), &plan.pending())?;
    complete(plan)?;
    Ok(Some(plan.path.join(previous)))
}

/// Returns an unused directory for the previous version, relative to the plan.
fn next_version(plan: &Plan) -> Result<PathBuf, FileError> {
    let directory = plan.path.join("previous");
    let versions = if_exists(list_names(&directory)).map_err(FileError::at(&directory, "list"))?;
    let last = versions
        .iter()
        .flatten()
        .filter_map(|name| name.parse::<u32>().ok())
        .max();
    Ok(format!("previous/{}", last.map_or(1, |last| u64::from(last) + 1)).into())
}

/// Moves the committed files into place, and deletes those of the nodes that the plan no longer has.
pub(super) fn complete(plan: &Plan) -> anyhow::Result<()> {
    let (pending, nodes) = (plan.pending(), plan.path.join("nodes"));
    if !pending.exists() {
        return Ok(());
    }
    move_tree(&pending, &plan.path)?;
    let manifest = Plan::load_for_refresh(&plan.path)?.manifest;
    for name in list_names(&nodes).map_err(FileError::at(&nodes, "list"))? {
        if name.parse().is_ok_and(|id| manifest.node(id).is_none()) {
            let path = nodes.join(name);
            fs::remove_dir_all(&path).map_err(FileError::at(&path, "remove"))?;
        }
    }
    fs::remove_dir_all(&pending).map_err(FileError::at(&pending, "remove"))?;
    Ok(sync_directory(&plan.path)?)
}

fn move_tree(from: &Path, to: &Path) -> Result<(), FileError> {
    if !from.is_dir() || !to.exists() {
        return rename(from, to);
    }
    let names = list_names(from).map_err(FileError::at(from, "list"))?;
    names
        .iter()
        .try_for_each(|name| move_tree(&from.join(name), &to.join(name)))
}

/// Deletes the records of processes that a node with another address is not to be compared with.
fn forget_moved_nodes(plan: &Plan, new: &Draft) -> Result<(), FileError> {
    for old in &plan.manifest.nodes {
        let node = new.manifest.node(old.id);
        if node.is_none_or(|node| node.broker != old.broker || node.controller != old.controller) {
            remove(&plan.last_settings(old.id))?;
            remove(&plan.started_with(old.id))?;
        }
    }
    Ok(())
}

/// Returns the existing rules with a new comment, which is the only part that lists the nodes.
fn alerts(plan: &Plan, new: &Draft, exporters: &BTreeMap<NodeId, u16>) -> String {
    const RULES: &str = "\ngroups:\n";
    let generated = alert_rules(&new.manifest, &new.metrics_ports, exporters);
    let existing = fs::read_to_string(plan.path.join(ALERTS)).unwrap_or_default();
    match generated.split_once(RULES).zip(existing.split_once(RULES)) {
        Some(((comment, _), (_, rules))) => [comment, rules].join(RULES),
        None => generated,
    }
}
