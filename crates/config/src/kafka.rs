//! The validated configuration of a KRaft node.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::control::VoterEndpoint;

use crate::keys::{
    BROKER_ID, CONTROLLER_QUORUM_VOTERS, LISTENERS, LOG_DIR, LOG_DIRS, METADATA_LOG_DIR, MIN_INSYNC_REPLICAS,
    NODE_ID, PROCESS_ROLES,
};
use crate::{ConfigError, Listeners, Properties, QuorumSettings, View};

/// A node's `process.roles`. At least one is set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProcessRoles {
    /// Stores partitions.
    pub broker: bool,
    /// Votes in the metadata quorum.
    pub controller: bool,
}

/// The configuration of one KRaft node.
#[derive(Clone, Debug)]
pub struct KafkaConfig {
    /// `node.id`
    pub node_id: NodeId,
    /// `process.roles`
    pub roles: ProcessRoles,
    /// `log.dirs`, else `log.dir`, else `/tmp/kafka-logs`. Relative paths are relative to Kafka's working
    /// directory.
    pub log_dirs: Vec<PathBuf>,
    /// `metadata.log.dir`, else the first of the log directories.
    pub metadata_log_dir: PathBuf,
    /// `controller.quorum.*`
    pub quorum: QuorumSettings,
    /// `listeners` and related keys.
    pub listeners: Listeners,
    /// All keys and values of the file.
    pub properties: Properties,
}

impl KafkaConfig {
    /// Reads and validates the file of a node on this host.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] with the file, the key and the fix.
    pub fn load(path: &Path) -> Result<KafkaConfig, ConfigError> {
        KafkaConfig::decode(Properties::load(path, &View::LOCAL)?)
    }

    /// Validates parsed properties.
    ///
    /// # Errors
    ///
    /// Same as [`KafkaConfig::load`].
    pub fn decode(properties: Properties) -> Result<KafkaConfig, ConfigError> {
        let roles = roles(&properties)?;
        let log_dirs = log_dirs(&properties)?;
        let config = KafkaConfig {
            node_id: node_id(&properties)?,
            roles,
            metadata_log_dir: properties
                .string(METADATA_LOG_DIR)?
                .map_or_else(|| log_dirs[0].clone(), PathBuf::from),
            log_dirs,
            quorum: QuorumSettings::decode(&properties)?,
            listeners: Listeners::decode(&properties)?,
            properties,
        };
        config.check_voter()?;
        config.check_listeners()?;
        Ok(config)
    }

    /// Returns this controller's advertised endpoints, one per controller listener.
    ///
    /// # Errors
    ///
    /// [`ConfigError::Invalid`] if a listener has no host that other nodes can connect to.
    pub fn controller_endpoints(&self) -> Result<Vec<VoterEndpoint>, ConfigError> {
        let voter = self.quorum.voters.get(&self.node_id);
        self.listeners.controller_endpoints(&self.properties, voter)
    }

    /// Returns `min.insync.replicas`, if set.
    ///
    /// # Errors
    ///
    /// [`ConfigError::Invalid`] if it is not a positive number, or Apache Kafka controllers cannot parse it
    /// (KAFKA-20532).
    pub fn min_insync_replicas(&self) -> Result<Option<u32>, ConfigError> {
        let key = MIN_INSYNC_REPLICAS;
        if self.properties.has_padding(key) {
            let problem =
                "the value has trailing whitespace, which makes Apache Kafka controllers fail; remove it";
            return Err(self.properties.invalid(key, problem));
        }
        self.properties.positive(key, "a positive number")
    }

    fn check_voter(&self) -> Result<(), ConfigError> {
        let key = CONTROLLER_QUORUM_VOTERS;
        let is_voter = self.quorum.voters.contains_key(&self.node_id);
        if self.quorum.is_dynamic() || is_voter == self.roles.controller {
            return Ok(());
        }
        let id = self.node_id;
        let problem = if is_voter {
            format!(
                "node {id} is a voter, so process.roles must contain controller; if the voter is a \
                 different process, give it its own node.id"
            )
        } else {
            format!("controller {id} is not listed as a voter; add {id}@host:port")
        };
        Err(self.properties.invalid(key, problem))
    }

