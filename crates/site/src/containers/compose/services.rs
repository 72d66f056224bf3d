//! Edits the nodes' services in all Compose files, with what their containers report.

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_config::keys::LISTENERS;
use kraft_bridge_config::legacy::{DEFAULT_LISTENER, with_old_addresses};
use kraft_bridge_config::{Properties, View};
use kraft_bridge_plan::{Host, Program, Stage};
use serde_json::json;

use super::definition::{self, DEPENDENCY_KEYS, Launch};
use super::engine::Mount;
use super::files::ComposeFiles;
use super::{BUNDLE_MOUNT, broker_services, mounts, nested, secrets, service_name, temporary, zookeeper};
use crate::containers::json::{items, push};
use crate::containers::workload::CONFIG;
use crate::containers::{Cluster, Workload};

/// Records what a `down` would lose of any broker or ZooKeeper server. A service that would lose nothing is not
/// edited, because the next `up` would recreate it.
pub(super) fn pin(cluster: &Cluster<'_>, files: &mut ComposeFiles<'_>) -> anyhow::Result<()> {
    let project = files.project;
    let mut services = broker_services(cluster);
    services.extend(project.zookeepers.keys().map(String::as_str));
    services.retain(|service| !files.is_managed(service) && !files.is_handed_over(service));
    for container in project.containers_of(&services)? {
        let service = container.service();
        let mut mounts = project.engine.used_mounts(&container);
        let declared = definition::volume_names(&files.documents).collect_vec();
        mounts.retain(|mount| mount.is_anonymous() && !declared.contains(&mount.name.as_str()));
        let (mut hostname, mut log_dirs) = (None, Vec::new());
        if let Some((id, _)) = cluster
            .deployment
            .brokers
            .iter()
            .find(|(_, broker)| broker.name == service)
        {
            log_dirs = cluster.log_dirs(*id);
            let config = cluster.original_workload(*id)?.config;
            let is_advertised = |name: &str| cluster.plan.manifest.brokers().any(|node| *node.host == *name);
            hostname = (container.generated_hostname())
                .filter(|name| is_advertised(name) || String::from_utf8_lossy(&config).contains(name));
        } else if mounts.is_empty() || project.engine.has_zookeeper_data_in_layer(&container)? {
            continue;
        }
        for mount in &mounts {
            let key = volume_key(files, service, mount, &log_dirs)?;
            files
                .defining(service)
                .for_each(|document| definition::pin_volume(document, service, mount, &key));
        }
        if let Some(hostname) = hostname {
            files
                .parts_mut(service)
                .for_each(|part| part["hostname"] = json!(hostname));
        }
    }
    Ok(())
}

/// Returns the key for an anonymous volume of a service. The hand-over can copy it to the volume of that key.
fn volume_key(
    files: &ComposeFiles<'_>,
    service: &str,
    mount: &Mount,
    log_dirs: &[PathBuf],
) -> anyhow::Result<String> {
    let (project, directory) = (files.project, mount.destination.file_name().unwrap_or_default());
    let purpose = if definition::holds_data(&mount.destination, log_dirs) {
        "data".to_owned()
    } else {
        directory
            .to_string_lossy()
            .replace(|char: char| !char.is_ascii_alphanumeric(), "-")
    };
    let existing = project.engine.run(&["volume", "ls", "--quiet"])?;
    let is_free = |key: &String| {
        files
            .documents
            .iter()
            .all(|document| document["volumes"].get(key).is_none())
            && !existing
                .lines()
                .contains(format!("{}_{key}", project.name).as_str())
    };
    let numbered = (2..u32::MAX).map(|number| format!("{service}-{purpose}-{number}"));
    let mut keys = [format!("{service}-{purpose}")].into_iter().chain(numbered);
    keys.find(is_free).context("the project has too many volumes")
}

