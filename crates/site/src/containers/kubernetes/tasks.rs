//! Chooses the container for a task: the node's own, or else a temporary one.

use std::ops::ControlFlow::{Break, Continue};
use std::path::Path;

use kraft_bridge_plan::sequencer::Task;
use kraft_bridge_protocol::NodeId;
use serde_json::{Value, json};

use super::hand_over::is_handed_over;
use super::kubectl::Pending;
use super::object::{name, named, reference};
use super::pods::{failed_container, is_running};
use super::sets::CONTROLLER_CLAIM;
use super::state::{Assignment, ENVIRONMENT, controller_bundle};
use super::{Role, StatefulSet};
use crate::containers::json::{items, text};
use crate::containers::{Cluster, Exec, TaskContainer};

pub(super) const BUNDLE_NAME: &str = "kraft-bridge-bundle";

impl StatefulSet {
    pub(super) fn container_for_task(
        &self,
        cluster: &Cluster<'_>,
        node: NodeId,
        task: Task,
    ) -> anyhow::Result<TaskContainer> {
        let (role, pod) = self.locate(cluster, node)?;
        let needs_process = matches!(task, Task::FindProcess | Task::ReadSettings);
        // The first check creates the controllers' pods, so that a lack of storage shows before any stop.
        if role == Role::Controller && matches!(task, Task::Check | Task::Prepare | Task::Format | Task::Join)
        {
            self.create_controller(cluster, &pod)?;
        }
        let own = self.kubectl.wait(cluster.timeout, || {
            let snapshot = self.snapshot(role)?;
            let Some(live) = snapshot.pod(&pod) else {
                return Ok(match &snapshot.set {
                    // An OrderedReady set may be waiting for another pod.
                    Some(set) if set["spec"]["podManagementPolicy"] == "Parallel" => {
                        Continue(Pending(reference(set), "lacks a pod"))
                    }
                    None if role == Role::Controller
                        && !needs_process
                        && self.has_controller_claim(&pod)? =>
                    {
                        self.create_controller(cluster, &pod)?;
                        Continue(Pending(format!("pod/{pod}"), "has not started"))
                    }
                    _ => Break(None),
                });
            };
            let container = self.active_container(live)?;
            if failed_container(live, &container).is_some() {
                return Ok(Break(None));
            }
            if is_running(live, &container) {
                match self.enter(role, live, needs_process) {
                    Err(_) if self.has_ended(live, &container)? => {}
                    result => return result.map(Break),
                }
            }
            Ok(Continue(Pending(reference(live), "has not started")))
        })?;
        own.map_or_else(|| self.start_beside(cluster, node)?.with_bundle(), Ok)
    }

    /// Ensures that a dedicated controller has a pod. A new one is held.
    pub(super) fn create_controller(&self, cluster: &Cluster<'_>, pod: &str) -> anyhow::Result<()> {
        let snapshot = self.snapshot(Role::Controller)?;
        if !snapshot.is_handed_over() && snapshot.assignment(pod)?.is_none() {
            self.update(cluster, Role::Controller, |_| Ok(()))?;
        }
        Ok(())
    }

    fn has_controller_claim(&self, pod: &str) -> anyhow::Result<bool> {
        Ok(self
            .kubectl
            .get(&format!("persistentvolumeclaim/{CONTROLLER_CLAIM}-{pod}"))?
            .is_some())
    }

    fn has_ended(&self, pod: &Value, container: &str) -> anyhow::Result<bool> {
        let now = self.kubectl.get(&reference(pod))?;
        Ok(now.is_none_or(|now| {
            now["metadata"]["uid"] != pod["metadata"]["uid"] || !is_running(&now, container)
        }))
    }

    /// Installs the bundle in a node's container. Returns `None` if the task cannot run there safely.
    fn enter(&self, role: Role, pod: &Value, needs_process: bool) -> anyhow::Result<Option<TaskContainer>> {
        let active = self.active_container(pod)?;
        let container = named(&pod["spec"]["containers"], &active);
        let is_held = Assignment::of(pod)?.is_some_and(|own| own.is_held);
        // At the memory limit, the kernel would kill the node's process.
        let is_limited = [container, &pod["spec"]]
            .iter()
            .any(|it| !it["resources"]["limits"]["memory"].is_null());
        let Some(scratch) =
            scratch_directory(pod, container).filter(|_| is_held || needs_process || !is_limited)
        else {
            return Ok(None);
        };
        let exec = self.task_exec(name(pod), &active, scratch);
        let bundle = match role {
            Role::Controller if !is_handed_over(pod) => controller_bundle(),
            _ => Path::new(scratch).join(BUNDLE_NAME),
        };
        let task = TaskContainer {
            exec,
            bundle,
            removal: None,
        };
        task.with_bundle().map(Some)
    }

    /// Returns the prefix that runs a command with the node's variables, which config providers may read.
    pub(super) fn task_exec(&self, pod: &str, container: &str, scratch: &str) -> Exec {
        let script = format!("[ ! -f {ENVIRONMENT} ] || . {ENVIRONMENT}; export TMPDIR=\"$0\"; exec \"$@\"");
        self.kubectl.exec(pod, container, &["sh", "-c", &script, scratch])
    }
}

/// Returns a directory that has room for the bundle. Exceeding the size limit of an `emptyDir` would evict the pod.
fn scratch_directory<'a>(pod: &Value, container: &'a Value) -> Option<&'a str> {
    let mounts = items(&container["volumeMounts"]);
    let is_tmp = |mount: &Value| mount["mountPath"] == "/tmp";
    if container["securityContext"]["readOnlyRootFilesystem"] != true && !mounts.clone().any(is_tmp) {
        return Some("/tmp");
    }
    let usable = mounts.filter(|mount| {
        let is_directory = is_tmp(mount) || mount["subPath"].is_null();
        let volume = named(&pod["spec"]["volumes"], text(&mount["name"]));
        is_directory && mount["readOnly"] != true && volume["emptyDir"] == json!({})
    });
    usable
        .min_by_key(|mount| !is_tmp(mount))
        .map(|mount| text(&mount["mountPath"]))
}
