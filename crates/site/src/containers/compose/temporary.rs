//! Temporary containers: the gateway, trials and node tasks.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use anyhow::{Context, ensure};
use itertools::Itertools;

use kraft_bridge_protocol::NodeId;

use super::definition::{BUNDLE_VOLUME, controller_volume, holds_data, is_private};
use super::engine::{Container, Mount};
use super::idle::{Attachment, create};
use super::{BUNDLE_MOUNT, Project, secrets, service_name};
use crate::containers::exec::{COMMAND_TIMEOUT, output};
use crate::containers::json::{entries, text};
use crate::containers::{CONTROLLER_VOLUME, Cluster, TaskContainer, Workload, bundle};

/// The options of a container that only works on volumes.
pub(super) const AS_ROOT: [&str; 2] = ["--user=0", "--network=none"];
/// The volumes that this process has prepared.
static PREPARED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

pub(super) fn gateway(project: &Project, image: &str) -> anyhow::Result<TaskContainer> {
    project.engine.image(image)?;
    install_bundle(project, image)?;
    let options = [bundle_option(project), "--cap-drop=ALL".to_owned()];
    create(project, image, &options, &project.network, &[]).with_context(|| {
        format!(
            "cannot join the network of project {}; if it is down, run `docker compose up -d`",
            project.name
        )
    })
}

pub(super) fn trial(
    project: &Project,
    cluster: &Cluster<'_>,
    workload: &Workload,
) -> anyhow::Result<TaskContainer> {
    let image = project.engine.image(&workload.image)?;
    let broker = cluster.template(workload.node);
    let container = project.broker_container(cluster, &broker.name)?;
    let mounts = inherited_mounts(project, cluster, workload, &container)?;
    let mut options = Vec::new();
    if workload.is_broker {
        for (path, _) in entries(&image["Config"]["Volumes"]) {
            ensure!(
                !broker
                    .log_dirs
                    .iter()
                    .any(|directory| hides(Path::new(path), directory, &mounts)),
                "the image {} declares a volume at {path}, which would hide the data of service {}; mount the data \
                 at exactly that path, or choose another --image",
                workload.image,
                broker.name
            );
        }
        options = privileges(&container);
        options.push(format!(
            "--read-only={}",
            container.host_config["ReadonlyRootfs"] == true
        ));
        let tmpfs = entries(&container.host_config["Tmpfs"]);
        options.extend(tmpfs.map(|(path, flags)| format!("--tmpfs={path}:{}", text(flags))));
    }
    options.extend(node_options(project, cluster, workload, mounts)?);
    create_for_node(project, &workload.image, &options, &project.network)
}

/// Returns true if an image's `volume` covers a log directory, and no mount takes precedence.
fn hides(volume: &Path, log_dir: &Path, mounts: &[Mount]) -> bool {
    let takes_precedence =
        |mount: &Mount| mount.destination.starts_with(volume) && log_dir.starts_with(&mount.destination);
    log_dir.starts_with(volume) && !mounts.iter().any(takes_precedence)
}

pub(super) fn for_task(
    project: &Project,
    cluster: &Cluster<'_>,
    node: NodeId,
) -> anyhow::Result<TaskContainer> {
    // Tasks read the final configuration in every phase.
    let workload = cluster.final_workload(node)?;
    let service = &service_name(cluster, node)?;
    let container = match project.container(service)? {
        Some(container) => container,
        None => project.broker_container(cluster, &cluster.template(node).name)?,
    };
    let is_own = container.service() == service;
    let mounts = if is_own {
        container.mounts.clone()
    } else {
        inherited_mounts(project, cluster, &workload, &container)?
    };
    let options = [
        node_options(project, cluster, &workload, mounts)?,
        privileges(&container),
    ]
    .concat();
    // A task ends with the container whose processes it shares, so one that writes must not depend on a held one.
    if is_own && container.is_running() && !container.is_held() {
        let shared = ["pid", "network"].map(|namespace| format!("--{namespace}=container:{}", container.id));
        let result = create_for_node(
            project,
            &container.image,
            &[&options[..], &shared].concat(),
            &Attachment::default(),
        );
        if result.is_ok()
            || project
                .container(service)?
                .is_some_and(|now| now.failure().is_none())
        {
            return result;
        }
    }
    create_for_node(project, &container.image, &options, &project.network)
}

/// Returns the options that decide which files and processes a container's user can access.
fn privileges(container: &Container) -> Vec<String> {
    let privileged = format!("--privileged={}", container.host_config["Privileged"] == true);
    [
        container.options("CapAdd", "cap-add"),
        container.options("CapDrop", "cap-drop"),
        vec![privileged],
    ]
    .concat()
}

