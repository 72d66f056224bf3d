//! Observes the pods of a set, and replaces those whose assignment has changed.

use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

use anyhow::bail;
use kraft_bridge_network::clock::Clock;
use serde_json::Value;

use super::hand_over::is_handed_over;
use super::kubectl::Pending;
use super::object::{is_observed, is_terminating, name, named, reference};
use super::state::{Assignment, State};
use super::{Role, StatefulSet};
use crate::containers::Cluster;
use crate::containers::json::{items, text};

pub(super) const POD_LABEL: &str = "statefulset.kubernetes.io/pod-name";
const SIGNAL_INTERVAL: Duration = Duration::from_secs(15);
/// The reasons of a waiting container that show a failed attempt.
const FAILURE_REASONS: [&str; 5] = [
    "CrashLoopBackOff",
    "ErrImageNeverPull",
    "ImagePullBackOff",
    "InvalidImageName",
    "RunContainerError",
];

/// A set and its pods, which were read after it.
pub(super) struct Snapshot {
    pub(super) set: Option<Value>,
    pub(super) pods: Vec<Value>,
}

impl Snapshot {
    pub(super) fn is_empty(&self) -> bool {
        self.set.is_none() && self.pods.is_empty()
    }

    /// Returns true if the template is ordinary, and in KRaft mode.
    pub(super) fn is_handed_over(&self) -> bool {
        self.set.iter().any(|it| is_handed_over(&it["spec"]["template"]))
    }

    pub(super) fn pod(&self, wanted: &str) -> Option<&Value> {
        self.pods.iter().find(|pod| name(pod) == wanted)
    }

    /// Returns the assignment that the template has for a pod.
    pub(super) fn assignment(&self, pod: &str) -> anyhow::Result<Option<Assignment>> {
        Ok(self.state()?.and_then(|mut state| state.pods.remove(pod)))
    }

    pub(super) fn state(&self) -> anyhow::Result<Option<State>> {
        self.set
            .as_ref()
            .map_or(Ok(None), |set| State::of(&set["spec"]["template"]))
    }
}

impl StatefulSet {
    pub(super) fn snapshot(&self, role: Role) -> anyhow::Result<Snapshot> {
        Ok(self.snapshot_in(role, &self.kubectl.list(&["statefulsets,pods"])?))
    }

    pub(super) fn snapshot_in(&self, role: Role, objects: &[Value]) -> Snapshot {
        let set = self.set_name(role);
        let is_member = |object: &&Value| {
            let pod = text(&object["metadata"]["labels"][POD_LABEL]);
            object["kind"] == "Pod" && pod.rsplit_once('-').is_some_and(|(owner, _)| owner == set)
        };
        Snapshot {
            set: objects
                .iter()
                .find(|object| object["kind"] == "StatefulSet" && name(object) == set)
                .cloned(),
            pods: objects.iter().filter(is_member).cloned().collect(),
        }
    }

    /// Returns the container that runs or holds the program of a pod.
    pub(super) fn active_container(&self, pod: &Value) -> anyhow::Result<String> {
        let state = State::of(pod)?.unwrap_or_default();
        let image = state.pods.get(name(pod)).map_or("", |own| &own.image);
        Ok(state.container(&self.container, image))
    }

    /// Replaces those of `pods` that do not match `state`. Returns when the held ones have no program, and the others'
    /// containers have started. A pod without an assignment is to be ordinary.
    pub(super) fn converge(
        &self,
        cluster: &Cluster<'_>,
        role: Role,
        state: &State,
        pods: &[String],
    ) -> anyhow::Result<()> {
        let set = format!("statefulset/{}", self.set_name(role));
        let (mut is_first, mut signalled) = (true, Clock::start());
        self.kubectl.wait(cluster.timeout, || {
            let snapshot = self.snapshot(role)?;
            // Until then, a pod can still be created from the previous template.
            if !snapshot.set.as_ref().is_some_and(is_observed) {
                return Ok(Continue(Pending(set.clone(), "has not been updated")));
            }
            let is_slow = signalled.elapsed() > SIGNAL_INTERVAL;
            let mut pending = None;
            for name in pods {
                let assignment = state.pods.get(name);
                let is_held = assignment.is_some_and(|it| it.is_held);
                let Some(pod) = snapshot.pod(name) else {
                    if !is_held {
                        pending = Some(Pending(set.clone(), "lacks a pod"));
                    }
                    continue;
                };
                let container = self.active_container(pod)?;
                // A pod that failed earlier would wait for up to five minutes before its next attempt.
                if !assignment.map_or(Ok(is_handed_over(pod)), |it| it.is_met_by(pod))?
                    || is_first && failed_container(pod, &container).is_some()
                {
                    if !is_terminating(pod) {
                        self.terminate(cluster, pod)?;
                    } else if is_slow {
                        self.unblock_shutdown(pod, &container)?;
                    }
                    pending = Some(Pending(reference(pod), "has not shut down"));
                } else if !is_held && !is_running(pod, &container) {
                    if let Some(failure) = self.failure(pod)? {
                        bail!(failure);
                    }
                    pending = Some(Pending(reference(pod), "has not started"));
                }
            }
            is_first = false;
            if is_slow {
                signalled = Clock::start();
            }
            Ok(pending.map_or(Break(()), Continue))
        })
    }

    /// Describes why the program of a pod has exited or cannot start.
    pub(super) fn failure(&self, pod: &Value) -> anyhow::Result<Option<String>> {
        let Some(status) = failed_container(pod, &self.active_container(pod)?) else {
            return Ok(None);
        };
        let container = text(&status["name"]);
        let subject = format!("container {container} of {}", reference(pod));
        let exits = [&status["state"]["terminated"], &status["lastState"]["terminated"]];
        let Some(exit) = exits.into_iter().find(|exit| exit.is_object()) else {
            let message = text(&status["state"]["waiting"]["message"]);
            return Ok(Some(format!("{subject} cannot start: {message}")));
        };
        let log = |option| {
            self.kubectl
                .run(&["logs", name(pod), "-c", container, "--tail=30", option])
        };
        // The container may have restarted since its status was read.
        let log = match log("--previous") {
            Ok(lines) if !lines.starts_with("unable to retrieve") => lines,
            _ => log("--previous=false").unwrap_or_else(|error| format!("{error:#}")),
        };
        let (code, reason, message) = (&exit["exitCode"], text(&exit["reason"]), text(&exit["message"]));
        Ok(Some(format!(
            "{subject} exited with status {code} ({reason}):\n{message}{}",
            log.trim_end()
        )))
    }
}

pub(super) fn is_running(pod: &Value, container: &str) -> bool {
    !is_terminating(pod)
        && named(&pod["status"]["containerStatuses"], container)["state"]["running"].is_object()
}

/// Returns the status of `container`, or of an init container, if it has failed. An eviction or a reboot is no failure.
pub(super) fn failed_container<'a>(pod: &'a Value, container: &str) -> Option<&'a Value> {
    let status = &pod["status"];
    let is_disrupted =
        items(&status["conditions"]).any(|it| it["type"] == "DisruptionTarget" && it["status"] == "True");
    if is_terminating(pod) || is_disrupted || status["reason"] == "Evicted" || is_running(pod, container) {
        return None;
    }
    let own = named(&status["containerStatuses"], container);
    let exit = &own["state"]["terminated"];
    if exit.is_object() && !text(&exit["reason"]).ends_with("Unknown") {
        return Some(own);
    }
    let mut all = items(&status["initContainerStatuses"]).chain([own]);
    all.find(|it| FAILURE_REASONS.contains(&text(&it["state"]["waiting"]["reason"])))
}
