//! Finds what would go wrong when the Compose files are edited and the containers are recreated.

mod container;
#[cfg(test)]
mod tests;

use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, TcpListener};

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use serde_json::Value;

use self::container::{differences, random_ports, upcoming_edits};
use super::engine::Container;
use super::files::ComposeFiles;
use super::{Project, broker_services, controller_name, definition, extends, service_name, zookeeper};
use crate::containers::Cluster;
use crate::containers::json::items;

const INLINE: &str =
    "write the whole definition into the Compose file; `docker compose config --no-interpolate` prints it";

pub(super) fn check(project: &Project, cluster: &Cluster<'_>) -> anyhow::Result<Vec<Finding>> {
    let (files, resolved, containers) = (
        project.read()?,
        project.resolve(&project.files)?,
        project.containers()?,
    );
    let mut findings = controllers(cluster, &files, &resolved, &containers);
    if project.network.is_host() {
        findings.extend(taken_ports(cluster, &files)?);
    }
    for (id, broker) in &cluster.deployment.brokers {
        let name = broker.name.as_str();
        let own = containers
            .iter()
            .filter(|it| it.service() == name && it.is_running())
            .collect_vec();
        findings.extend(features(
            name,
            &files.parts(name).collect_vec(),
            &resolved,
            own.len(),
            project.network.is_host(),
        ));
        findings.extend(files.parts(name).filter_map(|part| expanded(name, part)));
        let config = cluster.original_workload(*id)?.config;
        for container in own {
            findings.extend(differences(container, &resolved));
            findings.extend(random_ports(
                container,
                &resolved,
                &String::from_utf8_lossy(&config),
            ));
            if !files.is_managed(name) && !container.is_handed_over() {
                findings.extend(upcoming_edits(container, &resolved, &broker.log_dirs));
            }
        }
    }
    for container in containers
        .iter()
        .filter(|it| project.zookeepers.contains_key(it.service()))
    {
        let name = container.service();
        if resolved["services"][name].is_object() && !files.defines(name) {
            findings.push(unsupported(name, "it is defined through `include`", INLINE));
        }
        if project.engine.has_zookeeper_data_in_layer(container)? {
            let finding = at(
                Code::DataNotOnVolume,
                name,
                "ZooKeeper's data is in the container's writable layer",
            );
            findings.push(finding.with_severity(Severity::Warning).with_advice(
                "`docker compose down` would delete the cluster's metadata",
                "do not remove or recreate this container before the migration is finalized",
            ));
        }
    }
    findings.extend(try_edit(project, cluster, &files));
    Ok(findings)
}

/// Edits every broker and removes ZooKeeper, without writing the result.
fn try_edit(project: &Project, cluster: &Cluster<'_>, files: &ComposeFiles<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (path, text) in project.files.iter().zip(&files.texts) {
        let mut words = text
            .lines()
            .flat_map(|line| line.split_whitespace().take_while(|word| !word.starts_with('#')));
        if let Some(tag) = words.find(|word| ["!reset", "!override"].contains(word)) {
            let finding = Code::ComposeUnsupported.at_file(path, format!("an edit could lose the tag {tag}"));
            findings.push(
                finding.with_fix("remove the overridden value from the earlier file, and remove the tag"),
            );
        }
    }
    let edit = || {
        let mut files = project.edit(cluster)?;
        // Compose must read an expanded `extends` as before.
        if files.new_texts()? != files.texts {
            files.render()?;
        }
        for service in broker_services(cluster) {
            files.parts_mut(service).for_each(definition::hold);
        }
        zookeeper::retire(cluster, &mut files, false)?;
        files.render()
    };
    if let Err(error) = edit() {
        let problem = format!("cannot edit the brokers and remove ZooKeeper: {error:#}");
        findings.push(Code::ComposeUnsupported.at(format!("project {}", project.name), problem));
    }
    findings
}

/// Reports a broker whose first edit ends its connection to another file.
fn expanded(name: &str, part: &Value) -> Option<Finding> {
    let file = extends::base(part)?.0?;
    let problem = format!("`extends` is replaced by the definition from {file}, which is not edited");
    Some(at(Code::ComposeFeatureLost, name, problem))
}