    fn check_listeners(&self) -> Result<(), ConfigError> {
        let controller_listeners = self.listeners.controller_listeners().count();
        let broker_listeners = self.listeners.listeners.len() - controller_listeners;
        let ProcessRoles { broker, controller } = self.roles;
        let problem = match (controller_listeners, broker_listeners) {
            (0, _) if controller => "a controller must have a listener that is in controller.listener.names",
            (_, 1..) if !broker => {
                "a controller-only node may only have listeners that are in controller.listener.names"
            }
            (1.., _) if !controller => {
                "a broker-only node must not have listeners that are in controller.listener.names"
            }
            (_, 0) if broker => "a broker must have a listener that is not in controller.listener.names",
            _ => return Ok(()),
        };
        Err(self.properties.invalid(LISTENERS, problem))
    }
}

fn roles(properties: &Properties) -> Result<ProcessRoles, ConfigError> {
    let key = PROCESS_ROLES;
    let names = properties.list(key)?;
    if names.is_empty() {
        return Err(properties.missing(
            key,
            "without it, Kafka runs in ZooKeeper mode; specify the KRaft node's configuration file",
        ));
    }
    let unique: BTreeSet<&str> = names.iter().copied().collect();
    let is_role = |name: &&str| matches!(*name, "broker" | "controller");
    if unique.len() != names.len() || !unique.iter().all(is_role) {
        return Err(properties.invalid(key, "expected broker, controller or both, without duplicates"));
    }
    Ok(ProcessRoles {
        broker: unique.contains("broker"),
        controller: unique.contains("controller"),
    })
}

/// Reads `node.id` or its alias `broker.id`. If both are set, they must be equal.
fn node_id(properties: &Properties) -> Result<NodeId, ConfigError> {
    let expected = "a non-negative number";
    let read = |key| -> Result<Option<i32>, ConfigError> {
        match properties.parsed(key, expected)? {
            Some(id) if id < 0 => Err(properties.invalid(key, format!("expected {expected}"))),
            id => Ok(id),
        }
    };
    let (node_id, broker_id) = (read(NODE_ID)?, read(BROKER_ID)?);
    if let (Some(node_id), Some(broker_id)) = (node_id, broker_id)
        && node_id != broker_id
    {
        return Err(properties.invalid(
            BROKER_ID,
            format!("node.id is {node_id}; set both to the broker's existing ID"),
        ));
    }
    node_id.or(broker_id).map(NodeId).ok_or_else(|| {
        properties.missing(
            NODE_ID,
            "use the existing broker.id for a broker, or an ID that no broker has for a new controller",
        )
    })
}

/// Returns the directories in `log.dirs` or `log.dir`.
///
/// # Errors
///
/// [`ConfigError`] if the value is invalid.
pub fn log_dirs(properties: &Properties) -> Result<Vec<PathBuf>, ConfigError> {
    for key in [LOG_DIRS, LOG_DIR] {
        let dirs: Vec<PathBuf> = properties.list(key)?.into_iter().map(PathBuf::from).collect();
        if dirs.iter().collect::<BTreeSet<_>>().len() != dirs.len() {
            return Err(properties.invalid(key, "a directory is listed twice"));
        }
        if !dirs.is_empty() {
            return Ok(dirs);
        }
    }
    Ok(vec![PathBuf::from("/tmp/kafka-logs")])
}

#[cfg(test)]
mod tests {
    use super::*;

    const BROKER: &str = "node.id=1\nprocess.roles=broker\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.voters=3000@c1:9093\nlisteners=PLAINTEXT://b1:9092\nlog.dirs=/d1, \
         /d2\n";
    const CONTROLLER: &str = "node.id=3000\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER\n\
                              controller.quorum.voters=3000@c1:9093\nlisteners=CONTROLLER://c1:9093\nlog.dirs=/c\n";

    /// Decodes `base` with the overrides in `extra`.
    fn decode(base: &str, extra: &str) -> Result<KafkaConfig, ConfigError> {
        let text = format!("{base}{extra}\n");
        KafkaConfig::decode(Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap())
    }

    fn error_message(base: &str, extra: &str) -> String {
        decode(base, extra).unwrap_err().to_string()
    }

