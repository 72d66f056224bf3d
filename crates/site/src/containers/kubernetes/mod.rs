//! Brokers in a Kubernetes StatefulSet, controlled through `kubectl`.
//!
//! All pods share one template, and any pod can be evicted at any time. The template therefore describes every pod:
//! it has one container per image, whose script runs the pod's program or idles. A stop or a start has three steps:
//!
//! 1. Create a Secret with the node's files. Its name depends on its content, so no kubelet has a stale copy.
//! 2. Replace the template. This one write selects the image, the program and the files together.
//! 3. Delete the pod. The update strategy is `OnDelete`, so the other pods keep running.
//!
//! A pod's definition never changes, so a restarted container runs the same program with the same files.

mod check;
mod discover;
mod finish;
mod hand_over;
mod helm;
mod jobs;
mod kubectl;
mod manifests;
mod network_policy;
mod object;
mod permissions;
mod pods;
mod sets;
mod shutdown;
mod state;
mod store;
mod tasks;
mod template;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use anyhow::Context;
use base64::prelude::{BASE64_STANDARD, Engine};
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_plan::Program;
use kraft_bridge_plan::sequencer::{NodeState, NodeStates, Task};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use self::hand_over::{is_handed_over, own_template};
use self::kubectl::Kubectl;
use self::object::{is_terminating, name, named, pod_spec};
use super::{Broker, Candidate, Cluster, Deliverables, Platform, TaskContainer, Workload, backup, bundle};
use crate::ZookeeperUsers;
use crate::containers::json::{items, text};

const CLUSTER_LABEL: &str = "kraft-bridge/cluster";
const ROLE_LABEL: &str = "kraft-bridge/role";
const ROLES: [Role; 2] = [Role::Controller, Role::Broker];

/// The brokers' StatefulSet.
#[derive(Clone, Serialize, Deserialize)]
pub struct StatefulSet {
    kubectl: Kubectl,
    /// The set before the migration.
    original: Value,
    /// Its governing Service before the migration.
    service: Option<Value>,
    /// The name of the container that runs Kafka.
    container: String,
}

/// One of the two sets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    /// The brokers, including combined nodes.
    Broker,
    /// The dedicated controllers.
    Controller,
}

impl StatefulSet {
    fn set_name(&self, role: Role) -> String {
        match role {
            Role::Broker => name(&self.original).to_owned(),
            // With more than 52 characters, the name of a revision does not fit into a label.
            Role::Controller => format!("{:.41}-controller", name(&self.original)),
        }
    }

    fn backup_name(&self) -> String {
        format!("{}-kraft-bridge", name(&self.original))
    }

    /// Returns the labels of a new object. The brokers' Services and selectors do not match them.
    fn labels(&self, role: &str) -> Value {
        json!({CLUSTER_LABEL: name(&self.original), ROLE_LABEL: role})
    }

    fn secret(&self, name: &str, role: &str, data: &Value) -> Value {
        let metadata = json!({"name": name, "labels": self.labels(role)});
        json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data})
    }

    fn original_container(&self) -> &Value {
        named(&pod_spec(&self.original)["containers"], &self.container)
    }

    fn claim_templates(&self) -> Vec<&str> {
        items(&self.original["spec"]["volumeClaimTemplates"])
            .map(name)
            .collect()
    }

    /// Returns the set and the pod of a node.
    fn locate(&self, cluster: &Cluster<'_>, node: NodeId) -> anyhow::Result<(Role, String)> {
        if let Some(broker) = cluster.deployment.brokers.get(&node) {
            return Ok((Role::Broker, broker.name.clone()));
        }
        let endpoint = cluster
            .plan
            .manifest
            .node(node)
            .and_then(|node| node.controller.as_ref());
        let pod = endpoint.and_then(|endpoint| endpoint.host.split('.').next());
        let pod =
            pod.with_context(|| format!("node {node} has no pod; run `kraft-bridge plan --refresh`"))?;
        Ok((Role::Controller, pod.to_owned()))
    }

    /// Returns the plan's nodes in a set, by the name of their pod.
    fn members(&self, cluster: &Cluster<'_>, role: Role) -> anyhow::Result<BTreeMap<String, NodeId>> {
        let mut members = BTreeMap::new();
        for node in &cluster.plan.manifest.nodes {
            let (own, pod) = self.locate(cluster, node.id)?;
            members.extend((own == role).then_some((pod, node.id)));
        }
        Ok(members)
    }

    /// Returns the pods of those `nodes` that are in a set.
    fn pods_of(&self, cluster: &Cluster<'_>, role: Role, nodes: &[NodeId]) -> anyhow::Result<Vec<String>> {
        let members = self.members(cluster, role)?.into_iter();
        Ok(members
            .filter(|(_, node)| nodes.contains(node))
            .map(|(pod, _)| pod)
            .collect())
    }
}

impl Platform for StatefulSet {
    fn candidates(&self) -> anyhow::Result<Vec<Candidate>> {
        self.running_brokers()
    }

    fn controllers(
        &self,
        ids: &[NodeId],
        port: u16,
        brokers: &BTreeMap<NodeId, Broker>,
    ) -> anyhow::Result<BTreeMap<NodeId, Endpoint>> {
        self.endpoints(ids, port, brokers)
    }

    fn check(&self, cluster: &Cluster<'_>) -> anyhow::Result<Vec<Finding>> {
        self.findings(cluster)
    }

