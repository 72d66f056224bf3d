//! Pod templates, as a function of the original one and a [`State`].

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use kraft_bridge_protocol::text::shell_quoted;
use serde_json::{Value, json};

use super::StatefulSet;
use super::object::{is_placement_variable, mentions_zookeeper, named, pick, pod_spec, retain};
use super::state::{Assignment, EMPTY_KEY, ENVIRONMENT, State};
use crate::containers::json::{entries, items, push, remove, text};
use crate::containers::workload::{CONFIG, HOLD, command_line};

pub(super) const FILES_VOLUME: &str = "kraft-bridge-files";
const TMP_VOLUME: &str = "kraft-bridge-tmp";
const POD_VARIABLE: &str = "KRAFT_BRIDGE_POD";

/// A pod without a program.
pub(super) struct Base {
    /// The pod's specification, whose containers are the sidecars.
    pub(super) spec: Value,
    pub(super) container: Value,
}

impl StatefulSet {
    /// Returns the brokers' pod without the parts that depend on the old image or on ZooKeeper.
    pub(super) fn broker_base(&self) -> Base {
        let old = self.original_container();
        let mut spec = pod_spec(&self.original).clone();
        let is_obsolete = |init: &Value| {
            init["restartPolicy"] != "Always" && (init["image"] == old["image"] || mentions_zookeeper(init))
        };
        let obsolete = items(&pod_spec(&self.original)["initContainers"]).filter(|init| is_obsolete(init));
        let unfilled = obsolete
            .flat_map(|init| items(&init["volumeMounts"]))
            .map(|mount| text(&mount["name"]));
        let unfilled: Vec<_> = unfilled
            .filter(|volume| self.is_ephemeral(volume))
            .chain([FILES_VOLUME])
            .collect();
        let standby = format!("{}-standby-", self.container);
        retain(&mut spec["initContainers"], |init| !is_obsolete(init));
        retain(&mut spec["containers"], |other| {
            other != old && !text(&other["name"]).starts_with(&standby)
        });
        retain(&mut spec["volumes"], |volume| volume["name"] != FILES_VOLUME);
        // A Service named `kafka` would inject KAFKA_PORT.
        spec["enableServiceLinks"] = false.into();

        let kept = [
            "name",
            "env",
            "imagePullPolicy",
            "ports",
            "resources",
            "securityContext",
            "volumeMounts",
        ];
        let mut container = pick(old, &kept);
        retain(&mut container["volumeMounts"], |mount| {
            !unfilled.contains(&text(&mount["name"]))
        });
        let mounts = container["volumeMounts"].to_string();
        retain(&mut container["env"], |variable| {
            is_placement_variable(variable) || mounts.contains(&format!("$({})", text(&variable["name"])))
        });
        Base { spec, container }
    }

    /// Returns the brokers' pod without sidecars, ports and rules that place it relative to other pods.
    pub(super) fn lone_base(&self) -> Base {
        let Base {
            spec: full,
            mut container,
        } = self.broker_base();
        let spec = keep_alone(&full);
        remove(&mut container, &["ports"]);
        Base { spec, container }
    }

    /// Returns true if the content of a volume of the original template is lost with the pod.
    pub(super) fn is_ephemeral(&self, volume: &str) -> bool {
        let source = named(&pod_spec(&self.original)["volumes"], volume);
        !self.claim_templates().contains(&volume) && is_temporary(source)
    }
}

