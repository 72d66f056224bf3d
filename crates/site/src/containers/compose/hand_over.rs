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
use super::ordinary::{self, Ordinary, SECRETS_DIRECTORY};
use super::{Project, environment, nested, password, service_name, volumes, zookeeper};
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
    let (project, ordinary) = (
        files.project,
        ordinary::edit(cluster, files, node, cluster.entrypoint()?)?,
    );
    if let Some(password) = &ordinary.password {
        password::store(project, &ordinary.definition.image, password)?;
    }
    write_private(&project.directory, &ordinary.private)
}

/// Tries the services of `nodes`, and returns the diff of the Compose files since before the migration. The reasons
/// for the removed variables follow it.
pub(super) fn try_all(
    project: &Project,
    cluster: &Cluster<'_>,
    nodes: &[NodeId],
) -> anyhow::Result<(String, Vec<Finding>)> {
    let (mut files, entrypoint, mut services) = (project.edit(cluster)?, cluster.entrypoint()?, Vec::new());
    // Unlike `/tmp`, this directory is also visible to an engine that is confined.
    let scratch =
        tempfile::tempdir_in(project.private_directory()?).context("cannot create a temporary directory")?;
    let mut findings = volumes::check(project, cluster)?;
    for &node in nodes {
        let service = service_name(cluster, node)?;
        if !files.is_handed_over(&service) {
            let mut ordinary = ordinary::edit(cluster, &mut files, node, entrypoint)?;
            write_private(scratch.path(), &ordinary.private)?;
            findings.append(&mut ordinary.findings);
            services.push((service, ordinary));
        }
    }
    zookeeper::retire(cluster, &mut files, false)?;
    let texts = files.new_texts()?;
    let mut drafts = texts.clone();
    for (service, _) in &services {
        let path = format!("./{SECRETS_DIRECTORY}/{}/{service}", project.name);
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
    require_all(concurrently(&services, |(service, ordinary)| {
        try_service(project, cluster, ordinary, &resolved["services"][service])
    }))?;
    let diffs = itertools::izip!(&project.files, files.original_texts()?, &texts);
    let diffs = diffs.map(|(path, old, new)| diff(&path.to_string_lossy(), &old, new));
    let removed = services.into_iter().map(|(_, ordinary)| ordinary.removed);
    Ok((diffs.chain(removed).collect(), findings))
}

/// Runs a resolved `service` without a network and without its data.
fn try_service(
    project: &Project,
    cluster: &Cluster<'_>,
    ordinary: &Ordinary,
    service: &Value,
) -> anyhow::Result<()> {
    let definition = &ordinary.definition;
    let image = project.engine.image(&definition.image)?;
    let mut options = trial_options(project, cluster, definition, service)?;
    // Like the volume in a clone, this one gets the mode of the image's directory.
    options.extend(
        ordinary
            .password
            .iter()
            .map(|_| format!("--volume={}", password::MOUNT)),
    );
    let trial = create(project, &definition.image, &options, &Attachment::default(), &[])?;

    let names = entries(&service["environment"])
        .map(|(name, _)| shell_quoted(name))
        .join(" ");
    let values = environment::resolved(service)
        .into_iter()
        .map(|(name, value)| format!("{name}={value}"));
    let setup = format!(
        "unset {names}; export {} TMPDIR=/trial\n{}",
        command_line(&values.collect_vec()),
        ordinary
            .password
            .as_deref()
            .map(password::write_command)
            .unwrap_or_default()
    );
    let script = Vec::from_iter(strings(&service["entrypoint"]).map(|word| word.replace("$$", "$")));
    let start = if script.is_empty() {
        ordinary::image_command(&image)
    } else {
        command_line(&script)
    };
    definition.try_start(&trial.exec, &setup, &start)
}

/// Returns the options of `docker create` for [`try_service`].
fn trial_options(
    project: &Project,
    cluster: &Cluster<'_>,
    definition: &Definition,
    service: &Value,
) -> anyhow::Result<Vec<String>> {
    let log_dirs = cluster.log_dirs(definition.node);
    let container = project.broker_container(cluster, &service_name(cluster, definition.node)?)?;
    // The service's own entry has a new file, or a copy in another directory.
    let binds = items(&service["volumes"]).filter(|mount| mount["type"] == "bind");
    let binds = binds.map(|mount| Mount {
        kind: "bind".to_owned(),
        source: text(&mount["source"]).replace("$$", "$"),
        destination: target(mount).into(),
        is_writable: mount["read_only"] != true,
        ..Mount::default()
    });
    let mut current = project.engine.used_mounts(&container);
    current.retain(|mount| {
        let has = |point: &Path| items(&service["volumes"]).any(|entry| point == Path::new(target(entry)));
        let is_moved = has(&nested::outside(&mount.destination));
        !is_private(&mount.source) && !is_moved && (has(&mount.destination) || !mount.is_anonymous())
    });
    let mounts = binds.chain(current).unique_by(|mount| mount.destination.clone());
    let mounts = mounts
        .filter(|mount| {
            !holds_data(&mount.destination, &log_dirs) && mount.destination != Path::new(DATA_VOLUME)
        })
        .collect_vec();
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
