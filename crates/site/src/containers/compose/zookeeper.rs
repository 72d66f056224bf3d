//! Removes ZooKeeper from the Compose files after a migration unless it has other users, and restores it for a revert.

use std::path::Path;

use anyhow::Context;
use itertools::Itertools;
use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::ZOOKEEPER_CONNECT;
use kraft_bridge_diagnostics::{Code, Finding};
use serde_json::Value;

use super::definition::{self, DEPENDENCY_KEYS, services, source};
use super::files::{ComposeFiles, WriteOrder};
use super::services::pin;
use super::{Project, broker_services, mounts, secrets, service_names};
use crate::containers::Cluster;
use crate::containers::json::{entries, items};

/// The first step of the advice for a server that stays.
const REMOVAL: &str = "remove it from the Compose file, and ";

/// Returns the ZooKeeper services in the brokers' `zookeeper.connect`, and their peers. Others may serve another
/// application.
pub(super) fn ensemble<'a>(cluster: &Cluster<'_>, files: &ComposeFiles<'a>) -> anyhow::Result<Vec<&'a str>> {
    let project = files.project;
    let named_in = |text: &str| {
        let servers = project
            .zookeepers
            .iter()
            .filter(|(_, names)| mentions(text, names));
        servers.map(|(service, _)| service.as_str()).collect_vec()
    };
    let mut text = String::new();
    for id in cluster.deployment.brokers.keys() {
        let config = cluster.original_workload(*id)?.config;
        let properties =
            Properties::decode(Path::new(secrets::PROPERTIES), &config)?.resolved(&cluster.plan.view);
        text.extend([properties.get(ZOOKEEPER_CONNECT).unwrap_or_default(), " "]);
    }
    // With an address of the host in `zookeeper.connect`, only the dependencies name the servers.
    if named_in(&text).is_empty() {
        for broker in broker_services(cluster) {
            let documents = files.before_migration(broker)?;
            text.extend(
                documents
                    .iter()
                    .map(|document| document["services"][broker]["depends_on"].to_string()),
            );
        }
    }
    for service in named_in(&text) {
        text.extend(files.parts(service).map(|part| part["environment"].to_string()));
    }
    Ok(named_in(&text))
}

/// Removes the ensemble from the files, unless anything else uses it. `has_sessions` is true if an application is
/// connected. The containers keep running.
pub(super) fn remove(
    project: &Project,
    cluster: &Cluster<'_>,
    has_sessions: bool,
) -> anyhow::Result<Vec<Finding>> {
    let mut files = project.edit(cluster)?;
    pin(cluster, &mut files)?;
    let ensemble = ensemble(cluster, &files)?;
    for service in &ensemble {
        // After an interrupted removal, the files have only a part of the definition.
        if project
            .saved(service)?
            .is_none_or(|saved| count_parts(&saved, service) <= files.parts(service).count())
        {
            files.save(service)?;
        }
    }
    let mut findings = retire(cluster, &mut files, has_sessions)?;
    let command = project.advice("up -d --remove-orphans");
    let servers = Vec::from_iter(project.zookeepers.keys().map(String::as_str));
    for container in project.containers_of(&servers)? {
        let service = container.service();
        let (problem, first_step) = match (files.defines(service), ensemble.contains(&service)) {
            (false, _) => ("ZooKeeper's container still exists", ""),
            (true, true) => (
                "it stays, because a service refers to it or an application is connected",
                REMOVAL,
            ),
            (true, false) => ("it stays, because zookeeper.connect did not name it", REMOVAL),
        };
        let fix = format!("once nothing needs it, {first_step}run `{command}`, which keeps its volumes");
        let finding = Code::ZookeeperStillReferenced.at(format!("service {service}"), problem);
        findings.push(finding.with_advice("Kafka does not use it", fix));
    }
    files.write(WriteOrder::OverrideFirst)?;
    Ok(findings)
}

/// Edits `files` as [`remove`] does. Returns a finding for each service that uses the ensemble.
pub(super) fn retire(
    cluster: &Cluster<'_>,
    files: &mut ComposeFiles<'_>,
    has_sessions: bool,
) -> anyhow::Result<Vec<Finding>> {
    let (project, ensemble) = (files.project, ensemble(cluster, files)?);
    let nodes = service_names(cluster, cluster.plan.manifest.nodes.iter().map(|node| node.id))?;
    let resolved = project.resolve(&project.files)?;
    let hosts = Vec::from_iter(
        ensemble
            .iter()
            .flat_map(|server| project.zookeepers[*server].clone()),
    );
    let mounts = ensemble
        .iter()
        .flat_map(|server| files.parts(server))
        .flat_map(|part| items(&part["volumes"]));
    let volumes = mounts.map(|mount| source(mount).to_owned()).collect_vec();
    let others = entries(&resolved["services"])
        .filter(|(name, _)| !nodes.contains(name) && !project.zookeepers.contains_key(*name));
    let findings = others.filter_map(|(name, service)| {
        let keys = references(service, &hosts, &volumes);
        let problem = format!("ZooKeeper appears in {}", keys.join(", "));
        (!keys.is_empty()).then(|| Code::ZookeeperStillReferenced.at(format!("service {name}"), problem))
    });
    let findings = findings.collect_vec();
    if findings.is_empty() && !has_sessions {
        for document in &mut files.documents {
            definition::remove_services(document, &ensemble);
        }
        for key in &volumes {
            definition::undeclare_unused(&mut files.documents, key);
        }
    }
    // A server that stays gets its own definition back, so that the next `up` does not restart it.
    let originals = files.originals()?;
    for (document, original) in files.documents.iter_mut().zip(originals) {
        for server in project.zookeepers.keys() {
            if document["services"][server].is_object() {
                mounts::unpin(document, server, &original["services"][server], &[]);
            }
        }
    }
    Ok(findings)
}

