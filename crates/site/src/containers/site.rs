//! The site of a plan for Docker Compose or a StatefulSet.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use anyhow::{Context, bail};
use itertools::Itertools;
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_network::clock::{Clock, pause};
use kraft_bridge_node::kafka::validation::Validation;
use kraft_bridge_observe::cluster::once::is_zookeeper_open;
use kraft_bridge_plan::sequencer::{NodeStates, Remedy, Scope};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_terminal::error_message;

use super::check::{check_workload, validate_workloads};
use super::{Cluster, Deliverables, Deployment, Location, Workload};
use crate::hook::Hosts;
use crate::process::{concurrently, require_all};
use crate::{Capabilities, Exchange, PerNode, Service, Site, Verb, ZookeeperUsers, files};

/// The number of containers in which a task is tried, because a pod can be deleted at any time.
const ATTEMPTS_MAX: usize = 4;
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// The time for which states are reused. An outage is polled ten times per second.
const STATES_AGE_MAX: Duration = Duration::from_secs(3);

/// The containers of a plan.
pub(crate) struct Containers<'a> {
    hosts: Hosts<'a>,
    deployment: Deployment,
    /// The workloads that have passed their check in this run, each with its output.
    checked: RefCell<Vec<(Workload, String)>>,
    /// The last states since a stop or start, with their age.
    states: RefCell<Option<(Result<NodeStates, String>, Clock)>>,
    is_backed_up: Cell<bool>,
}

impl<'a> Containers<'a> {
    pub(crate) fn new(hosts: Hosts<'a>, deployment: Deployment) -> Self {
        Containers {
            hosts,
            deployment,
            checked: RefCell::default(),
            states: RefCell::default(),
            is_backed_up: Cell::new(false),
        }
    }

    fn cluster(&self) -> Cluster<'_> {
        Cluster {
            timeout: self.hosts.supervisor.timeout,
            ..self.deployment.cluster(self.hosts.plan)
        }
    }
}

fn workloads(cluster: &Cluster<'_>, services: &[Service<'_>]) -> anyhow::Result<Vec<Workload>> {
    services
        .iter()
        .map(|service| cluster.workload(service.node.id, service.program, service.stage))
        .collect()
}

impl Cluster<'_> {
    /// Returns the states of the nodes according to the platform.
    pub fn states(&self) -> Result<NodeStates, String> {
        self.platform()
            .states(self)
            .map_err(|error| error_message(&error))
            .inspect_err(|error| tracing::warn!(error, "Could not read the states of the containers"))
    }

    /// Delivers a request, to another container if the first one vanishes.
    fn run_task(&self, hosts: &Hosts<'_>, exchange: &Exchange<'_>) -> anyhow::Result<()> {
        let (mut attempts, clock) = (0, Clock::start());
        loop {
            let error = match self
                .platform()
                .task_container(self, exchange.node.id, exchange.task)
            {
                Ok(container) => match hosts.run_task("", container.kraft_bridge([""; 0]), exchange) {
                    Ok(()) => return Ok(()),
                    Err(_) if exchange.read_response().is_ok() => return Ok(()),
                    // The process in a container outlives the client that has started it, and may still be writing.
                    Err(error) if !exchange.task.row().is_check && container.is_running() => {
                        return Err(error);
                    }
                    Err(error) => error,
                },
                Err(error) => error.context("there is no container for the task"),
            };
            attempts += 1;
            if attempts == ATTEMPTS_MAX || clock.elapsed() >= self.timeout {
                return Err(error);
            }
            tracing::info!(
                error = error_message(&error),
                "Repeating a node task in a new container"
            );
            pause(RETRY_INTERVAL);
        }
    }
}

