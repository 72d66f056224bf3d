//! The site of a plan that was created with `--ssh` or `--ansible`.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Severity};
use kraft_bridge_node::host::{Content, Finish, Install, Readiness, Role, Software, Start};
use kraft_bridge_plan::{Node, Program};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_terminal::error_message;
use parking_lot::Mutex;

use super::{Fleet, HostChanges, open};
use crate::files::{copy_of, read};
use crate::hook::Hosts;
use crate::process::{concurrently, on_threads, require_all};
use crate::{Deliverables, Exchange, PerNode, Service, Site, Verb};

/// The units of a plan.
pub(crate) struct Systemd<'a> {
    hosts: Hosts<'a>,
    fleet: Fleet,
    /// The programs that this run has installed.
    installed: Mutex<BTreeSet<(NodeId, Program)>>,
}

impl<'a> Systemd<'a> {
    pub(crate) fn new(hosts: Hosts<'a>, fleet: Fleet) -> Self {
        Systemd {
            hosts,
            fleet,
            installed: Mutex::default(),
        }
    }

    /// Checks the services, and fails unless all are ready.
    fn require_ready(
        &self,
        services: &[&Service<'_>],
    ) -> anyhow::Result<BTreeMap<(NodeId, Program), Readiness>> {
        let launches = services.iter().map(|it| (it.node, it.program, it.stage));
        for finding in self.fleet.withheld_code(self.hosts.plan, launches.clone()) {
            ensure!(
                finding.severity != Severity::Blocker,
                "{}; to give it those, add `--accept {}`",
                finding.problem,
                finding.code
            );
        }
        let checked = self
            .fleet
            .check(self.hosts.plan, launches, self.hosts.supervisor.timeout);
        let problems = checked
            .iter()
            .filter_map(|(host, _, it)| Some(format!("{host}: {}", it.problem.as_ref()?)));
        let problems = problems.unique().join("\n");
        ensure!(problems.is_empty(), problems);
        Ok(checked
            .into_iter()
            .map(|(_, (node, program, _), it)| ((node.id, program), it))
            .collect())
    }

    fn install_one(&self, service: &Service<'_>, lacks_software: bool) -> anyhow::Result<()> {
        let (plan, node, timeout) = (self.hosts.plan, service.node, self.hosts.supervisor.timeout);
        let (definition, mut copies) = (
            self.fleet
                .definition(plan, node, service.program, service.stage)?,
            BTreeMap::new(),
        );
        if let Role::Controller(controller) = &definition.role {
            for path in controller.copies.iter().flatten() {
                copies.insert(
                    path.clone(),
                    Content(read(&copy_of(
                        &plan.hosts(),
                        self.fleet.template_id(plan, node),
                        path,
                    ))?),
                );
            }
        }
        let (remote, task) = (
            self.fleet.place(plan, node)?.0,
            Install {
                definition: definition.clone().into(),
                copies,
            },
        );
        match &definition.software {
            Software::Release(archive) if lacks_software => {
                remote.run_with(task, || open(archive), timeout)?
            }
            _ if lacks_software || node.broker.is_none() => remote.run(task, timeout)?,
            _ => {}
        }
        self.installed.lock().insert((node.id, service.program));
        Ok(())
    }

    fn control_one(&self, verb: Verb, service: &Service<'_>) -> anyhow::Result<()> {
        let (plan, node, timeout) = (self.hosts.plan, service.node, self.hosts.supervisor.timeout);
        let (remote, stop) = self.fleet.place(plan, node)?;
        service.log(plan, verb)?;
        match verb {
            Verb::Stop => remote.run(stop, timeout),
            Verb::Start => remote.run(
                Start(
                    self.fleet
                        .definition(plan, node, service.program, service.stage)?
                        .into(),
                ),
                timeout,
            ),
        }
    }
}

impl Site for Systemd<'_> {
    fn install(&self, services: &[Service<'_>]) -> anyhow::Result<()> {
        let key = |service: &Service<'_>| (service.node.id, service.program);
        let new = Vec::from_iter(
            services
                .iter()
                .filter(|it| !self.installed.lock().contains(&key(it)))
                .sorted_by_key(|it| key(it))
                .dedup_by(|one, other| key(one) == key(other)),
        );
        let ready = self.require_ready(&new)?;
        // sshd allows ten sessions on a connection, so the programs of a node are installed in turn.
        let groups = Vec::from_iter(new.chunk_by(|one, other| one.node == other.node));
        require_all(concurrently(&groups, |group| {
            group.iter().try_for_each(|it| {
                self.install_one(it, ready[&key(it)].lacks_software)
                    .with_context(|| title(it.node))
            })
        }))
    }

    fn control(&self, verb: Verb, services: &[Service<'_>]) -> anyhow::Result<()> {
        // Only a repair starts a program that the run has not installed yet.
        if verb == Verb::Start {
            self.install(services)?;
        }
        require_all(on_threads(usize::MAX, services, |it| {
            self.control_one(verb, it).with_context(|| title(it.node))
        }))
    }

    fn check(&self, services: &[Service<'_>]) -> anyhow::Result<Vec<Option<String>>> {
        let ready = self.require_ready(&Vec::from_iter(services))?;
        for key in ready
            .iter()
            .filter(|(_, it)| it.lacks_software)
            .map(|(key, _)| key)
        {
            self.installed.lock().remove(key);
        }
        Ok(services
            .iter()
            .map(|it| Some(ready.get(&(it.node.id, it.program))?.command.clone()))
            .collect())
    }

    fn run(&self, exchanges: &[Exchange<'_>]) -> anyhow::Result<PerNode<()>> {
        Ok(concurrently(exchanges, |it| {
            self.fleet
                .place(self.hosts.plan, it.node)?
                .0
                .deliver(&self.hosts, it)
        }))
    }

    /// A lost host, which can be the reason for a rollback, is only reported.
    fn finish(&self, uses_zookeeper: bool) -> anyhow::Result<Option<Deliverables>> {
        let (plan, mut changes, mut findings) = (self.hosts.plan, HostChanges::default(), Vec::new());
        let results = concurrently(&plan.manifest.nodes, |node| {
            let (remote, node) = self.fleet.place(plan, node)?;
            Ok((
                remote,
                remote.run(Finish { node, uses_zookeeper }, self.hosts.supervisor.timeout)?,
            ))
        });
        for (node, result) in plan.manifest.nodes.iter().zip(results) {
            match result {
                Ok((remote, paths)) => changes.add(&remote.name, paths),
                Err(error) => findings.push(Code::HostNotCleanedUp.at(title(node), error_message(&error))),
            }
        }
        Ok(Some(Deliverables {
            hosts: Some(changes),
            findings,
            ..Deliverables::default()
        }))
    }
}

fn title(node: &Node) -> String {
    format!("node {} on {}", node.id, node.host)
}
