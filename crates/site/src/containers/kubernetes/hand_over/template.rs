//! Builds the ordinary template of a set from the definitions of its pods.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use itertools::Itertools;
use serde_json::{Value, json};

use super::sources::Sources;
use super::values::{MARK, POD_NAME, Shared, only_variable, share};
use crate::containers::Cluster;
use crate::containers::hand_over::{ADVERTISED, Definition, Entrypoint};
use crate::containers::json::{entries, items, push, text};
use crate::containers::kubernetes::manifests::dependencies;
use crate::containers::kubernetes::object::{host_variables, named, pod_spec, retain};
use crate::containers::kubernetes::state::{ANNOTATION, State};
use crate::containers::kubernetes::template::{Base, escape, shell};
use crate::containers::kubernetes::{Role, StatefulSet};
use crate::containers::variables::Variables;

const SCRATCH_VOLUME: &str = "kafka-scratch";
const FILES_VOLUME: &str = "kafka-files";

pub(super) type Definitions = BTreeMap<String, Definition>;

/// An ordinary template, with what it needs.
pub(super) struct Ordinary {
    pub(super) template: Value,
    /// The shell commands that start Kafka.
    pub(super) script: String,
    /// The Secret with the values that no existing one has.
    pub(super) secret: Option<Value>,
    pub(super) definitions: Definitions,
    /// The variables and files that a further pod would lack.
    pub(super) per_pod: Vec<String>,
}

/// The container of an ordinary template, while it is built.
pub(super) struct Builder {
    pub(super) base: Base,
    pub(super) sources: Sources,
    pub(super) script: String,
    pub(super) per_pod: Vec<String>,
    /// The entries of the original `env` that describe a pod's host, with their current values, by pod.
    pub(super) hosts: BTreeMap<String, Vec<(Value, String)>>,
}

