//! The site of a plan that was created with `--ssh` or `--ansible`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_node::host::{
    CheckNextStart, Content, Finish, Install, Readiness, Role, Software, Start, Stop, Validate,
};
use kraft_bridge_node::kafka::jvm::ExpectedChanges;
use kraft_bridge_node::kafka::validation::Validation;
use kraft_bridge_plan::{Node, Program};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::short_list;
use kraft_bridge_terminal::error_message;
use parking_lot::Mutex;

use super::preflight::old_release_needed;
use super::{Fleet, HostChanges, open};
use crate::files::{copy_of, read};
use crate::hook::Hosts;
use crate::process::{concurrently, on_threads, require_all};
use crate::{Capabilities, Deliverables, Exchange, PerNode, Service, Site, Verb, ZookeeperUsers};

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
        let launches = services
            .iter()
            .map(|service| (service.node, service.program, service.stage));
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
            .filter_map(|(host, _, readiness)| Some(format!("{host}: {}", readiness.problem.as_ref()?)));
        let problems = problems.unique().join("\n");
        ensure!(problems.is_empty(), problems);
        Ok(checked
            .into_iter()
            .map(|(_, (node, program, _), readiness)| ((node.id, program), readiness))
            .collect())
    }

    fn install_one(&self, service: &Service<'_>, lacks_software: bool) -> anyhow::Result<()> {
        let plan = self.hosts.plan;
        let node = service.node;
        let timeout = self.hosts.supervisor.timeout;
        let definition = self
            .fleet
            .definition(plan, node, service.program, service.stage)?;
        let copies = self.read_copies(node, &definition.role)?;
        let (remote, _) = self.fleet.place(plan, node)?;
        let task = Install {
            definition: definition.clone().into(),
            copies,
        };
        match &definition.software {
            Software::Release(archive) if lacks_software => {
                remote.run_with(task, || open(archive), timeout)?
            }
            // A dedicated controller may also need its user, its directories and its copies.
            _ if lacks_software || node.broker.is_none() => remote.run(task, timeout)?,
            _ => {}
        }
        self.installed.lock().insert((node.id, service.program));
        Ok(())
    }

    /// Reads the plan's copies of the broker's files that a controller on another host needs.
    fn read_copies(&self, node: &Node, role: &Role) -> anyhow::Result<BTreeMap<PathBuf, Content>> {
        let plan = self.hosts.plan;
        let mut copies = BTreeMap::new();
        if let Role::Controller(controller) = role {
            for path in controller.copies.iter().flatten() {
                let copy = copy_of(&plan.hosts(), self.fleet.template_id(plan, node), path);
                let content = Content(read(&copy)?);
                copies.insert(path.clone(), content);
            }
        }
        Ok(copies)
    }

    fn validate_one(&self, group: &[Service<'_>]) -> anyhow::Result<Vec<Validation>> {
        let (plan, first) = (self.hosts.plan, &group[0]);
        let definition = self
            .fleet
            .definition(plan, first.node, first.program, first.stage)?;
        let files = group.iter().map(|service| read(&service.config).map(Content));
        let task = Validate {
            definition: definition.into(),
            files: files.try_collect()?,
        };
        let (remote, _) = self.fleet.place(plan, first.node)?;
        remote.run(task, self.hosts.supervisor.timeout)
    }

    fn check_next_start(&self, service: &Service<'_>, is_dry_run: bool) -> anyhow::Result<Vec<Finding>> {
        let (plan, node) = (self.hosts.plan, service.node);
        let (remote, Stop { unit, .. }) = self.fleet.place(plan, node)?;
        let definition = self
            .fleet
            .definition(plan, node, service.program, service.stage)?;
        let task = CheckNextStart {
            definition: definition.into(),
            is_dry_run,
        };
        let next = remote.run(task, self.hosts.supervisor.timeout)?;

        let mut findings = Vec::from_iter(old_release_needed(&remote.name, &next.in_old_release));
        if !next.lost.is_empty() {
            let paths = short_list(next.lost.iter().map(|path| path.display()));
            let outcome = if is_dry_run {
                "a run restores that"
            } else {
                "this run has restored that"
            };
            let problem = format!("something has removed or overwritten {paths}; {outcome}");
            findings.push(Code::NextStartDiffers.at(title(node), problem));
        }
        if let Some(command) = next.missing_command {
            let finding = Code::NextStartDiffers.at(title(node), format!("{unit} would not run {command}"));
            findings.push(finding.with_fix(format!(
                "run `systemctl cat {unit}` on the host, and undo the last change of ExecStart. If it is intended, accept this blocker"
            )));
        }
        Ok(findings)
    }

    fn control_one(&self, verb: Verb, service: &Service<'_>) -> anyhow::Result<()> {
        let plan = self.hosts.plan;
        let node = service.node;
        let timeout = self.hosts.supervisor.timeout;
        let (remote, stop) = self.fleet.place(plan, node)?;
        service.log(plan, verb)?;
        match verb {
            Verb::Stop => remote.run(stop, timeout),
            Verb::Start => {
                let definition = self
                    .fleet
                    .definition(plan, node, service.program, service.stage)?;
                remote.run(Start(definition.into()), timeout)
            }
        }
    }
}

