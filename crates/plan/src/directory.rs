//! The layout of a plan directory. Only its owner can read it, because the files contain secrets.
//!
//! ```text
//! .gitignore                     hides everything but the public manifests of a StatefulSet
//! plan.json                      the Manifest
//! nodes/ID/server.properties     the final configuration, and one file for each other Stage
//! broker-client.properties       how kraft-bridge connects to the brokers
//! controller-client.properties   how kraft-bridge connects to the controllers
//! zookeeper-jaas.conf            how it authenticates to ZooKeeper, if that is required
//! .operator.json                 for hosts and containers: the settings in those three files that the operator has passed
//! runbook.md, alerts.yml         for the operator and for Prometheus
//! warnings.json                  the warnings that only `plan` can find, for the confirmation
//! clients.json                   the sources of the brokers' metrics, and the clients that they have shown
//! reassignment.json              moves the replicas of removed brokers, if they have any
//! containers/                    for Compose or a StatefulSet: the brokers' definitions, and copies of their files
//! hosts/                         for hosts with systemd: the brokers' processes, and copies of their files
//! previous/N/                    the files before the Nth `plan --refresh` that changed them
//! state/                         written by `apply` and `revert`: the journal, the capture, offsets, reports and logs
//! ```

use std::path::{Path, PathBuf};
use std::{fs, io};

use itertools::Itertools;
use kraft_bridge_config::{ConfigError, OperatorFiles, Properties, View};
use kraft_bridge_files::atomic_file::{FileError, if_exists, replace_with_mode, sync_parent};
use kraft_bridge_files::private::{FILE_MODE, create_directory};
use kraft_bridge_migration::config::encoder_secrets;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::shell_quoted;

use crate::sequencer::Goal;
use crate::{Host, Manifest, Node, Stage};

/// The file name of the client properties for the inter-broker listener.
pub(crate) const BROKER_CLIENT: &str = "broker-client.properties";
/// The file name of the client properties for the controller listener.
pub(crate) const CONTROLLER_CLIENT: &str = "controller-client.properties";

/// A plan directory and its manifest.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Absolute path of the directory.
    pub path: PathBuf,
    /// The content of `plan.json`.
    pub manifest: Manifest,
    /// The files of the first broker, and the nodes' network. A plan for hosts or containers has no files until it is
    /// attached to them, and every connection to containers fails until then.
    pub view: View,
}

/// The reason why a directory cannot be used as a plan.
#[derive(Debug, thiserror::Error)]
pub enum PlanError {
    /// `plan.json` cannot be read.
    #[error("cannot read {}; pass a directory that `kraft-bridge plan` wrote, as the user who ran it", path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// A refresh of the plan in this directory has replaced only some of its files.
    #[error("a refresh of the plan has not completed; run `kraft-bridge plan --refresh {}`", quoted(.0))]
    Interrupted(PathBuf),
    /// `plan.json` was edited, or another version of kraft-bridge wrote it.
    #[error("{} is invalid: {problem}; correct it, use the kraft-bridge build that wrote it, or run `kraft-bridge plan` again", path.display())]
    Invalid {
        /// The file.
        path: PathBuf,
        /// The problem.
        problem: String,
    },
}

impl Plan {
    /// Name of the manifest.
    pub const MANIFEST: &'static str = "plan.json";

    /// Reads the manifest of the plan in `directory`.
    ///
    /// # Errors
    ///
    /// [`PlanError`].
    pub fn load(directory: &Path) -> Result<Plan, PlanError> {
        let plan = Plan::load_for_refresh(directory)?;
        if plan.pending().exists() {
            return Err(PlanError::Interrupted(plan.path));
        }
        Ok(plan)
    }

    /// Reads the manifest even if a refresh was interrupted.
    ///
    /// # Errors
    ///
    /// [`PlanError`].
    pub fn load_for_refresh(directory: &Path) -> Result<Plan, PlanError> {
        let file = directory.join(Plan::MANIFEST);
        let read = || Ok((fs::read(&file)?, directory.canonicalize()?));
        let (bytes, path) = read().map_err(|source| PlanError::Io {
            path: file.clone(),
            source,
        })?;
        let invalid = |problem: String| PlanError::Invalid {
            path: file.clone(),
            problem,
        };
        let manifest: Manifest =
            serde_json::from_slice(&bytes).map_err(|error| invalid(error.to_string()))?;
        if manifest.format != Manifest::FORMAT {
            return Err(invalid(format!("format {} is not supported", manifest.format)));
        }
        if manifest.brokers().next().is_none() || manifest.controllers().next().is_none() {
            return Err(invalid(
                "it must list at least one broker and one controller".to_owned(),
            ));
        }
        if let Some(id) = manifest.nodes.iter().map(|node| node.id).duplicates().next() {
            return Err(invalid(format!("node {id} is listed twice")));
        }
        for Node {
            id,
            broker,
            controller,
            ..
        } in &manifest.nodes
        {
            if broker.is_none() && controller.is_none() {
                return Err(invalid(format!("node {id} is neither a broker nor a controller")));
            }
            for endpoint in broker.iter().chain(controller) {
                let host = endpoint.host.parse::<Host>();
                host.map_err(|error| invalid(format!("node {id}: {error}")))?;
            }
        }
        let mut plan = Plan {
            path,
            manifest,
            view: View::LOCAL,
        };
        if plan.has_containers() {
            plan.manifest.can_hand_over = true;
            plan.view = View::disconnected();
        } else if plan.has_hosts() {
            plan.view = View::default();
        }
        Ok(plan)
    }

