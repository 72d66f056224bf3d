//! A Docker Compose project.
//!
//! The user's Compose files are the only record of what each node runs, so `docker compose up` keeps the phase. A
//! *managed* service starts its program directly, from an immutable directory with its secrets. One edit of a file
//! therefore switches the image and the configuration together. The hand-over makes it *ordinary* again.

mod check;
mod credentials;
mod definition;
mod discover;
mod engine;
mod environment;
mod extends;
mod files;
mod hand_over;
mod idle;
mod lifecycle;
mod mounts;
mod nested;
mod ordinary;
mod password;
mod restore;
mod secrets;
mod services;
mod temporary;
mod text;
mod volumes;
mod zookeeper;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::Command;

use anyhow::Context;
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_files::atomic_file::replace_with_mode;
use kraft_bridge_files::private::FILE_MODE;
use kraft_bridge_plan::quoted;
use kraft_bridge_plan::sequencer::{NodeState, NodeStates, Task};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use serde::{Deserialize, Serialize};

pub use self::check::is_port_taken;
use self::engine::{Container, Engine};
pub(super) use self::password::READ as READ_PASSWORD;
use super::exec::output;
use super::{Broker, Candidate, Cluster, Deliverables, Platform, TaskContainer, Workload, backup};
use crate::ZookeeperUsers;
use crate::files::read_optional;

/// The directory of the secrets and saved definitions, in the project's directory.
const PRIVATE_DIRECTORY: &str = ".kraft-bridge";
/// The mount point of a managed service's properties file and variables.
const CONFIG_MOUNT: &str = "/etc/kraft-bridge";
/// The mount point of the bundle's volume.
const BUNDLE_MOUNT: &str = "/opt/kraft-bridge";

/// A project, with the options that its brokers were created with.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Project {
    engine: Engine,
    name: String,
    directory: PathBuf,
    files: Vec<PathBuf>,
    env_files: Vec<PathBuf>,
    /// The directory that receives the Compose files before their first change.
    originals: PathBuf,
    network: idle::Attachment,
    /// The services that run ZooKeeper, with their host names.
    zookeepers: BTreeMap<String, Vec<String>>,
    /// The brokers that an earlier plan left managed. Their saved definitions are outdated.
    already_managed: BTreeSet<String>,
}

impl Project {
    /// Returns `docker compose` with the project's options, for its files or for drafts of them.
    fn compose(&self, files: &[PathBuf]) -> Command {
        let mut command = self.engine.command(&["compose", "--project-name", &self.name]);
        command.arg("--project-directory").arg(&self.directory);
        for (option, paths) in [("--file", files), ("--env-file", &self.env_files)] {
            for path in paths {
                command.arg(option).arg(path);
            }
        }
        // Compose files often contain ${PWD}.
        command.current_dir(&self.directory).env("PWD", &self.directory);
        command
            .env("COMPOSE_IGNORE_ORPHANS", "true")
            .env("COMPOSE_REMOVE_ORPHANS", "false");
        command
    }

    /// Returns a `docker compose` command that the operator can run in the project's directory.
    fn advice(&self, arguments: &str) -> String {
        let relative = |path: &PathBuf| quoted(path.strip_prefix(&self.directory).unwrap_or(path));
        let mut words = vec!["docker compose".to_owned()];
        if !self.directory.ends_with(&self.name) {
            words.push(format!("-p {}", self.name));
        }
        words.extend(self.files.iter().map(|it| format!("-f {}", relative(it))));
        words.extend(
            self.env_files
                .iter()
                .map(|it| format!("--env-file {}", relative(it))),
        );
        format!("{} {arguments}", words.join(" "))
    }

    /// Makes the containers of `services`, and no others, match the files.
    fn up(&self, cluster: &Cluster<'_>, option: &str, services: &[&str]) -> anyhow::Result<()> {
        if !services.is_empty() {
            let mut command = self.compose(&self.files);
            command
                .args(["up", "--no-deps", "--no-build", option])
                .args(services);
            output(command, cluster.timeout)?;
        }
        Ok(())
    }

    fn containers(&self) -> anyhow::Result<Vec<Container>> {
        self.engine.containers(&format!("project={}", self.name))
    }

