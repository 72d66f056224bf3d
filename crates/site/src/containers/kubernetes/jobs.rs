//! Temporary pods. Each belongs to a Job, so Kubernetes removes it even if kraft-bridge is killed.

use std::ops::ControlFlow::{Break, Continue};
use std::path::Path;
use std::time::Duration;

use anyhow::{bail, ensure};
use kraft_bridge_protocol::NodeId;
use serde_json::{Value, json};

use super::kubectl::Pending;
use super::object::{name, reference, retain};
use super::pods::is_running;
use super::sets::CONTROLLER_CLAIM;
use super::state::{Assignment, State};
use super::store::first_workload;
use super::tasks::BUNDLE_NAME;
use super::template::{name_pod, release_requests, shell};
use super::{Role, StatefulSet};
use crate::containers::json::{push, text};
use crate::containers::{Cluster, TaskContainer, Workload};

/// The time for pulling the gateway's image and starting it.
const GATEWAY_TIMEOUT: Duration = Duration::from_secs(600);
/// The lowest memory limit of a trial. A rehearsal runs several JVMs in it.
const TRIAL_MEMORY_GIB: u32 = 4;
/// Exits once the container has had no other process for five minutes.
const EXIT_WHEN_UNUSED: &str = "trap 'exit 0' TERM; idle=0
while [ $idle -lt 60 ]; do
  sleep 5 & wait $!
  set -- /proc/[0-9]*
  if [ $# -gt 1 ]; then idle=0; else idle=$((idle + 1)); fi
done";

impl StatefulSet {
    pub(super) fn start_gateway(&self, image: &str) -> anyhow::Result<TaskContainer> {
        let mut base = self.lone_base();
        base.container["image"] = image.into();
        base.container["volumeMounts"] = json!([]);
        base.add_tmp();
        let contexts = [&base.spec["securityContext"], &base.container["securityContext"]];
        // The kubelet cannot verify an image's user that is given by name.
        if contexts.iter().any(|it| it["runAsNonRoot"] == true)
            && contexts.iter().all(|it| it["runAsUser"].is_null())
        {
            base.container["securityContext"]["runAsUser"] = 1000.into();
        }
        base.spec["containers"] = json!([base.container]);
        self.start_job(&job_name()?, base.into_spec(), None, GATEWAY_TIMEOUT)?
            .with_bundle()
    }

    pub(super) fn start_trial(
        &self,
        cluster: &Cluster<'_>,
        workload: &Workload,
    ) -> anyhow::Result<TaskContainer> {
        let (role, pod) = self.locate(cluster, workload.node)?;
        let (mut assignment, secret) = self.assign(cluster, workload)?;
        let job = job_name()?;
        assignment.secret.clone_from(&job);
        let live = self.kubectl.get(&format!("pod/{pod}"))?.unwrap_or_default();
        let spec = self.trial_spec(role, &pod, assignment, live["spec"]["nodeName"].as_str());
        self.start_job(&job, spec, Some(secret), cluster.timeout)
    }

    /// Returns the specification of a pod with the files and claims of `pod`, which is scheduled on `host`.
    pub(super) fn trial_spec(
        &self,
        role: Role,
        pod: &str,
        assignment: Assignment,
        host: Option<&str>,
    ) -> Value {
        let (mut base, claims) = match role {
            Role::Broker => (self.lone_base(), self.claim_templates()),
            Role::Controller => (self.claimless_base(), vec![CONTROLLER_CLAIM]),
        };
        retain(&mut base.spec["volumes"], |volume| {
            !claims.contains(&text(&volume["name"]))
        });
        for claim in claims {
            let volume = match (role, host) {
                (Role::Controller, None) => json!({"name": claim, "emptyDir": {}}),
                _ => json!({"name": claim, "persistentVolumeClaim": {"claimName": format!("{claim}-{pod}")}}),
            };
            push(&mut base.spec["volumes"], volume);
        }
        // Without a limit, a ResourceQuota could reject the pod.
        if let Some(limit) = base.container.pointer_mut("/resources/limits/memory") {
            let own = text(limit)
                .strip_suffix("Gi")
                .and_then(|number| number.parse().ok());
            *limit = format!("{}Gi", TRIAL_MEMORY_GIB.max(own.unwrap_or(0))).into();
        }
        // A ReadWriteOnce volume is attached to one host.
        base.spec["nodeName"] = host.into();
        let mut spec = base.render(&State {
            pods: [(pod.to_owned(), assignment)].into(),
            ..State::default()
        });
        name_pod(&mut spec["containers"][0], pod);
        spec
    }

    /// Starts a temporary pod with a node's current files.
    pub(super) fn start_beside(&self, cluster: &Cluster<'_>, node: NodeId) -> anyhow::Result<TaskContainer> {
        let (role, pod) = self.locate(cluster, node)?;
        let snapshot = self.snapshot(role)?;
        let Some(assignment) = snapshot.assignment(&pod)? else {
            return self.start_trial(
                cluster,
                &first_workload(
                    cluster,
                    role == Role::Controller || snapshot.is_handed_over(),
                    node,
                )?,
            );
        };
        let host = snapshot
            .pod(&pod)
            .and_then(|pod| pod["spec"]["nodeName"].as_str());
        ensure!(
            role == Role::Broker || host.is_some(),
            "pod/{pod} was deleted; run the command again"
        );
        self.start_job(
            &job_name()?,
            self.trial_spec(role, &pod, assignment, host),
            None,
            cluster.timeout,
        )
    }

    /// Runs a pod until it is unused. Kubernetes then deletes the Job, and with it the pod and the `secret`.
    pub(super) fn start_job(
        &self,
        job: &str,
        mut spec: Value,
        secret: Option<Value>,
        timeout: Duration,
    ) -> anyhow::Result<TaskContainer> {
        spec["restartPolicy"] = "Never".into();
        spec["terminationGracePeriodSeconds"] = 1.into();
        spec["containers"][0]["command"] = shell(EXIT_WHEN_UNUSED);
        release_requests(&mut spec["containers"][0]);
        let labels = self.labels("task");
        let template = json!({"metadata": {"labels": labels}, "spec": spec});
        let definition = json!({
            "apiVersion": "batch/v1",
            "kind": "Job",
            "metadata": {"name": job, "labels": labels},
            "spec": {"backoffLimit": 0, "ttlSecondsAfterFinished": 30, "template": template},
        });
        let created = self.kubectl.write(&["create"], &definition)?;
        let reference = reference(&created);
        // From here on, an error drops this value, which deletes the Job.
        let mut container = TaskContainer {
            exec: self.task_exec(&reference, &self.container, "/tmp"),
            bundle: Path::new("/tmp").join(BUNDLE_NAME),
            removal: Some(self.kubectl.command(&[
                "delete",
                &reference,
                "--ignore-not-found",
                "--wait=false",
            ])),
        };
        if let Some(mut secret) = secret {
            let owner = json!({"apiVersion": "batch/v1", "kind": "Job", "name": job, "uid": created["metadata"]["uid"]});
            secret["metadata"] = json!({"name": job, "labels": labels, "ownerReferences": [owner]});
            self.kubectl.write(&["create"], &secret)?;
        }
        container.exec = self.task_exec(&self.await_job(job, timeout)?, &self.container, "/tmp");
        Ok(container)
    }

    /// Returns the name of a Job's pod once it runs.
    fn await_job(&self, job: &str, timeout: Duration) -> anyhow::Result<String> {
        let mut has_existed = false;
        self.kubectl.wait(timeout, || {
            let Some(pod) = self
                .kubectl
                .list(&["pods", &format!("--selector=job-name={job}")])?
                .pop()
            else {
                ensure!(
                    !has_existed,
                    "the pod of job/{job} was deleted; run the command again"
                );
                let warnings = self.kubectl.warnings(job)?;
                ensure!(
                    !warnings.contains("forbidden"),
                    "the namespace does not admit a temporary pod:{warnings}"
                );
                return Ok(Continue(Pending(format!("job/{job}"), "has no pod")));
            };
            has_existed = true;
            if let Some(failure) = self.failure(&pod)? {
                bail!(failure);
            }
            ensure!(
                pod["status"]["phase"] != "Failed",
                "{} failed: {}",
                reference(&pod),
                text(&pod["status"]["message"])
            );
            Ok(if is_running(&pod, &self.container) {
                Break(name(&pod).to_owned())
            } else {
                Continue(Pending(reference(&pod), "has not started"))
            })
        })
    }
}

pub(super) fn job_name() -> anyhow::Result<String> {
    Ok(format!("kraft-bridge-{:08x}", getrandom::u32()?))
}
