//! Finds the brokers' hosts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_config::keys::ZOOKEEPER_CONNECT;
use kraft_bridge_diagnostics::{Acceptance, Finding};
use kraft_bridge_node::host::{Locate, ReadConfig, Survey, Surveyed, SurveyedNode};
use kraft_bridge_node::kafka::references::require_bounded;
use kraft_bridge_plan::Host;
use kraft_bridge_protocol::{NodeId, properties};
use kraft_bridge_terminal::error_message;
use serde::{Deserialize, Serialize};

use super::members::has_unit;
use super::{Fleet, config_of};
use crate::files::update;
use crate::identity::{self, Registrations};
use crate::process::concurrently;
use crate::remote::{Remote, TIMEOUT, list_hosts};

/// The hosts that the operator has named.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Access {
    /// Destinations of `ssh`. The other hosts are reached under their advertised names, with the first one's user.
    Ssh(Vec<String>),
    /// The hosts of an inventory.
    Ansible {
        /// Its absolute path.
        inventory: PathBuf,
        /// The pattern that selects the hosts.
        pattern: String,
    },
}

impl Access {
    /// Returns a destination with the user of the first named one, if that has a user.
    pub(super) fn with_user(&self, destination: &str) -> String {
        let first = match self {
            Access::Ssh(names) if !destination.starts_with("ssh://") => names.first(),
            _ => None,
        };
        let host = destination.rsplit('@').next().unwrap_or(destination);
        let user = first.and_then(|name| name.trim_start_matches("ssh://").rsplit_once('@'));
        user.map_or(destination.to_owned(), |(user, _)| format!("{user}@{host}"))
    }
}

/// A search for hosts, which adds them to a fleet.
pub struct Discovery {
    /// The hosts that were found so far.
    pub fleet: Fleet,
    pub(super) directory: PathBuf,
    /// The hosts that were contacted, each with its state or the reason why that is unknown.
    pub(super) hosts: BTreeMap<Remote, Result<Surveyed, String>>,
    /// The nodes that were found running.
    pub(super) running: BTreeSet<NodeId>,
    /// The [`cluster_of`] the named brokers.
    cluster: Option<String>,
    /// The host and the unit of each node that the fleet had at the beginning.
    pub(super) known: BTreeMap<NodeId, (Remote, String)>,
    /// The hosts that a node has named, but that run neither Kafka nor ZooKeeper.
    refused: BTreeSet<Remote>,
    pub(super) accepted: Vec<Acceptance>,
    /// The doubts about nodes that the operator has accepted.
    pub findings: Vec<Finding>,
}

/// The origin of a host's name.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum NamedBy {
    /// The command line, the inventory or the plan.
    Operator,
    /// A node's settings, or a registration.
    Node,
}

impl Discovery {
    /// Surveys the named hosts and those of the fleet's brokers. Copies of files go to `directory`.
    ///
    /// # Errors
    ///
    /// Fails if the inventory cannot be read.
    pub fn begin(fleet: Fleet, directory: &Path, accepted: &[Acceptance]) -> anyhow::Result<Discovery> {
        let (names, inventory) = match &fleet.access {
            Access::Ssh(names) => (names.clone(), None),
            Access::Ansible { inventory, pattern } => {
                let names = list_hosts(inventory, pattern)?;
                (names, Some(inventory.clone()))
            }
        };
        let named = names.into_iter().map(|name| Remote {
            name,
            inventory: inventory.clone(),
        });
        let recorded = fleet.surveyed().map(|(_, host)| host.remote.clone());
        let remotes = Vec::from_iter(named.chain(recorded));
        let known = fleet
            .surveyed()
            .map(|(id, host)| (*id, (host.remote.clone(), host.process.unit.name.clone())));
        let mut discovery = Discovery {
            known: known.collect(),
            refused: BTreeSet::new(),
            accepted: accepted.to_vec(),
            findings: Vec::new(),
            fleet,
            directory: directory.to_owned(),
            hosts: BTreeMap::new(),
            running: BTreeSet::new(),
            cluster: None,
        };
        discovery.survey(remotes, NamedBy::Operator);
        Ok(discovery)
    }