/// Reports the features of a broker's definition that the edits or the temporary containers cannot reproduce.
fn features(
    name: &str,
    parts: &[&Value],
    resolved: &Value,
    running: usize,
    is_on_host: bool,
) -> Vec<Finding> {
    let service = &resolved["services"][name];
    let is_scaled = [&service["scale"], &service["deploy"]["replicas"]]
        .iter()
        .any(|count| count.as_u64().is_some_and(|count| count != 1));
    let is_copied = |kind: &&str| {
        items(&service[kind])
            .filter_map(|it| it["source"].as_str())
            .any(|source| resolved[kind][source]["file"].is_null())
    };
    let mut mounts = parts.iter().flat_map(|part| items(&part["volumes"]));
    let rules = [
        (
            parts.is_empty(),
            "the project's own files do not define it",
            INLINE,
        ),
        (
            is_scaled || running > 1,
            "it does not have exactly one replica",
            "define one service for each broker, with that broker's volumes and host name",
        ),
        (
            !service["network_mode"].is_null() && !is_on_host,
            "it sets `network_mode`, and not every broker uses the host's network",
            "attach it to a Compose network, or plan with --broker-config and apply with --hook",
        ),
        (
            !service["volumes_from"].is_null(),
            "it uses `volumes_from`",
            "list the same volumes under `volumes`",
        ),
        (
            items(&service["volumes"]).any(|it| !it["volume"]["subpath"].is_null()),
            "it mounts a `subpath` of a volume",
            "mount that directory with a bind mount",
        ),
        (
            mounts.any(|entry| definition::target(entry).contains('$')),
            "a mount point contains a variable",
            "replace that variable with its value",
        ),
        (
            ["configs", "secrets"].iter().any(is_copied),
            "it has a config or secret that is not a file",
            "store the content in a file, and refer to it with `file`",
        ),
    ];
    rules
        .into_iter()
        .filter(|rule| rule.0)
        .map(|(_, problem, fix)| unsupported(name, problem, fix))
        .collect()
}

/// Reports the controllers whose host name would not lead to their container.
fn controllers(
    cluster: &Cluster<'_>,
    files: &ComposeFiles<'_>,
    resolved: &Value,
    containers: &[Container],
) -> Vec<Finding> {
    let mut findings = Vec::new();
    let voters = cluster.plan.manifest.voters();
    for (id, endpoint) in &voters {
        let is_on_host = files.project.network.is_host();
        let host = &if is_on_host {
            controller_name(*id)
        } else {
            endpoint.host.clone()
        };
        let is_valid = match cluster.deployment.brokers.get(id) {
            Some(_) if is_on_host => true,
            Some(broker) => containers
                .iter()
                .filter(|it| it.service() == broker.name)
                .all(|it| it.names().contains(host)),
            None => {
                let is_free = resolved["services"][host].is_null()
                    && !containers
                        .iter()
                        .any(|it| it.service() != host && it.names().contains(host));
                let is_name = host != "localhost" && host.parse::<IpAddr>().is_err();
                let is_unique = voters.values().filter(|other| other.host == *host).count() <= 1;
                is_name
                    && is_unique
                    && (is_free
                        || (files.is_managed(host) || files.is_handed_over(host))
                            && !broker_services(cluster).contains(&host.as_str()))
            }
        };
        if !is_valid {
            let finding = Code::ComposeUnsupported.at(
                format!("controller {id}"),
                format!("it cannot have the host name {host}"),
            );
            findings.push(finding.with_fix("plan with --controller ID@HOST:PORT, where HOST is the service of a combined node, or an unused service name"));
        }
    }
    findings
}

/// Reports the controllers whose port in the host's network is in use, until their services are edited.
fn taken_ports(cluster: &Cluster<'_>, files: &ComposeFiles<'_>) -> anyhow::Result<Vec<Finding>> {
    let mut findings = Vec::new();
    for (id, endpoint) in cluster.plan.manifest.voters() {
        let service = service_name(cluster, id)?;
        if !files.is_managed(&service) && !files.is_handed_over(&service) && is_port_taken(endpoint.port) {
            let finding = Code::AddressUnusable.at(
                endpoint.to_string(),
                format!("the port of controller {id} is in use"),
            );
            findings.push(
                finding.with_fix(
                    "stop the program that uses it, or create a new plan, which chooses a free port",
                ),
            );
        }
    }
    Ok(findings)
}

/// Returns true if a program listens on a port of this host, which is also the engine's.
pub fn is_port_taken(port: u16) -> bool {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_err_and(|error| error.kind() == ErrorKind::AddrInUse)
}

fn at(code: Code, service: &str, problem: impl Into<String>) -> Finding {
    code.at(format!("service {service}"), problem)
}

fn unsupported(service: &str, problem: &str, fix: &'static str) -> Finding {
    at(Code::ComposeUnsupported, service, problem).with_fix(fix)
}