    #[test]
    fn metadata_log_dir_defaults_to_first_log_dir() {
        let config = decode(BROKER, "").unwrap();

        assert_eq!(config.node_id, NodeId(1));
        assert_eq!(config.log_dirs, [Path::new("/d1"), Path::new("/d2")]);
        assert_eq!(config.metadata_log_dir, Path::new("/d1"));
        assert_eq!(
            config.roles,
            ProcessRoles {
                broker: true,
                controller: false
            }
        );
    }

    #[test]
    fn metadata_log_dir_can_be_set() {
        let config = decode(BROKER, "metadata.log.dir=/meta").unwrap();

        assert_eq!(config.metadata_log_dir, Path::new("/meta"));
    }

    #[test]
    fn log_dirs_takes_precedence_over_log_dir() {
        assert_eq!(
            decode(CONTROLLER, "log.dir=/x").unwrap().log_dirs,
            [Path::new("/c")]
        );
        assert_eq!(
            decode(CONTROLLER, "log.dirs=\nlog.dir=/x").unwrap().log_dirs,
            [Path::new("/x")]
        );
        assert_eq!(
            decode(CONTROLLER, "log.dirs=").unwrap().log_dirs,
            [Path::new("/tmp/kafka-logs")]
        );
    }

    #[test]
    fn broker_id_is_an_alias_that_must_match_node_id() {
        assert_eq!(
            decode(BROKER, "node.id=\nbroker.id=1").unwrap().node_id,
            NodeId(1)
        );
        assert!(decode(BROKER, "broker.id=1").is_ok());
        assert!(error_message(BROKER, "broker.id=2").contains("broker.id=2: node.id is 1"));
        assert!(error_message(BROKER, "node.id=-1").contains("node.id=-1"));
        assert!(error_message(BROKER, "node.id=").contains("node.id is missing"));
    }

    #[test]
    fn zookeeper_mode_file_is_rejected() {
        assert!(error_message("broker.id=1\nzookeeper.connect=z:2181\n", "").contains("ZooKeeper mode"));
    }

    #[test]
    fn voters_must_match_process_roles() {
        assert!(
            error_message(CONTROLLER, "controller.quorum.voters=1@c1:9093").contains("add 3000@host:port")
        );
        assert!(
            error_message(BROKER, "controller.quorum.voters=1@c1:9093").contains("must contain controller")
        );
        assert!(
            decode(
                CONTROLLER,
                "controller.quorum.voters=\ncontroller.quorum.bootstrap.servers=c1:9093"
            )
            .is_ok()
        );
    }

    #[test]
    fn listeners_must_match_process_roles() {
        let both = "process.roles=broker,controller\nlisteners=";
        for (base, extra) in [
            (CONTROLLER, "listeners=PLAINTEXT://:9092"),
            (CONTROLLER, "listeners=CONTROLLER://c1:9093,PLAINTEXT://:9092"),
            (BROKER, "listeners=CONTROLLER://c1:9093,PLAINTEXT://:9092"),
            (CONTROLLER, &format!("{both}CONTROLLER://c1:9093")),
            (CONTROLLER, &format!("{both}PLAINTEXT://c1:9093")),
        ] {
            assert!(error_message(base, extra).contains("listeners="), "{extra}");
        }
        assert!(
            decode(
                CONTROLLER,
                &format!("{both}PLAINTEXT://:9092,CONTROLLER://c1:9093")
            )
            .is_ok()
        );
    }

    #[test]
    fn unknown_roles_and_duplicates_are_rejected() {
        for extra in [
            "process.roles=witness",
            "process.roles=broker,broker",
            "log.dirs=/a,/a",
        ] {
            decode(BROKER, extra).unwrap_err();
        }
    }

    #[test]
    fn unknown_keys_are_kept() {
        assert_eq!(
            decode(BROKER, "my.plugin.option=7")
                .unwrap()
                .properties
                .get("my.plugin.option"),
            Some("7")
        );
    }

    #[test]
    fn min_insync_replicas_must_be_positive() {
        let read = |extra| decode(BROKER, extra).unwrap().min_insync_replicas();
        assert_eq!(read("").unwrap(), None);
        assert_eq!(read("min.insync.replicas=2").unwrap(), Some(2));
        assert!(read("min.insync.replicas=0").is_err());
        let error = read("min.insync.replicas=2 ").unwrap_err().to_string();
        assert!(error.contains("whitespace"), "{error}");
    }
}
