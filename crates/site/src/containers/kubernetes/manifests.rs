//! The manifests that describe the cluster before and after a run.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_files::atomic_file::{self, FileError};
use kraft_bridge_files::private;
use serde_json::{Value, json};

use super::StatefulSet;
use super::hand_over::is_handed_over;
use super::helm::Release;
use super::object::{manifest, mentions_zookeeper, name, pick, pod_spec, readable, reference, selects};
use super::pods::POD_LABEL;
use super::template::FILES_VOLUME;
use crate::containers::hand_over::{is_secret, mentions_secret};
use crate::containers::json::{entries, items, text};
use crate::containers::{Cluster, yaml};

pub(super) const ZOOKEEPER_PORT: u16 = 2181;
/// The kinds of objects that the manifests can contain, and pods.
pub(super) const KINDS: &str = "statefulsets,deployments,pods,services,serviceaccounts,roles,rolebindings,\
    poddisruptionbudgets,networkpolicies.networking.k8s.io,configmaps,secrets";
/// The labels that together identify a chart in a release.
const CHART_LABELS: [&str; 4] = [
    "app.kubernetes.io/instance",
    "app.kubernetes.io/name",
    "release",
    "app",
];
const NAMESPACE_DEFAULTS: [&str; 2] = ["serviceaccount/default", "configmap/kube-root-ca.crt"];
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

    /// Writes `sets` with all that their pods and clients need. Returns the public and the private file.
    pub(super) fn write_manifests(
        &self,
        cluster: &Cluster<'_>,
        sets: &[Value],
        objects: &[Value],
        release: Option<&Release>,
    ) -> anyhow::Result<(PathBuf, PathBuf)> {
        // The cluster has the current version of each of the chart's objects, unless its kind was not listed.
        let charted = release.into_iter().flat_map(Release::kafka_objects).collect_vec();
        let all = sets
            .iter()
            .chain(objects)
            .chain(charted.iter().copied())
            .unique_by(|it| reference(it))
            .collect_vec();
        let mut needed = all.clone();
        needed.retain(|it| {
            self.belongs_to(sets, it) || charted.iter().any(|other| reference(other) == reference(it))
        });
        // A revert needs what the original set refers to.
        let used = BTreeSet::from_iter(
            needed
                .iter()
                .copied()
                .chain([&self.original])
                .flat_map(dependencies),
        );
        let exported = all.into_iter().filter(|it| {
            // Applying a copy would undo a renewal.
            let (metadata, is_token) = (
                &it["metadata"],
                it["type"] == "kubernetes.io/service-account-token",
            );
            let is_generated = is_token
                || !metadata["ownerReferences"].is_null()
                || !metadata["annotations"]["cert-manager.io/certificate-name"].is_null();
            (needed.contains(it) || used.contains(&reference(it)))
                && !is_generated
                && !NAMESPACE_DEFAULTS.contains(&reference(it).as_str())
        });
        // kubectl applies the objects in this order.
        let exported = exported
            .map(readable)
            .sorted_by_key(|it| (pod_spec(it).is_object(), reference(it)));
        // Charts also put passwords into ConfigMaps.
        let (private_objects, public_objects): (Vec<_>, Vec<_>) = exported
            .partition(|it| matches!(text(&it["kind"]), "Secret" | "ConfigMap") || may_contain_secret(it));
        let directory = cluster.plan.path.join("manifests");
        let (public, private) = (directory.join("kafka.yaml"), directory.join(SECRETS_FILE));
        write(&public, public_objects.iter(), PUBLIC_MODE)?;
        atomic_file::replace(
            &directory.join(".gitignore"),
            format!("{SECRETS_FILE}\n").as_bytes(),
        )?;
        write(&private, private_objects.iter(), private::FILE_MODE)?;
        Ok((public, private))
    }

    /// Returns true if an object is one of `sets`, applies to their pods, or has the labels of the brokers' chart.
    fn belongs_to(&self, sets: &[Value], object: &Value) -> bool {
        let spec = &object["spec"];
        let selector = match text(&object["kind"]) {
            "Pod" => return false,
            "StatefulSet" => return sets.contains(object),
            "Service" => json!({"matchLabels": spec["selector"]}),
            "PodDisruptionBudget" => spec["selector"].clone(),
            "NetworkPolicy" => spec["podSelector"].clone(),
            _ => Value::Null,
        };
        let applies = |set: &Value| {
            let (mut labels, pod) = (
                set["spec"]["template"]["metadata"]["labels"].clone(),
                &selector["matchLabels"][POD_LABEL],
            );
            if text(pod).rsplit_once('-').is_some_and(|it| it.0 == name(set)) {
                labels[POD_LABEL] = pod.clone();
            }
            let is_account = |it: &Value| {
                it["kind"] == "ServiceAccount" && it["name"] == pod_spec(set)["serviceAccountName"]
            };
            // A policy for all pods belongs to the namespace.
            (selects(&selector, &labels) && !selects(&selector, &Value::Null))
                || items(&object["subjects"]).any(is_account)
        };
        let chart = pick(&self.original["metadata"]["labels"], &CHART_LABELS);
        let is_of_chart = chart.to_string().contains("kafka")
            && selects(&json!({"matchLabels": chart}), &object["metadata"]["labels"]);
        sets.iter().any(applies) || (is_of_chart && !is_of_zookeeper(object))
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

/// Returns the references of the Secrets, ConfigMaps, accounts and Roles that any part of an object uses.
pub(super) fn dependencies(value: &Value) -> BTreeSet<String> {
    let mut found: BTreeSet<String> = items(value).flat_map(dependencies).collect();
    for (key, field) in entries(value) {
        let name = field["name"].as_str().or(field["secretName"].as_str());
        match key.trim_end_matches("Ref").trim_end_matches("Key") {
            kind @ ("secret" | "configMap") => {
                found.extend(name.map(|name| format!("{}/{name}", kind.to_lowercase())))
            }
            "serviceAccountName" => found.extend([format!("serviceaccount/{}", text(field))]),
            "role" if field["kind"] == "Role" => found.extend(name.map(|name| format!("role/{name}"))),
            "imagePullSecrets" => {
                found.extend(items(field).map(|it| format!("secret/{}", text(&it["name"]))))
            }
            _ => found.extend(dependencies(field)),
        }
    }
    found
}

/// Returns the containers that kraft-bridge did not define.
fn foreign_containers(workload: &Value) -> impl Iterator<Item = &Value> {
    let spec = pod_spec(workload);
    let own = usize::from(is_handed_over(&workload["spec"]["template"]));
    let all = items(&spec["containers"])
        .skip(own)
        .chain(items(&spec["initContainers"]));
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
    let mut own =
        items(&pod_spec(set)["containers"][0]["env"]).map(|it| (text(&it["name"]), text(&it["value"])));
    own.any(|(name, value)| {
        is_secret(name, value) && !value.contains("$(") && !value.trim_end().ends_with(" required;")
    }) || foreign_containers(set).any(|container| {
        let literals = items(&container["env"]).filter(|variable| variable["value"].is_string());
        mentions_secret(&literals.chain(fields.map(|field| &container[field])).join(" "))
    })
}

pub(super) fn is_of_zookeeper(object: &Value) -> bool {
    name(object).contains("zookeeper") || runs_zookeeper(object)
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
