//! Writes a plan directory under a temporary name, and renames it when it is complete.

use std::fs;
use std::path::{self, Path};

use anyhow::{Context, ensure};
use kraft_bridge_diagnostics::{Acceptance, Severity};
use kraft_bridge_files::atomic_file::{if_exists, rename, replace, sync_directory, write_new};
use kraft_bridge_files::private::create_directory;
use kraft_bridge_plan::generate::Generated;
use kraft_bridge_plan::{Plan, alert_rules, runbook};

/// Fails if `directory` exists and is not an empty directory.
pub(super) fn check_unused(directory: &Path) -> anyhow::Result<()> {
    let entries = if_exists(fs::read_dir(directory))
        .with_context(|| format!("cannot use --output {}", directory.display()))?;
    ensure!(
        entries.is_none_or(|mut entries| entries.next().is_none()),
        "--output {} is not empty, and may hold the credentials and the journal of a migration; choose another \
         directory",
        directory.display()
    );
    Ok(())
}

/// Writes the plan, with copies of the client properties and the JAAS file if they are given.
pub(super) fn write(
    directory: &Path,
    generated: &Generated,
    command_config: Option<&Path>,
    zookeeper_jaas: Option<&Path>,
) -> anyhow::Result<Plan> {
    let directory = path::absolute(directory)?;
    let parent = directory
        .parent()
        .context("--output cannot be the root directory")?;
    let temporary = fs::create_dir_all(parent)
        .and_then(|()| {
            tempfile::Builder::new()
                .prefix(".kraft-bridge-plan-")
                .tempdir_in(parent)
        })
        .with_context(|| format!("cannot create a directory in {}", parent.display()))?;
    let plan = Plan {
        path: temporary.path().join("plan"),
        manifest: generated.manifest.clone(),
    };
    create_directory(&plan.path)?;
    write_nodes(&plan, generated)?;
    let read = |file: &Path| fs::read(file).with_context(|| format!("cannot read {}", file.display()));
    let broker_client = command_config.map_or_else(|| Ok(generated.broker_client.to_bytes()), read)?;
    write_new(&plan.broker_client(), &broker_client)?;
    write_new(&plan.controller_client(), &generated.controller_client.to_bytes())?;
    if let Some(file) = zookeeper_jaas {
        write_new(&plan.zookeeper_jaas(), &read(file)?)?;
    }
    write_new(
        &plan.path.join("alerts.yml"),
        alert_rules(&plan.manifest, &generated.metrics_ports).as_bytes(),
    )?;
    let mut warnings = generated.findings.clone();
    warnings.retain(|finding| finding.severity == Severity::Warning && !finding.code.info().is_for_one_run);
    write_new(&plan.warnings(), &serde_json::to_vec_pretty(&warnings)?)?;
    let renamed = Plan {
        path: directory.clone(),
        ..plan.clone()
    };
    write_new(&plan.path.join("runbook.md"), runbook(&renamed).as_bytes())?;
    let manifest = serde_json::to_string_pretty(&plan.manifest)? + "\n";
    write_new(&plan.path.join(Plan::MANIFEST), manifest.as_bytes())?;
    sync_directory(&plan.path)?;
    rename(&plan.path, &directory)?;
    Ok(Plan::load(&directory)?)
}

/// Saves the plan's accepted blockers, except for those that last one run.
///
/// # Errors
///
/// Fails if `plan.json` cannot be written.
pub(crate) fn save_accepted(plan: &Plan) -> anyhow::Result<()> {
    let mut manifest = plan.manifest.clone();
    manifest.accepted.retain(Acceptance::is_lasting);
    let text = serde_json::to_string_pretty(&manifest)? + "\n";
    Ok(replace(&plan.path.join(Plan::MANIFEST), text.as_bytes())?)
}

fn write_nodes(plan: &Plan, generated: &Generated) -> anyhow::Result<()> {
    let nodes = plan.path.join("nodes");
    create_directory(&nodes)?;
    for node in &plan.manifest.nodes {
        let directory = nodes.join(node.id.to_string());
        create_directory(&directory)?;
        for stage in plan.manifest.stages(node) {
            write_new(
                &plan.config(node, stage),
                &generated.configs[&(node.id, stage)].to_bytes(),
            )?;
        }
        if let Some(given) = generated.given.get(&node.id) {
            write_new(&plan.given(node.id), &given.to_bytes())?;
        }
        sync_directory(&directory)?;
    }
    Ok(sync_directory(&nodes)?)
}
