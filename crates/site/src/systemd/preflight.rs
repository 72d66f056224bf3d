//! Checks the hosts for every program of a plan, and lists what `apply` will write.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_config::log_dirs;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_node::host::{Check, Readiness, Software, VARIABLES_PREFIX};
use kraft_bridge_plan::{Node, Plan, Program, Stage};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::{Escaped, short_list};
use kraft_bridge_terminal::error_message;
use serde::Serialize;

use super::{BrokerHost, Fleet, open};
use crate::process::concurrently;
use crate::remote::TIMEOUT;

/// A node with a program that it runs, and the stage of its configuration.
type Launch<'a> = (&'a Node, Program, Stage);

/// The paths that were or will be written on each host, and the users that are created there.
#[derive(Debug, Default, Serialize)]
pub struct HostChanges(BTreeMap<String, Changes>);

#[derive(Debug, Default, Serialize)]
struct Changes {
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    nodes: BTreeMap<NodeId, Service>,
    paths: BTreeSet<PathBuf>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    users: BTreeSet<String>,
    /// The feature releases of a broker's Java before and after.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    java: BTreeSet<(u32, u32)>,
}

#[derive(Debug, Serialize)]
struct Service {
    unit: String,
    user: String,
}

impl Fleet {
    /// Reports what would keep a node from being installed or started in any remaining stage. Changes nothing.
    pub(crate) fn preflight(&self, plan: &Plan, is_finalized: bool) -> (Vec<Finding>, HostChanges) {
        let launches = plan.manifest.nodes.iter().flat_map(|node| {
            plan.manifest
                .programs(node)
                .into_iter()
                .filter(|(_, stage)| !is_finalized || *stage == Stage::Final)
                .map(move |(program, stage)| (node, program, stage))
        });
        let mut changes = HostChanges::default();
        let mut findings = Vec::from_iter(self.added_jars());
        for (_, BrokerHost { remote, process, .. }) in self.surveyed() {
            for doubt in &process.unit.doubts {
                let problem = format!("{}: {doubt}", process.unit.name);
                findings.push(Code::UnitNeedsReview.at(&remote.name, problem));
            }
            for command in &process.unit.kept_commands {
                let problem = format!("{} will still run {command}", process.unit.name);
                findings.push(Code::UnitKeepsCommand.at(&remote.name, problem));
            }
        }
        findings.extend(
            plan.manifest
                .brokers()
                .filter_map(|node| temporary_log_dir(plan, node)),
        );
        findings.extend(self.withheld_code(plan, launches.clone()));
        let checked = self.check(plan, launches, TIMEOUT);
        for (host, (node, ..), readiness) in checked {
            if let Ok((_, stop)) = self.place(plan, node) {
                changes.add_node(&host, node, &stop.unit, &readiness);
            }
            findings.extend(old_release_needed(&host, &readiness.in_old_release));
            for tool in &readiness.managed_by {
                findings.push(Code::HostIsManaged.at(&host, format!("{tool} seems to manage the host")));
            }
            if let Some(path) = &readiness.moved_logs {
                let problem = format!(
                    "some or all logs will move from the old release to {}",
                    path.display()
                );
                findings.push(Code::LogsMoved.at(&host, problem));
            }
            if let Some(problem) = readiness.problem {
                findings.push(Code::HostNotReady.at(&host, problem));
            }
            changes.add(&host, readiness.paths);
        }
        (findings.into_iter().sorted().dedup().collect(), changes)
    }

    /// Reports the code of a broker that controllers on other hosts get only if the operator accepts it. A launch
    /// without a definition is left to [`Fleet::check`].
    pub(super) fn withheld_code<'a>(
        &self,
        plan: &Plan,
        launches: impl Iterator<Item = Launch<'a>>,
    ) -> Vec<Finding> {
        let templates = launches.flat_map(|(node, program, stage)| self.template(plan, node, program, stage));
        templates.filter_map(|template| template.finding).collect()
    }

    /// Checks launches, in one round trip to each host. Returns each with the name of its host.
    pub(super) fn check<'a>(
        &self,
        plan: &Plan,
        launches: impl Iterator<Item = Launch<'a>>,
        timeout: Duration,
    ) -> Vec<(String, Launch<'a>, Readiness)> {
        let mut hosts = BTreeMap::<_, Vec<_>>::new();
        for launch @ (node, ..) in launches {
            let name = self
                .place(plan, node)
                .map_or(node.host.to_string(), |(remote, _)| remote.name.clone());
            hosts.entry(name).or_default().push(launch);
        }
        let results = concurrently(&Vec::from_iter(hosts.values()), |launches| {
            self.check_host(plan, launches, timeout)
        });
        let mut checked = Vec::new();
        for ((host, launches), result) in hosts.into_iter().zip(results) {
            // The failure of a whole host is reported once, with its first launch.
            let outcomes = result.unwrap_or_else(|error| {
                vec![Readiness {
                    problem: Some(error_message(&error)),
                    ..Readiness::default()
                }]
            });
            for (launch, readiness) in launches.into_iter().zip(outcomes) {
                checked.push((host.clone(), launch, readiness));
            }
        }
        checked
    }

    fn check_host(
        &self,
        plan: &Plan,
        launches: &[Launch<'_>],
        timeout: Duration,
    ) -> anyhow::Result<Vec<Readiness>> {
        let mut definitions = Vec::new();
        for &(node, program, stage) in launches {
            let definition = self.definition(plan, node, program, stage)?;
            definitions.push(definition);
        }
        let (first_node, ..) = launches[0];
        let (remote, _) = self.place(plan, first_node)?;
        let mut results = remote.run(Check(definitions.clone()), timeout)?;
        anyhow::ensure!(
            results.len() == launches.len(),
            "the output of the task is incomplete"
        );
        for (definition, readiness) in definitions.iter().zip(&mut results) {
            // The installation sends the archive from this host, so it must be readable here.
            if let Software::Release(archive) = &definition.software
                && readiness.lacks_software
                && let Err(error) = open(archive)
            {
                readiness.problem = Some(error_message(&error));
            }
        }
        Ok(results)
    }

    fn added_jars(&self) -> impl Iterator<Item = Finding> {
        self.surveyed()
            .filter(|(_, host)| !host.process.added_jars.is_empty())
            .map(|(_, host)| {
                let names = host
                    .process
                    .added_jars
                    .iter()
                    .filter_map(|jar| jar.file_name()?.to_str());
                Code::JarsNotMigrated.at(
                    &host.remote.name,
                    format!("the new release will lack {}", short_list(names)),
                )
            })
    }
}