    fn gateway(&self, image: &str) -> anyhow::Result<TaskContainer> {
        self.start_gateway(image)
    }

    fn trial(&self, cluster: &Cluster<'_>, workload: &Workload) -> anyhow::Result<TaskContainer> {
        self.start_trial(cluster, workload)
    }

    fn task_container(
        &self,
        cluster: &Cluster<'_>,
        node: NodeId,
        task: Task,
    ) -> anyhow::Result<TaskContainer> {
        self.container_for_task(cluster, node, task)
    }

    fn write_backup(&self, content: &[u8]) -> anyhow::Result<()> {
        let data = json!({backup::FILE: BASE64_STANDARD.encode(content)});
        let secret = self.secret(&self.backup_name(), "backup", &data);
        self.kubectl.put(&secret).map(drop)
    }

    fn read_backup(&self) -> anyhow::Result<Option<Vec<u8>>> {
        let reference = format!("secret/{}", self.backup_name());
        let secret = self.kubectl.get(&reference)?;
        let content = secret.map(|it| BASE64_STANDARD.decode(text(&it["data"][backup::FILE])));
        content
            .transpose()
            .with_context(|| format!("cannot decode {reference}"))
    }

    fn overwritten(&self) -> anyhow::Result<Vec<String>> {
        self.overwritten_pods(&self.snapshot(Role::Broker)?)
    }

    fn restore_definitions(&self, cluster: &Cluster<'_>) -> anyhow::Result<()> {
        self.update(cluster, Role::Broker, |_| Ok(())).map(drop)
    }

    fn stop(&self, cluster: &Cluster<'_>, nodes: &[NodeId]) -> anyhow::Result<()> {
        // A broker needs the controllers for a controlled shutdown.
        for role in ROLES.into_iter().rev() {
            let pods = self.pods_of(cluster, role, nodes)?;
            if pods.is_empty() || role == Role::Controller && self.snapshot(role)?.is_empty() {
                continue;
            }
            let state = self.update(cluster, role, |state| {
                for (pod, assignment) in &mut state.pods {
                    assignment.is_held |= pods.contains(pod);
                }
                Ok(())
            })?;
            self.converge(cluster, role, &state, &pods)?;
        }
        Ok(())
    }

    fn held(&self) -> anyhow::Result<Vec<String>> {
        // The controllers' pods are also held before their first start.
        let state = self.snapshot(Role::Broker)?.state()?.unwrap_or_default();
        let held = state.pods.into_iter().filter(|(_, pod)| pod.is_held);
        Ok(held.map(|(name, _)| name).collect())
    }

    fn start(&self, cluster: &Cluster<'_>, workloads: &[Workload]) -> anyhow::Result<()> {
        for workload in workloads
            .iter()
            .filter(|workload| workload.program == Program::KraftBridge)
        {
            self.create_controller(cluster, &self.locate(cluster, workload.node)?.1)?;
            let container = self.container_for_task(cluster, workload.node, Task::FindProcess)?;
            if container.bundle != state::controller_bundle() {
                bundle::install(&container.exec, &state::controller_bundle())?;
            }
        }
        let nodes: Vec<NodeId> = workloads.iter().map(|workload| workload.node).collect();
        for role in ROLES {
            let pods = self.pods_of(cluster, role, &nodes)?;
            if pods.is_empty() {
                continue;
            }
            if let Some(live) = self.snapshot(role)?.set
                && cluster.starts_ordinarily(&workloads[0], own_template(&live)?.is_some())
            {
                self.start_ordinarily(cluster, role, &live, &pods)?;
                continue;
            }
            let state = self.update(cluster, role, |state| {
                for workload in workloads {
                    let (own, pod) = self.locate(cluster, workload.node)?;
                    if own == role {
                        state.pods.insert(pod, self.store_files(cluster, workload)?);
                        state.image.clone_from(&workload.image);
                    }
                }
                Ok(())
            })?;
            self.converge(cluster, role, &state, &pods)?;
        }
        Ok(())
    }

    fn states(&self, cluster: &Cluster<'_>) -> anyhow::Result<NodeStates> {
        let (objects, mut states) = (self.kubectl.list(&["statefulsets,pods"])?, NodeStates::new());
        for role in ROLES {
            let snapshot = self.snapshot_in(role, &objects);
            let assignments = snapshot.state()?.unwrap_or_default().pods;
            for (name, id) in self.members(cluster, role)? {
                let state = match snapshot.pod(&name) {
                    Some(pod) if is_terminating(pod) => NodeState::Replacing,
                    _ if assignments.get(&name).is_some_and(|it| it.is_held) => NodeState::Held,
                    Some(pod) => match self.failure(pod)? {
                        Some(failure) => NodeState::Exited(failure),
                        None if is_handed_over(pod) => NodeState::HandedOver,
                        None => NodeState::Running,
                    },
                    None if snapshot.is_handed_over() => NodeState::HandedOver,
                    None => NodeState::Running,
                };
                states.insert(id, state);
            }
        }
        Ok(states)
    }

    fn try_hand_over(
        &self,
        cluster: &Cluster<'_>,
        nodes: &[NodeId],
    ) -> anyhow::Result<(String, Vec<Finding>)> {
        self.try_templates(cluster, nodes)
    }

    fn finish(&self, cluster: &Cluster<'_>, users: ZookeeperUsers) -> anyhow::Result<Deliverables> {
        self.finish_run(cluster, users == ZookeeperUsers::Kafka)
    }
}
