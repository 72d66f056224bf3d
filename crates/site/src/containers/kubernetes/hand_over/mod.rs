//! The ordinary pod templates.
//!
//! Such a template cannot hold a pod. A stop therefore replaces it with one that has a [`State`], and keeps it in an
//! annotation of the set, from which the start restores it.

mod sources;
mod template;
#[cfg(test)]
mod tests;
mod values;

use anyhow::Context;
use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::NodeId;
use serde_json::{Value, json};

use self::template::Ordinary;
use super::jobs::job_name;
use super::object::{manifest, named, readable, reference, retain};
use super::state::State;
use super::template::{keep_alone, name_pod};
use super::{ROLES, Role, StatefulSet};
use crate::containers::hand_over::{self, diff};
use crate::containers::json::{entries, items, push, remove, text};
use crate::containers::workload::command_line;
use crate::containers::{Cluster, yaml};
use crate::process::{concurrently, require_all};

/// The annotation with a set's ordinary template. It exists from the first stop or start until the end of a run.
pub(super) const OWN_TEMPLATE: &str = "kraft-bridge/own-template";

/// Returns true for a pod or a pod template that is ordinary, and in KRaft mode.
pub(super) fn is_handed_over(pod: &Value) -> bool {
    items(&pod["spec"]["containers"]).any(|container| {
        let roles = named(&container["env"], hand_over::ROLES);
        !text(&roles["value"]).is_empty()
            || container["command"]
                .to_string()
                .contains(&format!("export {}=broker", hand_over::ROLES))
    })
}

/// Returns the ordinary template that a set has, or has set aside.
pub(super) fn own_template(set: &Value) -> anyhow::Result<Option<Value>> {
    if is_handed_over(&set["spec"]["template"]) {
        return Ok(Some(set["spec"]["template"].clone()));
    }
    let kept = set["metadata"]["annotations"][OWN_TEMPLATE]
        .as_str()
        .map(serde_json::from_str);
    kept.transpose()
        .with_context(|| format!("the annotation {OWN_TEMPLATE} is invalid; undo the change to it"))
}

impl StatefulSet {
    /// Gives the `live` set its ordinary template, and replaces `pods`.
    pub(super) fn start_ordinarily(
        &self,
        cluster: &Cluster<'_>,
        role: Role,
        live: &Value,
        pods: &[String],
    ) -> anyhow::Result<()> {
        let template = match own_template(live)? {
            Some(template) => template,
            None => {
                let ordinary = self.ordinary(cluster, role, Some(live))?;
                let budget = (role == Role::Controller).then(|| self.controller_budget());
                for object in ordinary.secret.iter().chain(&budget) {
                    self.kubectl.put(object)?;
                }
                ordinary.template
            }
        };
        let mut set = manifest(live);
        set["metadata"]["annotations"][OWN_TEMPLATE] = template.to_string().into();
        set["spec"]["template"] = template;
        set["spec"]["updateStrategy"] = json!({"type": "OnDelete"});
        self.write_set(cluster, &set, Some(live))?;
        self.converge(cluster, role, &State::default(), pods)
    }

    /// Tries the templates for `nodes`. Returns their diff since before the migration, and the warnings.
    pub(super) fn try_templates(
        &self,
        cluster: &Cluster<'_>,
        nodes: &[NodeId],
    ) -> anyhow::Result<(String, Vec<Finding>)> {
        let (mut diffs, mut findings) = (String::new(), Vec::new());
        for role in ROLES {
            let (pods, live) = (self.pods_of(cluster, role, nodes)?, self.snapshot(role)?.set);
            let Some(live) = live.filter(|_| !pods.is_empty()) else {
                continue;
            };
            if own_template(&live)?.is_some() {
                continue;
            }
            let (ordinary, mut set) = (self.ordinary(cluster, role, Some(&live))?, manifest(&live));
            set["spec"]["template"] = ordinary.template.clone();
            // The API server validates the template, and adds the defaults that the original has.
            let set = self.kubectl.write(&["replace", "--dry-run=server"], &set)?;
            require_all(concurrently(&pods, |pod| self.try_pod(cluster, &ordinary, pod)))?;
            let name = format!("statefulset/{}", self.set_name(role));
            let encode = |set: &Value| yaml::encode(&readable(set)["spec"]["template"]);
            let old = if role == Role::Broker {
                encode(&self.original)?
            } else {
                String::new()
            };
            diffs += &diff(&name, &old, &encode(&set)?);
            if let Some(secret) = &ordinary.secret {
                findings.extend(hand_over::copies(
                    &reference(secret),
                    entries(&secret["data"]).map(|it| it.0.clone()),
                ));
            }
            if role == Role::Broker && !ordinary.per_pod.is_empty() {
                findings.push(Code::ScaleNeedsSettings.at(
                    name,
                    format!("each pod has its own {}", ordinary.per_pod.join(", ")),
                ));
            }
        }
        Ok((diffs, findings))
    }

    fn try_pod(&self, cluster: &Cluster<'_>, ordinary: &Ordinary, pod: &str) -> anyhow::Result<()> {
        let (job, definition) = (job_name()?, &ordinary.definitions[pod]);
        let mut spec = keep_alone(&ordinary.template["spec"]);
        let mut container = ordinary.template["spec"]["containers"][0].clone();
        remove(
            &mut container,
            &["ports", "readinessProbe", "livenessProbe", "startupProbe"],
        );
        name_pod(&mut container, pod);
        let log_dirs = cluster.log_dirs(definition.node);
        let is_data = |mount: &&Value| {
            self.claim_templates().contains(&text(&mount["name"]))
                || log_dirs
                    .iter()
                    .any(|it| it.starts_with(text(&mount["mountPath"])))
        };
        for name in items(&container["volumeMounts"])
            .filter(is_data)
            .map(|it| &it["name"])
            .collect_vec()
        {
            retain(&mut spec["volumes"], |volume| volume["name"] != *name);
            push(&mut spec["volumes"], json!({"name": name, "emptyDir": {}}));
        }
        spec["containers"] = json!([container]);
        // A claim that the pods share is attached to one host.
        spec["nodeName"] =
            self.kubectl.get(&format!("pod/{pod}"))?.unwrap_or_default()["spec"]["nodeName"].clone();
        if let Some(secret) = &ordinary.secret {
            spec = serde_json::from_str(
                &spec
                    .to_string()
                    .replace(&secret["metadata"]["name"].to_string(), &json!(job).to_string()),
            )?;
        }
        let trial = self.start_job(&job, spec, ordinary.secret.clone(), cluster.timeout)?;
        definition.try_start(
            &trial.exec,
            "",
            &command_line(&["sh", "-c", &ordinary.script].map(str::to_owned)),
        )
    }

    /// Returns the budget that lets a drain evict one controller at a time.
    fn controller_budget(&self) -> Value {
        let labels = self.labels("controller");
        json!({
            "apiVersion": "policy/v1",
            "kind": "PodDisruptionBudget",
            "metadata": {"name": self.set_name(Role::Controller), "labels": labels},
            "spec": {"maxUnavailable": 1, "selector": {"matchLabels": labels}},
        })
    }
}