/// Returns the mounts that a workload gets from its template's container, and a dedicated controller's volume.
fn inherited_mounts(
    project: &Project,
    cluster: &Cluster<'_>,
    workload: &Workload,
    template: &Container,
) -> anyhow::Result<Vec<Mount>> {
    let mut mounts = project.engine.used_mounts(template);
    mounts.retain(|mount| !is_private(&mount.source));
    if !workload.is_broker {
        mounts.retain(|mount| !holds_data(&mount.destination, &cluster.template(workload.node).log_dirs));
        mounts.push(controller_mount(
            project,
            &service_name(cluster, workload.node)?,
            workload,
        )?);
    }
    Ok(mounts)
}

/// Returns the options for a workload's user, for `mounts`, and for those of its files that they lack.
fn node_options(
    project: &Project,
    cluster: &Cluster<'_>,
    workload: &Workload,
    mut mounts: Vec<Mount>,
) -> anyhow::Result<Vec<String>> {
    mounts.retain(|mount| mount.destination != Path::new(BUNDLE_MOUNT));
    for (destination, source) in project.store(&service_name(cluster, workload.node)?, workload)? {
        let source = project.directory.join(source).display().to_string();
        mounts.push(Mount {
            kind: "bind".to_owned(),
            source,
            destination,
            ..Mount::default()
        });
    }
    let user = &workload.user;
    let mut options = vec![bundle_option(project), format!("--user={}", user.owner())];
    options.extend(user.groups.iter().map(|group| format!("--group-add={group}")));
    options.extend(
        mounts
            .iter()
            .unique_by(|mount| &mount.destination)
            .map(Mount::option),
    );
    Ok(options)
}

/// Creates a dedicated controller's volume if necessary, and gives it to the controller's user.
pub(super) fn controller_mount(
    project: &Project,
    service: &str,
    workload: &Workload,
) -> anyhow::Result<Mount> {
    let owner = workload.user.owner();
    prepare_volume(
        project,
        &controller_volume(service),
        CONTROLLER_VOLUME,
        |options| {
            let mut command = project.engine.command(&["run", "--rm", "--entrypoint=chown"]);
            command
                .args(options)
                .args([&workload.image, &owner, CONTROLLER_VOLUME]);
            output(command, COMMAND_TIMEOUT).map(drop)
        },
    )
}

pub(super) fn install_bundle(project: &Project, image: &str) -> anyhow::Result<()> {
    let install = |options: &[String]| {
        let container = create(project, image, options, &Attachment::default(), &[])?;
        bundle::install(&container.exec, &container.bundle)
    };
    prepare_volume(project, BUNDLE_VOLUME, BUNDLE_MOUNT, install).map(drop)
}

fn bundle_option(project: &Project) -> String {
    format!("--volume={}_{BUNDLE_VOLUME}:{BUNDLE_MOUNT}:ro", project.name)
}

/// Creates a volume as Compose would for `key`, unless it exists. Once in a process, calls `prepare` with the options
/// of a container that can write to it.
pub(super) fn prepare_volume(
    project: &Project,
    key: &str,
    destination: &str,
    prepare: impl FnOnce(&[String]) -> anyhow::Result<()>,
) -> anyhow::Result<Mount> {
    let mount = Mount {
        kind: "volume".to_owned(),
        name: format!("{}_{key}", project.name),
        destination: destination.into(),
        is_writable: true,
        ..Mount::default()
    };
    let mut prepared = PREPARED.lock().unwrap_or_else(PoisonError::into_inner);
    if !prepared.contains(&mount.name) {
        let label = |label: &str, value: &str| format!("--label=com.docker.compose.{label}={value}");
        project.engine.run(&[
            "volume",
            "create",
            &label("project", &project.name),
            &label("volume", key),
            &mount.name,
        ])?;
        prepare(&[&[mount.option()][..], &AS_ROOT.map(str::to_owned)].concat())?;
        prepared.insert(mount.name.clone());
    }
    Ok(mount)
}

fn create_for_node(
    project: &Project,
    image: &str,
    options: &[String],
    network: &Attachment,
) -> anyhow::Result<TaskContainer> {
    install_bundle(project, image)?;
    create(
        project,
        image,
        options,
        network,
        &secrets::with_variables().each_ref().map(String::as_str),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn volume_of_an_image_hides_only_mounts_above_it() {
        for (mounted, expected) in [("/a", true), ("/a/data", false), ("/a/data/logs", false)] {
            let mounts = [Mount {
                destination: mounted.into(),
                ..Mount::default()
            }];
            assert_eq!(
                hides(Path::new("/a/data"), Path::new("/a/data/logs"), &mounts),
                expected
            );
            assert!(!hides(Path::new("/b"), Path::new("/a/data/logs"), &mounts));
        }
    }
}