impl Site for Containers<'_> {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            reports_exits: true,
            // The file of a stopped container is gone, and its path may lead to the sample file of an image.
            keeps_files: false,
            has_one_clock: self.deployment.location.platform().has_one_clock(),
            creates_controllers: true,
            ..Capabilities::HOSTS
        }
    }

    fn control(&self, verb: Verb, services: &[Service<'_>]) -> anyhow::Result<()> {
        let (cluster, nodes) = (self.cluster(), services.iter().map(|it| it.node.id).collect_vec());
        services.iter().try_for_each(|it| it.log(cluster.plan, verb))?;
        if !self.is_backed_up.get() {
            self.deployment.back_up()?;
            self.is_backed_up.set(true);
        }
        self.states.take();
        match verb {
            Verb::Stop => cluster.platform().stop(&cluster, &nodes),
            Verb::Start => {
                let mut workloads = workloads(&cluster, services)?;
                for (workload, service) in workloads.iter_mut().zip(services) {
                    workload.hands_over = service.hands_over;
                }
                cluster.platform().start(&cluster, &workloads)
            }
        }
    }

    fn check(&self, services: &[Service<'_>]) -> anyhow::Result<Vec<Option<String>>> {
        let cluster = self.cluster();
        let workloads = workloads(&cluster, services)?;
        let (mut checked, mut new, mut results) = (self.checked.borrow_mut(), workloads.clone(), Vec::new());
        new.retain(|workload| checked.iter().all(|(other, _)| other != workload));
        new.sort_by_key(|workload| workload.program);
        // One program at a time, so that a node has only one trial container.
        for group in new.chunk_by(|one, other| one.program == other.program) {
            let outputs = concurrently(group, |it| Ok((it.clone(), check_workload(&cluster, it)?)));
            results.extend(outputs.into_iter().map_ok(|output| checked.push(output)));
        }
        require_all(results)?;
        let output = |workload| Some(checked.iter().find(|it| it.0 == workload)?.1.clone());
        Ok(workloads.into_iter().map(output).collect())
    }

    fn validate(&self, groups: &[&[Service<'_>]]) -> Option<PerNode<Vec<Validation>>> {
        let cluster = self.cluster();
        Some(concurrently(groups, |group| {
            validate_workloads(&cluster, &workloads(&cluster, group)?)
        }))
    }

    fn run(&self, exchanges: &[Exchange<'_>]) -> anyhow::Result<PerNode<()>> {
        let (cluster, hosts) = (self.cluster(), &self.hosts);
        Ok(concurrently(exchanges, |it| cluster.run_task(hosts, it)))
    }

    fn states(&self, scope: Scope) -> Result<NodeStates, String> {
        let mut last = self.states.borrow_mut();
        // The gate of a stop must see every terminating pod. Compose replaces no container by itself.
        let is_gate =
            scope == Scope::Partitions && matches!(self.deployment.location, Location::StatefulSet(_));
        last.take_if(|(_, age)| is_gate || age.elapsed() >= STATES_AGE_MAX);
        let (states, _) = last.get_or_insert_with(|| (self.cluster().states(), Clock::start()));
        states.clone()
    }

    fn findings(&self, is_last_chance: bool) -> anyhow::Result<Vec<Finding>> {
        if is_last_chance {
            self.checked.take();
        }
        self.cluster().live_findings()
    }

    /// With the user's own definitions, the platform would restart the brokers in ZooKeeper mode.
    fn restore(&self, is_dry_run: bool) -> anyhow::Result<Option<String>> {
        let cluster = self.cluster();
        let Some(problem) = cluster.overwritten()? else {
            return Ok(None);
        };
        if is_dry_run {
            return Ok(Some(format!("{problem}; a real run restores it")));
        }
        let restored = cluster.platform().restore_definitions(&cluster);
        restored.context(problem.clone())?;
        Ok(Some(format!(
            "{problem}; restored it for the containers that were not replaced. Pause the tool that deploys it"
        )))
    }

    /// A dry run only requires that ZooKeeper runs.
    fn restore_zookeeper(&self, is_dry_run: bool) -> anyhow::Result<Option<String>> {
        let (cluster, plan) = (self.cluster(), self.hosts.plan);
        let was_open = is_zookeeper_open(plan)?;
        let manual_start = format!(
            "start its containers at the address in zookeeper.connect of {}, with their old volumes or empty ones",
            plan.old_config().display()
        );
        if !is_dry_run {
            cluster.platform().restore_zookeeper(&cluster)?;
        } else if !was_open {
            let fix = match cluster.deployment.location {
                Location::Compose(_) => {
                    "add --apply: it restores ZooKeeper's service, runs the same checks, and asks before the outage"
                }
                Location::StatefulSet(_) => &manual_start,
            };
            bail!("the revert was not checked, because ZooKeeper is not accepting connections\n{fix}");
        }
        Ok((!was_open).then_some(manual_start))
    }

    fn check_hand_over(&self) -> (String, Vec<Finding>) {
        let nodes = self.hosts.plan.manifest.nodes.iter().map(|it| it.id);
        self.cluster().check_hand_over(&nodes.collect_vec())
    }

    fn finish(&self, users: ZookeeperUsers) -> anyhow::Result<Option<Deliverables>> {
        let cluster = self.cluster();
        cluster.platform().finish(&cluster, users).map(Some).context(
            "all steps have succeeded, but the definitions of the containers are not final; run the command again",
        )
    }

    fn remedy(&self, remedy: Remedy) -> Option<Remedy> {
        match remedy {
            // The platform chooses the host of a container.
            Remedy::MoveController(_) => None,
            Remedy::StartControllers => Some(Remedy::StartContainers),
            other => Some(other),
        }
    }

    fn has_copied_data(&self, broker: NodeId) -> bool {
        files::copied_data(self.hosts.plan, broker).exists()
    }
}
