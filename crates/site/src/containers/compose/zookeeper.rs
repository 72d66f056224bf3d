//! Removes ZooKeeper from the Compose files after a migration, and restores it for a revert.

use std::path::Path;

use anyhow::Context;
use itertools::Itertools;
use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::ZOOKEEPER_CONNECT;
use kraft_bridge_diagnostics::{Code, Finding};
use serde_json::{Value, json};

use super::definition::{self, DEPENDENCY_KEYS, services};
use super::files::{ComposeFiles, WriteOrder};
use super::services::pin;
use super::{Project, secrets};
use crate::containers::Cluster;
use crate::containers::json::entries;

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
    for service in named_in(&text) {
        text.extend(files.parts(service).map(|part| part["environment"].to_string()));
    }
    Ok(named_in(&text))
}

/// Removes the ensemble from the files. Its containers keep running, because other services may still need them.
pub(super) fn remove(project: &Project, cluster: &Cluster<'_>) -> anyhow::Result<Vec<Finding>> {
    let mut files = project.read()?;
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
    let names = project.zookeepers.values().flatten().cloned().collect_vec();
    let mut findings = Vec::new();
    for (name, service) in entries(&project.resolve(&project.files)?["services"]) {
        let keys = references(service, &names);
        if ensemble.contains(&name.as_str()) || keys.is_empty() {
            continue;
        }
        findings.push(Code::ZookeeperStillReferenced.at(
            format!("service {name}"),
            format!("ZooKeeper appears in {}", keys.join(", ")),
        ));
        if keys.contains(&"healthcheck") {
            files
                .documents
                .iter_mut()
                .for_each(|document| ignore_health(document, name));
        }
    }
    files.remove_services(&ensemble);
    files.write(WriteOrder::OverrideFirst)?;
    for container in project
        .containers()?
        .iter()
        .filter(|it| project.zookeepers.contains_key(it.service()))
    {
        let service = container.service();
        let fix = if ensemble.contains(&service) {
            let command = project.advice("up -d --remove-orphans");
            format!("once no service needs it, run `{command}`, which keeps its volumes")
        } else {
            "zookeeper.connect did not name it; remove it once no service needs it".to_owned()
        };
        let finding = Code::ZookeeperStillReferenced
            .at(format!("service {service}"), "ZooKeeper's container still exists");
        findings.push(finding.with_advice("Kafka does not use it", fix));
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

/// Lets the dependents of a service start although its health check fails.
fn ignore_health(document: &mut Value, name: &str) {
    for (_, service) in services(document) {
        if service["depends_on"][name]["condition"] == "service_healthy" {
            service["depends_on"][name]["condition"] = json!("service_started");
        }
    }
}

/// Returns the keys and variables of a resolved service that refer to ZooKeeper.
fn references<'a>(service: &'a Value, hosts: &[String]) -> Vec<&'a str> {
    let commands = ["command", "entrypoint", "healthcheck"].map(|key| (key, &service[key]));
    let variables = entries(&service["environment"]).map(|(key, value)| (key.as_str(), value));
    let refers = |(key, value): &(&str, &Value)| {
        let text = value.to_string().replace("\\n", " ");
        key.contains("ZOOKEEPER") || text.contains("--zookeeper ") || mentions(&text, hosts)
    };
    commands
        .into_iter()
        .chain(variables)
        .filter(refers)
        .map(|(key, _)| key)
        .collect()
}

fn mentions(text: &str, names: &[String]) -> bool {
    let mut words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c));
    words.any(|word| names.iter().any(|name| name == word))
}

#[cfg(test)]
mod tests {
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
            "healthcheck": {"test": ["CMD", "nc", "zk", "2181"]},
            "environment": {"HOSTS": "a:1,zk:2181", "OTHER": "solr-zk:2181"},
        });
        assert_eq!(references(&service, &["zk".to_owned()]), ["healthcheck", "HOSTS"]);
    }
}