    /// Adds the brokers of the named hosts to a new fleet.
    ///
    /// # Errors
    ///
    /// Fails unless they belong to exactly one cluster, and agree on it.
    pub fn add_named(&mut self) -> anyhow::Result<()> {
        let brokers = found(&self.hosts).filter(|(_, node)| node.is_broker);
        let clusters = Vec::from_iter(brokers.unique_by(|(_, broker)| cluster_of(broker)));
        ensure!(
            !clusters.is_empty(),
            "no broker could be read:{}",
            self.problems(None)
        );
        ensure!(
            clusters.len() == 1,
            "the hosts run brokers of several clusters: {}; name only those of one with --ssh or --ansible-hosts",
            clusters
                .iter()
                .map(|(remote, broker)| self.claim(remote, broker))
                .join(", ")
        );
        self.cluster = cluster_of(clusters[0].1);
        self.add_members()?;
        // During a migration, ZooKeeper does not list all brokers.
        let peers = self.fleet.brokers().flat_map(|(_, broker)| &broker.peers);
        let remotes = peers.filter_map(|host| self.by_name(host)).collect();
        self.survey(remotes, NamedBy::Node);
        self.add_members()
    }

    /// Reads the nodes that the fleet already has again, if they still run in the same units.
    ///
    /// # Errors
    ///
    /// Fails if a copy cannot be written.
    pub fn update_known(&mut self, cluster_id: &str) -> anyhow::Result<()> {
        let known = self.known.clone();
        self.add(|remote, node| is_of_cluster(node, Some(cluster_id)) && has_unit(&known, remote, node))
    }

    /// Returns true if a broker was found that neither the plan nor a migration has recorded.
    pub fn has_new_brokers(&self) -> bool {
        self.claims(|_, node| self.running.contains(&node.id))
            .iter()
            .any(|claim| claim.is_broker && !claim.is_known)
    }

    /// Compares the brokers that were added with their registrations.
    ///
    /// # Errors
    ///
    /// Fails unless each is confirmed, or the operator has accepted it.
    pub fn require_registered(&mut self, ports: &Registrations) -> anyhow::Result<()> {
        let claims =
            self.claims(|_, node| self.running.contains(&node.id) && cluster_of(node) == self.cluster);
        self.require_accepted(identity::unregistered(&claims, ports))
    }

    /// Adds the `registered` brokers of a cluster, from the surveyed hosts and from their advertised ones.
    ///
    /// # Errors
    ///
    /// Fails if a registered broker is neither found nor in the fleet, or a process does not fit its registration.
    pub fn add_cluster(
        &mut self,
        cluster_id: Option<&str>,
        registered: &BTreeMap<NodeId, Host>,
        ports: &Registrations,
    ) -> anyhow::Result<()> {
        let earlier = self.running.iter().chain(self.fleet.brokers.keys());
        let ids = BTreeSet::from_iter(earlier.chain(registered.keys()).copied());
        let is_member =
            |_: &Remote, node: &SurveyedNode| is_of_cluster(node, cluster_id) && ids.contains(&node.id);
        let unlocated = self.unlocated_brokers(registered, is_member);
        // The host at a broker's address may have another process with that id.
        let remotes = unlocated.values().filter_map(|host| self.by_name(host)).collect();
        self.survey(remotes, NamedBy::Node);
        let mut claims = self.claims(is_member);
        for claim in &mut claims {
            claim.is_elsewhere = unlocated
                .get(&claim.id)
                .is_some_and(|host| !has_name(&claim.host, host));
        }
        // Two processes with one id are the clearer error.
        self.members(is_member)?;
        self.require_accepted(identity::unregistered(&claims, ports))?;
        self.add(is_member)?;
        self.require_found(registered)
    }