impl StatefulSet {
    pub(super) fn ordinary(
        &self,
        cluster: &Cluster<'_>,
        role: Role,
        live: Option<&Value>,
    ) -> anyhow::Result<Ordinary> {
        let entrypoint = cluster.entrypoint()?;
        let (mut definitions, mut state) = (
            Definitions::new(),
            State {
                is_finished: true,
                ..State::default()
            },
        );
        let mut hosts = BTreeMap::new();
        for (pod, node) in self.members(cluster, role)? {
            if role == Role::Broker {
                let live = self.kubectl.get(&format!("pod/{pod}"))?.unwrap_or_default();
                hosts.insert(pod.clone(), host_variables(self.original_container(), &live));
            }
            let workload = cluster.final_workload(node)?;
            state.pods.insert(pod.clone(), self.assign(cluster, &workload)?.0);
            let is_read_only = self.original_container()["securityContext"]["readOnlyRootFilesystem"] == true;
            let definition = Definition::new(
                &cluster.plan.manifest,
                workload,
                entrypoint,
                &self.literal_variables(),
                is_read_only,
            )?;
            definitions.insert(pod, self.without_old_inputs(definition));
        }
        let objects = dependencies(&self.original)
            .into_iter()
            .map(|it| self.kubectl.get(&it));
        let (objects, name): (Vec<_>, _) = (
            objects.flatten_ok().try_collect()?,
            format!("{}-kraft-secrets", self.set_name(role)),
        );
        let mut builder = Builder {
            base: self.base(role, &state, live),
            sources: Sources::new(pod_spec(&self.original), &objects, name.clone()),
            script: String::new(),
            per_pod: Vec::new(),
            hosts,
        };
        let old_start = format!(
            "{}{}",
            self.original_container()["command"],
            self.original_container()["args"]
        );
        let scripts = items(&builder.base.spec["volumes"])
            .filter(|it| it["configMap"].is_object())
            .map(|it| &it["name"])
            .collect_vec();
        retain(&mut builder.base.container["volumeMounts"], |it| {
            !(scripts.contains(&&it["name"]) && old_start.contains(&it["mountPath"].to_string()))
        });
        self.uncover(&mut builder.base.container, entrypoint)?;
        builder.add_variables(&definitions, self.original_container())?;
        builder.add_files(&definitions);
        builder.base.add_groups(&state);
        let first = definitions.values().next().context("the set has no node")?;
        builder.add_start(first, entrypoint);
        if cluster.plan.manifest.brokers().all(|it| it.controller.is_some()) {
            builder.per_pod.push("place among the voters".to_owned());
        }
        let Builder {
            base,
            sources,
            script,
            per_pod,
            ..
        } = builder;
        Ok(Ordinary {
            template: self.with_metadata(role, base),
            secret: sources.own_data().map(|data| json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "data": data})),
            script,
            definitions,
            per_pod,
        })
    }

    /// Removes a temporary volume that would hide the `entrypoint`. The files that Kafka needs from it get own mounts.
    pub(super) fn uncover(&self, container: &mut Value, entrypoint: Entrypoint) -> anyhow::Result<()> {
        let script = entrypoint.script();
        let hides = |mount: &Value| Path::new(script).starts_with(text(&mount["mountPath"]));
        for mount in items(&container["volumeMounts"]).filter(|mount| hides(mount)) {
            let volume = text(&mount["name"]);
            ensure!(
                self.is_ephemeral(volume),
                "the volume {volume} hides the image's entrypoint, {script}; mount it elsewhere, or its files with subPath"
            );
        }
        retain(&mut container["volumeMounts"], |mount| !hides(mount));
        Ok(())
    }

    fn literal_variables(&self) -> Variables {
        let literal = |it: &Value| {
            Some((
                text(&it["name"]).to_owned(),
                it["value"].as_str().filter(|it| !it.contains("$("))?.to_owned(),
            ))
        };
        items(&self.original_container()["env"])
            .filter_map(literal)
            .collect()
    }

    /// Drops the variables from which the old template only built others, and moves a generated JAAS file into one.
    pub(super) fn without_old_inputs(&self, mut definition: Definition) -> Definition {
        let (old, values) = (
            self.original_container()["env"].to_string(),
            definition.variables.values().join(" "),
        );
        definition.variables.retain(|name, _| {
            name.starts_with("KAFKA_") || !old.contains(&format!("$({name})")) || values.contains(name)
        });
        definition.embed_jaas();
        definition
    }

    fn with_metadata(&self, role: Role, mut base: Base) -> Value {
        let original = &self.original["spec"]["template"];
        base.spec["containers"] = [&base.container]
            .into_iter()
            .chain(items(&base.spec["containers"]))
            .cloned()
            .collect();
        base.spec["priorityClassName"] = original["spec"]["priorityClassName"].clone();
        // A chart's checksums describe files that no longer exist.
        let annotations = entries(&original["metadata"]["annotations"])
            .filter(|(key, _)| *key != ANNOTATION && !key.starts_with("checksum/"));
        let labels = if role == Role::Broker {
            original["metadata"]["labels"].clone()
        } else {
            self.labels("controller")
        };
        json!({"metadata": {"labels": labels, "annotations": BTreeMap::from_iter(annotations)}, "spec": base.into_spec()})
    }
}