    /// Returns the containers of `services`. An interrupted `up` can leave two for a service.
    fn containers_of(&self, services: &[&str]) -> anyhow::Result<Vec<Container>> {
        let mut containers = self.containers()?;
        containers.retain(|container| services.contains(&container.service()));
        Ok(containers)
    }

    fn container(&self, service: &str) -> anyhow::Result<Option<Container>> {
        Ok(self
            .containers_of(&[service])?
            .into_iter()
            .max_by_key(Container::is_running))
    }

    /// Returns a broker's container. After a `down`, it creates one without starting it.
    fn broker_container(&self, cluster: &Cluster<'_>, service: &str) -> anyhow::Result<Container> {
        if let Some(container) = self.container(service)? {
            return Ok(container);
        }
        self.up(cluster, "--no-start", &[service])?;
        self.container(service)?
            .with_context(|| format!("service {service} has no container; set its number of replicas to 1"))
    }
}

/// Returns the name of a node's service. That of a dedicated controller is its host name, unless all nodes share one.
fn service_name(cluster: &Cluster<'_>, id: NodeId) -> anyhow::Result<String> {
    if let Some(broker) = cluster.deployment.brokers.get(&id) {
        return Ok(broker.name.clone());
    }
    if cluster.platform().has_host_network() {
        return Ok(controller_name(id));
    }
    let endpoint = cluster
        .plan
        .manifest
        .node(id)
        .and_then(|node| node.controller.as_ref());
    let endpoint =
        endpoint.with_context(|| format!("node {id} has no service; run `kraft-bridge plan --refresh`"))?;
    Ok(endpoint.host.clone())
}

/// Returns the default name of a dedicated controller's service.
fn controller_name(id: NodeId) -> String {
    format!("controller-{id}")
}

fn service_names(
    cluster: &Cluster<'_>,
    ids: impl IntoIterator<Item = NodeId>,
) -> anyhow::Result<Vec<String>> {
    ids.into_iter().map(|id| service_name(cluster, id)).collect()
}

fn as_strs(names: &[String]) -> Vec<&str> {
    names.iter().map(String::as_str).collect()
}

fn broker_services<'a>(cluster: &Cluster<'a>) -> Vec<&'a str> {
    cluster
        .deployment
        .brokers
        .values()
        .map(|broker| broker.name.as_str())
        .collect()
}

fn controller_services(cluster: &Cluster<'_>) -> anyhow::Result<Vec<String>> {
    let dedicated = cluster
        .plan
        .manifest
        .controllers()
        .filter(|node| node.broker.is_none());
    service_names(cluster, dedicated.map(|node| node.id))
}

impl Platform for Project {
    fn has_one_clock(&self) -> bool {
        true
    }

    fn has_host_network(&self) -> bool {
        self.network.is_host()
    }

    fn candidates(&self) -> anyhow::Result<Vec<Candidate>> {
        discover::candidates(self)
    }

    fn controllers(
        &self,
        ids: &[NodeId],
        port: u16,
        brokers: &BTreeMap<NodeId, Broker>,
    ) -> anyhow::Result<BTreeMap<NodeId, Endpoint>> {
        let host = |id: &NodeId| match brokers.get(id) {
            _ if self.has_host_network() => "localhost".to_owned(),
            Some(broker) => broker.name.clone(),
            None => controller_name(*id),
        };
        Ok(ids
            .iter()
            .map(|id| (*id, Endpoint { host: host(id), port }))
            .collect())
    }

    fn check(&self, cluster: &Cluster<'_>) -> anyhow::Result<Vec<Finding>> {
        check::check(self, cluster)
    }

    fn gateway(&self, image: &str) -> anyhow::Result<TaskContainer> {
        temporary::gateway(self, image)
    }

    fn trial(&self, cluster: &Cluster<'_>, workload: &Workload) -> anyhow::Result<TaskContainer> {
        temporary::trial(self, cluster, workload)
    }

    fn task_container(&self, cluster: &Cluster<'_>, node: NodeId, _: Task) -> anyhow::Result<TaskContainer> {
        temporary::for_task(self, cluster, node)
    }

