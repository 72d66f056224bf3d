//! Deletes a pod so that its program shuts down cleanly, and has exited before the next pod exists.

use kraft_bridge_protocol::text::shell_quoted;
use serde_json::Value;

use super::StatefulSet;
use super::object::{name, named};
use super::state::Assignment;
use crate::containers::Cluster;
use crate::containers::exec::COMMAND_TIMEOUT;
use crate::containers::json::{items, text};
use crate::containers::workload::FIND_KAFKA;

/// The shortest grace period. With 0, the API server would not wait for the containers.
const IDLE_GRACE_SECONDS: u64 = 1;

impl StatefulSet {
    /// Starts the deletion of a pod.
    pub(super) fn terminate(&self, cluster: &Cluster<'_>, pod: &Value) -> anyhow::Result<()> {
        let grace = match Assignment::of(pod)? {
            Some(own) if own.is_held => IDLE_GRACE_SECONDS,
            // The wait ends first, so the step fails before the broker is killed.
            _ => cluster.timeout.saturating_add(COMMAND_TIMEOUT).as_secs(),
        };
        self.kubectl.delete_pod(pod, grace)
    }

    /// Removes the causes of a slow shutdown, other than the work of the program in `container`.
    pub(super) fn unblock_shutdown(&self, pod: &Value, container: &str) -> anyhow::Result<()> {
        let uid = text(&pod["metadata"]["uid"]);
        // The events are read first: until the kubelet stops the pod, it may restart a container that has exited.
        let selector = format!("--field-selector=involvedObject.uid={uid}");
        let events = self.kubectl.list(&["events", &selector])?;
        // The name may already belong to the next pod. The sources of the kubelet's mounts contain the uid.
        let script = format!(
            "grep -qFe {} /proc/self/mountinfo || exit; {}",
            shell_quoted(uid),
            signal_script(pod, container)?
        );
        let exec = self.kubectl.exec(name(pod), container, &[]);
        match exec.run(&["sh", "-c", &script]) {
            Ok(_) => {}
            // The kubelet does not shorten a grace period, and reports no status until the last container has exited.
            Err(error) if has_only_sidecars_left(pod, container, &events, &error.to_string()) => {
                self.kubectl.delete_pod(pod, 0)?;
            }
            Err(error) => tracing::debug!(pod = name(pod), %error, "Cannot reach a terminating container"),
        }
        Ok(())
    }
}

/// Returns the script that repeats SIGTERM. Process 1 ignores the signal until it has installed a handler, and an
/// image's entrypoint may not forward it.
fn signal_script(pod: &Value, container: &str) -> anyhow::Result<String> {
    let spec = &pod["spec"];
    let is_shared = spec["shareProcessNamespace"] == true || spec["hostPID"] == true;
    Ok(if Assignment::of(pod)?.is_some() && !is_shared {
        "kill 1".to_owned()
    } else if named(&spec["containers"], container)["lifecycle"]["preStop"].is_object() {
        // The hook may still need the broker.
        ":".to_owned()
    } else {
        format!("{FIND_KAFKA}; kill $kafka")
    })
}

/// Returns true if the pod's own kubelet has reported that it is stopping a sidecar, and then that `container` does
/// not run. Only then is a forced deletion safe. A host that cannot be reached may still run the broker.
fn has_only_sidecars_left(pod: &Value, container: &str, events: &[Value], exec_error: &str) -> bool {
    let all = items(&pod["spec"]["containers"]).chain(items(&pod["spec"]["initContainers"]));
    let mut others = all
        .map(|it| text(&it["name"]))
        .filter(|other| *other != container);
    let is_stopping = |other| {
        events
            .iter()
            .any(|event| event["message"] == format!("Stopping container {other}"))
    };
    others.any(is_stopping) && exec_error.contains(&format!("container not found (\"{container}\")"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn deletion_is_forced_only_if_kafka_cannot_run_again() {
        let pod = json!({"spec": {"containers": [{"name": "kafka"}, {"name": "exporter"}]}});
        let exited = r#"unable to upgrade connection: container not found ("kafka")"#;
        for (event, error, expected) in [
            ("Stopping container exporter", exited, true),
            (
                "Stopping container exporter",
                "error dialing backend: i/o timeout",
                false,
            ),
            (
                "Stopping container exporter",
                "command terminated with exit code 1",
                false,
            ),
            ("Stopping container kafka", exited, false),
            (
                "Container exporter failed liveness probe, will be restarted",
                exited,
                false,
            ),
        ] {
            let is_forced = has_only_sidecars_left(&pod, "kafka", &[json!({"message": event})], error);
            assert_eq!(is_forced, expected, "{event}; {error}");
        }
    }
}
