//! Formats a node's log directories, like `kafka-storage format`.

mod online;

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

use anyhow::{Context, bail};
use kraft_bridge_config::{KafkaConfig, Properties, View, zookeeper_credentials};
use kraft_bridge_files::user::act_as_owner;
use kraft_bridge_log_dir::log_dir_paths;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::config::OnlineMigrationConfig;
use kraft_bridge_network::clock::wall;
use kraft_bridge_network::random_bytes;
use kraft_bridge_protocol::control::{Voter, VoterEndpoint};
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{NodeId, Uuid};
use kraft_bridge_raft::format::{NodeFormat, VoterSet, format_empty};
use kraft_bridge_terminal::Diagnostic;
use serde::Serialize;

use crate::offline::{bootstrap_records, check_dynamic_voters, voter_record};

/// The inputs of [`format_node`]. Each field is the command-line option of the same name.
#[derive(Debug, Default)]
pub struct FormatOptions {
    /// The node's configuration file.
    pub config: PathBuf,
    /// The cluster id; `None` to read it from ZooKeeper.
    pub cluster_id: Option<String>,
    /// The release whose feature levels are written; `None` for the default.
    pub release_version: Option<Release>,
    /// The JAAS file with the credentials for ZooKeeper.
    pub zookeeper_jaas: Option<PathBuf>,
    /// True to make this node the only voter of a dynamic quorum.
    pub standalone: bool,
    /// The first voters of a dynamic quorum.
    pub initial_controllers: Vec<InitialController>,
    /// True to join a dynamic quorum as an observer.
    pub no_initial_controllers: bool,
}

/// One entry of `--initial-controllers`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InitialController {
    id: NodeId,
    address: Endpoint,
    directory_id: Uuid,
}

impl FromStr for InitialController {
    type Err = String;

    fn from_str(text: &str) -> Result<InitialController, String> {
        let directory_id = text.rsplit_once(':').and_then(|(_, id)| id.parse().ok());
        if directory_id.is_some_and(Uuid::is_reserved_directory) {
            return Err(format!(
                "{text:?} has a directory id that is reserved by Kafka; create another with `kraft-bridge \
                 random-uuid`"
            ));
        }
        let parse = || {
            let (id, rest) = text.split_once('@')?;
            let (address, directory_id) = rest.rsplit_once(':')?;
            let id: NodeId = id.parse().ok().filter(|id: &NodeId| id.0 >= 0)?;
            Some(InitialController {
                id,
                address: address.parse().ok()?,
                directory_id: directory_id.parse().ok()?,
            })
        };
        parse().ok_or_else(|| format!("{text:?} is not of the form id@host:port:directory-id"))
    }
}

