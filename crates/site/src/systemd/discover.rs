//! Finds the brokers' hosts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use itertools::Itertools;
use kraft_bridge_config::keys::ZOOKEEPER_CONNECT;
use kraft_bridge_node::host::{Locate, ReadConfig, Survey, Surveyed, SurveyedNode};
use kraft_bridge_plan::Host;
use kraft_bridge_protocol::{NodeId, properties};
use kraft_bridge_terminal::error_message;
use serde::{Deserialize, Serialize};

use super::{Fleet, config_of};
use crate::files::update;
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
        let user = first.and_then(|it| it.trim_start_matches("ssh://").rsplit_once('@'));
        user.map_or(destination.to_owned(), |(user, _)| format!("{user}@{host}"))
    }
}

/// A search for hosts, which adds them to a fleet.
pub struct Discovery {
    /// The hosts that were found so far.
    pub fleet: Fleet,
    directory: PathBuf,
    /// The hosts that were contacted, each with its state or the reason why that is unknown.
    pub(super) hosts: BTreeMap<Remote, Result<Surveyed, String>>,
    /// The nodes that were found running.
    running: BTreeSet<NodeId>,
    /// The [`cluster_of`] the named brokers.
    cluster: Option<String>,
}

impl Discovery {
    /// Surveys the named hosts and those of the fleet's brokers. Copies of files go to `directory`.
    ///
    /// # Errors
    ///
    /// Fails if the inventory cannot be read.
    pub fn begin(fleet: Fleet, directory: &Path) -> anyhow::Result<Discovery> {
        let (names, inventory) = match &fleet.access {
            Access::Ssh(names) => (names.clone(), None),
            Access::Ansible { inventory, pattern } => {
                (list_hosts(inventory, pattern)?, Some(inventory.clone()))
            }
        };
        let named = names.into_iter().map(|name| Remote {
            name,
            inventory: inventory.clone(),
        });
        let remotes = Vec::from_iter(named.chain(fleet.surveyed().map(|(_, it)| it.remote.clone())));
        let mut discovery = Discovery {
            fleet,
            directory: directory.to_owned(),
            hosts: BTreeMap::new(),
            running: BTreeSet::new(),
            cluster: None,
        };
        discovery.survey(remotes);
        Ok(discovery)
    }