    /// Returns the `registered` brokers that were found neither in a known unit nor on the host with their address.
    fn unlocated_brokers<'a>(
        &self,
        registered: &'a BTreeMap<NodeId, Host>,
        is_member: impl Fn(&Remote, &SurveyedNode) -> bool + Sync,
    ) -> BTreeMap<NodeId, &'a Host> {
        let results = concurrently(&Vec::from_iter(registered), |&(&id, host)| {
            let candidates =
                found(&self.hosts).filter(|(remote, node)| node.id == id && is_member(remote, node));
            for (remote, node) in candidates {
                // `has_address` may run a task on the host, which a known unit makes unnecessary.
                if self.is_known(remote, node) || has_address(remote, host) {
                    return Ok(None);
                }
            }
            Ok(Some((id, host)))
        });
        results.into_iter().flatten().flatten().collect()
    }

    /// Fails unless the fleet has every `registered` broker.
    fn require_found(&self, registered: &BTreeMap<NodeId, Host>) -> anyhow::Result<()> {
        let missing = registered
            .iter()
            .filter(|(id, _)| !self.fleet.brokers.contains_key(id));
        let problems = missing.map(|(id, host)| {
            format!(
                "broker {id} is registered at {host}, but was not found{}",
                self.problems(self.by_name(host))
            )
        });
        let problems = problems.collect_vec().join("\n");
        let fix = match self.fleet.access {
            Access::Ssh(_) => "if SSH reaches its host under another name, add that to --ssh",
            Access::Ansible { .. } => "its host must be in the inventory",
        };
        ensure!(problems.is_empty(), "{problems}\n{fix}");
        Ok(())
    }

    /// Adds the cluster's controllers that run on `hosts` in units of the operator.
    ///
    /// # Errors
    ///
    /// Fails if two hosts run the same node.
    pub fn add_controllers<'a>(
        &mut self,
        hosts: impl Iterator<Item = &'a str>,
        origin: NamedBy,
    ) -> anyhow::Result<()> {
        for host in hosts {
            // `place` reports a host that it needs and cannot find.
            self.locate(host, origin).ok();
        }
        let cluster = self.cluster.clone();
        self.add(|_, node| !node.is_broker && cluster_of(node) == cluster)
    }

    fn add_members(&mut self) -> anyhow::Result<()> {
        let cluster = self.cluster.clone();
        self.add(|_, node| cluster_of(node) == cluster)
    }

    /// Copies the files of the stopped brokers that still have their own, and returns those brokers.
    /// It skips a file that cannot be read, like a lost host.
    pub fn read_stopped(&self) -> anyhow::Result<Vec<NodeId>> {
        let mut copied = Vec::new();
        let stopped = self
            .fleet
            .brokers
            .iter()
            .filter(|(id, _)| !self.running.contains(id));
        for (id, host) in stopped {
            if self.reached(&host.remote).is_none() {
                continue;
            }
            let task = ReadConfig(host.process.clone().into());
            let Ok(Some(config)) = host.remote.run(task, TIMEOUT) else {
                continue;
            };
            update(&config_of(&self.directory, *id), &config.0)?;
            copied.push(*id);
        }
        Ok(copied)
    }

    /// Returns the host that has a name or an address. It is surveyed, which may have failed.
    pub(super) fn locate(&mut self, host: &str, origin: NamedBy) -> anyhow::Result<Remote> {
        let owner = self.owner_of(host);
        let named = self.hosts.keys().find(|remote| remote.name == host).cloned();
        let Some(direct) = named.or(self.by_name(host)) else {
            return owner.with_context(|| {
                format!("no reachable host of the inventory has the address {host}; add it")
            });
        };
        // A host can claim any address, so its claim is accepted only if that address leads to no other host.
        let is_new = !self.hosts.contains_key(&direct);
        self.survey(vec![direct.clone()], origin);
        let boot_id = |remote| self.reached(remote).map(|surveyed| &surveyed.boot_id);
        let is_other = |owner| {
            self.refused.contains(&direct) || boot_id(&direct).is_some_and(|id| Some(id) != boot_id(owner))
        };
        if let Some(owner) = owner.as_ref().filter(|owner| !is_other(owner)) {
            if is_new {
                self.hosts.remove(&direct);
            }
            return Ok(owner.clone());
        }
        ensure!(
            !self.refused.contains(&direct),
            "{host} runs neither Kafka nor ZooKeeper; if it is to run a controller, name it with --controller"
        );
        Ok(direct)
    }

    /// Returns the surveyed host that reports `address` as its own; `None` unless exactly one does.
    fn owner_of(&self, address: &str) -> Option<Remote> {
        let reached = Vec::from_iter(
            self.hosts
                .iter()
                .filter(|(_, survey)| survey.is_ok())
                .map(|(remote, _)| remote),
        );
        let results = concurrently(&reached, |remote| remote.run(Locate(address.to_owned()), TIMEOUT));
        let owners = reached
            .into_iter()
            .zip(results)
            .filter(|(_, is_own)| matches!(is_own, Ok(true)));
        owners.map(|(remote, _)| remote.clone()).exactly_one().ok()
    }

    /// Returns the SSH destination for a host's name; `None` with Ansible, which reaches only the inventory's hosts.
    fn by_name(&self, host: &str) -> Option<Remote> {
        let access = &self.fleet.access;
        matches!(access, Access::Ssh(_)).then(|| Remote {
            name: access.with_user(host),
            inventory: None,
        })
    }

    /// Surveys the hosts that were not contacted yet, and records the state or the error of each.
    fn survey(&mut self, remotes: Vec<Remote>, origin: NamedBy) {
        let new = Vec::from_iter(
            BTreeSet::from_iter(remotes)
                .into_iter()
                .filter(|remote| !self.hosts.contains_key(remote)),
        );
        let results = concurrently(&new, |remote| survey_host(remote, origin));
        for (remote, result) in new.into_iter().zip(results) {
            if matches!(result, Ok(None)) {
                self.refused.insert(remote.clone());
            }
            let host = result.and_then(|host| host.context("it runs neither Kafka nor ZooKeeper"));
            self.hosts
                .insert(remote, host.map_err(|error| error_message(&error)));
        }
    }

    /// Lists why one host, or each, has yielded no further broker. Each line follows a line break.
    fn problems(&self, only: Option<Remote>) -> String {
        let hosts = self
            .hosts
            .iter()
            .filter(|(remote, _)| only.as_ref().is_none_or(|only| only == *remote));
        let lines = hosts.filter_map(|(remote, host)| match host {
            Err(problem) if problem.contains(&remote.name) => Some(problem.clone()),
            Err(problem) => Some(format!("{}: {problem}", remote.name)),
            Ok(host) if !host.skipped.is_empty() => {
                Some(format!("{}: {}", remote.name, host.skipped.join("; ")))
            }
            Ok(host) if host.nodes.iter().any(|node| node.is_broker) => None,
            Ok(_) => Some(format!("{}: no broker is running", remote.name)),
        });
        lines
            .map(|line| format!("\n{}", line.split_whitespace().join(" ")))
            .collect()
    }
}

