//! A broker as it was found, and what a node is to run.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};
use std::str::FromStr;
use std::{fmt, mem};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kraft_bridge_plan::Host;
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::account::Account;
use super::archive::Archive;
use super::environment;
use super::old_release::OldRelease;
use crate::kafka::variables::Variables;

/// The directory of the units and drop-ins that take precedence over those of packages.
pub(super) const UNITS: &str = "/etc/systemd/system";
/// The name of the drop-in that changes a broker's command. The last name in the alphabet applies.
pub(super) const DROP_IN: &str = "zz-kraft.conf";
/// The start of the path of a node's variables. Root reads them, and Kafka's user may own `/etc/kafka`.
pub const VARIABLES_PREFIX: &str = "/etc/default/kafka-node-";
/// The directory of the nodes' configuration files.
pub(super) const CONFIG_DIRECTORY: &str = "/etc/kafka";
/// The directory with the program of kraft-bridge controllers.
pub(super) const BRIDGE_HOME: &str = "/opt/kraft-bridge";

/// The content of a file, which is serialized in base64.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Content(pub Vec<u8>);

/// The process of a broker or an adopted controller before the migration. It can contain secrets.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Broker {
    /// The service that runs it.
    pub unit: Unit,
    /// Its user.
    pub account: Account,
    /// The version in the name of Kafka's core jar.
    pub version: Option<String>,
    /// The jars in Kafka's own directory that are not part of a release, and that no other release gets.
    pub added_jars: Vec<PathBuf>,
    /// The options of the JVM, without the class path.
    pub options: Vec<String>,
    /// The hosts of all brokers, once a migration has recorded them.
    pub peers: Vec<Host>,
    /// Kafka's core jar.
    pub(super) jar: PathBuf,
    /// The working directory.
    pub(super) directory: PathBuf,
    /// The entries of the class path that every release gets.
    pub plugins: Vec<PathBuf>,
    pub(super) class_path: String,
    pub(super) variables: Variables,
    /// The path under which `java` was started.
    pub(super) launcher: PathBuf,
    /// The file that the launcher led to at that time.
    pub(super) runtime: PathBuf,
    /// `None` if the JVM was started without Kafka's scripts.
    pub(super) start_script: Option<PathBuf>,
    pub(super) config: PathBuf,
    pub(super) overrides: Vec<(String, String)>,
    pub(super) file_limit: u64,
    /// The file to which a script redirected stdout, and whether it appends.
    pub(super) output: Option<(PathBuf, bool)>,
    /// `None` if its location is unknown, and in a plan of version 0.3.0.
    #[serde(default)]
    pub(super) release: Option<OldRelease>,
}

/// The service of a broker.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Unit {
    /// Its name, with the suffix `.service`.
    pub name: String,
    /// True if a migration had already changed its command.
    pub has_drop_in: bool,
    /// The effects of a drop-in that the operator must review.
    pub doubts: Vec<String>,
    /// The commands that it runs besides Kafka, each as its directive and the absolute paths among its words.
    #[serde(default)]
    pub kept_commands: Vec<String>,
    /// The restrictions of its process, which a controller gets too.
    #[serde(default)]
    pub(super) sandbox: Vec<(String, String)>,
    /// The values of `ExecStart` in its own files.
    pub(super) commands: Vec<String>,
    /// The variables that it sets itself.
    pub(super) variables: Variables,
    /// Those variables at the last survey, if the operator has edited them since the process was first found.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) edited_variables: Option<Variables>,
    /// The directives for the properties of the process that a script has changed, such as the user.
    pub(super) directives: Vec<(String, String)>,
}

/// A node, and what it is to run.
#[derive(Clone, Serialize, Deserialize)]
pub struct Definition {
    /// The node's id.
    pub id: NodeId,
    /// The name of its service.
    pub unit: String,
    /// The id of its cluster. Clusters can share a host.
    pub cluster_id: String,
    /// The node itself, or the broker that a dedicated controller is modeled on.
    pub broker: Broker,
    /// Its role.
    pub role: Role,
    /// Its program.
    pub software: Software,
    /// Its configuration file.
    pub config: Content,
}

/// The kind of a node's unit.
#[derive(Clone, Serialize, Deserialize)]
pub enum Role {
    /// A broker or a combined node, which keeps its unit.
    Broker {
        /// The units of the controllers on its host.
        controllers: Vec<String>,
        /// The units of the adopted controllers on its host, also in the stages without controllers.
        adopted: Vec<String>,
        /// False in KRaft mode.
        uses_zookeeper: bool,
    },
    /// A dedicated controller, which gets a new unit.
    Controller(Controller),
    /// A dedicated controller that the operator has set up, which keeps its unit.
    AdoptedController {
        /// True in migration mode.
        uses_zookeeper: bool,
    },
}

/// The differences between a dedicated controller and the broker that it is modeled on.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Controller {
    /// The number that is added to the ports of the broker's agents and of JMX.
    pub port_offset: u16,
    /// Its log directories.
    pub directories: Vec<PathBuf>,
    /// The broker's files of which it needs copies; `None` on the broker's own host.
    pub copies: Option<BTreeSet<PathBuf>>,
}

/// A controller that a migration has installed on a host.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct KnownController {
    /// The id of its cluster, and its own.
    pub id: (String, NodeId),
    /// The name of its service.
    pub unit: String,
    /// See [`Controller::port_offset`].
    pub port_offset: u16,
}