    /// Adds the brokers of the named hosts to a new fleet.
    ///
    /// # Errors
    ///
    /// Fails unless they belong to exactly one cluster.
    pub fn add_named(&mut self) -> anyhow::Result<()> {
        let brokers = found(&self.hosts).filter(|(_, it)| it.is_broker);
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
                .map(|(remote, broker)| format!("broker {} on {}", broker.id, remote.name))
                .join(", ")
        );
        self.cluster = cluster_of(clusters[0].1);
        self.add_members()?;
        // During a migration, ZooKeeper does not list all brokers.
        let peers = self.fleet.brokers().flat_map(|(_, broker)| &broker.peers);
        self.survey(peers.filter_map(|host| self.by_name(host)).collect());
        self.add_members()
    }

    /// Adds the running brokers of a cluster on the surveyed hosts, and on the advertised hosts in `registered`.
    ///
    /// # Errors
    ///
    /// Fails if a registered broker is neither found nor in the fleet.
    pub fn add_cluster(
        &mut self,
        cluster_id: Option<&str>,
        registered: &BTreeMap<NodeId, Host>,
    ) -> anyhow::Result<()> {
        let known = BTreeSet::from_iter(self.fleet.brokers.keys().chain(registered.keys()).copied());
        let is_member = |it: &SurveyedNode| match &it.cluster_id {
            Some(id) => Some(id.as_str()) == cluster_id,
            None => known.contains(&it.id),
        };
        self.add(is_member)?;
        let missing = registered.iter().filter(|(id, _)| !self.running.contains(id));
        self.survey(missing.filter_map(|(_, host)| self.by_name(host)).collect());
        self.add(is_member)?;
        let missing = registered
            .iter()
            .filter(|(id, _)| !self.fleet.brokers.contains_key(id));
        let problems = missing.map(|(id, host)| {
            format!(
                "broker {id} is registered at {host}, but was not found{}",
                self.problems(self.by_name(host))
            )
        });
        let (problems, fix) = (
            problems.collect_vec().join("\n"),
            match self.fleet.access {
                Access::Ssh(_) => "if SSH reaches its host under another name, add that to --ssh",
                Access::Ansible { .. } => "its host must be in the inventory",
            },
        );
        ensure!(problems.is_empty(), "{problems}\n{fix}");
        Ok(())
    }

    /// Adds the cluster's controllers that run on `hosts` in units of the operator.
    ///
    /// # Errors
    ///
    /// Fails if two hosts run the same node.
    pub fn add_controllers<'a>(&mut self, hosts: impl Iterator<Item = &'a str>) -> anyhow::Result<()> {
        for host in hosts {
            // `place` reports a host that it needs and cannot find.
            self.locate(host).ok();
        }
        self.add_members()
    }

    fn add_members(&mut self) -> anyhow::Result<()> {
        let cluster = self.cluster.clone();
        self.add(|node| cluster_of(node) == cluster)
    }

    /// Copies the files of the stopped brokers that still have their own, and returns those brokers.
    /// It skips a file that cannot be read, like a lost host.
    pub fn read_stopped(&self) -> anyhow::Result<Vec<NodeId>> {
        let mut read = Vec::new();
        for (id, host) in self
            .fleet
            .brokers
            .iter()
            .filter(|(id, _)| !self.running.contains(id))
        {
            if let Some(Ok(_)) = self.hosts.get(&host.remote)
                && let Ok(Some(config)) = host.remote.run(ReadConfig(host.process.clone().into()), TIMEOUT)
            {
                update(&config_of(&self.directory, *id), &config.0)?;
                read.push(*id);
            }
        }
        Ok(read)
    }

    /// Returns the host that has a name or an address. It is surveyed, which may have failed.
    pub(super) fn locate(&mut self, host: &str) -> anyhow::Result<Remote> {
        let reached = Vec::from_iter(
            self.hosts
                .iter()
                .filter(|(_, it)| it.is_ok())
                .map(|(remote, _)| remote),
        );
        let results = concurrently(&reached, |remote| remote.run(Locate(host.to_owned()), TIMEOUT));
        let owners = reached
            .into_iter()
            .zip(results)
            .filter(|(_, is_own)| matches!(is_own, Ok(true)));
        let owner = owners.map(|(remote, _)| remote).exactly_one().ok();
        let named = self.hosts.keys().find(|remote| remote.name == host);
        let remote = owner.or(named).cloned().or(self.by_name(host));
        let remote = remote
            .with_context(|| format!("no reachable host of the inventory has the address {host}; add it"))?;
        self.survey(vec![remote.clone()]);
        Ok(remote)
    }

    fn by_name(&self, host: &str) -> Option<Remote> {
        let access = &self.fleet.access;
        matches!(access, Access::Ssh(_)).then(|| Remote {
            name: access.with_user(host),
            inventory: None,
        })
    }

    fn survey(&mut self, remotes: Vec<Remote>) {
        let new = Vec::from_iter(
            BTreeSet::from_iter(remotes)
                .into_iter()
                .filter(|it| !self.hosts.contains_key(it)),
        );
        let results = concurrently(&new, |remote| remote.run(Survey, TIMEOUT));
        let results = results
            .into_iter()
            .map(|it| it.map_err(|error| error_message(&error)));
        self.hosts.extend(new.into_iter().zip(results));
    }

    fn add(&mut self, is_member: impl Fn(&SurveyedNode) -> bool) -> anyhow::Result<()> {
        let members = found(&self.hosts)
            .filter(|(_, broker)| is_member(broker))
            .sorted_by_key(|(_, it)| it.id);
        for same in members.as_slice().chunk_by(|one, other| one.1.id == other.1.id) {
            let known = self.fleet.brokers.get(&same[0].1.id).map(|it| &it.remote);
            let (remote, broker) = *same.iter().find(|it| Some(it.0) == known).unwrap_or(&same[0]);
            // One host can have several names.
            if let Some((other, _)) = same.iter().find(|(_, it)| it.config != broker.config) {
                bail!(
                    "{} and {} both run a node {}; stop the one that is not part of the cluster",
                    remote.name,
                    other.name,
                    broker.id
                );
            }
            let Fleet {
                controllers, adopted, ..
            } = &self.fleet;
            let is_generated = controllers.contains_key(&broker.id) && !adopted.contains_key(&broker.id);
            if !is_generated && self.running.insert(broker.id) {
                self.fleet.add_node(&self.directory, remote, broker)?;
            }
        }
        Ok(())
    }

    /// Lists why one host, or each, has yielded no further broker. Each line follows a line break.
    fn problems(&self, only: Option<Remote>) -> String {
        let hosts = self
            .hosts
            .iter()
            .filter(|(remote, _)| only.as_ref().is_none_or(|it| it == *remote));
        let lines = hosts.filter_map(|(remote, host)| match host {
            Err(problem) if problem.contains(&remote.name) => Some(problem.clone()),
            Err(problem) => Some(format!("{}: {problem}", remote.name)),
            Ok(host) if !host.skipped.is_empty() => {
                Some(format!("{}: {}", remote.name, host.skipped.join("; ")))
            }
            Ok(host) => host
                .nodes
                .iter()
                .all(|it| !it.is_broker)
                .then(|| format!("{}: no broker is running", remote.name)),
        });
        lines.map(|line| format!("\n{line}")).collect()
    }
}

fn found(
    hosts: &BTreeMap<Remote, Result<Surveyed, String>>,
) -> impl Iterator<Item = (&Remote, &SurveyedNode)> {
    hosts.iter().flat_map(|(remote, host)| {
        host.iter()
            .flat_map(|it| &it.nodes)
            .map(move |broker| (remote, broker))
    })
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
