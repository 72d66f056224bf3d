//! Returns the sets to normal operation, without restarting a pod.

use std::ops::ControlFlow::{Break, Continue};

use anyhow::ensure;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_files::atomic_file::parent;
use kraft_bridge_plan::quoted;
use serde_json::{Value, json};

use super::hand_over::OWN_TEMPLATE;
use super::kubectl::Pending;
use super::manifests::{KINDS, dependencies, zookeeper_references};
use super::object::{is_observed, is_terminating, manifest, name, pod_spec, reference};
use super::pods::Snapshot;
use super::state::{State, controller_bundle};
use super::{CLUSTER_LABEL, ROLE_LABEL, Role, StatefulSet};
use crate::containers::json::{remove, text};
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
        let (objects, release) = (
            self.kubectl.list(&[KINDS])?,
            self.helm_release()?.filter(|_| !is_restored),
        );
        self.remove_unused_secrets(&objects)?;
        let (public, secret) = self.write_manifests(cluster, &sets, &objects, release.as_ref())?;
        let directory = quoted(parent(&public));
        let mut next = Vec::from_iter(
            release
                .iter()
                .flat_map(|it| it.instructions(&self.kubectl, &directory)),
        );
        if !is_restored {
            next.push(format!(
                "move {directory} out of the plan, and deploy BOTH files: pruning deletes what is missing. \
                 ZooKeeper is in neither; keep it for as long as you may need `revert`"
            ));
            next.push(format!(
                "when you delete the plan, also delete its backup, secret/{}",
                self.backup_name()
            ));
        }
        let mut findings = not_restarted(&self.snapshot_in(Role::Broker, &objects))?;
        if uses_zookeeper {
            findings.extend(not_restored(&sets[0])?);
        } else {
            findings.extend(zookeeper_references(&objects));
        }
        Ok(Deliverables {
            public: vec![public],
            secret: vec![secret],
            next,
            settings: Vec::new(),
            originals: Some(originals),
            hosts: None,
            tools: None,
            findings,
        })
    }

    /// Writes the final template and the original update strategy. Returns the stored set.
    fn finish_set(&self, cluster: &Cluster<'_>, role: Role) -> anyhow::Result<Value> {
        let snapshot = self.snapshot(role)?;
        let live = snapshot.set.as_ref();
        if let Some(live) = live.filter(|_| snapshot.is_handed_over()) {
            return self.finish_hand_over(cluster, role, live);
        }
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
        let set = if state.pods.values().all(|pod| pod.is_original) {
            self.restored(live)
        } else {
            self.definition(role, &state, live)?
        };
        self.enable_updates(cluster, role, &self.write_set(cluster, &set, live)?)
    }

    fn finish_hand_over(&self, cluster: &Cluster<'_>, role: Role, live: &Value) -> anyhow::Result<Value> {
        if live["metadata"]["annotations"][OWN_TEMPLATE].is_null() {
            return Ok(live.clone());
        }
        for pod in self
            .members(cluster, role)?
            .keys()
            .filter(|_| role == Role::Controller)
        {
            let exec = self.kubectl.exec(pod, &self.container, &[]);
            exec.run(&["rm", "-rf", &controller_bundle().to_string_lossy()])?;
        }
        self.enable_updates(cluster, role, live)
    }

    /// Restores the update strategy of a set with its final template.
    fn enable_updates(&self, cluster: &Cluster<'_>, role: Role, set: &Value) -> anyhow::Result<Value> {
        self.relabel(cluster, role)?;
        let (mut set, mut strategy) = (manifest(set), self.original["spec"]["updateStrategy"].clone());
        // Pods below the partition would be created from the template of before the migration.
        if strategy["type"] == "RollingUpdate" && pod_spec(&set) != pod_spec(&self.original) {
            strategy["rollingUpdate"]["partition"] = json!(0);
        }
        set["spec"]["updateStrategy"] = strategy;
        remove(&mut set["metadata"]["annotations"], &[OWN_TEMPLATE]);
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

    /// Deletes the controllers' set, Service and budget. Their claims remain.
    fn remove_controllers(&self, cluster: &Cluster<'_>) -> anyhow::Result<()> {
        let snapshot = self.snapshot(Role::Controller)?;
        if let Some(set) = &snapshot.set {
            ensure!(
                snapshot
                    .state()?
                    .is_some_and(|it| it.pods.values().all(|pod| pod.is_held)),
                "{} has a controller that was not stopped; check with `kraft-bridge status` that no broker uses \
                 it, and delete the set",
                reference(set)
            );
            self.release_claims(cluster, set)?;
        }
        self.kubectl.delete(&[
            "statefulsets,services,poddisruptionbudgets",
            &self.selector("controller"),
        ])?;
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
