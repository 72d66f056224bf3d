//! Clusters whose brokers are systemd services, and the directory `PLAN/hosts`.
//!
//! ```text
//! hosts.json             the Fleet
//! broker-ID.properties   the configuration that a broker or an adopted controller last had
//! brokers/ID/            copies of the files that it names, at their paths on its host
//! ```

mod controllers;
mod definition;
mod discover;
mod members;
mod preflight;
mod site;
mod template;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::Context;
use kraft_bridge_config::{OperatorFiles, View};
use kraft_bridge_node::host::archive::Archive;
use kraft_bridge_node::host::{Broker, SurveyedNode, environment};
use kraft_bridge_observe::journal::read_json;
use kraft_bridge_plan::{Plan, Program};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_tunnel::Route;
use serde::{Deserialize, Serialize};

pub use self::discover::{Access, Discovery, NamedBy};
pub use self::preflight::HostChanges;
pub(crate) use self::site::Systemd;
use crate::files::{copies, copy_of, update};
use crate::remote::Remote;

const FLEET: &str = "hosts.json";

/// The hosts of a cluster. It contains secrets.
#[derive(Serialize, Deserialize)]
pub struct Fleet {
    access: Access,
    archives: Vec<Archive>,
    brokers: BTreeMap<NodeId, BrokerHost>,
    controllers: BTreeMap<NodeId, ControllerHost>,
    /// The controllers of a migration that was begun by hand, which keep their units like brokers.
    adopted: BTreeMap<NodeId, BrokerHost>,
}

#[derive(Serialize, Deserialize)]
struct BrokerHost {
    remote: Remote,
    process: Broker,
    /// The files of which the plan has copies.
    files: BTreeSet<PathBuf>,
}

/// The place of a dedicated controller.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ControllerHost {
    /// Its host in the manifest, which `plan --refresh` can change.
    host: String,
    remote: Remote,
    unit: String,
    port_offset: u16,
    /// False in a plan of version 0.3.0, whose controllers may already run all code of their brokers.
    #[serde(default)]
    is_restricted: bool,
}

impl Fleet {
    /// Creates a fleet without nodes.
    pub fn new(access: Access) -> Fleet {
        Fleet {
            access,
            archives: Vec::new(),
            brokers: BTreeMap::new(),
            controllers: BTreeMap::new(),
            adopted: BTreeMap::new(),
        }
    }

    /// Reads the hosts of a plan; `None` unless it was created with `--ssh` or `--ansible`.
    pub fn load(plan: &Plan) -> anyhow::Result<Option<Fleet>> {
        let path = plan.hosts().join(FLEET);
        if !plan.has_hosts() {
            return Ok(None);
        }
        let fleet =
            read_json(&path)?.with_context(|| format!("{} is missing; create a new plan", path.display()))?;
        Ok(Some(fleet))
    }

    /// Writes the fleet. Returns true if it has changed.
    pub fn save(&self, directory: &Path) -> anyhow::Result<bool> {
        let json = serde_json::to_vec_pretty(self)?;
        Ok(update(&directory.join(FLEET), &json)?)
    }

    /// Replaces the named hosts. All nodes follow an inventory that has moved, or a user that has changed.
    ///
    /// # Errors
    ///
    /// Fails for a change between SSH and Ansible, which have different names for a host.
    pub fn set_access(&mut self, access: Access) -> anyhow::Result<()> {
        let surveyed = self
            .brokers
            .values_mut()
            .chain(self.adopted.values_mut())
            .map(|host| &mut host.remote);
        let controllers = self.controllers.values_mut().map(|host| &mut host.remote);
        for remote in surveyed.chain(controllers) {
            match (&mut remote.inventory, &access) {
                (Some(old), Access::Ansible { inventory, .. }) => old.clone_from(inventory),
                (None, Access::Ssh(_)) => remote.name = access.with_user(&remote.name),
                _ => anyhow::bail!(
                    "a refresh cannot change between --ssh and --ansible; create a new plan, which adopts the migration"
                ),
            }
        }
        self.access = access;
        Ok(())
    }

    /// Adds archives, each of which replaces any other of its release line.
    pub fn add_archives(&mut self, archives: &[Archive]) {
        for archive in archives {
            self.archives
                .retain(|other| other.version().line() != archive.version().line());
            self.archives.push(archive.clone());
        }
    }

    /// Returns the brokers' processes.
    pub fn brokers(&self) -> impl Iterator<Item = (NodeId, &Broker)> {
        self.brokers.iter().map(|(id, host)| (*id, &host.process))
    }

    /// Returns the name by which the first broker's host is reached, without a user.
    pub fn first_host(&self) -> Option<String> {
        let name = &self.brokers.values().next()?.remote.name;
        name.rsplit('@').next().map(str::to_owned)
    }

    /// Returns the processes of the brokers, followed by those of the adopted controllers.
    pub fn processes(&self) -> impl Iterator<Item = (NodeId, &Broker)> {
        self.surveyed().map(|(id, host)| (*id, &host.process))
    }

    /// Returns true if a plan for hosts has started one of the brokers, and has recorded all others on its host.
    pub fn has_peers(&self) -> bool {
        self.brokers().any(|(_, broker)| !broker.peers.is_empty())
    }

    fn surveyed(&self) -> impl Iterator<Item = (&NodeId, &BrokerHost)> {
        self.brokers.iter().chain(&self.adopted)
    }

    /// Returns the files and variables of the processes, from their copies in `directory`.
    pub fn view(&self, directory: &Path, operator: OperatorFiles) -> View {
        let processes = self.processes();
        let nodes = processes.map(|(id, process)| copies(directory, id, environment::of_broker(process)));
        View::cluster(nodes.collect(), operator, Route::DIRECT)
    }

    /// Unpacks a release into an empty directory of this host, and returns its home.
    pub fn unpack(&self, plan: &Plan, program: Program, directory: &Path) -> anyhow::Result<PathBuf> {
        let archive = self.archive(plan, program)?;
        let file = open(archive)?;
        archive.unpack(file, directory)
    }

    /// Adds or updates a node, and writes the copies of its files.
    fn add_node(&mut self, directory: &Path, remote: &Remote, found: &SurveyedNode) -> anyhow::Result<()> {
        update(&config_of(directory, found.id), &found.config.0)?;
        for (path, content) in &found.files {
            update(&copy_of(directory, found.id, path), &content.0)?;
        }
        let nodes = if found.is_broker {
            &mut self.brokers
        } else {
            &mut self.adopted
        };
        let previous = nodes.remove(&found.id);
        let process = match previous {
            // A rollback needs the process from before the drop-in.
            Some(host) if host.remote == *remote && found.broker.unit.has_drop_in => host.process,
            Some(host) if host.remote == *remote => found.broker.clone().after(host.process),
            _ => found.broker.clone(),
        };
        let files = found.files.keys().cloned().collect();
        nodes.insert(
            found.id,
            BrokerHost {
                remote: remote.clone(),
                process,
                files,
            },
        );
        Ok(())
    }
}

/// Returns the path of the copy of a broker's configuration.
pub fn config_of(directory: &Path, broker: NodeId) -> PathBuf {
    directory.join(format!("broker-{broker}.properties"))
}

fn open(archive: &Archive) -> anyhow::Result<File> {
    File::open(&archive.path).map_err(|error| {
        anyhow::anyhow!(
            "cannot open {}: {error}; restore it, or run `kraft-bridge plan --refresh PLAN --kafka-archive FILE`",
            archive.path.display()
        )
    })
}