    fn write_backup(&self, content: &[u8]) -> anyhow::Result<()> {
        let path = self.private_directory()?.join(backup::FILE);
        Ok(replace_with_mode(&path, content, FILE_MODE)?)
    }

    fn read_backup(&self) -> anyhow::Result<Option<Vec<u8>>> {
        Ok(read_optional(&self.private_directory()?.join(backup::FILE))?)
    }

    fn overwritten(&self) -> anyhow::Result<Vec<String>> {
        let last = self.last_written()?;
        let services = restore::overwritten(&self.read()?.documents, &last);
        Ok(services.into_iter().map(str::to_owned).collect())
    }

    fn restore_definitions(&self, cluster: &Cluster<'_>) -> anyhow::Result<()> {
        restore::restore(self, cluster)
    }

    fn stop(&self, cluster: &Cluster<'_>, nodes: &[NodeId]) -> anyhow::Result<()> {
        lifecycle::stop(self, cluster, nodes)
    }

    fn held(&self) -> anyhow::Result<Vec<String>> {
        let held = self.containers()?.into_iter().filter(Container::is_held);
        Ok(held.map(|it| it.service().to_owned()).collect())
    }

    fn start(&self, cluster: &Cluster<'_>, workloads: &[Workload]) -> anyhow::Result<()> {
        lifecycle::start(self, cluster, workloads)
    }

    fn states(&self, cluster: &Cluster<'_>) -> anyhow::Result<NodeStates> {
        let (containers, mut states) = (self.containers()?, NodeStates::new());
        for node in &cluster.plan.manifest.nodes {
            let service = service_name(cluster, node.id)?;
            let own = containers.iter().filter(|it| it.service() == service);
            let state = match own.max_by_key(|it| it.is_running()).map(|it| (it, it.failure())) {
                Some((container, _)) if container.is_held() => NodeState::Held,
                Some((container, Some(failure))) => {
                    let log = self.engine.last_log_lines(container);
                    NodeState::Exited(format!("service {service} {failure}. Its log ends with:\n{log}"))
                }
                Some((container, _)) if container.is_handed_over() => NodeState::HandedOver,
                _ => NodeState::Running,
            };
            states.insert(node.id, state);
        }
        Ok(states)
    }

    fn restore_zookeeper(&self, cluster: &Cluster<'_>) -> anyhow::Result<()> {
        hand_over::copy_originals(
            &hand_over::originals(cluster),
            &self.private_directory()?,
            &self.originals,
        )?;
        zookeeper::restore(self, cluster)
    }

    fn try_hand_over(
        &self,
        cluster: &Cluster<'_>,
        nodes: &[NodeId],
    ) -> anyhow::Result<(String, Vec<Finding>)> {
        hand_over::try_all(self, cluster, nodes)
    }

    fn finish(&self, cluster: &Cluster<'_>, users: ZookeeperUsers) -> anyhow::Result<Deliverables> {
        let uses_zookeeper = users == ZookeeperUsers::Kafka;
        let findings = if uses_zookeeper {
            lifecycle::remove_controllers(self, cluster)?;
            Vec::new()
        } else {
            zookeeper::remove(self, cluster, users == ZookeeperUsers::Others)?
        };
        let files = self.read()?;
        let mut deliverables = Deliverables {
            public: self.files.clone(),
            settings: definition::config_directories(&files.documents, &self.directory),
            originals: Some(self.originals.clone()),
            findings,
            ..Deliverables::default()
        };
        if !deliverables.settings.is_empty() {
            deliverables.secret.push(self.directory.join(PRIVATE_DIRECTORY));
        }
        let secrets = ordinary::SECRETS_DIRECTORY;
        if files.texts.iter().any(|it| it.contains(secrets)) {
            deliverables.next.push(format!(
                "back up {secrets}: the nodes need its secrets, and Git tracks only its examples"
            ));
        }
        if !uses_zookeeper && deliverables.settings.is_empty() {
            hand_over::copy_originals(
                &self.private_directory()?,
                &hand_over::originals(cluster),
                &self.originals,
            )?;
            deliverables.next.push(format!(
                "Kafka no longer needs {PRIVATE_DIRECTORY}; delete it when you delete the plan"
            ));
        }
        Ok(deliverables)
    }
}