/// Surveys a host. Returns `None` if only a node has named the host, and it runs neither Kafka nor ZooKeeper.
fn survey_host(remote: &Remote, origin: NamedBy) -> anyhow::Result<Option<Surveyed>> {
    // A node can name any host, so its report alone must not get this program copied there and run as root.
    if origin == NamedBy::Node && !remote.runs_kafka()? {
        return Ok(None);
    }
    let host = remote.run(Survey, TIMEOUT)?;
    for node in &host.nodes {
        let sizes = node.files.values().map(|content| content.0.len());
        require_bounded(sizes).with_context(|| format!("node {}", node.id))?;
    }
    Ok(Some(host))
}

/// Returns the nodes of all surveyed hosts, each with its host.
pub(super) fn found(
    hosts: &BTreeMap<Remote, Result<Surveyed, String>>,
) -> impl Iterator<Item = (&Remote, &SurveyedNode)> {
    hosts.iter().flat_map(|(remote, host)| {
        host.iter()
            .flat_map(|surveyed| &surveyed.nodes)
            .map(move |node| (remote, node))
    })
}

/// Returns true if a destination of `ssh`, or a name in the inventory, is that of `host`.
fn has_name(destination: &str, host: &str) -> bool {
    destination.rsplit('@').next() == Some(host)
}

/// Returns true if a host has a name or an address.
fn has_address(remote: &Remote, host: &str) -> bool {
    has_name(&remote.name, host) || matches!(remote.run(Locate(host.to_owned()), TIMEOUT), Ok(true))
}

/// Returns true unless a node has another cluster id. Old releases store none.
pub(super) fn is_of_cluster(node: &SurveyedNode, cluster_id: Option<&str>) -> bool {
    node.cluster_id.as_deref().is_none_or(|id| Some(id) == cluster_id)
}

/// Returns a value that the brokers of one cluster share. Old releases do not store the cluster id.
fn cluster_of(broker: &SurveyedNode) -> Option<String> {
    let connect = || {
        properties::decode(&broker.config.0)
            .ok()?
            .remove(ZOOKEEPER_CONNECT)
    };
    broker
        .cluster_id
        .clone()
        .or_else(|| Some(connect()?.split([',', '/']).sorted().join(",")))
}