impl Base {
    /// Returns the specification in which each pod of `state` runs its program.
    pub(super) fn render(mut self, state: &State) -> Value {
        self.add_tmp();
        let own = json!({"name": POD_VARIABLE, "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}});
        push(&mut self.container["env"], own);
        let mut containers: Vec<Value> = state
            .per_image()
            .map(|pod| self.container_for(state, pod))
            .collect();
        for standby in containers.iter_mut().skip(1) {
            // The first container's readiness probe reaches the port of any container.
            remove(
                standby,
                &["ports", "readinessProbe", "livenessProbe", "startupProbe"],
            );
            release_requests(standby);
        }
        containers.extend(items(&self.spec["containers"]).cloned());
        self.spec["containers"] = containers.into();
        push(&mut self.spec["volumes"], files_volume(state));
        self.add_groups(state);
        self.into_spec()
    }

    /// Makes `/tmp` writable, also with a read-only root. It replaces an `emptyDir` that may be too small for a task.
    pub(super) fn add_tmp(&mut self) {
        let is_tmp = |mount: &Value| Path::new(text(&mount["mountPath"])) == Path::new("/tmp");
        let is_small = |mount: &Value| {
            entries(&named(&self.spec["volumes"], text(&mount["name"]))["emptyDir"])
                .next()
                .is_some()
        };
        let mounts = &mut self.container["volumeMounts"];
        retain(mounts, |mount| !(is_tmp(mount) && is_small(mount)));
        if !items(mounts).any(is_tmp) {
            push(mounts, json!({"name": TMP_VOLUME, "mountPath": "/tmp"}));
            retain(&mut self.spec["volumes"], |volume| volume["name"] != TMP_VOLUME);
            push(
                &mut self.spec["volumes"],
                json!({"name": TMP_VOLUME, "emptyDir": {}}),
            );
        }
    }

    /// Returns the specification without the volumes that no container mounts.
    pub(super) fn into_spec(mut self) -> Value {
        let containers = items(&self.spec["containers"]).chain(items(&self.spec["initContainers"]));
        let mounts = containers.flat_map(|container| items(&container["volumeMounts"]));
        let used: Vec<Value> = mounts.map(|mount| mount["name"].clone()).collect();
        retain(&mut self.spec["volumes"], |volume| used.contains(&volume["name"]));
        self.spec
    }

    fn container_for(&self, state: &State, assignment: &Assignment) -> Value {
        let Assignment { image, user, .. } = assignment;
        let mut container = self.container.clone();
        container["name"] = state.container(text(&self.container["name"]), image).into();
        container["image"] = image.as_str().into();
        container["command"] = shell(&selector(state, image));
        container["securityContext"]["runAsUser"] = user.uid.into();
        container["securityContext"]["runAsGroup"] = user.gid.into();
        let mounts = &mut container["volumeMounts"];
        for path in files(state, image)
            .into_iter()
            .filter(|path| !self.has_lasting_mount(path))
        {
            retain(mounts, |mount| Path::new(text(&mount["mountPath"])) != path);
            let path = path.to_string_lossy();
            let source = format!("$({POD_VARIABLE}){}", escape(&path));
            push(
                mounts,
                json!({"name": FILES_VOLUME, "mountPath": path, "subPathExpr": source, "readOnly": true}),
            );
        }
        container
    }

    /// Returns true if the operator mounts a lasting volume at exactly `path`. No copy of a file replaces it.
    pub(super) fn has_lasting_mount(&self, path: &Path) -> bool {
        items(&self.container["volumeMounts"]).any(|mount| {
            let source = named(&self.spec["volumes"], text(&mount["name"]));
            Path::new(text(&mount["mountPath"])) == path && !is_temporary(source)
        })
    }

    /// Adds the groups that the old image's `/etc/group` gave to the user.
    pub(super) fn add_groups(&mut self, state: &State) {
        for Assignment { user, .. } in state.pods.values() {
            for group in user.supplementary_groups() {
                let context = &self.spec["securityContext"];
                if !items(&context["supplementalGroups"])
                    .chain([&context["fsGroup"]])
                    .any(|id| *id == group)
                {
                    push(
                        &mut self.spec["securityContext"]["supplementalGroups"],
                        group.into(),
                    );
                }
            }
        }
    }
}

fn is_temporary(volume: &Value) -> bool {
    volume["emptyDir"].is_object() || volume["ephemeral"].is_object()
}

/// Makes a container reserve nothing. An omitted request would default to the limit.
pub(super) fn release_requests(container: &mut Value) {
    for kind in ["limits", "requests"] {
        container["resources"][kind] = pick(&container["resources"][kind], &["cpu", "memory"]);
    }
    let resources = &container["resources"];
    let names = entries(&resources["limits"]).chain(entries(&resources["requests"]));
    container["resources"]["requests"] = names.map(|(name, _)| (name.clone(), "0")).collect();
}

/// Returns the command that runs `script`.
pub(super) fn shell(script: &str) -> Value {
    json!(["sh", "-c", escape(script)])
}

/// Protects a text from the kubelet, which expands `$$` and `$(NAME)`. It leaves a shell's arithmetic alone.
pub(super) fn escape(text: &str) -> String {
    let parts = text
        .split("$$")
        .map(|part| part.replace("$(", "$$(").replace("$$((", "$(("));
    itertools::join(parts, "$$$$")
}

/// Returns the script of the container with `image`, which runs the pod's program or idles.
fn selector(state: &State, image: &str) -> String {
    let mut programs = BTreeMap::<String, Vec<String>>::new();
    for (pod, assignment) in state
        .pods
        .iter()
        .filter(|(_, pod)| pod.image == image && !pod.is_held)
    {
        let command = command_line(&assignment.command);
        programs
            .entry(format!(". {ENVIRONMENT}\nexec {command}"))
            .or_default()
            .push(shell_quoted(pod));
    }
    let mut script = format!(
        "[ -f {CONFIG} ] || {{ echo \"add a Secret for ${POD_VARIABLE} to the volume {FILES_VOLUME}\"; exit 1; }}\n"
    );
    for (program, pods) in programs {
        if pods.len() == state.pods.len() {
            return format!("{script}{program}\n");
        }
        script += &format!("case ${POD_VARIABLE} in {})\n{program}\nesac\n", pods.join("|"));
    }
    script + HOLD
}

/// Returns the files that the container with `image` mounts.
fn files<'a>(state: &'a State, image: &str) -> BTreeSet<&'a PathBuf> {
    state
        .pods
        .values()
        .filter(|pod| pod.image == image)
        .flat_map(|pod| pod.files.keys())
        .collect()
}

