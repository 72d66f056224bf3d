//! Finds a project, its brokers and its ZooKeeper servers among the running containers.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_node::kafka::process::is_main_class;

use super::definition::is_private;
use super::engine::{Container, Engine};
use super::idle::Attachment;
use super::{PRIVATE_DIRECTORY, Project, secrets};
use crate::containers::Candidate;
use crate::containers::json::{entries, strings};
use crate::containers::users::DeclaredUser;
use crate::containers::variables::Variables;

impl Project {
    /// Finds the project whose running brokers were created from `files`, and possibly from further files.
    pub fn open(files: &[PathBuf]) -> anyhow::Result<Project> {
        let engine = Engine::current()?;
        let (mut brokers, mut zookeepers) = (Vec::new(), Vec::new());
        for container in engine.containers(&format!("project={}", project_name(&engine, files)?))? {
            let processes = processes(&engine, &container)?;
            if runs_kafka(&processes) || container.is_held() {
                ensure!(
                    !runs_zookeeper(&processes),
                    "service {} runs both Kafka and ZooKeeper; move ZooKeeper to a service of its own",
                    container.service()
                );
                brokers.push(container);
            } else if runs_zookeeper(&processes) {
                zookeepers.push(container);
            }
        }
        // A container keeps its labels when a later `up` with more files does not change it.
        let broker = (brokers.iter().max_by_key(|broker| compose_files(broker).len())).context(
            "no container of the project runs Kafka; start the brokers with `docker compose up -d`",
        )?;
        let (name, directory) = (
            broker.label("project"),
            Path::new(broker.label("project.working_dir")),
        );
        let private = directory.join(PRIVATE_DIRECTORY).join(name);
        let names = ["originals".to_owned()]
            .into_iter()
            .chain((2..u32::MAX).map(|n| format!("originals-{n}")));
        let originals = names.map(|name| private.join(name)).find(|path| !path.exists());
        let managed = brokers.iter().filter(|broker| broker.is_managed());
        Ok(Project {
            engine,
            name: name.to_owned(),
            directory: directory.to_owned(),
            files: all_files(broker, &brokers, files)?,
            env_files: paths(broker, "project.environment_file"),
            originals: originals.context("too many saved originals")?,
            network: Attachment::new(&brokers),
            zookeepers: host_names(&zookeepers, &brokers),
            already_managed: managed.map(|broker| broker.service().to_owned()).collect(),
        })
    }
}

pub(super) fn candidates(project: &Project) -> anyhow::Result<Vec<Candidate>> {
    let (engine, resolved) = (&project.engine, project.resolve(&project.files)?);
    let mut candidates = Vec::new();
    for container in project.containers()? {
        if !runs_kafka(&processes(engine, &container)?) {
            continue;
        }
        let mut variables = secrets::variable_names(&container)?;
        variables.extend(
            entries(&resolved["services"][container.service()]["environment"]).map(|(name, _)| name.clone()),
        );
        let mut mounts = engine.used_mounts(&container);
        mounts.retain(|mount| mount.kind != "tmpfs" && !is_private(&mount.source));
        candidates.push(Candidate {
            name: container.service().to_owned(),
            image: engine.image_name(&container),
            exec: engine.exec(&container.id, &[]),
            user: DeclaredUser::of_container(&container.image, &container.config, &container.host_config),
            variables,
            values: declared_values(&container),
            anonymous_volumes: Vec::from_iter(
                mounts
                    .iter()
                    .filter(|mount| mount.is_anonymous())
                    .map(|mount| mount.destination.clone()),
            ),
            has_host_network: project.network.is_host(),
            volumes: mounts.into_iter().map(|mount| mount.destination).collect(),
            placement: Vec::new(),
            // A rollback starts such a service from that definition.
            is_rolled_back: false,
        });
    }
    Ok(candidates)
}

/// Returns the variables of a container's definition and image. After a hand-over, some are from a broker's report.
fn declared_values(container: &Container) -> Variables {
    if container.is_handed_over() {
        return Variables::new();
    }
    let pairs = strings(&container.config["Env"]).filter_map(|entry| entry.split_once('='));
    pairs
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

fn project_name(engine: &Engine, files: &[PathBuf]) -> anyhow::Result<String> {
    let given = canonical(files)?;
    // The files of unrelated projects may be gone.
    let is_given = |path: &PathBuf| fs::canonicalize(path).is_ok_and(|path| given.contains(&path));
    let mut containers = engine.containers("project")?;
    containers.retain(|container| container.is_running() && compose_files(container).iter().any(is_given));
    let names: Vec<&str> = containers
        .iter()
        .map(|it| it.label("project"))
        .sorted()
        .dedup()
        .collect();
    let files = files.iter().map(|file| file.display()).join(", ");
    ensure!(
        names.len() < 2,
        "the projects {} all run from {files}, which the migration edits; give each project its own copy",
        names.join(", ")
    );
    names.first().map(|name| (*name).to_owned()).with_context(|| {
        format!("no running container was created from {files}; start the project, or pass the file that `docker compose ls` shows")
    })
}

/// Returns the files of `broker`, followed by those that only the other brokers or the command line have.
fn all_files(broker: &Container, brokers: &[Container], given: &[PathBuf]) -> anyhow::Result<Vec<PathBuf>> {
    let labelled = [broker].into_iter().chain(brokers).flat_map(compose_files);
    let files = canonical(&labelled.chain(given.iter().cloned()).collect_vec())
        .context("a Compose file of the running brokers is missing; restore it")?;
    Ok(files.into_iter().unique().collect())
}

fn canonical(files: &[PathBuf]) -> Result<Vec<PathBuf>, FileError> {
    files
        .iter()
        .map(|file| fs::canonicalize(file).map_err(FileError::at(file, "open")))
        .collect()
}

fn compose_files(container: &Container) -> Vec<PathBuf> {
    paths(container, "project.config_files")
}

fn paths(container: &Container, label: &str) -> Vec<PathBuf> {
    let directory = Path::new(container.label("project.working_dir"));
    container
        .label(label)
        .split_terminator(',')
        .map(|path| directory.join(path))
        .collect()
}

/// Returns the names of each server, including the aliases in the brokers' `links`.
fn host_names(servers: &[Container], brokers: &[Container]) -> BTreeMap<String, Vec<String>> {
    let links = brokers
        .iter()
        .flat_map(|broker| broker.networks().into_values())
        .concat();
    let entry = |server: &Container| {
        let mut names = server.names();
        for (target, alias) in links.iter().filter_map(|link| link.split_once(':')) {
            if names.iter().any(|name| name == target) {
                names.push(alias.to_owned());
            }
        }
        (server.service().to_owned(), names)
    };
    servers.iter().map(entry).collect()
}

/// Returns the command lines in a container. Unlike `docker exec`, this needs no tools in the image.
fn processes(engine: &Engine, container: &Container) -> anyhow::Result<String> {
    if container.is_running() {
        engine.run(&["top", &container.id])
    } else {
        Ok(String::new())
    }
}

fn runs_kafka(processes: &str) -> bool {
    processes.split_whitespace().any(is_main_class)
}

fn runs_zookeeper(processes: &str) -> bool {
    processes.contains(" org.apache.zookeeper.server.")
}
