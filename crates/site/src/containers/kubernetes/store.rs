//! Reads and writes the state of the sets.

use std::sync::{Mutex, PoisonError};

use anyhow::ensure;

use kraft_bridge_protocol::NodeId;
use serde_json::Value;

use super::hand_over::is_handed_over;
use super::object::{is_terminating, manifest, name, pod_spec, reference};
use super::pods::Snapshot;
use super::sets::{RETENTION, with_immutable_fields};
use super::state::{Assignment, State};
use super::{Role, StatefulSet};
use crate::containers::json::{items, text};
use crate::containers::{Cluster, Workload};

/// Orders the updates of concurrent tasks.
static UPDATE: Mutex<()> = Mutex::new(());

impl StatefulSet {
    /// Changes the state of a set. Existing pods are not affected. `change` must create the Secrets that it assigns.
    pub(super) fn update(
        &self,
        cluster: &Cluster<'_>,
        role: Role,
        change: impl FnOnce(&mut State) -> anyhow::Result<()>,
    ) -> anyhow::Result<State> {
        let _guard = UPDATE.lock().unwrap_or_else(PoisonError::into_inner);
        let snapshot = self.snapshot(role)?;
        let stored = snapshot.state()?;
        let mut state = self.complete_state(cluster, role, &snapshot)?;
        change(&mut state)?;
        state.is_finished = false;
        if stored.as_ref() == Some(&state) && !snapshot.set.as_ref().is_some_and(is_terminating) {
            return Ok(state);
        }
        if stored.is_none_or(|stored| stored.is_finished) {
            self.save_originals(cluster)?;
            if role == Role::Controller {
                self.kubectl.put(&self.controller_service())?;
            }
        }
        if role == Role::Broker {
            // The original Service may have been applied again.
            self.publish_unready(true)?;
        }
        let live = snapshot.set.as_ref();
        self.write_set(cluster, &self.definition(role, &state, live)?, live)?;
        Ok(state)
    }

    /// Returns the state with an assignment for each node of the plan, whose Secret exists.
    pub(super) fn complete_state(
        &self,
        cluster: &Cluster<'_>,
        role: Role,
        snapshot: &Snapshot,
    ) -> anyhow::Result<State> {
        self.require_set(role, snapshot)?;
        let mut state = snapshot.state()?.unwrap_or_default();
        // An earlier plan may have written the original template.
        if self.has_original_template(snapshot) {
            state.pods.values_mut().for_each(|pod| pod.is_original = true);
        }
        // If the template was overwritten, the pods still have their assignments.
        for pod in &snapshot.pods {
            if let Some(own) = Assignment::of(pod)? {
                state.pods.entry(name(pod).to_owned()).or_insert(own);
            }
        }
        let has_changed = state.pods.values().any(|pod| pod.is_held || !pod.is_original);
        let members = self.members(cluster, role)?;
        state.pods.retain(|pod, _| members.contains_key(pod));
        for (pod, node) in members {
            if !state.pods.contains_key(&pod) {
                let is_migrated = snapshot.is_handed_over() || snapshot.pod(&pod).is_some_and(is_handed_over);
                let workload = first_workload(cluster, is_migrated || role == Role::Controller, node)?;
                let mut assignment = self.store_files(cluster, &workload)?;
                assignment.is_held =
                    !is_migrated && (role == Role::Controller || has_changed && snapshot.pod(&pod).is_none());
                state.pods.extend([(pod, assignment)]);
            }
        }
        Ok(state)
    }

    /// Returns the pods that an eviction would return to the original template. Any other template is a blocker.
    pub(super) fn overwritten_pods(&self, brokers: &Snapshot) -> anyhow::Result<Vec<String>> {
        let mut pods = Vec::new();
        if brokers.state()?.is_none() && self.has_original_template(brokers) {
            for pod in &brokers.pods {
                if is_handed_over(pod)
                    || Assignment::of(pod)?.is_some_and(|own| own.is_held || !own.is_original)
                {
                    pods.push(name(pod).to_owned());
                }
            }
        }
        Ok(pods)
    }