    /// Returns the view of a node's files. A controller without copies of its own has those of a broker on its host, or
    /// else those of the first broker.
    pub fn view_of(&self, node: &Node) -> View {
        let neighbors = self.manifest.brokers().filter(|broker| broker.host == node.host);
        let mut views = [node]
            .into_iter()
            .chain(neighbors)
            .filter_map(|other| self.view.of_node(other.id));
        views.next().unwrap_or_else(|| self.view.clone())
    }

    /// Reads one of a node's configuration files, and resolves it in the node's view.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if the file is unreadable or malformed.
    pub fn load_config(&self, node: &Node, stage: Stage) -> Result<Properties, ConfigError> {
        Properties::load(&self.config(node, stage), &self.view_of(node))
    }

    /// Returns the path of one of a node's configuration files.
    pub fn config(&self, node: &Node, stage: Stage) -> PathBuf {
        self.path
            .join(format!("nodes/{}", node.id))
            .join(stage.file_name(node.form))
    }

    /// Returns the path of the unchanged copy of the file that was passed as `--broker-config`.
    pub fn given(&self, node: NodeId) -> PathBuf {
        self.path.join(format!("nodes/{node}/.given"))
    }

    /// Returns the path of the copy of the JAAS file from which the plan has a broker's credentials. It exists only for
    /// hosts and containers.
    pub fn given_jaas(&self, node: NodeId) -> PathBuf {
        self.path.join(format!("nodes/{node}/.given-jaas"))
    }

    /// Returns the path of a node's [`Replaced`](crate::Replaced) values. A refresh writes it after the node's files.
    pub fn replaced(&self, node: NodeId) -> PathBuf {
        self.path.join(format!("nodes/{node}/.replaced"))
    }

    /// Returns the directory with the files that a refresh has committed, but not moved into place yet.
    pub fn pending(&self) -> PathBuf {
        self.path.join(".pending")
    }

    /// Returns the path of the copy of the file that `apply` last started a node with.
    pub fn started_with(&self, node: NodeId) -> PathBuf {
        self.state().join(format!("node-{node}.started-with"))
    }

    /// Returns the path of the settings that `apply` last read from a node.
    pub fn last_settings(&self, node: NodeId) -> PathBuf {
        self.state().join(format!("node-{node}.settings.json"))
    }

    /// Returns the original file of the first broker, which has the settings for ZooKeeper.
    pub fn old_config(&self) -> PathBuf {
        let broker = self.manifest.brokers().next().expect("a plan has a broker");
        self.config(broker, Stage::Original)
    }

    /// Lists the brokers' password encoder secrets that this host can resolve. Skips an invalid file, which the checks
    /// of the plan report.
    pub fn encoder_secrets(&self) -> Properties {
        encoder_secrets::list(
            self.manifest
                .brokers()
                .filter_map(|node| Some((node.id, self.load_config(node, Stage::Original).ok()?))),
        )
    }

    /// Returns the path of the client properties for the brokers' inter-broker listener.
    pub fn broker_client(&self) -> PathBuf {
        self.path.join(BROKER_CLIENT)
    }

    /// Returns the path of the client properties for the controller listener.
    pub fn controller_client(&self) -> PathBuf {
        self.path.join(CONTROLLER_CLIENT)
    }

    /// Returns the path of the copy of the brokers' JAAS file, which exists only if `plan` was given one.
    pub fn zookeeper_jaas(&self) -> PathBuf {
        self.path.join("zookeeper-jaas.conf")
    }

    /// Returns that path if the file exists.
    pub fn existing_zookeeper_jaas(&self) -> Option<PathBuf> {
        Some(self.zookeeper_jaas()).filter(|file| file.exists())
    }

    /// Returns the path of the plan's [`OperatorFiles`].
    fn operator_files_path(&self) -> PathBuf {
        self.path.join(".operator.json")
    }

    /// Reads the files that the operator has passed for a plan for hosts or containers.
    ///
    /// # Errors
    ///
    /// [`PlanError`] if they cannot be read.
    pub fn operator_files(&self) -> Result<OperatorFiles, PlanError> {
        let path = self.operator_files_path();
        let content = if_exists(fs::read(&path)).map_err(|source| PlanError::Io {
            path: path.clone(),
            source,
        })?;
        match content {
            Some(content) => serde_json::from_slice(&content).map_err(|error| PlanError::Invalid {
                path,
                problem: error.to_string(),
            }),
            // The checks of the plan report an invalid client file.
            None => Ok(OperatorFiles::of_version_0_3(
                &self.broker_client(),
                &self.zookeeper_jaas(),
            )),
        }
    }