/// Stores a workload's secrets, and edits its service to run it.
pub(super) fn manage(
    cluster: &Cluster<'_>,
    files: &mut ComposeFiles<'_>,
    workload: &Workload,
) -> anyhow::Result<()> {
    let project = files.project;
    let service = &service_name(cluster, workload.node)?;
    if files.is_handed_over(service) {
        files.parts_mut(service).for_each(mounts::remove_ordinary);
        nested::move_back(files.parts_mut(service).collect());
    } else if !files.is_managed(service) {
        take_over(cluster, files, workload)?;
    }
    let needs_bundle = workload.program == Program::KraftBridge;
    if needs_bundle {
        temporary::install_bundle(project, &workload.image)?;
    }
    let command = workload.command(Path::new(CONFIG), Path::new(BUNDLE_MOUNT));
    let has_check = files.parts(service).any(|part| part["healthcheck"].is_object());
    let launch = Launch {
        image: &workload.image,
        user: &workload.user,
        command: secrets::with_variables().into_iter().chain(command).collect(),
        mounts: project.store(service, workload)?,
        needs_bundle,
        listener: has_check
            .then(|| {
                first_listener(
                    &workload.config,
                    cluster
                        .plan
                        .view
                        .of_node(workload.node)
                        .as_ref()
                        .unwrap_or(&cluster.plan.view),
                )
            })
            .transpose()?,
    };
    // A return to ZooKeeper needs the dependencies that the final stage has dropped.
    if workload.stage != Stage::Final
        && let Some(saved) = project.saved(service)?
    {
        files.edit_from(&saved, service, |part, own| {
            definition::copy_keys(part, own, &DEPENDENCY_KEYS);
        });
    }
    let (brokers, ensemble) = (broker_services(cluster), zookeeper::ensemble(cluster, files)?);
    for document in files.defining(service) {
        definition::manage(document, service, &launch);
        let part = &mut document["services"][service];
        // A combined node cannot become healthy before its peers have started.
        definition::retain(part, "depends_on", |name| {
            !brokers.iter().any(|broker| name == broker)
        });
        if workload.stage == Stage::Final {
            definition::detach(part, &ensemble);
        }
    }
    Ok(())
}

/// Adds a controller's service, or saves a broker's and writes down what it got from Docker and from its image.
fn take_over(cluster: &Cluster<'_>, files: &mut ComposeFiles<'_>, workload: &Workload) -> anyhow::Result<()> {
    let project = files.project;
    let (service, broker) = (
        &service_name(cluster, workload.node)?,
        cluster.template(workload.node),
    );
    ensure!(
        files.defines(&broker.name),
        "the Compose files no longer define service {}; restore it",
        broker.name
    );
    if workload.is_broker {
        files.save(service)?;
        let container = project.broker_container(cluster, service)?;
        for part in files.parts_mut(service) {
            if let Some(hostname) = container
                .generated_hostname()
                .filter(|_| part["hostname"].is_null())
            {
                part["hostname"] = json!(hostname);
            }
            if container.config["Healthcheck"].is_object() {
                part["healthcheck"] = json!({});
            }
        }
    } else {
        ensure!(
            !files.defines(service),
            "service {service} is not a controller of this plan; rename it"
        );
        temporary::controller_mount(project, service, workload)?;
        for document in files.defining(&broker.name) {
            definition::add_controller(document, service, &broker.name, &broker.log_dirs);
        }
    }
    // Compose joins the lists of all files, and rejects duplicates.
    for group in workload.user.supplementary_groups() {
        let is_listed = files
            .parts(service)
            .flat_map(|part| items(&part["group_add"]))
            .any(|it| *it == group || it.as_str() == Some(&group.to_string()));
        if !is_listed && let Some(part) = files.parts_mut(service).next() {
            push(&mut part["group_add"], json!(group.to_string()));
        }
    }
    Ok(())
}

/// Returns the local address of the first listener. A combined node's controller listener follows those of the broker.
fn first_listener(config: &[u8], view: &View) -> anyhow::Result<(Host, u16)> {
    let properties = Properties::decode(Path::new(secrets::PROPERTIES), config)?.resolved(view);
    let properties = with_old_addresses(&properties);
    let listeners = properties.non_empty(LISTENERS).unwrap_or(DEFAULT_LISTENER);
    let address = |listener: &str| {
        let (host, port) = listener.split_once("://")?.1.rsplit_once(':')?;
        let host = match host.trim_matches(['[', ']']) {
            "" | "0.0.0.0" | "::" => "localhost",
            host => host,
        };
        Some((host.parse().ok()?, port.trim().parse().ok()?))
    };
    let first = listeners.split(',').find_map(address);
    first.with_context(|| format!("listeners={listeners} has no address for the health check"))
}