/// Returns the volume with a directory for each pod. Each has every path, or the kubelet would mount a directory.
fn files_volume(state: &State) -> Value {
    let paths: BTreeSet<_> = state.pods.values().flat_map(|pod| pod.files.keys()).collect();
    let sources = state.pods.iter().map(|(pod, assignment)| {
        let items = paths.iter().map(|&path| {
            let key = assignment.files.get(path).map_or(EMPTY_KEY, String::as_str);
            json!({"key": key, "path": format!("{pod}{}", path.display())})
        });
        json!({"secret": {"name": assignment.secret, "items": items.collect::<Value>()}})
    });
    json!({"name": FILES_VOLUME, "projected": {"sources": sources.collect::<Value>()}})
}

/// Returns the parts of a pod's specification that another pod can have too.
pub(super) fn keep_alone(full: &Value) -> Value {
    let kept = [
        "automountServiceAccountToken",
        "dnsConfig",
        "enableServiceLinks",
        "hostAliases",
        "hostUsers",
        "imagePullSecrets",
        "nodeSelector",
        "runtimeClassName",
        "securityContext",
        "serviceAccountName",
        "tolerations",
        "volumes",
    ];
    let mut spec = pick(full, &kept);
    spec["affinity"] = pick(&full["affinity"], &["nodeAffinity"]);
    // The default would change the mode of every file, even while a broker uses the volume.
    spec["securityContext"]["fsGroupChangePolicy"] = "OnRootMismatch".into();
    spec
}

/// Gives a temporary container the name of `pod` in its variables.
pub(super) fn name_pod(container: &mut Value, pod: &str) {
    for variable in container["env"].as_array_mut().into_iter().flatten() {
        if variable
            .pointer("/valueFrom/fieldRef/fieldPath")
            .is_some_and(|path| path == "metadata.name")
        {
            *variable = json!({"name": variable["name"], "value": pod});
        }
    }
}
