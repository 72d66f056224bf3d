//! Stops and starts nodes: first in the Compose files, then in the engine.

use std::path::PathBuf;

use anyhow::ensure;
use itertools::Itertools;
use kraft_bridge_observe::journal::open_for_append;
use kraft_bridge_plan::Stage;
use kraft_bridge_protocol::NodeId;

use super::engine::Container;
use super::files::WriteOrder;
use super::services::{manage, pin};
use super::volumes::OldVolume;
use super::{Project, as_strs, controller_services, definition, hand_over, service_names};
use crate::containers::exec::output;
use crate::containers::workload::FIND_KAFKA;
use crate::containers::{Cluster, Workload};
use crate::files::copied_data;
use crate::process::concurrently;

/// The exit status after SIGKILL.
const KILLED: i64 = 137;

/// Stops a JVM that is not the container's first process, which may not pass on the signal or wait for the JVM.
const STOP_JVM: &str =
    "[ $kafka = 1 ] || { kill $kafka && while [ -e /proc/$kafka/exe ]; do sleep 1; done; }";

pub(super) fn stop(project: &Project, cluster: &Cluster<'_>, nodes: &[NodeId]) -> anyhow::Result<()> {
    let names = service_names(cluster, nodes.iter().copied())?;
    let (mut services, mut files) = (as_strs(&names), project.edit(cluster)?);
    pin(cluster, &mut files)?;
    for (node, service) in nodes.iter().zip(&services) {
        if !files.parts(service).all(definition::is_managed) && !files.is_handed_over(service) {
            manage(cluster, &mut files, &cluster.original_workload(*node)?)?;
        }
        files.parts_mut(service).for_each(definition::hold);
    }
    let mut containers = project.containers_of(&services)?;
    containers.retain(|container| !container.is_held());
    services.retain(|service| files.defines(service));
    files.write(WriteOrder::OverrideFirst)?;
    let results = concurrently(&containers, |container| shut_down(project, cluster, container));
    let problems: Vec<String> = results.into_iter().flatten_ok().try_collect()?;
    // `docker compose start` would run the old containers again.
    project.up(cluster, "--detach", &services)?;
    ensure!(problems.is_empty(), "{}", problems.join("\n"));
    Ok(())
}

/// Stops a container. Returns a description if the shutdown was not clean.
fn shut_down(
    project: &Project,
    cluster: &Cluster<'_>,
    container: &Container,
) -> anyhow::Result<Option<String>> {
    let (engine, id) = (&project.engine, container.id.as_str());
    engine.run(&["update", "--restart=no", id])?;
    if container.is_running()
        && !container.is_managed()
        && let Err(error) = output(
            engine.command(&["exec", id, "sh", "-c", &format!("{FIND_KAFKA}; {STOP_JVM}")]),
            cluster.timeout,
        )
    {
        // This is normal: the script ends with the container. `docker stop` covers the other cases.
        tracing::debug!(%error, "The script that stops the JVM did not finish");
    }
    engine.stop(container, cluster.timeout)?;
    let seconds = cluster.timeout.as_secs();
    let is_killed = project
        .containers()?
        .iter()
        .any(|it| it.id == id && it.state.exit_code == KILLED);
    Ok((container.is_running() && is_killed).then(|| {
        format!(
            "service {} was killed (status {KILLED}): it ran out of memory, or did not stop within {seconds} s \
             (--hook-timeout). Run the command again to continue after this unclean shutdown. Its log ends with:\n{}",
            container.service(),
            engine.last_log_lines(container)
        )
    }))
}

pub(super) fn start(project: &Project, cluster: &Cluster<'_>, workloads: &[Workload]) -> anyhow::Result<()> {
    let names = service_names(cluster, workloads.iter().map(|workload| workload.node))?;
    let (services, mut files, mut copied) = (as_strs(&names), project.edit(cluster)?, Vec::new());
    pin(cluster, &mut files)?;
    for (workload, service) in workloads.iter().zip(&services) {
        project.engine.image(&workload.image)?;
        let is_handed_over = files.is_handed_over(service);
        if cluster.starts_ordinarily(workload, is_handed_over) {
            // An interrupted step may have written only one of several files.
            if is_handed_over && !files.is_managed(service) {
                files.parts_mut(service).for_each(definition::resume);
            } else {
                for volume in OldVolume::of(project, cluster, workload.node)? {
                    volume.copy(&files)?;
                    open_for_append(&copied_data(cluster.plan, workload.node))?;
                    copied.push(volume);
                }
                // This ends the hold of the health check.
                manage(cluster, &mut files, workload)?;
                hand_over::apply(cluster, &mut files, workload.node)?;
            }
            continue;
        }
        if is_handed_over {
            manage(cluster, &mut files, workload)?;
        } else if workload.is_original && !files.is_managed(service) {
            continue;
        }
        match project.saved(service)? {
            Some(saved) if workload.is_original && !project.already_managed.contains(*service) => {
                let named =
                    Vec::from_iter(cluster.template(workload.node).files.keys().map(PathBuf::as_path));
                files.edit_from(&saved, service, |part, own| {
                    definition::release(part, own, &workload.image, &named);
                });
            }
            _ => manage(cluster, &mut files, workload)?,
        }
    }
    let controllers = service_names(cluster, cluster.plan.manifest.controllers().map(|node| node.id))?;
    let controllers = as_strs(&controllers);
    for (workload, service) in workloads.iter().zip(&services) {
        if !controllers.contains(service)
            && matches!(workload.stage, Stage::Migration | Stage::Kraft | Stage::Final)
        {
            files
                .defining(service)
                .for_each(|document| definition::depend_on(document, service, &controllers));
        }
    }
    files.write(WriteOrder::BaseFirst)?;
    copied.iter().try_for_each(OldVolume::mark_outdated)?;
    for container in project
        .containers_of(&services)?
        .iter()
        .filter(|it| it.failure().is_some())
    {
        // The next start resets the count of restarts, which would be taken for a new failure.
        project.engine.stop(container, cluster.timeout)?;
    }
    project.up(cluster, "--detach", &services)
}

/// Removes the dedicated controllers, which are held. Their volumes remain.
pub(super) fn remove_controllers(project: &Project, cluster: &Cluster<'_>) -> anyhow::Result<()> {
    let (services, mut files) = (controller_services(cluster)?, project.read()?);
    for service in &services {
        if files.is_managed(service) || files.is_handed_over(service) {
            files
                .defining(service)
                .for_each(|document| definition::remove_controller(document, service));
        }
    }
    files.write(WriteOrder::OverrideFirst)?;
    for container in project.containers_of(&as_strs(&services))? {
        if container.is_managed() || container.is_held() {
            project.engine.run(&["rm", "--force", &container.id])?;
        }
    }
    Ok(())
}
