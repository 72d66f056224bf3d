//! The trial and the files of the hand-over.

use std::path::{Path, PathBuf};

use anyhow::Context;
use itertools::Itertools;
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_files::atomic_file::{FileError, list_names, parent, replace_with_mode};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::shell_quoted;
use serde_json::Value;

use super::definition::{holds_data, is_private, target};
use super::engine::Mount;
use super::files::ComposeFiles;
use super::idle::{Attachment, create};
use super::ordinary::{self, SECRETS_DIRECTORY};
use super::{Project, environment, service_name, volumes, zookeeper};
use crate::containers::Cluster;
use crate::containers::hand_over::{DATA_VOLUME, Definition, diff};
use crate::containers::json::{entries, items, strings, text};
use crate::containers::transfer::Files;
use crate::containers::workload::command_line;
use crate::files::{create_directories, read, read_optional, update};
use crate::process::{concurrently, require_all};

const GITIGNORE: &[u8] = b"*\n!*/\n!.gitignore\n!*.env.example\n";

/// Gives a node its ordinary definition, and writes its secrets.
pub(super) fn apply(cluster: &Cluster<'_>, files: &mut ComposeFiles<'_>, node: NodeId) -> anyhow::Result<()> {
    let (_, private, _) = ordinary::edit(cluster, files, node, cluster.entrypoint()?)?;
    write_private(&files.project.directory, &private)
}

/// Tries the services of `nodes`, and returns the diff of the Compose files since before the migration.
pub(super) fn try_all(
    project: &Project,
    cluster: &Cluster<'_>,
    nodes: &[NodeId],
) -> anyhow::Result<(String, Vec<Finding>)> {
    let (mut files, entrypoint, mut definitions) = (project.read()?, cluster.entrypoint()?, Vec::new());
    // Unlike `/tmp`, this directory is also visible to an engine that is confined.
    let scratch =
        tempfile::tempdir_in(project.private_directory()?).context("cannot create a temporary directory")?;
    let mut findings = volumes::check(project, cluster)?;
    for &node in nodes {
        if !files.is_handed_over(service_name(cluster, node)?) {
            let (definition, private, finding) = ordinary::edit(cluster, &mut files, node, entrypoint)?;
            write_private(scratch.path(), &private)?;
            definitions.push(definition);
            findings.extend(finding);
        }
    }
    files.remove_services(&zookeeper::ensemble(cluster, &files)?);
    let texts = files.new_texts()?;
    let mut drafts = texts.clone();
    for definition in &definitions {
        let path = format!(
            "./{SECRETS_DIRECTORY}/{}/{}",
            project.name,
            service_name(cluster, definition.node)?
        );
        for draft in &mut drafts {
            for end in [".env", "/"] {
                *draft = draft.replace(
                    &format!("{path}{end}"),
                    &format!("{}/{path}{end}", scratch.path().display()),
                );
            }
        }
    }
    let resolved = project.resolve_texts(&drafts)?;
    require_all(concurrently(&definitions, |it| {
        try_service(
            project,
            cluster,
            it,
            &resolved["services"][service_name(cluster, it.node)?],
        )
    }))?;
    let diffs = itertools::izip!(&project.files, files.original_texts()?, &texts);
    Ok((
        diffs
            .map(|(path, old, new)| diff(&path.to_string_lossy(), &old, new))
            .collect(),
        findings,
    ))
}

/// Runs a resolved `service` without a network and without its data.
fn try_service(
    project: &Project,
    cluster: &Cluster<'_>,
    definition: &Definition,
    service: &Value,
) -> anyhow::Result<()> {
    let image = project.engine.image(&definition.image)?;
    let options = trial_options(project, cluster, definition, service)?;
    let trial = create(project, &definition.image, &options, &Attachment::default(), &[])?;

    let names = entries(&service["environment"])
        .map(|(name, _)| shell_quoted(name))
        .join(" ");
    let values = environment::resolved(service)
        .into_iter()
        .map(|(name, value)| format!("{name}={value}"));
    let setup = format!(
        "unset {names}; export {} TMPDIR=/trial",
        command_line(&values.collect_vec())
    );
    let start = ["Entrypoint", "Cmd"]
        .into_iter()
        .flat_map(|key| strings(&image["Config"][key]));
    definition.try_start(
        &trial.exec,
        &setup,
        &command_line(&start.map(str::to_owned).collect_vec()),
    )
}

