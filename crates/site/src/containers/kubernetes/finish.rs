//! Returns the sets to normal operation, without restarting a pod.

use std::ops::ControlFlow::{Break, Continue};

use anyhow::ensure;
use kraft_bridge_diagnostics::{Code, Finding};
use serde_json::{Value, json};

use super::kubectl::Pending;
use super::manifests::{dependencies, zookeeper_references};
use super::object::{is_observed, is_terminating, manifest, name, pod_spec, reference};
use super::pods::Snapshot;
use super::state::State;
use super::{CLUSTER_LABEL, ROLE_LABEL, Role, StatefulSet};
use crate::containers::json::text;
use crate::containers::{Cluster, Deliverables};

pub(super) const REVISION_LABEL: &str = "controller-revision-hash";

impl StatefulSet {
    pub(super) fn finish_run(
        &self,
        cluster: &Cluster<'_>,
        uses_zookeeper: bool,
    ) -> anyhow::Result<Deliverables> {
        let originals = self.save_originals(cluster)?;
        let brokers = self.finish_set(cluster, Role::Broker)?;
        let is_restored = pod_spec(&brokers) == pod_spec(&self.original);
        if let Some(service) = &self.service {
            self.publish_unready(!is_restored || service["spec"]["publishNotReadyAddresses"] == true)?;
        }
        let mut sets = vec![brokers];
        if !self.members(cluster, Role::Controller)?.is_empty() {
            if uses_zookeeper {
                self.remove_controllers(cluster)?;
            } else {
                sets.push(self.finish_set(cluster, Role::Controller)?);
            }
        }
        let objects = self.kubectl.list(&["statefulsets,deployments,pods,services"])?;
        self.remove_unused_secrets(&objects)?;
        let (public, secret) = self.write_manifests(cluster, &sets, &objects)?;
        let mut findings = not_restarted(&self.snapshot_in(Role::Broker, &objects))?;
        if !is_restored {
            findings.extend(super::check::helm_ownership(&sets[0]));
        }
        if uses_zookeeper {
            findings.extend(not_restored(&sets[0])?);
        } else {
            findings.extend(zookeeper_references(&objects));
        }
        Ok(Deliverables {
            public,
            secret,
            settings: Vec::new(),
            originals: Some(originals),
            hosts: None,
            findings,
        })
    }

    /// Writes the final template and the original update strategy. Returns the stored set.
    fn finish_set(&self, cluster: &Cluster<'_>, role: Role) -> anyhow::Result<Value> {
        let snapshot = self.snapshot(role)?;
        let live = snapshot.set.as_ref();
        // The strategy is written last, so such a set is finished or was never changed.
        if let Some(live) =
            live.filter(|set| set["spec"]["updateStrategy"]["type"] != "OnDelete" && !is_terminating(set))
            && snapshot.state()?.is_none_or(|state| state.is_finished)
        {
            return Ok(live.clone());
        }
        let mut state = self.complete_state(cluster, role, &snapshot)?;
        state.is_finished = true;
        for (name, assignment) in &state.pods {
            ensure!(
                !assignment.is_held,
                "pod/{name} is stopped; run `kraft-bridge status` for the command that starts it"
            );
            ensure!(
                snapshot
                    .pod(name)
                    .map_or(Ok(true), |pod| assignment.is_met_by(pod))?,
                "the restart of pod/{name} was interrupted; run {}, and then the command again",
                self.kubectl.advice(&format!("delete pod/{name}"))
            );
        }
        let mut strategy = self.original["spec"]["updateStrategy"].clone();
        let set = if state.pods.values().all(|pod| pod.is_original) {
            self.restored(live)
        } else {
            // Pods below the partition would be created from the template of before the migration.
            if strategy["type"] == "RollingUpdate" {
                strategy["rollingUpdate"]["partition"] = json!(0);
            }
            self.definition(role, &state, live)?
        };
        let mut set = manifest(&self.write_set(cluster, &set, live)?);
        self.relabel(cluster, role)?;
        set["spec"]["updateStrategy"] = strategy;
        self.kubectl.write(&["replace", "--save-config"], &set)
    }

