//! The operations that differ between Docker Compose and Kubernetes.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;

use kraft_bridge_diagnostics::Finding;
use kraft_bridge_plan::sequencer::{NodeStates, Task};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;

use super::users::DeclaredUser;
use super::{Broker, Cluster, Exec, Workload};
use crate::{Deliverables, ZookeeperUsers};

/// A container that runs, and may be a broker.
pub struct Candidate {
    /// The name of its service or pod.
    pub(crate) name: String,
    pub(crate) image: String,
    pub(crate) exec: Exec,
    /// The user in its definition; `None` if it may become any user.
    pub(crate) user: Option<DeclaredUser>,
    /// The names of the variables that the user has set, as opposed to the image or its entrypoint.
    pub(crate) variables: Vec<String>,
    /// The values of its variables according to the platform, unless kraft-bridge derived them from a broker.
    pub(crate) values: BTreeMap<String, String>,
    /// The mount points whose content outlives the container, and that the new container also gets.
    pub(crate) volumes: Vec<PathBuf>,
    /// Those of `volumes` that have no name. The hand-over keeps only the ones with a log directory.
    pub(crate) anonymous_volumes: Vec<PathBuf>,
    /// True if it has the addresses of a host that it cannot leave.
    pub(crate) has_host_network: bool,
    /// The values that the platform passes to it and that differ on another host, each after the name of its source.
    pub(crate) placement: Vec<(&'static str, String)>,
    /// True if a rollback started it with the image and the settings of the user's own definition.
    pub(crate) is_rolled_back: bool,
}

/// A container that has the kraft-bridge bundle.
pub struct TaskContainer {
    pub(crate) exec: Exec,
    /// The directory of the bundle.
    pub(crate) bundle: PathBuf,
    /// The command that removes a temporary container. It runs when this value is dropped.
    pub(crate) removal: Option<Command>,
}

/// A Compose project or a StatefulSet. The platform itself stores what each node is to run, so every method can be
/// repeated after an interruption, and none depends on `PLAN/state`. No method deletes a volume or a claim.
pub trait Platform: Sync {
    /// Returns true if all containers run on one machine.
    fn has_one_clock(&self) -> bool {
        false
    }

    /// Returns true if all containers share the network of one host, and therefore its ports.
    fn has_host_network(&self) -> bool {
        false
    }

    /// Lists the running containers that may be brokers.
    fn candidates(&self) -> anyhow::Result<Vec<Candidate>>;

    /// Returns the default listeners of the controllers. `ids` that are brokers' become combined nodes.
    fn controllers(
        &self,
        ids: &[NodeId],
        port: u16,
        brokers: &BTreeMap<NodeId, Broker>,
    ) -> anyhow::Result<BTreeMap<NodeId, Endpoint>>;

    /// Reports what prevents or endangers a migration on this platform. Changes nothing.
    fn check(&self, cluster: &Cluster<'_>) -> anyhow::Result<Vec<Finding>>;

    /// Creates a temporary container of `image` in the brokers' network. It does not depend on any node.
    fn gateway(&self, image: &str) -> anyhow::Result<TaskContainer>;

    /// Creates a temporary container with the image, user, variables, files and volumes that `workload` would have.
    /// The node is not affected, and may be running. The bundle may not be installed yet.
    fn trial(&self, cluster: &Cluster<'_>, workload: &Workload) -> anyhow::Result<TaskContainer>;

    /// Returns a container for `task`, with the node's user, files and volumes. The node may be running, held or
    /// not created yet. If it is running, a task that looks for its process finds it.
    fn task_container(
        &self,
        cluster: &Cluster<'_>,
        node: NodeId,
        task: Task,
    ) -> anyhow::Result<TaskContainer>;

    /// Stores a backup with the platform's secrets, and replaces an earlier one.
    fn write_backup(&self, content: &[u8]) -> anyhow::Result<()>;

    /// Returns the backup, if there is one.
    fn read_backup(&self) -> anyhow::Result<Option<Vec<u8>>>;

    /// Returns the services or pods that no longer have the definition that kraft-bridge wrote.
    fn overwritten(&self) -> anyhow::Result<Vec<String>>;

    /// Restores the overwritten definitions whose containers were not replaced. Restarts no node: only the sequencer can
    /// decide what a replaced container may run.
    fn restore_definitions(&self, cluster: &Cluster<'_>) -> anyhow::Result<()>;

    /// Shuts nodes down cleanly, and holds them: nothing but [`Platform::start`] starts their programs again.
    fn stop(&self, cluster: &Cluster<'_>, nodes: &[NodeId]) -> anyhow::Result<()>;

    /// Returns the services, or the brokers' pods, that [`Platform::stop`] has stopped and still holds.
    fn held(&self) -> anyhow::Result<Vec<String>>;

    /// Starts nodes, without waiting until they are ready.
    fn start(&self, cluster: &Cluster<'_>, workloads: &[Workload]) -> anyhow::Result<()>;

    /// Returns the state of each node. A program that has exited is described with the last lines of its log.
    fn states(&self, cluster: &Cluster<'_>) -> anyhow::Result<NodeStates>;

    /// Starts ZooKeeper again if [`Platform::finish`] has removed it, without waiting until it is ready.
    fn restore_zookeeper(&self, _: &Cluster<'_>) -> anyhow::Result<()> {
        Ok(())
    }

    /// Generates the ordinary definitions, and runs the entrypoints of `nodes` on scratch volumes. Changes nothing.
    /// Returns the diff from the original definitions, and the warnings.
    fn try_hand_over(
        &self,
        cluster: &Cluster<'_>,
        nodes: &[NodeId],
    ) -> anyhow::Result<(String, Vec<Finding>)>;

    /// Removes what only a run needs, once it has reached its goal. Restarts no node.
    fn finish(&self, cluster: &Cluster<'_>, users: ZookeeperUsers) -> anyhow::Result<Deliverables>;
}