/// Returns the options of `docker create` for [`try_service`].
fn trial_options(
    project: &Project,
    cluster: &Cluster<'_>,
    definition: &Definition,
    service: &Value,
) -> anyhow::Result<Vec<String>> {
    let log_dirs = cluster.log_dirs(definition.node);
    let container = project.broker_container(cluster, service_name(cluster, definition.node)?)?;
    let mut mounts = project.engine.used_mounts(&container);
    mounts.retain(|it| {
        !is_private(&it.source)
            && !holds_data(&it.destination, &log_dirs)
            && it.destination != Path::new(DATA_VOLUME)
    });
    let private = items(&service["volumes"]).filter(|it| text(&it["source"]).contains(SECRETS_DIRECTORY));
    mounts.extend(private.map(|it| Mount {
        kind: "bind".to_owned(),
        source: text(&it["source"]).to_owned(),
        destination: target(it).into(),
        ..Mount::default()
    }));
    let mut options = vec![
        "--network=none".to_owned(),
        // The agent for JMX resolves the host name.
        "--hostname=localhost".to_owned(),
        format!("--read-only={}", service["read_only"] == true),
    ];
    options.extend(mounts.iter().map(Mount::option));
    options.extend(service["user"].as_str().map(|it| format!("--user={it}")));
    options.extend(
        definition
            .user
            .groups
            .iter()
            .map(|it| format!("--group-add={it}")),
    );
    options.extend(strings(&service["tmpfs"]).map(|it| format!("--tmpfs={it}")));
    let scratch = log_dirs.into_iter().chain(["/trial".into()]);
    options.extend(scratch.map(|it| {
        format!(
            "--tmpfs={}:exec,mode=1777,uid={}",
            it.display(),
            definition.user.uid
        )
    }));
    Ok(options)
}

/// Writes files below a directory that only its owner can enter. Any uid in a container can read a mounted one.
fn write_private(project: &Path, files: &Files) -> anyhow::Result<()> {
    for (path, content) in files {
        let path = project.join(path);
        create_directories(parent(&path))?;
        // Git may have created it.
        super::secrets::set_mode(&project.join(SECRETS_DIRECTORY), 0o700)?;
        update(&project.join(SECRETS_DIRECTORY).join(".gitignore"), GITIGNORE)?;
        replace_with_mode(
            &path,
            content,
            if path.extension().is_some_and(|it| it == "env") {
                0o600
            } else {
                0o644
            },
        )?;
    }
    Ok(())
}

/// Returns the directory of the plan with the definitions from before the migration.
pub(super) fn originals(cluster: &Cluster<'_>) -> PathBuf {
    cluster.plan.containers().join("originals")
}

/// Copies the saved definitions and the Compose files in `originals` that `to` lacks. The owner may delete the private
/// directory after the hand-over, and a revert needs them.
pub(super) fn copy_originals(from: &Path, to: &Path, originals: &Path) -> anyhow::Result<()> {
    for directory in ["".as_ref(), originals.file_name().unwrap_or_default()] {
        let (from, to) = (from.join(directory), to.join(directory));
        if from.exists() {
            for name in list_names(&from).map_err(FileError::at(&from, "list"))? {
                if from.join(&name).is_file() && read_optional(&to.join(&name))?.is_none() {
                    update(&to.join(&name), &read(&from.join(&name))?)?;
                }
            }
        }
    }
    Ok(())
}