/// Reports each of the `paths` that keep the old release on a host from being deleted.
pub(super) fn old_release_needed(host: &str, paths: &BTreeSet<PathBuf>) -> impl Iterator<Item = Finding> {
    let problem =
        |path: &PathBuf| format!("Kafka needs {}, which depends on the old release", path.display());
    paths
        .iter()
        .map(move |path| Code::OldReleaseNeeded.at(host, problem(path)))
}

/// Reports a log directory in `/tmp`, which Kafka's default and its sample file use.
fn temporary_log_dir(plan: &Plan, broker: &Node) -> Option<Finding> {
    // The checks of the files report an invalid one.
    let directories = log_dirs(&plan.load_config(broker, Stage::Final).ok()?).ok()?;
    let is_temporary = |path: &&PathBuf| path.starts_with("/tmp") || path.starts_with("/var/tmp");
    let problem = format!(
        "the data is in {}",
        directories.iter().find(is_temporary)?.display()
    );
    Some(Code::LogDirTemporary.at(format!("broker {}", broker.id), problem))
}

impl HostChanges {
    /// Returns true if no host has a change.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if a node runs with its own files in place of the operator's.
    pub fn has_node_files(&self) -> bool {
        let mut paths = self.0.values().flat_map(|changes| &changes.paths);
        paths.any(|path| path.to_string_lossy().starts_with(VARIABLES_PREFIX))
    }

    /// Describes a node's service, as in `in kafka.service as kafka`; `None` if its host has not reported it.
    pub fn service(&self, node: NodeId) -> Option<String> {
        let Service { unit, user } = self.0.values().find_map(|changes| changes.nodes.get(&node))?;
        Some(format!("in {unit} as {user}"))
    }

    /// Describes the hosts whose brokers get another Java; `None` if there are none.
    pub fn java_changes(&self) -> Option<String> {
        let changes = self
            .0
            .iter()
            .flat_map(|(host, changes)| changes.java.iter().map(move |java| (java, host)));
        let groups = BTreeMap::from_iter(changes.into_group_map());
        let mut texts = groups
            .iter()
            .map(|((old, new), hosts)| format!("from {old} to {new} on {}", short_list(hosts)));
        (!groups.is_empty()).then(|| texts.join("; "))
    }

    pub(super) fn add(&mut self, host: &str, paths: BTreeSet<PathBuf>) {
        if !paths.is_empty() {
            self.0.entry(host.to_owned()).or_default().paths.extend(paths);
        }
    }

    fn add_node(&mut self, host: &str, node: &Node, unit: &str, readiness: &Readiness) {
        // A host that was not reached has not reported the user.
        if !readiness.user.is_empty() {
            let changes = self.0.entry(host.to_owned()).or_default();
            let service = Service {
                unit: unit.to_owned(),
                user: readiness.user.clone(),
            };
            changes.nodes.insert(node.id, service);
            changes.java.extend(readiness.java_change);
            if readiness.lacks_user {
                changes.users.insert(readiness.user.clone());
            }
        }
    }
}

impl fmt::Display for HostChanges {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (
            host,
            Changes {
                nodes, paths, users, ..
            },
        ) in &self.0
        {
            let services = nodes
                .iter()
                .map(|(id, Service { unit, user })| format!("node {id} in {unit} as {user}"));
            let separator = if nodes.is_empty() { "" } else { ": " };
            writeln!(
                f,
                "  {}{separator}{}",
                Escaped(host),
                Escaped(&services.format(", ").to_string())
            )?;
            for path in paths {
                writeln!(f, "    {}", Escaped(&path.to_string_lossy()))?;
            }
            for user in users {
                writeln!(f, "    the system user {}", Escaped(user))?;
            }
        }
        Ok(())
    }
}
