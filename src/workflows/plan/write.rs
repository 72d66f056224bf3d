//! Writes a plan directory under a temporary name, and renames it when it is complete.

use std::collections::BTreeMap;
use std::fs;
use std::path::{self, Path, PathBuf};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_diagnostics::{Acceptance, Severity};
use kraft_bridge_files::atomic_file::{FileError, if_exists, rename, replace, sync_directory, write_new};
use kraft_bridge_files::private::create_directory;
use kraft_bridge_guard::clients::Clients;
use kraft_bridge_plan::{Plan, alert_rules, runbook};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_site::systemd::Fleet;

use super::{NewPlan, PlanRequest};

pub(super) const ALERTS: &str = "alerts.yml";
pub(super) const RUNBOOK: &str = "runbook.md";
const GITIGNORE: &str = "# A plan contains credentials.\n*\n!/manifests/\n!/manifests/kafka.yaml\n";

/// Hides a new directory from Git.
fn hide_from_git(directory: &Path) -> Result<(), FileError> {
    write_new(&directory.join(".gitignore"), GITIGNORE.as_bytes())
}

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

/// Creates a temporary directory on the file system of `directory`.
pub(super) fn staging(directory: &Path) -> anyhow::Result<tempfile::TempDir> {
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
    hide_from_git(temporary.path())?;
    Ok(temporary)
}

/// Reads the sources about clients, and writes the plan. `staged` is a directory in [`staging`] to move into it.
pub(super) fn write(
    directory: &Path,
    new: &NewPlan,
    request: &PlanRequest,
    staged: Option<&Path>,
) -> anyhow::Result<Plan> {
    let draft = &new.draft;
    let target = Plan {
        path: path::absolute(directory)?,
        manifest: draft.manifest.clone(),
        view: draft.view.clone(),
    };
    let clients = Clients::new(&target, &request.clients, new.adopted_in.is_some())?;
    draft.view.route.require_reliable_probes()?;
    let temporary = staging(directory)?;
    let plan = Plan {
        path: temporary.path().join("plan"),
        ..target.clone()
    };
    write_tree(&plan.path, &draft.files(None)?)?;
    hide_from_git(&plan.path)?;
    let read = |file: &Path| fs::read(file).with_context(|| format!("cannot read {}", file.display()));
    if let Some(file) = &new.zookeeper_jaas {
        write_new(&plan.zookeeper_jaas(), &read(file)?)?;
    }
    let mut warnings = new.generated.findings.clone();
    warnings.retain(|finding| finding.severity == Severity::Warning && !finding.code.info().is_for_one_run);
    write_new(&plan.warnings(), &serde_json::to_vec_pretty(&warnings)?)?;
    clients.save(&plan)?;
    if let Some((staged, name)) = staged.and_then(|it| Some((it, it.file_name()?))) {
        rename(staged, &plan.path.join(name))?;
        plan.save_operator_files(&request.operator_files()?)?;
    }
    let alerts = alert_rules(&plan.manifest, &draft.metrics_ports, &exporter_ports(&plan)?);
    write_new(&plan.path.join(ALERTS), alerts.as_bytes())?;
    write_new(&plan.path.join(RUNBOOK), runbook(&plan, &target.path).as_bytes())?;
    sync_directory(&plan.path)?;
    rename(&plan.path, &target.path)?;
    Ok(Plan::load(&target.path)?)
}

/// Returns the ports of the JMX exporters on the hosts of a written plan.
pub(super) fn exporter_ports(plan: &Plan) -> anyhow::Result<BTreeMap<NodeId, u16>> {
    Ok(Fleet::load(plan)?.map_or_else(BTreeMap::new, |fleet| fleet.exporter_ports(plan)))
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

/// Creates a private directory with these files.
pub(super) fn write_tree(root: &Path, files: &[(PathBuf, Vec<u8>)]) -> Result<(), FileError> {
    let directories = files.iter().flat_map(|(path, _)| path.ancestors().skip(1));
    let directories = directories
        .sorted()
        .dedup()
        .map(|path| root.join(path))
        .collect_vec();
    directories.iter().try_for_each(|path| create_directory(path))?;
    files
        .iter()
        .try_for_each(|(path, content)| write_new(&root.join(path), content))?;
    directories.iter().try_for_each(|path| sync_directory(path))
}