impl Site for Systemd<'_> {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            installs_programs: true,
            ..Capabilities::HOSTS
        }
    }

    fn install(&self, services: &[Service<'_>]) -> anyhow::Result<()> {
        let key = |service: &Service<'_>| (service.node.id, service.program);
        let is_installed = |service: &Service<'_>| self.installed.lock().contains(&key(service));
        let new = Vec::from_iter(
            services
                .iter()
                .filter(|service| !is_installed(service))
                .sorted_by_key(|service| key(service))
                .dedup_by(|one, other| key(one) == key(other)),
        );
        let ready = self.require_ready(&new)?;
        // sshd allows ten sessions on a connection, so the programs of a node are installed in turn.
        let groups = Vec::from_iter(new.chunk_by(|one, other| one.node == other.node));
        let results = concurrently(&groups, |group| {
            for service in *group {
                let lacks_software = ready[&key(service)].lacks_software;
                self.install_one(service, lacks_software)
                    .with_context(|| title(service.node))?;
            }
            Ok(())
        });
        require_all(results)
    }

    fn control(&self, verb: Verb, services: &[Service<'_>]) -> anyhow::Result<()> {
        // Only a repair starts a program that the run has not installed yet.
        if verb == Verb::Start {
            self.install(services)?;
        }
        let results = on_threads(usize::MAX, services, |service| {
            self.control_one(verb, service)
                .with_context(|| title(service.node))
        });
        require_all(results)
    }

    fn check(&self, services: &[Service<'_>]) -> anyhow::Result<Vec<Option<String>>> {
        let ready = self.require_ready(&Vec::from_iter(services))?;
        for (key, readiness) in &ready {
            if readiness.lacks_software {
                self.installed.lock().remove(key);
            }
        }
        let commands = services.iter().map(|service| {
            let readiness = ready.get(&(service.node.id, service.program))?;
            Some(readiness.command.clone())
        });
        Ok(commands.collect())
    }

    fn validate(&self, groups: &[&[Service<'_>]]) -> Option<PerNode<Vec<Validation>>> {
        Some(concurrently(groups, |group| self.validate_one(group)))
    }

    fn run(&self, exchanges: &[Exchange<'_>]) -> anyhow::Result<PerNode<()>> {
        Ok(concurrently(exchanges, |exchange| {
            let (remote, _) = self.fleet.place(self.hosts.plan, exchange.node)?;
            remote.deliver(&self.hosts, exchange)
        }))
    }

    fn expected_changes(&self, node: NodeId) -> ExpectedChanges {
        let host = self.fleet.surveyed().find(|(id, _)| **id == node);
        host.map_or_else(ExpectedChanges::default, |(_, host)| ExpectedChanges {
            removed_options: host.process.removed_options(),
            moves_logs: host.process.logs_to_release(),
        })
    }

    fn check_next_starts(&self, services: &[Service<'_>], is_dry_run: bool) -> Vec<Finding> {
        let results = concurrently(services, |service| self.check_next_start(service, is_dry_run));
        let findings = services.iter().zip(results).flat_map(|(service, result)| {
            result.unwrap_or_else(|error| {
                vec![Code::NextStartNotChecked.at(title(service.node), error_message(&error))]
            })
        });
        findings.collect()
    }

    /// A lost host, which can be the reason for a rollback, is only reported.
    fn finish(&self, users: ZookeeperUsers) -> anyhow::Result<Option<Deliverables>> {
        let (plan, uses_zookeeper) = (self.hosts.plan, users == ZookeeperUsers::Kafka);
        let results = concurrently(&plan.manifest.nodes, |node| {
            let (remote, stop) = self.fleet.place(plan, node)?;
            let task = Finish {
                node: stop,
                uses_zookeeper,
            };
            let paths = remote.run(task, self.hosts.supervisor.timeout)?;
            Ok((remote, paths))
        });
        let mut changes = HostChanges::default();
        let mut findings = Vec::new();
        for (node, result) in plan.manifest.nodes.iter().zip(results) {
            match result {
                Ok((remote, paths)) => changes.add(&remote.name, paths),
                Err(error) => findings.push(Code::HostNotCleanedUp.at(title(node), error_message(&error))),
            }
        }
        let release = self
            .fleet
            .archive(plan, Program::KafkaNew)
            .ok()
            .filter(|_| !uses_zookeeper);
        Ok(Some(Deliverables {
            hosts: Some(changes),
            tools: release.map(|archive| archive.home().join("bin")),
            findings,
            ..Deliverables::default()
        }))
    }
}

fn title(node: &Node) -> String {
    format!("node {} on {}", node.id, node.host)
}