    /// Records the files that the operator has passed.
    ///
    /// # Errors
    ///
    /// Fails if the record cannot be written.
    pub fn save_operator_files(&self, files: &OperatorFiles) -> Result<(), FileError> {
        let content = serde_json::to_vec_pretty(files).expect("it has only strings");
        replace_with_mode(&self.operator_files_path(), &content, FILE_MODE)
    }

    /// Returns the path of the warnings about the inputs of `plan`, which the generated files do not show.
    pub fn warnings(&self) -> PathBuf {
        self.path.join("warnings.json")
    }

    /// Returns the path of the codes and locations of the warnings that `plan` has printed.
    pub fn reported(&self) -> PathBuf {
        self.path.join("reported.json")
    }

    /// Returns the path of the sources of the brokers' metrics, and of the evidence about the clients.
    pub fn clients(&self) -> PathBuf {
        self.path.join("clients.json")
    }

    /// Returns the path of the reassignment that moves the replicas of the removed brokers to the others.
    pub fn reassignment(&self) -> PathBuf {
        self.path.join("reassignment.json")
    }

    /// Returns the command that starts that reassignment.
    pub fn reassignment_command(&self) -> String {
        let brokers = self.manifest.brokers().filter_map(|node| node.broker.as_ref());
        format!(
            "kafka-reassign-partitions.sh --bootstrap-server {} --command-config {} --additional \
             --reassignment-json-file {} --execute",
            shell_quoted(&itertools::join(brokers.take(3), ",")),
            quoted(&self.broker_client()),
            quoted(&self.reassignment())
        )
    }

    /// Returns the path of the directory that exists only if the nodes run in Compose or in a StatefulSet.
    pub fn containers(&self) -> PathBuf {
        self.path.join("containers")
    }

    /// Returns true if the nodes run in Compose or in a StatefulSet.
    pub fn has_containers(&self) -> bool {
        self.containers().exists()
    }

    /// Returns the path of the directory that exists only if the brokers were found on hosts with systemd.
    pub fn hosts(&self) -> PathBuf {
        self.path.join("hosts")
    }

    /// Returns true if the brokers were found on hosts with systemd.
    pub fn has_hosts(&self) -> bool {
        self.hosts().exists()
    }

    /// Returns true if the plan provides the nodes' software, and stops and starts them without an executor option.
    pub fn manages_nodes(&self) -> bool {
        self.has_containers() || self.has_hosts()
    }

    /// Returns the path of the directory that `apply` writes.
    pub fn state(&self) -> PathBuf {
        self.path.join("state")
    }

    /// Creates that directory, unless it exists.
    ///
    /// # Errors
    ///
    /// [`FileError`].
    pub fn create_state(&self) -> Result<(), FileError> {
        if self.state().exists() {
            return Ok(());
        }
        create_directory(&self.state())?;
        sync_parent(&self.state())
    }

    /// Returns the path of the journal, which has one JSON object per line. It exists once `apply` has run.
    pub fn journal(&self) -> PathBuf {
        self.state().join("journal.jsonl")
    }

    /// Returns the path of the endings and acceptances of all runs.
    pub fn runs(&self) -> PathBuf {
        self.state().join("runs.json")
    }

    /// Returns the path of the empty file that `apply` creates before its first change to the cluster.
    pub fn started(&self) -> PathBuf {
        self.state().join("started")
    }

    /// Returns the path of the capture that an offline migration takes after the brokers have stopped.
    pub fn capture(&self) -> PathBuf {
        self.state().join("cluster.capture")
    }

    /// Returns the command that starts or continues a run with this goal, without options for the executor.
    pub fn command(&self, goal: Goal) -> String {
        let path = quoted(&self.path);
        match goal {
            Goal::Migrate => format!("kraft-bridge apply {path}"),
            Goal::RollBack => format!("kraft-bridge rollback {path} --apply"),
            Goal::Revert(release) => format!("kraft-bridge revert {path} --to {release} --apply"),
            Goal::UndoRevert => format!("kraft-bridge revert {path} --undo"),
        }
    }

    /// Returns the command that rehearses the plan.
    pub fn rehearse_command(&self) -> String {
        let mut command = format!("kraft-bridge rehearse {}", quoted(&self.path));
        if !self.manages_nodes() {
            command += " --kafka-home DIR";
            let lines = self.manifest.intermediate_files().into_keys();
            for (major, minor) in lines.filter(|line| *line != self.manifest.release.line()) {
                command += &format!(" --kafka-home DIR_OF_{major}.{minor}");
            }
        }
        command
    }

    /// Returns the controllers' addresses, as `kafka://host:port,…`.
    pub fn quorum(&self) -> String {
        let listeners = self
            .manifest
            .nodes
            .iter()
            .filter_map(|node| node.controller.as_ref());
        format!("kafka://{}", itertools::join(listeners, ","))
    }
}

/// Returns a path as one argument for a shell.
pub fn quoted(path: &Path) -> String {
    shell_quoted(&path.to_string_lossy())
}