    fn has_original_template(&self, snapshot: &Snapshot) -> bool {
        snapshot.set.as_ref().map(pod_spec) == Some(pod_spec(&self.original))
    }

    /// Fails if the brokers' set is gone, unless its pods remain, as after an interruption of [`Self::write_set`].
    pub(super) fn require_set(&self, role: Role, snapshot: &Snapshot) -> anyhow::Result<()> {
        ensure!(
            role == Role::Controller || !snapshot.is_empty(),
            "{} and its pods do not exist; create it with {}, from the plan's directory `manifests`, or from \
             `containers/originals` if the brokers ran with their original definition",
            reference(&self.original),
            self.kubectl.advice("apply -f DIRECTORY")
        );
        Ok(())
    }

    /// Creates the Secret of a workload, and returns the assignment that refers to it.
    pub(super) fn store_files(
        &self,
        cluster: &Cluster<'_>,
        workload: &Workload,
    ) -> anyhow::Result<Assignment> {
        let (assignment, secret) = self.assign(cluster, workload)?;
        self.kubectl.put(&secret)?;
        Ok(assignment)
    }

    /// Writes a set. A change to an immutable field needs a new set, which adopts the pods.
    pub(super) fn write_set(
        &self,
        cluster: &Cluster<'_>,
        set: &Value,
        live: Option<&Value>,
    ) -> anyhow::Result<Value> {
        if let Some(live) = live {
            let preview = with_immutable_fields(set, live);
            if !is_terminating(live) && preview == *set {
                return self.kubectl.write(&["replace", "--save-config"], set);
            }
            // An invalid definition must fail while the old set exists.
            if !is_terminating(live) {
                self.kubectl.write(&["replace", "--dry-run=server"], &preview)?;
                self.release_claims(cluster, live)?;
                self.kubectl.delete(&[&reference(live), "--cascade=orphan"])?;
            }
            let find = || self.kubectl.get(&reference(live));
            self.kubectl
                .wait_until_none(cluster.timeout, "still exists", find)?;
        }
        self.kubectl.write(&["create", "--save-config"], set)
    }

    /// Ensures that the deletion of a set does not delete a claim.
    pub(super) fn release_claims(&self, cluster: &Cluster<'_>, set: &Value) -> anyhow::Result<()> {
        if set["spec"][RETENTION]["whenDeleted"] == "Delete" {
            let mut retaining = manifest(set);
            retaining["spec"][RETENTION]["whenDeleted"] = "Retain".into();
            self.kubectl.write(&["replace"], &retaining)?;
        }
        let is_owned = |claim: &Value| {
            items(&claim["metadata"]["ownerReferences"]).any(|owner| owner["uid"] == set["metadata"]["uid"])
        };
        let condition = "still has the set in its ownerReferences";
        self.kubectl.wait_until_none(cluster.timeout, condition, || {
            let claims = self.kubectl.list(&["persistentvolumeclaims"])?;
            Ok(claims.into_iter().find(is_owned))
        })
    }

    /// Sets whether the brokers' names resolve before they are ready. Their peers connect earlier than that.
    pub(super) fn publish_unready(&self, is_published: bool) -> anyhow::Result<()> {
        if let Some(mut service) = self.governing_service()?
            && service["spec"]["clusterIP"] == "None"
            && (service["spec"]["publishNotReadyAddresses"] == true) != is_published
        {
            service["spec"]["publishNotReadyAddresses"] = is_published.into();
            self.kubectl.write(&["replace"], &service)?;
        }
        Ok(())
    }

    /// Reads the Service that gives the brokers' pods their DNS names.
    pub(super) fn governing_service(&self) -> anyhow::Result<Option<Value>> {
        match text(&self.original["spec"]["serviceName"]) {
            "" => Ok(None),
            name => self.kubectl.get(&format!("service/{name}")),
        }
    }
}

/// Returns the workload of a node without an assignment.
pub(super) fn first_workload(
    cluster: &Cluster<'_>,
    is_kraft: bool,
    node: NodeId,
) -> anyhow::Result<Workload> {
    if is_kraft {
        cluster.final_workload(node)
    } else {
        cluster.original_workload(node)
    }
}
