//! The executor of a plan for Docker Compose or a StatefulSet.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_files::private::write_transient;
use kraft_bridge_migration::znode::rfc3339;
use kraft_bridge_network::clock::{Clock, pause, wall};
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::sequencer::Action;
use kraft_bridge_site::containers::check::check_workload;
use kraft_bridge_site::containers::{Cluster, Deployment, TaskContainer, Workload, concurrently};
use kraft_bridge_terminal::error_message;

use super::hook::task_job;
use super::{CONCURRENCY_MAX, Exchange, Executor, Service, Services, Transport, Verb};
use crate::apply::console::Console;
use crate::apply::files;
use crate::apply::process::Job;
use crate::apply::tasks::read_response;

/// The number of containers in which a task is tried, because a pod can be deleted at any time.
const ATTEMPTS_MAX: usize = 4;
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// The containers of a plan.
pub(in crate::apply) struct Containers<'a> {
    plan: &'a Plan,
    deployment: Deployment,
    timeout: Duration,
    /// The workloads that have passed their check in this run, each with its output.
    checked: RefCell<Vec<(Workload, String)>>,
    is_backed_up: Cell<bool>,
}

impl<'a> Containers<'a> {
    /// Returns `None` unless the plan is for containers.
    pub(super) fn load(plan: &'a Plan, timeout: Duration) -> anyhow::Result<Option<Self>> {
        Ok(Deployment::load(plan)?.map(|deployment| Containers {
            plan,
            deployment,
            timeout,
            checked: RefCell::default(),
            is_backed_up: Cell::new(false),
        }))
    }

    pub(in crate::apply) fn cluster(&self) -> Cluster<'_> {
        Cluster {
            timeout: self.timeout,
            ..self.deployment.cluster(self.plan)
        }
    }

    /// Makes the next check try every workload again.
    pub(in crate::apply) fn forget_checks(&self) {
        self.checked.take();
    }

    fn workloads(&self, services: &[Service<'_>]) -> anyhow::Result<Vec<Workload>> {
        let cluster = self.cluster();
        services
            .iter()
            .map(|it| cluster.workload(it.node.id, it.program, it.stage))
            .collect()
    }

    fn task_containers(&self, exchanges: &[&Exchange<'_>]) -> anyhow::Result<Vec<TaskContainer>> {
        let cluster = self.cluster();
        let created = concurrently(exchanges, |Exchange { node, task, .. }| {
            let container = cluster.platform().task_container(&cluster, node.id, *task);
            container.with_context(|| format!("node {} has no container for its task", node.id))
        });
        created.into_iter().collect()
    }

    fn run_tasks(&self, executor: &Executor<'_>, exchanges: &[Exchange<'_>]) -> anyhow::Result<()> {
        let (mut pending, mut attempts, clock) = (Vec::from_iter(exchanges), 0, Clock::start());
        loop {
            attempts += 1;
            let error = match self.task_containers(&pending) {
                Ok(containers) => {
                    let mut tasks = pending.iter().zip(&containers);
                    let jobs = tasks
                        .clone()
                        .map(|(exchange, container)| self.job(exchange, container));
                    let Err(error) = executor.supervisor.run(jobs, CONCURRENCY_MAX) else {
                        return Ok(());
                    };
                    if tasks.any(|(exchange, container)| may_be_writing(exchange, container)) {
                        return Err(error);
                    }
                    error
                }
                Err(error) => error,
            };
            if attempts == ATTEMPTS_MAX || clock.elapsed() >= self.timeout {
                return Err(error);
            }
            tracing::info!(
                error = error_message(&error),
                "Repeating a node task in a new container"
            );
            pending.retain(|exchange| read_response(exchange).is_err());
            pause(RETRY_INTERVAL);
        }
    }

    fn job(&self, exchange: &Exchange<'_>, container: &TaskContainer) -> anyhow::Result<Job> {
        files::remove(&exchange.response)?;
        let title = format!("kraft-bridge run-task for node {}", exchange.node.id);
        task_job(self.plan, title, container.kraft_bridge(["run-task"]), exchange)
    }
}

/// Returns true if a task that changes files has not responded, and its container has not vanished. The process in
/// a container outlives the client that has started it.
fn may_be_writing(exchange: &Exchange<'_>, container: &TaskContainer) -> bool {
    !Action::Run(exchange.task, vec![exchange.node.id]).is_check()
        && read_response(exchange).is_err()
        && container.is_running()
}

impl Services for &Containers<'_> {
    fn control(
        &self,
        _: &Executor<'_>,
        verb: Verb,
        services: &[Service<'_>],
        _: &mut Console,
    ) -> anyhow::Result<()> {
        for service in services {
            let line = format!("--- {} {} {}\n", rfc3339(wall()), verb.name(), service.program);
            files::append(&files::node_log(self.plan, service.node), &line)?;
        }
        if !self.is_backed_up.get() {
            self.deployment.back_up()?;
            self.is_backed_up.set(true);
        }
        let cluster = self.cluster();
        match verb {
            Verb::Stop => cluster
                .platform()
                .stop(&cluster, &services.iter().map(|it| it.node.id).collect_vec()),
            Verb::Start => cluster.platform().start(&cluster, &self.workloads(services)?),
        }
    }

    fn check(&self, _: &Executor<'_>, services: &[Service<'_>]) -> anyhow::Result<()> {
        let (cluster, workloads) = (self.cluster(), self.workloads(services)?);
        let mut checked = self.checked.borrow_mut();
        let mut new = workloads.clone();
        new.retain(|workload| checked.iter().all(|(other, _)| other != workload));
        new.sort_by_key(|workload| workload.program);
        let mut problems = Vec::new();
        // One program at a time, so that a node has only one trial container.
        for group in new.chunk_by(|one, other| one.program == other.program) {
            let results = concurrently(group, |workload| check_workload(&cluster, workload));
            for (workload, result) in group.iter().zip(results) {
                match result {
                    Ok(output) => checked.push((workload.clone(), output)),
                    Err(error) => problems.push(error_message(&error)),
                }
            }
        }
        ensure!(problems.is_empty(), "{}", problems.join("\n"));
        for (service, workload) in services.iter().zip(&workloads) {
            if let Some((_, output)) = checked.iter().find(|(other, _)| other == workload) {
                write_transient(&service.check_output(self.plan), output.as_bytes())?;
            }
        }
        Ok(())
    }
}

impl Transport for Containers<'_> {
    fn deliver(
        &self,
        executor: &Executor<'_>,
        exchanges: &[Exchange<'_>],
        _: &mut Console,
    ) -> anyhow::Result<()> {
        exchanges
            .chunks(CONCURRENCY_MAX)
            .try_for_each(|chunk| self.run_tasks(executor, chunk))
    }
}