/// The program of a node.
#[derive(Clone, Serialize, Deserialize)]
pub enum Software {
    /// The installation that the broker ran.
    Old,
    /// A release of Apache Kafka.
    Release(Archive),
    /// `kraft-bridge serve`, with the JAAS file for ZooKeeper.
    Bridge(Option<Content>),
}

impl Broker {
    /// Returns this newer survey of a broker. If the `earlier` one found the same process, the result keeps the
    /// variables that its unit had then: only they show which options the operator has since removed.
    pub fn after(mut self, earlier: Broker) -> Broker {
        let is_same = self.variables == earlier.variables && self.options == earlier.options;
        if is_same && self.unit.variables != earlier.unit.variables {
            self.unit.edited_variables = Some(mem::replace(&mut self.unit.variables, earlier.unit.variables));
        }
        self
    }

    /// Returns the broker with the edits of its unit that the last survey has found. Only its own host can read them.
    pub fn with_edits(&self) -> Broker {
        let mut broker = self.clone();
        match broker.unit.edited_variables.take() {
            Some(variables) => environment::updated(&broker, variables),
            None => broker,
        }
    }

    /// Returns the `-X` options of its process that those edits have removed, for example because a newer Java rejects them.
    pub fn removed_options(&self) -> Vec<String> {
        let kept = self.with_edits().options;
        let is_removed = |option: &&String| option.starts_with("-X") && !kept.contains(option);
        self.options.iter().filter(is_removed).cloned().collect()
    }

    /// Returns true if it logs to its release, so that another release logs to another directory.
    pub fn logs_to_release(&self) -> bool {
        self.release.as_ref().is_some_and(OldRelease::has_logs)
    }
}

impl Unit {
    /// Returns true if its process can write only the paths that it lists.
    pub(super) fn is_read_only(&self) -> bool {
        self.sandbox
            .iter()
            .any(|(key, value)| key == "ProtectSystem" && value == "strict")
    }
}

impl Definition {
    /// Replaces the account that a broker on another host has reported with one that this host confirms.
    pub(super) fn confirmed(mut self) -> anyhow::Result<Definition> {
        if let Some(controller) = self.controller().filter(|_| !self.is_beside_broker()) {
            self.broker.account = self.broker.account.for_controller(&controller.directories)?;
        }
        Ok(self)
    }

    /// Returns `None` if the node keeps its unit.
    pub(super) fn controller(&self) -> Option<&Controller> {
        match &self.role {
            Role::Controller(controller) => Some(controller),
            Role::Broker { .. } | Role::AdoptedController { .. } => None,
        }
    }

    /// Returns the path of one of the node's own files.
    pub(super) fn path(&self, suffix: &str) -> PathBuf {
        node_file(self.id, suffix)
    }

    pub(super) fn environment_file(&self) -> PathBuf {
        format!("{VARIABLES_PREFIX}{}", self.id).into()
    }

    /// Returns the path of the node's copy of a file.
    pub(super) fn copy_of(&self, path: &Path) -> PathBuf {
        copy_of(self.id, path)
    }

    /// Returns true unless the node is a controller on a host without its broker.
    pub(super) fn is_beside_broker(&self) -> bool {
        self.controller()
            .is_none_or(|controller| controller.copies.is_none())
    }

    /// Returns the working directory, to which the options and the settings can refer.
    pub(super) fn directory(&self) -> &Path {
        if self.is_beside_broker() {
            &self.broker.directory
        } else {
            Path::new("/")
        }
    }

    /// Returns the file that receives stdout, and whether the node appends to it.
    pub(super) fn output(&self) -> Option<(PathBuf, bool)> {
        let (path, appends) = self
            .broker
            .output
            .clone()
            .filter(|_| self.controller().is_none())?;
        Some((self.moved(&path).unwrap_or(path), appends))
    }

    /// Returns the paths of all copies.
    pub(super) fn copies(&self) -> impl Iterator<Item = PathBuf> {
        let originals = self
            .controller()
            .and_then(|controller| controller.copies.as_ref());
        originals.into_iter().flatten().map(|path| self.copy_of(path))
    }

    /// Returns the directory for the application logs of a controller, or of a broker that logged to its release.
    pub(super) fn logs(&self) -> PathBuf {
        Path::new("/var/log").join(self.unit.trim_end_matches(".service"))
    }

    /// Returns the directories that must exist and belong to Kafka's user.
    pub(super) fn directories(&self) -> Vec<PathBuf> {
        let all = |controller: &Controller| [&controller.directories[..], &[self.logs()]].concat();
        self.controller().map(all).unwrap_or_default()
    }
}

fn node_file(node: NodeId, suffix: &str) -> PathBuf {
    format!("{CONFIG_DIRECTORY}/node-{node}{suffix}").into()
}

/// Returns the path of a node's copy of a file. A broker must not choose where root writes.
pub(super) fn copy_of(node: NodeId, path: &Path) -> PathBuf {
    let names = path
        .components()
        .filter(|part| matches!(part, Component::Normal(_)));
    node_file(node, ".d").join(PathBuf::from_iter(names))
}

/// Returns the path of a unit's drop-in.
pub(super) fn drop_in(unit: &str, name: &str) -> PathBuf {
    format!("{UNITS}/{unit}.d/{name}").into()
}

impl fmt::Display for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&STANDARD.encode(&self.0))
    }
}

impl FromStr for Content {
    type Err = base64::DecodeError;

    fn from_str(text: &str) -> Result<Content, Self::Err> {
        STANDARD.decode(text).map(Content)
    }
}

kraft_bridge_protocol::serde_as_text!(Content);
