//! The manifests that describe the cluster before and after a run.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_files::atomic_file::{self, FileError};
use kraft_bridge_files::private;
use serde_json::{Value, json};

use super::object::{manifest, mentions_zookeeper, pod_spec, reference, selects};
use super::template::FILES_VOLUME;
use super::{ROLES, StatefulSet};
use crate::containers::json::{entries, items, text};
use crate::containers::{Cluster, yaml};

pub(super) const ZOOKEEPER_PORT: u16 = 2181;
const PUBLIC_MODE: u32 = 0o644;
const SECRETS_FILE: &str = "secrets.yaml";

impl StatefulSet {
    /// Writes the definitions from before the migration, and returns their directory.
    pub(super) fn save_originals(&self, cluster: &Cluster<'_>) -> anyhow::Result<PathBuf> {
        let directory = cluster.plan.containers().join("originals");
        write(
            &directory.join("kafka.yaml"),
            self.service.iter().chain([&self.original]),
            private::FILE_MODE,
        )?;
        Ok(directory)
    }

    /// Writes `sets` with their Services among `objects`, and their ConfigMaps and Secrets. Returns the public and the
    /// private files.
    pub(super) fn write_manifests(
        &self,
        cluster: &Cluster<'_>,
        sets: &[Value],
        objects: &[Value],
    ) -> anyhow::Result<(Vec<PathBuf>, Vec<PathBuf>)> {
        let pods = ROLES.map(|role| self.snapshot_in(role, objects).pods).concat();
        let services = objects.iter().filter(|object| {
            let labels = &object["spec"]["selector"];
            let is_selected =
                |pod: &Value| selects(&json!({"matchLabels": labels}), &pod["metadata"]["labels"]);
            object["kind"] == "Service" && labels.is_object() && pods.iter().any(is_selected)
        });
        // Charts also put passwords into ConfigMaps.
        let mut data = Vec::new();
        for reference in sets.iter().flat_map(dependencies).sorted().dedup() {
            data.extend(self.kubectl.get(&reference)?);
        }
        // Applying a copy would undo a renewal.
        data.retain(|object| {
            let metadata = &object["metadata"];
            metadata["ownerReferences"].is_null()
                && metadata["annotations"]["cert-manager.io/certificate-name"].is_null()
        });
        let (private_sets, public_sets): (Vec<_>, Vec<_>) =
            sets.iter().partition(|set| may_contain_secret(set));
        let directory = cluster.plan.path.join("manifests");
        let (public, private) = (directory.join("kafka.yaml"), directory.join(SECRETS_FILE));
        write(&public, services.chain(public_sets), PUBLIC_MODE)?;
        atomic_file::replace(
            &directory.join(".gitignore"),
            format!("{SECRETS_FILE}\n").as_bytes(),
        )?;
        write(&private, data.iter().chain(private_sets), private::FILE_MODE)?;
        Ok((vec![public], vec![private]))
    }
}

fn write<'a>(path: &Path, objects: impl Iterator<Item = &'a Value>, mode: u32) -> anyhow::Result<()> {
    let documents: Vec<String> = objects
        .map(|object| yaml::encode(&manifest(object)))
        .try_collect()?;
    let directory = atomic_file::parent(path);
    fs::create_dir_all(directory).map_err(FileError::at(directory, "create"))?;
    Ok(atomic_file::replace_with_mode(
        path,
        documents.join("---\n").as_bytes(),
        mode,
    )?)
}

/// Returns the references of the Secrets and ConfigMaps that any part of an object uses.
pub(super) fn dependencies(value: &Value) -> BTreeSet<String> {
    let mut found: BTreeSet<String> = items(value).flat_map(dependencies).collect();
    for (key, field) in entries(value) {
        let name = field["name"].as_str().or(field["secretName"].as_str());
        match key.trim_end_matches("Ref").trim_end_matches("Key") {
            kind @ ("secret" | "configMap") => {
                found.extend(name.map(|name| format!("{}/{name}", kind.to_lowercase())))
            }
            _ => found.extend(dependencies(field)),
        }
    }
    found
}

/// Returns the containers that kraft-bridge did not define.
fn foreign_containers(workload: &Value) -> impl Iterator<Item = &Value> {
    let spec = pod_spec(workload);
    let all = items(&spec["containers"]).chain(items(&spec["initContainers"]));
    all.filter(|container| !items(&container["volumeMounts"]).any(|mount| mount["name"] == FILES_VOLUME))
}

/// Returns true if a variable, an argument or a probe of a set looks like a credential.
pub(super) fn may_contain_secret(set: &Value) -> bool {
    let fields = [
        "command",
        "args",
        "lifecycle",
        "readinessProbe",
        "livenessProbe",
        "startupProbe",
    ];
    foreign_containers(set).any(|container| {
        let literals = items(&container["env"]).filter(|variable| variable["value"].is_string());
        let content = literals
            .chain(fields.map(|field| &container[field]))
            .join(" ")
            .to_lowercase();
        ["pass", "secret", "token", "credential", "jaas", "key"]
            .iter()
            .any(|word| content.contains(word))
    })
}

/// Returns true if a set's pods are ZooKeeper servers.
pub(super) fn runs_zookeeper(set: &Value) -> bool {
    items(&pod_spec(set)["containers"]).any(|container| {
        container["name"] == "zookeeper"
            || items(&container["ports"]).any(|port| port["containerPort"] == ZOOKEEPER_PORT)
    })
}

/// Reports the containers of StatefulSets and Deployments that refer to ZooKeeper, other than its own.
pub(super) fn zookeeper_references(objects: &[Value]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for object in objects.iter().filter(|object| !runs_zookeeper(object)) {
        for container in foreign_containers(object) {
            let fields = entries(container)
                .filter(|(_, value)| mentions_zookeeper(value))
                .map(|(key, _)| key)
                .join(", ");
            if !fields.is_empty() {
                let problem = format!(
                    "container {} refers to ZooKeeper in {fields}",
                    text(&container["name"])
                );
                findings.push(Code::ZookeeperStillReferenced.at(reference(object), problem));
            }
        }
    }
    findings
}