/// Returns the removed servers to the files, and starts those that are not running.
pub(super) fn restore(project: &Project, cluster: &Cluster<'_>) -> anyhow::Result<()> {
    let mut files = project.read()?;
    let mut servers = project.zookeepers.keys().map(String::as_str).collect_vec();
    for service in &servers {
        for (document, saved) in files
            .documents
            .iter_mut()
            .zip(project.saved(service)?.unwrap_or_default())
        {
            restore_service(document, &saved, service, &servers);
        }
    }
    let containers = project.containers()?;
    servers.retain(|service| {
        files.defines(service)
            && !containers
                .iter()
                .any(|it| it.service() == *service && it.is_running())
    });
    files.write(WriteOrder::BaseFirst)?;
    project.up(cluster, "--detach", &servers).context(
        "cannot start ZooKeeper; if one of its volumes was deleted, create an empty one with `docker volume create NAME`",
    )
}

fn count_parts(documents: &[Value], service: &str) -> usize {
    documents
        .iter()
        .filter(|document| document["services"][service].is_object())
        .count()
}

/// Restores a server with its volumes, and the dependencies of the services that were not edited since.
fn restore_service(document: &mut Value, saved: &Value, name: &str, servers: &[&str]) {
    let server = &saved["services"][name];
    if document.is_object() && server.is_object() && document["services"][name].is_null() {
        document["services"][name] = server.clone();
        for (key, volume) in entries(&saved["volumes"]) {
            if document["volumes"].get(key).is_none()
                && mentions(&server["volumes"].to_string(), std::slice::from_ref(key))
            {
                document["volumes"][key] = volume.clone();
            }
        }
    }
    for (name, service) in services(document) {
        let mut detached = saved["services"][name].clone();
        definition::detach(&mut detached, servers);
        if detached == *service {
            definition::copy_keys(service, &saved["services"][name], &DEPENDENCY_KEYS);
        }
    }
}

/// Returns the keys and variables of a resolved service that refer to ZooKeeper: to one of its `hosts`, which include the
/// names of its services, or to one of its `volumes`.
fn references<'a>(service: &'a Value, hosts: &[String], volumes: &[String]) -> Vec<&'a str> {
    let keys = ["command", "depends_on", "entrypoint", "healthcheck"].map(|key| (key, &service[key]));
    let variables = entries(&service["environment"]).map(|(key, value)| (key.as_str(), value));
    let refers = |(key, value): &(&str, &Value)| {
        let text = value.to_string().replace("\\n", " ");
        key.contains("ZOOKEEPER") || text.contains("--zookeeper ") || mentions(&text, hosts)
    };
    let shares_volume = items(&service["volumes"])
        .any(|mount| mount["type"] == "volume" && volumes.iter().any(|key| key == source(mount)));
    let found = keys
        .into_iter()
        .chain(variables)
        .filter(refers)
        .map(|(key, _)| key);
    found.chain(shares_volume.then_some("volumes")).collect()
}

fn mentions(text: &str, names: &[String]) -> bool {
    let mut words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c));
    words.any(|word| names.iter().any(|name| name == word))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn removal_is_reversible_even_without_the_declared_volume() {
        let saved = json!({"volumes": {"data": null}, "services": {
            "zk": {"volumes": ["data:/data"]},
            "ui": {"depends_on": {"zk": {}, "db": {}}, "links": ["zk:alias"]},
        }});
        let mut document = json!({"services": saved["services"]});
        definition::remove_services(&mut document, &["zk"]);
        assert_eq!(document["services"], json!({"ui": {"depends_on": {"db": {}}}}));
        restore_service(&mut document, &saved, "zk", &["zk"]);
        assert_eq!(document, saved);
    }

    #[test]
    fn references_match_whole_host_names() {
        let service = json!({
            "depends_on": {"zk": {"condition": "service_started"}},
            "healthcheck": {"test": ["CMD", "nc", "zk", "2181"]},
            "environment": {"HOSTS": "a:1,zk:2181", "OTHER": "solr-zk:2181"},
            "volumes": [{"type": "volume", "source": "data", "target": "/backup"}],
        });
        assert_eq!(
            references(&service, &["zk".to_owned()], &["data".to_owned()]),
            ["depends_on", "healthcheck", "HOSTS", "volumes"]
        );
    }
}