impl Builder {
    /// Adds each variable to `env`, or to the script if the kubelet cannot compute it.
    pub(super) fn add_variables(
        &mut self,
        definitions: &Definitions,
        original: &Value,
    ) -> anyhow::Result<()> {
        for (pod, definition) in definitions {
            for (name, value) in &definition.variables {
                ensure!(
                    !value.contains(MARK),
                    "{name} of pod/{pod} contains a NUL character, which no variable can hold; remove it from the setting"
                );
            }
        }
        let mut variables = Vec::new();
        for name in BTreeSet::from_iter(definitions.values().flat_map(|it| it.variables.keys())) {
            let own = named(&original["env"], name);
            if own["valueFrom"]["fieldRef"].is_object() || own["valueFrom"]["resourceFieldRef"].is_object() {
                variables.push(own.clone());
                continue;
            }
            let values = definitions.iter().map(|(pod, definition)| {
                let host = self.hosts.get(pod).map_or(&[][..], Vec::as_slice);
                let value = definition
                    .variables
                    .get(name)
                    .map(|value| self.sources.refer(name, value));
                (
                    pod.as_str(),
                    value.map(|value| self.sources.refer_to_host(value, host)),
                )
            });
            let values = BTreeMap::from_iter(values);
            let source = values
                .values()
                .all_equal_value()
                .ok()
                .and_then(|it| self.sources.used.get(only_variable(it.as_ref()?)?));
            match (source, share(name, &values)) {
                (Some(source), _) => variables.push(json!({"name": name, "valueFrom": source})),
                (_, Shared::Env(value)) => variables.push(json!({"name": name, "value": value})),
                (_, Shared::Script(commands)) => self.script += &commands,
                (_, Shared::Cases(commands)) => {
                    self.script += &commands;
                    self.per_pod.push(name.clone());
                }
            }
        }
        // The kubelet expands only the variables that precede a value.
        let users = format!("{}{}", self.script, json!(variables));
        let sources = self.sources.used.iter().filter(|(name, _)| users.contains(*name));
        let all = [json!({"name": POD_NAME, "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}})]
            .into_iter()
            .chain(sources.map(|(name, source)| json!({"name": name, "valueFrom": source})))
            .chain(variables)
            .chain(items(&self.base.container["env"]).cloned());
        self.base.container["env"] = all.unique_by(|it| text(&it["name"]).to_owned()).collect();
        Ok(())
    }

    /// Mounts the files that the old image or its init container provided.
    pub(super) fn add_files(&mut self, definitions: &Definitions) {
        let mut sources = Vec::new();
        for path in BTreeSet::<&PathBuf>::from_iter(definitions.values().flat_map(|it| it.files.keys())) {
            if self.base.has_lasting_mount(path) {
                continue;
            }
            let name = path.to_string_lossy();
            let (name, mut mount) = (
                name.trim_start_matches('/'),
                json!({"name": FILES_VOLUME, "mountPath": path, "readOnly": true}),
            );
            let contents = definitions
                .iter()
                .map(|(pod, it)| (pod, it.files.get(path).map_or(&[][..], Vec::as_slice)));
            if let Ok(content) = contents.clone().map(|it| it.1).all_equal_value() {
                sources.push(self.sources.file(name, content));
                mount["subPath"] = name.into();
            } else {
                sources.extend(
                    contents.map(|(pod, content)| self.sources.file(&format!("{pod}/{name}"), content)),
                );
                mount["subPathExpr"] = format!("$({POD_NAME})/{}", escape(name)).into();
                self.per_pod.push(path.display().to_string());
            }
            retain(&mut self.base.container["volumeMounts"], |it| {
                it["mountPath"] != mount["mountPath"]
            });
            push(&mut self.base.container["volumeMounts"], mount);
        }
        push(
            &mut self.base.spec["volumes"],
            json!({"name": FILES_VOLUME, "projected": {"sources": sources}}),
        );
    }

    /// Adds the image, the user, the command, and the directories that it writes.
    fn add_start(&mut self, definition: &Definition, entrypoint: Entrypoint) {
        self.script += &definition.jaas_command();
        if entrypoint == Entrypoint::Confluent && !definition.variables.contains_key(ADVERTISED) {
            // The image presets an empty value, which Kafka rejects.
            self.script += &format!("unset {ADVERTISED}\n");
        }
        self.script += &format!("exec {}\n", entrypoint.script());
        let container = &mut self.base.container;
        container["image"] = definition.image.as_str().into();
        container["command"] = shell(&self.script);
        container["securityContext"]["runAsUser"] = definition.user.uid.into();
        container["securityContext"]["runAsGroup"] = definition.user.gid.into();
        let is_read_only = container["securityContext"]["readOnlyRootFilesystem"] == true;
        for path in definition
            .scratch
            .iter()
            .map(Path::new)
            .chain(is_read_only.then_some("/tmp".as_ref()))
        {
            if !items(&container["volumeMounts"]).any(|it| path.starts_with(text(&it["mountPath"]))) {
                let name = path.file_name().unwrap_or_default().to_string_lossy();
                push(
                    &mut container["volumeMounts"],
                    json!({"name": SCRATCH_VOLUME, "mountPath": path, "subPath": name}),
                );
            }
        }
        push(
            &mut self.base.spec["volumes"],
            json!({"name": SCRATCH_VOLUME, "emptyDir": {}}),
        );
    }
}