/// The result of [`format_node`].
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct FormatOutput {
    node_id: NodeId,
    cluster_id: String,
    metadata_version: &'static str,
    directories: Vec<Directory>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Directory {
    path: PathBuf,
    directory_id: Uuid,
}

/// Formats a node's log directories with an empty metadata log.
///
/// # Errors
///
/// Fails if the options contradict the configuration or the cluster in ZooKeeper, or if a directory is not
/// empty or cannot be written.
pub fn format_node(options: &FormatOptions) -> anyhow::Result<FormatOutput> {
    let properties =
        Properties::load(&options.config, &View::LOCAL)?.with_jaas_file(options.zookeeper_jaas.as_deref());
    let config = KafkaConfig::decode(properties)?;
    config.require_log_dirs()?;
    config.check_principal_rules(None)?;
    let (cluster_id, release) = options.identify(&config)?;
    options.check_flags(&config, release)?;
    let mut log_dirs = Vec::new();
    for path in log_dir_paths(&config) {
        let id = match options.given_directory_id(&config) {
            Some(id) if path == config.metadata_log_dir => id,
            _ => random_uuid()?,
        };
        log_dirs.push((path, id));
    }
    let metadata_version = release.metadata_version();
    let node = NodeFormat {
        node_id: config.node_id,
        cluster_id,
        metadata_log_dir: config.metadata_log_dir.clone(),
        voters: options.voters(&config, &log_dirs)?,
        log_dirs,
        allow_topic_data: false,
        timestamp: wall(),
        bootstrap: bootstrap_records(metadata_version, release.default_features()),
    };
    let _owner = act_as_owner(&log_dir_paths(&config))?;
    format_empty(&node)?;
    let directories = node.log_dirs.into_iter();
    Ok(FormatOutput {
        node_id: node.node_id,
        cluster_id: node.cluster_id,
        metadata_version: metadata_version.name(),
        directories: directories
            .map(|(path, directory_id)| Directory { path, directory_id })
            .collect(),
    })
}

/// Generates a random UUID as Kafka does.
///
/// # Errors
///
/// Fails if the operating system provides no random bytes.
pub fn random_uuid() -> anyhow::Result<Uuid> {
    loop {
        // A leading dash would look like an option to Kafka's tools.
        if let Some(uuid) = Uuid::version_4(random_bytes()?).without_leading_dash() {
            return Ok(uuid);
        }
    }
}

impl FormatOptions {
    /// Returns the cluster id and the release to format with.
    fn identify(&self, config: &KafkaConfig) -> anyhow::Result<(String, Release)> {
        let jaas = self.zookeeper_jaas.as_deref();
        let credentials = jaas.map(|file| zookeeper_credentials(file, &View::LOCAL));
        let given_id = self.cluster_id.as_deref();
        match OnlineMigrationConfig::from_config(config, credentials.transpose()?) {
            Ok(Some(migration)) => {
                return online::identify(config, migration.zookeeper, given_id, self.release_version);
            }
            Ok(None) => {}
            Err(error) => return online::identify_unchecked(config, error, given_id, self.release_version),
        }
        let id =
            given_id.context("--cluster-id is missing; create one with `kraft-bridge tool random-uuid`")?;
        if id.trim().is_empty() {
            bail!("--cluster-id is empty; create one with `kraft-bridge tool random-uuid`");
        }
        Ok((id.to_owned(), self.release_version.unwrap_or(Release::NEWEST)))
    }

    /// Accepts the same flag combinations as `kafka-storage format`.
    fn check_flags(&self, config: &KafkaConfig, release: Release) -> anyhow::Result<()> {
        let file = self.config.display();
        let lists_voters = self.standalone || !self.initial_controllers.is_empty();
        if !config.quorum.is_dynamic() && (lists_voters || self.no_initial_controllers) {
            bail!(
                "{file}: controller.quorum.voters is set, so omit --standalone, --initial-controllers and \
                 --no-initial-controllers. If this node joins a quorum that was upgraded to kraft.version \
                 1, set controller.quorum.bootstrap.servers instead"
            );
        }
        if !config.roles.controller && lists_voters {
            bail!(
                "{file}: node {} is not a controller; omit --standalone and --initial-controllers",
                config.node_id
            );
        }
        if config.quorum.is_dynamic()
            && config.roles.controller
            && !lists_voters
            && !self.no_initial_controllers
        {
            bail!(
                "{file}: controller.quorum.voters is not set; specify --standalone, --initial-controllers, \
                 or --no-initial-controllers for a controller that will be added to a quorum"
            );
        }
        if lists_voters {
            check_dynamic_voters(config, release)?;
        }
        if !self.initial_controllers.is_empty() && self.given_directory_id(config).is_none() {
            bail!(
                "--initial-controllers does not include node {}, the node.id in {file}",
                config.node_id
            );
        }
        Ok(())
    }

    /// Returns this node's directory id in `--initial-controllers`.
    fn given_directory_id(&self, config: &KafkaConfig) -> Option<Uuid> {
        let local = self
            .initial_controllers
            .iter()
            .find(|voter| voter.id == config.node_id);
        local.map(|voter| voter.directory_id)
    }

    fn voters(&self, config: &KafkaConfig, log_dirs: &[(PathBuf, Uuid)]) -> anyhow::Result<VoterSet> {
        if self.standalone {
            return Ok(VoterSet::Dynamic(vec![voter_record(config, log_dirs)?]));
        }
        if self.initial_controllers.is_empty() {
            let voters: Vec<_> = config.quorum.voters.keys().copied().collect();
            return Ok(if voters.is_empty() {
                VoterSet::Unknown
            } else {
                VoterSet::Static(voters)
            });
        }
        let endpoints = config.controller_endpoints()?;
        let listener = endpoints
            .first()
            .context("the controller has no controller listener")?;
        let voters = self.initial_controllers.iter().map(|controller| Voter {
            voter_id: controller.id,
            voter_directory_id: controller.directory_id,
            endpoints: vec![VoterEndpoint {
                name: listener.name.clone(),
                host: controller.address.host.clone(),
                port: controller.address.port,
                ..Default::default()
            }],
            ..Default::default()
        });
        Ok(VoterSet::Dynamic(voters.collect()))
    }
}

impl fmt::Display for FormatOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (node, version) = (self.node_id, self.metadata_version);
        let directories = self
            .directories
            .iter()
            .map(|it| format!("{} (directory.id {})", it.path.display(), it.directory_id));
        Diagnostic::ok(format!("formatted node {node} with metadata.version {version}"))
            .line("cluster", &self.cluster_id)
            .lines("directory", directories)
            .fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn initial_controller_parses_id_address_and_directory() {
        let parsed: InitialController = "3@[fd00::4]:9093:AAAAAAAAAAAAAAAAAAAB8g".parse().unwrap();
        assert_eq!((parsed.id, parsed.address.port), (NodeId(3), 9093));
        assert_eq!(parsed.address.host, "fd00::4");
        for text in [
            "",
            "3@c1:9093",
            "-1@c1:9093:AAAAAAAAAAAAAAAAAAAB8g",
            "3@c1:x:AAAAAAAAAAAAAAAAAAAB8g",
        ] {
            let error = text.parse::<InitialController>().unwrap_err();
            assert!(error.contains("is not of the form"), "{error}");
        }
        let reserved = "3@c1:9093:AAAAAAAAAAAAAAAAAAAAAA".parse::<InitialController>();
        assert!(reserved.unwrap_err().contains("reserved by Kafka"));
    }
}