    /// Marks the pods as up to date. A rolling update would restart them without waiting for their replicas.
    fn relabel(&self, cluster: &Cluster<'_>, role: Role) -> anyhow::Result<()> {
        self.kubectl.wait(cluster.timeout, || {
            let snapshot = self.snapshot(role)?;
            let pending = Pending(
                format!("statefulset/{}", self.set_name(role)),
                "has outdated pods",
            );
            let Some(status) = snapshot
                .set
                .as_ref()
                .filter(|set| is_observed(set))
                .map(|set| &set["status"])
            else {
                return Ok(Continue(pending));
            };
            let revision = text(&status["updateRevision"]);
            let outdated = snapshot
                .pods
                .iter()
                .filter(|pod| pod["metadata"]["labels"][REVISION_LABEL] != revision);
            // The status shows that the StatefulSet controller has seen the labels.
            let is_done =
                outdated.clone().next().is_none() && status["updatedReplicas"] == snapshot.pods.len();
            for pod in outdated.filter(|pod| !is_terminating(pod)) {
                self.kubectl.run(&[
                    "label",
                    "--overwrite",
                    &reference(pod),
                    &format!("{REVISION_LABEL}={revision}"),
                ])?;
            }
            Ok(if is_done { Break(()) } else { Continue(pending) })
        })
    }

    /// Deletes the controllers' set and Service. Their claims remain.
    fn remove_controllers(&self, cluster: &Cluster<'_>) -> anyhow::Result<()> {
        let snapshot = self.snapshot(Role::Controller)?;
        if let (Some(set), Some(state)) = (&snapshot.set, snapshot.state()?) {
            ensure!(
                state.pods.values().all(|pod| pod.is_held),
                "{} has a controller that was not stopped; check with `kraft-bridge status` that no broker uses \
                 it, and delete the set",
                reference(set)
            );
            self.release_claims(cluster, set)?;
        }
        self.kubectl
            .delete(&["statefulsets,services", &self.selector("controller")])?;
        let find = || Ok(self.kubectl.list(&["pods", &self.selector("controller")])?.pop());
        self.kubectl
            .wait_until_none(cluster.timeout, "has not shut down", find)
    }

    fn remove_unused_secrets(&self, objects: &[Value]) -> anyhow::Result<()> {
        let used: Vec<String> = objects
            .iter()
            .chain([&self.original])
            .flat_map(dependencies)
            .collect();
        let secrets = self
            .kubectl
            .run(&["get", "secrets", "-o=name", &self.selector("files")])?;
        let unused: Vec<&str> = secrets
            .lines()
            .filter(|secret| !used.iter().any(|it| it == secret))
            .collect();
        if unused.is_empty() {
            Ok(())
        } else {
            self.kubectl.delete(&unused)
        }
    }

    fn selector(&self, role: &str) -> String {
        format!(
            "--selector={CLUSTER_LABEL}={},{ROLE_LABEL}={role}",
            name(&self.original)
        )
    }
}

/// Reports a set in ZooKeeper mode that still has a generated template.
pub(super) fn not_restored(set: &Value) -> anyhow::Result<Option<Finding>> {
    let state = State::of(&set["spec"]["template"])?;
    Ok(state.map(|_| Code::TemplateNotRestored.summary_at(reference(set))))
}

/// Reports the pods that were created from an earlier template.
pub(super) fn not_restarted(brokers: &Snapshot) -> anyhow::Result<Vec<Finding>> {
    let (state, mut findings) = (brokers.state()?, Vec::new());
    for pod in &brokers.pods {
        if State::of(pod)? != state {
            findings.push(Code::PodNotRestarted.summary_at(reference(pod)));
        }
    }
    Ok(findings)
}
